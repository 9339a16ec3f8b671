internal import Raft

// The state machine and its clients.
extension RaftServer {
    /// The state machine, if there is one; after a long log or a snapshot, it lags for a few turns.
    package var machine: Machine? { if case .some = replica { machines[0] } else { nil } }

    /// Whether the log keeps growing, because the last snapshot was too large to send.
    package var isSnapshotTooLarge: Bool { snapshots.oversize > 0 }

    /// Asks for a command to be applied; ``Turn/answers`` of this turn or a later one has the outcome.
    package func propose(_ command: [UInt8], ticket: UInt64, _ turn: inout Turn) {
        turn.commands.append((command, ticket))
    }

    /// Asks to read the state machine, which is linearizable after the answer in ``Turn/answers``.
    package mutating func read(ticket: UInt64, _ turn: inout Turn) {
        requests.addRead(ticket, at: turn.now, after: committedInTerm)
    }

    /// The commit index with the present term: an entry that is no earlier than this follows every
    /// entry that is committed now, including those that a new leader does not know to be (§8).
    var committedInTerm: LogPosition {
        LogPosition(term: node.durable.term, index: node.commitIndex)
    }

    /// Proposes the clients' commands, each in as many entries as it takes.
    mutating func proposeCommands(_ turn: inout Turn) {
        guard !turn.commands.isEmpty else { return }
        var entries: [[UInt8]] = []
        var ends: [(ticket: UInt64, count: Int, bytes: Int)] = []
        var room = settings.waitingBytes - requests.bytes
        for (command, ticket) in turn.commands {
            if command.count > Applier.longestCommand {
                refuse(ticket, .refused(.tooLong(limit: Applier.longestCommand)), &turn)
            } else if command.count > room || isSealed {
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
        if node.lacksOwnEntry, replica != nil, !isSealed {
            step(.proposed(command: [EntryKind.empty.rawValue]), &turn)
        }
        if isDetached { queueBacklog(&turn) } else { applyBacklog(&turn) }
        turn.answers += requests.answers(of: node, replica, at: turn.now)
        planSnapshot(&turn)
    }

    mutating func apply(_ promises: Output.Promises, _ turn: inout Turn) {
        if let snapshot = promises.snapshot { install(snapshot, &turn) }
        guard !promises.committed.isEmpty else { return }
        turn.output.actions.committed += promises.committed
        replica?.backlog += promises.committed
        replica?.queue?.waitingBytes += promises.committed.reduce(0) { $0 + $1.bytes }
        applyBacklog(&turn)
    }

    private mutating func applyBacklog(_ turn: inout Turn) {
        guard replica?.deadline != nil else { return }
        let limit = settings.appliedBytesPerTurn
        let applied = replica?.apply(to: &machines[0], upTo: limit, &turn) ?? []
        for command in applied { requests.note(command) }
        turn.output.actions.applied += applied
    }

    /// Starts over from a snapshot; a large one is decoded on another thread.
    private mutating func install(_ snapshot: Snapshot, _ turn: inout Turn) {
        snapshots.noteInstalled()
        guard let machine, let cursor = replica?.cursor else {
            return turn.output.actions.installed = snapshot
        }
        replica?.backlog = []
        replica?.restoring = snapshot
        replica?.queue?.waitingBytes = 0
        guard !isDetached else { return }
        guard snapshot.data.count > settings.appliedBytesPerTurn else { return restoreNow(&turn) }
        turn.output.actions.snapshotJobs.append(
            .restore(snapshot, like: Applier(machine, at: cursor)))
    }

    /// The state after all committed entries; a leader needs it to replace its whole log.
    ///
    /// A detached state machine takes a while: ask again in later turns, while this is `nil`.
    mutating func wholeState(_ turn: inout Turn) -> [UInt8]? {
        guard !isDetached else { return replica?.queue?.takeWholeState(in: node.durable.term) }
        restoreNow(&turn)
        while replica?.backlog.isEmpty == false {
            turn.appliedBytes = 0
            applyBacklog(&turn)
        }
        return machine?.snapshot()
    }

    /// Decodes the snapshot that the state machine waits for, if any, within this turn.
    private mutating func restoreNow(_ turn: inout Turn) {
        guard let snapshot = replica?.restoring else { return }
        endRestoring(snapshot.last, with: Machine(snapshot: snapshot.data), &turn)
    }

    /// Takes a decoded snapshot, unless a later one has replaced it; `nil` if it was unreadable.
    mutating func endRestoring(_ last: LogPosition, with machine: Machine?, _ turn: inout Turn) {
        guard let snapshot = replica?.restoring, snapshot.last == last else { return }
        turn.output.actions.installed = snapshot
        turn.output.actions.applied = []
        guard let machine else {
            replica = nil
            machines = []
            return turn.note(.snapshotUnreadable)
        }
        machines = [machine]
        replica?.cursor = ApplyCursor(after: last)
        replica?.restoring = nil
    }
}
