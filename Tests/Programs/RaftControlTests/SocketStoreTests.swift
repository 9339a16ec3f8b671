import Foundation
import RaftPOSIX
import Raft
import RaftStore
import Testing

@testable import RaftControl

/// A fake of the Unix socket on which `raftd` offers the store to the service.
///
/// It sends one prepared response on each connection.
private final class FakeSocket: Sendable {
    let path = "\(NSTemporaryDirectory())raft-socket-\(UInt32.random(in: 0 ... .max))"
    private let receivedRequests = Locked<[String]>([])

    /// All requests received so far.
    var requests: [String] { receivedRequests.withLock { $0 } }

    init(_ answers: [String]) throws {
        let listener = try UnixSocketListener(at: path)
        let end = Instant.now + .seconds(20)
        Thread.detachNewThread { [self] in
            for answer in answers {
                _ = try? Poll.wait(for: [listener.descriptor], until: end)
                guard let client = try? listener.accept() else { return }
                var request = ""
                while !Self.isComplete(request), Instant.now < end {
                    _ = try? Poll.wait(for: [client.rawValue], until: end)
                    guard case .bytes(let bytes)? = try? client.read(maximumBytes: 1 << 16) else {
                        break
                    }
                    request += String(decoding: bytes, as: UTF8.self)
                }
                receivedRequests.withLock { $0.append(request) }
                _ = try? client.write(Array(answer.utf8)[...])
            }
        }
    }

    private static func isComplete(_ request: String) -> Bool {
        let parts = request.split(
            separator: "\r\n\r\n", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return false }
        let length = parts[0].split(separator: "Content-Length: ").last?.prefix { $0 != "\r\n" }
        return length.flatMap { Int($0) } == parts[1].utf8.count
    }

    static func answer(_ status: Int, _ body: String = "", revision: UInt64 = 0) -> String {
        "HTTP/1.1 \(status) X\r\nETag: \"\(revision)\"\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
            + body
    }
}

@Suite("Access to the store through the Unix socket that raftd gives the service")
struct SocketStoreTests {
    private let key: StoreKey

