package import RaftCommandLine
package import RaftGuard
internal import RaftPOSIX

/// The service that a peer holds under its lease, as its flags describe it.
package struct ServiceOptions: Hashable, Sendable {
    /// The program and its arguments; empty for none.
    package let command: [String]
    package let units: [UnitName]
    package let addresses: [FloatingAddress]

    /// Whether the command starts on every peer, and asks for the lease when it is warm.
    package let isStandby: Bool
    package let exitPolicy: ExitPolicy

    /// Shell commands: after each end of the service, for its health, and on each change of leader.
    package let cleanup: String?, check: String?, onChange: String?
    package let checkPlan: CheckPlan
    package let checkScope: CheckScope

    /// The time to stop after a failed check, and at a planned stop.
    package let grace: Duration, plannedGrace: Duration
    package let stopSignal: StopSignal
    package let stopsMainFirst: Bool

    /// The flags about the service, in the order of the help.
    package static let flags: [Flag] = [
        .unit, .floatingAddress, .onChange, .standby, .onExit, .grace, .stopSignal, .stopMainFirst,
        .cleanup, .checkCommand, .checkOn, .checkInterval, .checkTimeout, .checkFailures,
        .checkGrace,
    ]

    /// The flags of which every value counts.
    package static let repeatable: [Flag] = [.unit, .floatingAddress]

    /// The file by which `raftctl` tells a run of `raftd` that its unit has another service by now.
    package static func restartMark(of invocation: String) -> String {
        "/run/raft/.\(invocation).restart"
    }

    /// What that peer reports after a reload, beside the keys of the file that need a restart.
    package static let restartKey = "service"

    /// Reads the flags, and the command after `--`.
    ///
    /// - Throws: `UsageError`, which names the first mistake.
    package init(_ arguments: ParsedArguments) throws(UsageError) {
        let defaults = (plan: GuardPlan(), check: CheckPlan())
        command = arguments.rest ?? []
        units = try arguments.distinct(.unit, "a service of systemd, such as nginx", UnitName.init)
        addresses = try arguments.distinct(
            .floatingAddress, "ADDRESS[/PREFIX][%INTERFACE], such as 10.0.1.99/24",
            FloatingAddress.init)
        isStandby = arguments.has(.standby)
        exitPolicy = try arguments.choice(.onExit) ?? (units.isEmpty ? .restart : .resign)
        cleanup = arguments.shellCommand(.cleanup)
        check = arguments.shellCommand(.checkCommand)
        onChange = arguments.shellCommand(.onChange)
        checkPlan = try CheckPlan(
            interval: arguments.time(.checkInterval, atLeast: .seconds(1))
                ?? defaults.check.interval,
            timeout: arguments.time(.checkTimeout, atLeast: .seconds(1)) ?? defaults.check.timeout,
            failures: arguments.number(.checkFailures, in: 1...1_000).map { UInt32($0) }
                ?? defaults.check.failures,
            grace: arguments.time(.checkGrace) ?? defaults.check.grace)
        checkScope = try arguments.choice(.checkOn) ?? .leader
        grace = try arguments.time(.grace) ?? defaults.plan.grace
        // systemd enforces the unit's own time, which the unit may extend while it stops.
        plannedGrace = units.isEmpty || arguments.has(.grace) ? grace : .seconds(86_400)
        stopSignal = try arguments.stopSignal() ?? defaults.plan.stopSignal
        stopsMainFirst = arguments.has(.stopMainFirst)
        if let mistake = mistake(in: arguments) { throw arguments.mistake(mistake) }
    }

    /// The first flags that do not fit together, if any.
    private func mistake(in arguments: ParsedArguments) -> String? {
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
        for floating in addresses {
            guard addresses.count(where: { $0.host == floating.host }) == 1 else {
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
    /// All values of the flag, each once.
    fileprivate func distinct<Value: Equatable>(
        _ flag: Flag, _ expected: String, _ parse: (String) -> Value?
    ) throws(UsageError) -> [Value] {
        var found: [Value] = []
        for text in values(flag) {
            guard let value = parse(text) else { throw refusal(flag, expected, text) }
            if !found.contains(value) { found.append(value) }
        }
        return found
    }

    /// The value of the flag as a time, up to a day; a number alone is in seconds.
    fileprivate func time(
        _ flag: Flag, atLeast least: Duration = .zero
    ) throws(UsageError) -> Duration? {
        try duration(flag, in: least ... .seconds(86_400), unit: .seconds)
    }

    /// The shell command of a flag; `nil` if it is empty.
    fileprivate func shellCommand(_ flag: Flag) -> String? {
        value(flag).flatMap { $0.isEmpty ? nil : $0 }
    }

    fileprivate func stopSignal() throws(UsageError) -> StopSignal? {
        guard let text = value(.stopSignal) else { return nil }
        guard let signal = StopSignal(text) else {
            throw refusal(.stopSignal, "a signal that ends programs, such as SIGQUIT", text)
        }
        return signal
    }
}
