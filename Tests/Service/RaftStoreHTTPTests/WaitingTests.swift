import RaftHTTP
import RaftService
import Raft
@testable import RaftServer
import RaftStore
import Testing

@testable import RaftStoreHTTP

private typealias Response = StoreHTTPRig.Response

@Suite("Clients that wait for the store")
struct WaitingTests {
    @Test("a GET with ?after= waits until the key's revision differs from the given revision")
    func key() {
        var rig = StoreHTTPRig()
        let created = rig.send("GET /store/a?after=0")
        rig.answer()
        #expect(rig.response(created) == nil)
        _ = rig.ask("PUT /store/b", content: "1")
        #expect(rig.response(created) == nil)
        _ = rig.ask("PUT /store/a", content: "1")
        #expect(rig.response(created) == Response(200, tag: "\"2\"", "1"))
        let deleted = rig.send("GET /store/a?after=2")
        rig.answer()
        _ = rig.ask("DELETE /store/a")
        #expect(rig.response(deleted)?.status == 404)
        #expect(rig.ask("GET /store/a?after=2")?.status == 404)
    }

    @Test("a client that waits on a listing gets the current keys after any change to the store")
    func store() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "1")
        let waiting = (1...3).map { _ in rig.send("GET /store?prefix=b&after=1") }
        rig.answer()
        #expect(waiting.map { rig.response($0) } == [nil, nil, nil])
        _ = rig.ask("DELETE /store/a")
        #expect(
            waiting.map { rig.response($0)?.body }
                == Array(repeating: "{\"revision\":2,\"keys\":[]}\n", count: 3))
    }

    @Test("on a socket that is nearly full, a short wait ends at once and a long one does not")
    func crowded() {
        var rig = StoreHTTPRig()
        let statuses = (Array(repeating: "0.5", count: 225) + ["1"]).map { seconds in
            let number = rig.send("GET /store/a?after=0&wait=\(seconds)")
            rig.answer()
            return rig.response(number)?.status
        }
        #expect(statuses.suffix(3) == [nil, 304, nil])
    }

    @Test("a GET that waits for a change times out with 304, by default after 30 seconds")
    func time() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "1")
        let defaultWait = rig.send("GET /store/a?after=1")
        let shortWait = rig.send("GET /store?after=1&wait=0.5")
        let noWait = rig.send("GET /store/a?after=1&wait=0")
        rig.answer()
        for (now, answers) in [
            (Instant.zero, [nil, nil, 304]), (.milliseconds(500), [nil, 304, nil]),
            (.milliseconds(29_999), [nil, nil, nil]), (.seconds(30), [304, nil, nil]),
        ] as [(Instant, [Int?])] {
            rig.now = now
            rig.service.advance(to: now)
            rig.unanswered += rig.service.parseWaitingRequests(at: now)
            rig.answer()
            #expect([defaultWait, shortWait, noWait].map { rig.response($0)?.status } == answers)
        }
    }

    @Test(
        "a GET that waits for a change gets 409 instead of 304 if leadership was lost meanwhile"
    )
    func frozen() {
        var rig = StoreHTTPRig()
        let number = rig.send("GET /store/a?after=0&wait=1")
        rig.answer()
        rig.service.advance(to: .seconds(1))
        #expect(rig.response(number) == nil)
        guard case .read(let ticket)? = rig.service.parseWaitingRequests(at: .seconds(1)).first
        else {
            return #expect(Bool(false), "the leader is asked again")
        }
        let refusal = ClientResponse(ticket: ticket, outcome: .refused(.notLeader(nil)))
        _ = rig.service.respondWithStoreResults([refusal], from: rig.store, at: .seconds(1))
        #expect(rig.response(number)?.status == 409)
    }
}

@Suite("Responses when the leader cannot answer")
struct LeaderTests {
    private static func answer(
        _ outcome: ClientResponse.Outcome, to line: String, _ content: String = ""
    ) -> Response? {
        var rig = StoreHTTPRig()
        let number = rig.send(line, [], Array(content.utf8))
        let answers = rig.unanswered.map { input in
            switch input {
            case .command(_, let ticket), .read(let ticket):
                ClientResponse(ticket: ticket, outcome: outcome)
            case _: preconditionFailure("a client asks for nothing else")
            }
        }
        _ = rig.service.respondWithStoreResults(answers, from: rig.store, at: .zero)
        return rig.response(number)
    }

    @Test("a write gets 503 if the leader did not accept it, and 504 if its outcome is unknown")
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

    @Test("a read gets 409 once leadership has ended")
    func reads() {
        let answer = Self.answer(.refused(.notLeader(nil)), to: "GET /store/a")
        #expect(answer?.status == 409)
        #expect(answer?.error == "fenced")
    }

    @Test("a write from the service of an earlier term gets 409 and changes nothing")
    func fenced() {
        var rig = StoreHTTPRig()
        rig.term = Term(4)
        let answer = rig.ask("PUT /store/a", content: "1")
        #expect(answer?.status == 409)
        #expect(answer?.error == "fenced")
        #expect(rig.store.keys().isEmpty)
    }

    @Test("if the leader does not respond for ten seconds, a write gets 504 and a read gets 503")
    func silence() {
        var rig = StoreHTTPRig()
        let numbers = [rig.send("PUT /store/a", [], [1]), rig.send("GET /store/a")]
        #expect(rig.service.deadline == .seconds(5) || rig.service.deadline == .seconds(10))
        rig.now = .seconds(10)
        rig.service.advance(to: rig.now)
        #expect(numbers.map { rig.response($0)?.status } == [504, 503])
        rig.answer()
        #expect(rig.store.entries.count == 1, "the change took effect later, without a response")
    }

    @Test("all waiting clients get a response when leadership ends")
    func end() {
        var rig = StoreHTTPRig()
        let watching = rig.send("GET /store/a?after=0")
        rig.answer()
        let changing = rig.send("PUT /store/b", [], [1])
        rig.service.failAllRequests(at: .zero)
        #expect([watching, changing].map { rig.response($0)?.status } == [409, 504])
    }
}
