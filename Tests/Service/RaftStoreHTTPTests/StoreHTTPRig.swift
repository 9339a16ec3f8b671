import RaftHTTP
import Raft
@testable import RaftServer
@testable import RaftService
import RaftStore

@testable import RaftStoreHTTP

/// Drives a `StoreHTTPHandler` in term 3 without sockets, and plays the roles of both its clients
/// and the leader.
///
/// Requests for the leader collect in `unanswered` until the test has them applied to `store`.
struct StoreHTTPRig {
    var service = StoreHTTPHandler(in: Term(3))
    var store = Store()
    var now = Instant.zero
    /// The requests that the leader has not answered yet.
    var unanswered: [ServiceInput] = []
    /// The term of the entries that the leader appends.
    var term = Term(3)
    /// Whether the clients are processes of the service, which the guard process has started.
    var isFromCommand = true
    private var index: UInt64 = 0
    private var lastConnection = 0

    /// An HTTP response, reduced to its status, ETag and body.
    struct Response: Hashable {
        var status: Int
        var tag: String?
        var body: String
    }

    /// Sends bytes over a new connection and queues the resulting requests for the leader.
    mutating func send(_ bytes: [UInt8]) -> Int {
        lastConnection += 1
        service.server.openConnection(lastConnection, at: now)
        service.server.receive(bytes, from: lastConnection, at: now)
        unanswered += service.parseWaitingRequests(at: now) { [isFromCommand] _ in isFromCommand }
        return lastConnection
    }

    mutating func send(
        _ line: String, _ fields: [String] = [], _ content: [UInt8] = []
    ) -> Int {
        let length = content.isEmpty ? [] : ["Content-Length: \(content.count)"]
        let head = ["\(line) HTTP/1.1", "Host: raft"] + length + fields
        return send(Array((head.joined(separator: "\r\n") + "\r\n\r\n").utf8) + content)
    }

    /// Answers all pending requests as the leader and builds the listings.
    mutating func answer() {
        while !unanswered.isEmpty {
            let answers = unanswered.compactMap { answer(to: $0) }
            for case .list(let request) in service.respondWithStoreResults(
                answers, from: store, at: now)
            {
                let listing = FinishedKeyListing(request: request, json: request.json(from: store))
                service.sendListings([listing], at: now)
            }
            unanswered = service.parseWaitingRequests(at: now)
        }
    }

    private mutating func answer(to input: ServiceInput) -> ClientResponse? {
        switch input {
        case .command(let command, let ticket):
            index += 1
            let position = LogPosition(term: term, index: LogIndex(index))
            let response = store.apply(command, at: position)
            return ClientResponse(ticket: ticket, outcome: .applied(position, response: response))
        case .read(let ticket), .readStale(let ticket):
            return ClientResponse(ticket: ticket, outcome: .readable)
        case _: return nil
        }
    }

    /// Returns the response on a connection, or `nil` if there is none yet.
    mutating func response(_ number: Int) -> Response? {
        var bytes: [UInt8] = []
        while case let output = service.server.output(of: number), !output.isEmpty {
            bytes += output
            service.server.didSend(output.count, to: number, at: now)
        }
        return Response(bytes)
    }

    /// Sends a request and returns its response.
    mutating func ask(
        _ line: String, _ fields: String..., content: String = ""
    ) -> Response? {
        let number = send(line, fields, Array(content.utf8))
        answer()
        return response(number)
    }
}

extension StoreHTTPRig.Response {
    init(_ status: Int, tag: String? = nil, _ body: String = "") {
        self.init(status: status, tag: tag, body: body)
    }

    init?(_ bytes: [UInt8]) {
        let text = String(decoding: bytes, as: UTF8.self)
        guard let end = text.firstRange(of: "\r\n\r\n") else { return nil }
        let lines = text[..<end.lowerBound].split(separator: "\r\n")
        guard let status = lines.first.flatMap({ Int($0.split(separator: " ")[1]) }) else {
            return nil
        }
        self.status = status
        tag = lines.first { $0.hasPrefix("ETag: ") }.map { String($0.dropFirst("ETag: ".count)) }
        body = String(text[end.upperBound...])
    }

    /// The machine-readable error code in the body.
    var error: String {
        String(body.prefix { $0 != "," }.dropFirst(#"{"error":""#.count).dropLast())
    }
}

extension Instant {
    static func seconds(_ count: Int) -> Instant { .zero + .seconds(count) }
    static func milliseconds(_ count: Int) -> Instant { .zero + .milliseconds(count) }
}
