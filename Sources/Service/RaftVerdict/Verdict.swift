package import Raft
package import RaftClient
internal import RaftWire

/// Whether the service runs once, and whether another machine is ready to take it over.
///
/// It is a pure function of what the peers report. Every command, page and metric renders or
/// filters it, and the simulator tests it by killing each peer.
package struct Verdict: Sendable {
    package let view: ClusterView

    /// All that was found, consequences included; the worst comes first.
    package let detected: [Finding]

    /// What a person should read: the causes, the worst first.
    package let findings: [Finding]

    /// What a rolling restart has to wait for.
    package let obstaclesToRollout: [Finding]

    /// Judges a view, with the findings that only the asking machine can make.
    package init(_ view: ClusterView, adding local: [Finding] = []) {
        self.view = view
        let parts = [
            view.electionFindings, view.memberFindings, view.fileFindings, view.pathFindings,
            view.peerFindings, view.storeFindings, view.serviceFindings, view.addressFindings,
            view.spareFindings, local,
        ]
        detected = parts.flatMap(\.self).worstFirst
        let causes = detected.causes
        // A follower of a healthy cluster often lacks the last entry, which matters only to a rollout.
        findings = causes.filter { $0.severity > .advice || !$0.holdsRollout }
        obstaclesToRollout = causes.filter(\.holdsRollout)
    }

    package var severity: Finding.Severity { detected.first?.severity ?? .advice }

    /// The status of `raftctl state`: there is an agreed leader, and no second history.
    package var hasOneLeader: Bool { first(of: Finding.Code.ofElection + [.twoHistories]) == nil }

    /// The status of `raftctl check`, and the metric `raft_healthy`.
    package var passesCheck: Bool { severity < .fault }

    /// The status of `raftctl wait --ready`.
    package var isReady: Bool { obstaclesToRollout.isEmpty }

    /// Whether asking again is of no use to a check: all is well, or a peer is down.
    package var isSettled: Bool { passesCheck || first(of: [.unreachable]) != nil }

    /// The worst finding with one of these codes, even a consequence; about one peer, if given.
    package func first(of codes: [Finding.Code], about id: NodeID? = nil) -> Finding? {
        detected.first { codes.contains($0.code) && id.map($0.peers.contains) != false }
    }
}

extension ClusterView {
    package var verdict: Verdict { Verdict(self) }

    /// One finding about all peers that satisfy a condition, if there are any.
    func find(_ code: Finding.Code, where isFound: (StateReport) -> Bool) -> [Finding] {
        find(code, by: { isFound($0) ? "" : nil })
    }

    /// One finding for each detail, about the peers that report it.
    func find(_ code: Finding.Code, by detail: (StateReport) -> String?) -> [Finding] {
        reports.compactMap(detail).distinct.map { text in
            Finding(code, ids { detail($0) == text }, detail: text)
        }
    }
}

extension Array where Element: Hashable {
    /// The first of all equal elements, in their order.
    var distinct: Self {
        var seen = Set<Element>()
        return filter { seen.insert($0).inserted }
    }
}
