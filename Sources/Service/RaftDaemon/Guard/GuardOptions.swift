internal import RaftPOSIX
internal import Raft
package import RaftGuard
package import RaftResources

/// The settings of the guard process, which runs the user's service while this peer holds the
/// leader's lease.
///
/// `raftd` takes these settings from its own command line, and passes them to the guard as
/// ``arguments``.
package struct GuardOptions: Hashable, Sendable {
    /// The service's executable and its arguments.
    ///
    /// The array is empty if the service is not a command.
    package var command: [String] = []

    /// The systemd units that run on the leader, as an alternative to a command.
    package var units: [InstalledUnit] = []

    /// The floating IP addresses that this machine has while it holds the leader's lease.
    package var addresses: [FloatingAddress] = []

    /// A shell command to run each time the service has ended.
    ///
    /// The value is `nil` if there is no cleanup.
    package var cleanup: String?

    /// A shell command that succeeds as long as the service is healthy.
    ///
    /// The value is `nil` if there is no health check.
    package var check: String?

    /// How often the health check runs, and how many failures are tolerated.
    package var checkPlan = HealthCheckPlan()

    /// How long the service's processes may take to exit before they are killed.
    package var grace = Duration.seconds(10)

    /// How long the service may take to exit during a planned stop, such as a hand-over.
    ///
    /// If it is `nil`, ``grace`` applies to planned stops too.
    package var plannedGrace: Duration?

    /// The signal that asks the service's command to exit.
    package var stopSignal = StopSignal.terminate

    /// Whether the stop signal goes only to the command's main process at first.
    ///
    /// The remaining processes then get the signal after the main process has exited.
    package var stopsMainFirst = false

    /// The shortest election timeout of the cluster.
    package var electionTimeout = Timing().electionTimeout.lowerBound

    /// The term for which the `--cleanup` command still has to run, or `nil` if there is none.
    ///
    /// This happens if the previous guard failed while it ran the service. The new guard then runs
    /// the cleanup before anything else.
    var pendingCleanupTerm: Term?

    /// The options for a peer without a service.
    ///
    /// The only job of its guard process is to notify the other peers when `raftd` dies.
    package static let defaults = GuardOptions()

    /// The part of these options that the guard's decision logic needs.
    ///
    /// The command lines are left out.
    package var plan: GuardPlan {
        var checkPlan = checkPlan
        checkPlan.runsAsRoot = ProcessID.isRoot
        return GuardPlan(
            hasCleanup: cleanup != nil, check: check == nil ? nil : checkPlan, stopGrace: grace,
            plannedGrace: plannedGrace, stopSignal: stopSignal, stopsMainFirst: stopsMainFirst,
            service: serviceKind,
            holdsAddress: !addresses.isEmpty, addressCount: addresses.count,
            electionTimeout: electionTimeout)
    }

    private var serviceKind: GuardPlan.ServiceKind {
        if !units.isEmpty { return .units }
        let hasOnlyAddresses = command.isEmpty && !addresses.isEmpty
        return hasOnlyAddresses ? .nothing : .command
    }

    /// Whether the leader has anything to run or hold: a command, a systemd unit or a floating
    /// address.
    package var hasService: Bool { !command.isEmpty || !units.isEmpty || !addresses.isEmpty }

    /// Returns a copy of `launch` that starts its process without the network capabilities of
    /// `raftd`.
    ///
    /// `raftd` has those capabilities only to manage floating addresses. So if there are no such
    /// addresses, nothing is dropped.
    func droppingNetworkRights(_ launch: LaunchConfiguration) -> LaunchConfiguration {
        var launch = launch
        launch.dropsNetworkRights = !addresses.isEmpty
        return launch
    }
}

extension GuardOptions {
    /// Creates the guard's options from the service flags of `raftd`.
    ///
    /// The ``units`` stay empty, because the caller first has to look them up in systemd.
    package init(_ service: ServiceOptions) {
        self.init(
            command: service.command, addresses: service.addresses, cleanup: service.cleanup,
            check: service.check, checkPlan: service.checkPlan, grace: service.grace,
            plannedGrace: service.plannedGrace, stopSignal: service.stopSignal,
            stopsMainFirst: service.stopsMainFirst)
    }
}

extension GuardOptions {
    /// The outcome of the `--cleanup` command that `raftd` runs when it starts.
    enum CleanupOutcome: Hashable {
        case done
        case failed(String)
        /// The peer was asked to stop while the cleanup was running.
        case stopped

