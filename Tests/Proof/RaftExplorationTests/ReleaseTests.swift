import Raft
@testable import RaftExploration
import Testing

@Suite("The explorer checks the release of a lease", .long)
struct ReleaseTests {
    @Test("a leader that gives way breaks no rule within its term")
    func oneTerm() {
        let report = Explorer.explore(Explorer.Bounds(peers: 2, terms: 1, releasesLeases: true))
        #expect(report.endReason == .exhausted)
    }

    @Test("a release has no effect on a later term, no matter when it arrives")
    func twoTerms() {
        let report = Explorer.explore(Explorer.Bounds(peers: 2, terms: 2, releasesLeases: true))
        #expect(report.endReason == .exhausted)
    }

    @Test("peers send releases whose lease has ended, is still in use, or is unknown")
    func everyKindOfRelease() {
        let bounds = Explorer.Bounds(peers: 2, terms: 1, releasesLeases: true)
        let graph = PeerStateGraph(SuccessorGenerator(bounds, .shipped)) { true }
        let releases = graph.messages.compactMap { message -> LeaseRelease? in
            guard case .rpc(.probe(let probe), _) = message.content else { return nil }
            return probe.release
        }
        #expect(Set(releases.map(\.lease)) == [.zero, .milliseconds(1), nil])
    }
}
