internal import Raft
internal import RaftClient
internal import RaftStore

/// A program that uses the store: one operation after the other, each on one of a few keys.
///
/// Some clients are a leader's service and write through its socket; others use `raftctl`.
struct SimulatedClient: Sendable {
    enum Change: Hashable {
        case none
        case put([UInt8])
        case delete
    }

    struct Operation: Hashable {
        let key: StoreKey
        let change: Change

        /// The state that the key must have for the change to take effect; `nil` if unconditional.
        let expected: Known?

        /// When the client asked.
        var start = TrueTime.zero
    }

    /// What a client has seen of a key.
    struct Known: Hashable {
        /// Zero if the key is missing.
        let revision: LogIndex
        let value: [UInt8]?

        static let missing = Known(revision: .zero, value: nil)
    }

    /// The leadership that has started this program.
    struct Home: Hashable {
        let peer: Int
        let term: Term
    }

    /// Whether it is a service, which runs on the leader's machine.
    let isService: Bool

    /// Where it runs, if it is a service that was started.
    var home: Home?

    /// The pending operation.
    var operation: Operation?

    /// The connection to the socket on which it waits.
    var connection: Int?

    /// The pending exchange with the peers; `requests` signs its requests.
    var exchange: StoreExchange?
    var requests: SignedRequests?
    var wakeTime = TrueTime.never

    /// The peer that answered last, as far as it knows.
    var leader: Int?

    private var known: [StoreKey: Known] = [:]

    /// The keys that clients use: only a few, to cause contention.
    static let keys = ["a", "b/1", "cursor"].compactMap { StoreKey($0) }

    init(isService: Bool) { self.isService = isService }

    /// Picks the next operation at random; `number` makes the written value unique.
    func next(_ number: Int, using chance: inout SeededGenerator) -> Operation {
        let key = Self.keys[chance.below(Self.keys.count)]
        let known = known[key]
        return switch chance.below(16) {
        case 0..<6: Operation(key: key, change: .none, expected: nil)
        case 6..<9: Operation(key: key, change: .put(value(number, &chance)), expected: nil)
        case 9..<13: Operation(key: key, change: .put(value(number, &chance)), expected: known)
        case 13: Operation(key: key, change: .put(value(number, &chance)), expected: .missing)
        case 14: Operation(key: key, change: .delete, expected: nil)
        default:
            Operation(key: key, change: .delete, expected: known?.value == nil ? nil : known)
        }
    }

    /// Most values are short; some take several datagrams, and several entries of the log.
    private func value(_ number: Int, _ chance: inout SeededGenerator) -> [UInt8] {
        let rest = chance.below(32) == 0 ? chance.below(4_000) : 0
        return Array("\(number)".utf8) + repeatElement(UInt8(ascii: "."), count: rest)
    }

    /// Remembers a key's state for later conditional changes.
    mutating func note(_ known: Known, of key: StoreKey) { self.known[key] = known }
}
