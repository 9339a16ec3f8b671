import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("Peers in one process replicate a state machine", .serialized, .limited)
struct ReplicationTests {
    @Test(
        "every peer applies a command that is proposed to the leader, and followers reject proposals with notLeader",
        arguments: [[], [String(repeating: "5a", count: 32)]])
    func proposal(keys: [String]) async throws {
        try await Trio.running(keys: keys, timing: Trio.slowTiming) { trio in
            let (id, leader) = try await trio.leader()
            #expect(try await leader.propose([7]) == Array("7".utf8))
            #expect(try await leader.read { $0.sum } == 7)
            for (other, peer) in trio.peers where other != id {
                try await waitUntil("the command") { await peer.readLocally { $0.sum } == 7 }
                await #expect(throws: PeerError.notLeader(id)) { try await peer.propose([1]) }
                await #expect(throws: PeerError.notLeader(id)) { try await peer.read { $0.sum } }
            }
        }
    }

    @Test("a leader that stops hands over without losing a command, and catches up after a restart")
    func failover() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (id, old) = try await trio.leader()
            try await old.propose([5])
            let term = await old.status.term
            try await trio.stop(id)
            let new = try await trio.leader().peer
            #expect(try await new.propose([1]) == Array("6".utf8))
            #expect(await new.status.term > term)
            // The old peer still exists, but no longer has the port or the directory.
            let again = try trio.start(id)
            try await waitUntil("the commands") { await again.readLocally { $0.sum } == 6 }
            #expect(await old.readLocally { $0.sum } == 5)
        }
    }

    @Test(
        "reloading the cluster file can shrink a cluster from three peers to one"
    )
    func reload() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (id, leader) = try await trio.leader()
            try await leader.propose([5])
            try await waitUntil("the members") { try trio.members(of: id) == trio.cluster.ids }
            try trio.cluster.directory.write("{", to: "cluster.json")
            #expect(throws: PeerError.self) { try leader.reload() }
            let entry = #"{"id":\#(id),"address":"\#(trio.cluster[id].address)"}"#
            try trio.cluster.directory.write(
                #"{"cluster":"test","peers":[\#(entry)]}"#, to: "cluster.json")
            for peer in trio.peers.values { try peer.reload() }
            try await waitUntil("one member") { try trio.members(of: id) == [id] }
            for (other, peer) in trio.peers where other != id {
                try await waitUntil("the status") { await peer.status.isRemoved }
                try await trio.stop(other)
            }
            #expect(await !leader.status.isRemoved)
            #expect(try await leader.propose([1]) == Array("6".utf8))
        }
    }

    @Test(
        "a peer with a wiped disk receives the leader's snapshot, and a restarted peer restores its saved snapshot"
    )
    func snapshot() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let (leader, peer) = try await trio.leader()
            let follower = try #require(trio.cluster.ids.first { $0 != leader })
            try await peer.propose([9])
            try await trio.fillLog(without: follower)
            try await waitUntil("a snapshot") { try trio.hasSnapshot(leader) }
            trio.cluster.directory.remove("data-\(follower)")
            let emptied = try trio.start(follower)
            try await waitUntil("the snapshot") {
                await emptied.readLocally { $0.isRestored && $0.sum == 9 }
            }
            try await trio.proposeUntilConfirmed([0])
            for id in trio.cluster.ids { try await trio.stop(id) }
            let alone = try trio.start(leader)
            try await waitUntil("the saved snapshot") { await alone.readLocally { $0.sum } == 9 }
        }
    }

    @Test("readLocally sees the saved snapshot even before run is called")
    func beforeRun() async throws {
        try await Trio.running(count: 1) { trio in
            let id = NodeID(1)
            try await trio.proposeUntilConfirmed([9])
            try await trio.fillLog()
            try await waitUntil("a snapshot") { try trio.hasSnapshot(id) }
            // This command is saved after the snapshot.
            try await trio.proposeUntilConfirmed([0])
            try await trio.stop(id)
            #expect(try await trio.make(Tally(), id).readLocally { $0.sum } == 9)
        }
    }

    @Test(
        "reload applies the log level in the cluster file, and returns to the default when the level is removed"
    )
    func logLevel() async throws {
        try await Trio.running(count: 1) { trio in
            let (id, peer) = try await trio.leader()
            let peers = #""peers":[{"id":1,"address":"\#(trio.cluster[id].address)"}]"#
            for (count, (key, level)) in [(#""logLevel":"debug","#, "debug"), ("", "info")]
                .enumerated()
            {
                try trio.cluster.directory.write(
                    #"{"cluster":"test",\#(key)\#(peers)}"#, to: "cluster.json")
                try peer.reload()
                try await peer.propose([1])
                try await peer.propose([1])
                #expect(trio.hasLogged("logs at level \(level) from now on"))
                trio.lines.withLock { $0 = [] }
                try await peer.propose([1])
                #expect(trio.hasLogged("debug peer 1") == (count == 0))
            }
        }
    }

    @Test("a burst of 300 concurrent proposals succeeds, and each command is applied exactly once")
    func burst() async throws {
        try await Trio.running(count: 1) { trio in
            let peer = try await trio.leader().peer
            let responses = try await peer.propose(300, of: one(bytes: 2_000))
            #expect(responses == Set((1...300).map { Array("\($0)".utf8) }))
        }
    }

    @Test(
        "the status stream begins with the current status, shows the election, and ends when the peer stops"
    )
    func statuses() async throws {
        let trio = try Trio(count: 1)
        let peer = try trio.make(Tally(), NodeID(1))
        var statuses = peer.statuses.makeAsyncIterator()
        let first = await statuses.next()
        #expect(first?.term == Term(0))
        #expect(first?.leader == nil)
        #expect(first?.isLeader == false)
        let run = Task { try await peer.run() }
        while await statuses.next()?.isLeader == false {}
        #expect(await peer.status.leader == NodeID(1))
        run.cancel()
        var last = first
        while let status = await statuses.next() { last = status }
        #expect(last?.term == Term(1))
        #expect(last?.isLeader == false)
        try await run.value
    }

    @Test(
        "a snapshot that is too large to send is reported in the status, and the peer keeps accepting commands"
    )
    func largeSnapshot() async throws {
        try await Trio.running(count: 1) { trio in
            try await trio.proposeUntilConfirmed([Tally.enlargeSnapshots])
            try await trio.fillLog()
            let peer = try await trio.leader().peer
            try await waitUntil("the status") { await peer.status.isSnapshotTooLarge }
            #expect(try await peer.propose([2]) == Array("2".utf8))
            #expect(try !trio.hasSnapshot(NodeID(1)))
        }
    }
}
