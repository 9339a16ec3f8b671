package import RaftAuthentication
internal import RaftCommandLine
internal import RaftJSON
package import Raft
internal import RaftPOSIX
internal import RaftText

/// The validated contents of the cluster file (`cluster.json`), which names a cluster, its peers
/// and its timing.
///
/// Peers and clients read the same file, usually with `load`. People edit it by hand, so
/// parsing is strict and stops at the first problem. An unknown or repeated key is an error, and
/// each ``ConfigurationError`` says where the problem is, what was expected and what was found. A
/// few problems that must not stop a running cluster are collected in ``warnings`` instead.
///
/// The file lists the members that the operator wants, and the cluster's actual members may differ
/// during a membership change. A client can therefore extend its copy with
/// ``adding(_:at:priority:)``. ``peers`` includes such additions, while ``listedPeers`` has only
/// the peers from the file.
package struct ClusterConfiguration: Hashable, Sendable {
    package struct Peer: Hashable, Sendable {
        package let id: NodeID

        package let address: PeerAddress

        /// The peer's priority in leader elections.
        ///
        /// A peer with priority 0 votes, but never leads.
        package let priority: Int

    }

    /// The cluster's name: 1 to 64 letters, digits, dots, underscores and hyphens.
    package let cluster: String

    package let timing: Timing

    /// Whether a leader hands over leadership to a healthy peer with a higher priority.
    package let isPreempting: Bool

    /// Whether the peers may create a new cluster, or recover from the loss of a majority, without
    /// an operator.
    package let mayBootstrap: Bool

    /// Whether the cluster file sets `bootstrap` explicitly.
    let hasBootstrapSetting: Bool

    /// The path of the key file, or `nil` if the cluster has no keys.
    ///
    /// A relative path in the cluster file has already been resolved against that file's directory.
    package let keyFile: String?

    /// Whether peers and clients that have keys still accept unsigned datagrams, and whether peers
    /// without keys may create a cluster across machines.
    package let unsigned: UnsignedDatagramPolicy

    /// Whether the cluster file sets `unsigned` explicitly.
    let hasUnsignedSetting: Bool

    /// The least severe level of messages to log.
    ///
    /// It is `nil` if the cluster file does not set one.
    package let logLevel: LogLevel?

    /// The peers, in the order of the cluster file.
    ///
    /// The file lists 1 to 101 peers, all with different ids and addresses. They are followed by
    /// any members that were added with ``adding(_:at:priority:)``.
    package private(set) var peers: [Peer]

    private var addedCount = 0

    /// The path that the cluster file was loaded from, such as `/etc/raft/web.json`, for use in
    /// messages.
    package var fileName = ClusterConfiguration.localPath

    /// The options that `raftctl` needs on this machine to act on this cluster, for use in advice.
    ///
    /// The list is empty if `raftctl` would choose this file anyway.
    package var selectingOptions: [String] = []

    /// The path of `run-cluster.sh` if that script has started this cluster, for use in advice.
    package var script: String?

    /// The path of the file that exists while ``script`` cuts the network between the peers.
    package var scriptCutFile: String?

    /// How advice spells `raftctl` for a shell, which differs only for the cluster of ``script``.
    package var raftctlCommand = "raftctl"

    /// The peers that the cluster file itself lists, without any that were added later.
    package var listedPeers: ArraySlice<Peer> { peers.dropLast(addedCount) }

    /// Messages about problems in the cluster file that do not prevent a peer from starting.
    ///
    /// A cluster may already be running with such a file, and must still start after an upgrade. So
    /// only `--check` treats these problems as errors.
    package internal(set) var warnings: [String] = []

    /// The ids and priorities of the peers that the cluster file lists.
    package var membership: Membership {
        Membership(
            listedPeers.map(\.id),
            priorities: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.priority) }))
    }

    package func peer(_ id: NodeID) -> Peer? { peers.first { $0.id == id } }

    /// This configuration with only the peers that the cluster file lists.
    package var withoutAddedPeers: Self {
        var configuration = self
        configuration.peers = Array(listedPeers)
        configuration.addedCount = 0
        return configuration
    }

    /// Returns this configuration with an additional member that the cluster file does not list.
    package func adding(_ id: NodeID, at address: PeerAddress, priority: Int) -> Self {
        var configuration = self
        configuration.peers.append(Peer(id: id, address: address, priority: priority))
        configuration.addedCount += 1
        return configuration
    }
}

