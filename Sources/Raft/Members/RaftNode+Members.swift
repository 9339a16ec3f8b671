/// An order of a node's owner about the members (§6).
///
/// The owner decides what is wanted, and the node what is safe: an order that a rule forbids changes
/// nothing.
package enum Reconfiguration: Hashable, Sendable {
    /// Use this record as the leader; the node sets its version.
    case write(MembershipRecord)

    /// Use this record of another peer, or of a recovery.
    case take(MembershipRecord)

    /// This record is on the disk.
    case saved(MembershipRecord)

    /// This disk answers under this id; `nil` for an earlier version.
    case met(NodeID, disk: UInt64?)

    /// The file has these peers and priorities.
    case file(Membership)

    case storage(RaftNode.Storage)
    case probing(Bool)

    /// Whether this peer may take part in the founding of a cluster, as long as it is empty.
    case bootstrap(Bool)

    /// Whether this peer must neither vote nor lead, because its cluster may not be the only one.
    case barred(Bool)

    /// Whether this peer may lead a joint consensus that removes it.
    case leadsWhileLeaving(Bool)

    /// Commit the whole log as the leader of a recovery, because every remaining peer voted for it.
    case commitWholeLog

    /// Continue as the leader of a recovery after this snapshot, which lies ahead of every log.
    case skipAhead(Snapshot)

    /// Whether the order may let the node save what its record asks for.
    ///
    /// The other orders save nothing before the first message, so an owner can give them at once.
    fileprivate var concernsDisk: Bool {
        switch self {
        case .write, .take, .saved, .storage: true
        case .met, .file, .probing, .bootstrap, .barred, .leadsWhileLeaving, .commitWholeLog,
            .skipAhead:
            false
        }
    }
}

extension RaftNode {
    /// Starts a peer whose disk has an id, with the record that it saved before, if any.
    ///
    /// - Precondition: with a record, the disk has an id; without one, the file contains the peer.
    package init(
        _ id: NodeID, disk: UInt64?, file: Membership, record: MembershipRecord?, timing: Timing,
        limits: ReplicationLimits, restoring durable: DurableState, log: Log,
        snapshot: Snapshot? = nil, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        precondition(record == nil || disk != nil, "a record counts disks")
        self.init(
            id, in: record == nil ? file : Membership([id]), timing: timing, limits: limits,
            restoring: durable, log: log, snapshot: snapshot, at: now, using: &generator)
        roster = disk.map { Roster(of: id, disk: $0, file: file, saved: record) }
        guard record != nil else { return }
        // Rule 5: the disk does not tell under which record its vote was cast.
        isVoteRepeatable = false
        // A newcomer was stopped right after it had saved its first record.
        roster?.awaitsRecordSave = durable.isEmpty
        var step = Step(at: now, in: incarnation, timing, SplitMix64(seed: 0))
        recount(&step)
    }

