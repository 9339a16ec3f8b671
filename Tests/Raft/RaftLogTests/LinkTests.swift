import Raft
import Testing

@testable import RaftTestKit

/// All times are simulated, so they are the same in every run.
@Suite("Replication uses the available bandwidth without costing the leader its lease", .long)
struct LinkTests {
    private typealias Network = LinkedCluster.Network

    private static let longTimeout = Timing(shortestTimeout: .seconds(3))

    /// Makes peer 1 fall behind a snapshot of the given size, switches to `network`, and returns
    /// the time until peer 1 has the snapshot.
    private func catchUp(bytes: Int, _ cluster: inout LinkedCluster, over network: Network)
        -> Duration
    {
        let snapshot = cluster.leaveBehindSnapshot(bytes: bytes)
        cluster.network = network
        let duration = cluster.run(for: .seconds(60)) { $0.nodes[1].snapshot != nil }
        #expect(cluster.nodes[1].snapshot == snapshot)
        return duration
    }

    @Test(
        "a 1 MiB snapshot arrives within 2 s over a 50 ms round trip, with almost no piece sent twice"
    )
    func farSnapshot() {
        let network = Network(roundTrip: 50_000)
        var cluster = LinkedCluster(3, network)
        #expect(catchUp(bytes: 1 << 20, &cluster, over: network) < .seconds(2))
        #expect(cluster.dataRequests <= (1 << 20) / 430 + 3)
    }

    @Test("a 1 MiB snapshot arrives within 5 s over a 50 ms round trip with 1 % packet loss")
    func lossySnapshot() {
        var cluster = LinkedCluster(3, Network(roundTrip: 50_000))
        let lossy = Network(roundTrip: 50_000, lostPerMille: 10)
        #expect(catchUp(bytes: 1 << 20, &cluster, over: lossy) < .seconds(5))
    }

    @Test(
        "a leader resends almost no snapshot pieces when the network reorders and duplicates them")
    func jitteredSnapshot() {
        let network = Network(roundTrip: 50_000, jitter: 2_000, duplicatedPerMille: 100)
        var cluster = LinkedCluster(3, network)
        #expect(catchUp(bytes: 1 << 19, &cluster, over: network) < .seconds(2))
        // A heartbeat that overtakes a piece costs one more piece; a lost window would cost 176.
        #expect(cluster.dataRequests <= (1 << 19) / 430 + 6)
    }

    @Test("a leader does not resend entries when the network reorders and duplicates them")
    func jitteredEntries() {
        let networks = [
            Network(roundTrip: 50_000),
            Network(roundTrip: 50_000, jitter: 2_000, duplicatedPerMille: 100),
        ]
        let totals = networks.map { network in
            var cluster = LinkedCluster(3, network)
            let durations = (0..<3).map { _ in cluster.commit(153) }
            cluster.run(for: .seconds(1))
            #expect(cluster.dataRequests == 2 * 3 * 153)
            return durations.reduce(Duration.zero, +)
        }
        #expect(totals[1] < totals[0] * 3 / 2)
    }

    @Test(
        "with a long election timeout, a leader does not mistake jitter for a queue",
        arguments: [
            Network(roundTrip: 40_000, jitter: 30_000, keepsOrder: true),
            Network(roundTrip: 4_000, jitter: 30_000),
        ])
    func unevenLink(uneven: LinkedCluster.Network) {
        let steady = Network(roundTrip: uneven.roundTrip + uneven.jitter)
        let totals = [steady, uneven].map { network in
            var cluster = LinkedCluster(3, network, timing: Self.longTimeout)
            return (0..<4).map { _ in cluster.commit(153) }.reduce(Duration.zero, +)
        }
        #expect(totals[1] < totals[0] * 3)
    }

    @Test(
        "a leader keeps its lease while large values and a snapshot saturate a slow link", .long,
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
        // A short queue drops pieces, and the pieces behind a dropped one are sent again too.
        let copies = network.longestQueue < 30_000 ? 3 : 2
        #expect(catchUp(bytes: 430 * 400, &cluster, over: network) < datagram * 400 * copies)
        #expect(cluster.minimumLeaseMargin > .zero)
    }

    /// Commits two batches and two values of 64 KiB, with pauses in which a shaper gains credit.
    private func leaseMarginOfImport(peers: Int, _ network: Network, timing: Timing = Timing())
        -> Duration
    {
        var cluster = LinkedCluster(peers, network, timing: timing)
        for count in [28, 28, 153, 153] {
            cluster.commit(count)
            cluster.run(for: .seconds(1))
        }
        return cluster.minimumLeaseMargin
    }

