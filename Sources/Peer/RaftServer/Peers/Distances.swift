internal import Raft
internal import RaftWire

/// Finds the followers that always answer too late to keep a lease alive.
///
/// A late reply counts only if its request left after the last counted reply came. So a pause
/// counts once, however many replies it delays.
struct Distances: Hashable, Sendable {
    private struct Distance: Hashable {
        /// The follower is distant at zero; a late reply subtracts one, and a timely one resets it.
        var credit = 1
        var counted = Instant.zero
        var roundTrip = Duration.zero
    }

    private var followers: [NodeID: Distance] = [:]

    /// Measures a follower's reply, even one that is too late for the algorithm.
    mutating func note(
        _ message: Message, from peer: NodeID, sequence: UInt64, _ node: RaftNode, at now: Instant
    ) {
        guard case .appendEntriesReply(let reply) = message, reply.term == node.durable.term,
            case let sent = node.instant(of: sequence), sent <= now
        else { return }
        let old = followers[peer] ?? Distance()
        let roundTrip = now - sent - reply.held
        if node.timing.fits(roundTrip: roundTrip) {
            followers[peer] = Distance(credit: RaftNode.lateRounds)
        } else if sent >= old.counted {
            followers[peer] = Distance(credit: old.credit - 1, counted: now, roundTrip: roundTrip)
        }
    }

    /// Reports a leader's distant followers, except those that have fallen silent.
    func add(to report: inout StateReport, _ node: RaftNode, at now: Instant) {
        report.distant = node.others.filter {
            guard node.isLeader, let last = followers[$0], last.credit <= 0 else { return false }
            return now < last.counted + last.roundTrip + node.timing.electionTimeout.upperBound
        }
        report.fittingTimeout = report.distant.compactMap { followers[$0]?.roundTrip }.max()
            .flatMap { node.timing.electionTimeout(forRoundTrip: $0)?.lowerBound }
    }
}
