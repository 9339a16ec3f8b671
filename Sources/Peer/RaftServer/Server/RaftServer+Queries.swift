internal import RaftAuthentication
package import Raft
package import RaftWire

/// A client that waits for the reply to a datagram.
package struct Correspondent: Hashable, Sendable {
    let endpoint: SocketAddress
    let sequence: UInt64

    /// The client that signed the query, to which the reply is bound; `nil` without a signature.
    let asker: Asker?

    /// The size limit of the reply, in bytes.
    ///
    /// A reply is never longer than its query, so that nobody can use a peer to amplify traffic.
    let room: Int
}

/// An admitted query that the peer's owner answers, because the owner may have something to add.
package enum ClientQuery {
    case state(asksForLease: Bool, Correspondent)
    case metrics(afterLine: UInt64, Correspondent)
    case store(StoreDatagram, Correspondent)
}

extension RaftServer {
    /// Answers a query, or returns it for the owner.
    mutating func answer(
        _ query: Query, of client: Correspondent, isAllowed: Bool, _ turn: inout Turn
    ) -> ClientQuery? {
        let bytes: [UInt8]?
        switch query {
        case .state, .lease: return .state(asksForLease: query == .lease, client)
        case .paths:
            paths.begin(node, peers, at: turn.now)
            return .state(asksForLease: false, client)
        case .metrics(let line): return .metrics(afterLine: line, client)
        case .store(let inquiry): return .store(inquiry, client)
        case .transfer(let target):
            bytes = execute(Reply.transfer, isAllowed, client, &turn) {
                $0.transfer(to: target, &$1)
            }
        case .drain: bytes = execute(Reply.drain, isAllowed, client, &turn) { $0.drain(true, &$1) }
        case .undrain:
            bytes = execute(Reply.undrain, isAllowed, client, &turn) { $0.drain(false, &$1) }
        case .pause(let isPaused):
            bytes = execute(Reply.pause, isAllowed, client, &turn) { $0.pause(isPaused, &$1) }
        case .vouch, .vouchForFile:
            bytes = execute(Reply.vouch, isAllowed, client, &turn) {
                $0.vouch(query == .vouchForFile, client.sequence, &$1)
            }
        case .recover(let gone):
            bytes = execute(Reply.recover, isAllowed, client, &turn) {
                $0.recover(gone: gone, request: client.sequence, &$1)
            }
        case .members(let offset):
            bytes = membersPage(from: offset, at: turn.now).flatMap {
                encode(.members($0), for: client)
            }
            post(bytes, to: client, promisesNothing: true, &turn)
            return nil
        case .leaderChanges(let number):
            bytes = try? codec.encode(
                leaders.changes(after: number, at: turn.now), from: node.id,
                sequence: client.sequence, maximumBytes: client.room)
            post(bytes, to: client, promisesNothing: true, &turn)
            return nil
        }
        post(bytes, to: client, &turn)
        return nil
    }

    /// Replies with this peer's state, and with the lease only if the client asks for it.
    ///
    /// The client may rely on the lease even after this process has died.
    package mutating func reply(
        _ report: consuming StateReport, withLease: Bool, to client: Correspondent,
        _ turn: inout Turn
    ) {
        if withLease, let lease = node.leaseForClient(at: turn.now) {
            report.lease = lease
            // The slack keeps many queries from causing many wills.
            if turn.now + lease > toldUntil { toldUntil = turn.now + lease + .milliseconds(100) }
        }
        var bytes = encode(.state(report), for: client)
        for omit in StateReport.omissions where bytes == nil {
            omit(&report)
            bytes = encode(.state(report), for: client)
        }
        post(bytes, to: client, promisesNothing: !withLease, &turn)
    }

    /// Replies with the page of these metrics that begins after a line.
    package mutating func reply(
        _ metrics: PrometheusText, afterLine line: UInt64, to client: Correspondent,
        _ turn: inout Turn
    ) {
        let bytes = try? codec.encode(
            metrics: metrics.lines, after: line, from: node.id, sequence: client.sequence,
            maximumBytes: client.room)
        post(bytes, to: client, promisesNothing: true, &turn)
    }