        var problem: String? { if case .failed(let problem) = self { problem } else { nil } }
    }

    /// The time limit for the `--cleanup` command at the start of `raftd`.
    ///
    /// The peer cannot join the cluster while that command runs.
    private static let startupCleanupTimeout = Duration.seconds(10)

    /// Runs the `--cleanup` command, if there is one, when `raftd` starts.
    ///
    /// An earlier run of `raftd` may have ended without cleaning up.
    func runStartupCleanup(
        in environment: Environment, interruptedBy signals: borrowing SignalPipe
    ) -> CleanupOutcome {
        guard let cleanup else { return .done }
        let deadline = Instant.now + Self.startupCleanupTimeout
        do throws(SystemError) {
            var child = try ChildProcess(
                droppingNetworkRights(
                    .forShellCommand(cleanup, environment: environment, adoptingOrphans: true)))
            while Instant.now < deadline, !signals.hasStopSignal() {
                if let exit = try child.reap() {
                    return exit == .status(0) ? .done : .failed("\(ProcessEnd(exit))")
                }
                Poll.sleep(for: .milliseconds(1))
            }
            child.id.killTree()
            return signals.hasStopSignal() ? .stopped : .failed("took too long")
        } catch {
            return .failed("could not be run: \(error.number)")
        }
    }
}

/// Encodes and decodes the command line of the guard process, which is private to `raftd` and its
/// guard.
extension GuardOptions {
    /// The first argument of a guard's command line, which tells the `raftd` executable to act as a
    /// guard.
    private static let flag = "--guard"

    /// The command-line arguments that make the `raftd` executable act as a guard with these
    /// options.
    package var arguments: [String] {
        let durations = [grace, checkPlan.interval, checkPlan.timeout, checkPlan.startupGrace]
        return [Self.flag] + durations.map { "\($0.microseconds)" } + ["\(checkPlan.failures)"]
            + [pendingCleanupTerm.map { "after \($0)" } ?? "-"]
            + [cleanup.map { "cleanup \($0)" } ?? "-", check.map { "check \($0)" } ?? "-"]
            + ["\(stopSignal)", stopsMainFirst ? "main-first" : "-"]
            + [addresses.map(\.description).joined(separator: " ")]
            + [units.map { "\($0.name) \($0.controlGroup)" }.joined(separator: "\n")]
            + ["\(electionTimeout.microseconds)", plannedGrace.map { "\($0.microseconds)" } ?? "-"]
            + command
    }

    /// Parses the command line of a guard process.
    ///
    /// The result is `nil` if the arguments are not in the format of ``arguments``.
    init?(_ arguments: [String]) {
        guard arguments.count >= 15, arguments[0] == Self.flag else { return nil }
        let durations = arguments[1...4].compactMap { Int64($0).map { Duration.microseconds($0) } }
        guard durations.count == 4, let failures = UInt32(arguments[5]),
            let stopSignal = StopSignal(arguments[9]), let timeout = Int64(arguments[13])
        else { return nil }
        self.init(
            command: Array(arguments[15...]),
            cleanup: Self.value(afterPrefix: "cleanup ", in: arguments[7]),
            check: Self.value(afterPrefix: "check ", in: arguments[8]),
            checkPlan: HealthCheckPlan(
                interval: durations[1], timeout: durations[2], failures: failures,
                startupGrace: durations[3]),
            grace: durations[0], stopSignal: stopSignal,
            stopsMainFirst: arguments[10] == "main-first")
        plannedGrace = Int64(arguments[14]).map { .microseconds($0) }
        electionTimeout = .microseconds(timeout)
        addresses = arguments[11].split(separator: " ").compactMap { FloatingAddress(String($0)) }
        units = arguments[12].split(separator: "\n").compactMap { line in
            let name = line.prefix { $0 != " " }
            let group = String(line.dropFirst(name.count + 1))
            return UnitName(String(name)).map { InstalledUnit($0, controlGroup: group) }
        }
        let lostTerm = Self.value(afterPrefix: "after ", in: arguments[6]).flatMap { UInt64($0) }
        self.pendingCleanupTerm = lostTerm.map { Term($0) }
    }

    private static func value(afterPrefix name: String, in argument: String) -> String? {
        argument.hasPrefix(name) ? String(argument.dropFirst(name.count)) : nil
    }
}
