internal import Raft
package import RaftClient
internal import RaftWire

extension ClusterView {
    /// The outages that single peers know of, even in a view that lacks all other peers.
    ///
    /// Such a view has no agreed leader, so a peer that says that it leads counts as the leader.
    package var peerOutages: [Finding] {
        let anywhere = (memberFindings + serviceFindings + addressFindings).filter {
            $0.severity == .outage
        }
        let onLeaders = reports.filter(\.isLeader).flatMap { leader in
            // No check runs during a pause, so an unchecked service may well work.
            let service = findings(onLeader: leader).filter {
                $0.code != .unchecked || !leader.isPaused
            }
            guard leader.isSlow else { return service }
            let isBlocked = leader.stateMachine == .blocked
            return service
                + [Finding(isBlocked ? .stateMachineBlocked : .stateMachineWarming, [leader.id])]
        }
        return anywhere + onLeaders
    }
}
