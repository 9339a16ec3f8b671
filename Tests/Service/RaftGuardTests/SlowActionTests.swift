import Raft
import Testing

@testable import RaftGuard

/// The drivers hand back the result of an action before they read any other input.
///
/// If a late result made the next attempt due, they would never again read an order or a reply from
/// systemd.
@Suite("The result of a slow action does not start that action again")
struct SlowActionTests {
    /// A repeated action of the guard, and its result.
    enum Repetition: CaseIterable {
        case unitKill, unitInspection, addressRenewal, suspensionCheck

        var action: GuardAction {
            switch self {
            case .unitKill: .unit(.kill)
            case .unitInspection: .unit(.inspectControlGroups)
            case .addressRenewal: .holdAddress
            case .suspensionCheck: .findSuspendedProcess
            }
        }

        var result: GuardInput {
            switch self {
            case .unitKill: .unit(.killed(isEmpty: true))
            case .unitInspection: .unit(.changed)
            case .addressRenewal: .addressHeld(isNew: false)
            case .suspensionCheck: .suspensionChecked(suspendedProcess: nil)
            }
        }
    }

    private static var activeUnit: GuardInput {
        var status = UnitStatus("app.service", .active)
        status.needsInspection = true
        return .unit(.replied([status]))
    }

    /// Returns a guard that has just begun the action.
    private func rig(performing repetition: Repetition) -> GuardRig {
        var rig: GuardRig
        switch repetition {
        case .unitKill, .unitInspection:
            rig = GuardRig(GuardPlan(service: .units))
            rig.order(.start(Term(7), leaseUntil: instant(60_000)))
            rig.handle(Self.activeUnit)
            if repetition == .unitKill { rig.order(.stop(by: .zero)) }
        case .addressRenewal:
            rig = GuardRig(GuardPlan(holdsAddress: true))
            rig.order(.start(Term(7), leaseUntil: instant(60_000)))
        case .suspensionCheck:
            rig = GuardRig()
            rig.startService(leaseUntil: 60_000)
        }
        while rig.time(of: repetition.action) == nil, rig.now < 2_000 {
            rig.freeze(until: rig.now + 1)
            rig.handle(.clockAdvanced)
        }
        return rig
    }

    @Test(
        "the guard returns to its other inputs, and repeats the action later",
        arguments: Repetition.allCases, [3, 100, 1_500] as [UInt64])
    func guardProcess(_ repetition: Repetition, milliseconds: UInt64) {
        var rig = rig(performing: repetition)
        #expect(rig.time(of: repetition.action) == rig.now)
        let end = rig.now + milliseconds
        rig.freeze(until: end)
        #expect(!rig.handle(repetition.result).contains(repetition.action))
        if repetition == .unitInspection { rig.handle(Self.activeUnit) }
        rig.freeze(until: end + 1_000)
        rig.handle(.clockAdvanced)
        #expect(rig.timeline.contains { $0.action == repetition.action && $0.at > end })
    }

    @Test("raftd pauses between its kills of a dead guard's unit, and so sees the unit's end")
    func supervisor() {
        var supervisor = GuardSupervisor(GuardPlan(service: .units), at: .zero)
        let killed = GuardSupervisor.Input.unit(.killed(isEmpty: true))
        #expect(supervisor.handle(.guardLost, at: .zero).contains(.unit(.kill)))
        #expect(supervisor.handle(killed, at: instant(30)) == [])
        #expect(supervisor.handle(.clockAdvanced, at: instant(32)).contains(.unit(.kill)))
        #expect(supervisor.handle(killed, at: instant(62)) == [])
        let stopped = UnitEvent.replied([UnitStatus("app.service", .inactive)])
        #expect(supervisor.handle(.unit(stopped), at: instant(62)) == [.unit(.kill)])
        #expect(supervisor.handle(killed, at: instant(92)).first == .killLeftovers)
    }
}
