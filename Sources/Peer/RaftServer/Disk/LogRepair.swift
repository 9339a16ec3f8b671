internal import Raft
internal import RaftWire

/// The wait of a peer whose log is damaged, until the others can give it a new one.
///
/// The damaged file may hold the last copy of a confirmed change. So the peer leaves it untouched
/// until all others have their logs. Meanwhile it answers no peer, because it cannot say how far
/// its log went (see "Why it is safe").
struct LogRepair: Hashable, Sendable {
    /// Why the damaged peer waits for another one.
    enum Wait: String, Hashable, Sendable, CaseIterable {
        case silent = "no answer; down, or damaged too"
        case empty = "an empty data directory"
        case incomplete = "still getting its log back, or unable to save it"
        case leaderless = "no leader, which an earlier version or a new set of peers needs"
        case unacquainted = "no memory of this peer, as in a cluster that began anew"
    }

    /// When to ask the others again.
    private(set) var deadline: Instant

    /// The rounds of questions whose replies still count.
    private var rounds: [Round] = []
    private var replies: [NodeID: Reply] = [:]

    /// The end of the leader's log when it first answered; `nil` until then.
    private var leadersLog: LogPosition?

    /// The waits that the log has reported, and when it may report the first ones.
    private var reported: [NodeID: Wait] = [:]
    private let patientUntil: Instant

    private struct Round: Hashable {
        let sequence: UInt64
        let at: Instant
    }

    private struct Reply: Hashable {
        let message: Probe.Reply
        let round: Round
    }

    /// The pause between two rounds: shorter than a new cluster waits for a missing peer.
    private static let pause = Duration.milliseconds(100)

    /// The least time for which a reply counts; a peer that has fallen silent may be damaged too.
    private static let leastPatience = Duration.seconds(1)

    init(at now: Instant) { (deadline, patientUntil) = (now, now + Self.leastPatience) }

    /// Begins a round of questions, and returns its sequence number; `nil` if it is too early.
    mutating func beginRound(of node: RaftNode, at now: Instant) -> UInt64? {
        guard now >= deadline else { return nil }
        let patience = max(Self.leastPatience, node.timing.electionTimeout.upperBound)
        rounds.removeAll { now - $0.at > patience }
        replies = replies.filter { now - $0.value.round.at <= patience }
        rounds.append(Round(sequence: node.sequence(at: now), at: now))
        deadline = now + Self.pause
        return rounds.last?.sequence
    }

    /// Notes a reply, if it answers a recent question of this process.
    mutating func note(_ reply: Probe.Reply, from peer: NodeID, _ sequence: UInt64) {
        guard let round = rounds.first(where: { $0.sequence == sequence }),
            round.at >= replies[peer]?.round.at ?? round.at
        else { return }
        replies[peer] = Reply(message: reply, round: round)
        if reply.isLeader { leadersLog = min(leadersLog ?? reply.lastLog, reply.lastLog) }
    }

    /// The end of the most up-to-date log among the replies.
    var newestLog: LogPosition { replies.values.map(\.message.lastLog).max() ?? .zero }

    /// The peers to wait for; empty if the damaged log is no longer needed.
    func waits(of node: RaftNode, _ memory: ClusterMemory) -> [NodeID: Wait] {
        let answers = node.others.compactMap { replies[$0]?.message }
        // A leader of this peer's term or a later one has every entry that this peer helped commit.
        let isLed = answers.contains { $0.isLeader && $0.term >= node.durable.term }
        var waits: [NodeID: Wait] = [:]
        for peer in node.others { waits[peer] = wait(for: replies[peer]?.message, isLed: isLed) }
        for peer in node.membership.vacancies where peer != node.id { waits[peer] = .empty }
        guard waits.isEmpty else { return waits }
        let hasSamePeers = memory.members.isEmpty || memory.members == node.membership.members
        let isRemembered = memory.answers.isEmpty || answers.contains { $0.rememberedTerm != nil }
        for peer in node.others {
            waits[peer] = !isRemembered ? .unacquainted : hasSamePeers || isLed ? nil : .leaderless
        }
        return waits
    }

    private func wait(for reply: Probe.Reply?, isLed: Bool) -> Wait? {
        guard let reply else { return .silent }
        guard !reply.isEmpty else { return .empty }
        if let hasWholeLog = reply.hasWholeLog { return hasWholeLog ? nil : .incomplete }
        // An earlier version does not say whether it is getting its log back.
        guard isLed, let leadersLog else { return .leaderless }
        return reply.lastLog >= leadersLog ? nil : .incomplete
    }

    /// The line for the log, if these waits are news.
    mutating func report(_ waits: [NodeID: Wait], at now: Instant) -> LogRecord? {
        guard now >= patientUntil, waits != reported else { return nil }
        reported = waits
        return .repairWaits(waits)
    }
}

// A peer with a damaged log hands its node no message and no tick, so it saves nothing.
extension RaftServer {
    /// The peers that this peer waits for before it may vote.
    var awaitedPeers: [NodeID] {
        if let repair { return repair.waits(of: node, memory.memory).keys.sorted() }
        guard !isMember, members.record?[node.id]?.votes == true else { return node.awaitedPeers }
        return node.others.filter { peers.lastContact(of: $0) == nil }
    }

    /// Asks the others, and replaces the damaged log as soon as their replies allow it.
    mutating func advanceRepair(_ turn: inout Turn) {
        guard var repair else { return }
        let sequence = repair.beginRound(of: node, at: turn.now)
        let waits = repair.waits(of: node, memory.memory)
        guard !waits.isEmpty else {
            self.repair = nil
            turn.save(node.replaceLostLog(reaching: repair.newestLog))
            return turn.note(.logReplaced(repair.newestLog))
        }
        if sequence != nil { turn.note(repair.report(waits, at: turn.now)) }
        self.repair = repair
        guard let sequence else { return }
        var probe = Probe(term: node.durable.term)
        probe.isLogDamaged = true
        for peer in node.others + vacancies {
            send(Envelope(to: peer, sequence: sequence, message: .probe(probe)), &turn)
        }
    }
}
