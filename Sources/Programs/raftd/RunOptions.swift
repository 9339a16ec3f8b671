import RaftCommandLine
internal import RaftJSON
import RaftResources
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftHost
import RaftMembers

/// The settings for one run of `raftd`, which combine its command line with the cluster file.
struct RunOptions {
    /// The path of the cluster file.
    let configurationPath: String

    let configuration: ClusterConfiguration
    let id: NodeID

    /// Whether this run only checks draft files for `raftctl`, which has not set up the
    /// `raftd@NAME` unit yet.
    ///
    /// The systemd drop-ins do not exist at that point.
    let isBeforeSetup: Bool

    let service: ServiceOptions

    /// The addresses that the data directory remembers, and the floating addresses of `service`.
    let addressBook: AddressBook

    /// The source of `service` if `--check` has taken it from the installed unit, and otherwise
    /// `nil`.
    let installedService: InstalledService?

    /// The options for the daemon.
    ///
    /// They lack the service's systemd units, which `prepareResources()` looks up later.
    let daemonOptions: DaemonOptions

    /// Configuration errors that make `--check` fail, but do not keep the peer from starting.
    ///
    /// An existing cluster may already run with such an error, and must still be able to start
    /// after an upgrade.
    let toleratedErrors: [String]

    /// Warnings about settings that have no effect, or a different effect than people expect.
    let warnings: [String]

    /// The warning that `raftd` lacks `CAP_KILL`, and so may be unable to kill some of the
    /// service's processes.
    ///
    /// The text starts with a verb. Callers put "raftd" or "the unit" in front of it.
    static let missingKillCapabilityWarning =
        "has CAP_SETUID without CAP_KILL, so workers of another user would outlive the lease: add "
        + "CAP_KILL to AmbientCapabilities= and CapabilityBoundingSet="

    /// Parses the command line, and loads the cluster file.
    ///
    /// All flags are validated before any file is read.
    ///
    /// - Throws: `UsageError` or `ConfigurationError`, which describes the first problem.
    init(_ arguments: ParsedArguments) throws {
        isBeforeSetup = arguments.has(.beforeSetup)
        let givenID = try arguments.number(.id, in: 0...Term.last.number).map { NodeID($0) }
        var options = DaemonOptions.defaults
        options.listenAddress = try arguments.parseListenAddress(.listen)
        let givenService = try ServiceOptions(arguments)
        options.logLevel = try arguments.choice(.logLevel)
        options.logFormat = try arguments.choice(.logFormat) ?? options.logFormat
        options.version = ProgramSyntax.version
        configurationPath =
            try ClusterConfiguration.findClusterFile(given: arguments.value(.configuration))
            ?? ClusterConfiguration.fallbackClusterFilePath(
                acceptingSoleFile: arguments.has(.check))
        let file = try ClusterConfiguration.load(configurationPath)
        installedService = InstalledService(
            toCheckWith: arguments, configurationPath: configurationPath)
        service = (try? installedService?.options.get()) ?? givenService
        options.guardOptions = GuardOptions(service)
        options.isStandby = service.isStandby
        options.exitPolicy = service.exitPolicy
        options.checkScope = service.checkScope
        options.onChange = service.onChange
        // Peers that were set up by hand may differ on purpose, for example in an interface's name.
        let instances = Self.unitInstances(forConfiguration: configurationPath)
        if instances.contains(where: { PeerUnit.isSetUpByRaftctl(instance: $0) }) {
            options.serviceDigest = arguments.serviceDigest
        }
        let chosenDirectory =
            arguments.value(.directory)
            ?? (arguments.has(.check)
                ? Self.systemdDataDirectory(forConfiguration: configurationPath) : nil)
        let directory = chosenDirectory ?? Self.defaultDataDirectory(for: file, id: givenID)
        if let leavingPeer = file.addingUnlistedPeer(owning: directory),
            givenID == nil || givenID == leavingPeer.id
        {
            id = leavingPeer.id
            configuration = leavingPeer.file
        } else {
            id =
                try givenID
                ?? file.identifyLocalPeer(
                    configurationPath: configurationPath, owner: file.idOfPeer(owning: directory),
                    AddressBook(in: directory, for: service))
            configuration = file
        }
        options.guardOptions.electionTimeout = configuration.timing.electionTimeout.lowerBound
        options.configurationPath = configurationPath
        options.logCopyPath = arguments.value(.logCopy)
        options.cutFilePath = arguments.value(.cutFile)
        options.watchesConfiguration = arguments.has(.watchConfiguration)
        options.directory = chosenDirectory ?? Self.defaultDataDirectory(for: configuration, id: id)
        addressBook = AddressBook(in: options.directory, for: service)
        options.floatingHosts = addressBook.floatingHosts
        options.keyFile = arguments.value(.keyFile) ?? configuration.keyFile
        if let problem = options.directory.pathWarning(where: FileUtilities.exists) {
            throw UsageError("--data-dir \(options.directory.printable): \(problem)")
        }
        toleratedErrors = configuration.warnings
        let mayEscape =
            !givenService.command.isEmpty && ThisProcess.mayStartUnkillableChildren
        let capabilityWarning = mayEscape ? "raftd \(Self.missingKillCapabilityWarning)" : nil
        let unsignedWarning = configuration.ineffectiveSettingWarning(keyFile: options.keyFile)
        warnings =
            [unsignedWarning, capabilityWarning].compactMap(\.self)
            + arguments.conflictingValueMessages(except: ServiceOptions.repeatableFlags).map {
                "\($0); the last one counts"
            }
        options.warnings = toleratedErrors + warnings
        self.daemonOptions = options
    }

