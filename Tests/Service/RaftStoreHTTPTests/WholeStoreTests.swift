import Raft
import RaftServer
import RaftService
import RaftStore
import Testing

@testable import RaftStoreHTTP

private typealias Response = StoreHTTPRig.Response

@Suite("Listings and transactions over HTTP")
struct WholeStoreTests {
    @Test("a listing contains the keys that begin with the prefix, sorted by their bytes")
    func listing() {
        var rig = StoreHTTPRig()
        for name in ["b/2", "a", "b/10", "%C3%A9", "b"] {
            _ = rig.ask("PUT /store/\(name)", content: name)
        }
        #expect(
            rig.ask("GET /store?prefix=b%2F")
                == Response(
                    200,
                    #"{"revision":5,"keys":[{"key":"b/10","revision":3,"bytes":4},"#
                        + #"{"key":"b/2","revision":1,"bytes":3}]}"# + "\n"))
        let all = rig.ask("GET /store")?.body.split(separator: "\"key\":\"").dropFirst()
        #expect(all?.map { String($0.prefix { $0 != "\"" }) } == ["a", "b", "b/10", "b/2", "é"])
        #expect(rig.ask("GET /store?prefix=c")?.body == "{\"revision\":5,\"keys\":[]}\n")
    }

    @Test("a short listing is sent at once, and only a long one is left to another thread")
    func shortAndLong() throws {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "1")
        _ = rig.ask("PUT /store/b", content: String(repeating: "x", count: 5_000))
        let statuses = try ["prefix=a&values=1", "prefix=b", "prefix=b&values=1"].map { query in
            let number = rig.send("GET /store?\(query)")
            guard case .read(let ticket) = try #require(rig.unanswered.last) else { return Int?(0) }
            let answer = ClientResponse(ticket: ticket, outcome: .readable)
            _ = rig.service.respondWithStoreResults([answer], from: rig.store, at: rig.now)
            return rig.response(number)?.status
        }
        #expect(statuses == [200, 200, nil])
    }

    @Test("a listing with values returns UTF-8 values as text and other values in Base64")
    func values() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "\"é\"\n")
        let number = rig.send("PUT /store/b", [], [0xFF, 0])
        rig.answer()
        #expect(rig.response(number)?.status == 204)
        #expect(
            rig.ask("GET /store?values=1")?.body
                == #"{"revision":2,"keys":[{"key":"a","revision":1,"bytes":5,"value":"\"é\"\n"},"#
                + #"{"key":"b","revision":2,"bytes":2,"value64":"/wA="}]}"# + "\n")
    }

    @Test("the changes of a transaction take effect together, or not at all if a condition fails")
    func several() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "1")
        _ = rig.ask("PUT /store/c", content: "1")
        let content =
            #"{"if":[{"key":"a","revision":1},{"key":"b","revision":0}],"#
            + #""do":[{"put":"a","value":"2"},{"put":"b","value64":"/w=="},{"delete":"c"}]}"#
        #expect(rig.ask("POST /store", content: content) == Response(200, "{\"revision\":3}\n"))
        #expect(rig.store.entries.map(\.entry.revision) == [LogIndex(3), LogIndex(3)])
        let again = rig.ask("POST /store", content: content)
        #expect(again?.status == 412)
        #expect(again?.error == "conflict")
        #expect(again?.body.hasSuffix("\"key\":\"a\",\"revision\":3}\n") == true)
        #expect(rig.store.revision == LogIndex(3))
    }

    @Test("a transaction without changes succeeds and leaves the revision unchanged")
    func check() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a", content: "1")
        let content = #"{"if":[{"key":"a","revision":1}],"do":[]}"#
        #expect(rig.ask("POST /store", content: content) == Response(200, "{\"revision\":1}\n"))
    }

    @Test(
        "an ambiguous or malformed body is refused and changes nothing",
        arguments: [
            "", "{", "[]", #"{"do":{}}"#, #"{"do":[{"put":"a"}]}"#, #"{"do":[{"value":"a"}]}"#,
            #"{"do":[{"put":"a","value":"1"},{"delete":"a"}]}"#,
            #"{"do":[{"put":"a","value":"1","value64":""}]}"#,
            #"{"do":[{"put":"a","value":1}]}"#, #"{"do":[{"put":"a","value64":"/w"}]}"#,
            #"{"do":[{"put":"a","value":"1","if":1}]}"#, #"{"do":[{"delete":""}]}"#,
            #"{"if":[{"key":"a"}],"do":[]}"#, #"{"if":[{"key":"a","revision":-1}]}"#,
            #"{"if":[{"key":"a","revision":1.0}]}"#, #"{"do":[],"do":[]}"#, #"{"Do":[]}"#,
        ])
    func refusals(content: String) {
        var rig = StoreHTTPRig()
        let answer = rig.ask("POST /store", content: content)
        #expect(answer?.status == 400)
        #expect(answer?.error == "badRequest")
        #expect(rig.store.keys().isEmpty)
    }

    @Test("the largest allowed transaction is accepted, and a larger one gets a 413 with the limit")
    func limits() {
        var rig = StoreHTTPRig()
        func content(_ changes: Int, _ bytes: Int) -> String {
            let value = String(repeating: #"\u0001"#, count: bytes)
            let changes = (0..<changes).map { #"{"put":"\#(1_000 + $0)","value":"\#(value)"}"# }
            return #"{"do":[\#(changes.joined(separator: ","))]}"#
        }
        #expect(rig.ask("POST /store", content: content(256, 508))?.status == 200)
        #expect(rig.store.size == 256 * (4 + 508 + 64))
        for (content, limit) in [(content(256, 509), 131_072), (content(257, 0), 256)] {
            let answer = rig.ask("POST /store", content: content)
            #expect(answer?.status == 413)
            #expect(answer?.body.hasSuffix("\"limit\":\(limit)}\n") == true)
        }
    }

    @Test(
        "an oversized body gets a 413 with the transaction limit for POST, and with the value limit for PUT",
        arguments: [
            "Content-Length: 1048577\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n100001\r\n",
        ])
    func longBody(framing: String) {
        var rig = StoreHTTPRig()
        for (line, limit) in [("POST /store", 131_072), ("PUT /store/a", 65_536)] {
            let number = rig.send(Array("\(line) HTTP/1.1\r\nHost: raft\r\n\(framing)".utf8))
            let answer = rig.response(number)
            #expect(answer?.status == 413)
            #expect(answer?.body.hasSuffix("\"limit\":\(limit)}\n") == true, "\(line)")
        }
    }
}
