import RaftPeer
import RaftTesting
import Testing
import RaftPOSIX

/// A state machine that rejects every snapshot.
private struct Stranger: StateMachine {
    init() {}
    init?(snapshot: [UInt8]) { nil }
    func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }
    func snapshot() -> [UInt8] { [] }
}

@Suite("Errors that Peer throws for bad input", .serialized, .limited)
struct ErrorTests {
    private func reason(_ call: () async throws -> Void) async -> String {
        do { try await call() } catch PeerError.failed(let reason) { return reason } catch {}
        return "no failure"
    }

    @Test(
        "Peer.init throws for a missing file, an unknown id, a locked data directory or another peer's directory"
    )
    func files() async throws {
        let trio = try Trio()
        func open(_ id: UInt64, _ configuration: String? = nil, keys: String? = nil) async -> String
        {
            await reason {
                _ = try Peer(
                    Tally(), configuration: configuration ?? trio.configuration, id: NodeID(id),
                    dataDirectory: trio.cluster.directory.file("data-1"), keyFile: keys)
            }
        }
        #expect(
            await open(1, "/no/cluster.json")
                == "/no/cluster.json: no such file; create it, or pass another path as configuration:"
        )
        #expect(await open(1, keys: "/no/keys").contains("/no/keys"))
        #expect(await open(9).hasSuffix("has no peer with the id 9"))
        var holder: Peer<Tally>? = try trio.make(Tally(), NodeID(1))
        #expect(await open(1).contains("in use"))
        _ = holder.take()
        #expect(await open(2).contains("peer 1 of cluster test"))
    }

    @Test(
        "a new peer across machines throws if it has no key, unless it is given an empty list",
        arguments: [nil, []] as [[String]?])
    func missingKey(keys: [String]?) async throws {
        let trio = try Trio(count: 1)
        // The only peer sends nothing, so nothing goes to this address for documentation.
        let peer = try Peer(
            cluster: "test", peers: [1: "192.0.2.1:7001"], id: 1,
            dataDirectory: trio.cluster.directory.file("data"), listen: "127.0.0.1:0", keys: keys,
            electionTimeout: .milliseconds(300))
        let run = Task { try await peer.run() }
        defer { run.cancel() }
        if keys == nil {
            #expect(
                await reason { try await run.value }.contains("creates none without a signing key"))
        } else {
            #expect(await peer.statuses.contains(where: \.isLeader))
            run.cancel()
            try await run.value
        }
    }

    @Test(
        "a peer warns if a reloaded cluster file mixes IPv4 and IPv6 addresses"
    )
    func reloadedAddresses() async throws {
        let trio = try Trio(count: 1)
        let id = NodeID(1)
        let lines = Locked([String]())
        let peer = try Peer(
            Tally(), configuration: trio.configuration, id: id,
            dataDirectory: trio.cluster.directory.file("data")
        ) { line in lines.withLock { $0.append(line.description) } }
        let run = Task { try await peer.run() }
        let own = trio.cluster[id].address
        let peers = #"{"id":1,"address":"\#(own)"},{"id":2,"address":"[::1]:\#(own.port)"}"#
        try trio.cluster.directory.write(
            #"{"cluster":"test","peers":[\#(peers)]}"#, to: "cluster.json")
        try peer.reload()
        try await waitUntil("a warning") {
            lines.withLock { $0.contains { $0.hasSuffix("they cannot talk to each other") } }
        }
        run.cancel()
        try await run.value
    }

    @Test("run throws if the port is already in use, and releases the data directory")
    func port() async throws {
        try await Trio.running(count: 1) { trio in
            _ = try await trio.leader()
            for _ in 1...2 {
                let duplicate = try Peer(
                    Tally(), configuration: trio.configuration, id: NodeID(1),
                    dataDirectory: trio.cluster.directory.file("twin"))
                #expect(await reason { try await duplicate.run() }.contains("running already"))
                await #expect(throws: PeerError.stopped) { try await duplicate.lead { _ in } }
            }
        }
    }

    @Test(
        "propose and read throw `.notLeader` before the peer is started, and `.stopped` after it has stopped"
    )
    func phases() async throws {
        let trio = try Trio(count: 1)
        let peer = try trio.make(Tally(), NodeID(1))
        await #expect(throws: PeerError.notLeader(nil)) { try await peer.propose([1]) }
        await #expect(throws: PeerError.notLeader(nil)) { try await peer.read { $0.sum } }
        #expect(await peer.readLocally { $0.sum } == 0)

        let run = Task { try await peer.run() }
        try await peer.lead { _ in }
        try await peer.propose([3])
        await #expect(throws: PeerError.alreadyRunning) { try await peer.run() }
        await #expect(throws: PeerError.commandTooLong(limit: 163_840)) {
            try await peer.propose([UInt8](repeating: 0, count: 163_841))
        }
        run.cancel()
        try await run.value

        await #expect(throws: PeerError.stopped) { try await peer.run() }
        await #expect(throws: PeerError.stopped) { try await peer.propose([1]) }
        await #expect(throws: PeerError.stopped) { try await peer.read { $0.sum } }
        await #expect(throws: PeerError.stopped) { try await peer.lead { _ in } }
        #expect(await peer.readLocally { $0.sum } == 3)
        #expect(await peer.statuses.reduce(0) { count, _ in count + 1 } == 1)
    }

    @Test("a cancelled proposal throws outcomeUnknown without waiting for the state machine")
    func cancelled() async throws {
        let gate = Gate()
        try await Trio.running(count: 1, stateMachine: Tally(applying: gate)) { trio in
            let peer = try await trio.leader().peer
            let proposal = Task { try await peer.propose([2]) }
            try await gate.waitForArrivals(1)
            proposal.cancel()
            await #expect(throws: PeerError.outcomeUnknown) { try await proposal.value }
        }
    }

    @Test("Peer.run throws if the state machine cannot restore a received or saved snapshot")
    func refusedSnapshot() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let leader = try await trio.leader().id
            let follower = try #require(trio.cluster.ids.first { $0 != leader })
            try await trio.fillLog(without: follower)
            try await waitUntil("a snapshot") { try trio.hasSnapshot(leader) }
            trio.cluster.directory.remove("data-\(follower)")
            let received = await reason { try await trio.make(Stranger(), follower).run() }
            #expect(received.hasPrefix("Stranger refuses the snapshot of the leader"))
            try await trio.stop(leader)
            let saved = await reason { try await trio.make(Stranger(), leader).run() }
            #expect(saved.hasPrefix("Stranger refuses the snapshot in the data directory"))
        }
    }
}
