package import Raft

// The state machine and its clients.
extension RaftServer {
    /// The state machine, if there is one; it has every entry that this peer knows to be committed.
    package var machine: (any StateMachine)? { applier?.machine }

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

    private mutating func refuse(
        _ ticket: UInt64, _ outcome: ClientAnswer.Outcome, _ turn: inout Turn
    ) {
        turn.output.actions.answers.append(requests.answer(ticket, outcome, after: .zero))
    }

    mutating func serveClients(_ turn: inout Turn) {
        if node.lacksOwnEntry, applier != nil {
            step(.proposed(command: [EntryKind.empty.rawValue]), &turn)
        }
        turn.output.actions.answers += requests.answers(of: node, at: turn.now)
        planSnapshot(&turn)
    }

    mutating func apply(_ promises: Output.Promises, _ turn: inout Turn) {
        turn.output.actions.committed += promises.committed
        if let snapshot = promises.snapshot { restore(snapshot, &turn) }
        for entry in promises.committed {
            guard let applied = applier?.apply(entry) else { continue }
            requests.note(applied)
            turn.output.actions.applied.append(applied)
        }
    }

    private mutating func restore(_ snapshot: Snapshot, _ turn: inout Turn) {
        turn.output.actions.installed = snapshot
        turn.output.actions.applied = []
        snapshots.noteInstalled()
        guard applier?.restore(snapshot) == false else { return }
        applier = nil
        turn.note(.snapshotUnreadable)
    }
}
