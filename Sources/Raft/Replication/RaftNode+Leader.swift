extension RaftNode {
    /// "Upon election: send initial empty AppendEntries RPCs (heartbeat) to each server" (Figure
    /// 2, Leaders); nextIndex and matchIndex start anew.
    mutating func becomeLeader(_ candidate: Candidate, _ step: inout Step) {
        failedElections = 0
        role = .leader(
            Leader(
                since: step.now, cause: candidate.campaign.cause,
                leaseFreeFrom: leaseFreeFrom(of: candidate, at: step.now),
                followers: (others + learners).map(newProgress),
                isCaretaker: !wantsToLead && !(isEligible && reclaimedTerm == durable.term),
                failureDetector: trust(from: step.now)))
        reserveNextTerm()
        step.observe(
            .leadershipWon(
                durable.term, votes: candidate.campaign.granted.count,
                of: membership.members.count, candidate.campaign.cause))
        sendHeartbeats(&step)
    }

    func newProgress(of peer: NodeID) -> Progress {
        Progress(of: peer, oneOf: others.count + learners.count, after: log.last.index)
    }

    /// Sends AppendEntries to each follower whose heartbeat is due, with the entries that it lacks.
    mutating func sendHeartbeats(_ step: inout Step) {
        for round in heartbeats.rounds where heartbeats.isDue(round, at: step.now) {
            heartbeats.noteSent(round, at: step.now, timing.heartbeatPeriod)
            let followers = role.leader?.followers.map(\.peer) ?? []
            for index in followers.indices where heartbeats.round(of: index) == round {
                replicate(to: followers[index], asHeartbeat: true, &step)
            }
        }
    }

    /// "If last log index ≥ nextIndex for a follower: send AppendEntries RPC with log entries
    /// starting at nextIndex" (Figure 2, Leaders).
    mutating func replicate(to peer: NodeID, asHeartbeat: Bool = false, _ step: inout Step) {
        guard var follower = role.leader?[peer], let cause else { return }
        let earlierRequests = step.output.requests.count
        let roundTrip = follower.roundTrip
        let term = durable.term
        let id = id
        let commit = commitIndex
        // Every AppendEntries is also a heartbeat, whatever it carries.
        func send(after previous: LogPosition, _ entries: [LogEntry], _ piece: SnapshotPiece?) {
            let message = AppendEntries(
                term: term, leader: id, previous: previous, entries: entries, commit: commit,
                cause: cause, roundTrip: roundTrip, snapshot: piece)
            step.send(.appendEntries(message), to: peer)
        }
        dropOutdatedTransfer(to: &follower, at: step.now)
        if let snapshot = neededSnapshot(of: follower) {
            let pieces = follower.nextPieces(
                of: snapshot, bytes: limits.commandBytes, asHeartbeat: asHeartbeat, at: step.now)
            // A follower that already has the snapshot's last entry says so. For a follower of an
            // earlier version, the message is a heartbeat.
            for piece in pieces { send(after: snapshot.last, [], piece) }
        } else {
            var isInBurst = false
            while let request = follower.nextRequest(
                from: log, within: limits, asHeartbeat: asHeartbeat && !isInBurst,
                isInBurst: isInBurst, at: step.now)
            {
                let previous = LogPosition(
                    term: log.term(at: request.previous) ?? .zero, index: request.previous)
                let entries = log.suffix(after: request.previous).prefix {
                    $0.index <= request.last
                }
                send(after: previous, Array(entries), nil)
                isInBurst = true
            }
        }
        if step.output.requests.count > earlierRequests { follower.lastSent = step.now }
        follower.noteBacklog(upTo: log.last.index, at: step.now, timing)
        role.leader?[peer] = follower
    }

    /// Learns from a reply how far a follower is (Figure 2, Leaders), and sends the next entries.
    mutating func handleAppendEntriesReply(
        _ reply: AppendEntries.Reply, from peer: NodeID, _ step: inout Step
    ) {
        guard let leader = role.leader, reply.term == durable.term,
            let asked = step.asked, asked >= leader.since
        else { return }
        let before = answeredByMajority(leader, at: step.now)
        let linkQueue = leader.followers.reduce(Int64(0)) {
            max($0, $1.window.ownQueue(inFlight: $1.inFlight, at: step.now))
        }
        role.leader?[peer]?.note(
            reply, sentAt: asked, at: step.now, log.last.index, linkQueue: linkQueue, timing)
        watchDistance(since: before, &step)
        advanceCommit(&step)
        replicate(to: peer, &step)
        guard let transfer = leader.transfer, step.now < transfer.limit else { return }
        if transfer.target == peer, !transfer.isTold { continueTransfer(&step) }
    }

    /// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] ≥ N, and
    /// log[N].term == currentTerm: set commitIndex = N (§5.3, §5.4)" (Figure 2, Leaders).
    mutating func advanceCommit(_ step: inout Step) {
        guard let leader = role.leader, log.last.index > commitIndex else { return }
        let replicated = replicatedByMajority(leader)
        guard replicated > commitIndex, log.term(at: replicated) == durable.term else { return }
        commit(upTo: replicated, &step)
    }

    /// The last entry that is on the disks of a majority.
    func replicatedByMajority(_ leader: Leader) -> LogIndex {
        let followers = leader.followers
        let own = persisted
        return membership.reached(among: followers.count + 1) { index in
            index < followers.count ? (followers[index].peer, followers[index].match) : (id, own)
        } ?? .zero
    }

    /// "If command received from client: append entry to local log" (Figure 2, Leaders).
    mutating func propose(_ commands: [[UInt8]], _ step: inout Step) {
        if let refusal = refusal(of: commands) { return step.output.proposal = .refused(refusal) }
        let start = log.last.index.next
        for command in commands {
            log.append(LogEntry(term: durable.term, index: log.last.index.next, command: command))
        }
        step.save(LogChange(start: start, entries: Array(log.suffix(after: start.previous))))
        step.output.proposal = .appended(log.last)
        for peer in others { replicate(to: peer, &step) }
        for peer in learners { replicate(to: peer, &step) }
    }

    private func refusal(of commands: [[UInt8]]) -> ProposalRefusal? {
        guard let leader = role.leader else { return .notLeader(self.leader) }
        if let transfer = leader.transfer { return .transferUnderWay(to: transfer.target) }
        let isTooLong = commands.contains { $0.count > limits.commandBytes }
        return isTooLong ? .tooLong(limit: limits.commandBytes) : nil
    }

    /// Whether this leader should append an entry without a command, because it does not know yet
    /// which earlier entries are committed (§8).
    ///
    /// A cluster that only elects writes nothing: all logs are empty, and no such entry is needed.
    /// The leader's own log is not enough to tell, because a follower may have an entry that only a
    /// later one can replace.
    public var lacksOwnEntry: Bool {
        guard log.last.term < durable.term, isLeader, let leader = role.leader,
            leader.transfer == nil
        else { return false }
        return log.last.index > .zero || leader.followers.contains(where: \.isAhead)
    }

    mutating func stepDown(_ loss: StepDownReason, _ step: inout Step) {
        step.observe(.leadershipLost(durable.term, loss))
        becomeFollower(&step)
    }

    /// The slowest recent round trip to a follower; `nil` if this peer knows none.
    public func roundTrip(to follower: NodeID) -> Duration? { role.leader?[follower]?.roundTrip }

    /// When a majority was last in contact; the election counts, because a majority voted.
    func quorumContact(of leader: Leader, at now: Instant) -> Instant {
        answeredByMajority(leader, at: now) ?? leader.since
    }

    /// When the newest round was sent that a majority answered; `nil` if none was.
    func answeredByMajority(_ leader: Leader, at now: Instant) -> Instant? {
        let followers = leader.followers
        return membership.reached(among: followers.count + 1) { index in
            index < followers.count ? (followers[index].peer, followers[index].answered) : (id, now)
        }
    }
}

/// The outcome of a proposed command.
public enum ProposalOutcome: Hashable, Sendable {
    /// The command is at this position in the leader's log.
    ///
    /// It is committed once ``Output/Promises/committed`` has an entry of exactly this position. If
    /// the entry at this index has another term, the command is lost.
    case appended(LogPosition)

    /// The command is not in the log, and never will be.
    case refused(ProposalRefusal)
}

/// Why a peer refuses a proposed command.
public enum ProposalRefusal: Hashable, Sendable {
    /// Only a leader accepts commands (§5.3); this is the known leader, if any.
    case notLeader(NodeID?)
    /// The leader hands over to this peer, and accepts no commands (dissertation §3.10).
    case transferUnderWay(to: NodeID)
    /// The command is longer than this many bytes, the most that fits into a request.
    case tooLong(limit: Int)
}
