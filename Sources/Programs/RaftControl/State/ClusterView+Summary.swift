internal import Raft
internal import RaftClient
internal import RaftWire

/// The colour of a verdict or a headline; the words are those of the JSON.
enum Tone: String {
    /// All is well.
    case good
    /// There is a leader and a service, but something else is wrong.
    case warning
    /// There is no leader, the service does not do its work, or the peers have different files.
    case bad
    /// The state is unknown, or about to change; only a headline has this tone.
    case unknown
}

// The findings in one line, one colour, and one bit.
extension ClusterView {
    /// The leader and how many more peers the cluster can lose, or why there is no leader and what
    /// to do; then any other problem.
    var verdict: String { ([outcome] + warnings).joined(separator: "; ") }

    /// The problems beside the outcome.
    var warnings: [String] {
        findings.filter { $0.isSummarized && $0.severity > .advice }.map(\.text)
            + [fullStore].compactMap(\.self)
    }

    var tone: Tone {
        guard isHealthy else { return .bad }
        let areAgreed = peers.allSatisfy { $0.report?.leadership == agreement.leadership }
        return areAgreed && isSound && warnings.isEmpty ? .good : .warning
    }

    /// Whether the peers' reports give `raftctl check` no reason to fail.
    var passesCheck: Bool { isSound && fullStore == nil }

    /// Whether asking again is of no use to a check: all is well, or a peer is down.
    var isSettled: Bool { isSound || reports.count < peers.count }
}
