public import Raft

/// A line of a peer's log.
public struct PeerLogLine: Hashable, Sendable, CustomStringConvertible {
    /// The severity of a line, which is `error`, `warning`, `info` or `debug`.
    public typealias Level = LogLevel

    /// The severity of this line.
    public let level: Level

    /// What has happened, without the level and the peer's id.
    public let message: String

    let peer: NodeID

    /// The whole line, which begins with the level and the peer's id, as in `warning peer 2: `.
    public var description: String { "\(level.rawValue) peer \(peer): \(message)" }
}
