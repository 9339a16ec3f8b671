internal import Raft
internal import RaftWire

/// Joins the pieces of a state report that was too long for its reply.
struct LongReportFetch: Sendable {
    /// How often a client asks for a piece, before it asks for a new report.
    static let attemptsPerPiece = 25

    /// The reply that has announced the pieces.
    let shortened: PeerQuery.ReceivedReply
    var pieces: PayloadAssembler

    /// Returns the whole report, or `nil` unless the pieces form a report of the same peer.
    ///
    /// The report shows the moment of the first reply, so its age and its lease count from then.
    func joinedReply(at now: Instant) -> PeerQuery.ReceivedReply? {
        guard let report = pieces.payload.flatMap(StateReport.init),
            report.id == shortened.reply.claimedSender
        else { return nil }
        var whole = shortened
        whole.reply = .state(report)
        whole.timeForPieces = now - shortened.arrivalTime
        return whole
    }
}
