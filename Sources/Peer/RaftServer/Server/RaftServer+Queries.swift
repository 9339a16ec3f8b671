internal import RaftAuthentication
package import Raft
package import RaftWire

/// A client that is waiting for the reply to its query, with everything needed to address and sign
/// that reply.
package struct ReplyRecipient: Hashable, Sendable {
    let endpoint: SocketAddress
    let sequence: UInt64

    /// The client that signed the query.
    ///
    /// The reply's signature is bound to this client. The value is `nil` if the query was not
    /// signed.
    let signer: QuerySender?

    /// The maximum size of the reply, in bytes.
    ///
    /// A reply is never longer than its query, so that nobody can use a peer to amplify traffic.
    let maximumReplyBytes: Int

    var checkOutputAccess = CheckOutputAccess.denied
}

/// Whether a client gets the output of a health check, which takes the right to read the store.
enum CheckOutputAccess: Hashable, Sendable {
    case denied, granted
    /// The client wants the output and has signed its query, but that query may be a replay.
    case afterChallenge
}

/// A client's query that the caller of ``RaftServer`` has to answer.
///
/// The server has already admitted the query, but the caller may have information to add to the
/// reply.
package enum ClientQuery {
    case state(asksForLease: Bool, ReplyRecipient)
    case metrics(afterLine: UInt64, ReplyRecipient)
    case store(StoreDatagram, ReplyRecipient)
}

extension RaftServer {
    /// Answers a client's query, or returns it if the caller has to answer it.
    ///
    /// `isAllowed` says whether the client may make changes.
    mutating func answerQuery(
        _ query: Query, of client: ReplyRecipient, isAllowed: Bool, _ step: inout ServerStep
    ) -> ClientQuery? {
        let bytes: [UInt8]?
        switch query {
        case .state, .lease: return .state(asksForLease: query == .lease, client)
        case .paths:
            connectivityChecks.startCheckingSilentMembers(node, peers, at: step.now)
            return .state(asksForLease: false, client)
        case .metrics(let line): return .metrics(afterLine: line, client)
        case .store(let request): return .store(request, client)
        case .transfer(let target):
            bytes = executeControlRequest(Reply.transfer, isAllowed, client, &step) {
                $0.requestTransfer(to: target, &$1)
            }
        case .drain:
            bytes = executeControlRequest(Reply.drain, isAllowed, client, &step) {
                $0.setDrained(true, &$1).map(ControlRefusal.because)
            }
        case .undrain:
            bytes = executeControlRequest(Reply.undrain, isAllowed, client, &step) {
                $0.setDrained(false, &$1).map(ControlRefusal.because)
            }
        case .pause(let isPaused):
            bytes = executeControlRequest(Reply.pause, isAllowed, client, &step) {
                $0.setPaused(isPaused, &$1).map(ControlRefusal.because)
            }
        case .vouch, .vouchForFile:
            bytes = executeControlRequest(Reply.vouch, isAllowed, client, &step) {
                $0.handleVouchRequest(query == .vouchForFile, client.sequence, &$1).map(
                    ControlRefusal.because)
            }
        case .recover(let gone):
            bytes = executeControlRequest(Reply.recover, isAllowed, client, &step) {
                $0.recoverFromLostMajority(gone: gone, request: client.sequence, &$1).map(
                    ControlRefusal.because)
            }
        case .members(let offset):
            bytes = membersPage(from: offset, at: step.now).flatMap {
                encode(.members($0), for: client)
            }
            enqueueReply(bytes, to: client, promisesNothing: true, &step)
            return nil
        case .outages(let count):
            bytes = try? codec.encodeOutagePage(
                outagePage(at: step.now), after: count, from: node.id, sequence: client.sequence,
                maximumBytes: client.maximumReplyBytes)
            enqueueReply(bytes, to: client, promisesNothing: true, &step)
            return nil
        case .leaderChanges(let number, let thenOutages):
            var changes = leaderHistory.changes(after: number, at: step.now)
            for index in changes.indices { changes[index].isAddressOnly = settings.isAddressOnly }
            bytes = try? codec.encodeLeaderChangePage(
                changes,
                offersOutages: thenOutages && (tracksOutages || outages.hasRecords),
                from: node.id,
                sequence: client.sequence, maximumBytes: client.maximumReplyBytes)
            enqueueReply(bytes, to: client, promisesNothing: true, &step)
            return nil
        }
        enqueueReply(bytes, to: client, &step)
        return nil
    }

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

    /// Sends a client the page of the metrics that begins after the given line number.
    package mutating func sendMetricsPage(
        _ metrics: PrometheusText, afterLine line: UInt64, to client: ReplyRecipient,
        _ step: inout ServerStep
    ) {
        if line == 0 { pagedMetrics = PagedMetrics(metrics, at: step.now) }
        let bytes = try? codec.encodeMetricsPage(
            metrics.lines, after: line, from: node.id, sequence: client.sequence,
            maximumBytes: client.maximumReplyBytes)
        enqueueReply(bytes, to: client, promisesNothing: true, &step)
    }

    package mutating func sendStoreReply(
        _ storeReply: StoreReply, to client: ReplyRecipient, _ step: inout ServerStep
    ) {
        enqueueReply(encode(.store(storeReply), for: client), to: client, &step)
    }

