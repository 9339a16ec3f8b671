package import Raft
package import RaftWire

/// The state machine of a query to all peers: it schedules requests and handles replies.
///
/// A request without a reply is sent again under the same number. So each reply counts once, even
/// if the network repeats it. If a page says that there is another one, the query requests that
/// too.
package struct PeerQuery: Sendable {
    /// The requests to one peer, and its replies.
    package struct Target: Sendable {
        fileprivate(set) var query: Query
        fileprivate(set) var sequence: UInt64
        fileprivate(set) var attempt = 0

        /// Whether a long request got no reply: from then on, requests and replies are short.
        fileprivate(set) var isNarrow = false

        /// Whether a state was shortened: from then on, each first attempt is a long one.
        fileprivate(set) var isWide = false

        /// When to send the next request; `nil` if there is none.
        fileprivate(set) var next: Instant?

        /// When the request was first sent.
        fileprivate(set) var asked: Instant

        /// The replies so far: all pages, or the newest one.
        package fileprivate(set) var replies: [Received] = []

        /// Why the peer cannot reply, if that is known.
        package fileprivate(set) var unreachable: UnreachableReason?

        /// Counts an attempt, and schedules the next one.
        fileprivate mutating func request(to index: Int, _ policy: RetryPolicy, at now: Instant)
            -> Request
        {
            if attempt == 0 { asked = now }
            // Some paths lose only long datagrams, so a long request is repeated as a short one.
            if query.asksForPage, attempt > 0, policy.shortens { isNarrow = true }
            var bytes = isNarrow ? min(query.datagramBytes, Limits.queryBytes) : query.datagramBytes
            if isWide, attempt == 0 { bytes = Limits.datagramBytes }
            next = now + policy.retry(after: attempt)
            attempt += 1
            return Request(peerIndex: index, query: query, sequence: sequence, bytes: bytes)
        }
    }

    /// A reply, when it arrived, and when its request was first sent.
    package struct Received: Hashable, Sendable {
        package let reply: Reply
        package let at: Instant
        package let asked: Instant
    }

    /// A request to the peer with this index in the file.
    package struct Request: Equatable {
        package let peerIndex: Int
        package let query: Query
        package let sequence: UInt64
        /// The length of the datagram, and the greatest length of the reply.
        package let bytes: Int

        package init(peerIndex: Int, query: Query, sequence: UInt64, bytes: Int) {
            self.peerIndex = peerIndex
            self.query = query
            self.sequence = sequence
            self.bytes = bytes
        }
    }

    /// An event that concerns the peer with this index in the file.
    package enum Event: Equatable {
        /// The reply to the request with this number.
        case reply(Reply, from: Int, sequence: UInt64)
        case unreachable(UnreachableReason, Int)
        /// An unsigned reply came from the peer, although replies have to be signed.
        case unsigned(Int)
    }

    /// The requests and replies of each peer, in the order of the file.
    package private(set) var targets: [Target]

    private(set) var policy: RetryPolicy
    private var lastSequence: UInt64
    /// When the leader was lost, if the query looks for one.
    private var lostAt: Instant?

    /// Starts to ask this many peers; the requests are numbered from this number on.
    init(of peers: Int, _ query: Query, _ policy: RetryPolicy, sequence: UInt64, at now: Instant) {
        self.policy = policy
        targets = (0..<peers).map { index in
            Target(query: query, sequence: sequence + UInt64(index), next: now, asked: now)
        }
        lastSequence = sequence + UInt64(peers) - 1
    }

    /// When to call ``requests(at:)`` next, if nothing comes in before.
    package var deadline: Instant? { targets.compactMap(\.next).min() }

    /// Whether every peer has sent all pages, or cannot.
    package var isFinished: Bool { targets.allSatisfy { $0.next == nil } }

    /// The requests that are due.
    mutating func requests(at now: Instant) -> [Request] {
        targets.indices.compactMap { index in
            guard let next = targets[index].next, next <= now else { return nil }
            return targets[index].request(to: index, policy, at: now)
        }
    }

    /// Handles an event; a reply that is not the awaited one is ignored.
    mutating func handle(_ event: Event, at now: Instant) {
        switch event {
        case .reply(let reply, let index, let sequence):
            guard targets[index].sequence == sequence, targets[index].attempt > 0,
                targets[index].next != nil, reply.answers(targets[index].query)
            else { return }
            handle(reply, from: index, at: now)
        case .unreachable(let reason, let index): handle(reason, of: index, at: now)
        case .unsigned(let index):
            // An attacker can send this. So it does not end the query, and counts only if nothing
            // else is known.
            guard targets[index].replies.isEmpty else { return }
            targets[index].unreachable = targets[index].unreachable ?? .unsigned
        }
    }

    private mutating func handle(_ reply: Reply, from index: Int, at now: Instant) {
        if case .state(let report) = reply, report.isShortened, !targets[index].isWide {
            targets[index].isWide = true
            return ask(targets[index].query, index, from: now)
        }
        let received = Received(reply: reply, at: now, asked: targets[index].asked)
        if policy.repetition == nil {
            targets[index].replies.append(received)
        } else {
            targets[index].replies = [received]
        }
        targets[index].unreachable = nil
        if let query = reply.nextPage {
            guard targets[index].replies.count < Limits.pages else {
                targets[index].replies = []
                return handle(.endless, of: index, at: now)
            }
            ask(query, index, from: now)
        } else {
            repeatOrEnd(index, now)
        }
    }

    private mutating func handle(_ reason: UnreachableReason, of index: Int, at now: Instant) {
        guard targets[index].next != nil else { return }
        // A peer of this machine can answer before a name server does.
        if case .unresolved = reason, !targets[index].replies.isEmpty { return }
        targets[index].unreachable = reason
        if policy.repetition != nil { targets[index].replies = [] }
        repeatOrEnd(index, now)
    }

    /// Whether a peer without a reply cannot be reached, or has left two requests unanswered.
    var missesPeer: Bool {
        targets.contains { $0.replies.isEmpty && ($0.unreachable != nil || $0.attempt > 2) }
    }

    /// Whether the query waits for the reply of this peer with this number.
    func awaits(_ sequence: UInt64, from index: Int) -> Bool {
        targets[index].sequence == sequence && targets[index].next != nil
    }

    /// Asks a peer again at once that has not answered, because it has another address now.
    mutating func askAgain(_ index: Int, at now: Instant) {
        let target = targets[index]
        guard target.replies.isEmpty, target.next != nil || target.unreachable != nil else {
            return
        }
        targets[index].unreachable = nil
        targets[index].next = now
    }

    /// Limits the query to the peers with these indices.
    package mutating func limit(to indices: [Int]) {
        for other in targets.indices where !indices.contains(other) { targets[other].next = nil }
    }

    private mutating func repeatOrEnd(_ index: Int, _ now: Instant) {
        guard let repetition = policy.repetition else {
            targets[index].next = nil
            return
        }
        ask(targets[index].query, index, from: now + repetition)
    }

    private mutating func ask(_ query: Query, _ index: Int, from instant: Instant) {
        lastSequence += 1
        targets[index].query = query
        targets[index].sequence = lastSequence
        targets[index].attempt = 0
        targets[index].next = instant
    }

    /// How long to ask quickly after the leader is lost.
    private static let hurry = Duration.seconds(2)

    /// Polls quickly for a while after the leader is lost, and slowly otherwise.
    ///
    /// Call this each time you have examined the replies.
    package mutating func change(toFindLeader isLost: Bool, at now: Instant) {
        lostAt = isLost ? lostAt ?? now : nil
        let isQuick = lostAt.map { now - $0 < Self.hurry } ?? false
        change(to: isQuick ? .quick : .calm, at: now)
    }

    /// Changes the policy; a quicker one takes effect at once.
    mutating func change(to policy: RetryPolicy, at now: Instant) {
        guard policy != self.policy else { return }
        self.policy = policy
        guard let repetition = policy.repetition else { return }
        for index in targets.indices where targets[index].attempt == 0 {
            targets[index].next = targets[index].next.map { min($0, now + repetition) }
        }
    }
}

