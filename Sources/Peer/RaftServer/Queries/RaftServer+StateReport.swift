internal import RaftAuthentication
package import Raft
package import RaftWire

// How a peer describes its state, and sends it to a client.
extension RaftServer {
    /// Sends a state report to a client, including the remaining lease if `withLease` is true.
    ///
    /// The client may rely on that lease even after this process has died, so its end is recorded
    /// in ``reportedLeaseEnd``. If the report is too long for the reply, its less important parts
    /// are left out.
    package mutating func sendStateReport(
        _ report: consuming StateReport, withLease: Bool, to client: ReplyRecipient,
        _ step: inout ServerStep
    ) {
        if report.command?.hasCheckOutput == true, client.checkOutputAccess != .granted {
            if client.checkOutputAccess == .afterChallenge, challenge(client, &step) { return }
            report.command?.removeCheckOutput()
        }
        if withLease, let lease = node.leaseForClient(at: step.now) {
            report.lease = lease
            // The extra 100 ms keep frequent queries from each causing a new last will (the
            // datagrams that the guard process sends if this process dies).
            if step.now + lease > reportedLeaseEnd {
                reportedLeaseEnd = step.now + lease + .milliseconds(100)
            }
        }
        var bytes = encode(.state(report), for: client)
        for omit in StateReport.shorteningSteps where bytes == nil {
            omit(&report)
            bytes = encode(.state(report), for: client)
        }
        enqueueReply(bytes, to: client, promisesNothing: !withLease, &step)
    }

    /// Challenges a client, and returns whether it will repeat its query with a fresh signature.
    ///
    /// A retry that has crossed the challenge gets no reply, or the client would settle for that.
    private mutating func challenge(_ client: ReplyRecipient, _ step: inout ServerStep) -> Bool {
        guard let signer = client.signer else { return false }
        let now: Duration = step.now - Instant.zero
        guard
            let challenge = authentication.authenticator?.issueChallenge(
                signer, at: now, using: &step.secrets)
        else { return authentication.authenticator?.isInHandshake(signer, at: now) == true }
        enqueueImmediateDatagram(challenge, to: client.endpoint, &step)
        return true
    }

    /// Returns this peer's view of itself and of the cluster, as reported to clients.
    package func stateReport(at now: Instant) -> StateReport {
        var report = StateReport(
            id: node.id, role: StateReport.Role(node.role), term: node.durable.term,
            leader: node.leader, votedFor: node.durable.vote, commitIndex: node.commitIndex,
            lastLog: node.log.last, cause: node.cause?.rawValue ?? leaderHistory.leaderLossCause,
            mayVote: node.hasFullVote, configuration: advertisedConfiguration,
            key: authentication.signingKey.map { "\($0)" })
        report.hasLeaderGivenWay = node.hasLeaderGivenWay
        report.hasLostLeader = node.trustedLeader(at: now) != node.leader
        if node.leader == nil, let needed = node.durable.votingRights?.log, needed > node.log.last {
            report.lostEntry = needed
        }
        report.holdsLease = node.lease(at: now) != nil
        report.electionTimer = node.electionDeadline.map { max(.zero, $0 - now) }
        report.awaitedPeers = awaitedPeers
        report.refusingPeers = peers.peersWithClosedPort(at: now)
        let connectivity = connectivityChecks.unresponsiveMembers(node, peers, at: now)
        report.silentMembers = connectivity.unheard
        report.membersBeingProbed = connectivity.untried
        report.replayingPeers = authentication.reusedCounters.peersReusingCounters(
            node.timing, at: now)
        distantFollowers.addDistantFollowers(to: &report, node, at: now)
        report.isChangingMembers = membersPolicy.hasUnfinishedMembershipChange(node)
        report.reloadError = reloadState.refusal
        report.restartKeys =
            reloadState.restartKeys.isEmpty ? nil : reloadState.restartKeys.joined(separator: ", ")
        report.members = node.record?.ids ?? []
        report.isRemoved =
            node.record?.hasRemoved(node.id, disk: node.disk, at: settings.file[node.id]?.address)
            == true
        report.moved = movedPeers(at: now)
        report.peersWithOtherClusterID = membersPolicy.peersOfOtherClusters(node, at: now)
        report.foreignPeer = membersPolicy.foreignPeers(node, at: now).first
        report.mayBootstrap = settings.mayBootstrap
        report.bootstrapBlocker = membersPolicy.bootstrapBlocker(node, settings.file)
        report.acceptsUnsigned = authentication.acceptsUnsigned
        report.isDrained = node.isDrained
        report.isPaused = isPaused
        report.catchUp = node.catchUp
        report.isDiskFull = diskHealth.isFull
        report.isDiskHung = diskHealth.isHung
        report.diskFault = diskFault
        report.priority = priority
        addFailback(to: &report, at: now)
        report.version = settings.version
        return report
    }

