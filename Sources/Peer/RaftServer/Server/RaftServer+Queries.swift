internal import Raft
internal import RaftStore
internal import RaftWire

extension RaftServer {
    /// The reply to a client's query; `nil` if not even the shortest one is short enough.
    ///
    /// It is never longer than the query, so that nobody can use a peer to amplify traffic.
    mutating func reply(
        to query: Query, _ sequence: UInt64, isLocal: Bool, _ proof: Proof,
        _ bytes: Int, _ turn: inout Turn
    ) -> [UInt8]? {
        // Without keys, that includes every user of this machine: a datagram does not name its user.
        let isAllowed = proof.freshClient != nil || isLocal
        return switch query {
        case .state, .lease: encodeState(query == .lease, sequence, bytes, at: turn.now)
        case .transfer(let target):
            execute(Reply.transfer, isAllowed, sequence, bytes, &turn) {
                $0.transfer(to: target, &$1)
            }
        case .drain: execute(Reply.drain, isAllowed, sequence, bytes, &turn) { $0.drain(true, &$1) }
        case .undrain:
            execute(Reply.undrain, isAllowed, sequence, bytes, &turn) { $0.drain(false, &$1) }
        case .vouch, .vouchForFile:
            execute(Reply.vouch, isAllowed, sequence, bytes, &turn) {
                $0.vouch(query == .vouchForFile, &$1)
            }
        case .history(let number):
            try? codec.encode(
                history.changes(after: number, at: turn.now), from: node.id, sequence: sequence,
                maximumBytes: bytes)
        case .metrics(let line):
            try? codec.encode(
                metrics: prometheus(at: turn.now), after: line, from: node.id, sequence: sequence,
                maximumBytes: bytes)
        // The reply leaves as soon as the state machine has what it needs.
        case .store: nil
        }
    }

    /// Executes a client's request, which returns why it is refused, if it is.
    ///
    /// If the reply would be too long, nothing changes: the client must learn the outcome.
    private mutating func execute(
        _ reply: (TransferReport) -> Reply, _ isAllowed: Bool, _ sequence: UInt64, _ bytes: Int,
        _ turn: inout Turn, _ change: (inout RaftServer, inout Turn) -> String?
    ) -> [UInt8]? {
        var (changed, changedTurn) = (self, turn)
        let refusal = isAllowed ? change(&changed, &changedTurn) : TransferReport.notLocal
        let report = TransferReport(
            isAccepted: refusal == nil, leader: changed.node.leader,
            term: changed.node.durable.term, reason: refusal)
        guard let answer = encode(reply(report), sequence, bytes) else { return nil }
        (self, turn) = (changed, changedTurn)
        return answer
    }

    /// The state of this peer, with the lease only for those that ask for it.
    ///
    /// They may rely on the lease even after this process has died.
    private mutating func encodeState(
        _ asksForLease: Bool, _ sequence: UInt64, _ bytes: Int, at now: Instant
    ) -> [UInt8]? {
        var report = state(at: now)
        if let lease = node.lease(at: now), asksForLease {
            report.lease = lease
            will.noteTold(until: now + lease)
        }
        var reply = encode(.state(report), sequence, bytes)
        for omit in StateReport.omissions where reply == nil {
            omit(&report)
            reply = encode(.state(report), sequence, bytes)
        }
        return reply
    }

    private func encode(_ reply: Reply, _ sequence: UInt64, _ bytes: Int) -> [UInt8]? {
        try? codec.encode(.reply(reply, from: node.id, sequence: sequence), maximumBytes: bytes)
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
            lifecycle = .transferring(to: target)
            command?.stop(&turn)
        case .underWay: break
        case let refusal?: return "\(refusal)"
        }
        return nil
    }

    /// Drains this peer, or ends that; the reply leaves when the change is saved.
    private mutating func drain(_ isDrained: Bool, _ turn: inout Turn) -> String? {
        guard isDrained != node.isDrained else { return nil }
        guard canSave else { return "it cannot write its files" }
        step(.willingness(!isDrained), &turn)
        turn.save(DurableChange(state: nil, log: nil, isDrained: isDrained))
        turn.note(isDrained ? .drained : .undrained)
        return nil
    }

    /// Takes the operator's word that no process has ever run under this id, or that the file is
    /// the current one; each settles one doubt.
    private mutating func vouch(_ isForFile: Bool, _ turn: inout Turn) -> String? {
        guard canSave else { return "it cannot write its files" }
        guard node.mayVote || node.isDoubtingMembers == isForFile else {
            return isForFile
                ? "its disk was empty or rolled back" : "it has run; see --current-file"
        }
        step(.firstRunVouched, &turn)
        return nil
    }

    /// This peer's view of the cluster.
    func state(at now: Instant) -> StateReport {
        var report = StateReport(
            id: node.id, role: StateReport.Role(node.role), term: node.durable.term,
            leader: node.leader, votedFor: node.durable.vote, commitIndex: node.commitIndex,
            lastLog: node.log.last, cause: node.cause?.rawValue ?? history.loss,
            mayVote: mayVote, configuration: digest,
            key: trust.signingKey.map { "\($0)" }, command: commandReport(at: now))
        report.holdsLease = node.lease(at: now) != nil
        report.electionTimer = node.electionDeadline.map { max(.zero, $0 - now) }
        report.awaitedPeers = awaitedPeers
        report.refusingPeers = peers.refusing(at: now)
        report.isDrained = node.isDrained
        report.catchUp = node.catchUp
        (report.isDiskFull, report.isDiskHung) = (disk.isFull, disk.isHung)
        report.diskFault = diskFault
        report.priority = priority
        report.version = settings.version
        report.store = storeReport
        return report
    }

    /// The state of the service's data on this peer; `nil` as long as nothing was written.
    private var storeReport: StoreReport? {
        guard node.log.last > .zero, let store = machine as? Store else { return nil }
        return StoreReport(
            revision: store.revision, keys: UInt64(store.entries.count), bytes: UInt64(store.size),
            logBytes: UInt64(node.log.bytes), snapshotIndex: node.snapshot?.last.index ?? .zero,
            snapshotBytes: UInt64(node.snapshot?.data.count ?? 0))
    }

    /// The state of this peer's command; `nil` if it has none.
    func commandReport(at now: Instant) -> CommandReport? {
        command?.report(of: node, isWanted: lifecycle == .running, at: now)
    }

    /// This peer's priority; `nil` if no peer has a configured one.
    private var priority: Int? {
        let hasAny = settings.peers.contains { $0.priority != Membership.defaultPriority }
        return hasAny ? node.membership.priority(of: node.id) : nil
    }
}

extension StateReport {
    /// The parts to leave out, one after the other, until the rest fits.
    fileprivate static let omissions: [@Sendable (inout StateReport) -> Void] = [
        { ($0.electionTimer, $0.refusingPeers) = (nil, []) },
        {
            $0.command?.reason = nil
            $0.command?.nextTry = nil
        },
        { $0.store = nil },
        { $0.version = nil },
        { $0.command = nil },
        { ($0.key, $0.catchUp) = (nil, nil) },
        { ($0.priority, $0.cause, $0.awaitedPeers) = (nil, nil, []) },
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
