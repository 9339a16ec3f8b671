internal import RaftJSON
internal import RaftPOSIX
internal import Raft

extension ClusterConfiguration {
    /// The most bytes to read from a file: several times what 101 peers need.
    private static let greatestFile = 1 << 20

    /// Loads a file; the error is why it cannot be read, or the first mistake in it.
    package static func load(_ path: String) throws(ConfigurationError) -> ClusterConfiguration {
        let file = try TextFile(
            path, atMost: greatestFile, ifMissing: "name another file with --config or RAFT_CONFIG")
        do throws(ConfigurationError) {
            var configuration = try ClusterConfiguration(json: file.bytes, fileName: path)
            configuration.fileName = path
            if file.isCutOff { configuration.objections.append("\(tooLarge(path))") }
            return configuration
        } catch {
            throw file.isCutOff ? tooLarge(path) : error
        }
    }

    private static func tooLarge(_ path: String) -> ConfigurationError {
        ConfigurationError(
            file: path, found: "the file is larger than 1 MiB, and the rest of it is not read")
    }

    /// The directory with the configurations of this machine's clusters.
    package static let systemDirectory = "/etc/raft"

    /// The configuration in the working directory.
    package static let localPath = "cluster.json"

    /// The path if there is no usual one; the error names the clusters to choose from.
    package static func fallbackPath(
        takesOnlyCluster: Bool, in directory: String = systemDirectory
    ) throws(ConfigurationError) -> String {
        let paths = WholeFile.paths(matching: "\(directory)/*.json").sorted()
        guard paths.count > (takesOnlyCluster ? 1 : 0) else { return paths.first ?? localPath }
        let choices = paths.map { "--config \($0)" }.joined(separator: " or ")
        throw ConfigurationError(file: directory, found: "choose a cluster with \(choices)")
    }

    /// The given path, otherwise that in `RAFT_CONFIG`, otherwise `cluster.json` in the working
    /// directory or in `/etc/raft`; `nil` if neither of these two files exists.
    package static func usualPath(given path: String?) -> String? {
        self.path(given: path, variable: Environment.inherited["RAFT_CONFIG"]) {
            WholeFile.exists($0)
        }
    }

    static func path(given path: String?, variable: String?, exists: (String) -> Bool) -> String? {
        if let path { return path }
        if let variable, !variable.isEmpty { return variable }
        return [localPath, "\(systemDirectory)/\(localPath)"].first(where: exists)
    }
}

/// Lines for `--check` and `raftctl check`, so that people see how their file was understood.
extension ClusterConfiguration {
    /// The timing, the priorities and a forbidden bootstrap, a sentence each.
    package var summary: [String] {
        let joining = "an empty peer only joins, and a lost majority waits for raftctl recover"
        return [timingSummary, prioritySummary] + (mayBootstrap ? [] : [joining])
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
        let consequence =
            isPreempting
            ? "the highest that is healthy leads" : "the highest that is healthy is elected"
        return "\(groups.joined(separator: "; ")); \(consequence)"
    }

    /// A warning if the file sets `"unsigned"` although there is no key file.
    package func unsignedAdvice(keyFile: String?) -> String? {
        guard saysUnsigned, keyFile == nil else { return nil }
        return "unsigned: has no effect without keys; nothing is signed"
    }
}

extension Timing {
    /// Reads the timing.
    ///
    /// The shortest timeout has to be at least twice the heartbeat, and the longest at least 1.5
    /// times the shortest and at most 5 s. So the upper bound of each value leaves room for the
    /// next one.
    init(_ file: Item) throws(ConfigurationError) {
        let longestLimit = UInt64(Self.longestTimeout.milliseconds)
        let shortestLimit = longestLimit * 2 / 3
        let heartbeat = try file["heartbeatMilliseconds", default: .number("100")]
            .wholeNumber(
                in: 100...shortestLimit / 2,
                expecting: "a whole number of milliseconds from 100 to \(shortestLimit / 2)")
        let timeouts = file[
            "electionTimeoutMilliseconds", default: .list([.number("300"), .number("600")])]
        let expected = "[shortest, longest], two whole numbers of milliseconds"
        let bounds = try timeouts.list(expecting: expected)
        guard bounds.count == 2 else { throw timeouts.refusal(expecting: expected) }
        let shortest = try bounds[0].wholeNumber(
            in: heartbeat * 2...shortestLimit,
            expecting:
                "a whole number of milliseconds from \(heartbeat * 2) (twice the heartbeat) to "
                + "\(shortestLimit)")
        let least = (shortest * 3 + 1) / 2
        let longest = try bounds[1].wholeNumber(
            in: least...longestLimit,
            expecting: "a whole number of milliseconds from \(least) (1.5 times the shortest "
                + "timeout) to \(longestLimit)")
        self.init(
            heartbeatInterval: .milliseconds(heartbeat),
            electionTimeout: .milliseconds(shortest) ... .milliseconds(longest),
            isProbing: try file["probing", default: .bool(true)].flag())
    }
}
