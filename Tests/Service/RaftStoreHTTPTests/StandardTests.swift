import Raft
import RaftHTTP
import RaftStore
import Testing

@testable import RaftStoreHTTP

@Suite("The store follows RFC 9110")
struct StandardTests {
    /// A store in which the key `a` has revision 2, and the key `b` is not there.
    private static var desk: StoreDesk {
        var desk = StoreDesk()
        for _ in 1...2 { _ = desk.ask("PUT /store/a", content: "old") }
        return desk
    }

    @Test(
        "a change takes effect exactly if its conditions allow the key",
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
            var desk = Self.desk
            let before = desk.store.entries
            let number = desk.send("\(method) /store/\(key)", sample.fields, Array("new".utf8))
            desk.answer()
            #expect(desk.response(number)?.status == (isAllowed ? 204 : 412), "\(key)")
            let changes = isAllowed && (method == "PUT" || key == "a")
            #expect((desk.store.entries != before) == changes, "\(key)")
        }
    }

    @Test("of two changes that name the same list of revisions, only one takes effect")
    func race() {
        var desk = Self.desk
        let numbers = ["1", "2"].map {
            desk.send("PUT /store/a", [#"If-Match: "2", "99""#], Array($0.utf8))
        }
        desk.answer()
        #expect(numbers.map { desk.response($0)?.status } == [204, 412])
        #expect(desk.ask("GET /store/a")?.body == "1")
    }

    @Test(
        "a read evaluates If-Match, and then If-None-Match",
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
        var desk = Self.desk
        #expect(desk.ask(line, field)?.status == status)
    }

    @Test(
        "a part of a value, or a compressed one, is refused",
        arguments: [
            ("Content-Range: bytes 0-2/9", 400), ("Content-Encoding: gzip", 415),
            ("Content-Encoding: identity, br", 415),
        ])
    func content(field: String, status: Int) {
        var desk = Self.desk
        #expect(desk.ask("PUT /store/a", field, content: "new")?.status == status)
        #expect(desk.ask("POST /store", field, content: "{}")?.error == "badRequest")
        #expect(desk.ask("GET /store/a")?.body == "old")
        #expect(desk.ask("PUT /store/a", "Content-Encoding: Identity")?.status == 204)
    }

    @Test(
        "Allow names the methods of the path",
        arguments: [
            ("PUT /store", "POST"), ("PATCH /store", "POST"), ("OPTIONS /store", "POST"),
            ("POST /store/a", "PUT, DELETE"), ("PATCH /store/a?x", "PUT, DELETE"),
            ("OPTIONS /store/a", "PUT, DELETE"),
        ])
    func allow(line: String, methods: String) {
        var desk = Self.desk
        let number = desk.send(line)
        desk.answer()
        let head = String(decoding: desk.service.server.output(of: number), as: UTF8.self)
        #expect(head.contains("\r\nAllow: GET, HEAD, OPTIONS, \(methods)\r\n"))
    }

    @Test("a plus stays a plus, and the answer says so if a space would find keys")
    func plus() {
        var desk = StoreDesk()
        _ = desk.ask("PUT /store/my%20jobs", content: "1")
        let advice = #"\"my jobs\": + is a plus here, so write a space as %20"#
        #expect(
            desk.ask("GET /store?prefix=my+jobs")?.body
                == #"{"revision":1,"keys":[],"hint":"other keys begin with \#(advice)"}"# + "\n")
        #expect(desk.ask("GET /store/my+jobs")?.body.contains("but it has \(advice)") == true)
        for prefix in ["my%2Bjobs", "your+jobs"] {
            #expect(
                desk.ask("GET /store?prefix=\(prefix)")?.body == "{\"revision\":1,\"keys\":[]}\n")
        }
    }

    @Test("a byte-order mark before JSON is ignored, and UTF-16 is named")
    func mark() {
        var desk = StoreDesk()
        let content = "\u{FEFF}" + #"{"do":[{"put":"a","value":"1"}]}"# + "\r\n"
        #expect(desk.ask("POST /store", content: content)?.status == 200)
        let number = desk.send("POST /store", [], [0xFF, 0xFE, 0x7B, 0, 0x7D, 0])
        #expect(desk.response(number)?.body.contains("UTF-16") == true)
    }

    @Test("clients that wait are answered in the order of their connections")
    func order() {
        var desk = StoreDesk()
        let watching = (1...40).map { _ in desk.send("GET /store/a?after=0") }
        desk.answer()
        let changing = desk.send("PUT /store/a", [], [1])
        desk.answer()
        #expect(desk.service.takeAnsweredConnections() == [changing] + watching)
        let late = (1...40).map { _ in desk.send("GET /store/a") }
        desk.service.advance(to: .seconds(10))
        #expect(desk.service.takeAnsweredConnections() == late)
    }
}
