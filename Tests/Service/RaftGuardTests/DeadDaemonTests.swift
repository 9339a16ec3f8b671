import Raft
import Testing

@testable import RaftGuard

@Suite("When an active unit without processes counts as a dead daemon")
struct DeadDaemonTests {
    private enum Verdict { case alive, suspected, dead }
    private enum Observation { case daemon, helper, empty, reloading, stopped }

    @Test("a daemon is dead once its control group has been empty for 200 ms without interruption")
    func confirmation() {
        let cases: [[(at: UInt64, Observation, Verdict)]] = [
            [(199, .empty, .suspected), (200, .empty, .dead), (300, .helper, .alive)],
            [(100, .daemon, .alive), (200, .empty, .suspected), (400, .empty, .dead)],
            [(100, .reloading, .alive), (200, .empty, .suspected)],
            [(100, .stopped, .alive), (200, .empty, .suspected)],
        ]
        for steps in cases {
            var detector = DeadDaemonDetector()
            for (time, observation, expected) in [(0, .daemon, .alive), (0, .empty, .suspected)]
                + steps
            {
                var status = UnitStatus(
                    "app.service", observation == .stopped ? .inactive : .active)
                status.isForking = true
                status.hasJob = observation == .reloading
                status.processes =
                    switch observation {
                    case .daemon: .daemon
                    case .helper: .other
                    case .empty, .reloading, .stopped: .empty
                    }
                detector.update(with: status, hasHealthCheck: false, at: instant(time))
                let verdict: Verdict =
                    detector.needsConfirmation ? .suspected : detector.isDaemonDead ? .dead : .alive
                #expect(verdict == expected, "at \(time) ms of \(steps)")
            }
        }
    }

    @Test("the kind of unit decides how long a process must have run to count as the service")
    func lifetime() {
        typealias Case = (isForking: Bool, hasCheck: Bool, main: UInt32, exit: UInt32, UInt64)
        let cases: [Case] = [
            (true, false, 0, 0, 4_000), (true, true, 812, 0, 10_000), (false, false, 0, 0, 10_000),
            (false, false, 812, 0, 60_000), (false, false, 812, 1, 10_000),
        ]
        for (isForking, hasCheck, main, exit, minimum) in cases {
            for lifetime in [minimum - 1, minimum] {
                var detector = DeadDaemonDetector()
                var status = UnitStatus("app.service", .active)
                status.isForking = isForking
                status.exit = .status(exit)
                for time in [0, 1_000, lifetime] {
                    status.process = time == 0 ? main : 0
                    status.processes = time == lifetime ? .empty : .other
                    detector.update(with: status, hasHealthCheck: hasCheck, at: instant(time))
                }
                #expect(detector.needsConfirmation == (lifetime == minimum), "\(status)")
            }
        }
    }
}
