import Raft
import RaftGuard
import Testing

@testable import RaftServer

@Suite("A leader that is replaced long before its lease ends, and its successor")
struct ReplacedLeaderTests {
    private static let timeout = Timing.recommendedTimeout
    private var rig: Rig

    init() {
        let plan = GuardPlan(holdsAddress: true, electionTimeout: Self.timeout)
        rig = Rig(
            Rig.settings(timing: Timing(shortestTimeout: Self.timeout)),
            command: CommandSettings(name: "./svc", exitPolicy: .resign, plan: plan))
        rig.lead()
        rig.take(.guardReport(.address(isHeld: true)))
        rig.take(.guardReport(.started(Term(5), process: 812)))
        rig.leadOn(for: .milliseconds(300))
    }

    private mutating func hearSuccessor() {
        rig.heartbeat(from: 2, term: 6, configuration: rig.server.peer.settings.digest)
        #expect(rig.server.node.leader == NodeID(2))
    }

    private func count(_ order: GuardOrder) -> Int { rig.orders.count { $0 == order } }

    @Test(
        "a leader that hears from a newer leader releases the floating address at once",
        arguments: [false, true])
    mutating func replaced(duringPlannedStop: Bool) {
        if duringPlannedStop { rig.take(.signal(.terminate)) }
        hearSuccessor()
        let limit = rig.now + .milliseconds(500)
        rig.pass(.milliseconds(100))
        hearSuccessor()
        #expect(rig.orders.suffix(2) == [.releaseAddress, .stop(by: limit)])
        #expect(rig.messages(of: "leaseAbandoned").count == 1)
    }

    @Test(
        "a deposed leader lets its service use the rest of the lease unless a new leader appears"
    )
    mutating func laterTerm() {
        let digest = rig.server.peer.settings.digest
        rig.hear(.probe(Probe(term: Term(6))), from: 3, configuration: digest)
        #expect(rig.orders.last == .stop(by: rig.server.serviceLeaseEnd))
        #expect(count(.releaseAddress) == 0)
        hearSuccessor()
        #expect(rig.orders.suffix(2) == [.releaseAddress, .stop(by: rig.now + .milliseconds(500))])
    }

    @Test(
        "a leader that is deposed while shutting down releases the floating address"
    )
    mutating func laterTermDuringShutdown() {
        rig.take(.signal(.terminate))
        let digest = rig.server.peer.settings.digest
        rig.hear(.probe(Probe(term: Term(6))), from: 3, configuration: digest)
        #expect(count(.releaseAddress) == 1)
        #expect(Set(rig.sent.map(\.to)) == [2, 3])
    }

    @Test(
        "a leader that is replaced near the end of its lease does not release the floating address early"
    )
    mutating func replacedAtEndOfLease() {
        rig.run(for: .milliseconds(2_600))
        hearSuccessor()
        #expect(rig.orders.last == .stop(by: rig.server.serviceLeaseEnd))
        #expect(count(.releaseAddress) == 0)
    }

    @Test(
        "an ordinary hand-over does not release the floating address early, even if the service cannot be killed",
        arguments: [ServiceInput.commandEnded(), .guardReport(.lingers(Term(5)))])
    mutating func handOver(report: ServiceInput) {
        rig.take(.signal(.terminate))
        rig.leadOn(for: .seconds(4))
        rig.take(report)
        hearSuccessor()
        #expect(count(.releaseAddress) == 0)
        #expect(rig.messages(of: "leaseAbandoned") == [])
    }

    @Test(
        "a leader announces the floating address again when a follower returns from a long silence")
    mutating func peerReturns() {
        rig.leadOn(for: .seconds(2), [2])
        rig.leadOn(for: .seconds(1))
        rig.leadOn(for: .seconds(4), [2])
        #expect(count(.announceAddress) == 0)
        rig.leadOn(for: .seconds(1))
        #expect(count(.announceAddress) == 1)
    }
}
