internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// Why an incoming datagram was dropped; the raw values are the labels of a metric.
package enum DropReason: String, Error, Hashable, Sendable, CaseIterable {
    /// It has more bytes than allowed, and was not even parsed.
    case tooLong = "too_long"
    /// It is not a JSON object in UTF-8.
    case notJSON = "not_json"
    /// It has another version of the protocol.
    case otherVersion = "other_version"
    /// It belongs to another cluster.
    case otherCluster = "other_cluster"
    /// Its RPC is not known here.
    case unknownRPC = "unknown_rpc"
    /// A field is missing, or has a value that is not allowed.
    case malformed
    /// It is meant for another peer.
    case misaddressed
    /// It does not come from the configured address of the peer that it names.
    case stranger
    /// Its sender has another cluster.json.
    case otherConfiguration = "other_configuration"
    /// It answers a question that was never asked.
    case unasked
    /// It is so short that the reply would be longer.
    case shortQuery = "short_question"
    /// It is not signed with a key that is in use here.
    case unauthenticated
    /// It is signed, but was accepted before, or belongs to a session that is over.
    case replayed
    /// It is signed in an unknown session, and its peer is asked to open another one.
    case challenged
    /// It comes from a stranger, and there are too many datagrams from strangers.
    case tooMany = "too_many"

    init(_ error: WireError) {
        self =
            switch error {
            case .tooLong: .tooLong
            case .notJSON: .notJSON
            case .malformed: .malformed
            case .otherVersion: .otherVersion
            case .otherCluster: .otherCluster
            case .unknownRPC: .unknownRPC
            }
    }

    init(_ reason: RaftAuthentication.DropReason) {
        self =
            switch reason {
            case .unauthenticated: .unauthenticated
            case .replayed: .replayed
            }
    }
}

/// Why a datagram was not sent, or came back; the raw values are the labels of a metric.
@usableFromInline
package enum SendFailure: String, Hashable, Sendable, CaseIterable {
    /// The name of its receiver has no address yet, or none that this socket can reach.
    case unknownAddress = "unknown_address"
    /// It has a number or a length that no receiver would accept.
    case unencodable
    /// The socket's buffer was full.
    case bufferFull = "buffer_full"
    /// No route leads to the destination, or a rule forbids it.
    case unreachable
    /// It is too long for the network.
    case tooLong = "too_long"
    /// No process listens there.
    case refused
    /// The system gave another reason.
    case other
}

/// Counts dropped datagrams by source and reason, for one log line a minute at most.
struct DropSummary: Hashable, Sendable {
    private var groups: [Group] = []
    private var others: UInt64 = 0

    /// When the next summary is due.
    private(set) var deadline: Instant?

    /// How often a summary is written.
    static let interval = Duration.seconds(60)

    /// The maximum number of groups, so that a flood from many addresses does not fill the memory.
    static let capacity = 8

    /// Datagrams of one source that were dropped for the same reason.
    struct Group: Hashable, Sendable {
        let source: String
        let reason: DropReason
        var count: UInt64
    }

    mutating func note(_ reason: DropReason, from source: SocketAddress, at now: Instant) {
        deadline = deadline ?? now + Self.interval
        let host = source.hostText
        if let index = groups.firstIndex(where: { $0.source == host && $0.reason == reason }) {
            groups[index].count += 1
        } else if groups.count < Self.capacity {
            groups.append(Group(source: host, reason: reason, count: 1))
        } else {
            others += 1
        }
    }

    /// The summary, if it is due.
    mutating func take(at now: Instant) -> LogLine? {
        guard let deadline, now >= deadline else { return nil }
        defer { self = DropSummary() }
        return .datagramsRefused(groups, others: others)
    }
}
