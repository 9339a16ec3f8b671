internal import Raft

// Feeds a state machine that has a thread of its own, and keeps the log from outrunning it.
extension RaftServer {
    var isDetached: Bool { if case .some = replica?.queue { true } else { false } }

    /// Whether this leader must append nothing, because it waits for the state after its whole log.
    var isSealed: Bool { node.isLeader && replica?.queue?.sealedTerm == node.durable.term }

    /// Whether this peer leads, and its state machine has every command that any leader confirmed.
    ///
    /// A command of this term is confirmed only after it is applied here.
    var hasAllConfirmed: Bool {
        guard node.leadsWithAllCommitted, !isSealed else { return false }
        guard let queue = replica?.queue else { return replica?.isCurrent ?? true }
        return node.log.last == .zero || queue.lastApplied.term == node.durable.term
    }

    /// Queues as much of the backlog as there is room for.
    ///
    /// Call this just before the answers of a turn, so that a command and its answer leave together.
    mutating func queueBacklog(_ turn: inout Turn) {
        noteCatchUp()
        if !isSealed { replica?.queue?.unseal() }
        let isEarly = awaitsEarlierLease(at: turn.now)
        let queued = replica?.fillQueue(before: isEarly ? node.durable.term : nil, &turn) ?? []
        for command in queued { requests.note(command) }
        let isBehind = replica?.queue?.waitingBytes ?? 0 > MachineQueue.mostWaiting
        node.lastAcceptable = isBehind ? node.lastAcceptable ?? node.log.last.index : nil
    }

    /// Whether commands cannot be confirmed yet, because an earlier leader may hold a lease.
    ///
    /// The optimizer of Swift 6.3 crashes if it inlines this.
    @inline(never)
    private func awaitsEarlierLease(at now: Instant) -> Bool {
        guard let end = node.leaseFreeFrom else { return false }
        return now < end && requests.hasCommands
    }

    /// Notes what is committed when the first leader is heard, and whether that is applied.
    mutating func noteCatchUpOfQueue(after message: Message?) {
        if replica?.queue?.goal == nil {
            let goal = committedByLeader(message)
            replica?.queue?.goal = goal
        }
        guard let queue = replica?.queue, let goal = queue.goal else { return }
        hasCaughtUp = queue.lastApplied >= goal
    }

    /// The ``committedInTerm`` of the leader, or zero if its log is empty; `nil` if that is unknown.
    private func committedByLeader(_ message: Message?) -> LogPosition? {
        if node.isLeader { return node.log.last == .zero ? .zero : committedInTerm }
        guard case .appendEntries(let request) = message, request.term == node.durable.term,
            request.leader == node.leader
        else { return nil }
        let isEmpty = request.previous == .zero && request.entries.isEmpty
        return isEmpty && request.commit == .zero
            ? .zero : LogPosition(term: request.term, index: request.commit)
    }
}

extension Replica {
    /// Queues a snapshot, and the entries before those of this term; returns the queued commands.
    fileprivate mutating func fillQueue(before term: Term?, _ turn: inout Turn) -> [AppliedCommand]
    {
        guard var queue else { return [] }
        defer { self.queue = queue }
        var machine = DetachedMachine()
        var queued: [AppliedCommand] = []
        func add(_ job: MachineJob?) { if let job { turn.machineJobs.append(job) } }
        var restoredBytes = 0
        if queue.hasRoom, let snapshot = restoring.take() {
            cursor = ApplyCursor(after: snapshot.last)
            restoredBytes = snapshot.data.count
            add(.restore(snapshot))
        }
        add(queue.advance(to: cursor.lastApplied, by: restoredBytes))
        while queue.hasRoom, let entry = backlog.first, entry.term != term {
            backlog.removeFirst()
            queue.waitingBytes -= entry.bytes
            turn.appliedBytes += entry.bytes
            if let command = cursor.apply(entry, to: &machine) {
                queued.append(command)
                add(.apply(command.command, at: command.position))
            }
            add(queue.advance(to: entry.position, by: entry.bytes))
        }
        backlog.releaseRemoved()
        if isCurrent { add(queue.beginWholeState()) }
        return queued
    }
}

extension ArraySlice {
    /// Frees the elements that were removed from the front, once they are the greater part.
    ///
    /// A slice keeps them alive until it has to grow.
    @inlinable package mutating func releaseRemoved() {
        if startIndex > count { self = isEmpty ? [] : Array(self)[...] }
    }
}
