import RaftHTTP
import RaftPOSIX
import Raft
import RaftTesting

/// An HTTP client that sends one request at a time over a Unix socket.
final class HTTPClient {
    private let connection: FileDescriptor
    private var received: [UInt8] = []
    private var requestTime = Instant.zero

    /// The longest time that the client waits for a response.
    private static let responseTimeout = Duration.seconds(10)

    /// Connects to the Unix socket at the given path.
    ///
    /// - Throws: `SystemError` if no server is listening there.
    init(at path: String) throws {
        connection = try FileDescriptor(connectedTo: path)
        try connection.makeBlocking()
    }

    /// Returns the bytes of an HTTP request with the given method, target and body.
    static func request(_ method: Request.Method, _ target: String, _ text: String = "") -> [UInt8]
    {
        method.encodeRequest(target, content: Array(text.utf8))
    }

    /// Sends a request, waits for the response, and returns its body.
    ///
    /// - Throws: `TimeoutError` if no response arrives in time, or if its status is neither 2xx nor
    ///   404.
    func fetch(_ method: Request.Method, _ target: String, _ text: String = "") throws -> [UInt8] {
        try send(Self.request(method, target, text))
        while true {
            guard try !Poll.wait(for: [connection.rawValue], until: responseDeadline)[0].isEmpty
            else { throw TimeoutError("no answer within \(Self.responseTimeout)") }
            if let answer = try readResponse() { return answer.body }
        }
    }

    /// Sends a request, and returns how long the response took to arrive.
    ///
    /// The cluster's proxy keeps forwarding datagrams during the wait.
    func measureLatency(of request: [UInt8], in cluster: Cluster) throws -> Duration {
        try send(request)
        let latency = try cluster.pollStateReports(
            for: Self.responseTimeout, asking: [], every: .milliseconds(1)
        ) {
            _ in
            try Poll.wait(for: [connection.rawValue], until: .now)[0].isEmpty
                ? nil : readResponse()?.latency
        }
        guard let latency else { throw TimeoutError("no answer within \(Self.responseTimeout)") }
        return latency
    }

    /// Makes each client repeat its request for the given duration, and returns the latency of
    /// every response.
    ///
    /// The clients run concurrently, and each sends its next request as soon as it has a response.
    /// If `abandonsLastRequests` is `true`, the method returns without waiting for the requests
    /// that are in flight when the time is up.
    static func generateLoad(
        _ clients: [HTTPClient], for duration: Duration, _ requests: [[UInt8]],
        abandonsLastRequests: Bool = false
    ) throws -> [Duration] {
        let end = Instant.now + duration
        let descriptors = clients.map { $0.connection.rawValue }
        var latencies: [Duration] = []
        var waiting = clients.count
        for (client, request) in zip(clients, requests) { try client.send(request) }
        while waiting > 0, !abandonsLastRequests || Instant.now < end {
            let states = try Poll.wait(for: descriptors, until: end + responseTimeout)
            guard states.contains(where: { !$0.isEmpty }) else {
                throw TimeoutError("\(waiting) clients have no answer within \(responseTimeout)")
            }
            for index in states.indices where !states[index].isEmpty {
                guard let answer = try clients[index].readResponse() else { continue }
                latencies.append(answer.latency)
                if Instant.now < end {
                    try clients[index].send(requests[index])
                } else {
                    waiting -= 1
                }
            }
        }
        return latencies
    }

    /// Makes each client repeat its request for the given duration, and returns the number of
    /// responses per second and in total.
    static func measureThroughput(
        of clients: [HTTPClient], for duration: Duration, _ requests: [[UInt8]]
    ) throws
        -> (perSecond: Int, count: Int)
    {
        let start = Instant.now
        let count = try generateLoad(clients, for: duration, requests).count
        return (count * 1_000_000 / Int((Instant.now - start).wholeMicroseconds), count)
    }

    private var responseDeadline: Instant { requestTime + Self.responseTimeout }

    private func send(_ request: [UInt8]) throws {
        requestTime = .now
        try connection.write(all: request)
    }

    /// Reads from the connection once, and returns the body and the latency of the response.
    ///
    /// The result is `nil` if the response is not complete yet.
    private func readResponse() throws -> (body: [UInt8], latency: Duration)? {
        guard case .bytes(let bytes) = try connection.read(maximumBytes: 1 << 16) else {
            throw TimeoutError("the connection was closed")
        }
        received += bytes
        guard let response = ReceivedResponse(received) else { return nil }
        defer { received = [] }
        // A 404 only means that the key does not exist, which is a valid result.
        guard 200..<300 ~= response.status || response.status == 404 else {
            throw TimeoutError("the answer is \(String(decoding: received, as: UTF8.self))")
        }
        return (response.body, Instant.now - requestTime)
    }
}
