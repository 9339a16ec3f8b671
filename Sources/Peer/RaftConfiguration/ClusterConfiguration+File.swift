internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft

extension ClusterConfiguration {
    /// The maximum number of bytes that are read from a cluster file.
    ///
    /// It is several times what 101 peers need.
    private static let maximumFileBytes = 1 << 20

    /// What `raftd` and `raftctl` advise if the cluster file does not exist.
    package static let adviceToNameAnotherFile = "name another file with --config or RAFT_CONFIG"

    /// Reads and validates the cluster file at a path.
    ///
    /// The error says why the file cannot be read, or describes the first problem in it. If the
    /// file does not exist, the error ends with `advice`.
    package static func load(_ path: String, ifMissing advice: String = adviceToNameAnotherFile)
        throws(ConfigurationError) -> ClusterConfiguration
    {
        let file = try TextFile(path, atMost: maximumFileBytes, ifMissing: advice)
        do throws(ConfigurationError) {
            var configuration = try ClusterConfiguration(json: file.bytes, fileName: path)
            configuration.fileName = path
            if file.isTruncated { configuration.warnings.append("\(fileTooLargeError(path))") }
            return configuration
        } catch {
            throw file.isTruncated ? fileTooLargeError(path) : error
        }
    }

    /// Returns the text of a cluster file in UTF-8, whichever encoding the file has.
    package static func contents(ofFile path: String) throws(ConfigurationError) -> [UInt8] {
        try TextFile(path, atMost: maximumFileBytes, ifMissing: adviceToNameAnotherFile).bytes
    }

    private static func fileTooLargeError(_ path: String) -> ConfigurationError {
        ConfigurationError(
            file: path, found: "the file is larger than 1 MiB, and the rest of it is not read")
    }

    /// The directory that holds the cluster files of all clusters on this machine.
    package static let systemDirectory = "/etc/raft"

    /// The relative path of the cluster file in the working directory.
    package static let localPath = "cluster.json"

    /// Returns the command that starts all peers of a cluster file, or `nil` unless the working
    /// directory is a checkout and the file is its `cluster.json`.
    package static func launchScript(forFile path: String) -> String? {
        let script = "./run-cluster.sh"
        let isLocal = FileUtilities.realPath(path) == FileUtilities.realPath(localPath)
        return isLocal && FileUtilities.exists(script) ? script : nil
    }

    /// Chooses a cluster file when ``findClusterFile(given:)`` has found none.
    ///
    /// The choice depends on the JSON files in `directory`:
    ///
    /// - If there are none, the result is ``localPath``.
    /// - If there is exactly one and `acceptingSoleFile` is true, the result is that file.
    /// - Otherwise, the method throws an error that lists the files to choose from.
    ///
    /// `optionsToChoose` returns the command-line options that the error suggests for these files.
    package static func fallbackClusterFilePath(
        acceptingSoleFile: Bool, in directory: String = systemDirectory,
        optionsToChoose: (_ paths: [String]) -> [String] = {
            $0.map { "--config \($0.shellQuoted)" }
        }
    ) throws(ConfigurationError) -> String {
        let paths = FileUtilities.paths(matching: "\(directory)/*.json").sorted()
        guard paths.count > (acceptingSoleFile ? 1 : 0) else { return paths.first ?? localPath }
        let choices = optionsToChoose(paths).joined(separator: " or ")
        throw ConfigurationError(file: directory, found: "choose a cluster with \(choices)")
    }

    /// Returns the path of the cluster file to use.
    ///
    /// In order of preference, this is the given path, the value of `RAFT_CONFIG`, `cluster.json`
    /// in the working directory, or `cluster.json` in `/etc/raft`. The result is `nil` if no path
    /// was specified and neither of the two default files exists.
    package static func findClusterFile(given path: String?) -> String? {
        self.findClusterFile(given: path, variable: Environment.inherited["RAFT_CONFIG"]) {
            FileUtilities.exists($0)
        }
    }

    static func findClusterFile(given path: String?, variable: String?, exists: (String) -> Bool)
        -> String?
    {
        if let path { return path }
        if let variable, !variable.isEmpty { return variable }
        return [localPath, "\(systemDirectory)/\(localPath)"].first(where: exists)
    }
}

/// The text with which `--check` and `raftctl check` show users how their cluster file was
/// understood.
extension ClusterConfiguration {
    /// A summary of the configuration for users, as a list of sentences.
    ///
    /// They describe the timing and the peers' priorities. They also say if the file turns the fast
    /// failover off, or forbids bootstrapping a cluster.
    package var summary: [String] {
        let joining = "a peer with an empty disk joins this cluster, and never creates another"
        let slow = #"with "fastFailover": false, that takes as long if the leader crashes"#
        return [timingSummary] + (timing.failover == .timeoutOnly ? [slow] : []) + [prioritySummary]
            + (mayBootstrap ? [] : [joining])
    }

