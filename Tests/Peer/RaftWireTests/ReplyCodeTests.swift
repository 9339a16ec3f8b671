import Raft
import Testing

@testable import RaftWire

@Suite("A reply has a code for programs beside each sentence for people")
struct ReplyCodeTests {
    /// Returns a reply as a client decodes it.
    private func received(_ reply: Reply) throws -> Reply? {
        let bytes = try codec.encode(.reply(reply, from: NodeID(1), sequence: 1))
        guard case .reply(let decoded, _, _) = try codec.decode(bytes) else { return nil }
        return decoded
    }

    @Test(
        "a refusal arrives with the code that was sent, whatever its sentence",
        arguments: [nil, ControlReply.RefusalCode.notLocal])
    func refusals(code: ControlReply.RefusalCode?) throws {
        let reply = ControlReply(
            isAccepted: false, leader: nil, term: Term(1), reason: "peer 2 does not want to lead",
            code: code)
        #expect(try received(.transfer(reply)) == .transfer(reply))
    }

    @Test(
        "the blocker of a membership change arrives with the code and the peer that were sent",
        arguments: [
            ChangeBlocker("peer 4 does not answer"),
            ChangeBlocker("other words", code: .silent, peer: NodeID(4)),
            ChangeBlocker("other words", code: .uncommitted, peer: nil),
        ])
    func blockers(blocker: ChangeBlocker) throws {
        let digest = ConfigurationDigest(Membership([NodeID(1)]), Timing(), layout: [])
        let page = Reply.members(.first(digest, waitingFor: blocker, nil))
        #expect(try received(page) == page)
    }

    @Test(
        "a unit's failure arrives as it was sent, whatever the reason says",
        arguments: [
            nil, UnitFailure(unit: "app.service", event: nil),
            UnitFailure(unit: "app.service", event: "has stopped"),
        ])
    func units(failure: UnitFailure?) throws {
        var report = StateReport(
            id: NodeID(1), role: .follower, term: Term(1), leader: nil, votedFor: nil,
            commitIndex: .zero, lastLog: .zero)
        report.command = CommandReport(
            state: .backingOff, timeInState: .zero,
            reason: "it failed (exit-code): see journalctl -u nginx.service")
        report.command?.unitFailure = failure
        #expect(try received(.state(report)) == .state(report))
    }
}
