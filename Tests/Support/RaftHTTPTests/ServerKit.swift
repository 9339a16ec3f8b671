import RaftHTTP
import Raft

/// A request that keeps its connection alive.
let get = Array("GET /state HTTP/1.1\r\nHost: a\r\n\r\n".utf8)
/// A request that asks the server to close the connection after the response.
let close = Array("GET /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".utf8)

/// How a client uses its connection.
enum ClientBehaviour: CaseIterable {
    /// The client sends no request.
    case sendsNothing

    /// The client gets a response, but does not read it.
    case ignoresResponse

    /// The client has sent a request, and the server has not responded yet.
    case awaitsResponse

    /// The client has opened an event stream.
    case streamsEvents
}

extension HTTPServer {
    static func limited(to maximumConnections: Int, streams maximumStreams: Int = 128) -> HTTPServer
    {
        var limits = Limits()
        limits.maximumConnections = maximumConnections
        limits.maximumStreams = maximumStreams
        return HTTPServer(limits)
    }

    /// The numbers of the connections that the server has not marked as closed.
    var openNumbers: [Int] { connectionNumbers.filter { !isClosed($0) } }

    /// The output that is queued for a client.
    func text(_ number: Int) -> String { String(decoding: output(of: number), as: UTF8.self) }

    func statusLine(_ number: Int) -> String { String(text(number).prefix { $0 != "\r\n" }) }

    /// Lets the client read its queued output.
    mutating func drain(_ number: Int, at now: Instant) {
        didSend(output(of: number).count, to: number, at: now)
    }

    /// Opens connections of one client, a millisecond apart, and uses each as `behaviour` says.
    mutating func open(
        _ numbers: ClosedRange<Int>, from client: UInt64, _ behaviour: ClientBehaviour
    ) {
        for number in numbers {
            let now = Instant.milliseconds(number)
            openConnection(number, from: ClientIdentity(0, client), at: now)
            if behaviour != .sendsNothing { receive(get, from: number, at: now) }
            if behaviour == .ignoresResponse { respond(Response(.ok), to: number, at: now) }
            if behaviour == .streamsEvents { beginStream(to: number, at: now) }
        }
    }
}

extension Instant {
    static func seconds(_ count: Int) -> Instant { .zero + .seconds(count) }
    static func milliseconds(_ count: Int) -> Instant { .zero + .milliseconds(count) }
}