    private var timingSummary: String {
        let timeout = timing.electionTimeout
        return
            "a leader sends a heartbeat every \(timing.heartbeatInterval.milliseconds) ms; after "
            + "\(timeout.lowerBound.milliseconds) to \(timeout.upperBound.milliseconds) ms without "
            + "one, another is elected"
    }

    private var prioritySummary: String {
        let priorities = Set(peers.map(\.priority)).sorted(by: >)
        guard priorities.count > 1 else {
            return "all peers have priority \(priorities.map(String.init).joined())"
        }
        let groups = priorities.map { priority in
            let ids = peers.filter { $0.priority == priority }.map(\.id.description)
            return "priority \(priority): \(ids.count == 1 ? "peer" : "peers") "
                + ids.joined(separator: ", ")
        }
        return "\(groups.joined(separator: "; ")); \(effectOfPriorities)"
    }

    /// A random timeout knows no priorities, but a failback corrects its choice.
    private var effectOfPriorities: String {
        guard !isPreempting else { return "the highest that is healthy leads" }
        return switch timing.failover {
        case .fast: "the highest that is healthy is elected"
        case .withoutProbing:
            #"a hand-over goes to the highest, but with "probing": false, chance decides who replaces a silent leader"#
        case .timeoutOnly:
            #"a hand-over goes to the highest, but with "fastFailover": false, chance decides any other election"#
        }
    }

    /// Returns a warning if the file says that unsigned datagrams are refused, although there is no
    /// key file.
    package func ineffectiveSettingWarning(keyFile: String?) -> String? {
        guard hasUnsignedSetting, unsigned == .refused, keyFile == nil else { return nil }
        return "unsigned: has no effect without keys; nothing is signed"
    }
}

extension Timing {
    /// Reads the heartbeat interval, the election timeouts and the failover mode from a cluster
    /// file.
    init(_ file: ConfigurationValue) throws(ConfigurationError) {
        let shortestLimit = UInt64(Self.longestMinimumTimeout.milliseconds)
        let heartbeat = try file["heartbeatMilliseconds", default: .number("100")].milliseconds(
            in: 100...shortestLimit / 2,
            ifTooShort: "a leader may send at most ten heartbeats a second, as in MIT's Raft lab",
            ifTooLong: "two heartbeat intervals must fit into the shortest election timeout")
        let timeouts = file[
            "electionTimeoutMilliseconds", default: .list([.number("300"), .number("600")])]
        let expected = "[shortest, longest], two whole numbers of milliseconds"
        let bounds = try timeouts.list(expecting: expected)
        guard bounds.count == 2 else { throw timeouts.invalidValueError(expecting: expected) }
        let shortest = try bounds[0].milliseconds(
            in: heartbeat * 2...shortestLimit,
            ifTooShort: "with less than two heartbeat intervals of \(heartbeat) ms, one late "
                + "heartbeat could start an election",
            ifTooLong: "a restarted peer relies on no lease being longer than that")
        let least = Self.narrowestElectionTimeout(from: .milliseconds(shortest)).upperBound
        let longest = try bounds[1].milliseconds(
            in: UInt64(least.milliseconds)...UInt64(Self.longestTimeout.milliseconds),
            ifTooShort: "with less than 4/3 of the shortest timeout, peers would often time out "
                + #"together and split the vote; to watch a tie, press "Split vote" in the playground"#,
            ifTooLong: "a failed leader has to be replaced within 5 s")
        self.init(
            heartbeatInterval: .milliseconds(heartbeat),
            electionTimeout: .milliseconds(shortest) ... .milliseconds(longest),
            failover: try FailoverMode(file))
    }
}

extension FailoverMode {
    /// Reads the settings `fastFailover` and `probing` from a cluster file.
    fileprivate init(_ file: ConfigurationValue) throws(ConfigurationError) {
        let isFast = try file["fastFailover", default: .bool(true)].boolean()
        let probing = file["probing", default: .bool(isFast)]
        switch (isFast, try probing.boolean()) {
        case (true, true): self = .fast
        case (true, false): self = .withoutProbing
        case (false, false): self = .timeoutOnly
        case (false, true):
            throw probing.invalidValueError(
                expecting: #"false, because "fastFailover": false turns probing off"#,
                found: "true; remove one of the two settings")
        }
    }
}
