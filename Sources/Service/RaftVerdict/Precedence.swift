internal import Raft

// A cause hides its consequences from the reader, but never lowers an exit status.
extension Finding.Code {
    /// For a consequence, the causes that explain it anywhere in the cluster.
    static let causes: [Self: [Self]] = [
        .secondCluster: [.twoHistories],
        .otherMembers: [.awaitsReload],
        .clusterExists: [.otherTiming, .awaitsReload],
        .memberHeard: [.otherTiming],
        .waitsToJoin: [.nothingToJoin, .otherTiming, .awaitsReload],
        .membersChanging: [.awaitsReload, .otherMembers],
        .evenNumber: [.awaitsReload],
        .singlePeer: [.noMajority],
        .slowRoundTrip: [.tooFar],
        .noSpare: ofDisk + [
            .otherTiming, .unreachable, .outdated, .tooFar, .pathCut, .noVote, .catchingUp,
            .networkUnfit, .reverted,
        ],
    ]

    /// For a consequence, the causes that explain it if they are about all of its peers.
    static let causesOnPeer: [Self: [Self]] = [
        .serviceNotRunning: [
            .noLease, .cleanupFailed, .paused, .stateMachineBlocked, .stateMachineWarming,
        ],
        .unchecked: [.paused],
        .catchingUp: [.reverted],
        .unreachable: [.noMajority],
        .replyShortened: [.narrowPath],
        .noLease: [.serviceFails],
        .otherTiming: [.reloadRefused],
        .awaitsReload: [.reloadRefused],
        .otherLayout: [.reloadRefused, .needsRestart],
        .needsRestart: [.otherTiming],
        .noVote: [.diskReadOnly, .diskUnwritable, .nothingToJoin, .clusterExists, .waitsToJoin],
        .noSuccessor: [.checkFails],
        .failedBefore: [.noSuccessor],
        .cannotStart: [.noSuccessor, .standbysFail],
        .drained: [.noEligiblePeer, .successorsDrained],
        .notReady: ofDisk + [
            .outdated, .tooFar, .pathCut, .noVote, .catchingUp, .leaderWarming, .standbysFail,
            .standbysWarming, .stateMachineBlocked, .stateMachineWarming, .reverted,
        ],
    ]
}

extension Finding {
    fileprivate func explains(_ other: Finding) -> Bool {
        // Peers with different timings ignore each other.
        if code == .otherTiming, other.code == .pathCut {
            let sides = other.peers.map(peers.contains)
            return sides.dropFirst().allSatisfy { $0 != sides[0] }
        }
        return Code.causes[other.code, default: []].contains(code)
            || Code.causesOnPeer[other.code, default: []].contains(code)
                && other.peers.allSatisfy(peers.contains)
    }
}

extension [Finding] {
    var worstFirst: [Finding] {
        func rank(_ finding: Finding) -> Int {
            Finding.Code.allCases.firstIndex(of: finding.code) ?? 0
        }
        return sorted { ($1.severity, rank($0)) < ($0.severity, rank($1)) }
    }

    /// The findings that no other one explains, each as severe as its worst consequence.
    var causes: [Finding] {
        func root(of index: Int) -> Int {
            firstIndex { $0.explains(self[index]) }.map(root) ?? index
        }
        let roots = indices.map(root)
        var all = self
        for (finding, root) in zip(self, roots) {
            all[root].severity = Swift.max(all[root].severity, finding.severity)
            if finding.holdsRollout { all[root].holdsRollout = true }
        }
        return indices.filter { roots[$0] == $0 }.map { all[$0] }.worstFirst
    }
}