    /// Returns the data directory of the `raftd@` systemd unit that uses the given cluster file.
    ///
    /// An operator may run `raftd --check` in a shell while that unit is running. The check has to
    /// use the unit's directory to recognize the running peer. Otherwise, it would report that the
    /// peer's address is taken.
    ///
    /// The result is `nil` if no such unit has run, or if systemd has already named a directory in
    /// `STATE_DIRECTORY`.
    private static func systemdDataDirectory(forConfiguration path: String) -> String? {
        guard Environment.inherited["STATE_DIRECTORY"] == nil else { return nil }
        return unitInstances(forConfiguration: path).map { "/var/lib/raft/\($0)" }
            .first(where: FileUtilities.exists)
    }

    /// Returns each NAME for which `/etc/raft/NAME.json`, the file of `raftd@NAME`, is the given
    /// cluster file.
    static func unitInstances(forConfiguration path: String) -> [String] {
        let directory = ClusterConfiguration.systemDirectory
        let file = FileUtilities.realPath(path)
        return ((try? FileUtilities.names(in: directory)) ?? []).sorted()
            .filter {
                $0.hasSuffix(".json") && FileUtilities.realPath("\(directory)/\($0)") == file
            }
            .map { String($0.dropLast(".json".count)) }
    }

    /// Returns the data directory to use if `--data-dir` is not given.
    ///
    /// Under systemd, this is the unit's `StateDirectory=`. Otherwise, it is
    /// `raft-data/CLUSTER/ID`. A peer that already has data in `raft-data` keeps using it, even
    /// under systemd.
    private static func defaultDataDirectory(for configuration: ClusterConfiguration, id: NodeID?)
        -> String
    {
        let local = "raft-data/\(configuration.cluster)/\(id?.description ?? "")"
        guard !FileUtilities.exists("\(local)/identity") else { return local }
        return stateDirectory ?? local
    }

    /// The data directory that systemd has named for this process, if any.
    static var stateDirectory: String? {
        // A drop-in may add a directory for the service, and systemd sorts the directories by name,
        // so the peer's directory is not necessarily the first.
        let directories = Environment.inherited["STATE_DIRECTORY"]?.split(separator: ":") ?? []
        let own = directories.first { $0.contains(text: "/raft/") } ?? directories.first
        return own.map(String.init)
    }
}

extension AddressBook {
    /// Reads the book in a data directory, and gives it the floating addresses of this run.
    fileprivate init(in directory: String, for service: ServiceOptions) {
        let listed = Environment.inherited[FloatingAddress.witnessVariable]?.split(separator: ",")
        let floating = service.addresses + (listed ?? []).compactMap { FloatingAddress(String($0)) }
        let saved = AddressBook(in: directory)
        self.init(saved.entries, floatingHosts: floating.map(\.address.host), owner: saved.owner)
    }
}

extension ParsedArguments {
    /// Parses the value of a flag as an address to listen on, or returns `nil` if the flag was not
    /// given.
    fileprivate func parseListenAddress(_ flag: Flag) throws(UsageError) -> PeerAddress? {
        guard let text = value(flag) else { return nil }
        do throws(PeerAddress.ParseError) {
            return try PeerAddress(listeningOn: text)
        } catch {
            throw invalidValueError(for: flag, expected: error.expected, found: text)
        }
    }
}
