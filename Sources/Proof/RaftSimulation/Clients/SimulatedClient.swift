internal import Raft
internal import RaftStoreClient
internal import RaftClient
internal import RaftStore
internal import RaftSafetyChecker

/// A simulated program that uses the key-value store, and performs one operation at a time on a
/// small set of keys.
///
/// Some clients play the role of the leader's service, and send HTTP requests to that leader's
/// local socket. The other clients send datagrams as `raftctl` does. Every operation and its
/// outcome is passed to the `StoreChecker`, which checks that each key is linearizable.
struct SimulatedClient: Sendable {
    /// A read or a write of one key, or a deletion.
    struct Operation: Hashable {
        let key: StoreKey
        var effect = KeyOperation.Effect.none

        /// The revision and value that the key must have for a conditional write or deletion to
        /// succeed.
        ///
        /// This is `nil` if the operation is unconditional.
        var expected: KeyState?

        /// The state from which a read waits for the key to change, as `raftctl get --watch` does.
        var waitsAfter: KeyState?

        /// The other keys that a deletion removes at once, as `raftctl delete --prefix` does.
        var alsoDeleted: [StoreKey] = []

        /// The index of the cluster chain whose keys this operation uses.
        ///
        /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
        /// `TrackedCluster`). Any other recovery may lose committed writes, so it begins a new
        /// chain, and the clients switch to fresh keys.
        var clusterChain = 0

        /// The time at which the client started the operation.
        var start = TrueTime.zero
    }

    /// The revision and the value that a key had when a client last saw it.
    struct KeyState: Hashable {
        /// The log index of the key's last change, or zero if the key does not exist.
        let revision: LogIndex
        let value: String?

        static let missing = KeyState(revision: .zero, value: nil)
    }

    /// Whether the client plays the role of the service, which runs on the leader's machine and
    /// uses the local socket.
    let isService: Bool

    /// The leader that started this client as its service, together with that leader's term.
    ///
    /// This is `nil` if the client does not act as the service, or if no leader has started it yet.
    var leadership: LeaderIndexAndTerm?

    /// The operation in progress, or `nil` if the client is idle.
    var operation: Operation?

    /// The number of the socket connection on which the client is waiting for a response, or `nil`
    /// if there is none.
    var connection: Int?

    /// The datagram exchange for the current operation, or `nil` if there is none.
    var exchange: StoreExchange?
    /// The signer for the requests of `exchange`, or `nil` before the first exchange.
    var signer: RequestSigner?
    /// The time at which the client next checks `exchange` for retries and timeouts.
    var wakeTime = TrueTime.never

    /// The machine index of each peer in the client's cluster file.
    ///
    /// `exchange` identifies a peer by its position in this array.
    var machines: [Int] = []

    /// The position in `machines` of the peer that the client believes to be the leader, or `nil`
    /// if it knows no leader.
    var leader: Int?

    /// The log position that the last change has revealed, as between the batches of an import.
    var position: LogIndex?

    /// The revision and value that the client last saw for each key, which it uses for conditional
    /// writes.
    var lastSeen: [StoreKey: KeyState] = [:]

    /// Returns the keys on which the clients operate.
    ///
    /// There are only three, so that the clients contend for them. After a recovery that may have
    /// lost writes, nobody knows which values survived. Each cluster chain (clusters linked by
    /// lossless recoveries) therefore has its own keys.
    static func keys(of clusterChain: Int) -> [StoreKey] {
        ["a", "b/1", "cursor"].compactMap {
            StoreKey(clusterChain == 0 ? $0 : "\($0)-\(clusterChain)")
        }
    }

    /// Returns a random read, write or deletion.
    ///
    /// A written value begins with `number`, which makes it unique.
    func randomOperation(
        _ number: Int, in clusterChain: Int, using generator: inout SeededGenerator
    )
        -> Operation
    {
        let key = generator.pick(Self.keys(of: clusterChain))
        let lastSeen = lastSeen[key]
        return switch generator.number(below: 16) {
        case 0..<5: Operation(key: key)
        case 5: Operation(key: key, waitsAfter: isService ? nil : lastSeen)
        case 6..<9: Operation(key: key, effect: randomWrite(number, &generator))
        case 9..<13:
            Operation(key: key, effect: randomWrite(number, &generator), expected: lastSeen)
        case 13: Operation(key: key, effect: randomWrite(number, &generator), expected: .missing)
        case 14 where !isService && generator.oneIn(2):
            Operation(
                key: key, effect: .value(nil),
                alsoDeleted: Self.keys(of: clusterChain).filter { $0 != key })
        case 14: Operation(key: key, effect: .value(nil))
        default:
            Operation(
                key: key, effect: .value(nil), expected: lastSeen?.value == nil ? nil : lastSeen)
        }
    }

    /// Returns a write of a random value that begins with `number`.
    ///
    /// Most values are short, but some are padded so that they need several datagrams and several
    /// log entries.
    private func randomWrite(_ number: Int, _ generator: inout SeededGenerator)
        -> KeyOperation.Effect
    {
        let paddingLength = generator.oneIn(32) ? generator.number(below: 4_000) : 0
        return .value("\(number)" + String(repeating: ".", count: paddingLength))
    }
}

extension SimulatedClient.KeyState {
    init(_ bytes: some Collection<UInt8>, at revision: LogIndex) {
        self.init(revision: revision, value: String(decoding: bytes, as: UTF8.self))
    }
}