    /// Queues a reply to a client, and signs it if the query was signed.
    ///
    /// A `reply` of `nil` means that the reply was too long, and counts the query as dropped.
    private mutating func enqueueReply(
        _ reply: [UInt8]?, to client: ReplyRecipient, promisesNothing: Bool = false,
        _ step: inout ServerStep
    ) {
        guard let reply else { return countDrop(.shortQuery, from: client.endpoint, at: step.now) }
        let signed = client.signer.flatMap {
            authentication.authenticator?.sign(reply: reply, to: $0)
        }
        guard promisesNothing, !diskHealth.isWritable else {
            return enqueueDatagram(signed ?? reply, to: client.endpoint, &step)
        }
        // The operator must be able to find out why the peer cannot save, so this reply does not
        // wait for a save.
        enqueueImmediateDatagram(signed ?? reply, to: client.endpoint, &step)
    }

    /// Executes a client's control request, such as a transfer or a drain, and returns the encoded
    /// reply.
    ///
    /// The closure `change` makes the change, or returns the reason for refusing it.
    ///
    /// If the reply would be too long to send, nothing is changed and the result is `nil`, because
    /// the client would never learn the outcome.
    private mutating func executeControlRequest(
        _ reply: (ControlReply) -> Reply, _ isAllowed: Bool, _ client: ReplyRecipient,
        _ step: inout ServerStep, _ change: (inout RaftServer, inout ServerStep) -> ControlRefusal?
    ) -> [UInt8]? {
        var changed = self
        var changedStep = step
        let refusal = isAllowed ? change(&changed, &changedStep) : .notLocal
        let controlReply = ControlReply(
            isAccepted: refusal == nil, leader: changed.node.leader,
            term: changed.node.durable.term, reason: refusal?.reason, code: refusal?.code)
        guard let bytes = encode(reply(controlReply), for: client) else { return nil }
        self = changed
        step = changedStep
        return bytes
    }

    private func encode(_ reply: Reply, for client: ReplyRecipient) -> [UInt8]? {
        try? codec.encode(
            .reply(reply, from: node.id, sequence: client.sequence),
            maximumBytes: client.maximumReplyBytes)
    }

    /// Plans a hand-over that a client has requested, and returns the reason if the request is
    /// refused.
    private mutating func requestTransfer(to target: NodeID?, _ step: inout ServerStep)
        -> ControlRefusal?
    {
        switch lifecycle {
        case .transferring(target, _): return nil
        case .yielding(let successor, _) where successor == target: return nil
        case .running: break
        case .transferring, .yielding, .resigning, .stopping:
            return .because("it is stopping, resigning or handing over to another peer")
        }
        if target == node.id { updatePlacement(.rehearsalRequested, at: step.now) }
        if target == node.id, node.isLeader { return .because("it leads already") }
        switch node.transferRefusal(to: target, at: step.now) {
        case nil:
            // Do not stop the service unless a successor can be expected to take over.
            if let blocker = node.rankSuccessors(at: step.now).blocker(ofTransferTo: target) {
                return ControlRefusal(blocker, target: target)
            }
            setOperatorStopWaived(true, &step)
            beginHandOver(.transferring(to: target, because: .requested))
        case .underWay: break
        case let refusal?: return ControlRefusal(refusal)
        }
        return nil
    }

    /// Handles `raftctl drain` or `raftctl undrain`, and returns the reason if the request is
    /// refused.
    ///
    /// A drained peer does not lead. The reply to the client is sent only after the change has been
    /// saved.
    private mutating func setDrained(_ isDrained: Bool, _ step: inout ServerStep) -> String? {
        // Like a transfer, this asks for the service to start elsewhere.
        if isDrained, node.storage == .writable, canHandOver(at: step.now) {
            setOperatorStopWaived(true, &step)
        }
        guard isDrained != node.isDrained else {
            // The client takes this reply to mean that the drain has succeeded, so the peer may no
            // longer lead even as a last resort.
            if node.hasReservedTerm, !node.isLeader { stepNode(.willingness(false), &step) }
            return nil
        }
        guard node.storage == .writable else { return "it cannot write its files" }
        stepNode(.willingness(!isDrained), &step)
        step.save(DurableChange(state: nil, log: nil, isDrained: isDrained))
        step.log(isDrained ? .drained : .undrained)
        return nil
    }

    /// Handles `raftctl vouch`, and returns the reason if the request is refused.
    ///
    /// With that command, the operator assures a peer that it is safe to vote.
    ///
    /// If `isForFile` is true, the operator guarantees that the cluster file is current. Otherwise,
    /// the operator guarantees that no process has run under this peer id before.
    private mutating func handleVouchRequest(
        _ isForFile: Bool, _ request: UInt64, _ step: inout ServerStep
    )
        -> String?
    {
        switch membersPolicy.outcomeOfOperatorVouch(
            isForFile: isForFile, node, settings.file, at: step.now)
        {
        case .refused(let reason): return reason
        case .startsRecovery: return recoverFromLostMajority(gone: nil, request: request, &step)
        case .allowsVoting: stepNode(.firstRunVouched, &step)
        case .changesNothing: break
        }
        return nil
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
