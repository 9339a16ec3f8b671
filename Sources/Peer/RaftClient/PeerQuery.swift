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
/// the query requests that page too. The ``RetryPolicy`` sets the delays, and decides whether the
/// query ends after one reply from each peer or keeps polling.
package struct PeerQuery: Sendable {
    /// The progress of a query to one peer, including the replies so far.
    package struct Target: Sendable {
        fileprivate(set) var query: Query
        fileprivate(set) var sequence: UInt64
        fileprivate(set) var attempt = 0

        /// Whether the client uses only short datagrams with this peer, because a long request got
        /// no reply.
        ///
        /// A short request also limits the length of the reply.
        fileprivate(set) var usesShortDatagrams = false

        /// Whether the client has already asked again because a state report was shortened.
        fileprivate var hasRejectedShortenedReport = false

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

        /// Returns the request to send now, and schedules its retry.
        fileprivate mutating func makeRequest(to index: Int, _ policy: RetryPolicy, at now: Instant)
            -> Request
        {
            if attempt == 0 { firstSendTime = now }
            // Some network paths lose only long datagrams, so a long request is retried as a short
            // one.
            if query.asksForPage, attempt > 0, policy.shortensRetries { usesShortDatagrams = true }
            var bytes =
                usesShortDatagrams
                ? min(query.datagramBytes, Limits.queryBytes) : query.datagramBytes
            // A reply is never longer than its request, and a report often needs more room.
            if query.asksForState, attempt == 0 { bytes = Limits.datagramBytes }
            nextSendTime = now + policy.retryDelay(after: attempt)
            attempt += 1
            return Request(peerIndex: index, query: query, sequence: sequence, bytes: bytes)
        }
    }

    /// A peer's reply, together with its arrival time and the time at which the request was first
    /// sent.
    package struct ReceivedReply: Hashable, Sendable {
        package let reply: Reply
        package let arrivalTime: Instant
        package let requestTime: Instant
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

        /// The event without anything that a health check has printed.
        var withoutCheckOutput: Self {
            guard case .reply(.state(var report), let index, let sequence) = self else {
                return self
            }
            report.command?.removeCheckOutput()
            return .reply(.state(report), from: index, sequence: sequence)
        }
    }

    /// The progress of the query for each peer, in the order of the client's configuration.
    package private(set) var targets: [Target]

    private(set) var policy: RetryPolicy
    private var lastSequence: UInt64
    /// The time at which the caller noticed that the cluster had no leader.
    ///
    /// It is `nil` while there is a leader, or if the caller is not watching for one.
    private var leaderLossTime: Instant?

    /// Creates a query to the given number of peers.
    ///
    /// The requests get consecutive sequence numbers, starting at `sequence`.
    init(of peers: Int, _ query: Query, _ policy: RetryPolicy, sequence: UInt64, at now: Instant) {
        self.policy = policy
        targets = (0..<peers).map { index in
            Target(
                query: query, sequence: sequence + UInt64(index), nextSendTime: now,
                firstSendTime: now)
        }
        lastSequence = sequence + UInt64(peers) - 1
    }

    /// The time at which the next request is due, unless an event arrives first.
    ///
    /// It is `nil` if the query has finished.
    package var deadline: Instant? { targets.compactMap(\.nextSendTime).min() }

    /// Whether every peer has either sent its complete reply or turned out to be unreachable.
    package var isFinished: Bool { targets.allSatisfy { $0.nextSendTime == nil } }

    /// Returns the requests that are due now, and schedules their retries.
    mutating func takeDueRequests(at now: Instant) -> [Request] {
        targets.indices.compactMap { index in
            guard let nextSendTime = targets[index].nextSendTime, nextSendTime <= now else {
                return nil
            }
            return targets[index].makeRequest(to: index, policy, at: now)
        }
    }

    /// Updates the query with a reply or an error.
    ///
    /// A reply that does not match the outstanding request is ignored.
    mutating func handle(_ event: TransportEvent, at now: Instant) {
        switch event {
        case .reply(let reply, let index, let sequence):
            guard targets[index].sequence == sequence, targets[index].attempt > 0,
                targets[index].nextSendTime != nil, reply.matches(targets[index].query)
            else { return }
            handle(reply, from: index, at: now)
        case .unreachable(let reason, let index): handle(reason, of: index, at: now)
        case .unsigned(let index):
            // An attacker can forge an unsigned reply. So it does not end the query, and it is
            // reported only if nothing else is known about the peer.
            guard targets[index].replies.isEmpty else { return }
            targets[index].unreachable = targets[index].unreachable ?? .unsigned
        case .challenged(let index):
            // `raftctl check` times this query, and must not take two round trips for one.
            if targets[index].query == .paths { targets[index].firstSendTime = now }
        }
    }

    private mutating func handle(_ reply: Reply, from index: Int, at now: Instant) {
        if case .state(let report) = reply, report.isShortened,
            !targets[index].hasRejectedShortenedReport
        {
            targets[index].hasRejectedShortenedReport = true
            return scheduleRequest(targets[index].query, to: index, at: now)
        }
        let received = ReceivedReply(
            reply: reply, arrivalTime: now, requestTime: targets[index].firstSendTime)
        if policy.pollInterval == nil {
            targets[index].replies.append(received)
        } else {
            targets[index].replies = [received]
        }
        targets[index].unreachable = nil
        if let query = reply.nextPage {
            guard targets[index].replies.count < Limits.maximumPages else {
                targets[index].replies = []
                return handle(.tooManyPages, of: index, at: now)
            }
            // A peer allows a burst of pages, and then drops what exceeds 500 a second.
            let delay: Duration = targets[index].replies.count < 32 ? .zero : .milliseconds(3)
            scheduleRequest(query, to: index, at: max(now, received.requestTime + delay))
        } else {
            scheduleNextPollOrStop(index, now)
        }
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

    /// Returns whether the query is waiting for a reply with the given sequence number from the
    /// peer at `index`.
    func isAwaitingReply(_ sequence: UInt64, from index: Int) -> Bool {
        targets[index].sequence == sequence && targets[index].nextSendTime != nil
    }

    /// Schedules an immediate retry for a peer that has not replied yet, because the client has
    /// learned a new address for it.
    mutating func askAgain(_ index: Int, at now: Instant) {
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
        guard let pollInterval = policy.pollInterval else {
            targets[index].nextSendTime = nil
            return
        }
        scheduleRequest(targets[index].query, to: index, at: now + pollInterval)
    }

    private mutating func scheduleRequest(_ query: Query, to index: Int, at instant: Instant) {
        lastSequence += 1
        targets[index].query = query
        targets[index].sequence = lastSequence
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

/// Determines how soon a client resends an unanswered request, and whether it keeps polling after a
/// reply.
package struct RetryPolicy: Hashable, Sendable {
    /// The times to wait for a reply before resending a request, which UDP may have lost.
    ///
    /// The first element applies to the first attempt, the second to the second, and so on. The
    /// last element applies to all further attempts.
    package let retries: [Duration]

    /// How long to wait after a reply before asking again.
    ///
    /// If it is `nil`, each peer is asked for only one reply.
    package let pollInterval: Duration?

    /// Whether a long request that gets no reply is retried as a short one.
    var shortensRetries = true

    /// Creates a policy with the given retry delays and polling interval.
    ///
    /// - Precondition: `retries` is not empty.
    package init(retries: [Duration], pollInterval: Duration?) {
        precondition(!retries.isEmpty, "a request that is lost must be sent again")
        self.retries = retries
        self.pollInterval = pollInterval
    }

    /// The policy for getting a single reply from each peer.
    package static let once = RetryPolicy(
        retries: [.milliseconds(50), .milliseconds(100), .milliseconds(200)], pollInterval: nil)

    /// The policy that polls every 10 ms, to notice a change as soon as it happens.
    package static let fastPolling = RetryPolicy(
        retries: [.milliseconds(25)] + once.retries, pollInterval: .milliseconds(10))

    /// The policy that polls every 100 ms, which is cheap enough to run for hours.
    package static let slowPolling = RetryPolicy(
        retries: once.retries, pollInterval: .milliseconds(100))

    /// The longest time that this policy waits between two requests to a peer.
    package var longestDelay: Duration { (retries + [pollInterval ?? .zero]).max() ?? .zero }

    /// Returns how long to wait for a reply to the given attempt, where the first attempt is 0.
    package func retryDelay(after attempt: Int) -> Duration {
        retries[min(attempt, retries.count - 1)]
    }
}
