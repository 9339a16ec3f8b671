import RaftAuthentication
import RaftStoreClient
import Foundation
import RaftPOSIX
import Raft
import RaftClient
import RaftStore
import RaftTesting
import Synchronization
import Testing

/// The outcome that a client got for a token that it wanted to append to a list.
private enum AppendOutcome { case done, refused, unknown }

/// A store client that appends tokens to a shared list, and creates and deletes a key, over an
/// unreliable network.
private final class Appender: Sendable {
    private let list: StoreKey
    private let own: StoreKey
    let outcomes = Mutex<[String: AppendOutcome]>([:])
    let isOver = Mutex(false)
    let isDone = Mutex(false)
    private let name: Int

    init(_ name: Int) throws {
        self.name = name
        list = try StoreKey(checking: Array("list".utf8))
        own = try StoreKey(checking: Array("once/\(name)".utf8))
    }

    func run(_ relay: ClientRelay) {
        defer { isDone.withLock { $0 = true } }
        guard let client = try? ClusterClient(relay.configuration) else { return }
        var store = StoreClient(client, timeout: .seconds(10))
        var count = 0
        while !isOver.withLock({ $0 }) {
            count += 1
            let token = "\(name).\(count) "
            guard let outcome = append(token, &store) else { continue }
            outcomes.withLock { $0[token] = outcome }
            createAndDelete(own, &store)
        }
    }

    private func append(_ token: String, _ store: inout StoreClient) -> AppendOutcome? {
        let responses = try? store.perform(together: [.read(.value(list, unless: nil))])
        guard case .value(let entry)? = responses?.first else { return nil }
        let isUnchanged = StoreCondition(list, .revision(entry?.revision ?? .zero))
        let value = (entry?.value ?? []) + Array(token.utf8)
        return change(&store, if: isUnchanged, .put(list, value: value))
    }

    /// Creates and deletes a key.
    ///
    /// A delayed duplicate of the create request must not bring the key back.
    private func createAndDelete(_ key: StoreKey, _ store: inout StoreClient) {
        let isMissing = StoreCondition(key, .revision(.zero))
        _ = change(&store, if: isMissing, .put(key, value: [1]))
        while change(&store, if: nil, .delete(key)) != .done {}
    }

    private func change(
        _ store: inout StoreClient, if condition: StoreCondition?, _ change: StoreChange
    ) -> AppendOutcome {
        let conditions = condition.map { [$0] } ?? []
        switch try? store.applyChanges(in: nil, if: conditions, [change]) {
        case .outcome(.done)?: return .done
        case .outcome(.conflict)?: return .refused
        case _: return .unknown
        }
    }
}

extension RealProcesses {
    @Suite("The store")
    struct StoreTests {
        private func run(
            _ cluster: Cluster, _ line: String..., input: String? = nil
        ) throws -> CompletedProgram {
            try CompletedProgram(raftctl, line + ["--config", cluster.configurationPath])
        }

        @Test(
            "on an unreliable network, each write is applied at most once, and its outcome is reported correctly",
            .long)
        func atMostOnce() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            let relay = try ClientRelay(to: cluster)
            defer { relay.end() }
            let appenders = try (0..<3).map { try Appender($0) }
            for appender in appenders { Thread.detachNewThread { appender.run(relay) } }
            let duration = Duration.seconds(parameter("RAFT_STORE_SECONDS", default: 4))
            cluster.serve(for: duration / 2)
            try cluster[leadership.leader].kill()
            cluster.serve(for: duration / 4)
            try cluster[leadership.leader].start()
            cluster.serve(for: duration / 4)
            // On a slow machine, this takes longer.
            try cluster.waitForCondition("confirmed and refused changes", upTo: .seconds(60)) { _ in
                let outcomes = appenders.flatMap { $0.outcomes.withLock { Array($0) } }.map { $0.1 }
                let hasEnoughConfirmed = outcomes.count { $0 == .done } >= 10
                return hasEnoughConfirmed && outcomes.contains(.refused) ? true : nil
            }
            for appender in appenders { appender.isOver.withLock { $0 = true } }
            try cluster.waitForCondition("all clients to end", upTo: .seconds(30)) { _ in
                appenders.allSatisfy { $0.isDone.withLock { $0 } } ? true : nil
            }
            // Wait until the last delayed datagram has arrived.
            cluster.serve(for: ClientRelay.delay * 2)
            let before = try run(cluster, "keys", "--json").output
            // The next leader gets all old datagrams, and has seen none of them before.
            let last = try cluster.waitForLeader()
            try cluster[last.leader].kill()
            let next = try cluster.waitForLeader(after: last.term)
            try relay.replayAll(to: cluster[next.leader].address)
            cluster.serve(for: ClientRelay.delay * 2)
            #expect(try run(cluster, "keys", "--json").output == before)
            #expect(try run(cluster, "keys").output == "list\n")
            let list = try run(cluster, "get", "list").output.split(separator: " ").map { "\($0) " }
            var counts = [0, 0, 0]
            for (token, outcome) in appenders.flatMap({ $0.outcomes.withLock { Array($0) } }) {
                let count = list.count { $0 == token }
                switch outcome {
                case .done: #expect(count == 1, "\(token) was confirmed")
                case .refused: #expect(count == 0, "\(token) was refused")
                case .unknown: #expect(count <= 1, "nobody knows of \(token)")
                }
                counts[outcome == .done ? 0 : outcome == .refused ? 1 : 2] += 1
            }
            #expect(counts[0] >= 10, "done, refused, unknown: \(counts)")
            #expect(counts[1] >= 1, "done, refused, unknown: \(counts)")
        }

