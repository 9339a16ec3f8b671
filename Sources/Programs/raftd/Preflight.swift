import RaftAuthentication
import RaftCommandLine
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftGuard
import RaftHost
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
    let run: RunOptions
    var checklist = PreflightReport()

    /// The text to print after the report, which contains the systemd drop-ins that are missing or
    /// out of date.
    var appendix = ""

    /// The resolved addresses of the peers that the cluster file lists by host name.
    var resolved: [PeerAddress: [SocketAddress]] = [:]

    var owner: DataDirectoryOwner {
        DataDirectoryOwner(cluster: run.configuration.cluster, id: run.id)
    }

    /// Runs all checks.
    init(_ run: RunOptions) {
        self.run = run
        let service = run.options.guardOptions
        checkConfiguration()
        checkPriorities()
        checkKeys()
        let isRunning = checkDirectory()
        checkRoom()
        checkAddresses(isRunning: isRunning)
        if let name = service.command.first { addProgram(name, called: "command") }
        checkFloatingAddresses()
        let units = checkServiceUnits()
        checkGates(of: units)
        if service.hasService || !units.isEmpty { checkTiming() }
        checkShell("--cleanup", service.cleanup)
        checkShell("--check-command", service.check)
        checkShell("--on-change", run.options.onChange)
        if ProcessID.isRoot { checkUnit() }
    }

    private mutating func checkConfiguration() {
        let count = run.configuration.peers.count
        checklist.add(
            .good,
            "\(run.path.printable): peer \(run.id) of \(count) in cluster "
                + run.configuration.cluster)
        for sentence in run.configuration.summary { checklist.add(.good, sentence) }
        for error in run.toleratedErrors { checklist.add(.bad, error) }
        for warning in run.warnings { checklist.add(.doubtful, warning) }
        if let advice = run.configuration.membership.evenNumberAdvice {
            checklist.add(.doubtful, advice)
        }
    }

    private mutating func checkPriorities() {
        if run.configuration.peers.allSatisfy({ $0.priority == 0 }) {
            checklist.add(.doubtful, "all peers have priority 0: there will never be a leader")
        } else if run.configuration.peer(run.id)?.priority == 0 {
            checklist.add(.good, "priority 0: this peer votes and never runs the service")
        }
    }

    private mutating func checkKeys() {
        guard let path = run.options.keyFile else { return }
        do throws(ConfigurationError) {
            let ring = try KeyFile.load(path)
            checklist.add(.good, "key file \(path.printable): \(ring)")
        } catch {
            checklist.add(.bad, "key file \(error)")
        }
        if run.configuration.unsigned == .accepted {
            checklist.add(
                .doubtful,
                "accepts unsigned datagrams as well: remove \"unsigned\" once all peers sign"
            )
        }
    }

    /// Checks the data directory, and returns whether the peer that is being checked may already be
    /// running.
    private mutating func checkDirectory() -> Bool {
        let path = run.options.directory
        guard FileUtilities.exists(path) else {
            let parent = path.nearestParent
            if FileUtilities.isWritable(parent) {
                checklist.add(.good, "data directory \(path.printable): can be made, a new peer")
            } else {
                checklist.add(
                    .bad,
                    "data directory \(path.printable): cannot be made, because "
                        + "\(parent.printable) is not writable")
            }
            return false
        }
        guard FileUtilities.isWritable(path) else {
            checklist.add(
                .doubtful,
                "data directory \(path.printable): this user cannot write to it; run the check as "
                    + "the user that runs the peer")
            return true
        }
        return examineDirectory(path)
    }

    private mutating func examineDirectory(_ path: String) -> Bool {
        do throws(StorageError) {
            let occupancy = try Storage.examine(path, of: owner, in: LocalFileSystem())
            let name = "data directory \(path.printable)"
            switch occupancy {
            case .blank: checklist.add(.good, "\(name): empty, a new peer")
            case .idle: checklist.add(.good, "\(name): that of \(owner)")
            case .inUse: checklist.addSignOfRunningPeer("\(name): in use, \(owner) is running")
            }
            checkMembers(Storage.readClusterMemory(path, of: owner, in: LocalFileSystem()))
            return occupancy == .inUse
        } catch {
            let isRepairable =
                error.isLogDamage && !run.configuration.isOnlyMember(run.id, in: path)
            let repair = "\(error.problem); start the peer, and it gets a new log from the others"
            checklist.add(.bad, "data directory \((isRepairable ? repair : "\(error)").printable)")
            return false
        }
    }

    /// The disk space that a full store can take up, in MiB (see the article "Data files").
    private static let mebibytesNeeded = 48

    private mutating func checkRoom() {
        let path = run.options.directory
        let existing = FileUtilities.exists(path) ? path : path.nearestParent
        guard let room = Storage.spaceAvailableForLog(existing, in: LocalFileSystem()),
            room >> 20 < Self.mebibytesNeeded
        else { return }
        checklist.add(
            .doubtful,
            "data directory \(path.printable): its disk has space for \(room >> 20) MiB, but a full "
                + "store needs up to \(Self.mebibytesNeeded) MiB; free some, or use a larger disk")
    }

    /// Warns if the cluster file may be outdated, because it lists other members than the peer last
    /// knew.
    private mutating func checkMembers(_ memory: ClusterMemory) {
        let membership = run.configuration.membership
        guard memory.mismatch(with: membership) != nil,
            !ClusterConfiguration.hasMembershipRecord(in: run.options.directory)
        else { return }
        checklist.add(
            .doubtful,
            "\(run.path.printable) names peers \(membership.members.commaSeparated), but this peer last knew a "
                + "leader of peers \(memory.members.commaSeparated): if the file is old, replace it"
        )
    }

    /// Warns if the leader's lease is too short to run a service.
    ///
    /// With such a lease, the service would be stopped before the next round of heartbeats renews
    /// the lease, even on a network without delay.
    private mutating func checkTiming() {
        var timing = run.configuration.timing
        timing.leaseNotice = run.options.guardOptions.plan.noticeBeforeEnd
        guard !timing.fits(roundTrip: .zero) else { return }
        checklist.add(
            .doubtful,
            "the lease is so short that the command would often be ended while a peer is down; "
                + Observation.advice(timing.electionTimeout(forRoundTrip: .zero)))
    }

    /// Checks whether the shell can parse a command, and whether the first program in that command
    /// exists.
    private mutating func checkShell(_ name: String, _ command: String?) {
        guard let command else { return }
        guard shell(#"/bin/sh -n -c "$1""#, command) else {
            return checklist.add(.bad, "\(name): the shell does not understand it")
        }
        guard let word = command.firstPlainWord else { return }
        // A word without a path may be built into the shell.
        let isBuiltIn = LaunchConfiguration.path(ofProgram: word) == nil && !word.contains("/")
        if isBuiltIn, shell(#"command -v "$1""#, word) { return }
        addProgram(word, called: name)
    }

    private mutating func addProgram(_ name: String, called role: String) {
        if let problem = LaunchConfiguration.problem(ofProgram: name) {
            checklist.add(.bad, "\(role) \(name.printable): \(problem.printable)")
        } else if let path = LaunchConfiguration.path(ofProgram: name) {
            checklist.add(.good, "\(role) \(name.printable): \(path.printable)")
        }
    }

    /// Runs a shell script with the given arguments, discards its output, and returns whether it
    /// succeeded.
    func shell(_ script: String, _ arguments: String...) -> Bool {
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

    /// The nearest ancestor directory of this path that exists.
    fileprivate var nearestParent: String {
        var parts = split(separator: "/", omittingEmptySubsequences: true).dropLast()
        let root = hasPrefix("/") ? "/" : "./"
        while !parts.isEmpty {
            let path = (root == "/" ? root : "") + parts.joined(separator: "/")
            if FileUtilities.exists(path) { return path }
            parts.removeLast()
        }
        return root
    }
}
