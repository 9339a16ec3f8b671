/// A reply of a follower that has to wait until the acknowledged entries are on its disk.
struct OwedReply: Hashable, Sendable {
    /// The newest request.
    let request: HeldRequest

    /// The last entry that the reply will acknowledge.
    let last: LogIndex

    /// Since when the leader has had no reply.
    let since: Instant
}

extension RaftNode {
    /// The last entry up to which this peer's log is certainly on its disk.
    ///
    /// Entries that an unsaved change replaces do not count, even if an earlier change wrote the
    /// same entries: in between, the disk may hold others.
    package var persisted: LogIndex {
        unsaved.lazy.compactMap(\.firstIndex).min()?.previous ?? log.last.index
    }

    /// Whether the term, the vote or the voting rights may not be on the disk yet.
    package var isSavingState: Bool { unsaved.contains { $0.state != nil } }

    var isSavingVote: Bool { durable.vote != nil && isSavingState }

    /// How many unsaved changes of the log a peer tells apart: far more than a flush gathers.
    private static let mostUnsaved = 256

    /// Remembers a change until it is on the disk.
    ///
    /// A leader whose disk hangs goes on, because its followers are a majority without it. So beyond
    /// the limit, changes of the log are merged, and count as saved with the last of them.
    mutating func noteUnsaved(_ change: DurableChange) {
        guard unsaved.count >= Self.mostUnsaved, change.state == nil, unsaved.last?.state == nil
        else { return unsaved.append(change) }
        unsaved.append(.outline(of: [unsaved.removeLast(), change], numbered: change.number))
    }

    /// Gives a change a number that no other change has, and remembers it until it is saved.
    mutating func beginSaving(_ change: consuming DurableChange) -> DurableChange {
        changeCount += 1
        change.number = changeCount
        noteUnsaved(change)
        return change
    }

    /// Counts this peer's own vote and its own entries, because they are on its disk.
    mutating func notePersisted(_ change: DurableChange, _ step: inout Step) {
        let last =
            change.number.map { number in unsaved.lastIndex { $0.number ?? 0 <= number } }
            ?? unsaved.firstIndex(of: change)
        guard let last else { return }
        let saved = unsaved[...last]
        unsaved.removeFirst(saved.count)
        if change.isWithoutLog, saved.contains(where: { $0.log != nil }) {
            // A disk may be full for days, so keep no copy of the entries.
            unsaved.insert(.outline(of: saved, numbered: change.number), at: 0)
        }
        if durable.vote != nil, saved.contains(where: { $0.state != nil }), !isSavingVote {
            noteSavedVote(&step)
        }
        guard !change.isWithoutLog, saved.contains(where: { $0.log != nil }) else { return }
        advanceCommit(&step)
        sendOwedReply(&step)
    }

    /// Continues after this peer's vote is on its disk: a candidate may win now.
    private mutating func noteSavedVote(_ step: inout Step) {
        switch role {
        case .follower(let follower):
            // The vote leaves only now, and its candidate gets the time to win.
            role.follower?.timer.deadline = max(
                follower.timer.deadline, step.now + timing.electionTimeout.lowerBound)
        case .candidate:
            role.candidate?.hasSavedVote = true
            settleElection(&step)
        case .leader: break
        }
    }

    /// Plans to acknowledge new entries when they are on the disk, with one reply for each flush,
    /// or earlier if the leader would lose its lease.
    mutating func oweReply(upTo last: LogIndex, _ step: inout Step) {
        guard let following = role.follower?.following else { return }
        let since = following.owed?.since ?? step.now
        let isLate = step.now - since >= timing.heartbeatInterval.half
        role.follower?.following?.owed = OwedReply(
            request: HeldRequest(of: step), last: max(last, following.owed?.last ?? last),
            since: isLate ? step.now : since)
        if isLate { acknowledge(upTo: last, to: following.leader, &step) }
    }

    private mutating func sendOwedReply(_ step: inout Step) {
        guard let following = role.follower?.following, let owed = following.owed else { return }
        if persisted >= owed.last { role.follower?.following?.owed = nil }
        step.resume(owed.request)
        acknowledge(upTo: owed.last, to: following.leader, &step)
    }

    /// Tells the leader up to which entry this peer's disk matches the leader's log.
    ///
    /// To an earlier version, a success means that the disk has everything that was sent.
    mutating func acknowledge(upTo last: LogIndex, to peer: NodeID, _ step: inout Step) {
        let saved = min(persisted, max(last, role.follower?.following?.agreed ?? last))
        let match = min(saved, lastAcceptable ?? saved)
        let known = max(log.last, votingRights?.log ?? .zero)
        answer(
            match >= last, conflict: match >= last ? nil : match.next, match: match,
            isAhead: last == .zero && known.index > .zero, to: peer, &step)
    }
}
