import FoundationEssentials
import Raft
import RaftClient
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftVerdict
import Testing

private struct NoDatabase: Error {}

@Suite("Leader election with run(leading:)", .limited)
struct ElectionTests {
    private static let key = String(repeating: "a1", count: 32)

    @Test(
        "when the leader's work throws, leadership moves on until it reaches a peer where the work succeeds"
    )
    func moves() async throws {
        let tried = Locked([NodeID]())
        let work: @Sendable (NodeID, Term) async throws -> Void = { id, _ in
            let count = tried.withLock { tried in
                if !tried.contains(id) { tried.append(id) }
                return tried.count
            }
            guard count == 3 else { throw NoDatabase() }
            try await Task.sleep(for: .seconds(1_000))
        }
        try await Trio.running(timing: Trio.slowTiming, leading: work) { trio in
            try await waitUntil("three peers") { tried.withLock { $0.count } == 3 }
            let order = tried.withLock { $0 }
            #expect(try await trio.leader().id == order[2])
            #expect(trio.hasLogged("NoDatabase"))
            try await waitUntil("a finding") {
                try trio.verdict().worstFinding(among: [.failedBefore])?.peers
                    == order.prefix(2).sorted()
            }
        }
    }

    @Test(
        "the leader's work is retried on a peer where it failed if the only other candidate is lagging"
    )
    func comesBack() async throws {
        let failed = Locked(Set<NodeID>())
        let isArmed = Locked(false)
        let hasRun = Locked(false)
        let work: @Sendable (NodeID, Term) async throws -> Void = { id, _ in
            try await waitUntil("a slow peer") { isArmed.withLock { $0 } }
            if failed.withLock({ $0.insert(id).inserted }) { throw NoDatabase() }
            hasRun.withLock { $0 = true }
        }
        try await Trio.running(
            timing: Trio.slowTiming, stateMachine: Tally(applying: Gate()), leading: work
        ) { trio in
            let (leader, peer) = try await trio.leader()
            let slow = trio.cluster.ids.first { $0 != leader }
            for (id, machine) in trio.stateMachines where id != slow { machine.applying?.open() }
            try await peer.propose([1])
            isArmed.withLock { $0 = true }
            try await waitUntil("the work") { hasRun.withLock { $0 } }
            #expect(failed.withLock { $0.count } == 2)
        }
    }

    @Test("in a single-peer cluster, work that throws is retried with exponential backoff")
    func backoff() async throws {
        let starts = Locked([Instant]())
        let work: @Sendable (NodeID, Term) async throws -> Void = { _, _ in
            starts.withLock { $0.append(.now) }
            throw NoDatabase()
        }
        try await Trio.running(count: 1, timing: Trio.slowTiming, leading: work) { trio in
            try await waitUntil("four tries") { starts.withLock { $0.count } >= 4 }
            let times = starts.withLock { $0 }
            for one in 0..<3 { #expect(times[one + 1] - times[one] >= .milliseconds(100 << one)) }
            #expect(try await trio.finding(.serviceFails).severity == .outage)
        }
    }

    @Test(
        "if the leader's work returns normally, the peer stays leader and does not rerun the work in that term"
    )
    func returns() async throws {
        let terms = Locked([Term]())
        let work: @Sendable (NodeID, Term) async throws -> Void = { _, term in
            terms.withLock { $0.append(term) }
        }
        try await Trio.running(timing: Trio.slowTiming, leading: work) { trio in
            let (id, peer) = try await trio.leader()
            let term = await peer.status.term
            try await waitUntil("the work") { terms.withLock { $0.last } == term }
            #expect(try await peer.lead { $0 } == term)
            try await waitUntil("no finding") { try trio.verdict().passesCheck }
            try await waitUntil("the report") {
                try trio.verdict().summary.contains("has returned")
            }
            #expect(trio.hasLogged("the work has returned in term \(term)"))
            await #expect(throws: PeerError.alreadyRunning) {
                try await peer.run(leading: { _ in })
            }
            try await trio.stop(id)
            try await waitUntil("the next term") { terms.withLock { $0.last } != term }
            #expect(terms.withLock { Set($0).count == $0.count })
        }
    }

