internal import Raft

// Feeds a state machine that runs on a thread of its own, and keeps the log from getting too far
// ahead of it.
extension RaftServer {
    /// Whether the state machine runs on a thread of its own (see ``DetachedStateMachine``).
    var isStateMachineDetached: Bool { if case .some = applyState?.queue { true } else { false } }

    /// Whether this leader must not append to its log, because it is waiting for a snapshot that
    /// covers the whole log.
    var isLogSealed: Bool { node.isLeader && applyState?.queue?.sealedTerm == node.durable.term }

    /// Whether this peer is the leader and has applied every command that was ever acknowledged to
    /// a client.
    ///
    /// Only earlier terms need checking, because a command of the current term is acknowledged only
    /// after this peer has applied it.
    var hasAppliedAllAcknowledged: Bool {
        guard node.leadsWithAllCommitted, !isLogSealed else { return false }
        guard let queue = applyState?.queue else { return applyState?.isCurrent ?? true }
        return node.log.last == .zero || queue.lastApplied.term == node.durable.term
    }

    /// Queues as many committed entries for the state machine's thread as the queue has space for.
    ///
    /// Call this just before collecting the responses of a step, so that a command and its response
    /// leave in the same step.
    mutating func queueCommittedEntries(_ step: inout ServerStep) {
        checkIfStateMachineCaughtUp()
        if !isLogSealed { applyState?.queue?.cancelFullSnapshotRequest() }
        let isEarly = isWaitingForOldLeaseToExpire(at: step.now)
        let queued =
            applyState?.fillStateMachineQueue(before: isEarly ? node.durable.term : nil, &step)
            ?? []
        for command in queued { pendingRequests.markApplied(command) }
        let waitingBytes = applyState?.queue?.waitingBytes ?? 0
        let isOverloaded = waitingBytes > StateMachineQueue.maximumWaitingBytes
        node.report(.stateMachine(isOverloaded: isOverloaded))
    }

    /// Returns whether there are pending commands that cannot be acknowledged yet, because an
    /// earlier leader may still hold a lease.
    ///
    /// The optimizer of Swift 6.3 crashes if it inlines this method.
    @inline(never)
    private func isWaitingForOldLeaseToExpire(at now: Instant) -> Bool {
        guard let end = node.leaseFreeFrom else { return false }
        return now < end && pendingRequests.hasCommands
    }

    /// Updates `hasCaughtUp` for a state machine that runs on its own thread.
    ///
    /// The state machine has caught up once it has applied everything that was committed when this
    /// peer first heard a leader.
    mutating func checkIfDetachedStateMachineCaughtUp(after message: Message?) {
        if applyState?.queue?.catchUpTarget == nil {
            let goal = leaderCommitPosition(message)
            applyState?.queue?.catchUpTarget = goal
        }
        guard let queue = applyState?.queue, let catchUpTarget = queue.catchUpTarget else { return }
        hasCaughtUp = queue.lastApplied >= catchUpTarget
    }

    /// Returns the leader's term and commit index, or zero if the leader's log is empty.
    ///
    /// Returns `nil` unless this peer leads or `message` is an AppendEntries request from its
    /// leader.
    private func leaderCommitPosition(_ message: Message?) -> LogPosition? {
        if node.isLeader { return node.log.last == .zero ? .zero : readBarrier }
        guard case .appendEntries(let request) = message, request.term == node.durable.term,
            request.leader == node.leader
        else { return nil }
        let isEmpty = request.previous == .zero && request.entries.isEmpty
        return isEmpty && request.commit == .zero
            ? .zero : LogPosition(term: request.term, index: request.commit)
    }
}

extension ApplyState {
    /// Fills the state machine's queue with committed entries, and returns the commands that were
    /// queued.
    ///
    /// A snapshot that is waiting to be restored is queued first. If `term` is given, queuing stops
    /// at the first entry of that term.
    fileprivate mutating func fillStateMachineQueue(before term: Term?, _ step: inout ServerStep)
        -> [AppliedCommand]
    {
        guard var queue else { return [] }
        defer { self.queue = queue }
        var stateMachine = DetachedStateMachine()
        var queued: [AppliedCommand] = []
        func add(_ job: StateMachineJob?) { if let job { step.stateMachineJobs.append(job) } }
        var restoredBytes = 0
        if queue.hasRoom, let snapshot = pendingSnapshot.take() {
            cursor = ApplyCursor(after: snapshot.last)
            restoredBytes = snapshot.data.count
            add(.restore(snapshot))
        }
        add(queue.recordQueuedEntries(upTo: cursor.lastApplied, bytes: restoredBytes))
        while queue.hasRoom, let entry = backlog.first, entry.term != term {
            backlog.removeFirst()
            queue.waitingBytes -= entry.bytes
            step.appliedBytes += entry.bytes
            if let command = cursor.applyEntry(entry, to: &stateMachine) {
                queued.append(command)
                add(.apply(command.command, at: command.position))
            }
            add(queue.recordQueuedEntries(upTo: entry.position, bytes: entry.bytes))
        }
        backlog.releaseRemovedElements()
        if isCurrent { add(queue.beginFullSnapshot()) }
        return queued
    }
}

extension ArraySlice {
    /// Frees the elements that were removed from the front of the slice, once they outnumber the
    /// remaining elements.
    ///
    /// A slice would otherwise keep them alive until it has to grow.
    @inlinable package mutating func releaseRemovedElements() {
        if startIndex > count { self = isEmpty ? [] : Array(self)[...] }
    }
}
