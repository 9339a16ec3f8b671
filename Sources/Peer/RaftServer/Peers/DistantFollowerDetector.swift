internal import Raft
internal import RaftWire

/// Finds *distant* followers, whose replies always arrive too late to renew the leader's lease.
///
/// A single stall can delay many replies, but should count only once. So after one late reply, the
/// replies to requests that were already in flight are not counted as late.
struct DistantFollowerDetector: Hashable, Sendable {
    private struct FollowerLatency: Hashable {
        /// How many more late replies it takes until the follower is reported as too slow to renew
        /// the lease.
        ///
        /// Each late reply subtracts one, and a timely reply resets the number.
        var lateRepliesLeft = 1
        var lastLateReplyTime = Instant.zero
        var roundTrip = Duration.zero
    }

    private var followers: [NodeID: FollowerLatency] = [:]

    /// Measures the round trip of a follower's AppendEntries reply, even if the reply is too old
    /// for the Raft node to use.
    mutating func measureRoundTrip(
        _ message: Message, from peer: NodeID, sequence: UInt64, _ node: RaftNode, at now: Instant
    ) {
        guard case .appendEntriesReply(let reply) = message, reply.term == node.durable.term,
            case let sent = node.requestSendTime(of: sequence), sent <= now
        else { return }
        let old = followers[peer] ?? FollowerLatency()
        let roundTrip = now - sent - reply.held
        if node.timing.fits(roundTrip: roundTrip) {
            followers[peer] = FollowerLatency(lateRepliesLeft: RaftNode.lateRoundsBeforeWarning)
        } else if sent >= old.lastLateReplyTime {
            followers[peer] = FollowerLatency(
                lateRepliesLeft: old.lateRepliesLeft - 1, lastLateReplyTime: now,
                roundTrip: roundTrip)
        }
    }

    /// Adds to a state report the followers that reply too late to renew the lease.
    ///
    /// The report also gets an election timeout that would suit them. Followers that have stopped
    /// replying are left out.
    func addDistantFollowers(to report: inout StateReport, _ node: RaftNode, at now: Instant) {
        report.distantFollowers = node.others.filter {
            guard node.isLeader, let last = followers[$0], last.lateRepliesLeft <= 0 else {
                return false
            }
            return now < last.lastLateReplyTime + last.roundTrip
                + node.timing.electionTimeout.upperBound
        }
        report.suggestedElectionTimeout = report.distantFollowers.compactMap {
            followers[$0]?.roundTrip
        }.max()
            .flatMap { node.timing.electionTimeout(forRoundTrip: $0)?.lowerBound }
    }
}
