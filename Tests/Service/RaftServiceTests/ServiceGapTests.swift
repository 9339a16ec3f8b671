import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A leader tells an earlier raftctl the periods in which its service was down")
struct ServiceGapTests {
    private func gaps(_ rig: inout Rig) -> [ServiceDowntime] {
        guard case .leaderChanges(let page)? = rig.ask(.leaderChanges(after: 0)) else { return [] }
        return page.changes.flatMap(\.downtimes)
    }

    private func restart(_ rig: inout Rig, because reason: CommandEnd.RunEndReason) {
        rig.take(.commandEnded(1, reason))
        rig.leadOn(for: .milliseconds(500))
        rig.take(.guardReport(.started(Term(5), process: 813)))
    }

    @Test("a crash loop is recorded as one outage, and a later lease expiry as a second outage")
    func crashLoop() {
        var rig = Rig.running()
        for _ in 1...3 { restart(&rig, because: .itself) }
        rig.leadOn(for: .seconds(2))
        restart(&rig, because: .lease)
        let found = gaps(&rig)
        #expect(found.map(\.cause) == [.failed, .lease])
        let lengths = found.map { ($0.until ?? .zero) - $0.from }
        #expect(lengths == [.milliseconds(1_500), .milliseconds(500)])
    }

    @Test("a leader that was frozen records the outage as beginning when its lease ended")
    func frozen() throws {
        var rig = Rig.running()
        rig.now = rig.now + .seconds(5)
        rig.take(.commandEnded(1, .lease))
        let gap = try #require(gaps(&rig).first)
        #expect(gap.from < .seconds(1))
        #expect(gap.until == nil)
    }

    @Test("a new leader that has no guard to start the service records an outage")
    func noGuard() {
        var rig = Rig.withService()
        rig.take([.guardGone, .guardFailed("no memory")])
        // Unlike `lead()`, this wins the election without making a guard ready.
        rig.leadOn(for: .seconds(3))
        #expect(gaps(&rig).first?.cause == .lostGuard)
        #expect(gaps(&rig).first?.until == nil)
    }

    @Test("a leader keeps only a limited number of outages, so that its reply fits into a datagram")
    func capacity() {
        var rig = Rig.running()
        for _ in 1...30 {
            restart(&rig, because: .lease)
            rig.leadOn(for: .seconds(1))
        }
        #expect(gaps(&rig).count == LeaderChangeHistory.downtimeCapacity)
    }

    @Test(
        "an outage counts from the first of the failed checks that ended the run, and not from an earlier hiccup",
        arguments: [true, false])
    func failedChecks(hasEverPassed: Bool) throws {
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        let hiccup: [HealthCheckResult] = [.passing, .failing(inARow: 1, .tookTooLong), .passing]
        for result in hasEverPassed ? hiccup : [] { rig.take(.guardReport(.checked(result))) }
        if !hasEverPassed { rig.take(.guardReport(.checkFailed(startedAt: rig.now))) }
        rig.leadOn(for: .seconds(5))
        for count: UInt32 in 1...3 {
            rig.take(.guardReport(.checked(.failing(inARow: count, .tookTooLong))))
            rig.leadOn(for: .seconds(2))
        }
        restart(&rig, because: .check)
        rig.take(.guardReport(.checked(.passing)))
        let gap = try #require(gaps(&rig).first)
        #expect(gap.isFromFailedCheck)
        #expect(gap.until.map { $0 - gap.from } == .milliseconds(hasEverPassed ? 6_500 : 11_500))
    }
}
