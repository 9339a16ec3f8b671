import Raft
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Store requests from the service's socket")
struct StoreSocketTests {
    private var rig = Rig()

    init() {
        rig.server = ServiceServer(
            Rig.settings(), restoring: Rig.voter, machine: Store(), at: rig.now,
            using: &rig.generator)
        rig.lead()
    }

    private func put(_ key: String) throws -> ServiceInput {
        let key = try #require(StoreKey(key))
        let transaction = StoreTransaction(term: nil, changes: [.put(key, value: [1])])
        return .command(transaction.encoded, ticket: 7)
    }

    /// Returns the keys that begin with `x`, or `nil` if the request is dropped.
    private mutating func list(in term: UInt64, prefixWithSpaces: String? = nil) -> String? {
        let request = HTTPKeyListingRequest(
            .keys(withPrefix: "x", hasValues: false), in: Term(term), ticket: 1,
            prefixWithSpaces: prefixWithSpaces.map { Array($0.utf8) })
        rig.take(.list(request))
        guard let job = rig.jobs.popLast() else { return nil }
        return rig.take(job).listings.first.map { String(decoding: $0.json, as: UTF8.self) }
    }

    @Test("reads and changes are answered under their tickets, and only changes are counted")
    mutating func tickets() throws {
        let read = rig.take(.read(ticket: 6)).responses
        #expect(read == [ClientResponse(ticket: 6, outcome: .readable)])
        rig.take(try put("a"))
        rig.replyAsPeers([2])
        #expect(rig.actions.responses.map(\.ticket) == [7])
        #expect(rig.server.storeHandler.waitingClients.outcomes == [.done: 1])
        #expect(rig.metric("raft_store_keys") == "1")
    }

    @Test("a change counts as unknown if its leader was deposed, and as busy if it was refused")
    mutating func outcomes() throws {
        rig.take(try put("a"))
        rig.heartbeat(from: 2, term: 6)
        rig.take([try put("a"), try put("a")])
        #expect(rig.server.storeHandler.waitingClients.outcomes == [.unknown: 1, .busy: 2])
    }

    @Test("a follower lists keys only for a standby")
    mutating func listing() {
        rig.heartbeat(from: 2, term: 6)
        let listings = [list(in: 0), list(in: 6)]
        #expect(listings == [#"{"revision":0,"keys":[]}"# + "\n", nil])
    }

    @Test("a listing has a hint if keys would match with a space in place of the plus sign")
    mutating func hint() throws {
        rig.take(try put("a b"))
        rig.replyAsPeers([2])
        let listings = ["a ", "b "].map { list(in: 5, prefixWithSpaces: $0) }
        let hint = #"other keys begin with \"a \": + is a plus here, so write a space as %20"#
        let start = #"{"revision":1,"keys":[]"#
        #expect(listings == ["\(start),\"hint\":\"\(hint)\"}\n", "\(start)}\n"])
    }

    @Test("a leader logs a stall of 3 s without a commit, and its end only if it still leads")
    mutating func stall() throws {
        var monitor = StoreHealthMonitor()
        var events: [String?] = []
        func look(at seconds: Int) {
            let time = Instant.zero + .seconds(seconds)
            events.append(monitor.checkCommitProgress(rig.server.node, at: time)?.event)
        }
        rig.take(try put("a"))
        look(at: 0)
        rig.replyAsPeers([2])
        rig.take(try put("b"))
        look(at: 3)
        var early = monitor
        for seconds in [5, 6] { look(at: seconds) }
        rig.hear(.probe(Probe(term: Term(6))), from: 2)
        for seconds in [7, 20] { look(at: seconds) }
        #expect(events == [nil, nil, nil, "storeStalled", nil, nil])
        let line = early.checkCommitProgress(rig.server.node, at: .zero + .seconds(6))
        #expect(line == nil, "a peer that was deposed in time logs no stall")
    }

    @Test("the server logs a store that is stalled or full")
    mutating func log() throws {
        var step = ServiceStep(peer: rig.server.peer.beginStep(at: rig.now, using: &rig.generator))
        let full = ClientResponse.Outcome.applied(.zero, response: StoreOutcome.full.encoded)
        step.peer.responses = [ClientResponse(ticket: 1, outcome: full)]
        var handler = StoreRequestHandler()
        handler.deliverResults(from: &rig.server.peer, &step)
        #expect(step.peer.output.log.map(\.event) == ["storeFull"])

        rig.take(try put("a"))
        rig.run(for: .milliseconds(3_100)) { rig in
            for sent in rig.sent {
                let reply = AppendEntries.Reply(term: Term(5), isSuccess: false, match: .zero)
                rig.hear(.appendEntriesReply(reply), from: sent.to, sequence: sent.sequence)
            }
        }
        #expect(rig.messages(of: "storeStalled").count == 1)
    }
}
