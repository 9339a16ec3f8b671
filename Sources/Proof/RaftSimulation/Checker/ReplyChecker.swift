internal import RaftServer

/// Checks that a peer does not mistake the reply to its own query for a forgery.
///
/// A peer with an empty disk sends unsigned queries, and gets unsigned replies. Such a reply must
/// not make it warn that the other peer does not sign, even if it no longer needs the answer.
struct ReplyChecker: Sendable {
    private struct SentQuery: Hashable {
        let sender: Int
        let incarnation: Int
        let destination: SocketAddress
        let sequence: UInt64
    }

    private var lastSendTimes: [SentQuery: TrueTime] = [:]

    /// How long after a query its reply must be recognized, in microseconds.
    ///
    /// This is half of the time for which a peer remembers a query, because its clock may drift.
    private static let replyTimeout: Int64 = 30_000_000

    /// Remembers a datagram from one machine to another if the datagram is a query.
    mutating func recordIfQuery(
        _ datagram: OutgoingDatagram, from index: Int, in incarnation: Int, at now: TrueTime
    ) {
        guard let sequence = SimulationCodec.querySequence(in: datagram.bytes) else { return }
        let query = SentQuery(
            sender: index, incarnation: incarnation, destination: datagram.destination,
            sequence: sequence)
        lastSendTimes[query] = now
    }

    /// Checks the lines that a peer has logged in a step whose only input was `packet`.
    func checkWarnings(
        _ log: [LogLine], about packet: InFlightPacket, of index: Int, in incarnation: Int,
        at now: TrueTime
    ) -> [String] {
        // A packet that the attacker has made has no serial number.
        guard log.contains(where: { $0.event == "peerUnsigned" }), packet.serial != 0,
            case .datagram(let datagram) = packet.input,
            let reply = SimulationCodec.reply(in: datagram.bytes)
        else { return [] }
        let query = SentQuery(
            sender: index, incarnation: incarnation, destination: datagram.source,
            sequence: reply.sequence)
        guard let sendTime = lastSendTimes[query], now - sendTime < Self.replyTimeout else {
            return []
        }
        return ["it mistakes the reply to its own query for a forgery"]
    }
}
