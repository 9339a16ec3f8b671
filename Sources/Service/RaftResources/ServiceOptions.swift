package import RaftCommandLine
package import RaftGuard
internal import RaftPOSIX

/// The command-line options that describe the service which a peer runs while it leads.
///
/// The service is either a command or a set of systemd units. Floating addresses can be added to
/// either, or can be the whole service. The other options say how the service is checked, stopped
/// and cleaned up after.
///
/// `raftd` and `raftctl` both parse these flags with ``init(_:)``, which applies the defaults and
/// rejects flags that contradict each other. So `raftctl init` accepts the same service as the
/// `raftd` that it sets up.
package struct ServiceOptions: Hashable, Sendable {
    /// The service's program and its arguments.
    ///
    /// The array is empty if the service has no command.
    package let command: [String]
    package let units: [UnitName]
    package let addresses: [FloatingAddress]

    /// Whether the command starts on every peer in advance, and asks for the lease once it has
    /// warmed up (`--standby`).
    package let isStandby: Bool
    package let exitPolicy: ExitPolicy

    /// The shell command that runs each time the service has ended, or `nil` if there is none.
    package let cleanup: String?

    /// The shell command that checks the service's health, or `nil` if there is none.
    package let check: String?

    /// The shell command that runs whenever the leader changes, or `nil` if there is none.
    package let onChange: String?
    package let checkPlan: HealthCheckPlan
    package let checkScope: HealthCheckScope

    /// How long the service may take to stop after its health check has failed.
    package let grace: Duration

    /// How long the service may take to stop when the stop is planned, as in a hand-over.
    package let plannedGrace: Duration
    package let stopSignal: StopSignal
    package let stopsMainFirst: Bool

    /// The flags that describe the service, in the order in which the help lists them.
    package static let flags: [Flag] = [
        .unit, .floatingAddress, .onChange, .standby, .onExit, .grace, .stopSignal, .stopMainFirst,
        .cleanup, .checkCommand, .checkOn, .checkInterval, .checkTimeout, .checkFailures,
        .checkGrace,
    ]

    /// The flags that may be given several times, with each occurrence adding a value.
    package static let repeatableFlags: [Flag] = [.unit, .floatingAddress]

    /// The most units, and the most floating addresses, that a service may have.
    ///
    /// This is far more than a real service needs. Several checks compare each value with all
    /// others, so a list without a limit could keep `raftctl join` busy for minutes.
    static let maximumValuesPerFlag = 1_024

    /// Returns the path of the marker file that tells a running `raftd` that it needs a restart.
    ///
    /// `raftctl` creates the file when it changes the service options. `invocation` is systemd's
    /// `INVOCATION_ID` for that run of `raftd`.
    package static func restartMarkerPath(of invocation: String) -> String {
        "/run/raft/.\(invocation).restart"
    }

    /// Parses the service's flags, and the command that follows `--`.
    ///
    /// - Throws: `UsageError`, which describes the first invalid or conflicting flag.
    package init(_ arguments: ParsedArguments) throws(UsageError) {
        let defaults = (plan: GuardPlan(), check: HealthCheckPlan())
        command = arguments.trailingArguments ?? []
        units = try arguments.parseDistinctFlagValues(
            .unit, "a service of systemd, such as nginx", UnitName.init)
        addresses = try arguments.parseDistinctFlagValues(
            .floatingAddress, "ADDRESS[/PREFIX][%INTERFACE], such as 10.0.1.99/24",
            FloatingAddress.init)
        isStandby = arguments.has(.standby)
        exitPolicy = try arguments.choice(.onExit) ?? (units.isEmpty ? .restart : .resign)
        cleanup = arguments.shellCommand(.cleanup)
        check = arguments.shellCommand(.checkCommand)
        onChange = arguments.shellCommand(.onChange)
        checkPlan = try HealthCheckPlan(
            interval: arguments.parseDuration(.checkInterval, atLeast: .seconds(1))
                ?? defaults.check.interval,
            timeout: arguments.parseDuration(.checkTimeout, atLeast: .seconds(1))
                ?? defaults.check.timeout,
            failures: arguments.number(.checkFailures, in: 1...1_000).map { UInt32($0) }
                ?? defaults.check.failures,
            startupGrace: arguments.parseDuration(.checkGrace) ?? defaults.check.startupGrace)
        checkScope = try arguments.choice(.checkOn) ?? .leader
        grace = try arguments.parseDuration(.grace) ?? defaults.plan.stopGrace
        // systemd enforces a unit's own stop timeout, which the unit may extend while it is
        // stopping.
        let usesUnitTimeout = !units.isEmpty && !arguments.has(.grace)
        plannedGrace = usesUnitTimeout ? .seconds(86_400) : grace
        stopSignal = try arguments.stopSignal() ?? defaults.plan.stopSignal
        stopsMainFirst = arguments.has(.stopMainFirst)
        if let conflict = firstFlagConflict(in: arguments) { throw arguments.usageError(conflict) }
    }

    /// Returns an error message for the first conflict between flags, or `nil` if there is none.
    private func firstFlagConflict(in arguments: ParsedArguments) -> String? {
        if !units.isEmpty {
            guard command.isEmpty else { return "--unit excludes a command: give one of the two" }
            guard !isStandby else { return "--unit excludes --standby, which needs a command" }
            if let flag = [Flag.stopSignal, .stopMainFirst].first(where: arguments.has) {
                return "--unit excludes \(flag.name): set KillSignal= or KillMode= in the unit"
            }
        }
        guard !isStandby || !command.isEmpty else {
            return "--standby needs a command: raftd --standby -- COMMAND"
        }
        if checkScope == .all {
            guard command.isEmpty, units.isEmpty else {
                return "--check-on all excludes a command and --unit, which run on the leader only"
            }
            guard check != nil else { return "--check-on all needs --check-command" }
        }
        var seen: Set<SocketAddress> = []
        for floating in addresses {
            guard seen.insert(floating.address).inserted else {
                return "--floating-ip names \(floating.host) twice"
            }
            guard floating.interface != nil || !floating.address.isLinkLocal else {
                return "--floating-ip \(floating) needs its interface: \(floating)%eth0"
            }
        }
        return nil
    }
}

