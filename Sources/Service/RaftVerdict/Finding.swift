package import Raft

/// One thing that is wrong with a cluster, or worth knowing.
package struct Finding: Hashable, Sendable {
    /// The stable name of a finding; of two that are equally severe, the first is worse.
    package enum Code: String, CaseIterable, Sendable {
        case twoHistories, secondCluster, twoLeaders, termsExhausted, nothingToJoin, disksMissing
        case noEligiblePeer, noMajority, noLeader, gateLost, leaderLacksCommand, serviceFails
        case leaderWarming, serviceNotRunning, strayAddress, stillStopping

        case reverted
        case badFile, reloadRefused, otherTiming, awaitsReload, otherMembers, unreachable
        case otherAddress, outdated, logDamaged, diskReadOnly, diskUnwritable, diskHung, diskFull
        case filesRewritten, storeStalled, storeFull, narrowPath, slowRoundTrip, noLease
        case commandMissing, addressesDiffer, cleanupFailed, noSuccessor, standbysFail
        case standbysWarming, replyShortened, ungatedUnit, stateMachineBlocked, snapshotFails

        case paused, stateMachineWarming
        case gateOutdated, gateExposesRoot
        case tooFar, pathCut, clusterExists, memberHeard, waitsToJoin, membersChanging, needsRestart
        case otherLayout, noVote, catchingUp, networkUnfit, checkFails, cannotStart, failedBefore
        case unchecked, interrupted, successorsDrained, drained, noSpare, storeFilling, sharedHost

        case notReady, pathsUntried, lastUpgrade, mixedBootstrap, mixedStandbys, mayEscape
        case unsignedWithoutKeys, evenNumber, singlePeer
    }

    package enum Severity: Hashable, Sendable, Comparable, CaseIterable {
        /// Nothing is wrong yet.
        case advice
        /// The service runs once, and it can move as far as the operator wants it to.
        case warning
        /// A part has failed, or the service cannot move.
        case fault
        /// The service is away, or may run twice.
        case outage
    }

    package let code: Code
    package let peers: [NodeID]

    /// Text that the sentence quotes, such as the reason for a refused reload.
    let detail: String

    /// That of its code, unless a consequence is worse.
    package internal(set) var severity: Severity

    /// Whether a rolling restart must not stop the next peer.
    package internal(set) var holdsRollout: Bool

    package init(_ code: Code, _ peers: [NodeID] = [], detail: String = "") {
        self.code = code
        self.peers = peers
        self.detail = detail
        (severity, holdsRollout) = code.weight
    }

    /// The same warning, as a fault if it keeps the service from moving.
    func asFault(if isFault: Bool) -> Finding {
        var finding = self
        if isFault {
            finding.severity = .fault
            finding.holdsRollout = true
        }
        return finding
    }
}

extension Finding.Code {
    package var weight: (severity: Finding.Severity, holdsRollout: Bool) {
        switch self {
        case .twoHistories, .secondCluster, .twoLeaders, .termsExhausted, .nothingToJoin,
            .disksMissing, .noEligiblePeer, .noMajority, .noLeader, .gateLost, .leaderLacksCommand,
            .serviceFails, .leaderWarming, .serviceNotRunning, .strayAddress, .stillStopping:
            (.outage, true)
        case .badFile, .reloadRefused, .otherTiming, .awaitsReload, .otherMembers, .unreachable,
            .otherAddress, .outdated, .logDamaged, .diskReadOnly, .diskUnwritable, .diskHung,
            .diskFull, .storeStalled, .narrowPath, .slowRoundTrip, .noLease, .stateMachineBlocked,
            .cleanupFailed, .noSuccessor, .standbysFail, .standbysWarming, .replyShortened,
            .reverted:
            (.fault, true)
        // A restart makes none of these worse, and is how a new command or address is rolled out.
        case .filesRewritten, .storeFull, .commandMissing, .addressesDiffer, .ungatedUnit,
            .snapshotFails:
            (.fault, false)
        case .membersChanging, .unchecked, .successorsDrained, .noSpare, .paused,
            .stateMachineWarming:
            (.warning, true)
        case .tooFar, .pathCut, .clusterExists, .memberHeard, .waitsToJoin, .needsRestart,
            .otherLayout, .checkFails,
            .noVote, .catchingUp, .networkUnfit, .cannotStart, .failedBefore, .interrupted,
            .drained, .storeFilling, .sharedHost, .gateOutdated, .gateExposesRoot:
            (.warning, false)
        case .notReady, .pathsUntried: (.advice, true)
        case .lastUpgrade, .mixedBootstrap, .mixedStandbys, .mayEscape, .unsignedWithoutKeys,
            .evenNumber, .singlePeer:
            (.advice, false)
        }
    }

    /// The faults of a disk that takes no writes.
    package static let ofDisk: [Self] = [
        .logDamaged, .diskReadOnly, .diskUnwritable, .diskHung, .diskFull,
    ]

    /// The reasons why there is no leader.
    static let ofElection: [Self] = [
        .twoLeaders, .termsExhausted, .nothingToJoin, .disksMissing, .noEligiblePeer, .noMajority,
        .noLeader,
    ]
}
