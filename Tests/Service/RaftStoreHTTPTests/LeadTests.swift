import Raft
import RaftHTTP
import RaftServer
import RaftService
import Testing

@testable import RaftStoreHTTP

@Suite("The socket of a standby, and POST /lead")
struct LeadTests {
    private var rig = StoreHTTPRig()
    private let granted = StoreHTTPRig.Response(200, "{\"term\":3}\n")

    init() { rig.service = StoreHTTPHandler(standby: 9) }

    private mutating func grant() {
        _ = rig.send("POST /lead")
        rig.service.respondToLeadRequests(with: .granted(Term(3)), at: rig.now)
    }

    private func isStale(_ number: Int) -> Bool {
        String(decoding: rig.service.server.output(of: number), as: UTF8.self)
            .contains("\r\nRaft-Stale: true\r\n")
    }

    @Test(
        "POST /lead blocks until leadership is granted, and a second request returns the same term"
    )
    mutating func waits() {
        let first = rig.send("POST /lead")
        #expect(rig.unanswered == [.asksToLead(true, run: 9)])
        rig.service.respondToLeadRequests(with: .notYet, at: rig.now)
        #expect(rig.service.deadline == nil)
        rig.service.respondToLeadRequests(with: .granted(Term(3)), at: rig.now)
        #expect(rig.response(first) == granted)
        let second = rig.send("POST /lead")
        rig.service.respondToLeadRequests(with: .granted(Term(3)), at: rig.now)
        #expect(rig.response(second) == granted)
    }

    @Test(
        "a standby withdraws its request to lead by closing all of its POST /lead connections"
    )
    mutating func withdrawn() {
        let first = rig.send("POST /lead")
        let second = rig.send("POST /lead")
        rig.service.respondToLeadRequests(with: .notYet, at: rig.now)
        rig.service.removeConnection(first)
        #expect(rig.service.parseWaitingRequests(at: rig.now) == [])
        rig.service.removeConnection(second)
        #expect(rig.service.deadline == .zero)
        #expect(rig.service.parseWaitingRequests(at: rig.now) == [.asksToLead(false, run: 9)])
    }

    @Test("a connection that waits in POST /lead is not evicted to make room for other connections")
    mutating func spared() {
        let connection = rig.send("POST /lead")
        for _ in 0..<3 { _ = rig.send("GET /store/a") }
        while rig.service.server.evictConnection() {}
        rig.service.respondToLeadRequests(with: .granted(Term(3)), at: rig.now)
        #expect(rig.response(connection) == granted)
    }

    @Test(
        "POST /lead returns 409 once the standby's term as leader is over",
        arguments: [PermissionToLead.fenced, .granted(Term(4))])
    mutating func fenced(answer: PermissionToLead) {
        grant()
        let number = rig.send("POST /lead")
        rig.service.respondToLeadRequests(with: answer, at: rig.now)
        let response = rig.response(number)
        #expect(response?.status == 409)
        #expect(response?.error == "fenced")
    }

    @Test(
        "/lead refuses other methods, query parameters, and processes that are not part of the service"
    )
    mutating func refused() {
        #expect(rig.ask("GET /lead")?.status == 405)
        #expect(rig.ask("POST /lead?wait=1")?.status == 400)
        rig.isFromCommand = false
        #expect(rig.ask("POST /lead")?.status == 403)
        #expect(!rig.service.hasReportedLeadRequest)
    }

    @Test("until a standby is promoted, its writes are refused and its reads are marked as stale")
    mutating func before() {
        let change = rig.ask("PUT /store/a", content: "1")
        #expect(change?.status == 409)
        #expect(change?.error == "standby")
        let reads = [rig.send("GET /store/a"), rig.send("GET /store")]
        rig.answer()
        #expect(reads.map(isStale) == [true, true])
        rig.service.respondToLeadRequests(with: .granted(Term(3)), at: rig.now)
        #expect(rig.ask("PUT /store/a", content: "1")?.status == 409, "nobody has asked")
        grant()
        #expect(rig.ask("PUT /store/a", content: "1")?.status == 204)
        let read = rig.send("GET /store/a")
        rig.answer()
        #expect(!isStale(read))
        #expect(rig.response(read)?.body == "1")
    }

    @Test("a standby's read gets 503 until the peer has caught up")
    mutating func busy() {
        let number = rig.send("GET /store/a")
        #expect(rig.unanswered == [.readStale(ticket: 10)])
        _ = rig.service.respondWithStoreResults(
            [ClientResponse(ticket: 10, outcome: .busy)], from: rig.store, at: rig.now)
        #expect(rig.response(number)?.status == 503)
    }

    @Test(
        "a standby's pending read is retried as a leader read after the standby is promoted"
    )
    mutating func asksAgain() {
        let number = rig.send("GET /store/a")
        grant()
        _ = rig.service.respondWithStoreResults(
            [ClientResponse(ticket: 10, outcome: .readable)], from: rig.store, at: rig.now)
        #expect(rig.response(number) == nil)
        #expect(rig.service.parseWaitingRequests(at: rig.now) == [.read(ticket: 12)])
    }
}