    @Test(
        "a peer configured in code writes the files that raftctl needs, and stops cleanly when it is cancelled"
    )
    func withoutFile() async throws {
        let trio = try Trio(count: 1)
        let directory = trio.cluster.directory.file("new/data")
        let text = try String(contentsOfFile: trio.configuration, encoding: .utf8)
        let address = String(try #require(text.firstMatch(of: /127[0-9.]+:\d+/)).0)
        let peer = try Peer(
            cluster: "jobs", peers: [1: address], id: 1, dataDirectory: directory,
            keys: [Self.key + "\n"],
            log: { [lines = trio.lines] line in lines.withLock { $0.append(line.description) } })
        let isWorking = Locked(false)
        let run = Task {
            try await peer.run(leading: { _ in
                isWorking.withLock { $0 = true }
                defer { isWorking.withLock { $0 = false } }
                try await Task.sleep(for: .seconds(1_000))
            })
        }
        try await waitUntil("the work") { isWorking.withLock { $0 } }
        #expect(throws: PeerError.self) {
            try Peer(cluster: "other", peers: [1: address], id: 1, dataDirectory: directory)
        }
        // The failed initializer has left the files usable.
        try peer.reload()
        let file = try String(contentsOfFile: directory + "/cluster.json", encoding: .utf8)
        #expect(file.contains("\"jobs\""))
        #expect(file.contains("[3000, 4500]"))
        #expect(!file.contains(Self.key))
        let attributes = try FileManager.default.attributesOfItem(
            atPath: directory + "/cluster.key")
        #expect(attributes[.posixPermissions].map { "\($0)" } == "\(0o600)")
        var dumped = ""
        dump(peer, to: &dumped)
        #expect(dumped.contains("isLeader"))
        run.cancel()
        try await run.value
        #expect(!isWorking.withLock { $0 })
        #expect(!trio.hasLogged("has failed"))
    }

    @Test(
        "Peer.init names an invalid argument in its error, reveals no key, and creates no directory"
    )
    func wrongArguments() throws {
        let trio = try Trio(count: 1)
        let directory = trio.cluster.directory.file("data")
        func blamed(
            cluster: String = "jobs", peers: [NodeID: String] = [1: "a:1"], listen: String? = nil,
            keys: [String] = [], timeout: Duration = .seconds(3)
        ) -> Substring {
            do {
                _ = try Peer(
                    Tally(), cluster: cluster, peers: peers, id: 1, dataDirectory: directory,
                    listen: listen, keys: keys, electionTimeout: timeout)
                return ""
            } catch {
                #expect(!"\(error)".contains("a1a1"))
                return "\(error)".prefix { $0 != ":" }
            }
        }
        #expect(blamed(cluster: "my \"jobs\"") == "cluster")
        #expect(blamed(peers: [:]) == "peers")
        #expect(blamed(peers: [1: "a:1", 7: "b"]) == "peers[7]")
        #expect(blamed(peers: [1: "a:1", 7: "a:1"]) == "peers[7]")
        #expect(blamed(peers: [2: "a:1"]) == "id")
        #expect(blamed(listen: "a:b") == "listen")
        for keys in [[""], [Self.key + "0"], Array(repeating: Self.key, count: 5)] {
            #expect(blamed(keys: keys) == "keys")
        }
        #expect(blamed(keys: ["", Self.key]) == "keys")
        for timeout in [Duration.milliseconds(199), .seconds(4), .seconds(Int64.min)] {
            #expect(blamed(timeout: timeout) == "electionTimeout")
        }
        withExtendedLifetime(trio) { #expect(!FileUtilities.exists(directory)) }
    }
}
