internal import Raft
internal import RaftGuard
internal import RaftService

/// A way in which the service misbehaves every time that it is started on a particular machine.
enum ServiceDefect: Hashable {
    case lacksProgram, failsCheck, hangsCheck

    /// The service exits by itself, and may pass its health check until then.
    case exits(status: UInt32, after: Duration, passesCheck: Bool)

    /// The service works for this long after each start, and then answers no health check.
    case hangs(after: Duration)

    /// The service works, but fails its health check for this long after each start.
    case warmsUp(Duration)

    /// The service works, but its unit takes this long to become active, as with `Type=notify`.
    case activatesSlowly(Duration)

    /// Whether a health check that this defect fails runs into its timeout.
    var blocksCheck: Bool {
        switch self {
        case .hangsCheck, .hangs: true
        case .lacksProgram, .failsCheck, .exits, .warmsUp, .activatesSlowly: false
        }
    }
}

/// The settings `Restart=` and `RestartSec=` of the service's systemd unit.
struct UnitRestartSettings: Hashable, Sendable {
    enum Policy: Hashable, Sendable { case no, onFailure, always }

    var policy = Policy.always
    var delay = Duration.zero

    func restarts(after exit: ProcessEnd) -> Bool {
        switch policy {
        case .no: false
        case .onFailure: exit != .status(0)
        case .always: true
        }
    }
}

extension Settings {
    /// A line for the trace with the settings that decide how the peers react to a defect.
    var serviceDescription: String {
        guard let command else { return "has no service" }
        let parts = [
            "--on-exit \(command.exitPolicy)",
            command.plan.check.map { "--check-grace \($0.startupGrace.milliseconds)ms" },
            command.plan.check.map { "--check-interval \($0.interval.milliseconds)ms" },
            checksMachines ? "--check-on all" : nil, isStandby ? "--standby" : nil,
            preempts ? "preempt" : nil,
            command.plan.service == .units
                ? "Restart=\(unitRestart.policy) RestartSec=\(unitRestart.delay.milliseconds)ms"
                : nil,
        ]
        return "has a service with " + parts.compactMap(\.self).joined(separator: ", ")
    }

    /// Returns a defect that ends the service or makes it fail its health check.
    func randomDefect(using generator: inout SeededGenerator) -> ServiceDefect {
        let hasCheck = command?.plan.check != nil
        if checksMachines || hasCheck && generator.oneIn(2) {
            return generator.pick([.failsCheck, .hangsCheck])
        }
        if generator.oneIn(5) { return .lacksProgram }
        let lifetime = Duration.milliseconds(generator.pick([1, 10, 1_500, 3_000, 12_000, 25_000]))
        // The first health check runs after one second.
        return .exits(
            status: generator.pick([0, 1]), after: lifetime,
            passesCheck: hasCheck && lifetime > .seconds(1) && generator.oneIn(2))
    }

    /// Returns a slow start that the cluster must tolerate, or `nil` for an ordinary start.
    func randomSlowStart(using generator: inout SeededGenerator) -> ServiceDefect? {
        guard let plan = command?.plan, !checksMachines, generator.oneIn(2) else { return nil }
        if plan.service == .units, generator.oneIn(2) {
            return .activatesSlowly(.seconds(generator.pick([3, 8, 35])))
        }
        return plan.check.map { .warmsUp($0.startupGrace * 9 / 10) }
    }

    /// Returns whether the service does its job on a machine with this defect.
    func serviceWorks(despite defect: ServiceDefect?) -> Bool {
        switch defect {
        case nil, .warmsUp, .activatesSlowly: true
        case .lacksProgram, .failsCheck, .hangsCheck, .hangs: false
        // The manual calls three restarts within a minute a crash loop, whatever the exit status.
        case .exits(let status, let lifetime, let passesCheck):
            isPeriodicExit(status: status, hasPassedCheck: passesCheck)
                && lifetime + unitRestart.delay > .seconds(30)
        }
    }

    /// Returns whether an exit is that of a periodic worker, which has finished its work and which
    /// systemd starts again.
    func isPeriodicExit(status: UInt32, hasPassedCheck: Bool) -> Bool {
        guard let plan = command?.plan, plan.service == .units else { return false }
        return status == 0 && unitRestart.policy == .always && (plan.check == nil || hasPassedCheck)
    }
}