    package mutating func reply(_ report: StoreReply, to client: Correspondent, _ turn: inout Turn)
    {
        post(encode(.store(report), for: client), to: client, &turn)
    }

    /// Sends a reply, signed if the query was; `nil` stands for one that is too long.
    private mutating func post(
        _ reply: [UInt8]?, to client: Correspondent, promisesNothing: Bool = false,
        _ turn: inout Turn
    ) {
        guard let reply else { return noteDrop(.shortQuery, from: client.endpoint, at: turn.now) }
        let signed = client.asker.flatMap { trust.authenticator?.sign(reply: reply, to: $0) }
        guard promisesNothing, !disk.isWritable else {
            return post(signed ?? reply, to: client.endpoint, &turn)
        }
        // The operator must learn why the peer cannot save, so this reply does not wait for a save.
        postAtOnce(signed ?? reply, to: client.endpoint, &turn)
    }

    /// Executes a client's request, which returns why it is refused, if it is.
    ///
    /// If the reply would be too long, nothing changes: the client must learn the outcome.
    private mutating func execute(
        _ reply: (TransferReport) -> Reply, _ isAllowed: Bool, _ client: Correspondent,
        _ turn: inout Turn, _ change: (inout RaftServer, inout Turn) -> String?
    ) -> [UInt8]? {
        var changed = self
        var changedTurn = turn
        let refusal = isAllowed ? change(&changed, &changedTurn) : TransferReport.notLocal
        let report = TransferReport(
            isAccepted: refusal == nil, leader: changed.node.leader,
            term: changed.node.durable.term, reason: refusal)
        guard let answer = encode(reply(report), for: client) else { return nil }
        self = changed
        turn = changedTurn
        return answer
    }

    private func encode(_ reply: Reply, for client: Correspondent) -> [UInt8]? {
        try? codec.encode(
            .reply(reply, from: node.id, sequence: client.sequence), maximumBytes: client.room)
    }

    /// Hands over on request.
    private mutating func transfer(to target: NodeID?, _ turn: inout Turn) -> String? {
        switch lifecycle {
        case .transferring(target): return nil
        case .givingWay(let successor) where successor == target: return nil
        case .running: break
        case .transferring, .givingWay, .resigning, .stopping:
            return "it is stopping, resigning or handing over to another peer"
        }
        if target == node.id, node.isLeader { return "it leads already" }
        switch node.transferRefusal(to: target, at: turn.now) {
        case nil:
            // The command runs on unless a successor can be expected to take over.
            guard node.hasReadySuccessor(target, at: turn.now) else {
                let who = target.map { "peer \($0)" } ?? "every willing follower"
                return "\(who) lags behind the log; its disk may be full or slow"
            }
            if let refusal = checkRefusal(to: target, at: turn.now) { return refusal }
            lifecycle = .transferring(to: target)
        case .underWay: break
        case let refusal?: return "\(refusal)"
        }
        return nil
    }

    /// Refuses a successor whose check fails, unless it is named and this leader's check fails too.
    ///
    /// A successor whose last run has not ended could not start another one.
    private func checkRefusal(to target: NodeID?, at now: Instant) -> String? {
        guard let successor = target ?? node.successors(at: now).first else { return nil }
        let reason = node.fitness(of: successor).reason
        if reason == .stuck { return "the last run on peer \(successor) has not ended" }
        guard reason == .check, target == nil || fitness.reason != .check else { return nil }
        return "the check fails on peer \(successor)"
    }

    /// Drains this peer, or ends that; the reply leaves when the change is saved.
    private mutating func drain(_ isDrained: Bool, _ turn: inout Turn) -> String? {
        guard isDrained != node.isDrained else {
            // The client takes this reply for a success, so the peer is no last resort any longer.
            if node.hasReservedTerm, !node.isLeader { step(.willingness(false), &turn) }
            return nil
        }
        guard node.storage == .writable else { return "it cannot write its files" }
        step(.willingness(!isDrained), &turn)
        turn.save(DurableChange(state: nil, log: nil, isDrained: isDrained))
        turn.note(isDrained ? .drained : .undrained)
        return nil
    }

