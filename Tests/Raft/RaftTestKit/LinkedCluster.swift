import Raft

/// A simulated cluster for tests of flow control, in which peer 0 is the leader.
///
/// Each peer sends its datagrams through a network link that has a limited bandwidth and a queue.
struct LinkedCluster {
    /// The properties of the network and the disks, with all durations in microseconds.
    struct Network: Sendable {
        var roundTrip: Int64 = 200
        /// The maximum random extra delay of a datagram, which lets later datagrams overtake it.
        var jitter: Int64 = 0
        /// Whether a delayed datagram holds up the later ones instead, as on a mobile network.
        var keepsOrder = false
        var kilobitsPerSecond: Int64 = 1_000_000
        /// The longest time that a datagram may wait in the queue before it is dropped.
        var longestQueue: Int64 = 2_000_000
        var lostPerMille: UInt64 = 0
        var duplicatedPerMille: UInt64 = 0
        var flush: Int64 = 500
        /// If set, all peers share one traffic shaper, which gives credit for this much idle time
        /// and then lets datagrams pass at once.
        var shaperCredit: Int64?
    }

    var network: Network
    private(set) var nodes: [RaftNode] = []
    private(set) var now = Instant(microseconds: 1_000_000)

    /// The shortest remaining lease that the leader has had since the setup ended, minus
    /// `Timing.leaseNotice`.
    private(set) var minimumLeaseMargin = Duration.seconds(1)

    /// The number of requests that have been sent with entries or with a piece of a snapshot.
    private(set) var dataRequests = 0

    /// The peers that receive no datagrams.
    var deaf: Set<Int> = []

    /// The scheduled events, sorted so that the next event is last.
    private var events: [(at: Instant, peer: Int, event: Event)] = []
    private var linkFree: [Instant]
    /// When the last datagram arrives, by sender and receiver.
    private var lastArrivals: [[Instant]]
    private var flushes: [(start: Instant, end: Instant)]
    private var generator: SplitMix64

    /// The limits of real datagrams.
    private static let limits = ReplicationLimits(requestBytes: 480, entryBytes: 50)

    init(_ count: Int = 3, _ network: Network, timing: Timing = Timing(), seed: UInt64 = 1) {
        self.network = network
        generator = SplitMix64(seed: seed)
        linkFree = Array(repeating: .zero, count: count)
        lastArrivals = Array(repeating: linkFree, count: count)
        flushes = Array(repeating: (.zero, .zero), count: count)
        var timing = timing
        timing.leaseNotice = .milliseconds(60)
        let membership = Membership((0..<UInt64(count)).map { NodeID($0) })
        for id in membership.members {
            let node = RaftNode(
                id, in: membership, timing: timing, limits: Self.limits, restoring: .remembering(1),
                log: Log(), at: now, using: &generator)
            nodes.append(node)
        }
        for peer in 1..<count { handle(.electionCooldown(for: .seconds(1_000)), at: peer) }
        run(for: .seconds(15)) { $0.nodes[0].lease(at: $0.now) != nil }
        propose(1)
        run(for: .seconds(1))
        minimumLeaseMargin = .seconds(1)
        dataRequests = 0
    }

    /// Proposes commands that each fill a datagram.
    ///
    /// For comparison, a value of 64 KiB takes 153 such commands.
    mutating func propose(_ count: Int) {
        let command = [UInt8](repeating: 7, count: Self.limits.commandBytes)
        handle(.proposedTogether(Array(repeating: command, count: count)), at: 0)
    }

    /// Proposes commands, and returns the time until they are committed.
    @discardableResult
    mutating func commit(_ count: Int) -> Duration {
        propose(count)
        return run(for: .seconds(60)) { $0.nodes[0].commitIndex == $0.nodes[0].log.last.index }
    }

