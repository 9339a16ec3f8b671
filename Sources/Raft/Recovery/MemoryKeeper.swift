/// Keeps this peer's memory of the others, and compares it with what they do and say.
///
/// Changes are saved a moment later, and never while anybody waits for a vote.
package struct MemoryKeeper: Hashable, Sendable {
    /// A sign that a disk went back to an earlier state.
    package enum Rollback: Hashable, Sendable {
        /// This peer's disk was at one term, and that peer remembers an answer in a later one.
        case own(Term, NodeID, remembers: Term)
        case termLedTwice(Term, by: NodeID, and: NodeID)
    }

    package private(set) var memory: ClusterMemory

    /// The term on the disk at the start; `nil` if that disk may have forgotten promises.
    private let restoredTerm: Term?

    /// The latest term in which this process has answered each other peer.
    private var told: [NodeID: Term] = [:]

    /// The latest term that this process has led.
    ///
    /// It is not saved, because a leader may lose entries in a crash that its followers have saved.
    private var ledTerm: Term?

    /// When the process started, and when each peer first answered in its latest term.
    private let start: Instant
    private var heard: [NodeID: Instant] = [:]

    /// The peers that have not told yet what they remember of this one, and until when to ask them.
    private var untold: [NodeID: Instant] = [:]

    /// The memory on the disk, and since when there has been something new.
    private var saved: ClusterMemory
    private var changed: Instant?

    /// The term whose second leadership was already reported.
    private var disputedTerm: Term?

    /// Whether this peer has learned that its disk went back to an earlier state.
    package private(set) var isDisproved = false

    /// Whether the node does not know that yet.
    package private(set) var isUnsettled = false

    /// How long to wait for more changes, because an election changes the terms of all peers; the
    /// next step after this pause saves them.
    package static let pause = Duration.milliseconds(100)

    package init(
        _ memory: ClusterMemory, restoring durable: DurableState, others: [NodeID], at now: Instant
    ) {
        self.memory = memory
        saved = memory
        start = now
        restoredTerm = durable.votingRights == nil ? nil : durable.term
        guard restoredTerm != nil else { return }
        for peer in others { untold[peer] = now }
    }

    /// The peers that were just heard, but have not told yet what they remember of this one.
    ///
    /// The node may have stopped asking, because it heard a leader.
    package func peersToAsk(at now: Instant) -> [NodeID] {
        untold.isEmpty ? [] : untold.filter { now < $0.value }.keys.sorted()
    }

    /// Notes a message that leaves, and adds what this peer remembers.
    ///
    /// "Each peer remembers the latest term in which each other peer answered it, and says so in each
    /// probe and its reply."
    package mutating func complete(_ message: Message, to peer: NodeID, at now: Instant) -> Message
    {
        if message.isPromise, told[peer].map({ $0 < message.term }) ?? true {
            told[peer] = message.term
        }
        switch message {
        case .probe(var probe):
            probe.rememberedTerm = memory.latestTerm(of: peer)
            return .probe(probe)
        case .probeReply(var reply):
            if reply.hasWholeLog == true { reply.ledTerm = ledTerm }
            if let term = memory.latestTerm(of: peer) {
                reply.rememberedTerm = term
                reply.rememberedSpan = .milliseconds((now - (heard[peer] ?? start)).milliseconds)
            }
            return .probeReply(reply)
        default: return message
        }
    }

    /// Notes a message from this disk of a peer, and returns what is news.
    package mutating func note(
        _ message: Message, from peer: NodeID, disk: UInt64?, _ sequence: UInt64, to node: RaftNode,
        at now: Instant
    ) -> Rollback? {
        // The answers of another disk say nothing about the member's.
        let isTwin = node.record?[peer].map { $0.disk != disk } ?? false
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

    /// "If a peer once answered in a later term than its disk had at the start, it continues as if
    /// the disk were empty".
    private mutating func disprove(
        _ remembered: Term?, for span: Duration, by peer: NodeID, at now: Instant
    ) -> Rollback? {
        guard !isDisproved, let restoredTerm, let remembered, remembered > restoredTerm else {
            return nil
        }
        // The rates of two clocks differ by less than 1 %.
        let isOlder = span > (now - start) * 102 / 100
        guard isOlder || remembered > told[peer] ?? .zero else { return nil }
        isDisproved = true
        isUnsettled = true
        return .own(restoredTerm, peer, remembers: remembered)
    }

    private mutating func note(_ leadership: ClusterMemory.Leadership) -> Rollback? {
        guard let other = memory.note(leadership), leadership.term != disputedTerm else {
            return nil
        }
        disputedTerm = leadership.term
        return .termLedTwice(leadership.term, by: other.leader, and: leadership.leader)
    }

    /// Notes that the node now knows about the forgotten promises.
    package mutating func settle() { isUnsettled = false }

    /// Notes which leader this peer follows, or that it leads, and returns the memory if it is time
    /// to save it.
    ///
    /// That is at once if the set of peers is new, and otherwise a moment after a change.
    package mutating func keep(_ node: RaftNode, at now: Instant) -> ClusterMemory? {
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
        saved = memory
        changed = nil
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
