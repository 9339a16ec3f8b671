package import Raft
package import RaftWire

/// Tracks one query to all peers of a cluster: it schedules the requests and collects the replies.
///
/// This type does no I/O. ``ClusterClient`` asks it for the requests that are due, sends them, and
/// passes back the replies and errors as ``TransportEvent`` values. Each peer has its own
/// ``Target``, so a slow or dead peer does not delay the requests to the others.
///
/// A request that gets no reply is resent with the same sequence number. Each reply therefore
/// counts only once, even if the network duplicates it. If a reply says that another page follows,
/// the query requests that page too, and from a distant peer also later ones (`ReadAhead`). A long
/// state report counts as a reply only once all of its pieces have arrived. The
/// ``RetryPolicy`` sets the delays, and decides whether the query ends after one reply from each
/// peer or keeps polling.
package struct PeerQuery: Sendable {
    /// The progress of a query to one peer, including the replies so far.
    package struct Target: Sendable {
        /// The query whose reply is needed next.
        fileprivate(set) var query: Query

        /// The requests of the current round that have no reply yet.
        fileprivate var pending: [(sequence: UInt64, query: Query)]
        fileprivate(set) var attempt = 0
        fileprivate var readAhead = ReadAhead()

        /// The shortest time that a page has taken to arrive.
        fileprivate var pageRoundTrip: Duration?

        /// When the latest part of a reply arrived, or `nil` if no reply is under way.
        fileprivate var lastProgressTime: Instant?

        /// Whether the client uses only short datagrams with this peer, because a long request got
        /// no reply.
        ///
        /// A short request also limits the length of the reply.
        fileprivate(set) var usesShortDatagrams = false

        /// Whether the client has already asked again to leave more room for a state report.
        fileprivate var hasRepeatedLongRequest = false

        /// The long state report whose pieces are being fetched.
        fileprivate var longReport: LongReportFetch?

        /// The time at which to send the next request.
        ///
        /// It is `nil` if there is nothing more to ask this peer.
        fileprivate(set) var nextSendTime: Instant?

        /// The time at which the current request was first sent.
        ///
        /// Retries do not change it.
        fileprivate(set) var firstSendTime: Instant

        /// The peer's replies so far.
        ///
        /// These are all pages for a one-time query, and only the newest reply for a query that
        /// keeps polling.
        package fileprivate(set) var replies: [ReceivedReply] = []

        /// The reason why the peer cannot be reached.
        ///
        /// It is `nil` if no such reason is known.
        package fileprivate(set) var unreachable: UnreachableReason?

        /// Returns the requests to send now, and schedules their retry.
        fileprivate mutating func makeRequests(
            to index: Int, _ policy: RetryPolicy, at now: Instant
        ) -> [Request] {
            if attempt == 0 { firstSendTime = now }
            // Some network paths lose only long datagrams, so a long request is retried as a short
            // one.
            if query.asksForPage, attempt > 0, policy.shortensRetries { usesShortDatagrams = true }
            var bytes =
                usesShortDatagrams
                ? min(query.datagramBytes, Limits.queryBytes) : query.datagramBytes
            // A reply is never longer than its request, and a report often needs more room.
            if pending.first?.query.asksForState == true, attempt == 0 {
                bytes = Limits.datagramBytes
            }
            nextSendTime = now + (pageRoundTrip ?? .zero) + policy.retryDelay(after: attempt)
            attempt += 1
            return pending.map {
                Request(peerIndex: index, query: $0.query, sequence: $0.sequence, bytes: bytes)
            }
        }

        /// Learns from a page how far away the peer is, and whether long datagrams get through.
        fileprivate mutating func measurePath(with page: ReceivedReply) {
            let roundTrip = page.arrivalTime - page.requestTime
            pageRoundTrip = min(pageRoundTrip ?? roundTrip, roundTrip)
            // The reply of a distant peer arrives after the short retry, although nothing was lost.
            if usesShortDatagrams, page.reply.needsLongDatagram { usesShortDatagrams = false }
        }

        /// The queries for the next round of pages, which is a single one if the peer is near.
        fileprivate var nextPageQueries: [Query] {
            let affordable = Int((pageRoundTrip ?? .zero) / PeerQuery.pageInterval)
            return readAhead.queries(
                beginningWith: query, atMost: min(affordable, PeerQuery.maximumPagesPerRound))
        }
    }

    /// A peer's reply, together with its arrival time and the time at which the request was first
    /// sent.
    package struct ReceivedReply: Hashable, Sendable {
        package var reply: Reply
        package let arrivalTime: Instant
        package let requestTime: Instant

        /// How long it took after `arrivalTime` to fetch the pieces of a long report.
        var timeForPieces = Duration.zero
    }

    /// A request that is due to be sent to one peer.
    package struct Request: Equatable {
        package let peerIndex: Int
        package let query: Query
        package let sequence: UInt64
        /// The length to which the datagram is padded, which is also the maximum length of the
        /// reply.
        package let bytes: Int

        package init(peerIndex: Int, query: Query, sequence: UInt64, bytes: Int) {
            self.peerIndex = peerIndex
            self.query = query
            self.sequence = sequence
            self.bytes = bytes
        }
    }

    /// A reply or an error for one peer, which is identified by its index in the client's
    /// configuration.
    package enum TransportEvent: Equatable {
        /// The peer replied to the request with the given sequence number.
        case reply(Reply, from: Int, sequence: UInt64)
        case unreachable(UnreachableReason, Int)
        /// The peer sent an unsigned reply, although the client requires signatures.
        case unsigned(Int)
        /// The peer sent a challenge, and the latest request has been sent again.
        case challenged(Int)

        var peerIndex: Int {
            switch self {
            case .reply(_, let index, _), .unreachable(_, let index), .unsigned(let index),
                .challenged(let index):
                index
            }
        }
    }

    /// The average time between two requests for pages, because a peer allows a burst, and then
    /// drops what exceeds 500 a second.
    private static let pageInterval = Duration.milliseconds(3)

    /// Enough to fetch all metrics in one round, and a third of the burst that a peer allows.
    private static let maximumPagesPerRound = 20

    /// The longest that a peer that has begun its reply gets for a part, besides the round trip.
    private static let partTimeout = Duration.seconds(2)

    /// The progress of the query for each peer, in the order of the client's configuration.
    package private(set) var targets: [Target]

    /// Whether reports may have the output of a health check, which can hold a secret.
    var wantsCheckOutput = true

    /// Whether a shortened report is worth another round trip to fetch the whole one.
    var wantsWholeReport = true

    /// The reports that ``takeFreshReports()`` has not returned yet, by the index of their peer.
    private var freshReports: [Int: StateReport] = [:]

    private(set) var policy: RetryPolicy
    private var lastSequence: UInt64
    private let startTime: Instant
    /// The time at which the caller noticed that the cluster had no leader.
    ///
    /// It is `nil` while there is a leader, or if the caller is not watching for one.
    private var leaderLossTime: Instant?

    /// Creates a query to the given number of peers.
    ///
    /// The requests get consecutive sequence numbers, starting at `sequence`.
    init(of peers: Int, _ query: Query, _ policy: RetryPolicy, sequence: UInt64, at now: Instant) {
        self.policy = policy
        startTime = now
        targets = (0..<peers).map { index in
            Target(
                query: query, pending: [(sequence + UInt64(index), query)],
                nextSendTime: now, firstSendTime: now)
        }
        lastSequence = sequence + UInt64(peers) - 1
    }

    /// The time at which the next request is due, unless an event arrives first.
    ///
    /// It is `nil` if the query has finished.
    package var deadline: Instant? { targets.compactMap(\.nextSendTime).min() }

    /// Whether every peer has either sent its complete reply or turned out to be unreachable.
    package var isFinished: Bool { targets.allSatisfy { $0.nextSendTime == nil } }

    /// Returns `deadline`, or a later time while a peer is in the middle of its reply.
    ///
    /// A timeout is for peers that do not answer. A reply in pages takes several round trips, and
    /// a distant peer must not look dead because of that. Each part gets twice the timeout, because
    /// on a lossy link, one of a hundred pages needs many attempts.
    package func extending(_ deadline: Instant) -> Instant {
        let partTimeout = min((max(deadline, startTime) - startTime) * 2, Self.partTimeout)
        // A poll may be under way at any time, so only a peer's first reply gets more time.
        let awaited = targets.filter { policy.pollInterval == nil || $0.replies.isEmpty }
        return awaited.compactMap { target in
            target.lastProgressTime.map { $0 + (target.pageRoundTrip ?? .zero) + partTimeout }
        }.reduce(deadline, max)
    }

    /// Returns the requests that are due now, and schedules their retries.
    mutating func takeDueRequests(at now: Instant) -> [Request] {
        targets.indices.flatMap { index -> [Request] in
            guard let nextSendTime = targets[index].nextSendTime, nextSendTime <= now else {
                return []
            }
            if targets[index].longReport != nil,
                targets[index].attempt == LongReportFetch.attemptsPerPiece
            {
                targets[index].longReport = nil
                scheduleRequests([targets[index].query], to: index, at: now)
            }
            return targets[index].makeRequests(to: index, policy, at: now)
        }
    }

    /// Updates the query with a reply or an error.
    ///
    /// A reply that does not match an outstanding request is ignored, and so is a peer that the
    /// client has discovered since the query began.
    mutating func handle(_ event: TransportEvent, at now: Instant) {
        guard targets.indices.contains(event.peerIndex) else { return }
        switch event {
        case .reply(let reply, let index, let sequence):
            guard let asked = awaitedQuery(sequence, from: index), targets[index].attempt > 0,
                reply.matches(asked)
            else { return }
            targets[index].pending.removeAll { $0.sequence == sequence }
            handle(reply, to: asked, from: index, at: now)
        case .unreachable(let reason, let index): handle(reason, of: index, at: now)
        case .unsigned(let index):
            // An attacker can forge an unsigned reply. So it does not end the query, and it is
            // reported only if nothing else is known about the peer.
            guard targets[index].replies.isEmpty else { return }
            targets[index].unreachable = targets[index].unreachable ?? .unsigned
        case .challenged(let index):
            // `raftctl check` times this query, and must not take two round trips for one.
            if targets[index].query == .paths { targets[index].firstSendTime = now }
            // The transport has repeated the latest request, which is already a short retry.
            if targets[index].query.asksForState, targets[index].attempt > 1 {
                repeatLongRequest(to: index, at: now)
            }
        }
    }

    /// Returns the state reports that the query has accepted since the last call.
    mutating func takeFreshReports() -> [Int: StateReport] {
        defer { freshReports = [:] }
        return freshReports
    }

    /// Asks a peer again with a long request, unless that has been tried or is no longer needed.
    @discardableResult
    private mutating func repeatLongRequest(to index: Int, at now: Instant) -> Bool {
        guard !targets[index].hasRepeatedLongRequest, targets[index].nextSendTime != nil else {
            return false
        }
        targets[index].hasRepeatedLongRequest = true
        targets[index].lastProgressTime = now
        scheduleRequests([targets[index].query], to: index, at: now)
        return true
    }

    private mutating func handle(_ reply: Reply, to asked: Query, from index: Int, at now: Instant)
    {
        targets[index].lastProgressTime = now
        targets[index].unreachable = nil
        let received = ReceivedReply(
            reply: reply, arrivalTime: now, requestTime: targets[index].firstSendTime)
        switch reply {
        case .state(let report) where report.isShortened && wantsWholeReport:
            guard let whole = report.whole else { return askAgainOrAccept(received, index, now) }
            targets[index].longReport = LongReportFetch(
                shortened: received, pieces: whole.makeAssembler())
            scheduleRequests(whole.queries, to: index, at: now)
        case .state: acceptReport(received, from: index, at: now)
        case .statePiece(let piece): addToLongReport(piece, from: index, at: now)
        default:
            if asked.asksForPage { targets[index].measurePath(with: received) }
            targets[index].readAhead.add(received, answering: asked)
            collectReplies(from: index, at: now)
        }
    }

    /// Adds a piece to a peer's long report, and accepts the report once it is whole.
    private mutating func addToLongReport(_ reply: StatePiece, from index: Int, at now: Instant) {
        guard let shortened = targets[index].longReport?.shortened else { return }
        guard case .piece(let piece) = reply else { return askAgainOrAccept(shortened, index, now) }
        targets[index].longReport?.pieces.add(piece)
        guard targets[index].pending.isEmpty else { return }
        guard let whole = targets[index].longReport?.joinedReply(at: now) else {
            return askAgainOrAccept(shortened, index, now)
        }
        acceptReport(whole, from: index, at: now)
    }

    /// Asks once more for a report whose rest cannot be fetched, and then settles for what came.
    private mutating func askAgainOrAccept(_ shortened: ReceivedReply, _ index: Int, _ now: Instant)
    {
        if !repeatLongRequest(to: index, at: now) { acceptReport(shortened, from: index, at: now) }
    }

    private mutating func acceptReport(_ received: ReceivedReply, from index: Int, at now: Instant)
    {
        guard case .state(var report) = received.reply else { return }
        if !wantsCheckOutput { report.command?.removeCheckOutput() }
        if !report.isShortened { targets[index].hasRepeatedLongRequest = false }
        var received = received
        received.reply = .state(report)
        targets[index].replies = [received]
        freshReports[index] = report
        targets[index].longReport = nil
        scheduleNextPollOrStop(index, now)
    }

    /// Moves the pages whose turn has come to the peer's replies, and asks for the missing ones.
    private mutating func collectReplies(from index: Int, at now: Instant) {
        while let received = targets[index].readAhead.takeReply(to: targets[index].query) {
            if policy.pollInterval != nil { targets[index].replies = [] }
            targets[index].replies.append(received)
            if received.reply.endOfPage == nil {
                targets[index].readAhead = ReadAhead()
                targets[index].pending = []
            }
            guard let next = received.reply.nextPage else {
                return scheduleNextPollOrStop(index, now)
            }
            guard targets[index].replies.count < Limits.maximumPages else {
                targets[index].replies = []
                return handle(.tooManyPages, of: index, at: now)
            }
            targets[index].query = next
        }
        guard targets[index].pending.isEmpty else { return }
        let delay = targets[index].replies.count < 32 ? .zero : Self.pageInterval
        scheduleRequests(
            targets[index].nextPageQueries, to: index,
            at: max(now, targets[index].firstSendTime + delay))
    }

    private mutating func handle(_ reason: UnreachableReason, of index: Int, at now: Instant) {
        guard targets[index].nextSendTime != nil else { return }
        // A peer on this machine can reply before its host name has been resolved.
        if case .unresolved = reason, !targets[index].replies.isEmpty { return }
        targets[index].unreachable = reason
        if policy.pollInterval != nil { targets[index].replies = [] }
        scheduleNextPollOrStop(index, now)
    }

    /// The indices of the peers that appear to be missing.
    ///
    /// Such a peer has not replied at all, and either is unreachable or has left two requests
    /// unanswered.
    var missingPeers: [Int] {
        targets.indices.filter { index in
            let target = targets[index]
            return target.replies.isEmpty && (target.unreachable != nil || target.attempt > 2)
        }
    }

    /// Returns what the request with this sequence number asks of the peer at `index`, or `nil` if
    /// the query is not waiting for a reply to it.
    private func awaitedQuery(_ sequence: UInt64, from index: Int) -> Query? {
        guard targets[index].nextSendTime != nil else { return nil }
        return targets[index].pending.first { $0.sequence == sequence }?.query
    }

    /// Schedules an immediate retry for a peer that has not replied yet, because the client has
    /// learned a new address for it.
    mutating func askAgain(_ index: Int, at now: Instant) {
        guard targets.indices.contains(index) else { return }
        let target = targets[index]
        let wasAsked = target.nextSendTime != nil || target.unreachable != nil
        guard target.replies.isEmpty, wasAsked else { return }
        targets[index].unreachable = nil
        targets[index].nextSendTime = now
    }

    /// Restricts the query to the peers at the given indices.
    package mutating func restrict(toPeersAt indices: [Int]) {
        for other in targets.indices where !indices.contains(other) {
            targets[other].nextSendTime = nil
        }
    }

    private mutating func scheduleNextPollOrStop(_ index: Int, _ now: Instant) {
        targets[index].lastProgressTime = nil
        guard let pollInterval = policy.pollInterval else {
            targets[index].nextSendTime = nil
            return
        }
        scheduleRequests([targets[index].query], to: index, at: now + pollInterval)
    }

    private mutating func scheduleRequests(_ queries: [Query], to index: Int, at instant: Instant) {
        targets[index].pending = zip((lastSequence + 1)..., queries).map { ($0, $1) }
        lastSequence += UInt64(queries.count)
        targets[index].attempt = 0
        targets[index].nextSendTime = instant
    }

    /// How long the query polls quickly after the leader is lost.
    private static let fastPollingPeriod = Duration.seconds(2)

    /// Makes the query poll quickly for a while after the leader is lost, and slowly at all other
    /// times.
    ///
    /// Call this each time you have examined the replies.
    package mutating func adjustPollingRate(isLeaderLost isLost: Bool, at now: Instant) {
        if !isLost {
            leaderLossTime = nil
        } else if leaderLossTime == nil {
            leaderLossTime = now
        }
        let isQuick = leaderLossTime.map { now - $0 < Self.fastPollingPeriod } ?? false
        setPolicy(isQuick ? .fastPolling : .slowPolling, at: now)
    }

    /// Switches to another retry policy.
    ///
    /// If the new policy polls more often, polls that are already scheduled happen sooner.
    mutating func setPolicy(_ policy: RetryPolicy, at now: Instant) {
        guard policy != self.policy else { return }
        self.policy = policy
        guard let pollInterval = policy.pollInterval else { return }
        for index in targets.indices where targets[index].attempt == 0 {
            targets[index].nextSendTime = targets[index].nextSendTime.map {
                min($0, now + pollInterval)
            }
        }
    }
}

extension Reply {
    /// Whether this reply cannot have fitted into a short datagram.
    fileprivate var needsLongDatagram: Bool {
        let datagram = Datagram.reply(self, from: NodeID(1), sequence: 1)
        let codec = DatagramCodec(cluster: "a")
        return (try? codec.encode(datagram, maximumBytes: Limits.queryBytes)) == nil
    }
}
