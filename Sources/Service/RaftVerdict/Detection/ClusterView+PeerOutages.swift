package import RaftClient
internal import RaftWire

extension ClusterView {
    /// The outages that a single peer's report can reveal, even if no other peer has replied.
    ///
    /// A single reply cannot establish an agreed leader, so any peer that claims to lead is treated
    /// as the leader.
    package var outagesKnownToSinglePeers: [Finding] {
        let parts = [
            membershipFindings, runningServiceFindings, declaredFindings, takeoverFindings,
            addressFindings,
        ]
        let anywhere = parts.joined().filter { $0.severity == .outage }
        let onLeaders = reports.filter(\.isLeader).flatMap { leader in
            // A pause can turn the health check off, so an unchecked service may well be working.
            let service = serviceProblems(onLeader: leader).filter {
                $0.code != .unchecked || !leader.isPaused
            }
            guard leader.hasSlowStateMachine else { return service }
            let isBlocked = leader.stateMachineFault == .blocked
            return service
                + [Finding(isBlocked ? .stateMachineBlocked : .stateMachineWarming, [leader.id])]
        }
        return anywhere + onLeaders
    }
}
