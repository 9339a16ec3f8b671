@_exported public import RaftAddress
public import RaftAuthentication
public import Raft
@_exported public import RaftMembers
internal import RaftWire

/// An input to a ``RaftServer`` from the network, the disk, the clock or the configuration files.
@usableFromInline
package enum ServerInput: Hashable, Sendable {
    /// The host has started listening.
    ///
    /// This is always the first input.
    case started(StartupInfo)

    case datagram(IncomingDatagram)

    /// A host refused a datagram because no process is listening at this address.
    ///
    /// That suggests that the peer there has died, but does not prove it.
    case refused(by: SocketAddress)

    /// A datagram could not be sent, or was returned for a reason other than a closed port.
    case undelivered(SendFailure)

    /// The host has moved its sockets to these addresses, and can now reach this address family.
    case listenAddressesChanged([SocketAddress], reaching: SocketAddress.Family)

    /// Time has passed.
    ///
    /// The server needs this input when its `deadline` is reached.
    case tick

    /// The current time of day.
    ///
    /// It is used only to choose the term of a recovery, and to date outages.
    case wallClock(since1970: Duration)

    /// An event for the Raft node, such as the confirmation that a change has been saved.
    case event(Event)

    /// A ``SnapshotJob`` has decoded the snapshot that ends at this position.
    ///
    /// The applier is `nil` if the snapshot is unreadable.
    case snapshotRestored(LogPosition, Applier?)

    /// The disk has no space for the log, for the given reason.
    ///
    /// `nil` means that it has space again. A lack of file descriptors counts as a full disk too.
    case diskFull(String?, isOutOfDescriptors: Bool = false)

    case disk(DiskEvent)

    /// A save of the membership record has ended.
    ///
    /// `failure` describes the error, and is `nil` if the record is on the disk.
    case recordSaved(failure: String?)

    /// The configuration was reloaded, and has these changes.
    case configurationRead(ConfigurationChange)
    /// The reloaded configuration cannot be used, for the given reason.
    case configurationRefused(String)

    /// The key file was reloaded, and has these keys.
    case keysRead(KeyRing)
    /// The reloaded key file cannot be used, for the given reason.
    case keysRefused(String)

    /// A DNS lookup has found these addresses for a peer.
    case resolved(NodeID, [SocketAddress])
    /// A DNS lookup has found no address for a peer, for the given reason.
    case lookupFailed(NodeID, String)

    /// The maximum number of datagrams that the host reads in one iteration of the event loop.
    ///
    /// The limit keeps a flood from delaying heartbeats. It allows a full congestion window, so
    /// that a large value is saved with a single flush.
    @usableFromInline package static let datagramsPerIteration = CongestionWindow.maximumSize
}

/// The facts that the server logs at startup: the bound addresses, repairs of the data directory,
/// and warnings.
@usableFromInline
package struct StartupInfo: Hashable, Sendable {
    package var endpoint: SocketAddress
    package var otherEndpoints: [SocketAddress]

    /// The repairs that were made to the data directory, each as a sentence for the log.
    package var repairs: [String]
    /// The probable errors in the settings, each as a sentence for the log.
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

/// What has changed in a reloaded configuration.
@usableFromInline
package struct ConfigurationChange: Hashable, Sendable {
    /// The new log level.
    ///
    /// The value is `nil` if the level has not changed.
    package var logLevel: LogLevel?

    /// The configuration keys that have changed, but take effect only after a restart.
    package var restartKeys: [String]

    /// Whether `raftctl update` or `join` has changed the service since the peer started.
    var isServiceOutdated: Bool { restartKeys.contains(StateReport.serviceRestartKey) }

    package mutating func markServiceAsOutdated() {
        restartKeys.append(StateReport.serviceRestartKey)
    }

    /// The new settings that take effect without a restart.
    ///
    /// The value is `nil` if they have not changed.
    package var file: ClusterFile?

    package init(logLevel: LogLevel? = nil, restartKeys: [String] = [], file: ClusterFile? = nil) {
        self.file = file
        self.logLevel = logLevel
        self.restartKeys = restartKeys
    }
}

@usableFromInline
package struct IncomingDatagram: Hashable, Sendable {
    package internal(set) var bytes: [UInt8]

    package let source: SocketAddress

    /// Whether the datagram was longer than the bytes that were read.
    package let isTruncated: Bool

    /// Whether the datagram is certain to come from a process on this machine.
    ///
    /// The kernel drops datagrams from the network that claim a loopback address. However,
    /// `::ffff:127.0.0.1` is an ordinary address in an IPv6 packet, and not every kernel drops it.
    /// So the source must also have the address family of the socket.
    package let isLocal: Bool

    /// Creates a datagram that has arrived at a socket of the given address family.
    ///
    /// The family defaults to that of `source`.
    package init(
        _ bytes: [UInt8], from source: SocketAddress, at family: SocketAddress.Family? = nil,
        isTruncated: Bool = false
    ) {
        let socketFamily = family ?? source.family
        isLocal = source.isLoopback && source.family == socketFamily
        self.bytes = bytes
        self.source = source
        self.isTruncated = isTruncated
    }
}
