package import Raft

/// The size limits of the wire protocol, each with the reason for its value.
package enum Limits {
    /// The maximum size of a datagram in bytes.
    ///
    /// Including its IP and UDP headers, such a datagram fits into the 1,280 bytes that every IPv6
    /// link must carry. So it is never fragmented, which matters because losing one fragment would
    /// lose the whole datagram.
    package static let datagramBytes = 1_200

    /// The maximum number of datagrams of one AppendEntries request.
    static let piecesPerRequest = 64

    /// The maximum number of pieces that a follower keeps for incomplete requests.
    ///
    /// A leader never has more datagrams in flight.
    package static let waitingPieces = CongestionWindow.maximumSize

    /// The size in bytes to which a client pads a short query with spaces.
    ///
    /// No reply may be longer than its query, or else an attacker could forge a sender address and
    /// use a peer to amplify traffic. This size leaves room for an ordinary reply to GetState.
    package static let queryBytes = 768

    /// The length in bytes at which a peer cuts an error message in its state report.
    package static let reportedTextBytes = 1_000

    /// The largest number that a datagram may contain.
    ///
    /// It is 2⁵³ − 1, up to which every JSON parser represents integers exactly.
    package static let maximumNumber: UInt64 = 1 << 53 - 1

    /// The longest round-trip time that a datagram can report.
    ///
    /// A longer value is clamped to this limit, because rejecting the datagram would lose a
    /// heartbeat. A leader ignores replies that take longer than the longest election timeout
    /// anyway.
    package static let maximumRoundTrip = Timing.longestTimeout

    /// The allowed lengths of a cluster's name in bytes.
    ///
    /// Every datagram repeats the name, so a longer one would take too much room.
    package static let clusterNameBytes = 1...64

    /// The number of bytes of a store request or response that one datagram carries.
    ///
    /// In Base64 they take 832 characters. That leaves room for a cluster name of 64 bytes, the
    /// longest numbers and a signature.
    package static let pieceBytes = 624

    /// The number of bytes that an AppendEntries datagram needs for everything except its entries.
    ///
    /// This is the worst case, with the longest cluster name, 16 digits in every number, and a
    /// signature.
    static let appendEntriesOverheadBytes = 560

    /// The maximum size in bytes of a response from the key-value store.
    ///
    /// It is twice the capacity of the whole store.
    package static let storeResponseBytes = 8 << 20

    /// The maximum number of pages that a client accepts for one reply.
    ///
    /// It is many times what the metrics or the leader changes of any cluster need.
    package static let maximumPages = 4_096

    /// The maximum size of a snapshot in bytes, so that a wrong size in a datagram cannot make a
    /// follower allocate too much memory.
    package static let snapshotBytes: UInt64 = 1 << 26

    /// The maximum number of bytes that an encoded log entry needs in addition to its command.
    ///
    /// This covers the field names, the punctuation, two 16-digit numbers, and the comma before the
    /// next entry.
    static let entryOverheadBytes = 64

    /// The limits on how much of the log fits into an AppendEntries datagram of the standard size.
    package static let replication = replicationLimits(datagramBytes: datagramBytes)

    /// Returns the limits on how much of the log fits into an AppendEntries datagram of the given
    /// size.
    ///
    /// The limits count the bytes of commands before encoding. Base64 turns three bytes into four,
    /// and its padding may cost two more bytes for each command.
    static func replicationLimits(datagramBytes: Int) -> ReplicationLimits {
        ReplicationLimits(
            requestBytes: (datagramBytes - appendEntriesOverheadBytes) / 4 * 3,
            entryBytes: entryOverheadBytes / 4 * 3 + 2)
    }
}
