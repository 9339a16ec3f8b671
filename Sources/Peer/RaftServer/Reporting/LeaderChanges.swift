internal import Raft
internal import RaftWire

/// The last changes of leader that this peer learned of, oldest first.
struct LeaderChanges: Hashable, Sendable {
    /// How many changes are kept.
    static let capacity = 256

    /// How many gaps in the service are kept for one leadership, which must fit into a datagram.
    static let gapCapacity = 8

    private var changes: [Change] = []
    private var count: UInt64 = 0

    /// Whether this peer has seen an election; if not, its first leader led before its start.
    private var hasSeenElection = false

    private struct Change: Hashable, Sendable {
        var change: LeaderChange
        let at: Instant
        var commandAt: Instant?
    }

    /// Why there is no leader, as long as there is none.
    private(set) var loss: String?

    /// When this peer last heard from a leader, which the node forgets when its term ends.
    private var lastLeaderContact = Instant.zero

    /// The last election that another peer began on the leader's order, and when its request came.
    private var orderedElection: OrderedElection?

    private struct OrderedElection: Hashable, Sendable {
        let term: Term
        let requestedAt: Instant
    }

    /// Records an observation if it is about the leader; `node` is the state after the step.
    ///
    /// If the leader or its guard orders an election, a follower dates the leader's end by that
    /// order, and records it with the new term. Otherwise it knows only the leader's last sign of
    /// life, and records that with the old term. Clients tell the two apart by the term.
    mutating func record(
        _ observation: Observation, after event: Event?, of node: RaftNode, at now: Instant
    ) {
        let term = node.durable.term
        func add(_ leader: NodeID?, in term: Term, because cause: String?, at instant: Instant) {
            self.add(leader, in: term, because: cause, "\(observation)", at: instant)
        }
        switch observation {
        case .leadershipWon(let term, _, _, let cause):
            add(node.id, in: term, because: cause.rawValue, at: now)
        case .following(let leader, let term, let cause):
            addMissingLoss(before: term, cause: cause, at: now)
            add(leader, in: term, because: cause?.rawValue, at: now)
        case .leadershipLost(let term, let reason):
            add(nil, in: term, because: reason.kind.rawValue, at: now)
        case .leaderSuspected(_, let cause):
            add(nil, in: term, because: cause.rawValue, at: lastLeaderContact)
        case .suspicionLifted(let leader): add(leader, in: term, because: nil, at: now)
        case .voteGranted: hasSeenElection = true
        case .termAdvanced:
            guard case .received(.requestVote(let request), _, _) = event,
                request.isLeadershipTransfer, hasJustHeardLeader(node.timing, at: now)
            else { return }
            orderedElection = OrderedElection(term: term, requestedAt: now)
        case .electionStarted(_, let cause):
            hasSeenElection = true
            guard let last = changes.last?.change, last.leader != nil, last.leader != node.id
            else { return }
            // After an order, or without probing, no suspicion has ended the leadership yet.
            if cause.mayFollowTimeoutNow, hasJustHeardLeader(node.timing, at: now) {
                add(nil, in: term, because: cause.rawValue, at: now)
            } else {
                add(nil, in: last.term, because: cause.rawValue, at: lastLeaderContact)
            }
        default: break
        }
    }

    /// Whether the leader worked until now.
    ///
    /// If not, an order is too late to date its end: it may have hung before it was killed.
    private func hasJustHeardLeader(_ timing: Timing, at now: Instant) -> Bool {
        now - lastLeaderContact <= timing.heartbeatInterval * 2
    }

    /// Records the end of the last leadership, if this peer hears a new leader without having
    /// suspected the old one.
    ///
    /// Suppose that peer 1 is killed, and its guard orders peer 2 to take over. Peer 3 only votes.
    /// Without its record, the time without a leader would be forgotten when peer 2 restarts.
    private mutating func addMissingLoss(before term: Term, cause: ElectionCause?, at now: Instant)
    {
        guard let last = changes.last?.change, let leader = last.leader, last.term < term
        else { return }
        let text = "peer \(leader) no longer leads term \(last.term)"
        // A peer that was paused reads old and new datagrams at once, and has measured nothing.
        if let election = orderedElection, election.term == term, election.requestedAt < now {
            let reason = cause == .refused ? ElectionCause.refused : .leadershipTransfer
            add(nil, in: term, because: reason.rawValue, text, at: election.requestedAt)
        } else if lastLeaderContact < now {
            add(nil, in: last.term, because: nil, text, at: lastLeaderContact)
        }
    }

    private mutating func add(
        _ leader: NodeID?, in term: Term, because cause: String?, _ text: String,
        at instant: Instant
    ) {
        count += 1
        loss = leader == nil ? cause : nil
        if changes.count == Self.capacity { changes.removeFirst() }
        let change = LeaderChange(
            number: count, term: term, leader: leader, cause: cause, text: text, age: .zero,
            beganEarlier: count == 1 && !hasSeenElection)
        changes.append(Change(change: change, at: max(instant, changes.last?.at ?? .zero)))
    }

    /// Keeps the leader's last sign of life after a step, and adds the cause of the last election,
    /// which a restarted peer learns a little later.
    mutating func update(from node: RaftNode) {
        if let contact = node.lastLeaderContact { lastLeaderContact = contact }
        guard let cause = node.cause, let last = changes.indices.last,
            changes[last].change.leader != nil, changes[last].change.cause == nil
        else { return }
        changes[last].change.cause = cause.rawValue
    }

    /// Notes that this peer's command was started in a term.
    mutating func noteCommand(of id: NodeID, in term: Term, at now: Instant) {
        let index = changes.lastIndex { $0.change.leader == id && $0.change.term == term }
        guard let index else { return }
        let entry = changes[index]
        changes[index].commandAt = entry.commandAt ?? now
        if let last = entry.change.gaps.indices.last, entry.change.gaps[last].until == nil {
            changes[index].change.gaps[last].until = now - entry.at
        }
    }

    /// Notes that this peer's command of a term has ended, or could not start.
    mutating func noteGap(_ cause: ServiceGap.Cause, of id: NodeID, in term: Term, at end: Instant)
    {
        let index = changes.lastIndex { $0.change.leader == id && $0.change.term == term }
        guard let index else { return }
        var gaps = changes[index].change.gaps
        var from = max(.zero, end - changes[index].at)
        if let last = gaps.last {
            guard let start = last.until else { return }
            if cause == last.cause, from - start < ServiceGap.leastRun {
                from = gaps.removeLast().from
            }
        }
        changes[index].change.gaps = gaps.suffix(Self.gapCapacity - 1) + [.init(cause, from: from)]
    }

    /// The changes after the one with this number, each with its age.
    ///
    /// Instants are rounded before they are subtracted, so that two ages differ by the same number
    /// of milliseconds in every reply.
    func changes(after number: UInt64, at now: Instant) -> [LeaderChange] {
        func age(of instant: Instant) -> Duration {
            .milliseconds((now - .zero).milliseconds - (instant - .zero).milliseconds)
        }
        return changes.filter { $0.change.number > number }.map { entry in
            var change = entry.change
            change.age = age(of: entry.at)
            change.commandAge = entry.commandAt.map(age)
            return change
        }
    }
}