    init() throws { key = try #require(StoreKey("a/ü 1")) }

    private func withStore<Result>(
        _ answers: String..., body: (SocketStore) throws -> Result
    ) throws -> (Result, [String]) {
        let socket = try FakeSocket(answers)
        let result = try body(SocketStore(path: socket.path, timeout: .seconds(20)))
        return (result, socket.requests)
    }

    private func problem(_ answer: String, _ body: (SocketStore) throws -> Void) throws
        -> StoreProblem?
    {
        try withStore(answer) { store in #expect(throws: StoreProblem.self) { try body(store) } }.0
    }

    @Test(
        "if the directory of RAFT_SOCKET is not visible to the process, the error names that directory"
    )
    func hidden() {
        let store = SocketStore(path: "/no/such/7", timeout: .zero)
        let problem = #expect(throws: StoreProblem.self) {
            try store.read(.value(key, unless: nil))
        }
        #expect(problem?.kind == .fenced)
        #expect(problem?.message.hasPrefix("/no/such/, the directory of RAFT_SOCKET,") == true)
    }

    @Test(
        "a read returns the value with its revision, or \"unchanged\" if the caller already has that revision"
    )
    func value() throws {
        let (answers, requests) = try withStore(
            FakeSocket.answer(200, "one\r\n\r\ntwo", revision: 7), FakeSocket.answer(304),
            FakeSocket.answer(404)
        ) { store in
            try [nil, LogIndex(7), nil].map { try store.read(.value(key, unless: $0)) }
        }
        let entry = Store.Entry(value: Array("one\r\n\r\ntwo".utf8), revision: LogIndex(7))
        #expect(answers == [.value(entry), .unchanged, .value(nil)])
        let target = "GET /store/a%2F%C3%BC%201"
        #expect(requests[0].hasPrefix("\(target) HTTP/1.1\r\n"))
        #expect(requests[1].hasPrefix("\(target)?after=7&wait=0 HTTP/1.1\r\n"))
    }

    @Test("a read of a key's next value asks raftd to wait for the change")
    func nextValue() throws {
        let (answer, requests) = try withStore(FakeSocket.answer(304)) {
            try $0.read(.nextValue(key, after: LogIndex(7)))
        }
        #expect(answer == .unchanged)
        #expect(requests[0].hasPrefix("GET /store/a%2F%C3%BC%201?after=7&wait=0.5 HTTP/1.1\r\n"))
    }

    @Test("a signal ends the wait for raftd's answer")
    func interrupted() throws {
        let path = "\(NSTemporaryDirectory())raft-socket-\(UInt32.random(in: 0 ... .max))"
        let listener = try UnixSocketListener(at: path)
        let signals = try WakeupPipe()
        signals.wake()
        // A listening socket never hangs up, and so it can stand for the output.
        let interruption = Interruption(signals: signals.descriptor, output: listener.descriptor)
        let store = SocketStore(path: path, timeout: .seconds(3_600), interruption: interruption)
        #expect(throws: Interruption.self) { try store.read(.nextValue(key, after: .zero)) }
        _ = consume listener
        _ = consume signals
    }

    @Test("a read is retried while the leader replies that it is busy")
    func busy() throws {
        let busy = FakeSocket.answer(503, #"{"error":"busy","message":"try again"}"#)
        let (answer, requests) = try withStore(busy, busy, FakeSocket.answer(200, "1", revision: 3))
        {
            try $0.read(.value(key, unless: nil))
        }
        #expect(answer == .value(Store.Entry(value: Array("1".utf8), revision: LogIndex(3))))
        #expect(requests.count == 3)
    }

    @Test(
        "a write to a busy store is not retried if the timeout is too close to wait for the result",
        arguments: [11, 21])
    func busyUntilTheEnd(retryDelay: Int) throws {
        let busy = FakeSocket.answer(503, #"{"error":"busy","message":"try again"}"#)
        let socket = try FakeSocket([busy, ""])
        let store = SocketStore(
            path: socket.path, timeout: .seconds(20), retryDelay: .seconds(retryDelay))
        let problem = #expect(throws: StoreProblem.self) {
            _ = try store.change(if: [], [.delete(key)])
        }
        #expect(problem?.kind == .busy)
        #expect(socket.requests.count == 1)
    }

    @Test(
        "listing keys with their values returns each key's revision, and decodes both text and Base64 values"
    )
    func listing() throws {
        let json = """
            {"revision":9,"keys":[{"key":"a","revision":2,"bytes":1,"value":"x"},\
            {"key":"b","revision":9,"bytes":1,"value64":"/w=="}]}
            """
        let (listing, requests) = try withStore(FakeSocket.answer(200, json)) {
            try $0.listKeys(withPrefix: "", hasValues: true)
        }
        #expect(listing.revision == LogIndex(9))
        #expect(listing.elements.map(\.value) == [[120], [255]])
        #expect(listing.elements.map(\.revision) == [LogIndex(2), LogIndex(9)])
        #expect(requests[0].hasPrefix("GET /store?prefix=&values=1 "))
    }

    @Test(
        "a write is sent with its conditions, and returns the new revision or throws the conflict")
    func change() throws {
        let other = try #require(StoreKey("b"))
        func change(_ store: SocketStore) throws -> LogIndex {
            try store.change(
                if: [StoreCondition(key, .revision(LogIndex(4)))],
                [.put(key, value: [255]), .delete(other)])
        }
        let (revision, requests) = try withStore(
            FakeSocket.answer(200, #"{"revision":5}"#), body: change)
        #expect(revision == LogIndex(5))
        #expect(requests[0].hasPrefix("POST /store HTTP/1.1\r\n"))
        #expect(
            requests[0].hasSuffix(
                #"{"if":[{"key":"a/ü 1","revision":4}],"#
                    + #""do":[{"put":"a/ü 1","value64":"/w=="},{"delete":"b"}]}"#))
        let conflict = StoreProblem(
            .conflict, "the key has revision 6", key: key, revision: LogIndex(6), limit: 1)
        let answer = FakeSocket.answer(412, String(decoding: conflict.json, as: UTF8.self))
        #expect(try problem(answer) { _ = try change($0) } == conflict)
    }

    @Test(
        "if the response is lost, a read fails as retryable and a write fails with an unknown outcome"
    )
    func silence() throws {
        #expect(try problem("") { _ = try $0.read(.value(key, unless: nil)) }?.kind == .busy)
        #expect(try problem("") { _ = try $0.change(if: [], [.delete(key)]) }?.kind == .unknown)
        let part = "HTTP/1.1 200 X\r\nContent-Length: 3\r\n\r\nab"
        #expect(try problem(part) { _ = try $0.read(.value(key, unless: nil)) }?.kind == .busy)
    }

    @Test("a write fails with a fencing error if the leader's store socket no longer exists")
    func fenced() throws {
        let store = SocketStore(path: "/no/such/socket", timeout: .seconds(20))
        let problem = #expect(throws: StoreProblem.self) {
            _ = try store.change(if: [], [.delete(key)])
        }
        #expect(problem?.kind == .fenced)
    }
}
