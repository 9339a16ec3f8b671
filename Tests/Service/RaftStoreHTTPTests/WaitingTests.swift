import RaftHTTP
import RaftService
import Raft
@testable import RaftServer
import RaftStore
import Testing

@testable import RaftStoreHTTP

private typealias Answer = StoreDesk.Answer

@Suite("Clients that wait for the store")
struct WaitingTests {
    @Test("a client that passes a revision waits until the key's revision changes")
    func key() {
        var desk = StoreDesk()
        let created = desk.send("GET /store/a?after=0")
        desk.answer()
        #expect(desk.response(created) == nil)
        _ = desk.ask("PUT /store/b", content: "1")
        #expect(desk.response(created) == nil)
        _ = desk.ask("PUT /store/a", content: "1")
        #expect(desk.response(created) == Answer(200, tag: "\"2\"", "1"))
        let deleted = desk.send("GET /store/a?after=2")
        desk.answer()
        _ = desk.ask("DELETE /store/a")
        #expect(desk.response(deleted)?.status == 404)
        #expect(desk.ask("GET /store/a?after=2")?.status == 404)
    }

    @Test("a client that waits on a listing gets the current keys after any change")
    func store() {
        var desk = StoreDesk()
        _ = desk.ask("PUT /store/a", content: "1")
        let waiting = (1...3).map { _ in desk.send("GET /store?prefix=b&after=1") }
        desk.answer()
        #expect(waiting.map { desk.response($0) } == [nil, nil, nil])
        _ = desk.ask("DELETE /store/a")
        #expect(
            waiting.map { desk.response($0)?.body }
                == Array(repeating: "{\"revision\":2,\"keys\":[]}\n", count: 3))
    }

    @Test("a wait without a change ends with 304, by default after 30 seconds")
    func time() {
        var desk = StoreDesk()
        _ = desk.ask("PUT /store/a", content: "1")
        let patient = desk.send("GET /store/a?after=1")
        let brief = desk.send("GET /store?after=1&wait=0.5")
        let hasty = desk.send("GET /store/a?after=1&wait=0")
        desk.answer()
        for (now, answers) in [
            (Instant.zero, [nil, nil, 304]), (.milliseconds(500), [nil, 304, nil]),
            (.milliseconds(29_999), [nil, nil, nil]), (.seconds(30), [304, nil, nil]),
        ] as [(Instant, [Int?])] {
            desk.now = now
            desk.service.advance(to: now)
            desk.unanswered += desk.service.takeRequests(at: now)
            desk.answer()
            #expect([patient, brief, hasty].map { desk.response($0)?.status } == answers)
        }
    }

    @Test("a wait that runs out after the leadership is fenced: the key may have changed")
    func frozen() {
        var desk = StoreDesk()
        let number = desk.send("GET /store/a?after=0&wait=1")
        desk.answer()
        desk.service.advance(to: .seconds(1))
        #expect(desk.response(number) == nil)
        guard case .read(let ticket)? = desk.service.takeRequests(at: .seconds(1)).first else {
            return #expect(Bool(false), "the leader is asked again")
        }
        let refusal = ClientResponse(ticket: ticket, outcome: .refused(.notLeader(nil)))
        _ = desk.service.handleResults([refusal], from: desk.store, at: .seconds(1))
        #expect(desk.response(number)?.status == 409)
    }
}

@Suite("Responses when the leader cannot answer")
struct LeaderTests {
    private static func answer(
        _ outcome: ClientResponse.Outcome, to line: String, _ content: String = ""
    ) -> Answer? {
        var desk = StoreDesk()
        let number = desk.send(line, [], Array(content.utf8))
        let answers = desk.unanswered.map { input in
            switch input {
            case .command(_, let ticket), .read(let ticket):
                ClientResponse(ticket: ticket, outcome: outcome)
            case _: preconditionFailure("a client asks for nothing else")
            }
        }
        _ = desk.service.handleResults(answers, from: desk.store, at: .zero)
        return desk.response(number)
    }

    @Test("a change that was not applied is reported as busy or unknown, never as a final refusal")
    func changes() {
        let refusals = [ProposalRefusal.notLeader(nil), .transferUnderWay(to: NodeID(2))]
        for outcome in refusals.map({ ClientResponse.Outcome.refused($0) }) + [.busy] {
            let answer = Self.answer(outcome, to: "PUT /store/a", "1")
            #expect(answer?.status == 503)
            #expect(answer?.error == "busy")
        }
        let answer = Self.answer(.unknown, to: "PUT /store/a", "1")
        #expect(answer?.status == 504)
        #expect(answer?.error == "unknown")
    }

    @Test("a read is fenced once leadership has ended")
    func reads() {
        let answer = Self.answer(.refused(.notLeader(nil)), to: "GET /store/a")
        #expect(answer?.status == 409)
        #expect(answer?.error == "fenced")
    }

    @Test("a change whose entry is of a later term is fenced, and changes nothing")
    func fenced() {
        var desk = StoreDesk()
        desk.term = Term(4)
        let answer = desk.ask("PUT /store/a", content: "1")
        #expect(answer?.status == 409)
        #expect(answer?.error == "fenced")
        #expect(desk.store.entries.isEmpty)
    }

    @Test("after ten seconds without an answer, a change gets 504 and a read gets 503")
    func silence() {
        var desk = StoreDesk()
        let numbers = [desk.send("PUT /store/a", [], [1]), desk.send("GET /store/a")]
        #expect(desk.service.deadline == .seconds(5) || desk.service.deadline == .seconds(10))
        desk.now = .seconds(10)
        desk.service.advance(to: desk.now)
        #expect(numbers.map { desk.response($0)?.status } == [504, 503])
        desk.answer()
        #expect(desk.store.entries.count == 1, "the change took effect later, and nobody was told")
    }

    @Test("all waiting clients get a response when leadership ends")
    func end() {
        var desk = StoreDesk()
        let watching = desk.send("GET /store/a?after=0")
        desk.answer()
        let changing = desk.send("PUT /store/b", [], [1])
        desk.service.failAllRequests(at: .zero)
        #expect([watching, changing].map { desk.response($0)?.status } == [409, 504])
    }
}
