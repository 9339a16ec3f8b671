package import Raft

/// Every limit on input and output, with its reason.
package enum Limits {
    /// The size limit of a datagram, in bytes.
    ///
    /// With its headers, a datagram fits the smallest packet that every IPv6 link must carry (1,280
    /// bytes). So it is never cut into fragments: if one of them were lost, all would be lost.
    package static let datagramBytes = 1_200

    /// The size to which a short query is padded with spaces, in bytes.
    ///
    /// No reply may be longer than its query. Otherwise, a peer would amplify the traffic of a
    /// forged sender. The reply to GetState fits, with the state of a full store.
    package static let queryBytes = 768

    /// The greatest number in a datagram: 2⁵³ − 1, the last that every JSON reader keeps exactly.
    package static let number: UInt64 = 1 << 53 - 1

    /// The longest round trip in a datagram; a longer one is cut to this, so that it costs no
    /// heartbeat.
    ///
    /// A leader does not count replies that take longer than the longest election timeout.
    package static let roundTrip = Timing.longestTimeout

    /// The allowed length of a cluster's name, in bytes.
    ///
    /// That is enough for a name, and leaves room in every datagram, because each one repeats it.
    package static let clusterNameBytes = 1...64

    /// How much of a question about the store, or of its answer, one datagram carries, in bytes.
    ///
    /// In Base64, this is 832 characters. That leaves room for a name of 64 bytes, the longest
    /// numbers and a signature.
    package static let pieceBytes = 624

    /// The part of a datagram that an AppendEntries needs besides its entries, in bytes.
    ///
    /// This is the longest case: the name of the cluster, every number with 16 digits, and a
    /// signature.
    static let otherBytes = 560

    /// The size limit of an answer about the store, in bytes: twice that of the whole store.
    package static let answerBytes = 8 << 20

    /// The most pages of one reply: many times the metrics or the leader changes of any cluster.
    package static let pages = 4_096

    /// The size limit of a snapshot, in bytes, so that a wrong number costs no memory.
    package static let snapshotBytes: UInt64 = 1 << 26

    /// The size limit of an entry without its command, in bytes: names, punctuation, two numbers of
    /// 16 digits, and the comma before the next entry.
    static let entryFrameBytes = 64

    /// How much of a log fits into one AppendEntries.
    package static let replication = replication(datagramBytes: datagramBytes)

    /// How much of a log fits into one AppendEntries if a datagram has this size.
    ///
    /// The limits count the bytes of commands before they are encoded. Base64 turns three bytes
    /// into four, and its padding may cost two more for each command.
    static func replication(datagramBytes: Int) -> ReplicationLimits {
        ReplicationLimits(
            requestBytes: (datagramBytes - otherBytes) / 4 * 3,
            entryBytes: entryFrameBytes / 4 * 3 + 2)
    }
}