/// How often a peer is asked.
package struct RetryPolicy: Hashable, Sendable {
    /// How long to wait for a reply before the request is sent again, because UDP loses datagrams.
    ///
    /// The first span is for the first attempt, and so on; the last one is for all further
    /// attempts.
    package let retries: [Duration]

    /// How long after a reply to ask again; `nil` to ask for one reply only.
    package let repetition: Duration?

    /// Whether a long request without a reply is repeated as a short one.
    var shortens = true

    /// - Precondition: there is at least one span to wait for a reply.
    package init(retries: [Duration], repetition: Duration?) {
        precondition(!retries.isEmpty, "a request that is lost must be sent again")
        self.retries = retries
        self.repetition = repetition
    }

    /// For one reply.
    package static let once = RetryPolicy(
        retries: [.milliseconds(50), .milliseconds(100), .milliseconds(200)], repetition: nil)

    /// To see a change as soon as it happens.
    package static let quick = RetryPolicy(
        retries: [.milliseconds(25)] + once.retries, repetition: .milliseconds(10))

    /// To stay up to date for hours at little cost.
    package static let calm = RetryPolicy(retries: once.retries, repetition: .milliseconds(100))

    /// The longest time between two requests.
    package var longest: Duration { (retries + [repetition ?? .zero]).max() ?? .zero }

    /// How long to wait after this attempt; the first one is 0.
    package func retry(after attempt: Int) -> Duration { retries[min(attempt, retries.count - 1)] }
}
