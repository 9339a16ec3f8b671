import Testing

@testable import Raft
@testable import RaftExploration

@Suite("Exploring a joint consensus", .long)
struct ReplacementTests {
    private func violations(of transition: Explorer.NodeImplementation) -> [String]? {
        let bounds = Explorer.Bounds(peers: 2, terms: 2, membershipScenario: .peer)
        let conclusion = Explorer.explore(bounds, of: transition).endReason
        if case .violation(let story) = conclusion { return story.violations }
        return conclusion == .exhausted ? [] : nil
    }

    @Test("no term has two leaders while one peer replaces another")
    func shipped() { #expect(violations(of: .shipped) == []) }

    @Test("the explorer catches a peer that leaves a joint consensus too early")
    func earlyEnd() {
        let bug = Explorer.NodeImplementation(reconfigure: { node, order, now in
            var order = order
            if case .adopt(let record) = order {
                order = .adopt(record.recordAfterChange(keepingNew: true))
            }
            return Explorer.NodeImplementation.shipped.reconfigure(&node, order, now)
        })
        #expect(violations(of: bug) == ["a vote is cast for a member (§5.2)"])
    }
}
