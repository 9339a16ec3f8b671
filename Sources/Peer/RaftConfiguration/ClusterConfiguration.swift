package import RaftAuthentication
internal import RaftCommandLine
internal import RaftJSON
package import Raft

/// The content of `cluster.json`, checked: one cluster, its peers and its timing.
package struct ClusterConfiguration: Hashable, Sendable {
    package struct Peer: Hashable, Sendable {
        package let id: NodeID

        package let address: PeerAddress

        /// Its priority as a leader; a peer with priority 0 votes and never leads.
        package let priority: Int

    }

    /// The cluster's name: 1 to 64 letters, digits, dots, underscores and hyphens.
    package let cluster: String

    package let timing: Timing

    /// Whether a leader hands off to a healthy peer of higher priority.
    package let isPreempting: Bool

    /// Whether the peers may found a cluster, or recover from a lost majority, without an operator.
    package let mayBootstrap: Bool

    /// The path of the key file; `nil` if the cluster has no keys.
    ///
    /// A relative path is resolved against the directory of the configuration.
    package let keyFile: String?

    /// Whether unsigned datagrams are accepted, if there are keys.
    package let unsigned: UnsignedPolicy

    /// Whether the file has the key `unsigned`.
    let saysUnsigned: Bool

    /// The least severe level to log; `nil` if the file does not say.
    package let logLevel: LogLevel?

    /// The peers in the order of the file, 1 to 101, all with different ids and addresses.
    ///
    /// Members that the file omits may follow them (``adding(_:at:priority:)``).
    package private(set) var peers: [Peer]

    private var addedCount = 0

    /// What messages call the file: the path that it was loaded from, such as `/etc/raft/web.json`.
    package var fileName = ClusterConfiguration.localPath

    /// The peers that the file itself names.
    package var listed: ArraySlice<Peer> { peers.dropLast(addedCount) }

    /// Mistakes in the file that do not prevent a peer from starting, a sentence each.
    ///
    /// A cluster that already runs with such a file must start again after an upgrade. Only
    /// `--check` rejects the file.
    package internal(set) var objections: [String] = []

    /// The ids and the priorities of the peers in the file.
    package var membership: Membership {
        Membership(
            listed.map(\.id),
            priorities: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.priority) }))
    }

    package func peer(_ id: NodeID) -> Peer? { peers.first { $0.id == id } }

    /// The configuration as the file has it.
    package var asListed: Self {
        var configuration = self
        configuration.peers = Array(listed)
        configuration.addedCount = 0
        return configuration
    }

    /// The same configuration with a member that the file omits.
    package func adding(_ id: NodeID, at address: PeerAddress, priority: Int) -> Self {
        var configuration = self
        configuration.peers.append(Peer(id: id, address: address, priority: priority))
        configuration.addedCount += 1
        return configuration
    }
}

