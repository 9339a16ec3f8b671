import RaftAuthentication
import RaftCommandLine
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftGuard
import RaftHost
import RaftResources
import RaftServer
import RaftStorage

/// Implements `raftd --check`, which tests whether a peer could start with the given arguments.
///
/// The initializer runs all checks without starting the peer or its service. They cover the cluster
/// file, the keys, the data directory, the network addresses and the service. Each adds lines to a
/// `PreflightReport`, and a failed check does not stop the others, so the operator sees all
/// problems at once.
///
/// `raftctl init` and `raftctl join` run the same checks on drafts of their files, and read the
/// report as JSON.
struct Preflight {
    let runOptions: RunOptions
    var report = PreflightReport()

    /// The text to print after the report.
    ///
    /// It shows the correct contents of any systemd drop-ins that are missing or out of date.
    var appendix = ""

    /// Returns the addresses of a peer, once the names have been looked up.
    var lookUp: (PeerAddress) -> [SocketAddress] = { _ in [] }

    var owner: DataDirectoryOwner {
        DataDirectoryOwner(cluster: runOptions.configuration.cluster, id: runOptions.id)
    }

    /// Runs all checks.
    init(_ runOptions: RunOptions) {
        self.runOptions = runOptions
        let service = runOptions.daemonOptions.guardOptions
        checkConfiguration()
        checkPriorities()
        checkKeys()
        let isRunning = checkDataDirectory()
        checkDiskSpace()
        checkAddresses(isRunning: isRunning)
        checkTunnels()
        checkInstalledArguments()
        if let name = service.command.first { checkProgram(name, role: "command") }
        checkFloatingAddresses()
        let units = checkServiceUnits()
        checkGateDropIns(of: units)
        if service.hasService || !units.isEmpty { checkLeaseDuration() }
        checkShellCommand("--cleanup", service.cleanup)
        checkShellCommand("--check-command", service.check)
        checkShellCommand("--on-change", runOptions.daemonOptions.onChange)
        if ProcessID.isRoot { checkDaemonUnit() }
    }

    private mutating func checkConfiguration() {
        let count = runOptions.configuration.peers.count
        report.add(
            .good,
            "\(runOptions.configurationPath.printable): peer \(runOptions.id) of \(count) in cluster "
                + runOptions.configuration.cluster)
        for sentence in runOptions.configuration.summary { report.add(.good, sentence) }
        for error in runOptions.toleratedErrors { report.add(.bad, error) }
        for warning in runOptions.warnings { report.add(.doubtful, warning) }
        if let advice = runOptions.configuration.membership.evenNumberAdvice {
            report.add(.doubtful, advice)
        }
    }

    private mutating func checkPriorities() {
        if runOptions.configuration.peers.allSatisfy({ $0.priority == 0 }) {
            report.add(.doubtful, "all peers have priority 0: there will never be a leader")
        } else if runOptions.configuration.peer(runOptions.id)?.priority == 0 {
            report.add(.good, "priority 0: this peer votes and never runs the service")
        }
    }

    private mutating func checkKeys() {
        guard let path = runOptions.daemonOptions.keyFile else {
            guard runOptions.configuration.bootstrapConditions.needsKey else { return }
            return report.add(
                .doubtful,
                "no signing key: this peer can join a cluster, but creates none; set \"keyFile\" to "
                    + "a key from raftctl keygen, or set \"unsigned\": \"accepted\"")
        }
        do throws(ConfigurationError) {
            let ring = try KeyFile.load(path)
            report.add(.good, "key file \(path.printable): \(ring)")
        } catch {
            report.add(.bad, "key file \(error)")
        }
        if runOptions.configuration.unsigned == .accepted {
            report.add(
                .doubtful,
                "accepts unsigned datagrams as well: remove \"unsigned\" once all peers sign"
            )
        }
    }

    /// Checks the data directory, and returns whether the peer that is being checked may already be
    /// running.
    private mutating func checkDataDirectory() -> Bool {
        let path = runOptions.daemonOptions.directory
        guard FileUtilities.exists(path) else {
            let parent = path.nearestExistingPath
            if FileUtilities.isWritable(parent) {
                report.add(.good, "data directory \(path.printable): can be created, a new peer")
            } else {
                report.add(
                    .bad,
                    "data directory \(path.printable): cannot be created, because "
                        + "\(parent.printable) is not writable")
            }
            return false
        }
        guard FileUtilities.isWritable(path) else {
            report.add(
                .doubtful,
                "data directory \(path.printable): this user cannot write to it; run the check as "
                    + "the user that runs the peer")
            return true
        }
        return checkDataDirectoryContents(path)
    }

    private mutating func checkDataDirectoryContents(_ path: String) -> Bool {
        do throws(StorageError) {
            let occupancy = try Storage.directoryStatus(path, of: owner, in: LocalFileSystem())
            let name = "data directory \(path.printable)"
            switch occupancy {
            case .blank: report.add(.good, "\(name): empty, a new peer")
            case .idle: report.add(.good, "\(name): belongs to \(owner)")
            case .inUse: report.addAlreadyRunningWarning("\(name): in use, \(owner) is running")
            }
            checkForOutdatedMemberList(
                Storage.readClusterMemory(path, of: owner, in: LocalFileSystem()))
            return occupancy == .inUse
        } catch {
            let isRepairable =
                error.isLogDamage && !runOptions.configuration.isOnlyMember(runOptions.id, in: path)
            let repair =
                "\(error.problem); start the peer, and it gets a new Raft log from the others"
            report.add(.bad, "data directory \((isRepairable ? repair : "\(error)").printable)")
            return false
        }
    }

