internal import Raft

/// A kind of message that a script can intercept.
enum DatagramKind: Sendable {
    case vote, preVote, voteReply, heartbeat, timeoutNow

    fileprivate func includes(_ message: Message) -> Bool {
        switch message {
        case .requestVoteReply(let reply): self == .voteReply && !reply.isPreVote
        case .appendEntries: self == .heartbeat
        case .timeoutNow: self == .timeoutNow
        case .requestVote(let request): self == (request.isPreVote ? .preVote : .vote)
        case .appendEntriesReply, .probe, .probeReply, .timeoutNowReply: false
        }
    }
}

/// The fault that a script applies to a datagram.
enum PacketFate: Sendable {
    case isLost
    /// It takes that much longer.
    case isLate(by: Duration)
    /// It arrives this many times, a tenth of a millisecond apart.
    case arrives(times: Int64)
}

/// A datagram that a script intercepts, and its fate.
struct PacketRule: Sendable {
    let kind: DatagramKind
    let sender, receiver: Int
    let fate: PacketFate
}

extension SimulatedNetwork {
    /// Applies the first matching rule to a datagram's arrival times.
    mutating func applyRules(to flight: Flight, _ times: [TrueTime]) -> [TrueTime] {
        let index = rules.firstIndex { rule in
            rule.sender == flight.sender && rule.receiver == flight.receiver
                && flight.envelope.map { rule.kind.includes($0.message) } == true
        }
        guard let index else { return times }
        switch rules.remove(at: index).fate {
        case .isLost: return []
        case .isLate(let span): return times.map { $0 + span.microseconds }
        case .arrives(let count):
            return times.flatMap { time in (0..<count).map { time + $0 * 100 } }
        }
    }
}
