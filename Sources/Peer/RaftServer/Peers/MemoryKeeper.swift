package import Raft

/// Keeps this peer's memory of the others, and compares it with what they do and say.
///
/// Changes are saved a moment later, and never while anybody waits for a vote.
struct MemoryKeeper: Hashable, Sendable {
    private(set) var memory: ClusterMemory

    /// The term on the disk at the start; `nil` if that disk may have forgotten promises.
    private let restoredTerm: Term?

    /// The latest term in which this process has answered each other peer.
    private var told: [NodeID: Term] = [:]

    /// The latest term that this process has led.
    ///
    /// It is not saved, because a leader may lose entries in a crash that its followers have saved.
    private(set) var ledTerm: Term?

    /// When the process started, and when each peer first answered in its latest term.
    private let start: Instant
    private var heard: [NodeID: Instant] = [:]

    /// The peers that have not told yet what they remember of this one, and until when to ask them.
    private var untold: [NodeID: Instant] = [:]

    /// The memory on the disk, and since when there has been something new.
    private var saved: ClusterMemory
    private var changed: Instant?

    /// The term whose second leadership is already in the log.
    private var disputedTerm: Term?

    /// Whether this peer has learned that its disk went back to an earlier state.
    private(set) var isDisproved = false

    /// Whether the algorithm does not know that yet.
    private(set) var isUnsettled = false

    /// How long to wait for more changes, because an election changes the terms of all peers; the
    /// next step after this pause saves them.
    static let pause = Duration.milliseconds(100)

    init(
        _ memory: ClusterMemory, restoring durable: DurableState, others: [NodeID], at now: Instant
    ) {
        (self.memory, saved, start) = (memory, memory, now)
        restoredTerm = durable.votingRights == nil ? nil : durable.term
        guard restoredTerm != nil else { return }
        for peer in others { untold[peer] = now }
    }

    /// The peers that were just heard, but have not told yet what they remember of this one.
    ///
    /// The algorithm may have stopped asking, because it heard a leader.
    func peersToAsk(at now: Instant) -> [NodeID] {
        untold.isEmpty ? [] : untold.filter { now < $0.value }.keys.sorted()
    }

    mutating func noteSent(_ message: Message, to peer: NodeID) {
        if message.isPromise, told[peer].map({ $0 < message.term }) ?? true {
            told[peer] = message.term
        }
    }

    /// Completes the reply to a probe by what this peer remembers of the receiver.
    func complete(_ reply: Probe.Reply, to peer: NodeID, at now: Instant) -> Probe.Reply {
        guard let term = memory.latestTerm(of: peer) else { return reply }
        var reply = reply
        reply.rememberedTerm = term
        reply.rememberedSpan = .milliseconds((now - (heard[peer] ?? start)).milliseconds)
        return reply
    }

    /// Notes a message of a peer, and returns the line for the log, if there is news.
    mutating func note(
        _ message: Message, from peer: NodeID, _ sequence: UInt64, isTwin: Bool, at now: Instant
    ) -> LogLine? {
        if message.isPromise, !isTwin, memory.note(peer, answeringIn: message.term) {
            heard[peer] = now
        }
        // The answers to the questions at the start may still be on their way.
        if untold[peer] != nil, now >= start + Self.pause { untold[peer] = now + Self.pause }
        switch message {
        case .probe(let probe): return disprove(probe.rememberedTerm, for: .zero, by: peer, at: now)
        case .probeReply(let reply):
            untold[peer] = nil
            return disprove(reply.rememberedTerm, for: reply.rememberedSpan, by: peer, at: now)
        case .appendEntries(let request):
            return note(.init(of: peer, in: request.term, sequence: sequence))
        default: return nil
        }
    }

    /// Checks whether a peer remembers an answer that an earlier process gave, and that the disk
    /// has forgotten.
    private mutating func disprove(
        _ remembered: Term?, for span: Duration, by peer: NodeID, at now: Instant
    ) -> LogLine? {
        guard !isDisproved, let restoredTerm, let remembered, remembered > restoredTerm else {
            return nil
        }
        // The rates of two clocks differ by less than 1 %.
        let isOlder = span > (now - start) * 102 / 100
        guard isOlder || remembered > told[peer] ?? .zero else { return nil }
        (isDisproved, isUnsettled) = (true, true)
        return .rolledBack(to: restoredTerm, peer, remembers: remembered)
    }

    private mutating func note(_ leadership: ClusterMemory.Leadership) -> LogLine? {
        guard let other = memory.note(leadership), leadership.term != disputedTerm else {
            return nil
        }
        disputedTerm = leadership.term
        return .termLedTwice(leadership.term, by: other.leader, and: leadership.leader)
    }

    /// Notes that the algorithm now knows about the forgotten promises.
    mutating func settle() { isUnsettled = false }

    /// Notes which leader this peer follows, or that it leads, and returns the memory if it is time
    /// to save it.
    ///
    /// That is at once if the set of peers is new, and otherwise a moment after a change.
    mutating func keep(_ node: RaftNode, at now: Instant) -> ClusterMemory? {
        if node.isLeader { ledTerm = node.durable.term }
        if node.isLeader, memory.leadership?.term ?? .zero < node.durable.term {
            _ = memory.note(
                .init(of: node.id, in: node.durable.term, sequence: node.sequence(at: now)))
        }
        if node.leader != nil { memory.note(node.membership) }
        guard memory != saved else { return nil }
        let since = changed ?? now
        changed = since
        guard now >= since + Self.pause || memory.members != saved.members else { return nil }
        (saved, changed) = (memory, nil)
        return memory
    }
}

extension Message {
    /// Whether its term was on the sender's disk when it left, unlike that of a pre-vote.
    fileprivate var isPromise: Bool {
        if case .requestVoteReply(let reply) = self, reply.isPreVote { return false }
        return kind != .request
    }
}

// The peers' memory of each other, and its consequences.
extension RaftServer {
    /// Asks the others what they remember of this peer, unless the algorithm asks them.
    mutating func requestMemory(_ turn: inout Turn) {
        guard !node.timing.isProbing, node.mayVote else { return }
        for peer in node.others { probe(peer, &turn) }
    }

    /// Continues as if the disk were empty, if another peer has shown that the disk went back.
    ///
    /// A leader hands over first, so that the next fencing token is a new one. Returns whether the
    /// algorithm has taken its step for this.
    mutating func forgetPromises(_ turn: inout Turn) -> Bool {
        guard memory.isUnsettled else { return false }
        guard !node.isLeader else {
            guard lifecycle == .running, canHandOver(at: turn.now) else { return false }
            lifecycle = .transferring(to: nil)
            return false
        }
        memory.settle()
        step(.promisesForgotten, &turn)
        return true
    }

    /// Whether this peer has learned that its disk went back to an earlier state.
    package var isRolledBack: Bool { memory.isDisproved }

    /// How long no leader should hand over to this peer for its priority alone.
    package func unpreferred(at now: Instant) -> Duration { max(.zero, unpreferredUntil - now) }
}
