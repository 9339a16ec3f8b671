internal import Raft

// Applies committed entries to the state machine, and serves the commands and reads of clients.
extension RaftServer {
    /// The state machine, or `nil` if the server has none.
    ///
    /// After a long log or a snapshot has arrived, the state machine may lag behind the commit
    /// index for a few steps.
    package var stateMachine: Machine? {
        if case .some = applyState { stateMachines[0] } else { nil }
    }

    /// Whether the last snapshot was too large to send to other peers, so that the log cannot be
    /// compacted and keeps growing.
    package var isSnapshotTooLarge: Bool { snapshotSchedule.oversizedSnapshotBytes > 0 }

    /// Proposes a client's command.
    ///
    /// The outcome appears under `ticket` in ``ServerStep/responses``, in this step or a later one.
    package func propose(_ command: [UInt8], ticket: UInt64, _ step: inout ServerStep) {
        step.commands.append((command, ticket))
        step.isInputRoutine = true
    }

    /// Requests a linearizable read.
    ///
    /// The caller may read the state machine once `ticket` appears as readable in
    /// ``ServerStep/responses``, in this step or a later one.
    package mutating func requestLinearizableRead(ticket: UInt64, _ step: inout ServerStep) {
        pendingRequests.addRead(ticket, at: step.now, after: readBarrier)
    }

    /// The log position that the state machine must reach before a new read is answered.
    ///
    /// It consists of the current term and the commit index.
    ///
    /// The commit index alone is not enough, because a new leader does not yet know which entries
    /// are committed (§8). Positions compare by term first, so the read also waits for an entry of
    /// the current term.
    ///
    /// Suppose that leader 1 commits entry 10 in term 4, acknowledges it, and dies. Peer 2 has
    /// entry 10 and wins term 5, but its commit index is still 9. A read that waited only for index
    /// 9 would miss the acknowledged change. Waiting for term 5 means waiting for entry 11, the
    /// first entry of peer 2, and entry 10 is applied before that.
    var readBarrier: LogPosition {
        LogPosition(term: node.durable.term, index: node.commitIndex)
    }

    /// Proposes all commands that clients have submitted in this step, splitting long commands over
    /// several log entries.
    mutating func proposeCommands(_ step: inout ServerStep) {
        guard !step.commands.isEmpty else { return }
        var entries: [[UInt8]] = []
        var ends: [(ticket: UInt64, count: Int, bytes: Int)] = []
        var room = settings.maximumPendingBytes - pendingRequests.bytes
        for (command, ticket) in step.commands {
            if command.count > Applier.longestCommand {
                refuseProposal(ticket, .refused(.tooLong(limit: Applier.longestCommand)), &step)
            } else if command.count > room || isLogSealed {
                refuseProposal(ticket, .busy, &step)
            } else {
                room -= command.count
                entries += EntryKind.entries(of: command, bytes: node.limits.commandBytes)
                ends.append((ticket, entries.count, command.count))
            }
        }
        guard !ends.isEmpty, let outcome = stepNode(.proposedTogether(entries), &step) else {
            return
        }
        for (ticket, count, bytes) in ends {
            switch outcome {
            case .appended(let last):
                let index = LogIndex(last.index.number - UInt64(entries.count - count))
                let position = LogPosition(term: last.term, index: index)
                pendingRequests.addCommand(ticket, of: bytes, at: position, step.now)
            case .refused(let refusal): refuseProposal(ticket, .refused(refusal), &step)
            }
        }
    }

    private func refuseProposal(
        _ ticket: UInt64, _ outcome: ClientResponse.Outcome, _ step: inout ServerStep
    ) {
        step.responses.append(ClientResponse(ticket: ticket, outcome: outcome))
    }

    /// Applies committed entries, collects the client responses that are now ready, and starts a
    /// snapshot if one is due.
    ///
    /// A new leader first appends an empty entry if it needs one to commit earlier entries (§8).
    mutating func serveClients(_ step: inout ServerStep) {
        if node.lacksOwnEntry { appendEmptyEntry(&step) }
        if isStateMachineDetached { queueCommittedEntries(&step) } else { applyBacklog(&step) }
        step.responses += pendingRequests.takeResponses(of: node, applyState, at: step.now)
        startSnapshotIfDue(&step)
    }

