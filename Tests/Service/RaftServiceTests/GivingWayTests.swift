import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A leader whose service has lost the lease gives way if that can help")
struct ServiceGivingWayTests {
    private func leader(of service: GuardPlan.ServiceKind = .command) -> Rig {
        let plan = GuardPlan(hasCleanup: true, service: service)
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.links = .unknown
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        rig.leadOn(for: .milliseconds(300))
        return rig
    }

    /// Lets no follower answer until the guard has stopped the service.
    private func interrupt(_ rig: inout Rig, reporting reports: [GuardReport] = []) {
        rig.run(for: .milliseconds(200)) { _ in }
        for report in reports { rig.take(.guardReport(report)) }
        let end = CommandEnd(.status(0), because: .lease)
        rig.take(.guardReport(.ended(rig.server.node.durable.term, end)))
    }

    private func awaitRelease(_ rig: inout Rig) -> LeaseRelease? {
        rig.run(for: .milliseconds(220)) { _ in }
        return rig.server.node.currentRelease
    }

    @Test("a leader gives way once its service has ended, even if a late reply has come")
    func lateReply() {
        var rig = leader()
        rig.run(for: .milliseconds(200)) { _ in }
        rig.leadOn(for: .milliseconds(110))
        #expect(rig.server.node.isLeader)
        rig.take(.commandEnded(0, .lease))
        #expect(rig.server.node.currentRelease == LeaseRelease(leader: NodeID(1), lease: .zero))
    }

    @Test(
        "a release names a time after a cleanup that the lease has cut off, but after no other failure",
        arguments: [
            ([.cleanupFailed(.tookTooLong)], true), ([.cleanupFailed(.ended(.status(1)))], false),
            ([.workMayRemain, .cleanupFailed(.tookTooLong)], false),
            ([.cleanupFailed(.tookTooLong), .cleanupFailed(.tookTooLong)], false),
        ] as [([GuardReport], Bool)])
    func cleanup(reports: [GuardReport], namesTime: Bool) throws {
        var rig = leader()
        interrupt(&rig, reporting: reports)
        #expect((try #require(awaitRelease(&rig)).lease != nil) == namesTime)
    }

    @Test("after a cleanup that was cut off, the guard's last lease stays in use")
    func leaseAfterCleanup() {
        var rig = leader()
        let end = rig.server.serviceLeaseEnd
        interrupt(&rig, reporting: [.cleanupFailed(.tookTooLong)])
        #expect(rig.server.peer.reportedLeaseEnd == end)
    }

    @Test(
        "a paused leader gives way at once if its unit was running, and otherwise stays",
        arguments: [false, true])
    func paused(isUnitRunning: Bool) {
        var rig = leader(of: .units)
        #expect(rig.sendControlRequest(.pause(true))?.isAccepted == true)
        if !isUnitRunning { rig.take(.guardReport(.activating(Term(5)))) }
        interrupt(&rig)
        #expect(rig.server.node.isLeader == !isUnitRunning)
        #expect((awaitRelease(&rig) != nil) == isUnitRunning)
    }

    @Test("a peer that takes over again despite its poor links delays its next return")
    func backsOff() {
        var rig = leader()
        interrupt(&rig)
        #expect(awaitRelease(&rig) != nil)
        #expect(rig.remainingFailbackDelay == .zero)
        rig.heartbeat(from: 2, term: 6)
        rig.hear(.timeoutNow(TimeoutNow(term: Term(6), leader: NodeID(2), lease: .zero)), from: 2)
        #expect(rig.remainingFailbackDelay == .seconds(10))
    }

    @Test("a peer with poor links does not refuse a failing service because of its own failure")
    func offersHelpDespiteFailure() {
        var rig = leader()
        interrupt(&rig)
        #expect(awaitRelease(&rig) != nil)
        rig.server.command?.history.recordFailedStart(in: Term(5), at: rig.now)
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.remainingFailbackDelay == .seconds(10))
        #expect(rig.server.node.hasPoorLinks)
        #expect(!rig.server.node.host.fitness.mustNotPreempt)
    }

    @Test(
        "a follower says why it does not get a service that has failed on the leader",
        arguments: [CommandSettings.ExitPolicy.restart, .resign])
    func passedOver(policy: CommandSettings.ExitPolicy) {
        var rig = Rig.running(policy)
        rig.links = .unknown
        rig.leadOn(for: .milliseconds(300))
        rig.run(for: .milliseconds(100)) { _ in }
        interrupt(&rig)
        #expect(awaitRelease(&rig) != nil)
        var heartbeat = AppendEntries(
            term: Term(6), leader: NodeID(2), previous: .zero, commit: .zero)
        rig.hear(.appendEntries(heartbeat), from: 2)
        #expect(rig.state()?.command?.passOverReason == nil)
        heartbeat.recentRuns = RecentRuns(lastWorkingPeer: NodeID(1), failedPeers: [NodeID(2)])
        rig.hear(.appendEntries(heartbeat), from: 2)
        let expected: CommandReport.PassOverReason =
            policy == .restart ? .restartPolicy : .poorLinks
        #expect(rig.state()?.command?.passOverReason == expected)
    }
}
