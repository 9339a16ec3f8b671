internal import Raft

/// A line of a peer's log.
public struct PeerLogLine: Hashable, Sendable, CustomStringConvertible {
    /// The severity of a line, in ascending order, so that `level >= .warning` includes errors.
    public enum Level: String, Comparable, Sendable {
        case debug, info, warning, error

        /// Returns whether the first level is less severe than the second.
        public static func < (one: Level, other: Level) -> Bool { one.rank < other.rank }

        private var rank: Int {
            switch self {
            case .debug: 0
            case .info: 1
            case .warning: 2
            case .error: 3
            }
        }

        init(_ level: LogLevel) {
            self =
                switch level {
                case .debug: .debug
                case .info: .info
                case .warning: .warning
                case .error: .error
                }
        }
    }

    /// The severity of this line.
    public let level: Level

    /// What has happened, without the level and the peer's id.
    public let message: String

    let peer: NodeID

    /// The whole line, which begins with the level and the peer's id, as in `warning peer 2: `.
    public var description: String { "\(level.rawValue) peer \(peer): \(message)" }
}
