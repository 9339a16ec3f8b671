import RaftCommandLine
import RaftService
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftGuard
import RaftHost
import RaftServer

/// The peer to run, its cluster, and how to run it.
struct RunOptions {
    /// The path of the configuration.
    let path: String

    let configuration: ClusterConfiguration
    let id: NodeID
    let options: DaemonOptions

    /// Mistakes with which the peer can start, so that a cluster that has them starts after an
    /// upgrade.
    let objections: [String]

    /// Settings that have no effect, or another one than people expect.
    let doubts: [String]

    /// Reads the options from the arguments; all flags are checked before any file is read.
    ///
    /// - Throws: `UsageError` or `ConfigurationError`, which names the first mistake.
    init(_ arguments: ParsedArguments) throws {
        let given = try arguments.number(.id, in: 0...Term.last.number).map { NodeID($0) }
        var options = DaemonOptions.defaults
        options.listening = try arguments.address(.listen)
        try options.guarding.read(arguments)
        options.isStandby = arguments.has(.standby)
        guard !options.isStandby || !options.guarding.command.isEmpty else {
            throw UsageError("--standby needs a command: raftd --standby -- COMMAND")
        }
        options.exitPolicy = try arguments.choice(.onExit) ?? options.exitPolicy
        options.onChange = arguments.shellCommand(.onChange)
        options.logLevel = try arguments.choice(.logLevel)
        options.logFormat = try arguments.choice(.logFormat) ?? options.logFormat
        options.version = ProgramSyntax.version
        path = ClusterConfiguration.path(given: arguments.value(.configuration))
        let file = try ClusterConfiguration.load(path)
        let directory = arguments.value(.directory) ?? Self.directory(file, given)
        if let leaver = file.includingOwner(of: directory), given ?? leaver.id == leaver.id {
            (id, configuration) = leaver
        } else {
            (id, configuration) = (try given ?? file.onlyPeerHere(named: path), file)
        }
        options.configurationPath = path
        options.watchesConfiguration = arguments.has(.watchConfiguration)
        options.directory = arguments.value(.directory) ?? Self.directory(configuration, id)
        options.keyFile = arguments.value(.keyFile) ?? configuration.keyFile
        if let mistake = options.directory.pathMistake, !WholeFile.exists(options.directory) {
            throw UsageError("--data-dir \(options.directory.printable): \(mistake)")
        }
        objections =
            configuration.objections
            + [path, options.directory, options.keyFile].compactMap(\.self).compactMap { path in
                path.pathMistake.map { "\(path.printable): \($0)" }
            }
        doubts =
            [configuration.unsignedAdvice(keyFile: options.keyFile)].compactMap(\.self)
            + arguments.conflicts().map { "\($0); the last one counts" }
        options.warnings = objections + doubts
        self.options = options
    }

    /// The data directory if none is given: the one that systemd has made for the unit
    /// (`StateDirectory=`), unless the peer has run without that before.
    private static func directory(_ configuration: ClusterConfiguration, _ id: NodeID?) -> String {
        let local = "raft-data/\(configuration.cluster)/\(id?.description ?? "")"
        guard !WholeFile.exists("\(local)/identity") else { return local }
        // A drop-in may add a directory for the service; systemd sorts all of them by name.
        let directories = Environment.inherited["STATE_DIRECTORY"]?.split(separator: ":") ?? []
        let own = directories.first { $0.contains("/raft/") } ?? directories.first
        return own.map(String.init) ?? local
    }
}

extension GuardOptions {
    /// Replaces the defaults by the flags that are given.
    fileprivate mutating func read(_ arguments: ParsedArguments) throws(UsageError) {
        command = arguments.rest ?? []
        cleanup = arguments.shellCommand(.cleanup)
        check = arguments.shellCommand(.checkCommand)
        checkPlan = try CheckPlan(
            interval: arguments.time(.checkInterval, atLeast: .seconds(1)) ?? checkPlan.interval,
            timeout: arguments.time(.checkTimeout, atLeast: .seconds(1)) ?? checkPlan.timeout,
            failures: arguments.number(.checkFailures, in: 1...1_000).map { UInt32($0) }
                ?? checkPlan.failures,
            grace: arguments.time(.checkGrace) ?? checkPlan.grace)
        grace = try arguments.time(.grace) ?? grace
        stopSignal = try arguments.stopSignal() ?? stopSignal
        stopsMainFirst = arguments.has(.stopMainFirst)
    }
}

extension ParsedArguments {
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

    /// The value of the flag as an address.
    fileprivate func address(_ flag: Flag) throws(UsageError) -> PeerAddress? {
        guard let text = value(flag) else { return nil }
        do throws(PeerAddress.Refusal) {
            return try PeerAddress(listeningOn: text)
        } catch {
            throw refusal(flag, error.expected, text)
        }
    }
}
