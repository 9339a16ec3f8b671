@_exported public import RaftAddress
public import RaftAuthentication
public import Raft
@_exported public import RaftMembers

/// Everything that the network, the disk, the clock and the files can tell a peer.
@usableFromInline
package enum ServerInput: Hashable, Sendable {
    /// The server listens; this is always the first input.
    case started(Startup)

    case datagram(ArrivedDatagram)

    /// A host refused a datagram, because no process listens there: a hint, not a proof.
    case refused(by: SocketAddress)

    /// A datagram could not be sent, or came back for another reason.
    case undelivered(SendFailure)

    /// The sockets listen at other addresses, and reach those of this family.
    case socketsReach(SocketAddress.Family)

    /// Time has passed; the server needs this input when its `deadline` is reached.
    case tick

    /// The time of day; only the term of a recovery depends on it.
    case wallClock(secondsSince2026: UInt64)

    /// An event for the algorithm, such as a change that the disk has saved.
    case event(Event)

    /// A ``SnapshotJob`` has decoded the snapshot that ends here; `nil` if it is unreadable.
    case snapshotRestored(LogPosition, Applier?)

    /// The disk has no room for the log, for this reason; `nil` if it has.
    case diskFull(String?)

    case disk(DiskNews)

    /// The membership record is on the disk, unless there is a reason why not.
    case recordSaved(failure: String?)

    /// The configuration was read again, with these changes, or cannot be used, for this reason.
    case configurationRead(ConfigurationChange)
    case configurationRefused(String)

    /// The key file was read again, with these keys, or cannot be used, for this reason.
    case keysRead(KeyRing)
    case keysRefused(String)

    /// A name was looked up; the peer has these addresses, or the name has none, for this reason.
    case resolved(NodeID, [SocketAddress])
    case lookupFailed(NodeID, String)

    /// The most datagrams to take in one turn, so that a flood cannot delay the heartbeats.
    ///
    /// A whole window fits, so that a large value takes one flush.
    @usableFromInline package static let datagramsPerTurn = CongestionWindow.largest
}

/// The facts about a start, for the log.
@usableFromInline
package struct Startup: Hashable, Sendable {
    package var endpoint: SocketAddress
    package var otherEndpoints: [SocketAddress]

    /// Repairs in the data directory, and probable mistakes in the settings, as sentences.
    package var repairs: [String]
    package var warnings: [String]

    package init(
        at endpoint: SocketAddress, and otherEndpoints: [SocketAddress] = [],
        repairs: [String] = [], warnings: [String] = []
    ) {
        self.endpoint = endpoint
        self.otherEndpoints = otherEndpoints
        self.repairs = repairs
        self.warnings = warnings
    }
}

@usableFromInline
package struct ConfigurationChange: Hashable, Sendable {
    /// The new log level; `nil` if it has not changed.
    package var logLevel: LogLevel?

    /// The changed keys of the configuration that take effect only after a restart.
    package var restartKeys: [String]

    /// The settings that take effect at once; `nil` if they stay as they are.
    package var file: ClusterFile?

    package init(logLevel: LogLevel? = nil, restartKeys: [String] = [], file: ClusterFile? = nil) {
        self.file = file
        self.logLevel = logLevel
        self.restartKeys = restartKeys
    }
}

@usableFromInline
package struct ArrivedDatagram: Hashable, Sendable {
    package let bytes: [UInt8]

    package let source: SocketAddress

    /// Whether the datagram was longer than the bytes that were read.
    package let isTruncated: Bool

    /// Whether only a process on this machine can have sent it.
    ///
    /// The kernel drops datagrams from outside that claim a loopback address. But `::ffff:127.0.0.1` is an
    /// ordinary address in an IPv6 packet, and not every kernel drops it.
    package let isLocal: Bool

    /// A datagram that has arrived at a socket of this family; by default, that of its source.
    package init(
        _ bytes: [UInt8], from source: SocketAddress, at family: SocketAddress.Family? = nil,
        isTruncated: Bool = false
    ) {
        isLocal = source.isLoopback && source.family == family ?? source.family
        self.bytes = bytes
        self.source = source
        self.isTruncated = isTruncated
    }
}