    /// Makes peer 1 miss an entry that the leader then compacts into a snapshot of the given size,
    /// and returns the snapshot.
    mutating func leaveBehindSnapshot(bytes: Int) -> Snapshot {
        deaf = [1]
        commit(1)
        run(for: .seconds(1))
        let page = (0..<251).map { UInt8($0) }
        var data: [UInt8] = []
        while data.count < bytes { data += page }
        let snapshot = Snapshot(last: nodes[0].log.last, data: Array(data[..<bytes]))
        handle(.snapshotTaken(snapshot), at: 0)
        deaf = []
        dataRequests = 0
        return snapshot
    }

    /// Runs until the condition holds or `duration` is over, and returns the time that has passed.
    @discardableResult
    mutating func run(for duration: Duration, until isDone: (Self) -> Bool = { _ in false })
        -> Duration
    {
        let start = now
        while !isDone(self), now < start + duration {
            let deadlines = nodes.map(\.deadline)
            let due = deadlines.reduce(start + duration, min)
            now = max(now, min(due, events.last?.at ?? due))
            let lease = nodes[0].lease(at: now) ?? .zero
            minimumLeaseMargin = min(minimumLeaseMargin, lease - nodes[0].timing.leaseNotice)
            if let next = events.last, next.at <= now {
                events.removeLast()
                handle(next.event, at: next.peer)
            } else if let peer = deadlines.firstIndex(where: { $0 <= now }) {
                handle(.clockAdvanced, at: peer)
            }
        }
        return now - start
    }

    private mutating func handle(_ event: Event, at peer: Int) {
        let output = nodes[peer].handle(event, at: now, using: &generator)
        var change: DurableChange?
        let replies = output.release { change = $0 }.replies
        for envelope in output.requests + replies { send(envelope, from: peer) }
        guard let change else { return }
        // A change joins the next flush that has not begun.
        if flushes[peer].start < now {
            let start = max(now, flushes[peer].end)
            flushes[peer] = (start, start + .microseconds(network.flush))
        }
        schedule(.persisted(change), for: peer, at: flushes[peer].end)
    }

    private mutating func send(_ envelope: Envelope, from peer: Int) {
        var message = envelope.message
        if case .appendEntriesReply(var reply) = message {
            reply.joinsPieces = true
            message = .appendEntriesReply(reply)
        }
        var payload = 0
        if case .appendEntries(let request) = envelope.message {
            payload = request.entries.reduce(request.snapshot?.bytes.count ?? 0) {
                $0 + $1.command.count
            }
        }
        let merged = max(1, (payload + Self.limits.commandBytes - 1) / Self.limits.commandBytes)
        if payload > 0 { dataRequests += merged }
        let link = network.shaperCredit == nil ? peer : 0
        let credit = min(UInt64(network.shaperCredit ?? 0), now.microseconds)
        let start = max(Instant(microseconds: now.microseconds - credit), linkFree[link])
        guard (max(start, now) - now).microseconds <= network.longestQueue else { return }
        let bits = Int64(280 + payload * 4 / 3) * 8
        linkFree[link] = start + .microseconds(bits * 1_000 / network.kilobitsPerSecond)
        let receiver = Int(envelope.to.number)
        let datagrams = 0...(bits / 8 / 1_200)
        guard !deaf.contains(receiver),
            datagrams.allSatisfy({ _ in generator.next() % 1_000 >= network.lostPerMille })
        else { return }
        for _ in 0..<(generator.next() % 1_000 < network.duplicatedPerMille ? 2 : 1) {
            let delay = network.roundTrip / 2 + Int64(generator.next() % UInt64(network.jitter + 1))
            var arrival = max(now, linkFree[link]) + .microseconds(delay)
            if network.keepsOrder {
                arrival = max(arrival, lastArrivals[peer][receiver] + .microseconds(1))
            }
            lastArrivals[peer][receiver] = arrival
            schedule(
                .received(message, from: nodes[peer].id, sequence: envelope.sequence),
                for: receiver, at: arrival)
        }
    }

    private mutating func schedule(_ event: Event, for peer: Int, at time: Instant) {
        var low = 0
        var high = events.count
        while low < high {
            let middle = (low + high) / 2
            if events[middle].at > time { low = middle + 1 } else { high = middle }
        }
        events.insert((time, peer, event), at: low)
    }
}
