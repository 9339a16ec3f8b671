/// The id of a peer, unique in its cluster; zero is an id like any other.
public struct NodeID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number in `cluster.json`, from 0 to 2⁵³ − 1.
    public let number: UInt64

    /// The id with this number.
    public init(_ number: UInt64) { self.number = number }

    /// Orders the peers of a cluster by their numbers.
    public static func < (one: NodeID, other: NodeID) -> Bool { one.number < other.number }

    /// The number alone.
    public var description: String { "\(number)" }
}

extension NodeID: ExpressibleByIntegerLiteral {
    /// The id with this number; `map(NodeID.init)` still means the other initializer.
    @_disfavoredOverload
    public init(integerLiteral number: UInt64) { self.number = number }
}

/// A term: Raft's logical clock (§5.1). "Terms are numbered with consecutive integers."
public struct Term: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number, which grows by one from term to term.
    public let number: UInt64

    /// The term before the first election.
    public static let zero = Term(0)

    /// The last term: 2⁵³ − 1, the greatest number that every JSON reader keeps exactly.
    public static let last = Term(1 << 53 - 1)

    /// The term with this number.
    public init(_ number: UInt64) { self.number = number }

    /// The term after this one.
    public var next: Term { Term(number + 1) }

    /// Whether one term is earlier than the other.
    public static func < (one: Term, other: Term) -> Bool { one.number < other.number }

    /// The number alone.
    public var description: String { "\(number)" }
}

/// An index in the log: "first index is 1" (Figure 2), and zero is the index before it.
public struct LogIndex: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The length of a log that ends at this index.
    public let number: UInt64

    /// The index before the first entry.
    public static let zero = LogIndex(0)

    /// The index with this number.
    public init(_ number: UInt64) { self.number = number }

    /// The next index.
    public var next: LogIndex { LogIndex(number + 1) }

    /// The index before this one; zero stays zero.
    public var previous: LogIndex { LogIndex(number == 0 ? 0 : number - 1) }

    /// Whether one index is lower than the other.
    public static func < (one: LogIndex, other: LogIndex) -> Bool { one.number < other.number }

    /// The number alone.
    public var description: String { "\(number)" }
}

extension Sequence<NodeID> {
    /// The peers as a list: `1, 2, 3`.
    package var listed: String { map(\.description).joined(separator: ", ") }

    /// The peers as the subject of a sentence: `peer 2`, `peers 1 and 3`, `peers 1, 2 and 3`.
    package var asPeers: String {
        let names = map(\.description)
        guard let last = names.last, names.count > 1 else { return "peer \(names.joined())" }
        return "peers \(names.dropLast().joined(separator: ", ")) and \(last)"
    }
}

/// One incarnation of a process, and the sequence numbers of its requests.
///
/// A sequence number is the sender's clock plus a random epoch, so a reply tells when its request
/// was sent. A clock starts again at each boot. Because of the epoch, a reply to a request of an
/// earlier incarnation does not count in this one (see <doc:Safety>).
struct Incarnation: Hashable, Sendable {
    private let epoch: UInt64

    /// The greatest sequence number, 2⁵³ − 1; zero follows.
    private static let numbers: UInt64 = 1 << 53 - 1

    init(epoch: UInt64) { self.epoch = epoch & Incarnation.numbers }

    func sequence(at instant: Instant) -> UInt64 {
        (epoch &+ instant.microseconds) & Incarnation.numbers
    }

    /// When this incarnation sends the request with this number.
    func instant(of sequence: UInt64) -> Instant {
        Instant(microseconds: (sequence &- epoch) & Incarnation.numbers)
    }
}
