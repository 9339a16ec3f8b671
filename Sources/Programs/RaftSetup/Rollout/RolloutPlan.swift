internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Orders the steps that carry the result of `raftctl update` to the other machines.
///
/// 1. Invite every other machine, starting with the leader. This installs the files and reloads the
///    peers. Machines that a move has taken out of the cluster come first, and restart at once.
/// 2. If the list of machines has changed, wait for the membership change, or recover from a lost
///    majority.
/// 3. Restart the peers for which a reload is not enough. The followers go first, and the leader
///    restarts only once the new version of the service has worked on one of them. A change of the
///    timing needs the order of `restartsForNewTiming` instead.
/// 4. Wait for the cluster, and run `leave` on the removed machines.
///
/// `RolloutInstructions` turns the steps into shell commands, and `UpdateSteps` runs those.
struct RolloutPlan {
    enum Step: Equatable {
        case invite(NodeID)
        case waitForMembers
        case recover(gone: [NodeID])
        case restart(NodeID)
        case drain(NodeID)
        case undrain(NodeID)
        case transfer(to: NodeID)
        case waitForLeader
        case waitUntilReady
        case leave(NodeID)
    }

    let ownID: NodeID

    /// The verdict on the cluster before the change.
    let verdict: Verdict

    /// The new cluster file.
    let file: ClusterConfiguration

    /// The peers that are known to need a restart, for example because their service or their
    /// address changes.
    ///
    /// A peer that still uses the old heartbeat interval or election timeout is restarted whether
    /// or not it is listed here.
    let peersNeedingRestart: [NodeID]

    /// Whether the cluster has a service after the change.
    let hasService: Bool

    /// Whether the update changes or removes the `--cleanup` with which the peers are running.
    let replacesCleanup: Bool

    /// The peers with a new name or address that are down, or will be when the steps are run.
    let displacedPeers: [NodeID]

    /// The state of the cluster before the change.
    var view: ClusterView { verdict.view }

    var leader: NodeID? { view.leaderReport?.id }
    private var listedPeers: [NodeID] { file.peers.map(\.id) }
    private var answeringPeers: [NodeID] {
        view.reports.map(\.id).filter { !displacedPeers.contains($0) }
    }
    private var stayingPeers: [NodeID] { answeringPeers.filter(listedPeers.contains) }
    private var leavingPeers: [NodeID] { answeringPeers.filter { !listedPeers.contains($0) } }

    /// The members to pass to `raftctl recover --gone` if the cluster has lost its majority.
    ///
    /// These are the members that do not answer and that the new cluster file omits. The list is
    /// empty if a majority still answers, or if there still is a leader. It is also empty if this
    /// machine's own peer does not answer.
    var lostMembers: [NodeID] {
        guard view.members.count(where: answeringPeers.contains) < view.quorum,
            answeringPeers.contains(ownID), view.activeLeader == nil
        else { return [] }
        return view.members.filter { !(listedPeers + answeringPeers).contains($0) }
    }

    /// The members that stay in the cluster but do not answer, excluding this machine.
    ///
    /// `steps` leaves them out, so that they do not hold up the other machines.
    var silentMembers: [NodeID] {
        view.members.filter {
            $0 != ownID && listedPeers.contains($0)
                && !(answeringPeers + displacedPeers).contains($0)
        }
    }

    /// Whether any machine may still lack the settings, even if this update has changed no file.
    var hasStepsLeft: Bool {
        let hasOtherFile = view.reports.compactMap(\.configuration).contains {
            !$0.isSameFile(as: file.digest)
        }
        return hasOtherFile || view.membersDifferFromFile || !silentMembers.isEmpty
            || !displacedPeers.isEmpty || stayingPeers.contains(where: peersNeedingRestart.contains)
    }

    /// Returns whether the peer that sent `report` needs a restart to run the service with
    /// `digest`.
    ///
    /// `isServiceNew` says whether the service changes on this machine, which is the best guess for
    /// a peer without a digest. If the update is repeated, a silent peer may have missed the first.
    static func needsService(
        _ digest: String, _ report: StateReport?, isServiceNew: Bool, isRepeated: Bool
    ) -> Bool {
        guard let report else { return isServiceNew || isRepeated }
        return report.serviceDigest.map { $0 != digest } ?? isServiceNew
    }

    /// The steps in their order, each of which may run only if all earlier ones have succeeded.
    var steps: [Step] {
        changes(endingWith: canBecomeReady ? .waitUntilReady : .waitForLeader)
            + leavingPeers.map(Step.leave)
    }

    /// Returns the steps for a caller that must see the cluster ready, and itself runs `leave`.
    func stepsUntilReady(catchingUp catchUps: [Step]) -> [Step] {
        guard !catchUps.isEmpty else { return changes(endingWith: .waitUntilReady) }
        return changes(endingWith: .waitForLeader) + catchUps + [.waitUntilReady]
    }

