import Raft
import RaftStore
import Testing

@testable import RaftStoreHTTP

private typealias Response = StoreHTTPRig.Response

@Suite("Reading and writing a single key over HTTP")
struct KeyTests {
    @Test("a value can be written, read and deleted, and its ETag is its revision")
    func value() {
        var rig = StoreHTTPRig()
        #expect(rig.ask("PUT /store/cursor", content: "42") == Response(204, tag: "\"1\""))
        #expect(rig.ask("GET /store/cursor") == Response(200, tag: "\"1\"", "42"))
        #expect(rig.ask("HEAD /store/cursor") == Response(200, tag: "\"1\""))
        #expect(rig.ask("GET /store/cursor", "If-None-Match: \"1\"") == Response(304, tag: "\"1\""))
        #expect(rig.ask("DELETE /store/cursor") == Response(204))
        #expect(rig.ask("DELETE /store/cursor") == Response(204))
        let missing = rig.ask("GET /store/cursor")
        #expect(missing?.status == 404)
        #expect(
            missing?.body
                == #"{"error":"notFound","message":"the store has no key \"cursor\"","key":"cursor"}"#
                + "\n")
    }

    @Test(
        "a change whose condition fails has no effect, and the response gives the revision",
        arguments: [
            ("PUT", "If-None-Match: *", true), ("PUT", "If-Match: \"7\"", true),
            ("DELETE", "If-Match: \"7\"", true), ("PUT", "If-Match: *", false),
            ("PUT", "If-Match: \"7\"", false), ("DELETE", "If-Match: *", false),
            ("DELETE", "If-Match: \"0\"", false),
        ])
    func refused(method: String, field: String, isThere: Bool) {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/\(isThere ? "a" : "b")", content: "old")
        let entries = rig.store.entries
        let answer = rig.ask("\(method) /store/a", field, content: method == "PUT" ? "new" : "")
        #expect(answer?.status == 412)
        #expect(answer?.error == "conflict")
        #expect(answer?.tag == (isThere ? "\"1\"" : nil))
        #expect(answer?.body.contains("\"revision\":\(isThere ? 1 : 0)}") == true)
        #expect(rig.store.entries == entries)
    }

    @Test(
        "a change whose condition holds takes effect",
        arguments: [
            ("PUT", "If-None-Match: *", false), ("PUT", "If-Match: \"0\"", false),
            ("PUT", "If-Match: \"1\"", true), ("PUT", "If-Match: *", true),
            ("DELETE", "If-Match: 1", true), ("DELETE", "If-Match: *", true),
        ])
    func accepted(method: String, field: String, isThere: Bool) {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/\(isThere ? "a" : "b")", content: "old")
        let answer = rig.ask("\(method) /store/a", field, content: method == "PUT" ? "new" : "")
        #expect(answer == Response(204, tag: method == "PUT" ? "\"2\"" : nil))
        #expect(rig.store.revision == LogIndex(2))
    }

    @Test("a key in a path is percent-decoded, and a plus sign stays literal")
    func encoding() {
        var rig = StoreHTTPRig()
        _ = rig.ask("PUT /store/a%2Fb+c%20%C3%A9/%25", content: "1")
        #expect(rig.store.keys().map(\.description) == ["a/b+c é/%"])
    }

    @Test(
        "an invalid request is refused, with the reason in JSON",
        arguments: [
            ("GET /", 404, "notFound"), ("GET /stores", 404, "notFound"),
            ("GET /store/", 400, "badRequest"), ("GET /store/%", 400, "badRequest"),
            ("GET /store/%+1", 400, "badRequest"), ("GET /store/%ff", 400, "badRequest"),
            ("GET /store/%0A", 400, "badRequest"), ("POST /store/a", 405, "methodNotAllowed"),
            ("PUT /store", 405, "methodNotAllowed"), ("GET /store/a?x=1", 400, "badRequest"),
            ("PUT /store/a?revision=1", 400, "badRequest"),
            ("GET /store/a?after=-1", 400, "badRequest"),
            ("GET /store/a?after=1&after=2", 400, "badRequest"),
            ("GET /store/a?after=1&wait=301", 400, "badRequest"),
            ("GET /store/a?after=1&wait=.", 400, "badRequest"),
            ("GET /store?values=yes", 400, "badRequest"),
            ("TRACE /store/a", 405, "methodNotAllowed"), ("GET /a b", 400, "badRequest"),
        ])
    func refusals(line: String, status: Int, error: String) {
        var rig = StoreHTTPRig()
        let answer = rig.ask(line)
        #expect(answer?.status == status)
        #expect(answer?.error == error)
        #expect(rig.store.keys().isEmpty)
    }

    @Test("invalid conditional headers are refused and change nothing")
    func fields() {
        var rig = StoreHTTPRig()
        for value in ["x", "", "\"1", "\"1\" \"2\"", "*, \"1\"", "w/\"1\"", "1x"] {
            for name in ["If-Match", "If-None-Match"] {
                #expect(rig.ask("PUT /store/a", "\(name): \(value)", content: "1")?.status == 400)
            }
        }
        for field in ["If-Match: \"1\"", "If-None-Match: *"] {
            let content = #"{"do":[{"put":"a","value":"1"}]}"#
            #expect(rig.ask("POST /store", field, content: content)?.status == 400)
        }
        #expect(rig.store.keys().isEmpty)
    }

    @Test("the longest key and value fit, and one more byte gets a 413 with the limit")
    func limits() {
        var rig = StoreHTTPRig()
        let key = String(repeating: "k", count: 256)
        let value = String(repeating: "v", count: 65_536)
        #expect(rig.ask("PUT /store/\(key)", content: value)?.status == 204)
        #expect(rig.ask("GET /store/\(key)")?.body == value)
        let tooLong = [
            rig.ask("PUT /store/\(key)k", content: "1"),
            rig.ask("PUT /store/a", content: value + "v"),
            rig.ask("PUT /store/a", content: String(repeating: value, count: 17)),
            rig.ask("GET /store/\(value)"),
        ]
        #expect(tooLong.map { $0?.status } == [413, 413, 413, 413])
        #expect(tooLong.map { $0?.error } == Array(repeating: "tooLarge", count: 4))
        for (answer, limit) in zip(tooLong, [256, 65_536, 65_536, 256]) {
            #expect(
                answer?.body.hasSuffix("\"limit\":\(limit)}\n") == true
                    || answer?.body.contains("\"limit\":\(limit)") == true)
        }
    }

    @Test("the errors for long headers and for deep JSON name their limits")
    func namedLimits() {
        var rig = StoreHTTPRig()
        let long = rig.ask("GET /store/a", "A: " + String(repeating: "b", count: 16_384))
        #expect(long?.status == 431)
        #expect(long?.body.contains("at most 16384 bytes and 64 fields") == true)
        let deep = rig.ask("POST /store", content: String(repeating: "[", count: 40))
        #expect(deep?.body.contains("a nesting of at most 32 levels") == true)
    }

    @Test("an error quotes only the beginning of an unknown field or parameter")
    func longNames() {
        var rig = StoreHTTPRig()
        let name = String(repeating: "n", count: 5_000)
        let answers = [
            rig.ask("POST /store", content: #"{"\#(name)":1}"#), rig.ask("GET /store?\(name)=1"),
        ]
        for answer in answers {
            #expect(answer?.body.contains("\"\(name.prefix(60))…") == true)
        }
    }

    @Test("a full store returns 507 but accepts changes that shrink it")
    func full() {
        var rig = StoreHTTPRig()
        let value = String(repeating: "v", count: 65_536)
        var answers: [Int?] = []
        for number in 0..<64 {
            answers.append(rig.ask("PUT /store/\(number)", content: value)?.status)
        }
        #expect(Set(answers.dropLast()) == [204])
        #expect(answers.last == 507)
        #expect(rig.ask("PUT /store/63", content: value)?.error == "full")
        #expect(rig.ask("PUT /store/0", content: "")?.status == 204)
        #expect(rig.ask("PUT /store/63", content: value)?.status == 204)
    }
}