extension ClusterConfiguration {
    /// Parses the content of a file; the error is the first mistake.
    package init(json: [UInt8], fileName: String) throws(ConfigurationError) {
        let file: Item
        do throws(JSONProblem) {
            file = Item(file: fileName, key: "", value: try JSONParser.value(of: json))
        } catch {
            throw JSONMistake(file: fileName, bytes: json, problem: error).error
        }
        try file.checkKeys(
            [
                "cluster", "heartbeatMilliseconds", "electionTimeoutMilliseconds", "probing",
                "preempt", "bootstrap", "keyFile", "unsigned", "logLevel", "peers",
            ], expecting: "an object with the keys cluster and peers")
        cluster = try file["cluster"].clusterName()
        timing = try Timing(file)
        isPreempting = try file["preempt", default: .bool(false)].flag()
        mayBootstrap = try file["bootstrap", default: .bool(true)].flag()
        keyFile = try file["keyFile", default: .null].keyFile()
        let policy = file["unsigned", default: .string("refused")]
        unsigned = try policy.word(expecting: #""refused" or "accepted""#)
        saysUnsigned = !policy.isDefault
        logLevel = try file["logLevel", default: .null].logLevel()
        peers = try file["peers"].peers()
        if cluster.isKey {
            objections.append("cluster: this looks like a key, and every datagram shows it")
        }
    }

    /// Whether a cluster may have this name.
    package static func isName(_ name: String) -> Bool {
        1...64 ~= name.utf8.count
            && name.utf8.allSatisfy { $0.isLetter || $0.isDigit || "._-".utf8.contains($0) }
    }

    /// The keys that differ in another configuration and take effect only when this peer restarts.
    package func keysToRestart(_ id: NodeID, for other: ClusterConfiguration) -> [String] {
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

extension Item {
    fileprivate func clusterName() throws(ConfigurationError) -> String {
        let expected = "1 to 64 letters, digits, dots, underscores or hyphens"
        let name = try text(expecting: expected)
        guard ClusterConfiguration.isName(name) else { throw refusal(expecting: expected) }
        return name
    }

    /// The path of the key file; a relative path is resolved against this file's directory.
    fileprivate func keyFile() throws(ConfigurationError) -> String? {
        if isDefault { return nil }
        let expected = "the path of a file with keys"
        let path = try text(expecting: expected)
        guard !path.isEmpty else { throw refusal(expecting: expected) }
        guard !path.isKey else { throw refusal(expecting: expected, found: "a key") }
        guard !path.hasPrefix("/"), let slash = file.lastIndex(of: "/") else { return path }
        return file[...slash] + path
    }

    fileprivate func logLevel() throws(ConfigurationError) -> LogLevel? {
        if isDefault { return nil }
        let levels = LogLevel.allCases.map { "\"\($0.rawValue)\"" }
        return try word(expecting: levels.joined(separator: ", ")) as LogLevel
    }

    fileprivate func peers() throws(ConfigurationError) -> [ClusterConfiguration.Peer] {
        let expected = "a list of 1 to 101 peers"
        let items = try list(expecting: expected)
        guard 1...101 ~= items.count else {
            throw refusal(expecting: expected, found: "\(items.count)")
        }
        var peers: [ClusterConfiguration.Peer] = []
        for item in items { peers.append(try item.peer(besides: peers)) }
        return peers
    }

    private func peer(
        besides others: [ClusterConfiguration.Peer]
    ) throws(ConfigurationError) -> ClusterConfiguration.Peer {
        try refuseSeparatePort()
        try checkKeys(
            ["id", "address", "priority"], expecting: #"{ "id": 1, "address": "host:port" }"#)
        let id = NodeID(try self["id"].wholeNumber(in: 0...Term.last.number))
        if let twin = others.firstIndex(where: { $0.id == id }) {
            throw self["id"].refusal(
                expecting: "an id that no other peer has",
                found: "\(id), which peers[\(twin)] has")
        }
        let address = try self["address"].address()
        if let twin = others.firstIndex(where: { $0.address == address }) {
            throw self["address"].refusal(
                expecting: "an address that no other peer has",
                found: "\("\(address)".quoted), which peers[\(twin)] has")
        }
        let priority = try self["priority", default: .number("\(Membership.defaultPriority)")]
            .wholeNumber(in: 0...UInt64(Membership.priorityRange.upperBound))
        return .init(id: id, address: address, priority: Int(priority))
    }

    /// Rejects a port that has a key of its own, and says where it belongs.
    private func refuseSeparatePort() throws(ConfigurationError) {
        let port = self["port"]
        guard let value = port.value else { return }
        var expected = "the port in the address"
        if case .string(let host) = self["address"].value, let digits = value.plainText,
            let address = try? PeerAddress("\(host):\(digits)")
        {
            expected += ", \("\(address)".quoted)"
        }
        throw port.refusal(expecting: expected, found: "a key of its own")
    }

    private func address() throws(ConfigurationError) -> PeerAddress {
        let text = try text(expecting: "\"host:port\"")
        do throws(PeerAddress.Refusal) {
            return try PeerAddress(text)
        } catch {
            throw refusal(expecting: error.expected)
        }
    }
}

extension JSONValue {
    /// The text or the number, as it is written.
    fileprivate var plainText: String? {
        switch self {
        case .string(let text): text
        case .number(let spelling): spelling
        case .null, .bool, .list, .object: nil
        }
    }
}
