public import Raft

/// What a peer knows about its cluster.
public struct PeerStatus: Hashable, Sendable {
    /// The peer's current term.
    public internal(set) var term: Term

    /// The leader of that term; `nil` if the peer knows none.
    public internal(set) var leader: NodeID?

    /// Whether this peer leads.
    ///
    /// This is news, not permission: another peer may lead already. Use ``Peer/lead(_:)`` for work
    /// that must run only once.
    public internal(set) var isLeader = false

    /// Whether the state machine has applied what was committed when this peer first heard a leader.
    ///
    /// It stays true from then on, although ``Peer/readLocally(_:)`` can still see an old state.
    public internal(set) var isCaughtUp = false

    /// Whether this peer is no longer a member, so that it can be stopped.
    public internal(set) var isRemoved = false

    /// Whether the log keeps growing, because the last snapshot had more than 64 MiB and so could
    /// not be sent to another peer.
    public internal(set) var isSnapshotTooLarge = false
}

/// Why a peer did not do what it was asked.
public enum PeerError: Error, Hashable, CustomStringConvertible {
    /// Nothing was done, because this peer does not lead or is handing over. This other peer may lead.
    case notLeader(NodeID?)

    /// The command may still take effect, or not.
    case outcomeUnknown

    /// Nothing was done, because the command has more than this many bytes.
    case commandTooLong(limit: Int)

    /// Nothing was done, because ``Peer/run()`` has ended.
    case stopped

    /// Another task has called ``Peer/run()``.
    case alreadyRunning

    /// The peer cannot start or continue; the text has the problem and its remedy.
    case failed(String)

    /// The error in words.
    public var description: String {
        switch self {
        case .notLeader(let leader?): "this peer does not lead; peer \(leader) does"
        case .notLeader(nil): "this peer does not lead, and knows no leader"
        case .outcomeUnknown: "the command may or may not take effect; read the state to find out"
        case .commandTooLong(let limit): "a command may have at most \(limit) bytes"
        case .stopped: "this peer has stopped; create a new one to run it again"
        case .alreadyRunning: "this peer is already running"
        case .failed(let reason): reason
        }
    }

    /// Converts the errors of the other modules, whose types are not public.
    static func describing<Value>(_ body: () throws -> Value) throws -> Value {
        do { return try body() } catch {
            throw error as? PeerError ?? .failed("\(error)".forLibrary)
        }
    }
}

extension String {
    /// This advice for the operator of `raftd`, with the library's argument in place of the flag.
    var forLibrary: String {
        replacing("--listen", with: "the argument listen:").replacing(
            "RAFT_TERM", with: "the fencing token RAFT_TERM")
    }
}
