import Raft
import RaftAuthentication
import RaftClient
import RaftConfiguration
import RaftControlKit
import RaftHTTP
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

/// Runs the loop of `raftctl serve` against fake peers, with simulated HTTP connections.
private final class Visitor {
    let site: ClusterWebsite
    var harness: WebHarness

    /// How far the clock of the loop is ahead, so that no test has to wait for a timer.
    var skew = Duration.zero

    /// The time that the clock of the loop always shows, if it is stopped.
    var stoppedTime: Instant?

    private var now: Instant { stoppedTime ?? .now + skew }

    init(_ peers: FakePeers, timeout: Duration = .seconds(60)) throws {
        let context = try peers.context("serve", on: CapturedOutput())
        site = ClusterWebsite(
            try context.makeClient(), named: nil, hosts: AllowedHostNames(["a"]), timeout: timeout)
        site.context = context
        harness = try WebHarness()
    }

    /// The ids of the peers that the site queries.
    var peerIDs: String { site.client.configuration.peers.map { "\($0.id)" }.joined() }

    func iterate() throws {
        site.startQueries(for: &harness.handler.server, and: [], at: now)
        try site.sendQueriesAndAwaitReply(until: .now + .milliseconds(10))
        _ = site.answerHTTPRequests(&harness.handler.server, at: now)
    }

    func iterate(until isDone: () -> Bool) throws {
        let end = Instant.now + .seconds(20)
        while !isDone() {
            try #require(Instant.now < end)
            try iterate()
        }
    }

    /// Runs the loop until a connection has received `text`, and returns all that it has received.
    @discardableResult
    func read(_ connection: Int, until text: String) throws -> String {
        let end = Instant.now + .seconds(20)
        while !harness.text(connection).contains(text) {
            try #require(Instant.now < end, "\(text) is not in \(harness.text(connection))")
            try iterate()
        }
        return harness.text(connection)
    }

    /// Returns the status and the body of the response to a request.
    @discardableResult
    func get(_ path: String) throws -> String {
        let connection = harness.request(path)
        try read(connection, until: "\r\n\r\n")
        return "\(harness.status(connection) ?? 0) \(harness.body(connection))"
    }
}

@Suite("How raftctl serve follows a cluster")
struct ClusterWebsiteTests {
    @Test("/ready finds the local peers, and /metrics has the verdict, without other requests")
    func firstRequest() throws {
        try withFakePeers { peers in
            verify(try Visitor(peers).get("/ready").lastLine, is: #"200 {"ready":true}"#)
            #expect(try Visitor(peers).get("/metrics").contains(#"raft_healthy{cluster="demo"} 1"#))
        }
    }

    @Test("/health does not wait for a silent local peer, and /state waits until the timeout")
    func silentPeer() throws {
        try withFakePeers { peers in
            peers.change { $0.silent = [1] }
            let visitor = try Visitor(peers)
            let state = visitor.harness.request("/state")
            #expect(try visitor.get("/health").hasPrefix("200 "))
            verify(visitor.harness.text(state), is: "")
            visitor.skew = .seconds(60)
            try visitor.read(state, until: "no answer in time")
        }
    }

    @Test("a silent peer delays only the first answer, and its return is noticed without a client")
    func rememberedSilence() throws {
        try withFakePeers { peers in
            peers.change { $0.silent = [3] }
            let visitor = try Visitor(peers, timeout: .seconds(1))
            // With this clock no query times out, so only the remembered silence can end a wait.
            visitor.stoppedTime = .now
            #expect(try visitor.get("/state").contains("no answer in time"))
            #expect(try visitor.get("/metrics").contains(#"peer="3"} 0"#))
            // The requests of the clients lead to other queries than this one.
            try visitor.iterate { peers.queries(receivedBy: 3).contains(.state) }
            peers.change { $0.silent = [] }
            try visitor.iterate { visitor.site.deadline == nil }
        }
    }

    @Test("a changed cluster file is used, unless it belongs to another cluster")
    func reload() throws {
        try withFakePeers { peers in
            try peers.list([1, 2])
            let visitor = try Visitor(peers)
            try visitor.get("/state")
            try peers.list([1, 2, 3])
            visitor.skew = .seconds(1)
            #expect(try visitor.get("/state").contains(#""id":3"#))
            try FileUtilities.write(
                #"{"cluster":"other","peers":[{"id":1,"address":"127.0.0.1:1"}]}"#, to: peers.path)
            visitor.skew = .seconds(2)
            try visitor.get("/state")
            verify(visitor.site.client.configuration.cluster, is: "demo")
        }
    }

    @Test("a changed key file is used, but read only while there are requests")
    func newKeys() throws {
        try withFakePeers { peers in
            let path = "\(peers.path).key"
            defer { try? FileUtilities.remove(path) }
            func writeKey() throws -> KeyRing {
                try FileUtilities.installFile(
                    Array(transcript(of: ["keygen"]).utf8), at: path, permissions: 0o600)
                return try KeyFile.load(path)
            }
            let old = try writeKey()
            try peers.list([1, 2, 3], settings: #""keyFile": "\#(path)","#)
            let visitor = try Visitor(peers)
            let new = try writeKey()
            try visitor.iterate()
            #expect(visitor.site.client.keys == old)
            _ = visitor.harness.request("/state")
            try visitor.iterate()
            #expect(visitor.site.client.keys == new)
        }
    }

    @Test("a member that the cluster file lacks is queried until it has left")
    func members() throws {
        try withFakePeers { peers in
            try peers.list([1, 2])
            try peers.setMembers([1, 2, 3])
            let visitor = try Visitor(peers)
            let stream = visitor.harness.request("/events")
            try visitor.read(stream, until: #"{"id":3,"#)
            peers.change { $0.record?.members[2].status = .removed }
            try visitor.read(stream, until: #""members":[1,2]"#)
            verify(visitor.peerIDs, is: "12")
        }
    }

    @Test("the history is fetched again only after a change, and polling ends with the last viewer")
    func history() throws {
        try withFakePeers { peers in
            let visitor = try Visitor(peers)
            let stream = visitor.harness.request("/events")
            try visitor.read(stream, until: "event: history")
            peers.change {
                $0.leader = 2
                $0.term = 5
            }
            try visitor.read(stream, until: #"{"term":5,"leader":2,"#)
            func historyQueries() throws -> Int {
                for _ in 1...10 { try visitor.iterate() }
                return peers.change { $0.count(of: .leaderChanges(after: 0), at: 1) }
            }
            try visitor.read(stream, until: "peer 2 leads term 5; 3 of 3 peers agree")
            let before = try historyQueries()
            #expect(try historyQueries() <= before + 2)
            visitor.harness.handler.server.removeConnection(stream)
            let end = Instant.now + .seconds(20)
            while visitor.site.deadline != nil, Instant.now < end { try visitor.iterate() }
            #expect(visitor.site.deadline == nil)
        }
    }
}
