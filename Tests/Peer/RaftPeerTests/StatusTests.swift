import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("A peer's status and listen address", .serialized, .limited)
struct StatusTests {
    @Test("the last peer names no leader after it has given up on a silent one")
    func silentLeader() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (leader, _) = try await trio.leader()
            let followers = trio.cluster.ids.filter { $0 != leader }
            let last = try #require(trio.peers[followers[0]])
            try await trio.stop(followers[1])
            try await trio.freeze(leader)
            try await waitUntil("no leader") { await last.status.leader == nil }
            await #expect(throws: PeerError.notLeader(nil)) { try await last.propose([1]) }
            await #expect(throws: PeerError.notLeader(nil)) { try await last.read { $0.sum } }
        }
    }

    @Test("a restarted follower reports that it has caught up only after it has applied the log")
    func caughtUp() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (leader, peer) = try await trio.leader()
            for peer in trio.peers.values {
                try await waitUntil("the empty log") { await peer.status.isCaughtUp }
            }
            try await peer.propose(5, of: [1])
            let id = try #require(trio.cluster.ids.first { $0 != leader })
            try await trio.stop(id)
            let gate = Gate(admitting: 4)
            let follower = try trio.start(id, Tally(applying: gate))
            try await gate.waitForArrivals(5)
            try await peer.propose([1])
            #expect(await !follower.status.isCaughtUp)
            gate.open()
            try await waitUntil("the status") { await follower.status.isCaughtUp }
        }
    }

    @Test(
        "if a peer cannot bind its configured address, the error suggests the `listen` argument, which fixes the problem"
    )
    func listen() async throws {
        let directory = try TemporaryDirectory()
        // This address is reserved for documentation. The only peer of a cluster sends nothing.
        let peers = #""peers":[{"id":1,"address":"192.0.2.1:7001"}]"#
        try directory.write(
            #"{"cluster":"test","unsigned":"accepted",\#(peers)}"#, to: "cluster.json")
        func make(_ listen: String?) throws -> Peer<Tally> {
            try Peer(
                Tally(), configuration: directory.file("cluster.json"), id: NodeID(1),
                dataDirectory: directory.file("data"), listen: listen)
        }
        let error = await #expect(throws: PeerError.self) { try await make(nil).run() }
        #expect(error?.description.hasSuffix("or use the argument listen:") == true)
        #expect(throws: PeerError.failed(#"listen: must be "host:port", not "7001""#)) {
            try make("7001")
        }
        let peer = try make("127.0.0.1:0")
        try await peer.whileRunning {
            try await peer.lead { _ in }
            #expect(try await peer.propose([4]) == Array("4".utf8))
        }
    }
}
