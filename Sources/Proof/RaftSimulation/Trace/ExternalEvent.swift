internal import Raft

/// An external event that affects a peer or the network.
enum ExternalEvent: Hashable, Sendable {
    case started(isEmpty: Bool)
    case killed, lostPower, paused, resumed
    case wiped, diskFailed
    case linkFault(FaultKind, with: NodeID, until: TrueTime)
    case partitioned(String, until: TrueTime)
    /// Links have been cut, each of which is given as the indices of its sender and its receiver.
    case linksCut([SIMD2<Int>])
    case linksRestored
    /// The guard process of a dead leader has ordered this peer to take over.
    case lastWillSent(to: NodeID)
    /// The service's command has started on the leader of this term.
    case commandStarted(Term)
    case commandEnded
    /// Any other event, described by a kind (for the `Recording`) and a text (for the `Trace`).
    case custom(Recording.EventCause.EventKind, String)

    /// The event's kind in a recording, and its text in a trace.
    var kindAndText: (kind: Recording.EventCause.EventKind, words: String) {
        switch self {
        case .started(let isEmpty): (.started, isEmpty ? "starts with an empty disk" : "starts")
        case .killed: (.killed, "is killed")
        case .lostPower: (.lostPower, "loses its power")
        case .paused: (.paused, "is stopped")
        case .resumed: (.resumed, "resumes, and reads what queued up")
        case .wiped: (.wiped, "gets a new, empty disk")
        case .diskFailed: (.diskFailed, "cannot write to its disk, and ends")
        case .linkFault(let fault, let peer, let end):
            (.linkFault, "has a \(fault) to peer \(peer) until \(end)")
        case .partitioned(let shape, let end): (.partition, "falls apart (\(shape)) until \(end)")
        case .linksCut: (.linksCut, "loses links")
        case .linksRestored: (.linksMended, "has all its links again")
        case .lastWillSent(let peer): (.willSent, "'s guard orders peer \(peer) to take over")
        case .commandStarted(let term): (.command, "'s command starts in term \(term)")
        case .commandEnded: (.command, "'s command has ended")
        case .custom(let kind, let words): (kind, words)
        }
    }
}
