internal import Raft

// These tables say which findings are consequences of other findings. The operator is shown only
// the causes, but hiding a consequence never improves a command's exit status. See `rootCauses` for
// an example.
extension Finding.Code {
    /// Maps each finding code to the codes that can cause it, whichever peers they are about.
    ///
    /// For example, any unreachable peer explains why the cluster has no peer to spare.
    static let clusterWideCauses: [Self: [Self]] = [
        .secondCluster: [.twoHistories],
        .awaitsReload: [.removed],
        .otherLayout: [.removed],
        .otherMembers: [.awaitsReload],
        .clusterExists: [.otherTiming, .awaitsReload],
        .memberHeard: [.otherTiming],
        .waitsToJoin: [.nothingToJoin, .otherTiming, .awaitsReload],
        .membersChanging: [.awaitsReload, .otherMembers],
        .evenNumber: [.awaitsReload],
        .singlePeer: [.noMajority],
        .serviceDiffers: [.leaderLacksCommand, .commandMissing, .addressesDiffer],
        .slowRoundTrip: [.tooFar],
        .noSpare: diskFaults + [
            .otherTiming, .unreachable, .outdated, .tooFar, .pathCut, .noVote, .catchingUp,
            .networkUnfit, .reverted,
        ],
    ]

    /// Maps each finding code to the codes that can cause it on the same peers.
    ///
    /// For example, a pause of peer 1 explains why the service is not running on peer 1. If a
    /// finding names several peers, its cause must name all of them too.
    static let samePeerCauses: [Self: [Self]] = [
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
        .serviceDiffers: [.needsRestart],
        .needsRestart: [.otherTiming],
        .noVote: [
            .diskReadOnly, .diskUnwritable, .nothingToJoin, .clusterExists, .waitsToJoin, .removed,
        ],
        .noSuccessor: [.checkFails, .stillStopping],
        .failedBefore: [.noSuccessor],
        .cannotStart: [.noSuccessor, .standbysFail],
        .drained: [.noEligiblePeer, .successorsDrained],
        .notReady: diskFaults + [
            .outdated, .tooFar, .pathCut, .noVote, .catchingUp, .leaderWarming, .standbysFail,
            .standbysWarming, .stateMachineBlocked, .stateMachineWarming, .reverted,
        ],
    ]
}

extension Finding {
    /// Returns whether this finding is a cause of another finding, which then does not have to be
    /// shown.
    fileprivate func explains(_ other: Finding) -> Bool {
        // Peers with different timings ignore each other, which looks like a cut path. The timing
        // explains the cut if the first peer and all the peers that it cannot reach are on opposite
        // sides of the timing change.
        if code == .otherTiming, other.code == .pathCut {
            let sides = other.peers.map(peers.contains)
            return sides.dropFirst().allSatisfy { $0 != sides[0] }
        }
        // The members no longer talk to a removed machine.
        if code == .removed, other.code == .pathCut {
            return other.peers.contains(where: peers.contains)
        }
        if Code.clusterWideCauses[other.code, default: []].contains(code) { return true }
        return Code.samePeerCauses[other.code, default: []].contains(code)
            && other.peers.allSatisfy(peers.contains)
    }
}

extension [Finding] {
    /// The findings sorted by descending severity, and then in the order of their codes.
    var worstFirst: [Finding] {
        func indexOfCode(_ finding: Finding) -> Int {
            Finding.Code.allCases.firstIndex(of: finding.code) ?? 0
        }
        return sorted { ($1.severity, indexOfCode($0)) < ($0.severity, indexOfCode($1)) }
    }

    /// The findings that no other finding explains, with the worst first.
    ///
    /// One failure usually triggers several findings, and the operator should read only about the
    /// cause. Each cause takes over the severity of the worst consequence that it hides. It also
    /// holds up a rolling restart if any of its consequences does.
    ///
    /// Suppose that peer 1 leads a cluster of three, that the operator has paused it with `raftctl
    /// pause`, and that the service has stopped. There are two findings about peer 1: `paused`,
    /// which is a warning, and `serviceNotRunning`, which is an outage.
    ///
    /// - If both were shown, the outage would come first, and would send the operator to the log.
    ///   The useful advice is to run `raftctl resume`.
    /// - If `paused` simply hid the outage, a service that is down would appear as a mere warning.
    /// - So the result is the single finding `paused`, raised to an outage.
    ///
    /// If the `paused` finding were about peer 2 instead, a former leader that has not yet heard of
    /// peer 1, both findings would remain. A pause of peer 2 does not explain why the service is
    /// down on peer 1.
    var rootCauses: [Finding] {
        func indexOfRootCause(of index: Int) -> Int {
            firstIndex { $0.explains(self[index]) }.map(indexOfRootCause) ?? index
        }
        let roots = indices.map(indexOfRootCause)
        var all = self
        for (finding, root) in zip(self, roots) {
            all[root].severity = Swift.max(all[root].severity, finding.severity)
            if finding.holdsRollout { all[root].holdsRollout = true }
        }
        return indices.filter { roots[$0] == $0 }.map { all[$0] }.worstFirst
    }
}
