import Raft
import Testing

/// All times are simulated, so they are the same in every run.
@Suite("Data uses the link, and never costs the lease", .long)
struct LinkTests {
    private typealias Network = LinkedCluster.Network

    /// The time until peer 1 has a snapshot of this size, after which the network is as given.
    private func catchUp(bytes: Int, _ cluster: inout LinkedCluster, over network: Network)
        -> Duration
    {
        let snapshot = cluster.leaveBehindSnapshot(bytes: bytes)
        cluster.network = network
        let duration = cluster.run(for: .seconds(60)) { $0.nodes[1].snapshot != nil }
        #expect(cluster.nodes[1].snapshot == snapshot)
        return duration
    }

    @Test("a snapshot travels 50 ms at 1 MiB in 2 s, and no piece is sent twice")
    func farSnapshot() {
        let network = Network(roundTrip: 50_000)
        var cluster = LinkedCluster(3, network)
        #expect(catchUp(bytes: 1 << 20, &cluster, over: network) < .seconds(2))
        #expect(cluster.dataRequests <= (1 << 20) / 430 + 3)
    }

    @Test("with 1 % loss, a snapshot travels 50 ms at 1 MiB in 5 s")
    func lossySnapshot() {
        var cluster = LinkedCluster(3, Network(roundTrip: 50_000))
        let lossy = Network(roundTrip: 50_000, lostPerMille: 10)
        #expect(catchUp(bytes: 1 << 20, &cluster, over: lossy) < .seconds(5))
    }

    @Test("reordered and duplicated pieces are not sent again")
    func jitteredSnapshot() {
        let network = Network(roundTrip: 50_000, jitter: 2_000, duplicatedPerMille: 100)
        var cluster = LinkedCluster(3, network)
        #expect(catchUp(bytes: 1 << 19, &cluster, over: network) < .seconds(2))
        // A heartbeat that overtakes a piece costs one more piece; a lost window would cost 176.
        #expect(cluster.dataRequests <= (1 << 19) / 430 + 6)
    }

    @Test("reordered and duplicated entries are not sent again")
    func jitteredEntries() {
        let networks = [
            Network(roundTrip: 50_000),
            Network(roundTrip: 50_000, jitter: 2_000, duplicatedPerMille: 100),
        ]
        let spans = networks.map { network in
            var cluster = LinkedCluster(3, network)
            let spans = (0..<3).map { _ in cluster.commit(153) }
            cluster.run(for: .seconds(1))
            #expect(cluster.dataRequests == 2 * 3 * 153)
            return spans.reduce(Duration.zero, +)
        }
        #expect(spans[1] < spans[0] * 3 / 2)
    }

    @Test(
        "large values and a catch-up fill a slow link, and the lease holds", .long,
        arguments: [3, 5],
        [
            Network(kilobitsPerSecond: 2_000), Network(kilobitsPerSecond: 1_000, flush: 20_000),
            Network(roundTrip: 60_000, jitter: 2_000, kilobitsPerSecond: 2_000),
            Network(roundTrip: 20_000, kilobitsPerSecond: 2_000, longestQueue: 15_000),
        ])
    func slowLink(peers: Int, network: LinkedCluster.Network) {
        var cluster = LinkedCluster(peers, network)
        let duration = (0..<2).map { _ in cluster.commit(153) }.reduce(Duration.zero, +)
        let datagram = Duration.microseconds(853 * 8_000 / network.kilobitsPerSecond)
        #expect(duration < datagram * 2 * 153 * (peers - 1) * 2)
        cluster.run(for: .seconds(3))
        // A short queue drops pieces, and those behind them are sent again too.
        let copies = network.longestQueue < 30_000 ? 3 : 2
        #expect(catchUp(bytes: 430 * 400, &cluster, over: network) < datagram * 400 * copies)
        #expect(cluster.leastLease > .zero)
    }

    @Test("a link that became slow during a pause does not get the window of the fast one")
    func slowerLink() {
        var cluster = LinkedCluster(3, Network())
        cluster.commit(500)
        cluster.network.kilobitsPerSecond = 2_000
        cluster.run(for: .seconds(2))
        cluster.commit(153)
        #expect(cluster.leastLease > .zero)
    }

    @Test("the queue does not grow during a long load")
    func longLoad() {
        var cluster = LinkedCluster(3, Network(kilobitsPerSecond: 600))
        cluster.commit(500)
        #expect(cluster.leastLease > .zero)
    }

    @Test("a route that becomes longer is not taken for a queue for ever")
    func longerRoute() {
        var cluster = LinkedCluster(3, Network())
        cluster.network.roundTrip = 80_000
        #expect(cluster.commit(1_000) < .seconds(4))
    }

    @Test("a slow disk is not taken for a queue")
    func slowDisk() {
        var cluster = LinkedCluster(3, Network(flush: 45_000))
        #expect(cluster.commit(1_000) < .milliseconds(45) * 30)
    }

    @Test("a follower tells how much of a snapshot it has, or how many entries it lacks")
    func catchingUp() {
        var cluster = LinkedCluster(3, Network(roundTrip: 50_000))
        _ = cluster.leaveBehindSnapshot(bytes: 10_000)
        cluster.run(for: .seconds(1)) { $0.nodes[1].catchUp != nil }
        #expect(cluster.nodes[1].catchUp == .snapshot(received: 430, of: 10_000))
        cluster.run(for: .seconds(1))
        cluster.deaf = [1]
        cluster.commit(600)
        cluster.deaf = []
        cluster.run(for: .seconds(1)) { $0.nodes[1].catchUp != nil }
        #expect(cluster.nodes[1].catchUp == .entries(missing: 600))
        cluster.run(for: .seconds(2))
        #expect(cluster.nodes.allSatisfy { $0.catchUp == nil })
    }

    @Test("a follower that lacks a few entries for longer than a transfer may take is catching up")
    func arrears() {
        var peer = Scenario(restoring: .remembering(1))
        func hear(entries: UInt64, commit: UInt64, after duration: Duration) -> CatchUpProgress? {
            peer.now = peer.now + duration
            let request = AppendEntries(
                term: 1, leader: 1, previous: .zero,
                entries: (1...entries).map { LogEntry(term: 1, index: LogIndex($0), command: [1]) },
                commit: LogIndex(commit))
            peer.receive(.appendEntries(request), from: 1)
            return peer.node.catchUp
        }
        let limit = peer.node.timing.electionTimeout.lowerBound
        #expect(hear(entries: 1, commit: 5, after: .zero) == nil)
        #expect(hear(entries: 2, commit: 5, after: limit) == nil)
        #expect(hear(entries: 3, commit: 5, after: .milliseconds(1)) == .entries(missing: 2))
        // It stays late until it gets some entries in time.
        #expect(hear(entries: 5, commit: 9, after: .zero) == .entries(missing: 4))
        #expect(hear(entries: 6, commit: 9, after: .zero) == .entries(missing: 3))
        #expect(hear(entries: 9, commit: 9, after: .zero) == nil)
        // A busy cluster: the follower always lacks entries, but never the same ones for long.
        for entries: UInt64 in 10...16 {
            #expect(hear(entries: entries, commit: entries + 1, after: limit) == nil)
        }
    }
}
