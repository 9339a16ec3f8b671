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

    /// Notes an observation of a peer in this term, if it is about the leader.
    ///
    /// A leader that was replaced led until its last sign of life, which may be a while ago.
    mutating func note(
        _ observation: Observation, by id: NodeID, in term: Term,
        lastContact: (NodeID) -> Instant?, at now: Instant
    ) {
        func note(_ leader: NodeID?, in term: Term, because cause: String?, at instant: Instant?) {
            add(leader, in: term, because: cause, "\(observation)", at: instant ?? now)
        }
        switch observation {
        case .leadershipWon(let term, _, _, let cause):
            note(id, in: term, because: cause.rawValue, at: now)
        case .following(let leader, let term, let cause):
            note(leader, in: term, because: cause?.rawValue, at: now)
        case .leadershipLost(let term, let reason):
            note(nil, in: term, because: reason.kind.rawValue, at: now)
        case .leaderSuspected(let leader, let cause):
            note(nil, in: term, because: cause.rawValue, at: lastContact(leader))
        case .suspicionLifted(let leader): note(leader, in: term, because: nil, at: now)
        case .voteGranted: hasSeenElection = true
        case .electionStarted(_, let cause):
            hasSeenElection = true
            guard let leader = changes.last?.change.leader, leader != id else { return }
            // Without probing, there is no suspicion, so the election itself ends the leadership.
            let end = cause == .leadershipTransfer ? now : lastContact(leader)
            note(nil, in: term, because: cause.rawValue, at: end)
        default: break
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

    /// Adds the cause of the last election, which a restarted peer learns a little later.
    mutating func learn(_ cause: ElectionCause?) {
        guard let cause, let last = changes.indices.last, changes[last].change.leader != nil,
            changes[last].change.cause == nil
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
        var (gaps, from) = (changes[index].change.gaps, max(.zero, end - changes[index].at))
        if let last = gaps.last {
            guard let start = last.until else { return }
            if cause == last.cause, from - start < ServiceGap.leastRun {
                from = gaps.removeLast().from
            }
        }
        changes[index].change.gaps = gaps.suffix(Self.gapCapacity - 1) + [.init(cause, from: from)]
    }

    /// The changes after the one with this number, each with its age.
    func changes(after number: UInt64, at now: Instant) -> [LeaderChange] {
        changes.filter { $0.change.number > number }.map { entry in
            var change = entry.change
            change.age = now - entry.at
            change.commandAge = entry.commandAt.map { now - $0 }
            return change
        }
    }
}
