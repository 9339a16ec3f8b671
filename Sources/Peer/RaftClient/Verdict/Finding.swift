package import Raft
package import RaftWire

/// One thing that is wrong with a cluster, or worth knowing.
package struct Finding: Hashable, Sendable {
    package enum Severity: Hashable, Sendable, Comparable {
        /// Nothing is wrong yet.
        case advice
        /// The service runs once, and it can move as far as the operator wants it to.
        case warning
        /// A part has failed, the service is about to start, or a fault keeps it from moving.
        case fault
        /// The service does not run, may run twice, or the peers' files are at odds.
        case outage
    }

    package let severity: Severity
    package let peers: [NodeID]
    package let cause: String

    /// The next step; `nil` if there is only something to wait for.
    package let remedy: String?

    /// Whether a rolling restart must not stop the next peer.
    package var holdsRollout: Bool

    /// Whether it belongs in the one line of a summary; a peer's row or the outlook says the others.
    package var isSummarized = true

    /// Creates a finding; a fault holds up a rollout unless `holdsRollout` says otherwise.
    package init(
        _ severity: Severity, _ peers: [NodeID] = [], _ cause: String, remedy: String? = nil,
        holdsRollout: Bool? = nil
    ) {
        (self.severity, self.peers, self.cause, self.remedy) = (severity, peers, cause, remedy)
        self.holdsRollout = holdsRollout ?? (severity >= .fault)
    }

    /// The cause and the next step, in one sentence.
    package var text: String { remedy.map { "\(cause): \($0)" } ?? cause }

    /// The same finding, left out of the summary.
    var unsummarized: Finding {
        var finding = self
        finding.isSummarized = false
        return finding
    }
}

extension [NodeID] {
    /// A finding about these peers, with the verb for one or for several; `nil` if there are none.
    func finding(
        _ severity: Finding.Severity, _ one: String, _ several: String, _ rest: String,
        remedy: String? = nil, holdsRollout: Bool? = nil
    ) -> Finding? {
        sentence(one, several, rest).map {
            Finding(severity, self, $0, remedy: remedy, holdsRollout: holdsRollout)
        }
    }
}

// The verdict: does the service run once, and would it survive the loss of any one machine?
//
// It is a pure function of what the peers report. Every command, path and metric that says whether
// all is well prints or filters its findings, and the simulator tests them by killing each peer.
extension ClusterView {
    /// Everything that is wrong with the cluster, or worth knowing; what matters most comes first.
    package var findings: [Finding] {
        [outcomeFinding].compactMap(\.self) + memberFindings + fileFindings + pathFindings
            + peerFindings + serviceFindings + addressFindings + spareFindings
    }

    /// Whether there is an agreed leader, its service works, and the peers' files fit together.
    package var isHealthy: Bool { findings.allSatisfy { $0.severity < .outage } }

    /// Whether the service also runs at this moment, and no fault keeps it from moving.
    package var isSound: Bool { findings.allSatisfy { $0.severity < .fault } }

    /// What a rolling restart has to wait for; empty if it may stop any one peer.
    package var obstaclesToRollout: [Finding] { findings.filter(\.holdsRollout) }

    /// The ids of the peers whose reports satisfy a condition.
    package func ids(where isWanted: (StateReport) -> Bool) -> [NodeID] {
        reports.filter(isWanted).map(\.id)
    }
}
