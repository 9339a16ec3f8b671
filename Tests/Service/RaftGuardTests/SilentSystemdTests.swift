import Raft
import Testing

@testable import RaftGuard

@Suite("What the guard does while systemd does not answer")
struct SilentSystemdTests {
    private static let plan = GuardPlan(
        hasCleanup: true, plannedGrace: .seconds(86_400), service: .units)
    private static let silent = GuardAction.report(.systemd(isSilent: true))
    private static let answers = GuardAction.report(.systemd(isSilent: false))
    private static let cleanup = GuardAction.spawn(.cleanup, Term(7))

    private var rig = GuardRig(plan)

    init() { rig.order(.start(Term(7), leaseUntil: instant(600_000))) }

    enum Moment: CaseIterable { case starting, activating, running, stopping, killing }

    /// Brings the unit to a moment of its run, at which a request is unanswered.
    private mutating func reach(_ moment: Moment, isSpared: Bool = false) {
        guard moment != .starting else { return }
        reply(moment == .activating ? .changing : .active, isSpared: isSpared)
        switch moment {
        case .starting, .activating, .running: rig.handle(.unit(.changed))
        case .stopping: rig.order(.stop(by: instant(500_000)))
        case .killing: rig.order(.stop(by: instant(9_800)))
        }
    }

    private mutating func reply(_ state: UnitStatus.UnitRunState, isSpared: Bool = false) {
        var status = UnitStatus("app.service", state, hasJob: state == .changing)
        status.isSpared = isSpared
        rig.handle(.unit(.replied([status])))
    }

    /// Lets time pass without a reply from systemd, and answers each search for work.
    private mutating func staySilent(until end: UInt64, mayHaveWork: Bool) {
        while rig.now < end {
            let earlier = rig.timeline.count
            rig.advance(to: rig.now + 100)
            if rig.timeline[earlier...].contains(where: { $0.action == .unit(.searchForWork) }) {
                rig.handle(.unit(.searched(mayHaveWork: mayHaveWork)))
                rig.handle(.descendantsGone)
            }
        }
    }

    @Test("a run without work ends after 10 s of silence", arguments: Moment.allCases)
    mutating func endsWithoutWork(moment: Moment) {
        reach(moment)
        staySilent(until: 10_000, mayHaveWork: false)
        #expect(rig.time(of: Self.silent) == 10_000 && rig.time(of: Self.cleanup) == 10_000)
        let cause = "has no process, and systemd does not answer"
        let end =
            switch moment {
            case .starting, .activating, .running:
                CommandEnd(nil, because: .systemdSilent, cause: cause)
            case .stopping: CommandEnd(.status(0), because: .ordered)
            case .killing: CommandEnd.afterStopTimeout(.signal(9))
            }
        #expect(rig.handle(.taskEnded(.cleanup, .status(0))) == [.report(.ended(Term(7), end))])
    }

    @Test(
        "units that may have work, or are paused, wait for systemd",
        arguments: [Moment.starting, .activating, .running, .stopping], [false, true])
    mutating func waits(moment: Moment, isPaused: Bool) {
        rig.order(.pause(isPaused))
        reach(moment)
        staySilent(until: 60_000, mayHaveWork: !isPaused)
        #expect(rig.time(of: Self.silent) == 10_000)
        #expect(rig.time(of: .unit(.kill)) == nil && rig.time(of: Self.cleanup) == nil)
        #expect((rig.time(of: .unit(.shutGate)) != nil) == (moment == .stopping))
        reply(.active)
        #expect(rig.time(of: Self.answers) == 60_000)
    }

    @Test(
        "a reply begins the 10 s again, and a lost connection does not", arguments: [false, true])
    mutating func timeout(hasReply: Bool) {
        staySilent(until: 6_000, mayHaveWork: false)
        if hasReply { reach(.running) } else { rig.handle(.unit(.disconnected)) }
        staySilent(until: 17_000, mayHaveWork: false)
        #expect(rig.time(of: Self.cleanup) == (hasReply ? 16_000 : 10_000))
    }

    @Test("a unit without work stops counting as running at the first search")
    mutating func notRunning() {
        reach(.running)
        staySilent(until: 500, mayHaveWork: false)
        #expect(rig.timeline.last == .init(at: 500, action: .report(.activating(Term(7)))))
    }

    @Test("the kills go on after the run until systemd has stopped the unit, and spare the cleanup")
    mutating func keepsKilling() {
        staySilent(until: 11_000, mayHaveWork: false)
        let kills = rig.timeline.filter { $0.action == .unit(.kill) }.map(\.at)
        #expect(kills == Array(stride(from: 10_000, through: 11_000, by: 2)))
        reply(.changing)
        reply(.inactive)
        #expect(rig.time(of: Self.answers) == nil)
        #expect(rig.handle(.unit(.killed(isEmpty: true))) == [.unit(.finish), Self.answers])
    }

    @Test(
        "only a unit that a kill can end is reported as having survived it",
        arguments: [false, true])
    mutating func container(isSpared: Bool) {
        reach(.killing, isSpared: isSpared)
        staySilent(until: 15_000, mayHaveWork: true)
        #expect((rig.time(of: .report(.lingers(Term(7)))) == nil) == isSpared)
    }

    @Test(
        "raftd replaces a dead guard after 10 s of silence, and goes on killing",
        arguments: [false, true])
    func deadGuard(wasSilenceReported: Bool) {
        var supervisor = GuardSupervisor(Self.plan, at: .zero)
        _ = supervisor.handle(.report(.systemd(isSilent: wasSilenceReported)), at: .zero)
        var actions = supervisor.handle(.guardLost, at: .zero)
        let now = instant(wasSilenceReported ? 0 : 10_000)
        actions += supervisor.handle(.clockAdvanced, at: now)
        #expect(actions.contains(.report(.systemd(isSilent: true))))
        let search = GuardSupervisor.Input.unit(.searched(mayHaveWork: true))
        #expect(supervisor.handle(search, at: now) == [.report(.deactivating)])
        #expect(supervisor.handle(.leftoversGone, at: now) == [])
        #expect(supervisor.handle(.unit(.searched(mayHaveWork: false)), at: now) == [])
        #expect(supervisor.handle(.leftoversGone, at: now) == [.reportGone])
        #expect(supervisor.handle(.clockAdvanced, at: now) == [.start(cleaningUpAfter: nil)])
        #expect(supervisor.deadline == now + .milliseconds(2))

        _ = supervisor.handle(.unit(.replied([UnitStatus("app.service", .inactive)])), at: now)
        #expect(
            supervisor.handle(.unit(.killed(isEmpty: true)), at: now)
                == [.unit(.finish), .report(.systemd(isSilent: false))])
    }

    @Test("a lost main process is reported only after 10 s of silence, and does not end the run")
    mutating func lostMainProcess() {
        reach(.running)
        for end: UInt64 in [9_500, 10_000] {
            staySilent(until: end, mayHaveWork: true)
            rig.handle(.unit(.mainProcessEnded))
        }
        #expect(rig.time(of: .report(.mainProcessEnded)) == 10_000)
        #expect(rig.time(of: .unit(.kill)) == nil && rig.time(of: .unit(.shutGate)) == nil)
    }

    @Test(
        "the reports about systemd reach raftd unchanged",
        arguments: [
            GuardReport.systemd(isSilent: false), .systemd(isSilent: true), .mainProcessEnded,
        ])
    func line(report: GuardReport) {
        #expect(GuardReport(line: report.line[...]) == report)
    }
}
