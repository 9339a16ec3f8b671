internal import RaftCommandLine
internal import RaftGuard
internal import RaftJSON
internal import RaftResources
internal import RaftVerdict

/// The service that the leader runs, expressed as the `raftd` arguments that define it.
///
/// These are the flags about the service, such as `--unit`, `--floating-ip` and `--check-command`,
/// and the command after `--`. The service is not part of the cluster file. It is stored in the
/// `ExecStart=` line of a drop-in for the peer's unit, and reaches the other machines in
/// invitations.
struct ServiceDefinition: Equatable {
    /// The arguments for `raftd`, in a canonical spelling and order so that two services can be
    /// compared.
    let raftdArguments: [String]

    let options: ServiceOptions
    private let arguments: ParsedArguments

    /// The digest that a peer reports if it runs with this service.
    var digest: String { arguments.serviceDigest }

    private static let syntax = ProgramSyntax(
        "raftd", "", explanation: "", flags: ServiceOptions.flags,
        trailingArguments: .init("COMMAND ARG...", ""), sections: [], examples: [])

    /// Returns the service that results from applying the arguments of `init` or `update` to this
    /// one.
    ///
    /// A flag that is given replaces its old value, and the other flags are kept. A command
    /// replaces `--unit`, and vice versa. `further` has arguments that the operator has not typed.
    func applying(_ given: ParsedArguments, and further: [String] = []) throws(UsageError)
        -> ServiceDefinition
    {
        let isCommandGone = given.has(.unit) || given.removedSettingNames.contains("command")
        let command =
            (given.trailingArguments ?? (isCommandGone ? nil : arguments.trailingArguments)).map {
                ["--"] + $0
            } ?? []
        let unmentioned = ServiceOptions.flags.filter { flag in
            let isReplacedByCommand = given.trailingArguments != nil && flag.name == Flag.unit.name
            return !given.has(flag) && !given.removesSetting(flag) && !isReplacedByCommand
        }
        // A flag that has the default value of `init` is not kept, so that it gets the default for
        // the new service.
        let kept = unmentioned.filter { flag in
            let hasDefaultValue =
                arguments.reconstructedArguments(for: [flag]) == options.defaultArguments(for: flag)
            let isScopeOfRemovedCheck =
                flag.name == Flag.checkOn.name && given.removesSetting(.checkCommand)
            return !hasDefaultValue && !isScopeOfRemovedCheck
        }
        // `nginx` and `nginx.service` name the same unit, so keep the old spelling if the units are
        // unchanged.
        let hasSameUnits =
            given.has(.unit) && given.values(.unit).map { UnitName($0) } == options.units
        let replacing = ServiceOptions.flags.flatMap { flag in
            let keepsSpelling = hasSameUnits && flag.name == Flag.unit.name
            return (keepsSpelling ? arguments : given).reconstructedArguments(for: [flag])
        }
        let words = arguments.reconstructedArguments(for: kept) + replacing + further + command
        do throws(UsageError) {
            let new = try ServiceDefinition(words).options
            for old in options.addresses
            where old.isMentioned(in: new.check ?? "")
                && !new.addresses.map(\.host).contains(old.host)
            {
                throw UsageError(
                    "the health check names the former address \(old.host); change --check-command too"
                )
            }
            let defaulted = unmentioned.filter { !kept.map(\.name).contains($0.name) }
            return try ServiceDefinition(defaulted.flatMap(new.defaultArguments) + words)
        } catch {
            throw given.usageError(error.description)
        }
    }

    /// The service's arguments, quoted for a shell.
    ///
    /// Each element is a flag with its value, or the service's whole command.
    var shellArguments: [String] {
        let flags = raftdArguments.prefix { $0 != "--" }
        let starts = raftdArguments.indices.filter {
            $0 <= flags.count && raftdArguments[$0].hasPrefix("--")
        }
        return zip(starts, starts.dropFirst() + [raftdArguments.count]).map {
            raftdArguments[$0..<$1].map(\.shellQuoted).joined(separator: " ")
        }
    }

