package import Raft
package import RaftClient
internal import RaftWire

// The findings about whether the cluster can do without another machine.
extension Finding.Code {
    /// The loss of one more peer would stop the service.
    package static let noSpare = Finding.Code(
        "noSpare", .warning, holdsRollout: true,
        causes: [
            .anywhere(diskFaults),
            .anywhere(
                .otherTiming, .unreachable, .outdated, .tooFar, .pathCut, .noVote, .catchingUp,
                .networkUnfit, .reverted),
        ]
    ) {
        Sentence($0.view.sparePeersDescription, remedy: "do not stop any machine")
    }

    /// No follower would take over from the leader, because the operator has drained the
    /// possible successors.
    package static let successorsDrained = Finding.Code(
        "successorsDrained", .warning, holdsRollout: true
    ) { $0.drainedSentence }

    /// The operator has drained a peer, which therefore avoids becoming the leader.
    package static let drained = Finding.Code(
        "drained", .warning, causes: [.onSamePeers(.noEligiblePeer, .successorsDrained)],
        label: .condition("drained"), detection: .peers { $0.isDrained }
    ) { $0.drainedSentence }

    /// The cluster cannot yet rely on a peer, so a rolling restart must not stop the next one.
    ///
    /// `NotReadyReason` lists the possible reasons.
    package static let notReady = Finding.Code(
        "notReady", .advice, holdsRollout: true,
        causes: [
            .onSamePeers(diskFaults),
            .onSamePeers(
                .outdated, .tooFar, .pathCut, .noVote, .catchingUp, .leaderWarming, .standbysFail,
                .standbysWarming, .stateMachineBlocked, .stateMachineWarming, .reverted),
        ]
    ) {
        Sentence(
            "\($0.names) \($0.are) not ready, because \($0.detail)",
            remedy: "if that lasts, \($0.seeLog)")
    }

    /// So many members run on one host that losing the host would leave no majority.
    package static let sharedHost = Finding.Code(
        "sharedHost", .warning
    ) {
        Sentence(
            "\($0.names) are on one host, \($0.detail), and its loss leaves no majority",
            remedy: "give each peer its own machine")
    }

    /// The cluster has an even number of peers, so it tolerates no more failures than a cluster
    /// with one peer fewer.
    package static let evenNumber = Finding.Code(
        "evenNumber", .advice, causes: [.anywhere(.awaitsReload)]
    ) { Sentence(includingRemedy: $0.detail) }

    /// The cluster has only one peer, and cannot survive any failure.
    package static let singlePeer = Finding.Code(
        "singlePeer", .advice, causes: [.anywhere(.noMajority)]
    ) { _ in
        Sentence("a single peer survives no failure", remedy: "use three peers to survive one")
    }
}

extension Wording {
    fileprivate var drainedSentence: Sentence {
        let commands = view.undrainCommands(for: peers)
        let condition = setup == .address ? "your server works" : "it can run"
        return Sentence(
            "\(names) \(are) drained",
            remedy: verdict.leaderServiceStatus == .failing && !view.isLeaderPaused
                ? "the service is down, so if \(condition) there, run \(commands)"
                : "when the work there is done, run \(commands)")
    }
}

extension ClusterView {
    /// A phrase that says how many more peers the cluster can lose.
    ///
    /// If too few peers are willing to lead, the phrase gives that as the reason.
    var sparePeersDescription: String {
        let phrase =
            sparePeerCount > 0
            ? "the cluster can lose \(pluralized(sparePeerCount, "more peer"))"
            : "the cluster cannot lose another peer"
        guard sparePeerCount < spareVoterCount else { return phrase }
        return successors.isEmpty
            ? "\(phrase), because no other peer would lead"
            : "\(phrase), because only \(machines.namesJoinedByAnd(successors.map(\.id))) would lead then"
    }

    /// Returns the commands that undrain the given peers, on whichever machine they are run.
    package func undrainCommands(for ids: [NodeID]) -> [AdvisedCommand] {
        ids.map { .raftctl("undrain", machines.argument(for: $0)) }
    }
}
