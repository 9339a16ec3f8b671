import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl

@Suite("raftctl metrics")
struct PrometheusExpositionTests {
    @Test("the samples of a metric are grouped under one HELP and TYPE header")
    func merge() {
        var exposition = PrometheusExposition()
        for peer in 1...2 {
            exposition.addMetrics(
                """
                # HELP raft_term Current term.
                # TYPE raft_term gauge
                raft_term{peer="\(peer)"} 4
                # HELP raft_elections_total Elections by outcome.
                # TYPE raft_elections_total counter
                raft_elections_total{peer="\(peer)",outcome="won"} \(peer)

                """)
        }
        #expect(
            exposition.text == """
                # HELP raft_term Current term.
                # TYPE raft_term gauge
                raft_term{peer="1"} 4
                raft_term{peer="2"} 4
                # HELP raft_elections_total Elections by outcome.
                # TYPE raft_elections_total counter
                raft_elections_total{peer="1",outcome="won"} 1
                raft_elections_total{peer="2",outcome="won"} 2

                """)
    }

    @Test("a time series that appears twice in the metrics keeps only its last value")
    func repetition() {
        var exposition = PrometheusExposition()
        exposition.addMetrics("# TYPE a counter\na{peer=\"1\"} 1\na{peer=\"1\"} 2\n")
        #expect(exposition.text == "# TYPE a counter\na{peer=\"1\"} 2\n")
    }

    @Test("the bucket, sum and count samples of a histogram stay under the histogram's TYPE header")
    func histogram() {
        let text = "# TYPE a histogram\na_bucket{le=\"1\"} 1\na_sum 1\na_count 1\n"
        var exposition = PrometheusExposition()
        exposition.addMetrics(text)
        #expect(exposition.text == text)
    }

    @Test(
        "a peer whose last page of metrics is missing is reported as unreachable, and its samples are dropped"
    )
    func missingPage() throws {
        let cluster = try cluster(of: 2)
        var query = PeerQuery(of: 2, .metrics(after: 0), .once, sequence: 1, at: .zero)
        _ = query.takeDueRequests(at: .zero)
        func receivePage(_ next: UInt64?, from index: Int) {
            let page = Reply.metrics(MetricsPage(text: "a{peer=\"\(index + 1)\"} 1\n", next: next))
            query.handle(.reply(page, from: index, sequence: UInt64(index) + 1), at: .zero)
        }
        receivePage(1, from: 0)
        #expect(!query.targets.containsCompleteMetrics)
        receivePage(nil, from: 1)
        #expect(query.targets.containsCompleteMetrics)
        let text = cluster.metricsText(of: query.targets, at: [0, 1])
        #expect(text.contains("peer=\"1\"} 0\n"))
        #expect(!text.contains("a{peer=\"1\"}"))
        #expect(text.contains("a{peer=\"2\"} 1\n"))
    }

    @Test("the raft_peer_reachable metric is 1 for a reachable peer and 0 for an unreachable peer")
    func reachable() {
        var exposition = PrometheusExposition()
        exposition.addReachabilityGauge(for: [(NodeID(0), true), (NodeID(3), false)], of: "demo")
        #expect(
            exposition.text == """
                # HELP raft_peer_reachable Whether the peer answered raftctl.
                # TYPE raft_peer_reachable gauge
                raft_peer_reachable{cluster="demo",peer="0"} 1
                raft_peer_reachable{cluster="demo",peer="3"} 0

                """)
    }
}