    private mutating func vouch(_ isForFile: Bool, _ request: UInt64, _ turn: inout Turn) -> String?
    {
        switch members.vouching(isForFile: isForFile, node, settings.file, at: turn.now) {
        case .refused(let reason): return reason
        case .recovers: return recover(gone: nil, request: request, &turn)
        case .settlesDoubt: step(.firstRunVouched, &turn)
        case .changesNothing: break
        }
        return nil
    }

    /// This peer's view of the cluster.
    package func state(at now: Instant) -> StateReport {
        var report = StateReport(
            id: node.id, role: StateReport.Role(node.role), term: node.durable.term,
            leader: node.leader, votedFor: node.durable.vote, commitIndex: node.commitIndex,
            lastLog: node.log.last, cause: node.cause?.rawValue ?? leaders.loss,
            mayVote: node.hasFullVote, configuration: introduction,
            key: trust.signingKey.map { "\($0)" })
        report.holdsLease = node.lease(at: now) != nil
        report.electionTimer = node.electionDeadline.map { max(.zero, $0 - now) }
        report.awaitedPeers = awaitedPeers
        report.refusingPeers = peers.refusing(at: now)
        (report.unheard, report.untried) = paths.results(node, peers, at: now)
        report.replayed = trust.repeats.suspects(node.timing, at: now)
        distances.add(to: &report, node, at: now)
        report.isChanging = members.isChanging(node)
        report.refusal = reloads.refusal
        report.restartKeys =
            reloads.restartKeys.isEmpty ? nil : reloads.restartKeys.joined(separator: ", ")
        report.members = node.record?.ids ?? []
        report.moved = movedPeers(at: now)
        report.otherHistory = members.otherHistory(node, at: now)
        report.stranger = members.strangers(node, at: now).first
        report.mayBootstrap = settings.mayBootstrap
        report.isDrained = node.isDrained
        report.isPaused = isPaused
        report.catchUp = node.catchUp
        report.isDiskFull = disk.isFull
        report.isDiskHung = disk.isHung
        report.diskFault = diskFault
        report.priority = priority
        report.version = settings.version
        return report
    }

    /// This peer's priority; `nil` if no peer has a configured one.
    private var priority: Int? {
        let hasAny = settings.peers.contains { $0.priority != Membership.defaultPriority }
        return hasAny ? settings.membership.priority(of: node.id) : nil
    }
}

extension StateReport {
    /// The parts to leave out, one after the other, until the rest fits.
    ///
    /// A shorter text or fewer hints mislead no client. Every later omission marks the reply.
    fileprivate static let omissions: [@Sendable (inout StateReport) -> Void] = [
        { $0.command?.unit = nil },
        { $0.refusal = $0.refusal?.cut(to: 120) },
        { $0.moved = Array($0.moved.prefix(2)) },
        { ($0.isShortened, $0.moved, $0.electionTimer) = (true, [], nil) },
        {
            ($0.distant, $0.fittingTimeout) = ([], nil)
            $0.command?.interruptions = nil
            $0.command?.sparingTimeout = nil
        },
        { ($0.refusal, $0.restartKeys) = ($0.refusal.map { _ in "" }, nil) },
        // A long list would displace everything else.
        { if $0.members.count > 9 { $0.members = [] } },
        { $0.configuration?.standing = nil },
        { $0.refusingPeers = [] },
        {
            $0.command?.pathThatExposesRoot = nil
            $0.command?.reason = nil
            $0.command?.nextTry = nil
        },
        { $0.store = nil },
        { $0.version = nil },
        { $0.command = nil },
        { ($0.key, $0.catchUp, $0.stranger) = (nil, nil, nil) },
        { ($0.priority, $0.cause, $0.awaitedPeers, $0.otherHistory) = (nil, nil, [], []) },
        { ($0.mayBootstrap, $0.isChanging, $0.refusal) = (true, false, nil) },
        { $0.replayed = [] },
        { ($0.unheard, $0.untried, $0.members) = ([], [], []) },
        // The lease itself says the same.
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