    private func changes(endingWith wait: Step) -> [Step] {
        let changes = changesTiming ? stepsForNewTiming : stepsForSameTiming
        return changes + (changes.last == wait ? [] : [wait])
    }

    /// Returns the steps that bring a silent member up to date once it is back.
    func catchUpSteps(for id: NodeID) -> [Step] {
        // A leader that only this machine cannot reach may have the last good copy of the service.
        let restarts =
            (changesTiming || peersNeedingRestart.contains(id)) && id != view.activeLeader
        return [.invite(id)] + (restarts ? [.restart(id)] : [])
    }

    private var invitations: [Step] {
        let others = (listedPeers + leavingPeers).filter {
            $0 != ownID && !(silentMembers + displacedPeers).contains($0)
        }
        // Only the leader can try a new health check. It goes first, so that it can reject a bad
        // check before the other machines install it.
        let order = others.filter { $0 == leader } + others.filter { $0 != leader }
        return stepsForDisplacedPeers + order.map(Step.invite)
    }

    /// The steps that start the displaced peers at their new addresses.
    ///
    /// They come before the other invitations, because `join` refuses a clone, and the other peers
    /// must not accept the new address before that.
    private var stepsForDisplacedPeers: [Step] {
        displacedPeers.filter { $0 == ownID }.map(Step.restart)
            + displacedPeers.filter { $0 != ownID }.flatMap { [.invite($0), .restart($0)] }
    }

    private var membershipSteps: [Step] {
        guard Set(listedPeers) != Set(view.members) else { return [] }
        guard !lostMembers.isEmpty else { return [.waitForMembers] }
        return view.peersToUndrain(among: listedPeers).map(Step.undrain) + [
            .recover(gone: lostMembers)
        ]
    }

    /// Whether `wait --ready` can succeed once all steps are done.
    private var canBecomeReady: Bool {
        silentMembers.isEmpty && verdict.worstFinding(among: [.successorsDrained]) == nil
    }

    /// Whether the service is broken already, so that the update may be its fix.
    private var isServiceFailing: Bool { verdict.leaderServiceStatus == .failing }

    /// Returns whether a peer cannot run the service until a restart gives it the new settings.
    private func awaitsRepair(_ id: NodeID) -> Bool {
        isServiceFailing
            || verdict.worstFinding(among: [.networkUnfit, .noSuccessor], about: id) != nil
    }

    /// Returns whether a peer's old settings may keep the cluster from being ready, however many
    /// other peers work.
    private func blocksReadiness(_ id: NodeID) -> Bool {
        verdict.worstFinding(among: [.cleanupFailed, .strayAddress], about: id) != nil
            || view.report(of: id)?.command?.isWarmUpFailing == true
    }

    /// Whether a peer with the old settings may come to block readiness by giving up the service.
    ///
    /// That runs its old cleanup, and starts its old standby.
    private var mayBlockReadinessAfterMove: Bool {
        replacesCleanup || answeringPeers.contains(where: blocksReadiness)
    }

    /// Returns the wait that precedes the restarts of the `remaining` peers, and so must not depend
    /// on them.
    ///
    /// A ready cluster has a leader and a successor that can both run the service. Suppose that a new
    /// router has left peers 1, 2 and 3 without a usable floating address. After the restart of
    /// peer 1, there can only be a leader. After that of peer 2, the cluster can be ready, and peer 3
    /// waits for that.
    private func wait(before remaining: [NodeID]) -> Step {
        // It is a fault if only some of the peers have a service.
        let isMixed = hasService != (view.serviceName != nil) && !remaining.isEmpty
        guard canBecomeReady, !isMixed else { return .waitForLeader }
        guard !remaining.contains(where: blocksReadiness) else { return .waitForLeader }
        let broken = remaining.filter(awaitsRepair)
        let working = eligiblePeers.filter { !broken.contains($0) }
        let hasLeaderAndSuccessor = working.count >= 2 && leader.map(broken.contains) != true
        return broken.isEmpty || hasLeaderAndSuccessor ? .waitUntilReady : .waitForLeader
    }

    /// The peers that can lead after the change, because they are not witnesses, drained or silent.
    private var eligiblePeers: [NodeID] {
        file.peers.filter { $0.priority != 0 && !displacedPeers.contains($0.id) }.map(\.id).filter {
            id in
            view.report(of: id).map { !$0.isDrained } ?? !view.members.contains(id)
        }
    }

    /// The peer that will take over from any other leader, or `nil` if there is none.
    private var preferredPeer: NodeID? {
        let peers = eligiblePeers.compactMap { file.peer($0) }
        let highest = peers.filter { $0.priority == peers.map(\.priority).max() }
        return file.isPreempting && highest.count == 1 ? highest[0].id : nil
    }