    /// The disk space that a full store can take up, in MiB (see the article "Data files").
    private static let mebibytesNeeded = 48

    private mutating func checkDiskSpace() {
        let path = runOptions.daemonOptions.directory
        guard
            let room = Storage.spaceAvailableForLog(
                path.nearestExistingPath, in: LocalFileSystem()),
            room >> 20 < Self.mebibytesNeeded
        else { return }
        report.add(
            .doubtful,
            "data directory \(path.printable): its disk has space for \(room >> 20) MiB, but a full "
                + "store needs up to \(Self.mebibytesNeeded) MiB; free some, or use a larger disk")
    }

    /// Warns if the cluster file may be outdated, because its members differ from those that the
    /// peer last saved.
    private mutating func checkForOutdatedMemberList(_ memory: ClusterMemory) {
        let membership = runOptions.configuration.membership
        guard memory.membershipMismatch(with: membership) != nil,
            !ClusterConfiguration.hasMembershipRecord(in: runOptions.daemonOptions.directory)
        else { return }
        report.add(
            .doubtful,
            "\(runOptions.configurationPath.printable) names peers \(membership.members.commaSeparated), but this peer last knew a "
                + "leader of peers \(memory.members.commaSeparated): if the file is old, replace it"
        )
    }

    /// Warns if the leader's lease is too short to run a service.
    ///
    /// The service is stopped shortly before the lease ends. If the lease is too short, that
    /// happens before the next heartbeats can renew it, even on a network without delay.
    private mutating func checkLeaseDuration() {
        var timing = runOptions.configuration.timing
        timing.leaseNotice = runOptions.daemonOptions.guardOptions.plan.noticeBeforeEnd
        guard !timing.fits(roundTrip: .zero) else { return }
        report.add(
            .doubtful,
            "the lease is so short that the command would often be stopped while a peer is down; "
                + Observation.advice(timing.electionTimeout(forRoundTrip: .zero)))
    }

    /// Checks whether the shell can parse a command, and whether the first program in that command
    /// exists.
    private mutating func checkShellCommand(_ name: String, _ command: String?) {
        guard let command else { return }
        guard runScript(#"/bin/sh -n -c "$1""#, command) else {
            return report.add(.bad, "\(name): the shell does not understand it")
        }
        guard let word = command.firstPlainWord else { return }
        // A word without a path may be built into the shell.
        let isBuiltIn = LaunchConfiguration.path(ofProgram: word) == nil && !word.contains("/")
        if isBuiltIn, runScript(#"command -v "$1""#, word) { return }
        checkProgram(word, role: name)
    }

    /// Reports if the installed unit's service cannot be checked, because its arguments are invalid
    /// or depend on variables.
    private mutating func checkInstalledArguments() {
        guard let installed = runOptions.installedService,
            case .failure(let error) = installed.options
        else { return }
        let unit = installed.unit
        if unit.argumentsWithVariables.isEmpty {
            report.add(.bad, "the ExecStart= line of \(unit.name) is invalid: \(error)")
        } else {
            report.add(
                .doubtful,
                "the service was not checked, because the ExecStart= line of \(unit.name) uses "
                    + "variables; give the service's options to raftd --check")
        }
    }

    /// Returns the name or path under which this process can check one of the service's programs.
    ///
    /// The result is `nil` if only the installed unit itself could find the program.
    func locateProgram(_ name: String) -> String? {
        guard let unit = runOptions.installedService?.unit else { return name }
        guard let paths = unit.possiblePaths(ofProgram: name) else { return nil }
        return paths.first { LaunchConfiguration.path(ofProgram: $0) != nil } ?? paths.first
    }

    private mutating func checkProgram(_ name: String, role: String) {
        guard let program = locateProgram(name) else {
            return report.add(
                .doubtful,
                "\(role) \(name.printable): not checked, because its location depends on the "
                    + "unit's variables or mounts")
        }
        if let problem = LaunchConfiguration.launchProblem(ofProgram: program) {
            report.add(.bad, "\(role) \(name.printable): \(problem.printable)")
        } else if let path = LaunchConfiguration.path(ofProgram: program) {
            report.add(.good, "\(role) \(name.printable): \(path.printable)")
        }
    }

    /// Runs a shell script with the given arguments, discards its output, and returns whether it
    /// succeeded.
    func runScript(_ script: String, _ arguments: String...) -> Bool {
        let launch = LaunchConfiguration(
            "/bin/sh", ["-c", "exec >/dev/null 2>&1; \(script)", "sh"] + arguments)
        guard var child = try? ChildProcess(launch) else { return false }
        return (try? child.wait()) == .status(0)
    }
}

extension String {
    /// The first word of this shell command, or `nil` if that word contains characters that the
    /// shell might expand or interpret.
    fileprivate var firstPlainWord: String? {
        guard let word = split(whereSeparator: \.isWhitespace).first else { return nil }
        let isPlain = word.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "/._-+".contains($0))
        }
        return isPlain ? String(word) : nil
    }

    /// This path if it exists, and otherwise its nearest ancestor directory that does.
    fileprivate var nearestExistingPath: String {
        FileUtilities.exists(self) || parentDirectory == self
            ? self : parentDirectory.nearestExistingPath
    }
}