    /// Parses arguments for `raftd`, and throws an error if they include a flag that is not about
    /// the service.
    init(_ words: [String]) throws(UsageError) {
        guard case .run(let arguments) = try Self.syntax.parse(words) else {
            throw UsageError("these arguments start no service")
        }
        options = try ServiceOptions(arguments)
        self.arguments = arguments
        raftdArguments = arguments.commandLine(with: ServiceOptions.flags)
    }

    /// Reads the service from the `ExecStart=` line of a peer's unit.
    ///
    /// It throws an error if systemd would expand a specifier or a variable in one of the service's
    /// arguments.
    init(_ line: ExecStartLine) throws(UsageError) {
        if let word = line.serviceArguments.first(where: { $0.text == nil }) {
            throw UsageError(
                "systemd would expand a part of \(word.spelling); write the value itself, "
                    + "or write %% for % and $$ for $"
            )
        }
        try self.init(line.serviceArguments.compactMap(\.text))
    }

    static func == (one: ServiceDefinition, other: ServiceDefinition) -> Bool {
        one.raftdArguments == other.raftdArguments
    }

    /// This service with every alias of a systemd unit replaced by the unit's real name.
    ///
    /// An alias is not reliable, because `systemctl disable` removes it.
    var resolvingUnitAliases: ServiceDefinition {
        var raftdArguments = raftdArguments
        for index in stride(from: 1, to: raftdArguments.count, by: 2) {
            guard raftdArguments[index - 1] == Flag.unit.name,
                let given = UnitName(raftdArguments[index])
            else {
                break
            }
            let real = (try? InstalledUnit(given).name) ?? given.unitDeclaringAlias
            guard let real, real != given else { continue }
            raftdArguments[index] = real.description
        }
        return (try? ServiceDefinition(raftdArguments)) ?? self
    }

    /// Returns the service that a peer with the given priority runs, which is empty for a witness
    /// (priority 0).
    func forPeer(withPriority priority: Int) throws(UsageError) -> ServiceDefinition {
        priority == 0 ? try ServiceDefinition([]) : self
    }

    /// A sentence that tells the operator whether all machines run the health check, or only the
    /// leader.
    ///
    /// That choice exists only for a service that consists of nothing but floating IP addresses.
    /// The value is `nil` for any other service, or if there is no health check.
    var healthCheckScopeNotice: String? {
        guard let check = options.addressOnlyHealthCheck else { return nil }
        guard options.checkScope == .leader else {
            return
                "Every machine runs the health check (--check-on all), so it must test its own machine."
        }
        let named = options.addresses.first { $0.isMentioned(in: check) }
        return "Only the leader runs the health check (--check-on leader)"
            + (named.map { ", because it names \($0.host)." } ?? ".")
    }

    var kind: SetupKind {
        SetupKind(isAddressOnly: !options.runsProgram && !options.addresses.isEmpty)
    }

    /// Whether the peer must run as root, which it needs in order to start and kill systemd units.
    var needsRoot: Bool { !options.units.isEmpty }

    /// Returns the text of the drop-in that makes `raftd@NAME` run this service, with only the
    /// privileges that the service needs.
    ///
    /// The drop-in keeps the program and the machine-specific flags of `line`.
    /// `othersAddresses` are floating addresses that only the other peers can hold.
    func dropInText(
        basedOn line: ExecStartLine, gates: [UnitGate], othersAddresses: [FloatingAddress] = []
    ) -> String {
        var lines = [
            "# raftctl init or join wrote this file, and join replaces it.", "[Service]",
            "ExecStart=", "ExecStart=\(line.value(replacingServiceWith: raftdArguments))",
        ]
        if !options.addresses.isEmpty {
            lines += ["AmbientCapabilities", "CapabilityBoundingSet"].map {
                "\($0)=\(FloatingAddress.capabilities)"
            }
        }
        if !othersAddresses.isEmpty {
            let hosts = othersAddresses.map(\.host).joined(separator: ",")
            lines.append("Environment=\(FloatingAddress.witnessVariable)=\(hosts)")
        }
        if needsRoot { lines.append("User=root") }
        if options.runsProgram { lines += Self.watchdogSettings }
        lines += gates.map(\.fallbackStopLine)
        return (lines + timeoutSettings).map { $0 + "\n" }.joined()
    }

