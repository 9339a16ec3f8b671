/// The wait of a peer whose log is damaged, until the others can give it a new one.
///
/// The damaged file may hold the last copy of a confirmed change. So the peer leaves it untouched
/// until others show that they have its entries. Meanwhile it answers no peer, because it cannot
/// say how far its log went (see <doc:Safety>).
package struct LogRepair: Hashable, Sendable {
    /// The rounds of questions whose replies still count.
    private var rounds: [Round] = []
    private var replies: [NodeID: Reply] = [:]

    /// The end of the leader's log when it first answered; `nil` until then.
    private(set) var leadersLog: LogPosition?

    /// The waits that the log has reported, and when it may report the first ones.
    private var reported: [NodeID: Wait] = [:]
    private let patientUntil: Instant

    fileprivate struct Round: Hashable {
        let sequence: UInt64
        let at: Instant
    }

    struct Reply: Hashable {
        let message: Probe.Reply

        /// The disk and the record of the sender when it replied.
        let standing: Standing?

        fileprivate let round: Round
    }

    /// The pause between two rounds: shorter than a new cluster waits for a missing peer.
    package static let pause = Duration.milliseconds(100)

    /// The least time for which a reply counts; a peer that has fallen silent may be damaged too.
    private static let leastPatience = Duration.seconds(1)

    package init(at now: Instant) { patientUntil = now + Self.leastPatience }

    /// Begins a round, and returns its questions.
    package mutating func beginRound(of node: RaftNode, at now: Instant) -> [Envelope] {
        let patience = max(Self.leastPatience, node.timing.electionTimeout.upperBound)
        rounds.removeAll { now - $0.at > patience }
        replies = replies.filter { now - $0.value.round.at <= patience }
        let round = Round(sequence: node.sequence(at: now), at: now)
        rounds.append(round)
        var probe = Probe(term: node.durable.term)
        probe.isLogDamaged = true
        return (node.others + node.vacancies).map {
            Envelope(to: $0, sequence: round.sequence, message: .probe(probe))
        }
    }

    /// Notes a reply, if it answers a recent question of this process.
    package mutating func note(
        _ reply: Probe.Reply, from peer: NodeID, _ standing: Standing?, _ sequence: UInt64
    ) {
        guard let round = rounds.first(where: { $0.sequence == sequence }),
            round.at >= replies[peer]?.round.at ?? round.at
        else { return }
        replies[peer] = Reply(message: reply, standing: standing, round: round)
        if reply.isLeader { leadersLog = min(leadersLog ?? reply.lastLog, reply.lastLog) }
    }

    /// The recent replies of the other peers.
    ///
    /// With a record, "only replies from the members' disks and from the same history count".
    func answers(to node: RaftNode) -> [NodeID: Reply] {
        replies.filter { peer, reply in
            guard let record = node.record else { return node.others.contains(peer) }
            return reply.standing?.history == record.history
                && record.counts(peer, disk: reply.standing?.disk)
        }
    }

    /// The present waits, if they are news for an operator.
    package mutating func report(of node: RaftNode, _ memory: ClusterMemory, at now: Instant)
        -> [NodeID: Wait]?
    {
        let waits = waits(of: node, memory)
        guard now >= patientUntil, waits != reported else { return nil }
        reported = waits
        return waits
    }
}
