@testable import Raft
import RaftServer
import RaftStoreClient
import RaftStore
import RaftSafetyChecker
import Testing

@testable import RaftSimulation

@Suite("Simulated clients of the key-value store", .long)
struct StoreClientTests {
    private let key = SimulatedClient.keys(of: 0)[0]

    private func known(_ revision: UInt64, _ value: String) -> SimulatedClient.KeyState {
        SimulatedClient.KeyState(revision: LogIndex(revision), value: value)
    }

    private func read(at start: Int64) -> SimulatedClient.Operation {
        SimulatedClient.Operation(key: key, start: TrueTime(microseconds: start))
    }

    @Test("client operations are linearizable under faults")
    func linearizable() {
        var simulation = Simulation(peers: 3, seed: 15, seconds: 12)
        simulation.settings.storeClients = 8
        simulation.settings.clientInterval = 1_000
        let cluster = simulation.run()
        #expect(cluster.violations == [])
        #expect(cluster.statistics[.operations] > 500)
        #expect(cluster.statistics[.unansweredOperations] > 20)
        #expect(cluster.statistics[.fencedOperations] > 0)
    }

    @Test("the store checker reports a stale read together with a minimal history")
    func staleRead() {
        var checker = StoreChecker()
        let put = SimulatedClient.Operation(
            key: key, effect: .value("7"), start: TrueTime(microseconds: 1))
        #expect(
            checker.checkOperationOutcome(
                .done(LogIndex(5)), of: put, at: TrueTime(microseconds: 2)) == [])
        let found = checker.checkOperationOutcome(
            .found(known(5, "7")), of: read(at: 3), at: .init(microseconds: 4))
        #expect(found == [])
        #expect(checker.checkLinearizability() == [])
        _ = checker.checkOperationOutcome(
            .found(.missing), of: read(at: 5), at: TrueTime(microseconds: 6))
        #expect(
            checker.checkLinearizability() == [
                """
                no order of these operations on the key a explains the answers (times in µs):
                    from 1 to 2: writes 7
                    from 5 to 6: finds nothing
                """
            ])
    }

    @Test("the store checker reports two different values for the same revision")
    func revision() {
        var checker = StoreChecker()
        _ = checker.checkOperationOutcome(
            .found(known(5, "7")), of: read(at: 1), at: TrueTime(microseconds: 2))
        #expect(
            checker.checkOperationOutcome(
                .found(known(5, "8")), of: read(at: 3), at: TrueTime(microseconds: 4))
                == ["revision 5 has two different values"])
    }

    @Test(
        "the store checker reports a transaction that takes effect although its fencing term is outdated"
    )
    func fencing() throws {
        var checker = StoreChecker()
        var store = Store()
        let request = StoreTransaction(term: Term(3), changes: [.put(key, value: [1])])
        let position = LogPosition(term: Term(4), index: LogIndex(9))
        func applied(_ response: [UInt8]) -> AppliedCommand {
            AppliedCommand(position: position, command: request.encoded, response: response)
        }
        let fenced = store.apply(request.encoded, at: position)
        #expect(checker.checkAppliedCommands([applied(fenced)], by: store) == [])
        let done = StoreOutcome.done(LogIndex(9)).encoded
        #expect(
            checker.checkAppliedCommands([applied(done)], by: store) == [
                "a change of term 3 takes effect at \(position), in a later term"
            ])
    }
}