    private func draining(_ ids: [NodeID], during steps: [Step]) -> [Step] {
        ids.map(Step.drain) + steps + ids.map(Step.undrain)
    }

    // MARK: A rolling restart

    private var stepsForSameTiming: [Step] {
        let due = stayingPeers.filter(peersNeedingRestart.contains)
        let followers = due.filter { $0 != leader }
        // A follower that becomes preferred would take over as soon as the invitations arrive, with
        // the old version. A drain makes it wait another 30 s, in which it restarts.
        let preferred = followers.filter {
            $0 == preferredPeer && leader.map(eligiblePeers.contains) == true
        }
        // Repairs come early, because the cluster cannot be ready without them.
        let repaired = followers.filter { awaitsRepair($0) && eligiblePeers.contains($0) }
        let blocking = followers.filter(blocksReadiness)
        let order = (preferred + blocking + repaired + followers + due).distinct
        let settling: [Step] = displacedPeers.isEmpty || order.isEmpty ? [] : [.waitForLeader]
        return draining(preferred, during: invitations + membershipSteps) + settling
            + order.indices.flatMap {
                restartSteps(for: order[$0], before: Array(order[($0 + 1)...]))
            }
    }

    /// Returns the steps that restart one peer, after moving the service away if it runs there.
    ///
    /// If the new version fails elsewhere, `drain` brings the service back and ends the rollout.
    /// The peer is undrained before its restart, because a peer that does not start could not be.
    private func restartSteps(for id: NodeID, before remaining: [NodeID]) -> [Step] {
        let wait = wait(before: remaining)
        guard mustMoveService(awayFrom: id) else { return [.restart(id), wait] }
        let waitAfterMove = mayBlockReadinessAfterMove ? .waitForLeader : wait
        let steps: [Step] = [.drain(id), .undrain(id), waitAfterMove, .restart(id), wait]
        return id == leader && id == preferredPeer ? steps + [.transfer(to: id), wait] : steps
    }

    private func mustMoveService(awayFrom id: NodeID) -> Bool {
        guard let leader, hasService, view.serviceName != nil, !isServiceFailing,
            eligiblePeers.contains(id), eligiblePeers.count > 1
        else { return false }
        // A leader that leaves or becomes a witness hands over earlier, to any of the others.
        return id == leader || !eligiblePeers.contains(leader)
    }

    // MARK: A new timing

    /// Whether a new timing prevents the move that would otherwise try the service on another
    /// machine before the leader restarts.
    var skipsServiceTrial: Bool { changesTiming && leader.map(mustMoveService) == true }

    private var changesTiming: Bool { answeringPeers.contains(where: usesOldTiming) }

    private func usesOldTiming(_ id: NodeID) -> Bool {
        view.report(of: id)?.configuration?.hasSameTiming(as: file.digest) == false
    }

    private var stepsForNewTiming: [Step] {
        if listedPeers.allSatisfy(view.members.contains) {
            return invitations + membershipSteps
                + restartsForNewTiming(stayingPeers, memberCount: listedPeers.count)
        }
        // A new peer starts with the new timing, so it can only join after the restarts.
        let members = answeringPeers.filter(view.members.contains)
        return invitations + restartsForNewTiming(members, memberCount: view.members.count)
            + membershipSteps
    }

    /// Returns the steps that restart the given peers after the election timeout or heartbeat
    /// interval has changed.
    ///
    /// Peers with different timings ignore each other, so the order matters. The leader restarts at
    /// the point where it completes a majority with the new timing, out of `count` members. The
    /// other peers are drained (kept from leading) meanwhile, so that the leader does not hand over
    /// to a peer with the old timing.
    ///
    /// Suppose that peer 1 leads a cluster of five. Peers 2 and 3 restart first, while peers 1, 4
    /// and 5 are still a majority and keep the service running. Peer 1 restarts next and forms a
    /// majority with peers 2 and 3, so the service stops only for that restart. Peers 4 and 5
    /// follow. If peer 1 came last, as in an ordinary rolling restart, it would unexpectedly lose
    /// its majority as soon as peer 4 restarts.
    private func restartsForNewTiming(_ ids: [NodeID], memberCount count: Int) -> [Step] {
        let eligible = ids.filter {
            file.peer($0)?.priority != 0 && view.report(of: $0)?.isDrained != true
        }
        let leader = eligible.first { $0 == self.leader } ?? eligible.first
        let drained = eligible.filter { $0 != leader && listedPeers.contains($0) }
        let due = ids.filter { usesOldTiming($0) || peersNeedingRestart.contains($0) }
        var restarts = due.filter { $0 != leader }.map(Step.restart)
        if let leader, due.contains(leader) {
            let upToDateCount = ids.count - due.count
            let position = min(restarts.count, max(0, count / 2 - upToDateCount))
            restarts.insert(contentsOf: [.restart(leader), .waitForLeader], at: position)
        }
        return draining(drained, during: restarts)
    }
}
