internal import RaftPOSIX
internal import Raft
package import RaftGuard
package import RaftResources

/// The guard's duties, which `raftd` gets from its own command line and passes on.
package struct GuardOptions: Hashable, Sendable {
    /// The program that runs under the lease, and its arguments; empty for none.
    package var command: [String] = []

    /// The units that run under the lease in place of a command.
    package var units: [InstalledUnit] = []

    /// The addresses that this machine has under the lease.
    package var addresses: [FloatingAddress] = []

    /// A shell command to run after each end of the command.
    package var cleanup: String?

    /// A shell command that succeeds as long as the command is healthy; `nil` for no check.
    package var check: String?

    /// When the check is run, and how often it may fail.
    package var checkPlan = CheckPlan()

    /// How long the command and its descendants may take to end before they are killed.
    package var grace = Duration.seconds(10)

    /// The same for a planned stop; `nil` if it is no longer.
    package var plannedGrace: Duration?

    /// The signal that asks the command to end.
    package var stopSignal = StopSignal.terminate

    /// Whether only the main process gets the stop signal at first, and the others after its end.
    package var stopsMainFirst = false

    /// The shortest election timeout of the cluster.
    package var electionTimeout = Timing().electionTimeout.lowerBound

    /// The term of a lost guard's command, if this guard has to clean up after that first.
    var lostTerm: Term?

    /// No command: the guard only announces the daemon's death.
    package static let defaults = GuardOptions()

    /// The same duties for the guard as a value, which does not need the text of the commands.
    package var plan: GuardPlan {
        GuardPlan(
            hasCleanup: cleanup != nil, check: check == nil ? nil : checkPlan, grace: grace,
            plannedGrace: plannedGrace, stopSignal: stopSignal, stopsMainFirst: stopsMainFirst,
            service: service,
            holdsAddress: !addresses.isEmpty, electionTimeout: electionTimeout)
    }

    private var service: GuardPlan.Service {
        !units.isEmpty ? .units : command.isEmpty && !addresses.isEmpty ? .nothing : .command
    }

    /// Whether anything runs or is held under the lease.
    package var hasService: Bool { !command.isEmpty || !units.isEmpty || !addresses.isEmpty }

    /// The launch without the rights that only the addresses need.
    func confined(_ launch: Launch) -> Launch {
        var launch = launch
        launch.dropsNetworkRights = !addresses.isEmpty
        return launch
    }
}

extension GuardOptions {
    /// The duties that the flags describe; the units have to be found first.
    package init(_ service: ServiceOptions) {
        self.init(
            command: service.command, addresses: service.addresses, cleanup: service.cleanup,
            check: service.check, checkPlan: service.checkPlan, grace: service.grace,
            plannedGrace: service.plannedGrace, stopSignal: service.stopSignal,
            stopsMainFirst: service.stopsMainFirst)
    }
}

extension GuardOptions {
    /// The outcome of the clean-up at the start of `raftd`.
    enum CleanupOutcome: Hashable {
        case done
        case failed(String)
        /// The peer was asked to stop meanwhile.
        case stopped

        var problem: String? { if case .failed(let problem) = self { problem } else { nil } }
    }

    /// The most time for the clean-up at the start of `raftd`, which delays the peer.
    private static let limit = Duration.seconds(10)

    /// Runs the clean-up, if there is one: an earlier run may have ended without it.
    func cleanUp(
        in environment: Environment, until signals: borrowing SignalPipe
    ) -> CleanupOutcome {
        guard let cleanup else { return .done }
        let end = Instant.now + Self.limit
        do throws(SystemError) {
            var child = try ChildProcess(
                confined(.shell(cleanup, environment: environment, adoptingOrphans: true)))
            while Instant.now < end, !signals.asksToStop() {
                if let exit = try child.reap() {
                    return exit == .status(0) ? .done : .failed("\(ProcessEnd(exit))")
                }
                Poll.pause(for: .milliseconds(1))
            }
            child.id.killTree()
            return signals.asksToStop() ? .stopped : .failed("took too long")
        } catch {
            return .failed("could not be run: \(error.number)")
        }
    }
}

/// The guard's own command line: only `raftd` writes it, and only the guard reads it.
extension GuardOptions {
    /// The first argument that makes `raftd` a guard.
    private static let flag = "--guard"

    /// The arguments that make `raftd` a guard with these duties.
    package var arguments: [String] {
        let spans = [grace, checkPlan.interval, checkPlan.timeout, checkPlan.grace]
        return [Self.flag] + spans.map { "\($0.microseconds)" } + ["\(checkPlan.failures)"]
            + [lostTerm.map { "after \($0)" } ?? "-"]
            + [cleanup.map { "cleanup \($0)" } ?? "-", check.map { "check \($0)" } ?? "-"]
            + ["\(stopSignal)", stopsMainFirst ? "main-first" : "-"]
            + [addresses.map(\.description).joined(separator: " ")]
            + [units.map { "\($0.name) \($0.controlGroup)" }.joined(separator: "\n")]
            + ["\(electionTimeout.microseconds)", plannedGrace.map { "\($0.microseconds)" } ?? "-"]
            + command
    }

    /// Reads the arguments of a guard; `nil` if these are not.
    init?(_ arguments: [String]) {
        guard arguments.count >= 15, arguments[0] == Self.flag else { return nil }
        let spans = arguments[1...4].compactMap { Int64($0).map { Duration.microseconds($0) } }
        guard spans.count == 4, let failures = UInt32(arguments[5]),
            let stopSignal = StopSignal(arguments[9]), let timeout = Int64(arguments[13])
        else { return nil }
        self.init(
            command: Array(arguments[15...]), cleanup: Self.value(of: "cleanup ", in: arguments[7]),
            check: Self.value(of: "check ", in: arguments[8]),
            checkPlan: CheckPlan(
                interval: spans[1], timeout: spans[2], failures: failures, grace: spans[3]),
            grace: spans[0], stopSignal: stopSignal, stopsMainFirst: arguments[10] == "main-first")
        plannedGrace = Int64(arguments[14]).map { .microseconds($0) }
        electionTimeout = .microseconds(timeout)
        addresses = arguments[11].split(separator: " ").compactMap { FloatingAddress(String($0)) }
        units = arguments[12].split(separator: "\n").compactMap { line in
            let name = line.prefix { $0 != " " }
            let group = String(line.dropFirst(name.count + 1))
            return UnitName(String(name)).map { InstalledUnit($0, controlGroup: group) }
        }
        let lostTerm = Self.value(of: "after ", in: arguments[6]).flatMap { UInt64($0) }
        self.lostTerm = lostTerm.map { Term($0) }
    }

    private static func value(of name: String, in argument: String) -> String? {
        argument.hasPrefix(name) ? String(argument.dropFirst(name.count)) : nil
    }
}
