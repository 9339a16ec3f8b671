/// A snapshot that a follower is assembling from the pieces that the leader sends.
struct IncomingSnapshot: Hashable, Sendable {
    let last: LogPosition
    let total: Int
    private(set) var data: [UInt8] = []

    /// The pieces that arrived out of order, keyed by their offsets.
    private(set) var outOfOrderPieces: [Int: [UInt8]] = [:]

    init(last: LogPosition, total: Int) {
        self.last = last
        self.total = total
    }

    /// Adds a piece to the snapshot, and returns whether it was the next piece in order.
    ///
    /// A piece that arrives too early is buffered until the pieces before it have arrived.
    mutating func add(_ piece: SnapshotPiece) -> Bool {
        guard piece.offset == data.count else {
            let isUseful = piece.offset > data.count && !piece.bytes.isEmpty
            if isUseful, outOfOrderPieces.count < CongestionWindow.maximumSize {
                outOfOrderPieces[piece.offset] = piece.bytes
            }
            return false
        }
        data += piece.bytes
        while let next = outOfOrderPieces.removeValue(forKey: data.count) { data += next }
        return true
    }
}

// The leader's side.
extension RaftNode {
    /// Returns the snapshot to send to a follower, or `nil` if the log still has the entries that
    /// the follower needs.
    ///
    /// A transfer that is in progress keeps its snapshot, even if the leader has taken a newer one
    /// since.
    func snapshotToSend(to follower: Progress) -> Snapshot? {
        if case .snapshot(let transfer) = follower.mode { return transfer.snapshot }
        return follower.next <= log.base.index ? snapshot : nil
    }

    /// Abandons the snapshot transfer to an unresponsive follower if the leader has a newer
    /// snapshot.
    ///
    /// The transfer is kept if the follower already has part of the old snapshot and the leader's
    /// log still has all the entries that follow it.
    func dropOutdatedSnapshotTransfer(to follower: inout Progress, at now: Instant) {
        guard case .snapshot(let transfer) = follower.mode, !follower.isLive(at: now, timing),
            transfer.snapshot.last != snapshot?.last,
            !transfer.hasBegun || transfer.snapshot.last.index < log.base.index
        else { return }
        follower.mode = .probe(nil)
    }

    /// Stores a snapshot of this peer's own state machine, and compacts the log.
    ///
    /// The server "discards the entire log up through" the snapshot's last entry (§7). A leader may
    /// keep some of those entries for its slow followers.
    mutating func compactLog(_ snapshot: Snapshot, _ step: inout Step) {
        let coveredIndex = self.snapshot?.last.index ?? log.base.index
        guard snapshot.last.index > coveredIndex,
            snapshot.last.index <= commitIndex, log.contains(snapshot.last)
        else { return }
        self.snapshot = snapshot
        log.removeAll(through: min(snapshot.last.index, lastDiscardableIndex(at: step.now)))
        step.save(snapshot)
    }

    /// Returns the index up to which the log can be discarded without forcing a responsive follower
    /// to download the snapshot.
    ///
    /// Slow followers are no longer considered once the log has grown to its size limit.
    private func lastDiscardableIndex(at now: Instant) -> LogIndex {
        guard let leader = role.leader, log.bytes < Log.maxRetainedBytes else {
            return log.last.index
        }
        return liveFollowers(of: leader, now).map(\.lastUnneededIndex).min() ?? log.last.index
    }
}

// The follower's side.
extension RaftNode {
    /// Handles one piece of the leader's snapshot, following the receiver implementation of
    /// InstallSnapshot (Figure 13).
    ///
    /// The reply tells the leader how many bytes have arrived without a gap.
    mutating func handleSnapshotPiece(
        _ piece: SnapshotPiece, of last: LogPosition, from peer: NodeID, _ step: inout Step
    ) {
        if incomingSnapshot?.last != last {
            guard piece.offset == 0 else {
                return replyToAppendEntries(false, received: 0, to: peer, &step)
            }
            incomingSnapshot = IncomingSnapshot(last: last, total: piece.total)
        }
        guard incomingSnapshot?.add(piece) == true else {
            return waitForMissingRequest(isInSnapshot: true, &step)
        }
        closeGap(isAnotherOpen: incomingSnapshot?.outOfOrderPieces.isEmpty == false, &step)
        let count = incomingSnapshot?.data.count ?? 0
        replyToAppendEntries(false, received: count, to: peer, &step)
        guard count == piece.total, let data = incomingSnapshot?.data else { return }
        installSnapshot(Snapshot(last: last, data: data), &step)
        deferReply(upTo: last.index, &step)
    }

    /// Replaces this peer's log and state machine with a complete snapshot.
    ///
    /// These are steps 7 and 8 of Figure 13: "Discard the entire log" and "Reset state machine".
    mutating func installSnapshot(_ snapshot: Snapshot, _ step: inout Step) {
        incomingSnapshot = nil
        self.snapshot = snapshot
        log = Log(after: snapshot.last)
        commitIndex = snapshot.last.index
        role.follower?.following?.matchIndex = snapshot.last.index
        role.follower?.following?.earlyEntries = [:]
        step.install(snapshot)
        step.observe(.committed(commitIndex))
    }
}
