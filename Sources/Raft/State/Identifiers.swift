/// The id of a peer, which is unique within its cluster.
///
/// Zero is an ordinary id, and does not mean "no peer".
public struct NodeID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The id as it appears in `cluster.json`, from 0 to 2⁵³ − 1.
    public let number: UInt64

    /// Creates an id from its number.
    public init(_ number: UInt64) { self.number = number }

    /// Returns whether the first id has a lower number than the second.
    public static func < (one: NodeID, other: NodeID) -> Bool { one.number < other.number }

    /// The id as a decimal number.
    public var description: String { "\(number)" }
}

extension NodeID: ExpressibleByIntegerLiteral {
    /// Creates an id from an integer literal.
    ///
    /// This overload is disfavored so that `map(NodeID.init)` still refers to `init(_:)`.
    @_disfavoredOverload
    public init(integerLiteral number: UInt64) { self.number = number }
}

/// A term, which is the unit of Raft's logical clock (§5.1).
///
/// "Terms are numbered with consecutive integers." Each term begins with an election and has at
/// most one leader.
public struct Term: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number of the term.
    public let number: UInt64

    /// The term before the first election.
    public static let zero = Term(0)

    /// The highest possible term, 2⁵³ − 1, which is the largest integer that every JSON parser
    /// represents exactly.
    public static let last = Term(1 << 53 - 1)

    /// Creates a term from its number.
    public init(_ number: UInt64) { self.number = number }

    /// The term after this one.
    public var next: Term { Term(number + 1) }

    /// Returns whether the first term is earlier than the second.
    public static func < (one: Term, other: Term) -> Bool { one.number < other.number }

    /// The term as a decimal number.
    public var description: String { "\(number)" }
}

/// The index of an entry in the log, where the "first index is 1" (Figure 2).
public struct LogIndex: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The index as a number, which is also the length of a log that ends at this index.
    public let number: UInt64

    /// The index before the first entry.
    public static let zero = LogIndex(0)

    /// Creates an index from its number.
    public init(_ number: UInt64) { self.number = number }

    /// The index after this one.
    public var next: LogIndex { LogIndex(number + 1) }

    /// The index before this one, or zero if this index is zero.
    public var previous: LogIndex { LogIndex(number == 0 ? 0 : number - 1) }

    /// Returns whether the first index is lower than the second.
    public static func < (one: LogIndex, other: LogIndex) -> Bool { one.number < other.number }

    /// The index as a decimal number.
    public var description: String { "\(number)" }
}

extension Sequence<NodeID> {
    /// The ids separated by commas, such as `1, 2, 3`.
    package var commaSeparated: String { map(\.description).joined(separator: ", ") }

    /// The ids as a phrase for use in a sentence, such as `peer 2`, `peers 1 and 3` or `peers 1, 2
    /// and 3`.
    package var asPeers: String {
        let names = map(\.description)
        guard let last = names.last, names.count > 1 else { return "peer \(names.joined())" }
        return "peers \(names.dropLast().joined(separator: ", ")) and \(last)"
    }
}

/// The identity of one run of a peer's process, which determines the sequence numbers of its
/// requests.
///
/// A sequence number is the sender's clock reading plus a random offset, the *epoch*. A reply
/// repeats the number, so the sender can tell when it sent the request. The clock alone would be
/// ambiguous, because it restarts at every boot. Each run has a different epoch, so a delayed reply
/// to an earlier run does not count (see <doc:Safety>).
struct Incarnation: Hashable, Sendable {
    private let epoch: UInt64

    /// The highest sequence number, 2⁵³ − 1, after which the numbers wrap around to zero.
    private static let sequenceMask: UInt64 = 1 << 53 - 1

    init(epoch: UInt64) { self.epoch = epoch & Incarnation.sequenceMask }

    func sequenceNumber(at instant: Instant) -> UInt64 {
        (epoch &+ instant.microseconds) & Incarnation.sequenceMask
    }

    /// Returns the time at which this peer sent the request with the given sequence number.
    func requestSendTime(of sequence: UInt64) -> Instant {
        Instant(microseconds: (sequence &- epoch) & Incarnation.sequenceMask)
    }
}
