import RaftCommandLine
internal import RaftJSON
import RaftResources
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftHost

/// The peer to run, its cluster, and how to run it.
struct RunOptions {
    /// The path of the configuration.
    let path: String

    let configuration: ClusterConfiguration
    let id: NodeID

    /// Whether the files are drafts for `raftd@NAME`, whose drop-ins are not written yet.
    let isBeforeSetup: Bool

    let service: ServiceOptions

    /// The options of the peer, without its units: systemd has to find them first.
    let options: DaemonOptions

    /// Mistakes with which the peer can start, so that a cluster that has them starts after an
    /// upgrade.
    let objections: [String]

    /// Settings that have no effect, or another one than people expect.
    let doubts: [String]

    /// The end of the warning about a command that cannot always be ended.
    static let escape =
        "has CAP_SETUID without CAP_KILL, so workers of another user would outlive the lease: add "
        + "CAP_KILL to AmbientCapabilities= and CapabilityBoundingSet="

    /// Reads the options from the arguments; all flags are checked before any file is read.
    ///
    /// - Throws: `UsageError` or `ConfigurationError`, which names the first mistake.
    init(_ arguments: ParsedArguments) throws {
        isBeforeSetup = arguments.has(.beforeSetup)
        let given = try arguments.number(.id, in: 0...Term.last.number).map { NodeID($0) }
        var options = DaemonOptions.defaults
        options.listening = try arguments.address(.listen)
        service = try ServiceOptions(arguments)
        options.guarding = GuardOptions(service)
        options.isStandby = service.isStandby
        options.exitPolicy = service.exitPolicy
        options.checkScope = service.checkScope
        options.onChange = service.onChange
        options.logLevel = try arguments.choice(.logLevel)
        options.logFormat = try arguments.choice(.logFormat) ?? options.logFormat
        options.version = ProgramSyntax.version
        path =
            try ClusterConfiguration.usualPath(given: arguments.value(.configuration))
            ?? ClusterConfiguration.fallbackPath(takesOnlyCluster: arguments.has(.check))
        let file = try ClusterConfiguration.load(path)
        let chosen =
            arguments.value(.directory) ?? (arguments.has(.check) ? Self.unitDirectory(path) : nil)
        let directory = chosen ?? Self.directory(file, given)
        if let leaver = file.includingOwner(of: directory), given ?? leaver.id == leaver.id {
            (id, configuration) = leaver
        } else {
            id = try given ?? file.ownPeer(named: path, owner: file.owner(of: directory))
            configuration = file
        }
        options.guarding.electionTimeout = configuration.timing.electionTimeout.lowerBound
        options.configurationPath = path
        options.watchesConfiguration = arguments.has(.watchConfiguration)
        options.directory = chosen ?? Self.directory(configuration, id)
        options.keyFile = arguments.value(.keyFile) ?? configuration.keyFile
        if let mistake = options.directory.pathMistake, !WholeFile.exists(options.directory) {
            throw UsageError("--data-dir \(options.directory.printable): \(mistake)")
        }
        objections =
            configuration.objections
            + [path, options.directory, options.keyFile].compactMap(\.self).compactMap { path in
                path.pathMistake.map { "\(path.printable): \($0)" }
            }
        let mayEscape = !options.guarding.command.isEmpty && ThisProcess.mayStartUnkillable
        let escape = mayEscape ? "raftd \(Self.escape)" : nil
        doubts =
            [configuration.unsignedAdvice(keyFile: options.keyFile), escape].compactMap(\.self)
            + arguments.conflicts(except: ServiceOptions.repeatable).map {
                "\($0); the last one counts"
            }
        options.warnings = objections + doubts
        self.options = options
    }

    /// The data directory of the unit that has this configuration; `nil` if no such unit has run.
    ///
    /// A check that is typed in a shell is about that peer, whose address is not free while it runs.
    private static func unitDirectory(_ path: String) -> String? {
        guard Environment.inherited["STATE_DIRECTORY"] == nil else { return nil }
        let directory = ClusterConfiguration.systemDirectory
        let file = WholeFile.resolved(path)
        return ((try? WholeFile.names(in: directory)) ?? []).sorted()
            .filter { $0.hasSuffix(".json") && WholeFile.resolved("\(directory)/\($0)") == file }
            .map { "/var/lib/raft/\($0.dropLast(".json".count))" }.first { WholeFile.exists($0) }
    }

    /// The data directory if none is given: the one that systemd has made for the unit
    /// (`StateDirectory=`), unless the peer has run without that before.
    private static func directory(_ configuration: ClusterConfiguration, _ id: NodeID?) -> String {
        let local = "raft-data/\(configuration.cluster)/\(id?.description ?? "")"
        guard !WholeFile.exists("\(local)/identity") else { return local }
        // A drop-in may add a directory for the service; systemd sorts all of them by name.
        let directories = Environment.inherited["STATE_DIRECTORY"]?.split(separator: ":") ?? []
        let own = directories.first { $0.contains(text: "/raft/") } ?? directories.first
        return own.map(String.init) ?? local
    }
}

extension ParsedArguments {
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
