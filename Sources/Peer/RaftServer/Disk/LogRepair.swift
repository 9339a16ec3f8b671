internal import Raft
internal import RaftWire

/// The wait of a peer whose log is damaged, until the others can give it a new one.
///
/// The damaged file may hold the last copy of a confirmed change. So the peer leaves it untouched
/// until others show that they have its entries. Meanwhile it answers no peer, because it cannot
/// say how far its log went (see "Why it is safe").
struct LogRepair: Hashable, Sendable {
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
    static let pause = Duration.milliseconds(100)

    /// The least time for which a reply counts; a peer that has fallen silent may be damaged too.
    private static let leastPatience = Duration.seconds(1)

    init(at now: Instant) { patientUntil = now + Self.leastPatience }

    /// Begins a round of questions, and returns its sequence number.
    mutating func beginRound(of node: RaftNode, at now: Instant) -> UInt64 {
        let patience = max(Self.leastPatience, node.timing.electionTimeout.upperBound)
        rounds.removeAll { now - $0.at > patience }
        replies = replies.filter { now - $0.value.round.at <= patience }
        let round = Round(sequence: node.sequence(at: now), at: now)
        rounds.append(round)
        return round.sequence
    }

    /// Notes a reply, if it answers a recent question of this process.
    mutating func note(
        _ reply: Probe.Reply, from peer: NodeID, _ standing: Standing?, _ sequence: UInt64
    ) {
        guard let round = rounds.first(where: { $0.sequence == sequence }),
            round.at >= replies[peer]?.round.at ?? round.at
        else { return }
        replies[peer] = Reply(message: reply, standing: standing, round: round)
        if reply.isLeader { leadersLog = min(leadersLog ?? reply.lastLog, reply.lastLog) }
    }

    /// The recent replies of the other peers; with a record, only those of the members' own disks.
    func answers(to node: RaftNode) -> [NodeID: Reply] {
        replies.filter { peer, reply in
            guard let record = node.record else { return node.others.contains(peer) }
            return reply.standing?.history == record.history
                && record.counts(peer, disk: reply.standing?.disk)
        }
    }

    /// The line for the log, if these waits are news.
    mutating func report(_ waits: [NodeID: Wait], isRecorded: Bool, at now: Instant) -> LogLine? {
        guard now >= patientUntil, waits != reported else { return nil }
        reported = waits
        return .repairWaits(waits, isRecorded: isRecorded)
    }
}

// A peer with a damaged log hands its node no message and no tick, so it saves nothing.
extension RaftServer {
    /// The peers that this peer waits for before it may vote.
    var awaitedPeers: [NodeID] {
        if let repair { return repair.waits(of: node, memory.memory).keys.sorted() }
        guard !node.isMember, node.record?[node.id]?.votes == true else { return node.awaitedPeers }
        return node.others.filter { peers.lastContact(of: $0) == nil }
    }

    /// Replaces the damaged log as soon as the others' replies allow it.
    mutating func advanceRepair(_ turn: inout Turn) {
        guard let repair, repair.waits(of: node, memory.memory).isEmpty else { return }
        self.repair = nil
        let logs = repair.answers(to: node).map(\.value.message.lastLog)
        let newest = logs.max() ?? .zero
        turn.save(node.replaceLostLog(reaching: newest))
        reportStorage(&turn)
        turn.note(.logReplaced(newest))
    }

    /// Asks the others about their logs, and reports for which of them this peer waits.
    mutating func askForLogs(_ turn: inout Turn) {
        guard var repair else { return }
        let sequence = repair.beginRound(of: node, at: turn.now)
        let waits = repair.waits(of: node, memory.memory)
        turn.note(repair.report(waits, isRecorded: node.hasRecord, at: turn.now))
        self.repair = repair
        var probe = Probe(term: node.durable.term)
        probe.isLogDamaged = true
        for peer in node.others + node.vacancies {
            send(Envelope(to: peer, sequence: sequence, message: .probe(probe)), &turn)
        }
    }
}
