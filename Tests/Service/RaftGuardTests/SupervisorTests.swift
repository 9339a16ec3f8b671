import Raft
import Testing

@testable import RaftGuard

@Suite("How raftd supervises its guard process")
struct SupervisorTests {
    private let start = GuardOrder.start(Term(7), leaseUntil: instant(300))
    private let will = GuardOrder.lastWill(
        LastWill([
            .init(to: [49], after: [.zero], alternatives: [.init([7], requiresServiceEnd: false)])
        ]))

    private typealias Input = GuardSupervisor.Input

    private let next = GuardSupervisor.Action.start(cleaningUpAfter: nil)

    /// Returns a supervisor whose guard reported ready at 1 ms, and then received these orders.
    private func supervisor(
        _ orders: GuardOrder..., hasCleanup: Bool = false
    ) -> GuardSupervisor {
        var supervisor = GuardSupervisor(GuardPlan(hasCleanup: hasCleanup), at: instant(0))
        #expect(supervisor.handle(.report(.ready), at: instant(1)) == [])
        for order in orders {
            #expect(supervisor.handle(.order(order), at: instant(1)) == [.sendOrder(order)])
        }
        return supervisor
    }

    @Test(
        "a guard that dies is reported and replaced, and the new guard receives the last will first"
    )
    func replaced() {
        var supervisor = supervisor(start, will)
        #expect(supervisor.handle(.guardLost, at: instant(5)) == [.killGuard, .killLeftovers])
        #expect(supervisor.handle(.leftoversGone, at: instant(5)) == [.reportGone])
        #expect(supervisor.deadline == instant(5))
        #expect(supervisor.handle(.clockAdvanced, at: instant(5)) == [next, .sendOrder(will)])
        #expect(supervisor.handle(.report(.ready), at: instant(6)) == [])
        #expect(supervisor.deadline == nil)
    }

    @Test("a last will that is written while there is no guard is sent to the next guard")
    func willBetweenGuards() {
        var supervisor = supervisor(start)
        _ = supervisor.handle(.guardLost, at: instant(5))
        #expect(supervisor.handle(.order(will), at: instant(5)) == [])
        _ = supervisor.handle(.leftoversGone, at: instant(5))
        #expect(supervisor.handle(.clockAdvanced, at: instant(5)) == [next, .sendOrder(will)])
    }

    @Test("a replacement guard runs the cleanup only if the previous guard had not finished it")
    func cleansUp() {
        func next(_ reports: GuardReport...) -> [GuardSupervisor.Action] {
            var supervisor = supervisor(start, hasCleanup: true)
            for report in reports { _ = supervisor.handle(.report(report), at: instant(2)) }
            _ = supervisor.handle(.guardLost, at: instant(5))
            _ = supervisor.handle(.leftoversGone, at: instant(5))
            return supervisor.handle(.clockAdvanced, at: instant(5))
        }
        let cleaning = GuardSupervisor.Action.start(cleaningUpAfter: Term(7))
        let end = CommandEnd(.status(0), because: .itself)
        #expect(next() == [cleaning])
        #expect(next(.started(Term(7), process: 8), .cleaning(Term(7))) == [cleaning])
        #expect(next(.started(Term(7), process: 8), .ended(Term(7), end)) == [self.next])
        #expect(next(.cannotStart(Term(7), errno: 2)) == [self.next])
        #expect(next(.ready) == [self.next], "another guard has done it")
    }

    @Test("a replacement guard gets 5 s to become ready, and 10 s more if it has to clean up first")
    func slowCleanup() {
        for (hasCleanup, limit): (Bool, UInt64) in [(false, 5_005), (true, 15_005)] {
            var supervisor = supervisor(start, hasCleanup: hasCleanup)
            for input in [.guardLost, .leftoversGone, .clockAdvanced] as [Input] {
                _ = supervisor.handle(input, at: instant(5))
            }
            #expect(supervisor.handle(.clockAdvanced, at: instant(limit - 1)) == [])
            #expect(supervisor.handle(.clockAdvanced, at: instant(limit)).first == .killGuard)
        }
    }

