internal import RaftAuthentication
package import Raft
package import RaftWire

// How a peer describes its state, and sends it to a client.
extension RaftServer {
    /// Sends a state report to a client, including the remaining lease if `withLease` is true.
    ///
    /// The client may rely on that lease even after this process has died, so its end is recorded
    /// in ``reportedLeaseEnd``. A report that is too long for the reply is sent shortened.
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
        let bytes =
            encode(.state(report), for: client)
            ?? encodeShortened(report, for: client, at: step.now)
        enqueueReply(bytes, to: client, promisesNothing: !withLease, &step)
    }

    /// Encodes the longest form of a report that fits, and keeps the whole report for the client.
    private mutating func encodeShortened(
        _ report: StateReport, for client: ReplyRecipient, at now: Instant
    ) -> [UInt8]? {
        let hasRoomForPieces = client.maximumReplyBytes >= Limits.queryBytes
        let whole =
            hasRoomForPieces
            ? longReports.add(report, firstID: node.sequenceNumber(at: now), at: now) : nil
        for var form in report.shortenedForms {
            form.whole = whole
            if let bytes = encode(.state(form), for: client) { return bytes }
        }
        return nil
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
