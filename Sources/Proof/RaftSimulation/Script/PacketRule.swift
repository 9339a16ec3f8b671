internal import Raft

/// A kind of Raft message that a scripted test can intercept.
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

/// The fault that a scripted test applies to an intercepted datagram.
enum ScriptedPacketFault: Sendable {
    case isLost
    /// The datagram is delayed by this additional time.
    case isLate(by: Duration)
    /// The datagram arrives this many times, a tenth of a millisecond apart.
    case arrives(times: Int64)
}

/// An instruction from a scripted test to apply a fault to the next datagram of one kind between
/// two peers.
struct PacketRule: Sendable {
    let kind: DatagramKind
    let sender, receiver: Int
    let fate: ScriptedPacketFault
}

extension SimulatedNetwork {
    /// Applies the first scripted fault that matches a packet, and returns the packet's new arrival
    /// times.
    ///
    /// Each rule applies only once, and is then removed.
    mutating func applyRules(to packet: InFlightPacket, _ times: [TrueTime]) -> [TrueTime] {
        let index = rules.firstIndex { rule in
            rule.sender == packet.sender && rule.receiver == packet.receiver
                && packet.envelope.map { rule.kind.includes($0.message) } == true
        }
        guard let index else { return times }
        switch rules.remove(at: index).fate {
        case .isLost: return []
        case .isLate(let duration): return times.map { $0 + duration.microseconds }
        case .arrives(let count):
            return times.flatMap { time in (0..<count).map { time + $0 * 100 } }
        }
    }
}
