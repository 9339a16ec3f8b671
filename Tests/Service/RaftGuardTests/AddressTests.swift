import Raft
import Testing

@testable import RaftGuard

@Suite struct AddressTests {
    private let release: [GuardAction] = [.releaseAddress, .report(.address(isHeld: false))]

    /// Returns a guard whose service is running with the floating address, under a lease that ends
    /// at `until`.
    private func holder(until: UInt64) -> GuardRig {
        var rig = GuardRig(GuardPlan(holdsAddress: true))
        #expect(rig.order(.start(Term(7), leaseUntil: instant(until))) == [.holdAddress])
        #expect(
            rig.handle(.addressHeld(isNew: true)) == [
                .announceAddress, .report(.address(isHeld: true)), .spawn(.command, Term(7)),
            ])
        rig.handle(.spawned(.command, process: 812))
        return rig
    }

    @Test(
        "a new floating address is renewed every second, and is announced repeatedly for five seconds"
    )
    func renewalsAndAnnouncements() {
        var rig = holder(until: 60_000)
        rig.advance(to: 6_500)
        #expect(
            rig.timeline.filter { $0.action == .announceAddress }.map(\.at)
                == [0, 50, 250, 1_000, 2_000, 3_000, 4_000, 4_900])
        #expect(
            rig.timeline.filter { $0.action == .holdAddress }.map(\.at)
                == [0, 1_000, 2_000, 3_000, 4_000, 5_000, 6_000])
        #expect(rig.handle(.addressHeld(isNew: true)).first == .announceAddress)
    }

    @Test("the floating address is announced every ten seconds for as long as it is held")
    func periodicAnnouncements() {
        var rig = holder(until: 40_000)
        rig.advance(to: 60_000)
        #expect(
            rig.timeline.filter { $0.action == .announceAddress && $0.at > 5_000 }.map(\.at)
                == [14_900, 24_900, 34_900])
    }

    @Test(
        "requests to renew the floating address early are served at most once every 50 ms"
    )
    func earlyRenewal() {
        var rig = holder(until: 300)
        rig.advance(to: 100)
        for _ in 1...3 { rig.handle(.addressNeedsRenewal) }
        rig.advance(to: 295)
        rig.handle(.addressNeedsRenewal)
        #expect(rig.timeline.filter { $0.action == .holdAddress }.map(\.at) == [0, 100, 150])
    }

    @Test(
        "the guard releases the floating address before it reports that the service has ended"
    )
    func releaseOrder() {
        var rig = holder(until: 300)
        #expect(rig.order(.stop(by: instant(100))) == [.terminateAll])
        rig.handle(.taskEnded(.command, .status(0)))
        let end = CommandEnd(.status(0), because: .ordered)
        #expect(rig.handle(.descendantsGone) == release + [.report(.ended(Term(7), end))])
    }

    @Test(
        "the floating address is released before the lease ends, even if the service has not exited"
    )
    func releaseBeforeLeaseEnd() {
        var rig = holder(until: 300)
        rig.advance(to: 400)
        #expect(rig.time(of: .releaseAddress) == 290)
    }

    @Test("the removal of many addresses begins earlier, but not before the stop signal")
    func releaseOfManyAddresses() {
        for (count, time) in [(1, 2_990), (401, 2_790), (2_000, 2_490)] as [(Int, UInt64)] {
            var rig = GuardRig(
                GuardPlan(holdsAddress: true, addressCount: count, electionTimeout: .seconds(3)))
            rig.order(.start(Term(7), leaseUntil: instant(3_000)))
            rig.handle(.addressHeld(isNew: true))
            rig.handle(.spawned(.command, process: 812))
            rig.advance(to: 3_000)
            #expect(rig.time(of: .releaseAddress) == time)
        }
    }

    @Test("a released floating address is neither renewed nor announced while the service stops")
    func releasedAddress() {
        var rig = holder(until: 3_000)
        #expect(rig.order(.releaseAddress) == release)
        rig.order(.stop(by: instant(2_000)))
        rig.order(.announceAddress)
        rig.handle(.addressNeedsRenewal)
        rig.advance(to: 3_000)
        #expect(rig.timeline.count { [.holdAddress, .announceAddress].contains($0.action) } == 2)
    }

    @Test("an order to announce the floating address repeats the initial burst of announcements")
    func announceOrder() {
        var rig = holder(until: 60_000)
        rig.advance(to: 7_000)
        rig.order(.announceAddress)
        rig.advance(to: 8_500)
        #expect(
            rig.timeline.filter { $0.action == .announceAddress && $0.at > 5_000 }.map(\.at)
                == [7_000, 7_050, 7_250, 8_000])
    }

    @Test("the service is not started if its floating address cannot be added")
    func addressRefused() {
        var rig = GuardRig(GuardPlan(holdsAddress: true))
        rig.order(.start(Term(7), leaseUntil: instant(300)))
        let end = CommandEnd(nil, because: .address, cause: "was not started: no eth0")
        #expect(
            rig.handle(.addressRefused("no eth0")) == release + [.report(.ended(Term(7), end))])
        #expect(
            GuardReport(line: GuardReport.ended(Term(7), end).line[...]) == .ended(Term(7), end))
    }

    @Test("a standby is promoted only after the floating address has been added")
    func standbyNeedsAddress() {
        var rig = GuardRig(GuardPlan(holdsAddress: true))
        rig.order(.standBy(run: 1))
        rig.handle(.spawned(.command, process: 812))
        #expect(rig.order(.lead(Term(7), leaseUntil: instant(300))) == [.holdAddress])
        #expect(
            rig.handle(.addressHeld(isNew: true)).last
                == .report(.started(Term(7), process: 812)))
    }

    @Test(
        "raftd kills a guard process that no longer renews the floating address, and releases the address"
    )
    func missedRenewal() {
        var supervisor = GuardSupervisor(GuardPlan(holdsAddress: true), at: .zero)
        let inputs: [GuardSupervisor.Input] = [
            .report(.ready), .order(.start(Term(7), leaseUntil: instant(60_000))),
            .report(.address(isHeld: true)), .report(.started(Term(7), process: 812)),
        ]
        for input in inputs { _ = supervisor.handle(input, at: .zero) }
        #expect(supervisor.deadline == instant(2_000))
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(2_000))
                == [.killGuard, .killLeftovers, .releaseAddress])
        #expect(
            supervisor.handle(.leftoversGone, at: instant(2_000)) == [.releaseAddress, .reportGone])
    }

    @Test("only the first confirmation of an unchanged floating address leads to an announcement")
    func unchangedAddress() {
        var rig = GuardRig(GuardPlan(service: .nothing, holdsAddress: true))
        let held = GuardAction.report(.address(isHeld: true))
        let started = GuardAction.report(.started(Term(7), process: 0))
        rig.order(.start(Term(7), leaseUntil: instant(60_000)))
        #expect(rig.handle(.addressHeld(isNew: false)) == [.announceAddress, held, started])
        rig.advance(to: 6_000)
        #expect(rig.handle(.addressHeld(isNew: false)) == [held])

        rig.order(.stop(by: instant(9_000)))
        let end = CommandEnd(.status(0), because: .ordered)
        #expect(rig.handle(.descendantsGone) == release + [.report(.ended(Term(7), end))])
    }

    @Test("a start that fails or comes too late gives the floating address back")
    func abortedStart() {
        let held: [GuardAction] = [.announceAddress, .report(.address(isHeld: true))]
        let tooLate = [GuardAction.report(.ended(Term(7), CommandEnd(nil, because: .lease)))]
        let cannotStart = [GuardAction.report(.cannotStart(Term(7), errno: 2))]
        let cases: [(addedAt: UInt64, actions: [GuardAction])] = [
            (239, held + [.spawn(.command, Term(7))] + release + cannotStart),
            (240, held + release + tooLate),
            (290, release + tooLate),
        ]
        for (addedAt, expected) in cases {
            var rig = GuardRig(GuardPlan(holdsAddress: true))
            rig.order(.start(Term(7), leaseUntil: instant(300)))
            rig.freeze(until: addedAt)
            var actions = rig.handle(.addressHeld(isNew: true))
            actions += rig.handle(.spawnFailed(.command, errno: 2))
            #expect(actions == expected && !rig.subject.isBusy, "\(addedAt) ms: \(actions)")
        }
    }

    @Test(
        "a lost floating address is released at once, and ends the run", arguments: [false, true])
    func lostAddress(isStopping: Bool) {
        var rig = holder(until: 60_000)
        if isStopping { rig.order(.stop(by: instant(50_000))) }
        rig.handle(.addressRefused("no eth0"))
        rig.advance(to: 250)
        #expect(
            rig.handle(.addressRefused("no eth0")) == release + (isStopping ? [] : [.terminateAll]))

        rig.handle(.taskEnded(.command, .status(0)))
        let end =
            isStopping
            ? CommandEnd(.status(0), because: .ordered)
            : CommandEnd(.status(0), because: .address, cause: "was ended: no eth0")
        #expect(rig.handle(.descendantsGone) == [.report(.ended(Term(7), end))])
    }
}