extension ClusterConfiguration {
    /// Parses and validates the contents of a cluster file, and throws an error for the first
    /// problem in it.
    package init(json: [UInt8], fileName: String) throws(ConfigurationError) {
        let file: ConfigurationValue
        do throws(JSONSyntaxError) {
            file = ConfigurationValue(
                file: fileName, keyPath: "", value: try JSONParser.parseValue(json))
        } catch {
            throw JSONErrorExplainer(file: fileName, bytes: json, problem: error).error
        }
        try file.requireKnownKeys(
            [
                "cluster", "heartbeatMilliseconds", "electionTimeoutMilliseconds", "fastFailover",
                "probing", "preempt", "bootstrap", "keyFile", "unsigned", "logLevel", "peers",
            ], expecting: "an object with the keys cluster and peers")
        cluster = try file["cluster"].clusterName()
        timing = try Timing(file)
        isPreempting = try file["preempt", default: .bool(false)].boolean()
        let bootstrap = file["bootstrap", default: .bool(true)]
        mayBootstrap = try bootstrap.boolean()
        hasBootstrapSetting = !bootstrap.isDefault
        keyFile = try file["keyFile", default: .null].keyFile()
        let policy = file["unsigned", default: .string("refused")]
        unsigned = try policy.enumCase(expecting: #""refused" or "accepted""#)
        hasUnsignedSetting = !policy.isDefault
        logLevel = try file["logLevel", default: .null].logLevel()
        peers = try file["peers"].peers()
        if cluster.looksLikeSecretKey {
            warnings.append("cluster: this looks like a key, and every datagram shows it")
        }
    }

    /// Returns whether a string is allowed as the name of a cluster.
    package static func isValidClusterName(_ name: String) -> Bool {
        guard 1...64 ~= name.utf8.count else { return false }
        return name.utf8.allSatisfy { $0.isLetterOrDigit || "._-".utf8.contains($0) }
    }

    /// Returns the names of the changed settings that peer `id` can apply only by restarting.
    ///
    /// `other` is the new configuration.
    package func settingsRequiringRestart(of id: NodeID, toApply other: ClusterConfiguration)
        -> [String]
    {
        let isSame = [
            ("cluster", cluster == other.cluster),
            ("heartbeatMilliseconds", timing.heartbeatInterval == other.timing.heartbeatInterval),
            ("electionTimeoutMilliseconds", timing.electionTimeout == other.timing.electionTimeout),
            ("keyFile", keyFile == other.keyFile), ("unsigned", unsigned == other.unsigned),
            ("peers", other.peer(id).map { $0.address == peer(id)?.address } ?? true),
        ]
        return isSame.filter { !$0.1 }.map(\.0)
    }
}

extension ConfigurationValue {
    fileprivate func clusterName() throws(ConfigurationError) -> String {
        let expected = "1 to 64 letters, digits, dots, underscores or hyphens"
        let name = try text(expecting: expected)
        guard ClusterConfiguration.isValidClusterName(name) else {
            throw invalidValueError(expecting: expected)
        }
        return name
    }

    /// Parses this value as the path of the key file, or returns `nil` if it is not set.
    ///
    /// A relative path is resolved against the cluster file's directory.
    fileprivate func keyFile() throws(ConfigurationError) -> String? {
        if isDefault { return nil }
        let expected = "the path of a file with keys"
        let path = try text(expecting: expected)
        guard !path.isEmpty else { throw invalidValueError(expecting: expected) }
        guard !path.looksLikeSecretKey else {
            throw invalidValueError(expecting: expected, found: "a key")
        }
        return path.hasPrefix("/") ? path : file.directoryPrefix + path
    }

    fileprivate func logLevel() throws(ConfigurationError) -> LogLevel? {
        if isDefault { return nil }
        let levels = LogLevel.allCases.map { "\"\($0.rawValue)\"" }
        return try enumCase(expecting: levels.joined(separator: ", ")) as LogLevel
    }

    fileprivate func peers() throws(ConfigurationError) -> [ClusterConfiguration.Peer] {
        let expected = "a list of 1 to 101 peers"
        let items = try list(expecting: expected)
        guard 1...101 ~= items.count else {
            throw invalidValueError(expecting: expected, found: "\(items.count)")
        }
        var peers: [ClusterConfiguration.Peer] = []
        for item in items { peers.append(try item.parsePeer(distinctFrom: peers)) }
        return peers
    }

    private func parsePeer(
        distinctFrom others: [ClusterConfiguration.Peer]
    ) throws(ConfigurationError) -> ClusterConfiguration.Peer {
        try rejectSeparatePortField()
        try requireKnownKeys(
            ["id", "address", "priority"], expecting: #"{ "id": 1, "address": "host:port" }"#)
        let id = NodeID(try self["id"].wholeNumber(in: 0...Term.last.number))
        if let duplicate = others.firstIndex(where: { $0.id == id }) {
            throw self["id"].invalidValueError(
                expecting: "an id that no other peer has",
                found: "\(id), which peers[\(duplicate)] has")
        }
        let address = try self["address"].address()
        if let duplicate = others.firstIndex(where: { $0.address == address }) {
            throw self["address"].invalidValueError(
                expecting: "an address that no other peer has",
                found: "\("\(address)".quoted), which peers[\(duplicate)] has")
        }
        let priority = try self["priority", default: .number("\(Membership.defaultPriority)")]
            .wholeNumber(in: 0...UInt64(Membership.priorityRange.upperBound))
        return .init(id: id, address: address, priority: Int(priority))
    }

    /// Throws if a peer's JSON object has a `port` field.
    ///
    /// The port belongs in `address`, and the error shows how to write it there.
    private func rejectSeparatePortField() throws(ConfigurationError) {
        let port = self["port"]
        guard let value = port.value else { return }
        var expected = "the port in the address"
        if case .string(let host) = self["address"].value, let digits = value.plainText,
            let address = try? PeerAddress("\(host):\(digits)")
        {
            expected += ", \("\(address)".quoted)"
        }
        throw port.invalidValueError(expecting: expected, found: "a key of its own")
    }

    private func address() throws(ConfigurationError) -> PeerAddress {
        let text = try text(expecting: "\"host:port\"")
        do throws(PeerAddress.ParseError) {
            return try PeerAddress(text)
        } catch {
            throw invalidValueError(expecting: error.expected)
        }
    }
}

extension JSONValue {
    /// The contents of a JSON string, or the original spelling of a JSON number.
    ///
    /// It is `nil` for any other value.
    fileprivate var plainText: String? {
        switch self {
        case .string(let text): text
        case .number(let spelling): spelling
        case .null, .bool, .list, .object: nil
        }
    }
}
