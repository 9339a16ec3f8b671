package import Raft

/// A problem with a cluster, or a fact that its operator should know.
///
/// A finding consists of a code and the peers that it concerns. ``Verdict`` collects the findings,
/// and puts each of them into words.
package struct Finding: Hashable, Sendable {
    /// The kind of a finding, whose raw value is a stable name that scripts can rely on.
    ///
    /// The order of the cases matters. Of two findings with the same severity, the one whose code
    /// comes first is reported first.
    ///
    /// In the descriptions of the cases, the client is the program that has collected the peers'
    /// reports, which is usually `raftctl`.
    package enum Code: String, CaseIterable, Sendable {
        /// The peers have split into two clusters with different cluster ids.
        case twoHistories
        /// A peer receives datagrams from a separate cluster with the same name, so the service may
        /// run twice.
        case secondCluster
        /// Several peers claim to lead the same term.
        case twoLeaders
        /// A peer has reached the highest possible term, so no further election can take place.
        case termsExhausted
        /// All peers that replied have empty disks, and `"bootstrap": false` forbids creating a
        /// cluster.
        case nothingToJoin
        /// Too few members still have their data, and `"bootstrap": false` forbids an automatic
        /// recovery.
        case disksMissing
        /// A majority of the peers replied, but none of them is willing to lead.
        case noEligiblePeer
        /// Fewer than a majority of the members replied.
        case noMajority
        /// A majority of the members replied, but they do not agree on a leader.
        case noLeader
        /// A systemd unit lacks a working gate, the drop-in that keeps the unit from starting
        /// without the leader lease.
        case gateLost
        /// The leader has no service configured, although other peers do.
        case leaderLacksCommand
        /// The service is failing on the leader.
        case serviceFails
        /// The leader's standby, a service that is started ahead of time, is not ready to work yet.
        case leaderWarming
        /// The service is not running on the leader, although it has not failed there.
        case serviceNotRunning
        /// Another program has assigned one of the service's floating IP addresses to a machine.
        case strayAddress
        /// The service cannot be stopped on a former leader, so it may be running twice.
        case stillStopping

        /// A peer's datagrams are dropped as replays, which suggests that it was reverted to a VM
        /// snapshot.
        case reverted
        /// The client's own cluster file has an error.
        case badFile
        /// A peer has rejected a reload of its cluster file.
        case reloadRefused
        /// A peer uses a different heartbeat interval or election timeout, and needs a restart to
        /// adopt the new values.
        case otherTiming
        /// A peer's cluster file lists different peer ids than the client's.
        case awaitsReload
        /// The cluster's actual members differ from the peers in the client's cluster file.
        case otherMembers
        /// A peer did not reply to the client.
        case unreachable
        /// A peer replies only at an address other than the one in the cluster file.
        case otherAddress
        /// A peer's release is too old to use the cluster's membership record.
        case outdated
        /// A peer found its log damaged at startup.
        case logDamaged
        /// A peer's file system has become read-only.
        case diskReadOnly
        /// A peer cannot write to its data directory.
        case diskUnwritable
        /// A write to a peer's disk has been blocked for several seconds.
        case diskHung
        /// A peer's disk has no room for new log entries.
        case diskFull
        /// A peer's data files were recently deleted, and the peer has recreated them.
        case filesRewritten
        /// Too few peers can save log entries for the key-value store to accept writes.
        case storeStalled
        /// The key-value store has no room for an entry of the maximum size.
        case storeFull
        /// The network path to a peer carries short datagrams, but loses long ones.
        case narrowPath
        /// The round trip from the client's machine to a peer is too long for the election timeout.
        case slowRoundTrip
        /// The leader does not hold the leader lease, without which the service must not run.
        case noLease
        /// A follower that may lead has no service configured, although other peers do.
        case commandMissing
        /// The peers are configured with different floating IP addresses.
        case addressesDiffer
        /// The service's `--cleanup` command has failed on a peer, and is being retried.
        case cleanupFailed
        /// None of the electable followers is able to start the service.
        case noSuccessor
        /// No follower is ready to take over, because the followers' standby services keep failing.
        case standbysFail
        /// No follower is ready to take over, because the followers' standby services are still
        /// warming up.
        case standbysWarming
        /// A peer left out part of its state to make its reply fit into a datagram.
        case replyShortened
        /// The service can start without the leader lease, because its systemd unit is only a
        /// wrapper.
        ///
        /// The unit that does the real work lacks the drop-in that checks the lease.
        case ungatedUnit
        /// A peer's state machine is stuck in a read, a command or a snapshot.
        case stateMachineBlocked
        /// A peer's state machine cannot produce a usable snapshot, so the log keeps growing.
        case snapshotFails

        /// The operator has paused a peer with `raftctl pause`.
        case paused
        /// A peer's state machine still has a backlog of commands to apply.
        case stateMachineWarming
        /// A unit's gate, the systemd drop-in that checks the leader lease, should be rewritten.
        case gateOutdated
        /// Another user could gain root by changing a path that a unit's gate depends on.
        ///
        /// The gate is the systemd drop-in that checks the leader lease, and here it runs as root.
        case gateExposesRoot
        /// A unit has work outside its control group that nothing would end after a kill.
        case unstoppableWork
        /// A follower's round trips are too long to keep the leader's lease alive.
        case tooFar
        /// Some peers reply to the client, but cannot reach each other.
        case pathCut
        /// A new peer does not bootstrap a cluster, because it has heard from an existing cluster
        /// with the same name.
        case clusterExists
        /// A peer will not recover the cluster without a missing member, because that member turns
        /// out to be running.
        ///
        /// The peer has heard from a machine that has the missing member's disk.
        case memberHeard
        /// A new peer is waiting to be added to a cluster, because it may not bootstrap one.
        case waitsToJoin
        /// The client's cluster file still lists a machine that the cluster has removed or
        /// replaced.
        case removed
        /// A membership change is in progress, or is waiting to begin.
        case membersChanging
        /// A peer has reloaded settings that take effect only after a restart.
        case needsRestart
        /// A peer's cluster file has the same ids and timing as the client's, but differs in
        /// settings such as addresses or priorities.
        case otherLayout
        /// A peer runs with other options for the service than the leader does.
        case serviceDiffers
        /// A member must not vote yet, for example because its disk was replaced.
        case noVote
        /// A follower is far behind the leader, and is receiving log entries or a snapshot.
        case catchingUp
        /// A follower declines to lead, because its machine cannot use the floating IP addresses.
        case networkUnfit
        /// The service fails on the leader, and a follower that might work has poor links.
        case passedOverForLinks
        /// The service fails on the leader, and `--on-exit restart` keeps it there.
        case passedOverForRestart
        /// The health check fails on a follower.
        case checkFails
        /// A follower reports that it cannot start the service.
        case cannotStart
        /// The service failed on a follower when it last ran there.
        case failedBefore
        /// A follower lacks something that a unit needs, but the start might still provide it.
        case mayNotStart
        /// A peer's `--on-change` hook has failed, and has not succeeded since.
        case hookFailed
        /// The service runs on the leader, but has not passed its health check yet.
        case unchecked
        /// The service was stopped within the last hour because the leader lease expired.
        case interrupted
        /// No follower would take over from the leader, because the operator has drained the
        /// possible successors.
        case successorsDrained
        /// The operator has drained a peer, which therefore avoids becoming the leader.
        case drained
        /// The loss of one more peer would stop the service.
        case noSpare
        /// The key-value store is more than 90% full.
        case storeFilling
        /// So many members run on one host that losing the host would leave no majority.
        case sharedHost

        /// The cluster cannot yet rely on a peer, so a rolling restart must not stop the next one.
        ///
        /// `NotReadyReason` lists the possible reasons.
        case notReady
        /// A peer is still probing whether it can reach all other members.
        case pathsUntried
        /// Only one peer still runs an old release without membership records.
        ///
        /// Once that peer is upgraded, the cluster cannot be downgraded.
        case lastUpgrade
        /// Only some of the cluster files have `"bootstrap": false`.
        case mixedBootstrap
        /// Only some of the peers run with `--standby`.
        case mixedStandbys
        /// The service can start processes as another user, so `raftd` might not be permitted to
        /// kill them.
        case mayEscape
        /// The cluster file's `unsigned` setting has no effect, because there is no key file and so
        /// no datagram is signed.
        case unsignedWithoutKeys
        /// The cluster has an even number of peers, so it tolerates no more failures than a cluster
        /// with one peer fewer.
        case evenNumber
        /// The cluster has only one peer, and cannot survive any failure.
        case singlePeer
    }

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

    package init(_ code: Code, _ peers: [NodeID] = [], detail: String = "") {
        self.code = code
        self.peers = peers
        self.detail = detail
        severity = code.defaultImpact.severity
        holdsRollout = code.defaultImpact.holdsRollout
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

extension Finding.Code {
    /// The severity that a finding with this code starts with, and whether it holds up a rolling
    /// restart.
    package var defaultImpact: (severity: Finding.Severity, holdsRollout: Bool) {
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
        // A restart does not make any of these worse, and restarting is how a new command or
        // address is rolled out.
        case .filesRewritten, .storeFull, .commandMissing, .addressesDiffer, .ungatedUnit,
            .snapshotFails:
            (.fault, false)
        case .membersChanging, .unchecked, .successorsDrained, .noSpare, .paused,
            .stateMachineWarming:
            (.warning, true)
        case .tooFar, .pathCut, .clusterExists, .memberHeard, .waitsToJoin, .needsRestart,
            .otherLayout, .checkFails, .removed, .serviceDiffers, .mayNotStart, .hookFailed,
            .noVote, .catchingUp, .networkUnfit, .cannotStart, .failedBefore, .interrupted,
            .drained, .storeFilling, .sharedHost, .gateOutdated, .gateExposesRoot, .unstoppableWork,
            .passedOverForLinks, .passedOverForRestart:
            (.warning, false)
        case .notReady, .pathsUntried: (.advice, true)
        case .lastUpgrade, .mixedBootstrap, .mixedStandbys, .mayEscape, .unsignedWithoutKeys,
            .evenNumber, .singlePeer:
            (.advice, false)
        }
    }

    /// The codes of the disk faults that keep a peer from saving log entries.
    package static let diskFaults: [Self] = [
        .logDamaged, .diskReadOnly, .diskUnwritable, .diskHung, .diskFull,
    ]

    /// The codes that explain why the cluster has no agreed leader.
    static let electionFailures: [Self] = [
        .twoLeaders, .termsExhausted, .nothingToJoin, .disksMissing, .noEligiblePeer, .noMajority,
        .noLeader,
    ]
}
