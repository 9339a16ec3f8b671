import Raft
import Testing

@testable import RaftWire

@Suite("Codes beside sentences, and older peers that send only the sentences")
struct OlderPeersTests {
    /// Returns a reply as a client decodes it.
    private func received(_ reply: Reply) throws -> Reply? {
        let bytes = try codec.encode(.reply(reply, from: NodeID(1), sequence: 1))
        guard case .reply(let decoded, _, _) = try codec.decode(bytes) else { return nil }
        return decoded
    }

    @Test("a refusal keeps its code whatever its sentence, and an older peer's refusal gets one")
    func refusals() throws {
        let rows: [(String, sent: ControlReply.RefusalCode?, ControlReply.RefusalCode?)] = [
            ("accepted only from its own machine, over a loopback address", nil, .notLocal),
            ("peer 2 does not want to lead", nil, .unwilling),
            ("no follower has answered recently", nil, .noLiveFollower),
            ("peer 2 does not want to lead", .notLocal, .notLocal), ("peer 0 leads", nil, nil),
        ]
        for (reason, sent, expected) in rows {
            let reply = ControlReply(
                isAccepted: false, leader: nil, term: Term(1), reason: reason, code: sent)
            #expect(try received(.transfer(reply))?.controlReply?.code == expected)
        }
    }

    @Test("the blocker of a membership change arrives with its code and its peer")
    func blockers() throws {
        let rows: [(String, ChangeBlocker.Code, NodeID?)] = [
            ("peer 4 is getting the log", .catchingUp, NodeID(4)),
            ("peer 4 has not answered for 2 s yet", .probation, NodeID(4)),
            ("a majority has not saved the members and the log yet", .uncommitted, nil),
            ("peer 4 does not answer", .silent, NodeID(4)),
            ("peer 2 has other ids in its file than peer 1, the leader", .otherIDs, NodeID(2)),
        ]
        func page(_ blocker: ChangeBlocker) -> Reply {
            .members(
                .first(
                    ConfigurationDigest(Membership([NodeID(1)]), Timing(), layout: []),
                    waitingFor: blocker, nil))
        }
        for (sentence, code, peer) in rows {
            #expect(
                try received(page(.init(sentence))) == page(.init(sentence, code: code, peer: peer))
            )
            let reworded = page(.init("other words", code: code, peer: peer))
            #expect(try received(reworded) == reworded)
        }
    }

    @Test("a unit's failure arrives with the unit's name", arguments: [nil, "has stopped"])
    func units(event: String?) throws {
        func state(_ reason: String, _ failure: UnitFailure?) -> Reply {
            var report = StateReport(
                id: NodeID(1), role: .follower, term: Term(1), leader: nil, votedFor: nil,
                commitIndex: .zero, lastLog: LogPosition(term: .zero, index: .zero))
            report.command = CommandReport(state: .backingOff, timeInState: .zero, reason: reason)
            report.command?.unitFailure = failure
            return .state(report)
        }
        let failure = UnitFailure(unit: "nginx.service", event: event)
        let sentence = "it \(event ?? "failed (exit-code)"): see journalctl -u nginx.service"
        #expect(try received(state(sentence, nil)) == state(sentence, failure))
        #expect(try received(state("other words", failure)) == state("other words", failure))
        let quoted = #"it has stopped: see journalctl -u 'my\x2dapp.service'"#
        #expect(try received(state(quoted, nil)) == state(quoted, nil))
    }
}
