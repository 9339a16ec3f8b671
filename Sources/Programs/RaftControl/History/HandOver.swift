internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// What is known about why a leader has handed over.
struct HandOver: Equatable {
    private enum Reason: Equatable {
        case failure(Outage)
        case planned(LeaderChange.HandOverReason)
        /// Only that leader knew the reason, and it has restarted or does not answer.
        case forgotten
    }

    private let leader: NodeID
    private let reason: Reason

    /// Explains the hand-over that has ended a tenure, or returns `nil` if there is nothing to add.
    init?(ending tenure: LeaderTimeline.Tenure) {
        leader = tenure.leadership.leader
        if let outage = tenure.openOutage, outage.cause?.isFailure == true {
            reason = .failure(outage)
        } else if let planned = tenure.handOverReason, tenure.isAddressOnly {
            reason = .planned(planned)
        } else if !tenure.reportingPeers.contains(leader), tenure.isAddressOnly {
            reason = .forgotten
        } else {
            return nil
        }
    }

    func description(_ machines: MachineNames) -> String {
        let name = machines.name(of: leader)
        return switch reason {
        case .failure(let outage): "\(outage.causeInWords ?? "") on \(name)"
        case .planned(.requested): "\(name) handed over on request, as in a transfer or a rehearsal"
        case .planned(.drained): "\(name) was drained, and handed over"
        case .planned(.priority): "\(name) handed over to a preferred machine"
        case .planned(.network): "\(name) handed over, because its network failed"
        case .forgotten: "\(name) handed over, and has since restarted or gone offline"
        }
    }
}
