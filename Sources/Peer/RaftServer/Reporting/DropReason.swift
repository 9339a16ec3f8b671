internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// Why an incoming datagram was dropped.
///
/// The raw values are used as labels of a metric.
package enum DropReason: String, Error, Hashable, Sendable, CaseIterable {
    /// The datagram is longer than allowed, and was not parsed.
    case tooLong = "too_long"
    /// The datagram is not a JSON object in UTF-8.
    case notJSON = "not_json"
    /// The datagram uses a different version of the protocol.
    case otherVersion = "other_version"
    /// The datagram carries the name of a different cluster.
    case otherCluster = "other_cluster"
    /// The datagram names an RPC that this peer does not know.
    case unknownRPC = "unknown_rpc"
    /// A field is missing, or has a value that is not allowed.
    case malformed
    /// The datagram is addressed to a different peer.
    case misaddressed
    /// The datagram claims to be from a peer, but does not come from that peer's configured
    /// address.
    case stranger
    /// The sender has an incompatible `cluster.json`.
    case otherConfiguration = "other_configuration"
    /// The datagram is a reply to a query that this peer never sent, or no longer waits for.
    case unasked
    /// The query is shorter than its reply would be.
    ///
    /// Answering it would let an attacker amplify traffic.
    case shortQuery = "short_question"
    /// The datagram is not signed with a key that this peer has.
    case unauthenticated
    /// The datagram is signed, but has been accepted before or belongs to a session that has ended.
    case replayed
    /// The datagram is signed in an unknown session, so its sender has been challenged to open a
    /// new session.
    case challenged
    /// The datagram comes from an unknown sender, and exceeds the rate limit for such senders.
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

/// Why a datagram could not be sent or delivered.
///
/// The raw values are used as labels of a metric.
@usableFromInline
package enum SendFailure: String, Hashable, Sendable, CaseIterable {
    /// The receiver's host name has not resolved to an address that this socket can reach.
    case unknownAddress = "unknown_address"
    /// The message contains a number or a length that no receiver would accept.
    case unencodable
    /// The socket's buffer was full.
    case bufferFull = "buffer_full"
    /// There is no route to the destination, or a firewall rule forbids sending there.
    case unreachable
    /// The datagram is too large for the network.
    case tooLong = "too_long"
    /// No process is listening at the destination.
    case refused
    /// The operating system reported some other error.
    case other
}

/// Counts dropped datagrams by source and reason, so that they cause at most one log line per
/// minute.
struct DropSummary: Hashable, Sendable {
    private var groups: [DropsFromSource] = []
    private var ungroupedCount: UInt64 = 0

    /// When the next summary is due.
    ///
    /// The value is `nil` if nothing has been dropped since the last summary.
    private(set) var deadline: Instant?

    /// How long drops are collected before a summary is logged.
    static let interval = Duration.seconds(60)

    /// The maximum number of groups, so that a flood from many addresses cannot fill the memory.
    static let capacity = 8

    /// The datagrams from one IP address that were dropped for the same reason.
    struct DropsFromSource: Hashable, Sendable {
        let source: String
        let reason: DropReason
        var count: UInt64
    }

    mutating func countDrop(_ reason: DropReason, from source: SocketAddress, at now: Instant) {
        deadline = deadline ?? now + Self.interval
        let host = source.hostText
        if let index = groups.firstIndex(where: { $0.source == host && $0.reason == reason }) {
            groups[index].count += 1
        } else if groups.count < Self.capacity {
            groups.append(DropsFromSource(source: host, reason: reason, count: 1))
        } else {
            ungroupedCount += 1
        }
    }

    /// Returns the summary and starts counting from zero, or returns `nil` if no summary is due.
    mutating func takeSummaryIfDue(at now: Instant) -> LogLine? {
        guard let deadline, now >= deadline else { return nil }
        defer { self = DropSummary() }
        return .datagramsRefused(groups, others: ungroupedCount)
    }
}
