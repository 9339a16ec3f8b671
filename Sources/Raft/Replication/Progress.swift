/// A leader's knowledge of one follower (Figure 2, "Volatile state on leaders").
struct Progress: Hashable, Sendable {
    let peer: NodeID

    /// "Index of the next log entry to send to that server".
    var next: LogIndex

    /// "Index of highest log entry known to be replicated"; it goes down with a new disk.
    var match: LogIndex = .zero

    var flow = Flow.probe(nil)

    /// How many requests may be under way to the follower; fewer while datagrams are lost.
    var window = Progress.longestWindow

    /// Whether this leader's log is empty, and the follower has or acknowledged entries.
    var isAhead = false

    /// When the newest round was sent that the follower answered.
    var answered: Instant?

    /// Whether the follower would lead, as its newest reply says.
    var isWilling = true

    /// Since when the follower has been heard, and willing to lead, without a break.
    var steadySince: Instant?

    /// How far the follower's disk is behind; `nil` while it has the whole log.
    var backlog: Backlog?

    /// The slowest recent round trip; it fades by a thirty-second part in 100 ms.
    var roundTrip: Duration?

    /// When to send unacknowledged entries again, because the last request may be lost.
    var resendAt: Instant?

    /// What the follower had when entries were sent again; heartbeats do the rest.
    var resentAfter: LogIndex?

    /// When the last request left.
    var lastSent: Instant?

    /// A socket's buffer holds about 90 datagrams.
    static let longestWindow = 64

    /// How the leader sends what the follower lacks.
    enum Flow: Hashable, Sendable {
        /// One request at a time, because the leader does not know where the logs part.
        ///
        /// A follower of an earlier version never says that, and stays in this state.
        case probe(Request?)

        /// Requests that end at these entries; a reply to one from before `since` does not count.
        case replicate(ends: [LogIndex], since: Instant)

        /// The snapshot, because the log no longer has entries that the follower lacks.
        case snapshot(SnapshotTransfer)
    }

    /// A request for the entries after `previous` up to `last`.
    struct Request: Hashable, Sendable {
        /// When the request was first sent; a reply to any later copy counts as well.
        var since: Instant
        let previous, last: LogIndex

        /// Whether another request left at `since`, and so has the same sequence number.
        var isAmbiguous: Bool
    }

    /// A follower that is assumed to have everything: "initialized to leader last log index + 1".
    init(of peer: NodeID, after last: LogIndex) {
        self.peer = peer
        next = last.next
    }
}

// Outgoing requests.
extension Progress {
    /// The next request, which counts as sent; `nil` if the follower must answer first or lacks
    /// nothing.
    ///
    /// Entries leave at once if no request is under way. Otherwise, they leave with the next reply,
    /// or when they fill a datagram, so they gather while a disk or the network is busy.
    mutating func nextRequest(
        from log: Log, within limits: ReplicationLimits, asHeartbeat: Bool, at now: Instant
    ) -> Request? {
        let previous = max(next.previous, log.base.index)
        func request(_ entries: ArraySlice<LogEntry>) -> Request {
            Request(
                since: now, previous: previous, last: entries.last?.index ?? previous,
                isAmbiguous: lastSent == now)
        }
        switch flow {
        case .probe(let unanswered?): return asHeartbeat ? unanswered : nil
        case .probe(nil):
            let request = request(limits.fitting(log.suffix(after: previous)))
            guard asHeartbeat || request.last > previous else { return nil }
            flow = .probe(request)
            if request.last > previous { scheduleResending(at: now) }
            return request
        case .replicate(var ends, let since):
            let entries = ends.count < window ? limits.fitting(log.suffix(after: previous)) : []
            let isFull = entries.last.map { $0.index < log.last.index } ?? false
            guard asHeartbeat || isFull || ends.isEmpty && !entries.isEmpty else { return nil }
            let request = request(entries)
            if request.last > previous {
                ends.append(request.last)
                scheduleResending(at: now)
            }
            next = request.last.next
            flow = .replicate(ends: ends, since: since)
            return request
        case .snapshot: return nil
        }
    }

    mutating func scheduleResending(at now: Instant) {
        guard resendAt == nil, resentAfter != match else { return }
        resendAt = now + max(.milliseconds(10), (roundTrip ?? .zero) * 2)
    }

    /// Goes back to the first entry that the follower has not acknowledged.
    mutating func goBack() {
        (resendAt, resentAfter) = (nil, match)
        switch flow {
        case .probe: flow = .probe(nil)
        case .replicate: (next, flow) = (match.next, .probe(nil))
        case .snapshot: break
        }
    }

    /// The next pieces of the snapshot, which count as sent; the second follows the first reply,
    /// because a follower of an earlier version never sends one.
    mutating func nextPieces(
        of snapshot: Snapshot, bytes: Int, asHeartbeat: Bool, at now: Instant
    ) -> [SnapshotPiece] {
        var transfer = SnapshotTransfer(snapshot: snapshot, since: now)
        if case .snapshot(let current) = flow { transfer = current }
        let data = snapshot.data
        let room = bytes * (transfer.received == 0 ? 1 : window)
        func piece(at offset: Int) -> SnapshotPiece {
            let bytes = Array(data[offset...].prefix(bytes))
            return SnapshotPiece(offset: offset, total: data.count, bytes: bytes)
        }
        var pieces: [SnapshotPiece] = []
        while transfer.sent < data.count, transfer.sent - transfer.received < room {
            pieces.append(piece(at: transfer.sent))
            transfer.sent = min(transfer.sent + bytes, data.count)
        }
        if pieces.isEmpty, asHeartbeat {
            pieces = [piece(at: transfer.received)]
            // No later piece can show that the last ones were lost, so they follow this one's reply.
            if transfer.sent == data.count {
                transfer.sent = min(transfer.received + bytes, data.count)
            }
        }
        flow = .snapshot(transfer)
        return pieces
    }

    /// The last entry that this follower most likely no longer needs.
    var settled: LogIndex {
        switch flow {
        case .probe: next.previous
        case .replicate: match
        case .snapshot(let transfer): transfer.snapshot.last.index
        }
    }
}

/// A snapshot on its way to a follower; it stays the same even if there is a newer one.
struct SnapshotTransfer: Hashable, Sendable {
    let snapshot: Snapshot

    /// Since when the leader has been sending its pieces, or sending them again.
    var since: Instant

    var sent = 0

    /// How many bytes the follower has.
    var received = 0
}

extension Progress {
    /// Replaces each instant by another date, and forgets how long anything takes.
    mutating func date(_ dating: Dating) {
        (roundTrip, steadySince, window) = (nil, nil, Self.longestWindow)
        (resendAt, resentAfter, lastSent, backlog) = (nil, nil, nil, nil)
        answered = answered.map { dating(.contact, $0) }
        switch flow {
        case .probe(nil): break
        case .probe(var request?):
            (request.since, request.isAmbiguous) = (dating(.request, request.since), false)
            flow = .probe(request)
        case .replicate(let ends, let since):
            flow = .replicate(ends: ends, since: dating(.request, since))
        case .snapshot(var transfer):
            transfer.since = dating(.request, transfer.since)
            flow = .snapshot(transfer)
        }
    }
}
