import Raft

// Short ways to write the messages that tests send and expect.
extension Message {
    /// Returns a candidate's request for a vote.
    static func vote(
        _ term: Term, for candidate: NodeID, log: LogPosition = .zero,
        isLeadershipTransfer: Bool = false
    ) -> Message {
        .requestVote(
            RequestVote(
                term: term, candidate: candidate, lastLog: log,
                isLeadershipTransfer: isLeadershipTransfer))
    }

    /// Returns a follower's request for a pre-vote.
    static func preVote(
        _ term: Term, for candidate: NodeID, log: LogPosition = .zero
    ) -> Message {
        .requestVote(RequestVote(term: term, candidate: candidate, lastLog: log, isPreVote: true))
    }

    /// Returns a reply to a request for a vote.
    static func voted(_ isGranted: Bool, _ term: Term, lease: Duration? = nil) -> Message {
        .requestVoteReply(RequestVote.Reply(term: term, isGranted: isGranted, lease: lease))
    }

    /// Returns a reply to a request for a pre-vote.
    static func preVoted(_ isGranted: Bool, _ term: Term, isLeader: Bool = false) -> Message {
        .requestVoteReply(
            RequestVote.Reply(
                term: term, isGranted: isGranted, isPreVote: true, isLeader: isLeader))
    }

    /// Returns a leader's AppendEntries request.
    static func append(
        _ term: Term, by leader: NodeID, after previous: LogPosition = .zero,
        _ entries: [LogEntry] = [], commit: LogIndex = .zero, cause: ElectionCause? = nil,
        roundTrip: Duration? = nil
    ) -> Message {
        .appendEntries(
            AppendEntries(
                term: term, leader: leader, previous: previous, entries: entries, commit: commit,
                cause: cause, roundTrip: roundTrip))
    }

    /// Returns a reply to an AppendEntries request, which has `match` only if it is a success.
    static func appended(
        _ isSuccess: Bool, _ term: Term, conflict: LogIndex? = nil, isWilling: Bool = true,
        match: LogIndex = 0
    ) -> Message {
        .appendEntriesReply(
            AppendEntries.Reply(
                term: term, isSuccess: isSuccess, conflict: conflict, isWilling: isWilling,
                match: isSuccess ? match : nil))
    }

    static func probe(_ term: Term, isLeaderLate: Bool = false) -> Message {
        .probe(Probe(term: term, isLeaderLate: isLeaderLate))
    }

    static func probeReply(
        _ term: Term, isLeader: Bool = false, isEmpty: Bool = false, log: LogPosition = .zero,
        isLeaderless: Bool = false
    ) -> Message {
        .probeReply(
            Probe.Reply(
                term: term, isLeader: isLeader, isEmpty: isEmpty, lastLog: log,
                isLeaderless: isLeaderless))
    }

    static func timeoutNow(
        _ term: Term, from leader: NodeID, isLeaseFree: Bool = false
    ) -> Message {
        .timeoutNow(TimeoutNow(term: term, leader: leader, lease: isLeaseFree ? .zero : nil))
    }

    /// Returns the TimeoutNow of a leader that still has to wait `lease` milliseconds for an
    /// earlier lease to expire.
    static func timeoutNow(_ term: Term, from leader: NodeID, lease: Int64) -> Message {
        .timeoutNow(TimeoutNow(term: term, leader: leader, lease: .milliseconds(lease)))
    }

    static func timeoutNowReply(_ term: Term) -> Message {
        .timeoutNowReply(TimeoutNow.Reply(term: term))
    }
}

extension Message {
    /// A short form of the message for tables, ending in the term.
    var brief: String {
        switch self {
        case .requestVote(let request) where request.isPreVote: "preVote\(term)"
        case .requestVote(let request):
            (request.isLeadershipTransfer ? "transfer" : "vote") + "\(term)"
        case .requestVoteReply(let reply):
            (reply.isPreVote ? "pre-" : "") + (reply.isGranted ? "yes" : "no") + "\(term)"
        case .appendEntries: "append\(term)"
        case .appendEntriesReply(let reply): (reply.isSuccess ? "ok" : "no") + "\(term)"
        case .probe: "probe\(term)"
        case .probeReply(let reply): (reply.isLeader ? "leads" : "is") + "\(term)"
        case .timeoutNow: "timeoutNow\(term)"
        case .timeoutNowReply: "ack\(term)"
        }
    }
}

extension Message {
    /// This message without the round-trip time that an AppendEntries request carries.
    var withoutRoundTrip: Message {
        guard case .appendEntries(let request) = self else { return self }
        return .append(
            request.term, by: request.leader, after: request.previous, request.entries,
            commit: request.commit, cause: request.cause)
    }
}
