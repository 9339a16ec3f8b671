import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

@Suite("What raftctl wait asks the peers, and when it stops waiting")
struct WaitTests {
    @Test("wait asks for a lease only with --here, and only once the leader holds one")
    func leaseQueries() throws {
        try withFakePeers { peers in
            verify(peers.transcript("wait --timeout 20s"), is: "1 127.0.0.1:50001")
            #expect(!peers.queries(receivedBy: 1).contains(.lease))

            // Peer 1 loses its leadership before it has obtained a lease.
            peers.change { state in
                state.receivedQueries = []
                state.editReport = { if $0.id == NodeID(1) { $0.holdsLease = false } }
                state.onQuery = { state, _, _ in
                    guard state.count(of: .state, at: 1) > 4 else { return }
                    state.leader = 2
                    state.term = 5
                }
            }
            verify(peers.transcript("wait --here --timeout 20s"), is: "2 127.0.0.1:50002")
            #expect(!peers.queries(receivedBy: 1).contains(.lease))
        }
    }

    @Test(
        "wait says that the service is stopping, and wait --ready also that it is starting",
        arguments: [
            ("--term-after 4", .stopping, true), ("--term-after 4", .starting, false),
            ("--ready", .stopping, true), ("--ready", .starting, true),
        ] as [(String, CommandReport.State, Bool)])
    func progress(options: String, phase: CommandReport.State, isMentioned: Bool) throws {
        var state = FakePeers.State()
        state.command = CommandReport(state: phase, timeInState: .seconds(3))
        state.standby = CommandReport(state: .idle, timeInState: .seconds(60))
        state.onQuery = { state, _, query in
            guard state.count(of: query, at: 1) > 4 else { return }
            state.command = CommandReport(state: .running, timeInState: .seconds(60))
            state.term = 5
        }
        try withFakePeers(state) { peers in
            let notice = "raftctl: waiting: the service is \(phase.rawValue) on peer 1\n"
            verify(
                peers.transcript("wait \(options) --json --timeout 20s"),
                is: (isMentioned ? notice : "") + #"{"id":1,"address":"127.0.0.1:50001","term":5}"#)
        }
    }

    @Test("wait --ready does not look again once its time has run out")
    func lateReadiness() throws {
        var state = FakePeers.State()
        // The command polls every 25 ms, so the disk has room only long after the timeout.
        state.onQuery = { state, _, _ in
            state.fullDisks = state.count(of: .paths, at: 1) > 10 ? [] : [3]
        }
        try withFakePeers(state) { peers in
            let outcome = peers.run("wait --ready --timeout 50")
            #expect(outcome.error.hasPrefix("not ready after 50 ms: "))
        }
    }
}
