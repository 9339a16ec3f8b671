public import Raft
internal import RaftAuthentication
internal import RaftConfiguration
internal import RaftHost
internal import RaftJSON
internal import RaftPOSIX

/// The state machine of peers that only elect a leader.
public struct EmptyStateMachine: StateMachine {
    /// The thread sanitizer crashes now and then on an empty value that generic code passes on.
    private var nothing = false

    /// The only state.
    public init() {}

    /// Refuses the snapshot of any other state machine.
    public init?(snapshot: [UInt8]) { if !snapshot.isEmpty { return nil } }

    /// Ignores the command.
    public func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }

    /// No bytes.
    public func snapshot() -> [UInt8] { [] }
}

extension Peer {
    /// Locks and reads the data directory, and replaces `cluster.json` and `cluster.key` in it, for
    /// `raftctl --config`.
    ///
    /// - Parameters:
    ///   - machine: The state machine in its initial state; leave it out for an election alone.
    ///   - cluster: The name of the cluster.
    ///   - peers: The `host:port` of each peer, including this one.
    ///   - id: The id of this peer.
    ///   - dataDirectory: The directory for the peer's durable state, created if it is missing.
    ///   - listen: Where to listen; by default, at this peer's address.
    ///   - keys: Up to four keys from `raftctl keygen`; the first one signs.
    ///   - electionTimeout: The shortest election timeout, from 200 ms to 3,333 ms.
    ///   - bootstrap: Whether the peers may found a cluster, or recover from a lost majority.
    ///   - log: Receives the lines of the peer's log, on the peer's thread. It must not block.
    /// - Throws: ``PeerError/failed(_:)``, which names a wrong argument or a file that cannot be used.
    public convenience init(
        _ machine: Machine = EmptyStateMachine(), cluster: String, peers: [NodeID: String],
        id: NodeID, dataDirectory: String, listen: String? = nil, keys: [String] = [],
        electionTimeout: Duration = .seconds(3), bootstrap: Bool = true,
        log: (@Sendable (String) -> Void)? = nil
    ) throws {
        guard !dataDirectory.isEmpty else { throw refusal("dataDirectory", "a path", "nothing") }
        guard !keys.contains("") else { throw refusal("keys", "a key", "an empty string") }
        guard .milliseconds(200) ... .milliseconds(3_333) ~= electionTimeout else {
            throw refusal("electionTimeout", "200 ms to 3,333 ms", "\(electionTimeout)")
        }
        let timeouts = Timing(shortestTimeout: electionTimeout).electionTimeout
        let json = """
            {
              "_note": "The program replaces this file at each start.",
              "cluster": \(cluster.quoted),
              "electionTimeoutMilliseconds": \([timeouts.lowerBound, timeouts.upperBound].map(\.milliseconds)),
              "bootstrap": \(bootstrap),
              "keyFile": \(keys.isEmpty ? "null" : "cluster.key".quoted),
              "peers": [\(try Self.objects(of: peers).joined(separator: ","))
              ]
            }

            """
        let path = "\(dataDirectory)/cluster.json"
        let keyLines = keys.flatMap { "\($0)\n".utf8 }
        var (file, ring): (ClusterConfiguration, KeyRing?)
        do {
            file = try ClusterConfiguration(json: Array(json.utf8), fileName: path)
            ring = keys.isEmpty ? nil : try KeyFile.keys(in: keyLines, mode: 0o600)
        } catch let error as ConfigurationError {
            throw refusal(error.key ?? "peers", error.expected ?? "", error.found)
        } catch let error as KeyFileError {
            throw refusal("keys", error.expected, error.found)
        }
        file = file.includingOwner(of: dataDirectory)?.file ?? file
        guard file.peer(id) != nil else {
            throw refusal("id", "one of the peers \(peers.keys.sorted())", "\(id)")
        }
        try self.init(machine, file, at: path, id: id, listen, keyFile: file.keyFile, log) {
            // The lock comes first, so that no mistake replaces the files of another peer.
            let files = try PeerFiles(
                id, of: file, directory: dataDirectory, keys: ring, patience: .zero)
            if let keyFile = file.keyFile {
                try WholeFile.install(keyLines, at: keyFile, permissions: 0o600)
            }
            try WholeFile.install(Array(json.utf8), at: path, permissions: 0o644)
            return files
        }
    }

    /// Checks the addresses here, because the errors of a file name places in a list, and not ids.
    private static func objects(of peers: [NodeID: String]) throws -> [String] {
        var seen = Set<PeerAddress>()
        return try peers.sorted(by: <).map { id, text in
            do {
                guard seen.insert(try PeerAddress(text)).inserted else {
                    throw refusal("peers[\(id)]", "an address that no other peer has", text.quoted)
                }
            } catch let error as PeerAddress.Refusal {
                throw refusal("peers[\(id)]", error.expected, text.quoted)
            }
            return "\n    { \"id\": \(id), \"address\": \(text.quoted) }"
        }
    }
}

private func refusal(_ argument: String, _ expected: String, _ found: String) -> PeerError {
    .failed("\(argument): expected \(expected), found \(found)")
}
