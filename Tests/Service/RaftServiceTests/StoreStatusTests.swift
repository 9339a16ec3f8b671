import Raft
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Store status and metrics")
struct StoreStatusTests {
    private func leader() -> Rig {
        var rig = Rig()
        rig.server = ServiceServer(
            rig.server.peer.settings, restoring: Rig.voter, machine: Store(),
            at: rig.now,
            using: &rig.generator)
        rig.lead()
        return rig
    }

    private func put(_ key: String, in term: Term) throws -> [UInt8] {
        let key = try #require(StoreKey(key))
        return StoreTransaction(term: term, changes: [.put(key, value: [1, 2])]).encoded
    }

    @Test("the state report includes the store's statistics once the log has an entry")
    func state() throws {
        var leader = leader()
        #expect(leader.server.makeStateReport(at: leader.now).store == nil)
        leader.take(.command(try put("a", in: Term(5)), ticket: 1))
        leader.replyAsPeers([2])
        let entry = try #require(leader.server.node.log.entries.first)
        #expect(
            leader.server.makeStateReport(at: leader.now).store
                == StoreReport(
                    revision: LogIndex(1), keys: 1, bytes: 67,
                    logBytes: UInt64(entry.command.count + 24)))
    }

    @Test(
        "the metrics show the changes by outcome, the number of commits and the size of the store")
    func changes() throws {
        var leader = leader()
        for (ticket, term) in [5, 4].enumerated() {
            leader.take(.command(try put("a", in: Term(UInt64(term))), ticket: UInt64(ticket)))
            leader.replyAsPeers([2])
        }
        leader.take(.command(try put("a", in: Term(5)), ticket: 3))
        leader.heartbeat(from: 2, term: 9)
        leader.take(.command(try put("a", in: Term(5)), ticket: 4))
        let lines = leader.server.metrics(at: leader.now).lines
        let counts = lines.filter { $0.hasPrefix("raft_store_changes_total{") }
            .compactMap { $0.split(separator: " ").last }
        #expect(counts == ["1", "0", "0", "1", "1", "1"])
        #expect(lines.contains { $0.hasPrefix("raft_commits_total{") && $0.hasSuffix(" 2") })
        #expect(lines.contains { $0.hasPrefix("raft_store_bytes{") && $0.hasSuffix(" 67") })
    }

    @Test("a change that is refused because the store is full is logged at most once a minute")
    func full() throws {
        var monitor = StoreHealthMonitor()
        func answers(_ outcome: StoreOutcome) -> [ClientResponse] {
            [ClientResponse(ticket: 1, outcome: .applied(.zero, response: outcome.encoded))]
        }
        let steps: [(StoreOutcome, Int)] = [
            (.done(.zero), 0), (.full, 1), (.full, 60), (.full, 61),
        ]
        let logged = steps.map {
            monitor.shouldLogFullStore(given: answers($0), at: .zero + .seconds($1))
        }
        #expect(logged == [false, true, false, true])
    }

    @Test("a leader logs once when its entries stop committing, and once when they commit again")
    func stalled() throws {
        var leader = leader()
        var monitor = StoreHealthMonitor()
        func watch(at seconds: Int) -> String? {
            monitor.checkCommitProgress(leader.server.node, at: .zero + .seconds(seconds))?.event
        }
        #expect([0, 10].map(watch) == [nil, nil])
        leader.take(.command(try put("a", in: Term(5)), ticket: 1))
        #expect([10, 12, 13, 20].map(watch) == [nil, nil, "storeStalled", nil])
        leader.replyAsPeers([2])
        #expect([21, 30].map(watch) == ["storeResumed", nil])
    }

    @Test("AppendEntries requests that carry entries are not counted as heartbeats in the metrics")
    func heartbeats() throws {
        var leader = leader()
        let before = try #require(leader.metric("raft_heartbeats_sent_total").flatMap(Int.init))
        for ticket: UInt64 in 1...20 {
            leader.take(.command(try put("a", in: Term(5)), ticket: ticket))
            leader.replyAsPeers()
        }
        #expect(leader.server.node.commitIndex == LogIndex(20))
        #expect(leader.metric("raft_heartbeats_sent_total") == "\(before)")
        leader.pass(.milliseconds(110))
        #expect(leader.metric("raft_heartbeats_sent_total") == "\(before + 2)")
    }
}
