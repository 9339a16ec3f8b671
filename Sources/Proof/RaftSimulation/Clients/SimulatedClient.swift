internal import Raft
internal import RaftStoreClient
internal import RaftClient
internal import RaftStore
internal import RaftSafetyChecker

/// A program that uses the store: one operation after the other, each on one of a few keys.
///
/// Some clients are a leader's service and write through its socket; others use `raftctl`.
struct SimulatedClient: Sendable {
    struct Operation: Hashable {
        let key: StoreKey
        var effect = KeyOperation.Effect.none

        /// The state that the key must have for the change to take effect; `nil` if unconditional.
        var expected: Known?

        /// The service whose key it is.
        var service = 0

        /// When the client asked.
        var start = TrueTime.zero
    }

    /// What a client has seen of a key.
    struct Known: Hashable {
        /// Zero if the key is missing.
        let revision: LogIndex
        let value: String?

        static let missing = Known(revision: .zero, value: nil)
    }

    /// Whether it is a service, which runs on the leader's machine.
    let isService: Bool

    /// The leadership that has started it, if it is a service.
    var home: Leadership?

    var operation: Operation?

    /// The connection to the socket on which it waits.
    var connection: Int?

    /// The pending exchange with the peers; `requests` signs its requests.
    var exchange: StoreExchange?
    var requests: SignedRequests?
    var wakeTime = TrueTime.never

    /// The machines of its file, by their places in the exchange.
    var machines: [Int] = []

    /// The peer that answered last, as far as it knows.
    var leader: Int?

    /// What it has seen of each key, for conditional changes.
    var known: [StoreKey: Known] = [:]

    /// The keys that clients use: only a few, to cause contention.
    ///
    /// Each service has its own, because nobody knows which values a recovery has kept.
    static func keys(of service: Int) -> [StoreKey] {
        ["a", "b/1", "cursor"].compactMap { StoreKey(service == 0 ? $0 : "\($0)-\(service)") }
    }

    /// Picks the next operation at random; `number` makes the written value unique.
    func next(_ number: Int, in service: Int, using chance: inout SeededGenerator) -> Operation {
        let key = chance.pick(Self.keys(of: service))
        let known = known[key]
        return switch chance.below(16) {
        case 0..<6: Operation(key: key)
        case 6..<9: Operation(key: key, effect: put(number, &chance))
        case 9..<13: Operation(key: key, effect: put(number, &chance), expected: known)
        case 13: Operation(key: key, effect: put(number, &chance), expected: .missing)
        case 14: Operation(key: key, effect: .value(nil))
        default:
            Operation(key: key, effect: .value(nil), expected: known?.value == nil ? nil : known)
        }
    }

    /// Most values are short; some take several datagrams, and several entries of the log.
    private func put(_ number: Int, _ chance: inout SeededGenerator) -> KeyOperation.Effect {
        let rest = chance.oneIn(32) ? chance.below(4_000) : 0
        return .value("\(number)" + String(repeating: ".", count: rest))
    }
}

extension SimulatedClient.Known {
    init(_ bytes: some Collection<UInt8>, at revision: LogIndex) {
        self.init(revision: revision, value: String(decoding: bytes, as: UTF8.self))
    }
}
