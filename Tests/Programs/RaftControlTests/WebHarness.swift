import RaftHTTP
import Raft
import RaftConfiguration
import RaftWire

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl

/// Tests the request handler of `raftctl serve` without sockets.
///
/// Each request gets its own simulated connection, and the connection's number is used to read the
/// response.
struct WebHarness {
    let configuration: ClusterConfiguration
    var handler: ClusterRequestHandler
    private var lastNumber = 0

    init(peersHere localPeerIndices: [Int] = [0]) throws {
        configuration = try cluster(of: 3)
        handler = ClusterRequestHandler(configuration, hosts: AllowedHostNames(["a"]))
        handler.localPeerIndices = localPeerIndices
    }

    /// Sends a request on a new connection, and returns the number of that connection.
    mutating func request(
        _ path: String, _ method: String = "GET", host: String = "a"
    ) -> Int {
        lastNumber += 1
        handler.server.openConnection(lastNumber, at: .zero)
        handler.server.receive(
            Array("\(method) \(path) HTTP/1.1\r\nHost: \(host)\r\n\r\n".utf8),
            from: lastNumber, at: .zero)
        return lastNumber
    }

    /// All output that is queued for a client.
    func text(_ number: Int) -> String {
        var server = handler.server
        var bytes: [UInt8] = []
        while case let next = server.output(of: number), !next.isEmpty {
            bytes += next
            server.didSend(next.count, to: number, at: .zero)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    func status(_ number: Int) -> Int? {
        text(number).split(separator: " ").dropFirst().first.flatMap { Int($0) }
    }

    func body(_ number: Int) -> String {
        text(number).split(separator: "\r\n\r\n").dropFirst().first.map(String.init) ?? ""
    }
}

/// Returns a state query that has received the given reports, starting with peer 1.
///
/// A `nil` stands for a peer that has not replied.
func answeredQuery(_ reports: [StateReport?], at time: UInt64 = 0) -> PeerQuery {
    var query = PeerQuery(of: reports.count, .state, .once, sequence: 1, at: instant(time))
    _ = query.takeDueRequests(at: instant(time))
    for (index, report) in reports.enumerated() {
        guard let report else { continue }
        query.handle(
            .reply(.state(report), from: index, sequence: UInt64(index) + 1), at: instant(time))
    }
    return query
}
