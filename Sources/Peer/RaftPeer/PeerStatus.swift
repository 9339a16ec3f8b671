public import Raft
internal import RaftHost

/// What a peer knows about its cluster.
public struct PeerStatus: Hashable, Sendable {
    /// The peer's current term.
    public internal(set) var term: Term

    /// The leader of the current term, or `nil` if the peer knows of none.
    ///
    /// A follower gives up on a leader whose port is closed, or that has been silent for about
    /// an election timeout. The value is then `nil` until the follower hears a leader again.
    public internal(set) var leader: NodeID?

    /// Whether this peer believes that it is the leader.
    ///
    /// This value is only informational, because another peer may already have taken over. Use
    /// ``Peer/lead(_:)`` for work that must run on only one peer at a time.
    public internal(set) var isLeader = false

    /// Whether this peer's state machine has caught up with the cluster since the peer started.
    ///
    /// The target is the commit index at the time when this peer first heard from a leader. Once
    /// true, the value stays true, although ``Peer/readLocally(_:)`` can still see an outdated
    /// state.
    public internal(set) var isCaughtUp = false

    /// Whether this peer has been removed from the cluster, and can therefore be stopped.
    public internal(set) var isRemoved = false

    /// Whether the last snapshot exceeded 64 MiB, which is too large to send to another peer.
    ///
    /// While this is the case, the log keeps growing.
    public internal(set) var isSnapshotTooLarge = false
}

/// An error that a ``Peer`` throws when it cannot do what was asked.
public enum PeerError: Error, Hashable, CustomStringConvertible {
    /// Nothing was done, because this peer is not the leader or is handing over.
    ///
    /// The associated value is the peer that probably leads, or `nil` if none is known.
    case notLeader(NodeID?)

    /// It is unknown whether the command will take effect.
    case outcomeUnknown

    /// Nothing was done, because the command is longer than `limit` bytes.
    case commandTooLong(limit: Int)

    /// Nothing was done, because ``Peer/run()`` has ended.
    case stopped

    /// ``Peer/run()`` was called while the peer was already running.
    case alreadyRunning

    /// The peer cannot start or continue.
    ///
    /// The message describes the problem and how to fix it.
    case failed(String)

    /// A human-readable description of the error.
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

    /// Runs a closure, and converts the errors of internal modules into ``failed(_:)``, because
    /// their types are not public.
    static func wrappingErrors<Value>(_ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch let failure as HostFailure {
            throw PeerError.failed(failure.description(listenOption: "the argument listen:"))
        } catch {
            throw error as? PeerError ?? .failed("\(error)")
        }
    }
}