    @Test(
        "a leader keeps its lease behind a traffic shaper, which passes the first datagrams at once",
        arguments: [3, 5], [16, 24, 32] as [Int64])
    func shaper(peers: Int, kilobytes: Int64) {
        for (kilobits, roundTrip) in [(2_000, 200), (2_000, 20_000), (1_000, 200)]
            as [(Int64, Int64)]
        {
            let credit = kilobytes * 8_000_000 / kilobits
            let network = Network(
                roundTrip: roundTrip, kilobitsPerSecond: kilobits, shaperCredit: credit)
            #expect(leaseMarginOfImport(peers: peers, network) > .zero, "\(network)")
        }
    }

    @Test(
        "with a long election timeout, a leader keeps its lease behind a slower shaper with more credit",
        arguments: [3, 5], [0, 64, 256] as [Int64])
    func shaperWithLongTimeout(peers: Int, kilobytes: Int64) {
        let network = Network(kilobitsPerSecond: 1_000, shaperCredit: kilobytes * 8_000)
        #expect(leaseMarginOfImport(peers: peers, network, timing: Self.longTimeout) > .zero)
    }

    @Test("a leader that resends into a queue shrinks its window, and keeps its lease")
    func resendIntoQueue() {
        let network = Network(kilobitsPerSecond: 1_000, shaperCredit: 0)
        #expect(leaseMarginOfImport(peers: 5, network) > .zero)
    }

    @Test("a leader keeps its lease when writes resume on a link that became slow while idle")
    func slowerLink() {
        var cluster = LinkedCluster(3, Network())
        cluster.commit(500)
        cluster.network.kilobitsPerSecond = 2_000
        cluster.run(for: .seconds(2))
        cluster.commit(153)
        #expect(cluster.minimumLeaseMargin > .zero)
    }

    @Test("a leader keeps its lease during a long burst of writes over a slow link")
    func longLoad() {
        var cluster = LinkedCluster(3, Network(kilobitsPerSecond: 600))
        cluster.commit(500)
        #expect(cluster.minimumLeaseMargin > .zero)
    }

    @Test("flow control does not permanently mistake a rise in network latency for congestion")
    func longerRoute() {
        var cluster = LinkedCluster(3, Network())
        cluster.network.roundTrip = 80_000
        #expect(cluster.commit(1_000) < .seconds(4))
    }

    @Test("flow control does not mistake a slow disk for congestion")
    func slowDisk() {
        var cluster = LinkedCluster(3, Network(flush: 45_000))
        #expect(cluster.commit(1_000) < .milliseconds(45) * 30)
    }

    @Test(
        "a follower that is catching up reports how much of the snapshot it has, or how many entries it lacks"
    )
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

    @Test(
        "a follower reports that it is catching up once it has lacked an entry for the minimum election timeout"
    )
    func missingCommittedEntries() {
        var peer = Scenario(restoring: .remembering(1))
        func progress(entries: UInt64, commit: UInt64, after duration: Duration) -> CatchUpProgress?
        {
            peer.now = peer.now + duration
            let request = AppendEntries(
                term: 1, leader: 1, previous: .zero,
                entries: (1...entries).map { LogEntry(term: 1, index: LogIndex($0), command: [1]) },
                commit: LogIndex(commit))
            peer.receive(.appendEntries(request), from: 1)
            return peer.node.catchUp
        }
        let limit = peer.node.timing.electionTimeout.lowerBound
        #expect(progress(entries: 1, commit: 5, after: .zero) == nil)
        #expect(progress(entries: 2, commit: 5, after: limit) == nil)
        #expect(progress(entries: 3, commit: 5, after: .milliseconds(1)) == .entries(missing: 2))
        // The follower counts as catching up until it receives some entries in time.
        #expect(progress(entries: 5, commit: 9, after: .zero) == .entries(missing: 4))
        #expect(progress(entries: 6, commit: 9, after: .zero) == .entries(missing: 3))
        #expect(progress(entries: 9, commit: 9, after: .zero) == nil)
        // In a busy cluster, the follower always lacks entries, but never the same ones for long.
        for entries: UInt64 in 10...16 {
            #expect(progress(entries: entries, commit: entries + 1, after: limit) == nil)
        }
    }
}
