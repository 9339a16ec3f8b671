import RaftHTTP
import Raft
import RaftStore
import Testing

@testable import RaftStoreHTTP

/// A client that sends corrupted versions of valid requests.
private struct FuzzingClient {
    private var generator: SplitMix64

    init(seed: UInt64) { generator = SplitMix64(seed: seed) }

    private static let requests = [
        "PUT /store/a HTTP/1.1\r\nHost: raft\r\nContent-Length: 3\r\n\r\nabc",
        "PUT /store/b%2F1 HTTP/1.1\r\nHost: raft\r\nIf-Match: \"1\"\r\nContent-Length: 0\r\n\r\n",
        "PUT /store/c HTTP/1.1\r\nHost: raft\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n",
        "DELETE /store/a HTTP/1.1\r\nHost: raft\r\nIf-Match: *\r\n\r\n",
        "GET /store/none HTTP/1.1\r\nHost: raft\r\n\r\n",
        "GET /store/z?after=0&wait=0.1 HTTP/1.1\r\nHost: raft\r\n\r\n",
        "GET /store?prefix=%61&values=1 HTTP/1.1\r\nHost: raft\r\n\r\n",
        "POST /store HTTP/1.1\r\nHost: raft\r\nContent-Length: 69\r\n\r\n"
            + #"{"if":[{"key":"a","revision":0}],"do":[{"put":"a","value64":"/w=="}]}"#,
    ]

    private static let words = [
        "\r\n", "%", "\"", "0", "-1", "99999999999999999999", "{", "]", "\\u0000", "\u{0}", "é",
        "*",
        "Content-Length: 5\r\n", "/store", "&after=0", "Connection: close\r\n",
    ].map { Array($0.utf8) }

    mutating func below(_ limit: Int) -> Int { Int(generator.next() % UInt64(limit)) }

    /// Returns one or two requests with some corrupted bytes.
    mutating func next() -> [UInt8] {
        var bytes: [UInt8] = []
        for _ in 0...below(2) { bytes += Array(Self.requests[below(Self.requests.count)].utf8) }
        for _ in 0..<below(4) {
            let start = below(bytes.count)
            let end = min(bytes.count, start + below(12))
            bytes.replaceSubrange(start..<end, with: Self.words[below(Self.words.count)])
        }
        return bytes
    }
}

extension StoreHTTPRig {
    /// Advances the clock, reads all responses, and returns their statuses.
    fileprivate mutating func pass(_ duration: Duration) -> Set<Int> {
        now = now + duration
        service.advance(to: now)
        var statuses: Set<Int> = []
        for number in service.server.connectionNumbers {
            while let answer = response(number) { statuses.insert(answer.status) }
            if service.server.isClosed(number) { service.removeConnection(number) }
        }
        return statuses
    }
}

@Suite("Fuzzing the HTTP interface")
struct FuzzTests {
    @Test(
        "corrupted and fragmented requests leave no state behind and do not block other clients",
        arguments: [1, 2, 3, 4] as [UInt64])
    func nonsense(seed: UInt64) {
        var rig = StoreHTTPRig()
        var client = FuzzingClient(seed: seed)
        var statuses: Set<Int> = []
        for _ in 0..<150 {
            var bytes = client.next()[...]
            let number = rig.send([])
            while !bytes.isEmpty {
                let piece = bytes.prefix(1 + client.below(200))
                bytes = bytes.dropFirst(piece.count)
                rig.service.server.receive(Array(piece), from: number, at: rig.now)
                rig.unanswered += rig.service.parseWaitingRequests(at: rig.now)
                rig.answer()
            }
            statuses.formUnion(rig.pass(.milliseconds(client.below(1_000))))
        }
        #expect(statuses.isSuperset(of: [200, 204, 304, 400, 404, 412]))
        #expect(statuses.isDisjoint(with: [500, 503, 504, 507]))
        #expect(rig.ask("PUT /store/last", content: "1")?.status == 204)
        for _ in 0..<3 { _ = rig.pass(.seconds(60)) }
        #expect(rig.service.server.connectionNumbers.isEmpty)
        #expect(rig.service.requests.isEmpty)
        #expect(rig.service.deadline == nil)
    }
}
