/// A leader's knowledge of one follower (Figure 2, "Volatile state on leaders").
struct Progress: Hashable, Sendable {
    let peer: NodeID

    /// "Index of the next log entry to send to that server".
    var next: LogIndex

    /// "Index of highest log entry known to be replicated"; it goes down with a new disk.
    var match: LogIndex = .zero

    var flow = Flow.probe(nil)

    /// How many requests may be in flight to the follower.
    var window: CongestionWindow

    /// Whether this leader's log is empty, and the follower has or acknowledged entries.
    var isAhead = false

    /// When the newest round was sent that the follower answered.
    var answered: Instant?

    /// Whether the follower would lead, as its newest reply says.
    var isWilling = true

    /// How well the follower's service would work, as its newest reply says.
    var fitness = Fitness()

    /// Since when the follower has been heard, and willing to lead, without a break.
    var steadySince: Instant?

    /// How far the follower's disk is behind; `nil` while it has the whole log.
    var backlog: Backlog?

    /// When a reply last raised ``match``.
    var lastProgress: Instant?

    /// The slowest recent round trip; it fades by a thirty-second part in 100 ms.
    var roundTrip: Duration?

    /// When to send unacknowledged entries again, because the last request may be lost.
    var resendAt: Instant?

    /// What the follower had when entries were sent again; heartbeats do the rest.
    var resentAfter: LogIndex?

    /// When the last request left.
    var lastSent: Instant?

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
        let previous: LogIndex
        var last: LogIndex

        /// Whether another request left at `since`, and so has the same sequence number.
        var isAmbiguous: Bool

        /// Whether heartbeats repeat it without its entries, so that their replies confirm none.
        let isLong: Bool
    }

    /// A follower that is assumed to have everything: "initialized to leader last log index + 1".
    init(of peer: NodeID, oneOf followers: Int, after last: LogIndex) {
        self.peer = peer
        next = last.next
        window = CongestionWindow(oneOf: followers)
    }

    /// Whether the follower had answered within the minimum election timeout before `now`.
    func isLive(at now: Instant, _ timing: Timing) -> Bool {
        answered.map { now < $0 + timing.electionTimeout.lowerBound } ?? false
    }

    /// How many requests count against the window.
    var inFlight: Int {
        switch flow {
        case .probe: 0
        case .replicate(let ends, _): ends.count
        case .snapshot(let transfer): transfer.inFlight
        }
    }
}

// Outgoing requests.
extension Progress {
    /// The next request, which counts as sent; `nil` if the follower must answer first or lacks
    /// nothing.
    ///
    /// Entries leave at once if no request is under way. Otherwise, they leave with the next reply,
    /// or when they fill a datagram, so they gather while a disk or the network is busy. The rest
    /// of a burst leaves with it: the end of a long command would otherwise need a second flush.
    ///
    /// A heartbeat is never long, so that the lease survives a path that drops long datagrams.
    mutating func nextRequest(
        from log: Log, within limits: ReplicationLimits, asHeartbeat: Bool, isInBurst: Bool = false,
        at now: Instant
    ) -> Request? {
        let previous = max(next.previous, log.base.index)
        func request(_ entries: ArraySlice<LogEntry>) -> Request {
            Request(
                since: now, previous: previous, last: entries.last?.index ?? previous,
                isAmbiguous: lastSent == now, isLong: limits.areLong(entries))
        }
        func nextEntries() -> ArraySlice<LogEntry> {
            let entries = limits.fitting(log.suffix(after: previous))
            return asHeartbeat && limits.areLong(entries) ? [] : entries
        }
        switch flow {
        case .probe(var unanswered?) where asHeartbeat && unanswered.isLong:
            if unanswered.since == now { unanswered.isAmbiguous = true }
            flow = .probe(unanswered)
            unanswered.last = unanswered.previous
            return unanswered
        case .probe(let unanswered?): return asHeartbeat ? unanswered : nil
        case .probe(nil):
            let request = request(nextEntries())
            guard asHeartbeat || request.last > previous else { return nil }
            flow = .probe(request)
            if request.last > previous { scheduleResending(at: now) }
            return request
        case .replicate(var ends, let since):
            let hasRoom = window.hasRoom(inFlight: ends.count, at: now)
            let entries = hasRoom ? nextEntries() : []
            let isFull = entries.last.map { $0.index < log.last.index } ?? false
            guard asHeartbeat || isFull || (ends.isEmpty || isInBurst) && !entries.isEmpty else {
                return nil
            }
            let request = request(entries)
            // Without the second reference, `ends` grows in place.
            flow = .probe(nil)
            if request.last > previous {
                ends.append(request.last)
                window.noteSent(inFlight: ends.count, at: now)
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
        resendAt = now + .microseconds(max(10_000, (roundTrip?.microseconds ?? 0) * 2))
    }

    /// Goes back to the first entry that the follower has not acknowledged.
    mutating func goBack() {
        resendAt = nil
        resentAfter = match
        switch flow {
        case .probe: flow = .probe(nil)
        case .replicate:
            next = match.next
            flow = .probe(nil)
        case .snapshot: break
        }
    }

    /// The next pieces of the snapshot, which count as sent.
    mutating func nextPieces(
        of snapshot: Snapshot, bytes: Int, asHeartbeat: Bool, at now: Instant
    ) -> [SnapshotPiece] {
        var transfer = SnapshotTransfer(of: snapshot, at: now)
        if case .snapshot(let current) = flow { transfer = current }
        defer { flow = .snapshot(transfer) }
        return transfer.nextPieces(bytes: bytes, asHeartbeat: asHeartbeat, within: &window, at: now)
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

extension Progress {
    /// Replaces each instant by another date, and forgets how long anything takes.
    mutating func date(_ dating: Dating) {
        roundTrip = nil
        steadySince = nil
        lastProgress = nil
        window.reset()
        resendAt = nil
        resentAfter = nil
        lastSent = nil
        backlog = nil
        answered = answered.map { dating(.contact, $0) }
        switch flow {
        case .probe(nil): break
        case .probe(var request?):
            request.since = dating(.request, request.since)
            request.isAmbiguous = false
            flow = .probe(request)
        case .replicate(let ends, let since):
            flow = .replicate(ends: ends, since: dating(.request, since))
        case .snapshot(var transfer):
            transfer.date(dating)
            flow = .snapshot(transfer)
        }
    }
}
