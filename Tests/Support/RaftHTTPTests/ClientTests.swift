import RaftHTTP
import Testing

@Suite("The client's side of HTTP")
struct ClientTests {
    @Test(
        "a request that the client encodes is parsed back unchanged by the server"
    )
    func request() throws {
        var limits = Limits()
        limits.contentBytes = 2
        var parser = RequestParser(limits)
        parser.append(
            Request.Method.put.encodeRequest("/a?b", fields: ["If-Match: *"], content: [0, 255]))
        var expected = Request(.put, path: "/a", host: "raft")
        expected.query = "b"
        expected.ifMatch = "*"
        expected.content = [0, 255]
        #expect(parser.next() == .request(expected))
        #expect(!parser.hasPartialRequest)
    }

    @Test("a response is not complete until the last byte of its body has arrived")
    func response() throws {
        let text = "HTTP/1.1 200 OK\r\netag: \"7\"\r\nCONTENT-LENGTH:  6 \r\n\r\na\r\n\r\nb"
        let bytes = Array(text.utf8)
        #expect(bytes.indices.allSatisfy { ReceivedResponse(Array(bytes[..<$0])) == nil })
        let response = try #require(ReceivedResponse(bytes + [1]))
        #expect(response.status == 200)
        #expect(response.tag == "7")
        #expect(response.body == Array("a\r\n\r\nb".utf8))
    }

    @Test(
        "a response that claims an enormous length, or whose headers never end, is refused at once",
        arguments: [
            "Content-Length: 33554433\r\n\r\n", "Content-Length: 99999999999999999999\r\n\r\n", "x",
        ])
    func enormous(field: String) throws {
        let text = "HTTP/1.1 200 OK\r\n" + field + String(repeating: "x", count: 1 << 16)
        let response = try #require(ReceivedResponse(Array(text.utf8)))
        #expect(response.status == 0)
        #expect(response.body == [])
    }

    @Test(
        "a response without a valid Content-Length has an empty body",
        arguments: ["", "Content-Length: -1\r\n", "Content-Length: x\r\n"])
    func noLength(field: String) throws {
        let response = try #require(ReceivedResponse(Array("nonsense\r\n\(field)\r\nx".utf8)))
        #expect(response.status == 0)
        #expect(response.tag == nil)
        #expect(response.body == [])
    }
}
