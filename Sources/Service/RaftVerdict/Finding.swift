package import Raft

/// A problem with a cluster, or a fact that its operator should know.
///
/// A finding consists of a code and the peers that it concerns. ``Verdict`` collects the findings,
/// and puts each of them into words.
package struct Finding: Hashable, Sendable {
    /// How serious a finding is, with the cases ordered from the least to the most serious.
    package enum Severity: Hashable, Sendable, Comparable, CaseIterable {
        /// Nothing is wrong yet.
        case advice
        /// Something needs attention, but the service runs on exactly one machine.
        ///
        /// It can also still move to another machine, unless the operator has ruled that out.
        case warning
        /// A part of the cluster has failed, or the service cannot move to another machine.
        case fault
        /// The service is down, or may be running on two machines at once.
        case outage
    }

    package let code: Code
    /// The peers that the finding is about.
    ///
    /// The list is empty if the finding concerns the whole cluster.
    package let peers: [NodeID]

    /// Additional text for the finding's message, such as the reason why a reload was rejected.
    let detail: String

    /// How serious the finding is.
    ///
    /// Each code has a default severity, which is raised if the situation is worse than usual. A
    /// finding that is shown in place of its consequences also takes on their worst severity.
    package internal(set) var severity: Severity

    /// Whether a rolling restart must wait for this finding to go away before it stops the next
    /// peer.
    package internal(set) var holdsRollout: Bool

    /// Whether a cut path lies between peers that ignore each other because their files differ.
    var isCausedByFiles = false

    package init(_ code: Code, _ peers: [NodeID] = [], detail: String = "") {
        self.code = code
        self.peers = peers
        self.detail = detail
        severity = code.severity
        holdsRollout = code.holdsRollout
    }

    /// Returns a copy of this finding with its severity raised to `fault` if `isFault` is true.
    ///
    /// Callers use this when a minor problem turns out to keep the service from moving to another
    /// machine. An escalated finding also holds up a rolling restart.
    func escalatedToFault(if isFault: Bool) -> Finding {
        var finding = self
        if isFault {
            finding.severity = .fault
            finding.holdsRollout = true
        }
        return finding
    }
}
