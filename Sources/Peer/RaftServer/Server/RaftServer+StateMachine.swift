internal import Raft

/// A peer's copy of the state machine, and how far the log is applied to it.
struct Replica<Machine: StateMachine>: Hashable, Sendable {
    var cursor = ApplyCursor()

    /// The committed entries that wait for a later turn, and since when.
    var backlog: ArraySlice<LogEntry> = []
    var backlogSince = Instant.zero

    /// The state machine, as the only element of an array.
    ///
    /// So the layout of a server does not depend on the type. Otherwise, code in other modules would
    /// have to look that layout up at run time, for each access and each copy.
    private var box: [Machine]

    var machine: Machine { box[0] }

    /// `nil` if this kind of state machine cannot read the snapshot.
    init?(_ initial: Machine, restoring snapshot: Snapshot?) {
        box = [initial]
        guard let snapshot else { return }
        guard let restored = Machine(snapshot: snapshot.data) else { return nil }
        (box, cursor) = ([restored], ApplyCursor(after: snapshot.last))
    }

    /// When to go on applying.
    var deadline: Instant? { backlog.isEmpty ? nil : backlogSince + .microseconds(1) }

    /// Applies entries of the backlog until this turn has applied `limit` bytes.
    mutating func apply(upTo limit: Int, _ turn: inout Turn) -> [AppliedCommand] {
        var applied: [AppliedCommand] = []
        while turn.appliedBytes < limit, let entry = backlog.popFirst() {
            let before = cursor.bytes
            if let command = cursor.apply(entry, to: &box[0]) { applied.append(command) }
            turn.appliedBytes += cursor.bytes - before
        }
        if backlog.isEmpty {
            (backlog, backlogSince) = ([], .zero)
        } else {
            backlogSince = turn.now
        }
        return applied
    }
}

// The state machine and its clients.
extension RaftServer {
    /// The state machine, if there is one; after a long log was committed, it lags for a few turns.
    package var machine: Machine? { replica?.machine }

    /// Whether the log keeps growing, because the last snapshot was too large to send.
    package var isSnapshotTooLarge: Bool { snapshots.oversize > 0 }

    /// Asks for a command to be applied; ``Turn/answers`` of this turn or a later one has the outcome.
    package func propose(_ command: [UInt8], ticket: UInt64, _ turn: inout Turn) {
        turn.commands.append((command, ticket))
    }

    /// Asks to read the state machine, which is linearizable after the answer in ``Turn/answers``.
    package mutating func read(ticket: UInt64, _ turn: inout Turn) {
        requests.addRead(ticket, at: turn.now, in: node.durable.term)
    }

    /// Proposes the clients' commands, each in as many entries as it takes.
    mutating func proposeCommands(_ turn: inout Turn) {
        guard !turn.commands.isEmpty else { return }
        var (entries, ends) = ([[UInt8]](), [(ticket: UInt64, count: Int, bytes: Int)]())
        var room = settings.waitingBytes - requests.bytes
        for (command, ticket) in turn.commands {
            if command.count > Applier.longestCommand {
                refuse(ticket, .refused(.tooLong(limit: Applier.longestCommand)), &turn)
            } else if command.count > room {
                refuse(ticket, .busy, &turn)
            } else {
                room -= command.count
                entries += EntryKind.entries(of: command, bytes: node.limits.commandBytes)
                ends.append((ticket, entries.count, command.count))
            }
        }
        guard !ends.isEmpty, let outcome = step(.proposedTogether(entries), &turn) else { return }
        for (ticket, count, bytes) in ends {
            switch outcome {
            case .appended(let last):
                let index = LogIndex(last.index.number - UInt64(entries.count - count))
                let position = LogPosition(term: last.term, index: index)
                requests.add(ticket, of: bytes, at: position, turn.now)
            case .refused(let refusal): refuse(ticket, .refused(refusal), &turn)
            }
        }
    }

    private func refuse(
        _ ticket: UInt64, _ outcome: ClientAnswer.Outcome, _ turn: inout Turn
    ) {
        turn.answers.append(ClientAnswer(ticket: ticket, outcome: outcome))
    }

    mutating func serveClients(_ turn: inout Turn) {
        if node.lacksOwnEntry, replica != nil {
            step(.proposed(command: [EntryKind.empty.rawValue]), &turn)
        }
        applyBacklog(&turn)
        let isCurrent = replica?.backlog.isEmpty ?? true
        turn.answers += requests.answers(of: node, isCurrent: isCurrent, at: turn.now)
        if isCurrent { planSnapshot(&turn) }
    }

    mutating func apply(_ promises: Output.Promises, _ turn: inout Turn) {
        turn.output.actions.committed += promises.committed
        if let snapshot = promises.snapshot { restore(snapshot, &turn) }
        replica?.backlog += promises.committed
        applyBacklog(&turn)
    }

    mutating func applyBacklog(_ turn: inout Turn) {
        guard replica?.backlog.isEmpty == false else { return }
        let limit = settings.appliedBytesPerTurn
        let applied = replica?.apply(upTo: limit, &turn) ?? []
        for command in applied { requests.note(command) }
        turn.output.actions.applied += applied
    }

    private mutating func restore(_ snapshot: Snapshot, _ turn: inout Turn) {
        turn.output.actions.installed = snapshot
        turn.output.actions.applied = []
        snapshots.noteInstalled()
        guard let machine else { return }
        replica = Replica(machine, restoring: snapshot)
        if replica == nil { turn.note(.snapshotUnreadable) }
    }
}
