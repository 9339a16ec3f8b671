internal import Raft
internal import RaftCommandLine
internal import RaftGuard
internal import RaftJSON
internal import RaftResources

/// What the leader runs and holds: the flags of `raftd` about the service, and the command.
struct Service: Equatable {
    /// The arguments for `raftd`, in one spelling and order.
    let words: [String]

    let options: ServiceOptions
    private let arguments: ParsedArguments

    private static let syntax = ProgramSyntax(
        "raftd", "", explanation: "", flags: ServiceOptions.flags,
        rest: .init("COMMAND ARG...", ""), sections: [], examples: [])

    /// The service after the words of `init` or `update`: what is given replaces what was there.
    func changed(by given: ParsedArguments) throws(UsageError) -> Service {
        let isCommandGone = given.has(.unit) || given.removals.contains("command")
        let command =
            (given.rest ?? (isCommandGone ? nil : arguments.rest)).map { ["--"] + $0 } ?? []
        let open = ServiceOptions.flags.filter {
            !given.has($0) && !given.removes($0) && (given.rest == nil || $0.name != Flag.unit.name)
        }
        // A flag with the value that `init` chooses is chosen anew.
        let kept = open.filter {
            arguments.words(for: [$0]) != options.choice(of: $0)
                && !($0.name == Flag.checkOn.name && given.removes(.checkCommand))
        }
        // A unit has the same name with and without `.service`.
        let hasSameUnits =
            given.has(.unit) && given.values(.unit).map { UnitName($0) } == options.units
        let replacing = ServiceOptions.flags.flatMap {
            (hasSameUnits && $0.name == Flag.unit.name ? arguments : given).words(for: [$0])
        }
        let words = arguments.words(for: kept) + replacing + command
        do throws(UsageError) {
            let new = try Service(words).options
            for old in options.addresses
            where old.isNamed(in: new.check ?? "") && !new.addresses.map(\.host).contains(old.host)
            {
                throw UsageError(
                    "the health check names the former address \(old.host); change --check-command too"
                )
            }
            return try Service(
                open.filter { !kept.map(\.name).contains($0.name) }.flatMap(new.choice) + words)
        } catch {
            throw given.mistake(error.description)
        }
    }

    /// Each flag with its value, and the command, for a shell.
    var phrases: [String] {
        let flags = words.prefix { $0 != "--" }
        let starts = words.indices.filter { $0 <= flags.count && words[$0].hasPrefix("--") }
        return zip(starts, starts.dropFirst() + [words.count]).map {
            words[$0..<$1].map(\.inShell).joined(separator: " ")
        }
    }

    /// Reads arguments for `raftd`; flags that are not about the service are an error.
    init(_ words: [String]) throws(UsageError) {
        guard case .run(let arguments) = try Self.syntax.parse(words) else {
            throw UsageError("these arguments start no service")
        }
        options = try ServiceOptions(arguments)
        self.arguments = arguments
        self.words = arguments.serviceWords
    }

    /// The service in a unit's `ExecStart=`.
    init(_ line: StartLine) throws(UsageError) {
        if let word = line.service.first(where: { $0.text == nil }) {
            throw UsageError(
                "systemd replaces a part of \(word.spelling); write it out, or write %% for % and $$ for $"
            )
        }
        try self.init(line.service.compactMap(\.text))
    }

    static func == (one: Service, other: Service) -> Bool { one.words == other.words }

    /// The service with the real name of each unit, because `systemctl disable` removes an alias.
    var withRealNames: Service {
        var words = words
        for index in stride(from: 1, to: words.count, by: 2) {
            guard words[index - 1] == Flag.unit.name, let given = UnitName(words[index]) else {
                break
            }
            let real = (try? InstalledUnit(given).name) ?? given.disabledOwner
            guard let real, real != given else { continue }
            words[index] = real.description
        }
        return (try? Service(words)) ?? self
    }

    /// What a peer with this priority runs of it: a witness runs nothing.
    func part(ofPriority priority: Int) throws(UsageError) -> Service {
        priority == 0 ? try Service([]) : self
    }

    /// Which machines run the health check; `nil` if there is no choice.
    var checkInWords: String? {
        guard let check = options.checkOfAddresses else { return nil }
        guard options.checkScope == .leader else {
            return
                "Every machine runs the health check (--check-on all), so it must test its own machine."
        }
        let named = options.addresses.first { $0.isNamed(in: check) }
        return "Only the leader runs the health check (--check-on leader)"
            + (named.map { ", because it names \($0.host)." } ?? ".")
    }

    /// Only root may start and kill a unit.
    var needsRoot: Bool { !options.units.isEmpty }

    /// The drop-in of `raftd@NAME` that runs it, with the rights that it needs and no others.
    func dropIn(startedLike line: StartLine, gates: [UnitGate]) -> String {
        var lines = [
            "# raftctl init or join wrote this file, and join replaces it.", "[Service]",
            "ExecStart=", "ExecStart=\(line.value(with: words))",
        ]
        if !options.addresses.isEmpty {
            lines += ["AmbientCapabilities", "CapabilityBoundingSet"].map {
                "\($0)=\(FloatingAddress.capabilities)"
            }
        }
        if needsRoot { lines += UnitGate.supervision }
        lines += gates.map(\.lastResort)
        return (lines + timeouts).map { $0 + "\n" }.joined()
    }

    /// The unit allows 60 s: 10 s of grace, and 50 s for a clean-up and for hooks that hang.
    private var timeouts: [String] {
        guard options.plannedGrace > .seconds(10) else { return [] }
        let seconds = options.plannedGrace.components.seconds + 50
        // At its start, `raftd` stops a unit that runs already.
        return ["TimeoutStopSec=\(seconds)"]
            + (needsRoot ? ["TimeoutStartSec=\(seconds + 30)"] : [])
    }
}

extension UnitName {
    /// The only unit that declares this alias, which systemd forgets while that unit is disabled.
    fileprivate var disabledOwner: UnitName? {
        // A unit's name may have a backslash, and `\E` would end the literal part of the pattern.
        let name = description.replacing(text: #"\E"#, with: #"\E\\E\Q"#)
        let line = #"^Alias=(.* )?\Q\#(name)\E( |$)"#.inShell
        let files = "/etc/systemd/system/*.service /lib/systemd/system/*.service"
        return try? UnitName(shell("grep -lsP \(line) \(files) | sed 's,.*/,,' | sort -u"))
    }
}

extension ServiceOptions {
    fileprivate var runsProgram: Bool { !command.isEmpty || !units.isEmpty }

    /// The words that `init` adds unless this flag is given: a service that exits moves.
    fileprivate func choice(of flag: Flag) -> [String] {
        if flag.name == Flag.onExit.name, runsProgram || !addresses.isEmpty {
            return [flag.name, ExitPolicy.resign.rawValue]
        }
        guard flag.name == Flag.checkOn.name, let check = checkOfAddresses,
            !addresses.contains(where: { $0.isNamed(in: check) })
        else { return [] }
        return [flag.name, CheckScope.all.rawValue]
    }

    /// The health check, if the service consists of addresses alone.
    fileprivate var checkOfAddresses: String? { runsProgram || addresses.isEmpty ? nil : check }
}

extension ParsedArguments {
    fileprivate var serviceWords: [String] {
        words(for: ServiceOptions.flags) + (rest.map { ["--"] + $0 } ?? [])
    }
}
