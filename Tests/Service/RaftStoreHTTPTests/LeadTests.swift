import Raft
import RaftHTTP
import RaftServer
import RaftService
import Testing

@testable import RaftStoreHTTP

@Suite("The socket of a standby, and POST /lead")
struct LeadTests {
    private var desk = StoreDesk()
    private let granted = StoreDesk.Answer(200, "{\"term\":3}\n")

    init() { desk.service = StoreHTTPHandler(standby: 9) }

    private mutating func grant() {
        _ = desk.send("POST /lead")
        desk.service.respondToLeadRequests(with: .granted(Term(3)), at: desk.now)
    }

    private func isStale(_ number: Int) -> Bool {
        String(decoding: desk.service.server.output(of: number), as: UTF8.self)
            .contains("\r\nRaft-Stale: true\r\n")
    }

    @Test(
        "POST /lead waits without a timeout until leadership is granted, and a repeat gets the same term"
    )
    mutating func waits() {
        let first = desk.send("POST /lead")
        #expect(desk.unanswered == [.asksToLead(true, run: 9)])
        desk.service.respondToLeadRequests(with: .notYet, at: desk.now)
        #expect(desk.service.deadline == nil)
        desk.service.respondToLeadRequests(with: .granted(Term(3)), at: desk.now)
        #expect(desk.response(first) == granted)
        let second = desk.send("POST /lead")
        desk.service.respondToLeadRequests(with: .granted(Term(3)), at: desk.now)
        #expect(desk.response(second) == granted)
    }

    @Test(
        "a standby's request to lead is withdrawn when the last connection with a POST /lead is closed"
    )
    mutating func withdrawn() {
        let first = desk.send("POST /lead")
        let second = desk.send("POST /lead")
        desk.service.respondToLeadRequests(with: .notYet, at: desk.now)
        desk.service.removeConnection(first)
        #expect(desk.service.takeRequests(at: desk.now) == [])
        desk.service.removeConnection(second)
        #expect(desk.service.deadline == .zero)
        #expect(desk.service.takeRequests(at: desk.now) == [.asksToLead(false, run: 9)])
    }

    @Test("a connection that waits in POST /lead is not evicted to make room for other connections")
    mutating func spared() {
        let connection = desk.send("POST /lead")
        for _ in 0..<3 { _ = desk.send("GET /store/a") }
        while desk.service.server.evictConnection() {}
        desk.service.respondToLeadRequests(with: .granted(Term(3)), at: desk.now)
        #expect(desk.response(connection) == granted)
    }

    @Test(
        "POST /lead returns 409 once the term that was granted on this socket is over",
        arguments: [LeadResponse.fenced, .granted(Term(4))])
    mutating func fenced(answer: LeadResponse) {
        grant()
        let number = desk.send("POST /lead")
        desk.service.respondToLeadRequests(with: answer, at: desk.now)
        let response = desk.response(number)
        #expect(response?.status == 409)
        #expect(response?.error == "fenced")
    }

    @Test(
        "/lead refuses other methods, query parameters, and processes that are not part of the service"
    )
    mutating func refused() {
        #expect(desk.ask("GET /lead")?.status == 405)
        #expect(desk.ask("POST /lead?wait=1")?.status == 400)
        desk.isFromCommand = false
        #expect(desk.ask("POST /lead")?.status == 403)
        #expect(!desk.service.hasReportedLeadRequest)
    }

    @Test("until a standby is promoted, its writes are refused and its reads are marked as stale")
    mutating func before() {
        let change = desk.ask("PUT /store/a", content: "1")
        #expect(change?.status == 409)
        #expect(change?.error == "standby")
        let reads = [desk.send("GET /store/a"), desk.send("GET /store")]
        desk.answer()
        #expect(reads.map(isStale) == [true, true])
        desk.service.respondToLeadRequests(with: .granted(Term(3)), at: desk.now)
        #expect(desk.ask("PUT /store/a", content: "1")?.status == 409, "nobody has asked")
        grant()
        #expect(desk.ask("PUT /store/a", content: "1")?.status == 204)
        let read = desk.send("GET /store/a")
        desk.answer()
        #expect(!isStale(read))
        #expect(desk.response(read)?.body == "1")
    }

    @Test("a standby's read gets 503 until the peer has caught up")
    mutating func busy() {
        let number = desk.send("GET /store/a")
        #expect(desk.unanswered == [.readStale(ticket: 10)])
        _ = desk.service.handleResults(
            [ClientResponse(ticket: 10, outcome: .busy)], from: desk.store, at: desk.now)
        #expect(desk.response(number)?.status == 503)
    }

    @Test(
        "a stale read that is still pending when the standby is promoted is repeated as a leader read"
    )
    mutating func asksAgain() {
        let number = desk.send("GET /store/a")
        grant()
        _ = desk.service.handleResults(
            [ClientResponse(ticket: 10, outcome: .readable)], from: desk.store, at: desk.now)
        #expect(desk.response(number) == nil)
        #expect(desk.service.takeRequests(at: desk.now) == [.read(ticket: 12)])
    }
}