        @Test(
            "raftctl can put, get, export and import a value of the maximum size, 65,536 bytes, in a signed cluster",
            .long)
        func program() throws {
            let cluster = try startedKeyedCluster(3, timing: .slowTimeouts)
            _ = try cluster.waitForLeader()
            // A debug build takes seconds of processor time to sign the datagrams of this value.
            func runWithLongTimeout(_ line: String...) throws -> CompletedProgram {
                let flags = ["--timeout", "60s", "--config", cluster.configurationPath]
                return try CompletedProgram(raftctl, line + flags, upTo: .seconds(70))
            }
            let value = String(repeating: "0123456789abcdef", count: 4_096)
            #expect(try runWithLongTimeout("put", "big", value).exit == .status(0))
            #expect(try runWithLongTimeout("get", "big").output == value)
            #expect(try runWithLongTimeout("put", "big", value + "0").exit == .status(64))
            let export = try runWithLongTimeout("export").output
            try cluster.directory.write(export, to: "store.jsonl")
            let file = cluster.directory.file("store.jsonl")
            #expect(try runWithLongTimeout("delete", "big").exit == .status(0))
            let imported = try runWithLongTimeout("import", file)
            #expect(imported.exit == .status(0), "\(imported.error)")
            #expect(try runWithLongTimeout("get", "big").output == value)
            cluster.directory.remove("cluster.key")
            let refused = try run(cluster, "get", "big")
            #expect(refused.exit == .status(77))
            #expect(refused.output.isEmpty)
        }

        @Test(
            "a service can use raftctl to read what the previous leader's service wrote to the store"
        )
        func inside() throws {
            let script = """
                exec >&2; cursor=$("$0" get cursor --default 0) && "$0" put cursor $((cursor + 1)) && \
                "$0" put --create "a b/%" -- -1; "$0" put "a b/%" 2 --create --json; \
                "$0" keys; "$0" get "a b/%"; echo; "$0" get gone; echo $?; exec sleep 60
                """
            var plan = ClusterPlan(raftd, peers: 3)
            plan.timing = .slowTimeouts
            plan.arguments = ["--", "/bin/sh", "-c", script, raftctl]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let first = try cluster.waitForLeader()
            let end = "the store has no key \"gone\"\n1\n"
            try cluster.waitForCondition("the first run", upTo: .seconds(20)) { _ in
                cluster[first.leader].log.contains(end) ? true : nil
            }
            #expect(cluster[first.leader].log.contains(#"{"error":"conflict","#))
            #expect(cluster[first.leader].log.contains("a b/%\ncursor\n-1\n"))
            #expect(try run(cluster, "get", "cursor").output == "1")
            try cluster[first.leader].kill()
            let second = try cluster.waitForLeader(after: first.term)
            try cluster.waitForCondition("the second run", upTo: .seconds(20)) { _ in
                cluster[second.leader].log.contains(end) ? true : nil
            }
            #expect(try run(cluster, "get", "cursor").output == "2")
        }

        @Test(
            "with signing keys, a single client completes 100 consecutive writes within five seconds",
            .long)
        func rate() throws {
            let cluster = try startedKeyedCluster(3)
            _ = try cluster.waitForLeader()
            let keys = KeyRing([Key(bytes: [UInt8](repeating: 1, count: 32))])
            let client = try ClusterClient(cluster.configuration, keys: keys)
            var store = StoreClient(client, timeout: .seconds(5))
            let begun = Instant.now
            for count in 0..<100 {
                let change = StoreChange.put(
                    try StoreKey(checking: Array("\(count)".utf8)), value: [1])
                guard case .outcome(.done) = try store.applyChanges(in: nil, if: [], [change])
                else {
                    Issue.record("change \(count) was not made")
                    return
                }
            }
            #expect(Instant.now - begun < .seconds(5))
        }

        @Test("operations that are performed together each get their own response")
        func together() throws {
            let cluster = try startedCluster(3)
            _ = try cluster.waitForLeader()
            var store = StoreClient(try ClusterClient(cluster.configuration), timeout: .seconds(10))
            let keys = try (0..<5).map { try StoreKey(checking: Array("\($0)".utf8)) }
            _ = try store.perform(
                together: keys.map { .change(in: nil, if: [], [.put($0, value: $0.bytes)]) })
            let responses = try store.perform(together: keys.map { .read(.value($0, unless: nil)) })
            let values = responses.map { response -> [UInt8]? in
                if case .value(let entry) = response { entry?.value } else { nil }
            }
            #expect(values == keys.map(\.bytes))
        }

        @Test(
            "raftctl put exits with status 77 if --term is outdated, and with 75 if there is no majority"
        )
        func fencing() throws {
            let cluster = try startedCluster(3)
            let old = try cluster.waitForLeader()
            #expect(try run(cluster, "put", "a", "1", "--term", "\(old.term)").exit == .status(0))
            try cluster[old.leader].kill()
            let new = try cluster.waitForLeader(after: old.term)
            #expect(try run(cluster, "put", "a", "2", "--term", "\(old.term)").exit == .status(77))
            #expect(try run(cluster, "get", "a").output == "1")
            let other = try #require(cluster.ids.first { $0 != old.leader && $0 != new.leader })
            try cluster[other].kill()
            let unknown = try run(cluster, "put", "a", "3", "--timeout", "300")
            #expect(unknown.exit == .status(75))
            #expect(
                unknown.error.contains("unknown") || unknown.error.contains("nothing was changed"))
        }
    }
}

extension Cluster {
    /// Keeps the cluster running for this duration.
    fileprivate func serve(for duration: Duration) {
        _ = try? waitForCondition("time to pass", upTo: duration) { _ in Int?.none }
    }
}
