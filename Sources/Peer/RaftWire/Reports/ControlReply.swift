package import Raft

/// A peer's reply to a control request such as Transfer, Drain or Pause.
package struct ControlReply: Hashable, Sendable {
    /// Whether the peer has begun the requested leadership transfer, or is now in the requested
    /// state.
    package var isAccepted: Bool

    /// The current leader, if the peer knows one.
    ///
    /// A client whose transfer request reached a follower can retry there.
    package var leader: NodeID?

    /// The replying peer's current term.
    package var term: Term

    /// The reason why the peer rejected the request.
    ///
    /// It is limited to a few dozen bytes so that the reply fits.
    package var reason: String?

    /// The kind of the refusal, or `nil` if it is not one that clients treat specially.
    package var code: RefusalCode?

    /// The refusals that a client reacts to, other than by printing the reason.
    package enum RefusalCode: String, Hashable, Sendable, CaseIterable {
        /// The request came from another machine, and was not signed.
        case notLocal
        /// The requested successor, or every follower, does not want to lead.
        case unwilling
        /// The requested successor, or every follower, has not answered the leader recently.
        case noLiveFollower
    }

    /// Whether a refused transfer may be accepted a moment later.
    ///
    /// The leader learns that a follower was undrained or has restarted only from the reply to its
    /// next heartbeat.
    package var isWorthRetrying: Bool { code == .unwilling || code == .noLiveFollower }

    package init(
        isAccepted: Bool, leader: NodeID?, term: Term, reason: String? = nil,
        code: RefusalCode? = nil
    ) {
        self.isAccepted = isAccepted
        self.leader = leader
        self.term = term
        self.reason = reason
        self.code = code
    }
}

extension RPC {
    static let transfer = RPC(
        "Transfer", Reply.transfer, isPrivileged: true
    ) { fields throws(WireError) in .transfer(to: try fields.numberIfPresent("to")) }

    static let drain = RPC("Drain", Reply.drain, isPrivileged: true) { _ in .drain }
    static let undrain = RPC("Undrain", Reply.undrain, isPrivileged: true) { _ in .undrain }
    static let pause = RPC(
        "Pause", Reply.pause, isPrivileged: true
    ) { fields throws(WireError) in .pause(try fields.flag("paused")) }
    static let vouch = RPC(
        "Vouch", Reply.vouch, isPrivileged: true
    ) { fields throws(WireError) in try fields.flagIfPresent("file") ? .vouchForFile : .vouch }
}

extension ControlReply: Report, ReplyBody {
    static let blank = ControlReply(isAccepted: false, leader: nil, term: .zero)

    static let fields: [ReportField<Self>] = [
        .init("accepted", \.isAccepted, .required),
        .init("leader", \.leader, .required),
        .init("term", \.term, .required),
        .init("reason", \.reason),
        .init("code", \.code),
    ]
}

extension ControlReply.RefusalCode: FieldValue {}