    /// The systemd settings that end the service if `raftd` and its guard are both frozen.
    ///
    /// `raftd` reports every 200 ms, so a stall of 2 s stays within the limit. Floating addresses
    /// need no watchdog, because they expire.
    static let watchdogSettings = ["WatchdogSec=2500ms", "WatchdogSignal=SIGKILL"]

    /// The systemd settings that give the peer's unit longer timeouts, for a service that is slow
    /// to stop.
    ///
    /// The unit normally allows 60 s for a stop: 10 s for the service's grace period, and 50 s for
    /// the cleanup and for hooks that hang. The list is therefore empty unless the grace period
    /// exceeds 10 s.
    private var timeoutSettings: [String] {
        guard options.plannedGrace > .seconds(10) else { return [] }
        let seconds = (options.plannedGrace + PeerUnit.stopMargin).components.seconds
        // The start needs more time too, because `raftd` begins by stopping a unit that is already
        // running.
        return ["TimeoutStopSec=\(seconds)"]
            + (needsRoot ? ["TimeoutStartSec=\(seconds + 30)"] : [])
    }
}

extension UnitName {
    /// The systemd unit for which this name is an alias, according to the `Alias=` lines in the
    /// unit files.
    ///
    /// It is `nil` unless exactly one unit declares the alias. The files have to be searched,
    /// because systemd forgets an alias while its unit is disabled.
    fileprivate var unitDeclaringAlias: UnitName? {
        // A unit's name may have a backslash, and `\E` would end the literal part of the pattern.
        let name = description.replacing(text: #"\E"#, with: #"\E\\E\Q"#)
        let line = #"^Alias=(.* )?\Q\#(name)\E( |$)"#.shellQuoted
        let files = "/etc/systemd/system/*.service /lib/systemd/system/*.service"
        return try? UnitName(runInShell("grep -lsP \(line) \(files) | sed 's,.*/,,' | sort -u"))
    }
}

extension ServiceOptions {
    fileprivate var runsProgram: Bool { !command.isEmpty || !units.isEmpty }

    /// Returns the arguments that `init` adds for this service if the operator omits `flag`.
    ///
    /// Two flags have such a default. `--on-exit resign` moves a service that exits to another
    /// machine. `--check-on all` makes every machine run the health check. The latter applies only
    /// to a service that consists of floating addresses alone, and only if the check mentions none
    /// of them.
    fileprivate func defaultArguments(for flag: Flag) -> [String] {
        let hasService = runsProgram || !addresses.isEmpty
        if flag.name == Flag.onExit.name, hasService {
            return [flag.name, ExitPolicy.resign.rawValue]
        }
        guard flag.name == Flag.checkOn.name, let check = addressOnlyHealthCheck,
            !addresses.contains(where: { $0.isMentioned(in: check) })
        else { return [] }
        return [flag.name, HealthCheckScope.all.rawValue]
    }

    /// The health check command if the service consists only of floating addresses, and `nil`
    /// otherwise.
    fileprivate var addressOnlyHealthCheck: String? {
        runsProgram || addresses.isEmpty ? nil : check
    }
}

extension ParsedArguments {
    /// Returns the given flags and the service's command, in a canonical spelling and order.
    func commandLine(with flags: [Flag]) -> [String] {
        reconstructedArguments(for: flags) + (trailingArguments.map { ["--"] + $0 } ?? [])
    }
}
