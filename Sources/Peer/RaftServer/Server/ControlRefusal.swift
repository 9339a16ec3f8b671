internal import Raft
internal import RaftWire

/// Why a peer refuses a control request, as a sentence for people and a code for programs.
struct ControlRefusal {
    let reason: String
    let code: ControlReply.RefusalCode?
}

extension ControlRefusal {
    /// A peer without authentication keys accepts control requests only from its own machine.
    static let notLocal = ControlRefusal(
        reason: "accepted only from its own machine, over a loopback address", code: .notLocal)

    /// Returns a refusal that clients only print, and that therefore needs no code.
    static func because(_ reason: String) -> Self { Self(reason: reason, code: nil) }

    init(_ refusal: TransferRefusal) {
        reason = refusal.description
        code =
            switch refusal {
            case .unwilling: .unwilling
            case .noLiveFollower: .noLiveFollower
            case .notLeader, .underWay: nil
            }
    }

    /// `target` is the follower that the client has named, if any.
    init(_ blocker: Successors.Blocker, target: NodeID?) {
        let who = target.map { "peer \($0)" } ?? "every willing follower"
        reason =
            switch blocker {
            case .laggingLog: "\(who) lags behind the log; its disk may be full or slow"
            case .stuckRun(let peer): "the last run on peer \(peer) has not ended"
            case .failingCheck(let peer): "the check fails on peer \(peer)"
            }
        code = nil
    }
}
