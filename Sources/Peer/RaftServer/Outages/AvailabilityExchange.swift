internal import Raft
internal import RaftWire

/// Decides which messages carry an `AvailabilityUpdate`, and what a message without one implies.
///
/// A heartbeat without one means that the service is up, so a healthy cluster sends nothing extra.
struct AvailabilityExchange: Hashable, Sendable {
    /// Until when a leader sends updates with its latest record, even if the service is up.
    private var repeatUntil = Instant.zero
    private var lastSendTimes: [NodeID: Instant] = [:]
    /// The last term whose leader has sent an update, which one without any work never does.
    private(set) var confirmedTerm = Term.zero

    private static let repeatDuration = Duration.seconds(2)

    mutating func startRepeating(at now: Instant) { repeatUntil = now + Self.repeatDuration }

    func isRepeating(at now: Instant) -> Bool { now < repeatUntil }

    /// Returns whether a message of this peer, whose last statement is `own`, needs an update.
    func isUpdateDue(
        with message: Message, _ own: Availability, on node: RaftNode, at now: Instant
    ) -> Bool {
        switch message {
        case .appendEntries(let request):
            request.isEmpty && hasUpdateForFollowers(own, on: node, at: now)
        // A follower's update asks for the leader's.
        case .appendEntriesReply:
            confirmedTerm != node.durable.term || own.age > Self.repeatDuration
        case .probe, .probeReply:
            hasUpdateForFollowers(own, on: node, at: now) || node.leader == nil
        case .requestVote, .requestVoteReply, .timeoutNow: true
        case .timeoutNowReply: false
        }
    }

    /// Returns the followers that miss an update, because their heartbeats are full of entries.
    func busyFollowers(_ own: Availability, on node: RaftNode, at now: Instant)
        -> [NodeID]
    {
        guard hasUpdateForFollowers(own, on: node, at: now) else { return [] }
        let longestSilence = node.timing.heartbeatInterval * 2
        return node.others.filter { now - lastSendTimes[$0, default: .zero] > longestSilence }
    }

    private func hasUpdateForFollowers(
        _ own: Availability, on node: RaftNode, at now: Instant
    ) -> Bool { node.isLeader && (own.state != .up || isRepeating(at: now)) }

    mutating func recordSend(to peer: NodeID, at now: Instant) { lastSendTimes[peer] = now }

    mutating func recordReceipt(
        of heard: Availability, from peer: NodeID, in term: Term, at now: Instant
    ) {
        startRepeating(at: now)
        if heard.leader == peer, heard.time.term >= term { confirmedTerm = heard.time.term }
    }

    /// Returns what a leader's message says about the service although it has no update.
    func availability(
        impliedBy message: Message, from leader: NodeID, sequence: UInt64, wasUp: Bool
    ) -> Availability? {
        func unmeasured(_ cause: Outage.Cause, _ bound: Outage.Bound, in term: Term) -> Availability
        {
            let time = LeaderTime(term, sequence: sequence)
            let outage = Outage(.init(cause, on: leader), id: time, bound: bound)
            return Availability(outage, from: leader, at: time)
        }
        switch message {
        // If a leader hands over without an update, the service may have been down for any time.
        case .timeoutNow(let request) where !request.isLeaderDead:
            return unmeasured(.steppedDown, .atLeast, in: request.term)
        case .appendEntries(let request) where request.term != confirmedTerm:
            return unmeasured(.silent, .unknown, in: request.term)
        case .appendEntries(let request) where request.isEmpty || wasUp:
            return Availability(nil, from: leader, at: LeaderTime(request.term, sequence: sequence))
        default: return nil
        }
    }
}
