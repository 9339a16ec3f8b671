internal import Raft
internal import RaftWire

/// Finds *distant* followers, whose replies always arrive too late to renew the leader's lease.
///
/// A late reply counts only if its request was sent after the previous late reply arrived. A single
/// stall therefore counts once, however many replies it delays.
struct Distances: Hashable, Sendable {
    private struct Distance: Hashable {
        /// How many more late replies it takes until the follower counts as distant.
        ///
        /// Each late reply subtracts one, and a timely reply resets the number.
        var credit = 1
        var counted = Instant.zero
        var roundTrip = Duration.zero
    }

    private var followers: [NodeID: Distance] = [:]

    /// Measures the round trip of a follower's AppendEntries reply, even if the reply is too old
    /// for the Raft node to use.
    mutating func measureRoundTrip(
        _ message: Message, from peer: NodeID, sequence: UInt64, _ node: RaftNode, at now: Instant
    ) {
        guard case .appendEntriesReply(let reply) = message, reply.term == node.durable.term,
            case let sent = node.instant(of: sequence), sent <= now
        else { return }
        let old = followers[peer] ?? Distance()
        let roundTrip = now - sent - reply.held
        if node.timing.fits(roundTrip: roundTrip) {
            followers[peer] = Distance(credit: RaftNode.lateRoundsBeforeWarning)
        } else if sent >= old.counted {
            followers[peer] = Distance(credit: old.credit - 1, counted: now, roundTrip: roundTrip)
        }
    }

    /// Adds the leader's distant followers to a state report, along with an election timeout that
    /// would suit them.
    ///
    /// Followers that have stopped replying are left out.
    func add(to report: inout StateReport, _ node: RaftNode, at now: Instant) {
        report.distant = node.others.filter {
            guard node.isLeader, let last = followers[$0], last.credit <= 0 else { return false }
            return now < last.counted + last.roundTrip + node.timing.electionTimeout.upperBound
        }
        report.fittingTimeout = report.distant.compactMap { followers[$0]?.roundTrip }.max()
            .flatMap { node.timing.electionTimeout(forRoundTrip: $0)?.lowerBound }
    }
}
