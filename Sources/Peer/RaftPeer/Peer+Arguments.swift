public import Raft
internal import RaftAuthentication
internal import RaftConfiguration
internal import RaftHost
internal import RaftJSON
internal import RaftPOSIX

/// A state machine without any state, for peers that only elect a leader.
public struct EmptyStateMachine: StateMachine, Hashable {
    /// A dummy property that gives the type a nonzero size.
    ///
    /// The thread sanitizer occasionally crashes when generic code passes an empty value around.
    private var padding = false

    /// Creates the empty state machine.
    public init() {}

    /// Restores the state machine from an empty snapshot, and rejects any other snapshot.
    public init?(snapshot: [UInt8]) { if !snapshot.isEmpty { return nil } }

    /// Ignores the command, and returns an empty response.
    public func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }

    /// Returns an empty snapshot.
    public func snapshot() -> [UInt8] { [] }
}

extension Peer {
    /// Creates a peer from arguments instead of a configuration file.
    ///
    /// This initializer locks and reads the data directory. It also writes `cluster.json` and, if
    /// there are keys, `cluster.key` to that directory, replacing any earlier versions, so that
    /// `raftctl --config` can find the cluster.
    ///
    /// - Parameters:
    ///   - machine: The state machine in its initial state. Omit it if the peers only elect a
    ///     leader.
    ///   - cluster: The name of the cluster.
    ///   - peers: The `host:port` of each peer, including this one.
    ///   - id: The id of this peer.
    ///   - dataDirectory: The directory for the peer's durable state, which is created if it is
    ///     missing.
    ///   - listen: The address to listen on. The default is this peer's address in `peers`.
    ///   - keys: Up to four keys from `raftctl keygen`. The first one is used for signing. Peers on
    ///     several machines create a cluster only with a key, unless you pass an empty list.
    ///   - electionTimeout: The shortest election timeout, from 200 ms to 3,333 ms.
    ///   - bootstrap: Whether the peers may create a new cluster, or recover from a lost majority.
    ///     By default they may, but on several machines, a new cluster needs all of its peers, and
    ///     a recovery that can lose a command needs `raftctl recover`. `true` lifts both limits.
    ///   - log: Receives the lines of the peer's log, on the peer's thread. It must not block.
    /// - Throws: ``PeerError/failed(_:)``, which names a wrong argument or a file that cannot be
    ///   used.
    public convenience init(
        _ machine: Machine = EmptyStateMachine(), cluster: String, peers: [NodeID: String],
        id: NodeID, dataDirectory: String, listen: String? = nil, keys: [String]? = nil,
        electionTimeout: Duration = .seconds(3), bootstrap: Bool? = nil,
        log: (@Sendable (PeerLogLine) -> Void)? = nil
    ) throws {
        let acceptsUnsigned = keys == []
        let keys = keys ?? []
        guard !dataDirectory.isEmpty else {
            throw invalidArgumentError("dataDirectory", expected: "a path", found: "nothing")
        }
        guard !keys.contains("") else {
            throw invalidArgumentError("keys", expected: "a key", found: "an empty string")
        }
        guard .milliseconds(200) ... .milliseconds(3_333) ~= electionTimeout else {
            throw invalidArgumentError(
                "electionTimeout", expected: "200 ms to 3,333 ms", found: "\(electionTimeout)")
        }
        let timeouts = Timing(shortestTimeout: electionTimeout).electionTimeout
        let json = """
            {
              "_note": "The program replaces this file at each start.",
              "cluster": \(cluster.quoted),
              "electionTimeoutMilliseconds": \([timeouts.lowerBound, timeouts.upperBound].map(\.milliseconds)),
              "bootstrap": \(bootstrap?.description ?? "null"),
              "unsigned": \(acceptsUnsigned ? "accepted".quoted : "null"),
              "keyFile": \(keys.isEmpty ? "null" : "cluster.key".quoted),
              "peers": [\(try Self.jsonObjects(for: peers).joined(separator: ","))
              ]
            }

            """
        let path = "\(dataDirectory)/cluster.json"
        let keyLines = keys.flatMap { "\($0)\n".utf8 }
        var file: ClusterConfiguration
        let ring: KeyRing?
        do {
            file = try ClusterConfiguration(json: Array(json.utf8), fileName: path)
            ring = keys.isEmpty ? nil : try KeyFile.keys(in: keyLines, mode: 0o600)
        } catch let error as ConfigurationError {
            throw invalidArgumentError(
                error.key ?? "peers", expected: error.expected ?? "", found: error.found)
        } catch let error as KeyFileError {
            throw invalidArgumentError("keys", expected: error.expected, found: error.found)
        }
        file = file.addingUnlistedPeer(owning: dataDirectory)?.file ?? file
        guard file.peer(id) != nil else {
            throw invalidArgumentError(
                "id", expected: "one of the peers \(peers.keys.sorted())", found: "\(id)")
        }
        try self.init(machine, file, at: path, id: id, listen, keyFile: file.keyFile, log) {
            // Lock the directory first, so that a wrong argument cannot overwrite another peer's
            // files.
            let files = try PeerFiles(
                id, of: file, directory: dataDirectory, keys: ring,
                lockTimeout: PeerThread.releaseTimeout)
            if let keyFile = file.keyFile {
                try FileUtilities.installFile(keyLines, at: keyFile, permissions: 0o600)
            }
            try FileUtilities.installFile(Array(json.utf8), at: path, permissions: 0o644)
            return files
        }
    }

    /// Validates the peers' addresses, and returns a JSON object for each peer.
    ///
    /// The parser of the cluster file would catch a bad address too, but its error would name an
    /// array index instead of the peer's id.
    private static func jsonObjects(for peers: [NodeID: String]) throws -> [String] {
        var seen = Set<PeerAddress>()
        return try peers.sorted(by: <).map { id, text in
            do {
                guard seen.insert(try PeerAddress(text)).inserted else {
                    throw invalidArgumentError(
                        "peers[\(id)]", expected: "an address that no other peer has",
                        found: text.quoted)
                }
            } catch let error as PeerAddress.ParseError {
                throw invalidArgumentError(
                    "peers[\(id)]", expected: error.expected, found: text.quoted)
            }
            return "\n    { \"id\": \(id), \"address\": \(text.quoted) }"
        }
    }
}

private func invalidArgumentError(_ argument: String, expected: String, found: String) -> PeerError
{
    .failed("\(argument): expected \(expected), found \(found)")
}
