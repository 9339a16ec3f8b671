import Raft
import Testing

@testable import RaftWire

@Suite("A client reads a reply from its fields, and never from its sentences")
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

    @Test("a peer whose report has only the required fields counts as a voter")
    func shortestReport() throws {
        let json = """
            {"v":1,"cluster":"demo","from":2,"seq":5,"rpc":"GetState","reply":{"id":2,\
            "role":"follower","term":3,"isLeader":false,"leader":1,"votedFor":1,"commitIndex":0,\
            "lastLogIndex":0,"lastLogTerm":0}}
            """
        let report = StateReport(
            id: NodeID(2), role: .follower, term: Term(3), leader: NodeID(1), votedFor: NodeID(1),
            commitIndex: .zero, lastLog: .zero, mayVote: true)
        let expected = Datagram.reply(.state(report), from: NodeID(2), sequence: 5)
        #expect(try codec.decode(Array(json.utf8)) == expected)
    }
}
