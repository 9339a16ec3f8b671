import Raft
@testable import RaftExploration
import Testing

@Suite("The explorer tries every order of events")
struct ExplorerTests {
    @Test("an exhaustive search of three peers and one term finds no violation", .long)
    func smallBounds() {
        let report = Explorer.explore(Explorer.Bounds(peers: 3, terms: 1))
        #expect(report.endReason == .exhausted)
        #expect(report.progress.unexpandedStates == 0)
    }

    @Test("the explorer's table of visited states does not confuse state numbers 0 and 65,536")
    func manyClasses() {
        let one = ClusterState(peerStates: [65_536, 0, 70_000], messageClasses: 1)
        let other = ClusterState(peerStates: [0, 1, 70_000], messageClasses: 1)
        var table = StateTable(like: one)
        let areNew = [table.insert(one, parent: 0), table.insert(other, parent: 0)]
        #expect(areNew == [true, true])
        #expect(table[0] == one)
    }

    @Test("the description of the search bounds says when snapshots are enabled")
    func describesSnapshots() {
        var bounds = Explorer.Bounds(peers: 2, terms: 1)
        bounds.takesSnapshots = true
        #expect(bounds.description == "2 peers, terms up to 1, crashes up to 0, snapshots")
    }

    @Test(
        "two peers with empty disks elect at most one leader per term, no matter when one of them crashes"
    )
    func freshPeers() {
        let report = Explorer.explore(
            Explorer.Bounds(peers: 2, terms: 1, crashes: 1, startsWithEmptyDisks: true))
        #expect(report.endReason == .exhausted)
    }

    @Test(
        "a TimeoutNow sent on behalf of a dead leader never creates a second leader, no matter when it arrives",
        .long)
    func lastWill() {
        let report = Explorer.explore(Explorer.Bounds(peers: 2, terms: 2, crashes: 1))
        #expect(report.endReason == .exhausted)
    }

    @Test("a peer never votes twice in a term, no matter when it loses its disk", .long)
    func lostDisk() {
        let report = Explorer.explore(Explorer.Bounds(peers: 2, terms: 1, wipes: 1))
        #expect(report.endReason == .exhausted)
    }

    @Test(
        "the explorer never matches a reply from before a disk wipe with a request sent after the wipe"
    )
    func replyOfAnotherIncarnation() throws {
        let generator = SuccessorGenerator(
            Explorer.Bounds(peers: 2, terms: 1, wipes: 1, isProbing: true), .shipped)
        let peer = NodeID(1)
        let other = NodeID(2)
        var state = generator.initialPeerStates[0]
        let reply = InFlightMessage(
            from: other, to: peer,
            content: .rpc(
                .probeReply(
                    Probe.Reply(term: .zero, isLeader: false, isEmpty: true, lastLog: .zero)), nil),
            incarnation: state.incarnation)
        let now = state.node.sequenceNumber(at: TimeAbstraction.now)
        #expect(generator.timeAbstraction.sequenceNumbersToTry(for: reply, to: state).contains(now))
        let lost = try #require(generator.outcomes(of: .wipe, in: state, timingVariants: []).first)
        state = lost.state
        let numbers = generator.timeAbstraction.sequenceNumbersToTry(for: reply, to: state)
        #expect(!numbers.isEmpty)
        #expect(!numbers.contains(now))
    }

    @Test("the explorer finds exactly two states for a cluster with a single peer")
    func single() {
        let report = Explorer.explore(Explorer.Bounds(peers: 1, terms: 2))
        #expect(report.endReason == .exhausted)
        #expect(report.progress.states == 2)
    }

    @Test("the explorer stops when its progress callback returns false")
    func stopped() {
        let report = Explorer.explore(Explorer.Bounds(peers: 2, terms: 1)) { $0.states == 0 }
        #expect(report.endReason == .stopped)
    }

    @Test("exploring the same bounds twice gives the same report")
    func repeatable() {
        let bounds = Explorer.Bounds(peers: 2, terms: 1, crashes: 1)
        #expect(Explorer.explore(bounds) == Explorer.explore(bounds))
    }

    @Test("the explorer's report does not depend on the random numbers that the peers draw")
    func independentOfRandomNumbers() {
        let transition = Explorer.NodeImplementation(handle: { node, event, now in
            var generator = OtherConstantGenerator()
            return node.handle(event, at: now, using: &generator)
        })
        let bounds = Explorer.Bounds(peers: 2, terms: 1, crashes: 1)
        #expect(Explorer.explore(bounds, of: transition) == Explorer.explore(bounds))
    }

    /// A generator that returns a different constant than the explorer's own generator.
    private struct OtherConstantGenerator: RandomNumberGenerator {
        func next() -> UInt64 { 0xDEAD_BEEF_CAFE_F00D }
    }
}
