internal import Raft

// Log lines about the leader's work and the state machine of a `RaftPeer`.
extension LogLine {
    static var workIgnoresCancellation: LogLine {
        LogLine(
            .error, "workLingers", [],
            "the work of RaftPeer's lead has ignored its cancellation for 10 s; hands over as "
                + "if this peer had crashed")
    }

    static func workFailed(_ error: String, in term: Term, backoff: Duration) -> LogLine {
        LogLine(
            .error, "workFailed", [.term(term), .detail(error)],
            "the work has failed in term \(term): \(error); hands over, or tries again in \(backoff.milliseconds) ms"
        )
    }

    static func workReturned(in term: Term) -> LogLine {
        LogLine(
            .warning, "workReturned", [.term(term)],
            "the work has returned in term \(term); this peer leads on, and starts the work again "
                + "only in its next term")
    }

    static func workWaitsBehindOtherWork(for duration: Duration) -> LogLine {
        LogLine(
            .warning, "workWaits", [],
            "a call of lead has waited \(duration.components.seconds) s behind other work, and "
                + "starts only after that has returned; to run several jobs at once, put them into "
                + "one task group")
    }

    static var stateMachineBlocked: LogLine {
        LogLine(
            .error, "stateMachineBlocked", [],
            "the state machine is blocked: a read, apply or a snapshot has not returned for 10 s, "
                + "and all commands and reads on this peer wait")
    }

    static var stateMachineResumed: LogLine {
        LogLine(.info, "stateMachineResumed", [], "the state machine is no longer blocked")
    }

    static var snapshotEmpty: LogLine {
        LogLine(
            .error, "snapshotEmpty", [],
            "snapshot() has returned no bytes, and init?(snapshot:) refuses an empty snapshot, so "
                + "the Raft log keeps growing; find the value that cannot be encoded")
    }
}
