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
}
