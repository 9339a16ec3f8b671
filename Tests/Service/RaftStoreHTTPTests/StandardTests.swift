import Raft
import RaftHTTP
import RaftStore
import Testing

@testable import RaftStoreHTTP

@Suite("The store follows RFC 9110")
struct StandardTests {
    /// A rig whose store has the key `a` at revision 2, and does not have the key `b`.
    private static var rigWithKey: StoreHTTPRig {
        var rig = StoreHTTPRig()
        for _ in 1...2 { _ = rig.ask("PUT /store/a", content: "old") }
        return rig
    }

    @Test(
        "a PUT or DELETE takes effect only if its If-Match and If-None-Match headers are satisfied",
        arguments: [
            ([#"If-Match: "1", "2", "9""#], true, false),
            ([#"If-Match: "9""#, #"If-Match: "2""#], true, false),
            ([#"If-Match: "x,y",, "2""#], true, false), ([#"If-Match: "1", "9""#], false, false),
            ([#"If-Match: W/"2""#], false, false), ([#"If-Match: "x""#], false, false),
            ([#"If-None-Match: "2""#], false, true), ([#"If-None-Match: W/"2""#], false, true),
            ([#"If-None-Match: "1""#], true, true), ([#"If-None-Match: "1", "9""#], true, true),
            (["If-None-Match: *"], false, true),
            (["If-Match: *", "If-None-Match: *"], false, false),
            (["If-Match: *", #"If-None-Match: "1""#], true, false),
            (["If-Match: *", #"If-None-Match: "2""#], false, false),
            ([#"If-Match: "2""#, #"If-None-Match: "2""#], false, false),
        ], ["PUT", "DELETE"])
    func changes(sample: (fields: [String], ifThere: Bool, ifMissing: Bool), method: String) {
        for (key, isAllowed) in [("a", sample.ifThere), ("b", sample.ifMissing)] {
            var rig = Self.rigWithKey
            let before = rig.store.entries
            let number = rig.send("\(method) /store/\(key)", sample.fields, Array("new".utf8))
            rig.answer()
            #expect(rig.response(number)?.status == (isAllowed ? 204 : 412), "\(key)")
            let changes = isAllowed && (method == "PUT" || key == "a")
            #expect((rig.store.entries != before) == changes, "\(key)")
        }
    }

    @Test("only the first of two concurrent writes with the same If-Match list takes effect")
    func race() {
        var rig = Self.rigWithKey
        let numbers = ["1", "2"].map {
            rig.send("PUT /store/a", [#"If-Match: "2", "99""#], Array($0.utf8))
        }
        rig.answer()
        #expect(numbers.map { rig.response($0)?.status } == [204, 412])
        #expect(rig.ask("GET /store/a")?.body == "1")
    }

    @Test(
        "a read returns 412 if If-Match fails, and 304 if If-None-Match matches",
        arguments: [
            ("GET /store/a", #"If-Match: "1", "2""#, 200), ("GET /store/a", "If-Match: *", 200),
            ("GET /store/a", #"If-Match: "1""#, 412), ("HEAD /store/a", #"If-Match: W/"2""#, 412),
            ("GET /store/a", #"If-None-Match: "1", W/"2""#, 304),
            ("GET /store/a", "If-None-Match: *", 304), ("GET /store/a", "If-None-Match: x", 200),
            ("GET /store/b", "If-Match: *", 404), ("OPTIONS /store/a", "If-None-Match: *", 200),
            ("GET /store", #"If-Match: "2""#, 412), ("GET /store", "If-Match: *", 200),
            ("GET /store", "If-None-Match: *", 304), ("GET /store", #"If-None-Match: "2""#, 200),
        ])
    func reads(line: String, field: String, status: Int) {
        var rig = Self.rigWithKey
        #expect(rig.ask(line, field)?.status == status)
    }

    @Test(
        "a write with a Content-Range or a compressed body is refused",
        arguments: [
            ("Content-Range: bytes 0-2/9", 400), ("Content-Encoding: gzip", 415),
            ("Content-Encoding: identity, br", 415),
        ])
    func content(field: String, status: Int) {
        var rig = Self.rigWithKey
        #expect(rig.ask("PUT /store/a", field, content: "new")?.status == status)
        #expect(rig.ask("POST /store", field, content: "{}")?.error == "badRequest")
        #expect(rig.ask("GET /store/a")?.body == "old")
        #expect(rig.ask("PUT /store/a", "Content-Encoding: Identity")?.status == 204)
    }

    @Test(
        "the Allow header lists the methods that the path supports",
        arguments: [
            ("PUT /store", "POST"), ("PATCH /store", "POST"), ("OPTIONS /store", "POST"),
            ("POST /store/a", "PUT, DELETE"), ("PATCH /store/a?x", "PUT, DELETE"),
            ("OPTIONS /store/a", "PUT, DELETE"),
        ])
    func allow(line: String, methods: String) {
        var rig = Self.rigWithKey
        let number = rig.send(line)
        rig.answer()
        let head = String(decoding: rig.service.server.output(of: number), as: UTF8.self)
        #expect(head.contains("\r\nAllow: GET, HEAD, OPTIONS, \(methods)\r\n"))
    }

    @Test(
        "a + in a URL stays literal, and the response suggests %20 if a space would have matched a key"
    )
    func plus() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/my%20jobs", content: "1")
        let advice = #"\"my jobs\": + is a plus here, so write a space as %20"#
        #expect(
            rig.ask("GET /store?prefix=my+jobs")?.body
                == #"{"revision":1,"keys":[],"hint":"other keys begin with \#(advice)"}"# + "\n")
        #expect(rig.ask("GET /store/my+jobs")?.body.contains("but it has \(advice)") == true)
        for prefix in ["my%2Bjobs", "your+jobs"] {
            #expect(
                rig.ask("GET /store?prefix=\(prefix)")?.body == "{\"revision\":1,\"keys\":[]}\n")
        }
    }

    @Test(
        "a UTF-8 byte-order mark before JSON is ignored, and a UTF-16 body gets an error that names UTF-16"
    )
    func mark() {
        var rig = StoreHTTPRig()
        let content = "\u{FEFF}" + #"{"do":[{"put":"a","value":"1"}]}"# + "\r\n"
        #expect(rig.ask("POST /store", content: content)?.status == 200)
        let number = rig.send("POST /store", [], [0xFF, 0xFE, 0x7B, 0, 0x7D, 0])
        #expect(rig.response(number)?.body.contains("UTF-16") == true)
    }

    @Test("waiting clients are answered in the order in which they connected")
    func order() {
        var rig = StoreHTTPRig()
        let watching = (1...40).map { _ in rig.send("GET /store/a?after=0") }
        rig.answer()
        let changing = rig.send("PUT /store/a", [], [1])
        rig.answer()
        #expect(rig.service.takeAnsweredConnections() == [changing] + watching)
        let late = (1...40).map { _ in rig.send("GET /store/a") }
        rig.service.advance(to: .seconds(10))
        #expect(rig.service.takeAnsweredConnections() == late)
    }
}