    mutating func appendEmptyEntry(_ step: inout ServerStep) {
        guard applyState != nil, !isLogSealed else { return }
        stepNode(.proposed(command: [EntryKind.empty.rawValue]), &step)
    }

    /// Hands a snapshot and newly committed entries from the Raft node to the state machine.
    mutating func applyCommitted(_ promises: Output.Promises, _ step: inout ServerStep) {
        if let snapshot = promises.snapshot { install(snapshot, &step) }
        guard !promises.committed.isEmpty else { return }
        step.output.actions.committed += promises.committed
        applyState?.backlog += promises.committed
        applyState?.queue?.waitingBytes += promises.committed.reduce(0) { $0 + $1.bytes }
        applyBacklog(&step)
    }

    private mutating func applyBacklog(_ step: inout ServerStep) {
        guard applyState?.deadline != nil else { return }
        let limit = settings.appliedBytesPerStep
        let applied =
            applyState?.applyBacklogEntries(to: &stateMachines[0], upTo: limit, &step) ?? []
        for command in applied { pendingRequests.markApplied(command) }
        step.output.actions.applied += applied
    }

    /// Replaces the state of the state machine with a snapshot.
    ///
    /// A large snapshot is decoded on another thread.
    private mutating func install(_ snapshot: Snapshot, _ step: inout ServerStep) {
        snapshotSchedule.forgetDiscardedTrialSnapshot()
        guard let current = stateMachine, let cursor = applyState?.cursor else {
            return step.output.actions.installed = snapshot
        }
        applyState?.backlog = []
        applyState?.pendingSnapshot = snapshot
        applyState?.queue?.waitingBytes = 0
        guard !isStateMachineDetached else { return }
        guard snapshot.data.count > settings.appliedBytesPerStep else {
            return restoreSnapshotNow(&step)
        }
        step.output.actions.snapshotJobs.append(
            .restore(snapshot, like: Applier(current, at: cursor)))
    }

    /// Returns a snapshot that covers all committed entries, or `nil` if it is not ready yet.
    ///
    /// A leader needs such a snapshot in order to replace its whole log.
    ///
    /// A state machine on its own thread takes a while to produce the snapshot, so the caller
    /// should try again in a later step.
    mutating func snapshotOfWholeLog(_ step: inout ServerStep) -> [UInt8]? {
        guard !isStateMachineDetached else {
            return applyState?.queue?.pollForFullSnapshot(in: node.durable.term)
        }
        restoreSnapshotNow(&step)
        while applyState?.backlog.isEmpty == false {
            step.appliedBytes = 0
            applyBacklog(&step)
        }
        return stateMachine?.snapshot()
    }

    /// Decodes the snapshot that is waiting to be restored, if there is one, without leaving the
    /// current thread.
    private mutating func restoreSnapshotNow(_ step: inout ServerStep) {
        guard let snapshot = applyState?.pendingSnapshot else { return }
        finishRestoringSnapshot(snapshot.last, with: Machine(snapshot: snapshot.data), &step)
    }

    /// Installs the state machine that was decoded from a snapshot, unless a newer snapshot has
    /// arrived in the meantime.
    ///
    /// `last` is the snapshot's last entry. If the snapshot was unreadable, `restored` is `nil`,
    /// and the server continues without a state machine.
    mutating func finishRestoringSnapshot(
        _ last: LogPosition, with restored: Machine?, _ step: inout ServerStep
    ) {
        guard let snapshot = applyState?.pendingSnapshot, snapshot.last == last else { return }
        step.output.actions.installed = snapshot
        step.output.actions.applied = []
        guard let restored else {
            applyState = nil
            stateMachines = []
            return step.log(.snapshotUnreadable)
        }
        stateMachines = [restored]
        applyState?.cursor = ApplyCursor(after: last)
        applyState?.pendingSnapshot = nil
    }
}
