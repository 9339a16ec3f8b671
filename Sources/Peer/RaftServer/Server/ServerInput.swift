@_exported public import RaftAddress
package import RaftAuthentication
package import Raft
package import RaftGuard

/// Everything that can happen to a server.
package enum ServerInput: Hashable, Sendable {
    /// The server listens; this is always the first input.
    case started(Startup)

    case datagram(ArrivedDatagram)

    /// A host refused a datagram, because no process listens there: a hint, not a proof.
    case refused(by: SocketAddress)

    /// A datagram could not be sent, or came back for another reason.
    case undelivered(SendFailure)

    /// Time has passed; the server needs this input when its `deadline` is reached.
    case tick

    case signal(ServerSignal)

    /// An event for the algorithm, such as a saved change (``ServerActions/persisted``).
    case event(Event)

    /// The disk has no room for the log, for this reason; `nil` if it has.
    case diskFull(String?)

    case disk(DiskNews)

    /// A client wants a command applied; ``ServerActions/answers`` has the outcome.
    case command([UInt8], ticket: UInt64)

    /// A client wants to read the state machine, when ``ServerActions/answers`` allows it.
    case read(ticket: UInt64)

    /// A ``ServerJob`` has made this list of keys for a client.
    case listed([UInt8], ticket: UInt64)

    case guardReport(GuardReport)

    /// The guard has ended, and the command with it.
    case guardGone

    /// Another guard could not be started, for this reason; the next attempt follows.
    case guardFailed(String)

    /// The command's socket for the store cannot be made, for this reason, or was made again.
    case socketFailed(String)
    case socketRestored

    /// The command for changes of leader has ended, successfully or not.
    case hookEnded

    /// The command for changes of leader could not be started, for this reason.
    case hookFailed(String)

    /// The configuration was read again, with these changes, or cannot be used, for this reason.
    case configurationRead(ConfigurationChange)
    case configurationRefused(String)

    /// The key file was read again, with these keys, or cannot be used, for this reason.
    case keysRead(KeyRing)
    case keysRefused(String)

    /// A name was looked up; the peer has these addresses, or the name has none, for this reason.
    case resolved(NodeID, [SocketAddress])
    case lookupFailed(NodeID, String)
}

/// The facts about a start, for the log.
package struct Startup: Hashable, Sendable {
    package var endpoint: SocketAddress
    package var otherEndpoints: [SocketAddress]

    /// Repairs in the data directory, and probable mistakes in the settings, as sentences.
    package var repairs: [String]
    package var warnings: [String]

    /// Why the guarded command could not be started, as far as that shows without starting it.
    package var commandProblem: String?

    /// How the clean-up before the start failed, such as `exited with status 1`.
    package var cleanupProblem: String?

    package init(
        at endpoint: SocketAddress, and otherEndpoints: [SocketAddress] = [],
        repairs: [String] = [],
        warnings: [String] = [], commandProblem: String? = nil, cleanupProblem: String? = nil
    ) {
        self.endpoint = endpoint
        self.otherEndpoints = otherEndpoints
        self.repairs = repairs
        self.warnings = warnings
        self.commandProblem = commandProblem
        self.cleanupProblem = cleanupProblem
    }
}

package struct ConfigurationChange: Hashable, Sendable {
    /// The new log level; `nil` if it has not changed.
    package var logLevel: LogLevel?

    /// The changed keys of the configuration that take effect only after a restart.
    package var restartKeys: [String]

    package init(logLevel: LogLevel? = nil, restartKeys: [String] = []) {
        self.logLevel = logLevel
        self.restartKeys = restartKeys
    }
}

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

package enum ServerSignal: String, Hashable, Sendable, CaseIterable {
    case terminate = "SIGTERM"
    case interrupt = "SIGINT"
    case hangUp = "SIGHUP"
    case user1 = "SIGUSR1"
    case user2 = "SIGUSR2"
}
