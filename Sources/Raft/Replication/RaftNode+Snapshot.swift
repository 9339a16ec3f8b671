/// A snapshot that arrives piece by piece.
struct IncomingSnapshot: Hashable, Sendable {
    let last: LogPosition
    let total: Int
    private(set) var data: [UInt8] = []

    /// Pieces that overtook earlier ones, by their offsets.
    private(set) var early: [Int: [UInt8]] = [:]

    init(last: LogPosition, total: Int) {
        self.last = last
        self.total = total
    }

    /// Adds a piece, and returns whether it was the next one in order.
    mutating func add(_ piece: SnapshotPiece) -> Bool {
        guard piece.offset == data.count else {
            let isUseful = piece.offset > data.count && !piece.bytes.isEmpty
            if isUseful, early.count < CongestionWindow.largest {
                early[piece.offset] = piece.bytes
            }
            return false
        }
        data += piece.bytes
        while let next = early.removeValue(forKey: data.count) { data += next }
        return true
    }
}

// The leader's side.
extension RaftNode {
    /// The snapshot that this follower needs, because the log no longer has its next entries; one
    /// that is already on its way comes first.
    func neededSnapshot(of follower: Progress) -> Snapshot? {
        if case .snapshot(let transfer) = follower.flow { return transfer.snapshot }
        return follower.next <= log.base.index ? snapshot : nil
    }

    /// Drops the transfer to a silent follower if a newer snapshot serves that follower better.
    ///
    /// The bytes that the follower has are worth keeping only while the log continues their snapshot.
    func dropOutdatedTransfer(to follower: inout Progress, at now: Instant) {
        guard case .snapshot(let transfer) = follower.flow, !follower.isLive(at: now, timing),
            transfer.snapshot.last != snapshot?.last,
            !transfer.hasBegun || transfer.snapshot.last.index < log.base.index
        else { return }
        follower.flow = .probe(nil)
    }

    /// "The server discards the entire log up through" the snapshot's last entry (§7).
    mutating func takeSnapshot(_ snapshot: Snapshot, _ step: inout Step) {
        guard snapshot.last.index > self.snapshot?.last.index ?? log.base.index,
            snapshot.last.index <= commitIndex, log.contains(snapshot.last)
        else { return }
        self.snapshot = snapshot
        log.removeAll(through: min(snapshot.last.index, dispensable(at: step.now)))
        step.save(snapshot)
    }

    /// The last entry without which no live follower would need the whole snapshot.
    private func dispensable(at now: Instant) -> LogIndex {
        guard let leader = role.leader, log.bytes < Log.longestTail else { return log.last.index }
        return liveFollowers(of: leader, now).map(\.settled).min() ?? log.last.index
    }
}

// The follower's side.
extension RaftNode {
    /// InstallSnapshot, receiver implementation (Figure 13); the reply says how many bytes have
    /// arrived without a gap.
    mutating func take(
        _ piece: SnapshotPiece, of last: LogPosition, from peer: NodeID, _ step: inout Step
    ) {
        if incoming?.last != last {
            guard piece.offset == 0 else { return answer(false, received: 0, to: peer, &step) }
            incoming = IncomingSnapshot(last: last, total: piece.total)
        }
        guard incoming?.add(piece) == true else { return noteGap(isInSnapshot: true, &step) }
        closeGap(isAnotherOpen: incoming?.early.isEmpty == false, &step)
        let count = incoming?.data.count ?? 0
        answer(false, received: count, to: peer, &step)
        guard count == piece.total, let data = incoming?.data else { return }
        install(Snapshot(last: last, data: data), &step)
        oweReply(upTo: last.index, &step)
    }

    /// "Discard the entire log", and "reset state machine" (Figure 13, 7 and 8).
    mutating func install(_ snapshot: Snapshot, _ step: inout Step) {
        incoming = nil
        self.snapshot = snapshot
        log = Log(after: snapshot.last)
        commitIndex = snapshot.last.index
        role.follower?.following?.agreed = snapshot.last.index
        role.follower?.following?.early = [:]
        step.install(snapshot)
        step.observe(.committed(commitIndex))
    }
}