    /// This peer's election priority.
    ///
    /// The value is `nil` if every peer has the default priority.
    private var priority: Int? {
        let hasAny = settings.peers.contains { $0.priority != Membership.defaultPriority }
        return hasAny ? settings.membership.priority(of: node.id) : nil
    }
}

extension StateReport {
    /// The steps that shorten a state report until it fits into the reply, in the order in which
    /// they are applied.
    ///
    /// The first six only shorten a text or drop hints, which cannot mislead a client. From the
    /// seventh step on, the report is marked with `isShortened`.
    fileprivate static let shorteningSteps: [@Sendable (inout StateReport) -> Void] = [
        { $0.blockedFailbacks = [] },
        {
            $0.hasLostLeader = false
            $0.lostEntry = nil
            $0.failback = nil
        },
        { $0.command?.unitFailure = nil },
        { $0.command?.unit = nil },
        {
            $0.reloadError = $0.reloadError?.truncated(toBytes: 120)
            $0.command?.uncountedCheckError?.checkOutput = nil
        },
        { $0.moved = Array($0.moved.prefix(2)) },
        {
            $0.isShortened = true
            $0.moved = []
            $0.electionTimer = nil
            $0.serviceDigest = nil
            $0.command?.startDoubt = nil
            $0.command?.uncountedCheckError = nil
        },
        { $0.command?.reportedHealth = nil },
        {
            $0.distantFollowers = []
            $0.suggestedElectionTimeout = nil
            $0.command?.interruptions = nil
            $0.command?.suggestedElectionTimeout = nil
            $0.command?.killedTerm = nil
        },
        {
            $0.reloadError = $0.reloadError.map { _ in "" }
            $0.restartKeys = nil
            $0.hasFailedHook = false
            $0.isRemoved = false
        },
        // A long list of members would crowd out everything else.
        { if $0.members.count > 9 { $0.members = [] } },
        { $0.configuration?.membershipHeader = nil },
        { $0.refusingPeers = [] },
        {
            $0.command?.pathThatExposesRoot = nil
            $0.command?.reason = nil
            $0.command?.timeUntilRestart = nil
        },
        { $0.store = nil },
        { $0.version = nil },
        { $0.command = nil },
        {
            $0.key = nil
            $0.acceptsUnsigned = false
            $0.catchUp = nil
            $0.foreignPeer = nil
        },
        {
            $0.priority = nil
            $0.cause = nil
            $0.hasLeaderGivenWay = false
            $0.awaitedPeers = []
            $0.peersWithOtherClusterID = []
        },
        {
            $0.mayBootstrap = true
            $0.bootstrapBlocker = nil
            $0.isChangingMembers = false
            $0.reloadError = nil
        },
        { $0.replayingPeers = [] },
        {
            $0.silentMembers = []
            $0.membersBeingProbed = []
            $0.members = []
        },
        // The flag is redundant if the report includes the lease itself.
        { $0.holdsLease = $0.holdsLease && $0.lease == nil },
    ]
}

extension StateReport.Role {
    init(_ role: Role) {
        self =
            switch role {
            case .follower: .follower
            case .candidate: .candidate
            case .leader: .leader
            }
    }
}