extension ParsedArguments {
    /// Parses all values of a repeatable flag, and drops duplicates.
    fileprivate func parseDistinctFlagValues<Value: Hashable>(
        _ flag: Flag, _ expected: String, _ parse: (String) -> Value?
    ) throws(UsageError) -> [Value] {
        let count = values(flag).count
        let limit = ServiceOptions.maximumValuesPerFlag
        guard count <= limit else {
            throw usageError("\(flag.name) is given \(count) times, but the limit is \(limit)")
        }
        var found: [Value] = []
        var seen: Set<Value> = []
        for text in values(flag) {
            guard let value = parse(text) else {
                throw invalidValueError(for: flag, expected: expected, found: text)
            }
            if seen.insert(value).inserted { found.append(value) }
        }
        return found
    }

    /// Parses the flag's value as a duration of at most a day, or returns `nil` if the flag is
    /// absent.
    ///
    /// A number without a unit means seconds.
    fileprivate func parseDuration(
        _ flag: Flag, atLeast least: Duration = .zero
    ) throws(UsageError) -> Duration? {
        try durationValue(flag, in: least ... .seconds(86_400), unit: .seconds)
    }

    /// Returns the flag's value as a shell command, or `nil` if the flag is absent or empty.
    fileprivate func shellCommand(_ flag: Flag) -> String? {
        value(flag).flatMap { $0.isEmpty ? nil : $0 }
    }

    fileprivate func stopSignal() throws(UsageError) -> StopSignal? {
        guard let text = value(.stopSignal) else { return nil }
        guard let signal = StopSignal(text) else {
            throw invalidValueError(
                for: .stopSignal, expected: "a signal that ends programs, such as SIGQUIT",
                found: text)
        }
        return signal
    }
}
