import Raft
import Testing

@testable import RaftGuard

@Suite("A guard under a long lease")
struct LongLeaseTests {
    private let withAddress = GuardPlan(holdsAddress: true, electionTimeout: .seconds(3))

    private func running(check: HealthCheckPlan? = nil, until: UInt64 = 3_000) -> GuardRig {
        var rig = GuardRig(GuardPlan(check: check, electionTimeout: .seconds(3)))
        rig.order(.lastWill(.example()))
        rig.startService(leaseUntil: until)
        return rig
    }

    /// Refuses each renewal of the floating address within this range of milliseconds.
    private func refuse(_ rig: inout GuardRig, _ times: ClosedRange<UInt64>) {
        for time in stride(from: times.lowerBound, through: times.upperBound, by: 50) {
            rig.advance(to: time)
            #expect(rig.timeline.contains(.init(at: time, action: .holdAddress)))
            rig.handle(.addressRefused("no network"))
        }
    }

    @Test("the service gets a sixth of the election timeout between SIGTERM and SIGKILL")
    func notice() {
        var rig = running()
        rig.advance(to: 3_000)
        #expect(rig.time(of: .terminateAll) == 2_490)
        #expect(rig.time(of: .killAll) == 2_990)
    }

    @Test(
        "if the service is slow to die, the guard resends raftd's last-will datagram to release the lease"
    )
    func slowDeath() {
        var rig = running()
        rig.handle(.daemonDied)
        rig.advance(to: 500)
        #expect(rig.sent == ["40: wait to 2", "45: wait to 2", "80: wait to 3"])
        rig.handle(.taskEnded(.command, .signal(9)))
        rig.handle(.descendantsGone)
        #expect(rig.sent.last == "500: free to 2")
    }

    @Test(
        "when raftd quits, the service has only 600 ms to stop, even under a longer lease"
    )
    func quit() {
        var rig = running()
        rig.order(.quit)
        rig.advance(to: 3_000)
        #expect(rig.time(of: .killAll) == 600)
    }

    @Test("raftd's last-will datagram does not release the lease if the cleanup timed out")
    func slowCleanup() {
        var rig = GuardRig(GuardPlan(hasCleanup: true, electionTimeout: .seconds(3)))
        rig.order(.lastWill(.example()))
        rig.startService(leaseUntil: 3_000)
        rig.handle(.daemonDied)
        rig.handle(.taskEnded(.command, .signal(9)))
        rig.handle(.descendantsGone)
        rig.advance(to: 891)
        #expect(rig.handle(.descendantsGone).last == .exit)
        #expect(rig.sent == ["100: wait to 2", "105: wait to 2", "140: wait to 3"])
    }

    @Test(
        "the service is stopped only after renewals of its floating address have failed for 2.5 s in a row"
    )
    func refusedRenewal() {
        var rig = GuardRig(withAddress)
        rig.order(.start(Term(7), leaseUntil: instant(60_000)))
        rig.handle(.addressHeld(isNew: true))
        rig.handle(.spawned(.command, process: 812))
        refuse(&rig, 1_000...2_950)
        rig.advance(to: 3_000)
        #expect(rig.handle(.addressHeld(isNew: false)).first == .announceAddress)
        refuse(&rig, 4_000...6_500)
        #expect(rig.time(of: .terminateAll) == 6_500)
    }

    @Test(
        "raftd gives the guard at most one election timeout to make an overdue renewal of the floating address",
        arguments: [(60_000, 4_000), (3_000, 2_995)] as [(UInt64, UInt64)])
    func lateRenewal(lease: UInt64, deadline: UInt64) {
        var supervisor = GuardSupervisor(withAddress, at: .zero)
        let inputs: [GuardSupervisor.Input] = [
            .report(.ready), .order(.start(Term(7), leaseUntil: instant(lease))),
            .report(.address(isHeld: true)), .report(.started(Term(7), process: 812)),
        ]
        for input in inputs { _ = supervisor.handle(input, at: .zero) }
        #expect(supervisor.deadline == instant(deadline))
    }

    @Test(
        "a health check that times out does not count as a failure if the machine was frozen",
        arguments: [1_300, 3_000] as [UInt64])
    func frozenCheck(until end: UInt64) {
        var rig = running(check: HealthCheckPlan(failures: 1, startupGrace: .zero), until: 60_000)
        rig.advance(to: 1_000)
        rig.freeze(until: end)
        rig.advance(to: max(end, 2_000))
        #expect(rig.timeline.last?.action == .kill(.check))
        #expect(rig.time(of: .terminateAll) == nil)
    }

    @Test(
        "a health check with a 100 ms timeout does not count as failed if the machine froze for 150 ms"
    )
    func shortTimeout() {
        let check = HealthCheckPlan(timeout: .milliseconds(100), failures: 1, startupGrace: .zero)
        var rig = running(check: check, until: 60_000)
        rig.advance(to: 1_000)
        rig.freeze(until: 1_150)
        rig.advance(to: 1_150)
        #expect(rig.timeline.last?.action == .kill(.check))
        #expect(rig.time(of: .terminateAll) == nil)
    }

    @Test("at most five health check failures in a row are ignored because the machine was frozen")
    func stalls() {
        var rig = running(check: HealthCheckPlan(failures: 1, startupGrace: .zero), until: 60_000)
        for status: UInt32 in [1, 0, 1, 1, 1, 1, 1, 1] {
            rig.advance(to: rig.now + 1_000)
            rig.freeze(until: rig.now + 500)
            rig.handle(.taskEnded(.check, .status(status)))
        }
        #expect(rig.time(of: .terminateAll) == 12_000)
    }
}