    /// Takes one step, like ``handle(_:at:using:)``.
    package mutating func reconfigure(
        _ order: Reconfiguration, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> Output {
        var step = Step(at: now, in: incarnation, timing, SplitMix64(seed: generator.next()))
        let before = durable
        switch order {
        case .write(let record): write(record, &step)
        case .take(let record): take(record, &step)
        case .saved(let record):
            roster?.savedHistory = record.history
            roster?.savedVersion = record.version
        case .met(let peer, let disk): meet(peer, disk: disk, &step)
        case .file(let file): use(file, &step)
        case .storage(let storage):
            self.storage = storage
            if storage != .writable { role.follower?.preVote = nil }
        case .probing(let isProbing): setProbing(isProbing, &step)
        case .bootstrap(let isAllowed): allowBootstrap(isAllowed, &step)
        case .barred(let isBarred):
            // An only member has no leader to wait for, and its timer may just have begun anew.
            if self.isBarred, !isBarred, others.isEmpty {
                let turn = turn(after: nil, &step)
                role.follower?.timer.turn = turn
            }
            self.isBarred = isBarred
            if isBarred { withdraw(&step) }
        case .leadsWhileLeaving(let leads):
            roster?.leadsWhileLeaving = leads
            recount(&step)
        case .commitWholeLog:
            if leadsRecovery, log.last.index > commitIndex { commit(upTo: log.last.index, &step) }
        case .skipAhead(let snapshot):
            guard leadsRecovery, snapshot.last > log.last else { break }
            install(snapshot, &step)
            restartProgress { _ in true }
        }
        if order.concernsDisk { followRecord(&step) }
        return finish(&step, since: before)
    }

    private var leadsRecovery: Bool { isLeader && record?.phase == .recovering }

    /// Whether a file with these peers can take effect without a restart.
    ///
    /// The majorities of two files may share no peer, so a fixed peer that has been in a term keeps
    /// its ids.
    package func accepts(_ file: Membership) -> Bool {
        record != nil || file.members == membership.members || durable.isEmpty && file.contains(id)
    }

    private mutating func use(_ file: Membership, _ step: inout Step) {
        guard accepts(file) else { return }
        roster?.file = file
        if roster == nil { adopt(file, [], &step) } else { recount(&step) }
    }

    /// Counts with the quorums that follow from the record, the file and the disks that answer.
    mutating func recount(_ step: inout Step) {
        guard let (next, learners) = roster?.quorums(of: id) else { return }
        if next != membership || learners != self.learners { adopt(next, learners, &step) }
    }

    private mutating func adopt(_ next: Membership, _ learners: [NodeID], _ step: inout Step) {
        let hasSameQuorums = membership.hasSameQuorums(as: next)
        let before = others + self.learners
        let wantedToLead = wantsToLead
        membership = next
        self.learners = learners
        others = next.members.filter { $0 != id }
        let all = others + learners
        heartbeats.adapt(followers: all.count, timing)
        if !all.starts(with: before) { heartbeats.align() }
        if !hasSameQuorums {
            restartCampaign(&step)
            role.follower?.inquiry?.missing = others
            earlierPromise?.inquiry?.missing = others
            if durable.isEmpty {
                recovery = Recovery(at: step.now)
                isBootstrapping = false
            }
        }
        if !mayVoteForItself { role.follower?.preVote = nil }
        if wantedToLead, !wantsToLead { loseElection(&step) }
        guard var leader = role.leader else { return }
        leader.followers = all.map { leader[$0] ?? newProgress(of: $0) }
        if !hasSameQuorums { leader.failureDetector = trust(from: step.now) }
        role = .leader(leader)
        guard next.contains(id), leader.transfer.map({ others.contains($0.target) }) ?? true else {
            return stepDown(.lostQuorum, &step)
        }
        advanceCommit(&step)
    }

    mutating func restartProgress(of isMeant: (NodeID) -> Bool) {
        guard let followers = role.leader?.followers else { return }
        let restarted = followers.map { isMeant($0.peer) ? newProgress(of: $0.peer) : $0 }
        role.leader?.followers = restarted
    }

    /// Forgets the votes so far, and asks again in a moment.
    mutating func restartCampaign(_ step: inout Step) {
        loseElection(&step)
        guard role.follower?.preVote != nil else { return }
        let turn = turn(after: nil, &step)
        role.follower?.preVote = nil
        role.follower?.timer.turn = turn
    }

    private mutating func setProbing(_ isProbing: Bool, _ step: inout Step) {
        timing.isProbing = isProbing
        heartbeats.adapt(followers: others.count + learners.count, timing)
        if !isProbing { role.follower?.failureDetector = .off }
        noteReception(&step)
    }

    /// Stops leading and standing.
    mutating func withdraw(_ step: inout Step) {
        if isLeader { stepDown(.lostQuorum, &step) }
        abandonCampaign(&step)
    }
}

// What a leader knows about a peer that is to get a vote.
extension RaftNode {
    /// Whether a follower has answered this leader within the minimum election timeout.
    package func hears(_ peer: NodeID, at now: Instant) -> Bool {
        role.leader?[peer]?.isLive(at: now, timing) ?? false
    }

    /// Whether a follower answers, and has the committed log or lacks only entries in flight.
    package func hasCaughtUp(_ peer: NodeID, at now: Instant) -> Bool {
        guard let follower = role.leader?[peer], hears(peer, at: now) else { return false }
        return follower.match >= commitIndex
            || follower.backlog?.isMeasured == true && follower.keepsUp(at: now, timing)
    }
}
