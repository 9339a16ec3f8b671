/// A snapshot on its way to a follower; while the follower answers, no newer one replaces it.
struct SnapshotTransfer: Hashable, Sendable {
    let snapshot: Snapshot

    /// Since when the leader has been sending its pieces, or sending them again.
    var since: Instant

    /// How many bytes the follower has, and when the leader learned that.
    private var received = 0
    private var receivedAt = Instant.zero

    /// The pieces in flight, in order.
    private var flights: [Flight] = []

    /// Whether only one piece may be in flight, because its reply tells where to continue.
    ///
    /// A follower of an earlier version never sends that reply.
    private var isProbing = true

    private struct Flight: Hashable, Sendable {
        let end: Int
        var sent: Instant
    }

    init(of snapshot: Snapshot, at now: Instant) {
        self.snapshot = snapshot
        since = now
    }

    var inFlight: Int { flights.count }

    /// Whether the follower has confirmed any bytes.
    var hasBegun: Bool { received > 0 }

    /// The offset of the next piece.
    private var next: Int { flights.last?.end ?? received }

    /// The next pieces, which count as sent.
    ///
    /// A heartbeat is an empty piece. If the follower lacks the bytes before it, it says so.
    mutating func nextPieces(
        bytes: Int, asHeartbeat: Bool, within window: inout CongestionWindow, at now: Instant
    ) -> [SnapshotPiece] {
        var pieces: [SnapshotPiece] = []
        while next < snapshot.data.count,
            isProbing ? flights.isEmpty : window.hasRoom(inFlight: inFlight, at: now)
        {
            pieces.append(nextPiece(bytes: bytes))
            flights.append(Flight(end: min(next + bytes, snapshot.data.count), sent: now))
            window.noteSent(inFlight: inFlight, at: now)
        }
        return pieces.isEmpty && asHeartbeat ? [nextPiece(bytes: 0)] : pieces
    }

    private func nextPiece(bytes: Int) -> SnapshotPiece {
        SnapshotPiece(
            offset: next, total: snapshot.data.count,
            bytes: Array(snapshot.data[next...].prefix(bytes)))
    }

    /// Notes how many bytes the follower had when it answered a request that left at `sent`, and
    /// returns whether pieces were lost.
    ///
    /// A reply without progress shows a loss only if the missing piece left no later than that
    /// request. Fewer bytes than before show a restart, unless the reply was overtaken.
    mutating func note(received bytes: Int, sentAt sent: Instant, at now: Instant) -> Bool {
        guard sent >= since, bytes <= snapshot.data.count else { return false }
        if bytes > received {
            received = bytes
            receivedAt = now
            isProbing = false
            flights.removeAll { $0.end <= bytes }
            return false
        }
        guard let known = bytes < received ? receivedAt : flights.first?.sent, sent >= known
        else { return false }
        received = bytes
        flights = []
        since = now
        isProbing = true
        return true
    }

    /// Replaces each instant by another date, and forgets when each piece left.
    mutating func date(_ dating: Dating) {
        since = dating(.request, since)
        receivedAt = .zero
        for index in flights.indices { flights[index].sent = .zero }
    }
}