    @Test("shutdown waits up to two seconds for a replacement guard's cleanup")
    func cleansUpOnTheWayOut() {
        var supervisor = supervisor(start, hasCleanup: true)
        _ = supervisor.handle(.guardLost, at: instant(5))
        _ = supervisor.handle(.shutDown(leaseUntil: instant(300)), at: instant(5))
        #expect(
            supervisor.handle(.leftoversGone, at: instant(6))
                == [.start(cleaningUpAfter: Term(7)), .sendOrder(.quit)])
        #expect(!supervisor.hasShutDown)
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(2_006)) == [.killGuard, .killLeftovers])
        #expect(supervisor.handle(.leftoversGone, at: instant(2_007)) == [])
        #expect(supervisor.hasShutDown)
    }

    @Test("shutdown does not wait for the cleanup if no guard can be started")
    func cannotCleanUpOnTheWayOut() {
        var supervisor = supervisor(start, hasCleanup: true)
        _ = supervisor.handle(.guardLost, at: instant(5))
        _ = supervisor.handle(.shutDown(leaseUntil: instant(300)), at: instant(5))
        _ = supervisor.handle(.leftoversGone, at: instant(6))
        _ = supervisor.handle(.cannotStart("clone: no room"), at: instant(6))
        #expect(supervisor.hasShutDown)
    }

    @Test("a replacement guard that dies within a second is not replaced at once")
    func diesAgain() {
        var supervisor = supervisor()
        for time: UInt64 in [5, 6] {
            _ = supervisor.handle(.guardLost, at: instant(time))
            _ = supervisor.handle(.leftoversGone, at: instant(time))
            #expect(supervisor.deadline == instant(time == 5 ? 5 : 1_005))
            _ = supervisor.handle(.clockAdvanced, at: instant(5))
        }
    }

    @Test(
        "raftd keeps killing the orphans of a dead guard process, and starts no new guard meanwhile"
    )
    func clearing() {
        var supervisor = supervisor(start)
        #expect(supervisor.handle(.guardLost, at: instant(0)) == [.killGuard, .killLeftovers])
        for time: UInt64 in [1, 2, 4, 8, 16, 32, 64, 128, 228, 328] {
            #expect(supervisor.deadline == instant(time))
            #expect(supervisor.handle(.clockAdvanced, at: instant(time)) == [.killLeftovers])
        }
    }

    @Test("orphans that survive their kill for a second no longer hold up a hand-over")
    func lingeringOrphans() {
        var supervisor = supervisor(start)
        _ = supervisor.handle(.guardLost, at: instant(0))
        let actions = [900, 1_000, 1_100].map { supervisor.handle(.clockAdvanced, at: instant($0)) }
        let report = GuardSupervisor.Action.report(.lingers(Term(7)))
        #expect(actions == [[.killLeftovers], [.killLeftovers, report], [.killLeftovers]])
    }

    @Test("a start order that races with a guard's death is not passed to the next guard")
    func crossing() {
        var supervisor = supervisor(start)
        _ = supervisor.handle(.guardLost, at: instant(5))
        #expect(supervisor.handle(.order(start), at: instant(5)) == [])
        _ = supervisor.handle(.leftoversGone, at: instant(5))
        #expect(supervisor.handle(.order(start), at: instant(5)) == [])
        #expect(supervisor.handle(.clockAdvanced, at: instant(5)) == [next])
        #expect(supervisor.handle(.order(start), at: instant(5)) == [])
        _ = supervisor.handle(.report(.ready), at: instant(6))
        #expect(supervisor.handle(.order(start), at: instant(6)) == [.sendOrder(start)])
    }

    @Test("a guard that hangs during a cleanup retry receives no start order, and is killed")
    func standsStillInRepeat() {
        var supervisor = supervisor(.cleanUp(after: Term(6)), hasCleanup: true)
        #expect(supervisor.handle(.order(start), at: instant(2)) == [])
        #expect(supervisor.deadline == instant(10_101))
        #expect(supervisor.handle(.clockAdvanced, at: instant(10_101)) == [.killCommand])
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(10_601)) == [.killGuard, .killLeftovers])
    }

    @Test(
        "if the guard hangs, raftd kills the service before the lease ends, and kills the guard 500 ms later"
    )
    func standsStill() {
        var supervisor = supervisor(start)
        #expect(supervisor.handle(.clockAdvanced, at: instant(295)) == [.killCommand])
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(795)) == [.killGuard, .killLeftovers])
    }

    @Test("a failed guard start is retried every second and reported once per reason")
    func cannotStart() {
        var supervisor = supervisor()
        _ = supervisor.handle(.guardLost, at: instant(0))
        _ = supervisor.handle(.leftoversGone, at: instant(0))
        let reasons = ["clone: again", "clone: again", "clone: memory"]
        let expectedActions: [[GuardSupervisor.Action]] = [
            [.reportStartFailure("clone: again")], [], [.reportStartFailure("clone: memory")],
        ]
        for (second, (reason, expected)) in zip(reasons, expectedActions).enumerated() {
            let now = instant(UInt64(second) * 1_000)
            #expect(supervisor.deadline == now)
            #expect(supervisor.handle(.clockAdvanced, at: now) == [next])
            #expect(supervisor.handle(.cannotStart(reason), at: now) == expected)
        }
        // A successful start resets the reported reason.
        for input in [.clockAdvanced, .report(.ready), .guardLost, .leftoversGone] as [Input] {
            _ = supervisor.handle(input, at: instant(3_000))
        }
        #expect(supervisor.handle(.clockAdvanced, at: instant(4_000)) == [next])
        #expect(
            supervisor.handle(.cannotStart("clone: memory"), at: instant(4_000))
                == [.reportStartFailure("clone: memory")])
    }

    @Test("at shutdown, raftd orders the guard to quit and waits for it to exit")
    func quits() {
        var supervisor = supervisor()
        #expect(
            supervisor.handle(.shutDown(leaseUntil: instant(0)), at: instant(10)) == [
                .sendOrder(.quit)
            ])
        #expect(!supervisor.hasShutDown)
        #expect(supervisor.handle(.guardLost, at: instant(12)) == [.killGuard, .killLeftovers])
        #expect(supervisor.handle(.leftoversGone, at: instant(12)) == [])
        #expect(supervisor.hasShutDown)
        #expect(supervisor.deadline == nil)
    }

    @Test(
        "at shutdown, raftd kills an unresponsive guard process 2 s after the lease ends"
    )
    func doesNotQuit() {
        var supervisor = supervisor()
        _ = supervisor.handle(.shutDown(leaseUntil: instant(300)), at: instant(10))
        #expect(supervisor.handle(.clockAdvanced, at: instant(2_299)) == [])
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(2_300)) == [.killGuard, .killLeftovers])
        #expect(supervisor.handle(.clockAdvanced, at: instant(3_299)) == [.killLeftovers])
        #expect(!supervisor.hasShutDown)
        #expect(supervisor.handle(.clockAdvanced, at: instant(3_300)) == [])
        #expect(supervisor.hasShutDown)
    }

    @Test("shutdown finishes at once if no guard is running")
    func leavesAlone() {
        var supervisor = supervisor()
        _ = supervisor.handle(.guardLost, at: instant(0))
        _ = supervisor.handle(.leftoversGone, at: instant(0))
        #expect(supervisor.handle(.shutDown(leaseUntil: instant(300)), at: instant(1)) == [])
        #expect(supervisor.hasShutDown)
    }

    @Test("a standby is ordered only from an idle guard, and a cleanup also during a standby")
    func acceptedOrders() {
        let standBy = GuardOrder.standBy(run: 1)
        let cleanUp = GuardOrder.cleanUp(after: Term(6))
        let cases: [(earlier: GuardOrder, GuardOrder, isSent: Bool)] = [
            (will, standBy, true), (standBy, standBy, false), (start, standBy, false),
            (will, cleanUp, true), (standBy, cleanUp, true), (start, cleanUp, false),
        ]
        for (earlier, order, isSent) in cases {
            var supervisor = supervisor(earlier)
            let expected: [GuardSupervisor.Action] = isSent ? [.sendOrder(order)] : []
            #expect(supervisor.handle(.order(order), at: instant(2)) == expected)
        }
    }

    @Test(
        "a dead guard's standby needs a cleanup only if it was promoted", arguments: [false, true])
    func standbyOfDeadGuard(isPromoted: Bool) {
        var supervisor = supervisor(start, hasCleanup: true)
        var inputs: [Input] = [.report(.cannotStart(Term(7), errno: 2)), .order(.standBy(run: 1))]
        if isPromoted { inputs.append(.order(.lead(Term(8), leaseUntil: instant(300)))) }
        for input in inputs + [.guardLost] { _ = supervisor.handle(input, at: instant(5)) }
        #expect(supervisor.handle(.guardLost, at: instant(5)) == [])

        let now = instant(1_005)
        let lingers = GuardReport.lingers(isPromoted ? Term(8) : .zero)
        #expect(supervisor.handle(.clockAdvanced, at: now) == [.killLeftovers, .report(lingers)])
        _ = supervisor.handle(.leftoversGone, at: now)
        #expect(
            supervisor.handle(.clockAdvanced, at: now)
                == [.start(cleaningUpAfter: isPromoted ? Term(8) : nil)])
    }

    @Test("shutdown waits one second for the processes of a dead guard")
    func leftoversAtShutdown() {
        var supervisor = supervisor(start)
        _ = supervisor.handle(.guardLost, at: instant(5))
        _ = supervisor.handle(.shutDown(leaseUntil: instant(300)), at: instant(10))
        for time: UInt64 in [1_009, 1_010] {
            _ = supervisor.handle(.clockAdvanced, at: instant(time))
            #expect(supervisor.hasShutDown == (time == 1_010))
        }
    }

    @Test("raftd kills the units of a hung guard, and then waits for a unit's ExecStop=")
    func unitsOfHungGuard() {
        var spared = UnitStatus("app.service", .changing)
        spared.isSpared = true
        let stop = GuardSupervisor.Action.unit(.sendRequest(.stop(resets: true)))
        let query = GuardSupervisor.Action.unit(.sendRequest(.queryStopProgress(resets: true)))
        let steps: [(at: UInt64, Input, [GuardSupervisor.Action])] = [
            (0, .report(.ready), []),
            (0, .order(start), [.sendOrder(start)]),
            (295, .clockAdvanced, [.killCommand, .unit(.kill)]),
            (795, .clockAdvanced, [.killGuard, .unit(.kill), .killLeftovers, stop]),
            (795, .unit(.replied([spared])), [.report(.deactivating)]),
            (795, .unit(.changed), [query]),
            (795, .unit(.replied([spared])), []),
            (2_000, .clockAdvanced, [.killLeftovers, .unit(.kill), query]),
        ]
        var supervisor = GuardSupervisor(GuardPlan(service: .units), at: .zero)
        for (time, input, expected) in steps {
            #expect(supervisor.handle(input, at: instant(time)) == expected, "\(input)")
        }
    }

    @Test("a silence of systemd is not inherited from a guard that never reported it")
    func silenceOfEarlierGuard() {
        var supervisor = GuardSupervisor(GuardPlan(service: .units), at: .zero)
        let inputs: [Input] = [
            .report(.systemd(isSilent: true)), .guardLost,
            .unit(.replied([UnitStatus("app.service", .inactive)])), .unit(.killed(isEmpty: true)),
            .leftoversGone, .clockAdvanced,
        ]
        for input in inputs { _ = supervisor.handle(input, at: .zero) }
        #expect(
            supervisor.handle(.guardLost, at: .zero) == [
                .killGuard, .unit(.kill), .killLeftovers, .unit(.sendRequest(.stop(resets: true))),
            ])
    }
}
