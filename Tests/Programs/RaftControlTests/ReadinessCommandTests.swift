import Raft
import RaftClient
import RaftCommandLine
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict
@testable import RaftctlTestKit

@Suite("The raftctl commands that a rolling restart relies on")
struct ReadinessCommandTests {
    private func withPeers(_ body: (FakePeers) throws -> Void) throws {
        let peers = try FakePeers()
        defer { peers.stop() }
        try body(peers)
    }

    @Test(
        "wait --ready prints the leader if the cluster can lose a peer, and otherwise fails with the reason"
    )
    func waitUntilReady() throws {
        try withPeers { peers in
            let ready = peers.run("wait --ready")
            #expect(ready.status == .done)
            #expect(ready.text.hasPrefix("1 127.0.0.1:"))
            peers.change { $0.fullDisks = [3] }
            let late = peers.run("wait --ready --timeout 2s")
            #expect(late.status == .no)
            #expect(late.error.hasSuffix("s: the disk of peer 3 is full: make some room"))
            #expect(peers.run("wait --ready --not 2").status == .usage)
        }
    }

    @Test(
        "drain --all drains nothing while no follower has a standby that is ready to take over",
        arguments: [nil, CatchUpProgress.entries(missing: 600)])
    func drainWithoutWarmSuccessor(_ catchUp: CatchUpProgress?) throws {
        try withPeers { peers in
            var standby = CommandReport(state: .running, timeInState: .zero)
            standby.standby = .warming
            peers.change { [standby] state in
                state.catchUp = catchUp
                state.command = CommandReport(state: .running, timeInState: .zero)
                state.standby = standby
            }
            let context = try peers.context("drain 1 --timeout 2s", on: CapturedOutput())
            let error = #expect(throws: CommandError.self) {
                try Drain([NodeID(1)], context, context.makeClient()).vacateMachine()
            }
            #expect(
                error.map { "\($0)" }
                    == "nothing was drained, because no standby is ready to take over: wait")
            #expect(!peers.queries(receivedBy: 1).contains(.drain))
        }
    }

    @Test(
        "a run whose health is missing from the reply is proven once it has lasted 5 s and passed any health check",
        arguments: [(4, false, false), (5, true, false), (5, false, true)])
    func served(seconds: Int, isUnchecked: Bool, mayGo: Bool) throws {
        let view = try servingView {
            $0[0].command?.timeInState = .seconds(seconds)
            $0[0].command?.isUnchecked = isUnchecked
        }
        #expect((view.provenLeader != nil) == mayGo)
    }

    @Test(
        "drain --all does not count on a peer to take over if its service or health check is failing"
    )
    func failing() throws {
        let view = try servingView {
            $0[0].command?.timeInState = .seconds(6)
            $0[0].command?.failing = .run
            for index in 1...2 { $0[index].command?.failing = .check }
        }
        #expect(view.provenLeader == nil)
        #expect(view.drainBlocker(for: [NodeID(1)])?.code == .checkFails)
    }

    @Test("wait --ready prints a summary of the ready cluster on standard error")
    func sentence() throws {
        try withPeers { peers in
            let output = CapturedOutput()
            _ = try Command.wait.run(peers.context("wait --ready", on: output))
            #expect(
                output.errorText.hasPrefix("raftctl: demo is ready: peer 1 leads term 4; 3 of 3"))
        }
    }

    @Test("check --json prints the findings as JSON, and exits with status 1 if there is a fault")
    func json() throws {
        try withPeers { peers in
            try peers.listWithSlowTiming()
            peers.change { $0.fullDisks = [3] }
            let outcome = peers.run("check --json --timeout 10s")
            #expect(outcome.status == .no)
            #expect(
                outcome.text.hasPrefix(
                    """
                    {"ok":false,"findings":[
                      {"code":"diskFull","severity":"fault","peers":[3],"text":"the disk of peer 3 is full: make some room"}
                    """))
        }
    }

    @Test(
        "a peer can be specified by its host instead of its id, unless several peers share that host"
    )
    func hosts() throws {
        try withPeers { peers in
            let client = try ClusterClient(
                cluster(of: 3) { $0 == 2 ? "localhost" : "127.0.0.1" }, keys: nil)
            let context = try peers.context("leader --here LocalHost", on: CapturedOutput())
            #expect(try context.peerID(from: .metricsHere, client) == NodeID(2))
            #expect(
                peers.run("transfer --to 127.0.0.1").error
                    == "peers 1, 2 and 3 are on 127.0.0.1: name one by its id")
            #expect(peers.run("recover --gone db9").error.hasPrefix("there is no peer db9 in "))
        }
    }

    @Test("raftctl check marks its summary line as a warning if a peer is drained")
    func checkWarns() throws {
        try withPeers { peers in
            try peers.listWithSlowTiming()
            peers.change { $0.drained = [3] }
            let outcome = peers.run("check --timeout 10s")
            #expect(outcome.text.split(separator: "\n").last?.hasPrefix("! peer 1 leads") == true)
        }
    }

    @Test("raftctl check fails and gives the reason while the service is not running on the leader")
    func check() throws {
        try withPeers { peers in
            peers.change { $0.command = CommandReport(state: .idle, timeInState: .zero) }
            let outcome = peers.run("check --timeout 10s")
            #expect(outcome.status == .no)
            #expect(outcome.text.contains("✗ the service does not run on peer 1 at present: "))
            #expect(
                peers.run("metrics --timeout 10s").text.contains(
                    "\nraft_healthy{cluster=\"demo\"} 0\n"))
        }
    }

    @Test("wait --ready looks twice, and names everything that is missing")
    func secondLook() throws {
        try withPeers { peers in
            peers.change {
                $0.onQuery = { state, _, _ in
                    guard state.count(of: .paths, at: 1) > 1 else { return }
                    state.fullDisks = [1]
                    state.command = CommandReport(state: .idle, timeInState: .zero)
                }
            }
            verify(
                peers.transcript("wait --ready --timeout 1s"),
                is: """
                    raftctl: the disk of peer 1 is full: make some room
                    exit 1: not ready after 1.0 s: the service does not run on peer 1 at present: \
                    if that lasts, see the log of raftd there
                    """)
        }
    }

    @Test("wait --ready goes on waiting if its second look finds a problem that passes")
    func passingProblem() throws {
        try withPeers { peers in
            peers.change {
                $0.onQuery = { state, _, _ in
                    state.fullDisks =
                        [1, 2, 4, 5].contains(state.count(of: .paths, at: 1)) ? [1] : []
                }
            }
            verify(
                peers.transcript("wait --ready --json"),
                is: #"{"id":1,"address":"127.0.0.1:50001","term":4}"#)
        }
    }

    @Test("check and metrics stop polling as soon as all is well", arguments: ["check", "metrics"])
    func earlyResult(command: String) throws {
        try withPeers { peers in
            try peers.listWithSlowTiming()
            peers.change {
                $0.onQuery = { state, _, _ in
                    if state.count(of: .paths, at: 1) > 3 { state.fullDisks = [1] }
                }
            }
            let outcome = peers.run("\(command) --timeout 20s")
            #expect(outcome.status == .done)
            #expect(!outcome.text.contains("diskFull"))
        }
    }

    @Test("wait --here goes on waiting until the peer confirms its lease")
    func unconfirmedLease() throws {
        try withPeers { peers in
            peers.change {
                $0.onQuery = { state, _, query in
                    if query == .lease, state.count(of: .lease, at: 1) == 1 { state.leader = 2 }
                }
            }
            verify(peers.transcript("wait --here --timeout 20s"), is: "2 127.0.0.1:50002")
        }
    }

    @Test("wait says once that the service is slow to stop, and allows time for that")
    func slowStop() throws {
        let output = CapturedOutput()
        let context = try commandContext("wait", on: output)
        var limit = ExtendableDeadline(context, while: [.stopping])
        func notices(_ state: CommandReport.State, _ seconds: Int, isStuck: Bool = false) throws
            -> String
        {
            let view = try servingView {
                $0[0].command = CommandReport(state: state, timeInState: .seconds(seconds))
                $0[0].command?.failing = isStuck ? .stuck : nil
            }
            limit.extendIfNeeded(for: view)
            return output.errorText
        }
        verify(try notices(.starting, 9), is: "")
        verify(try notices(.stopping, 9, isStuck: true), is: "")
        verify(try notices(.stopping, 1), is: "")
        verify(
            try notices(.stopping, 2),
            is: """
                raftctl: waiting: the service is stopping on peer 1

                """)
        verify(
            try notices(.stopping, 3),
            is: """
                raftctl: waiting: the service is stopping on peer 1

                """)
    }

    @Test("wait --ready does not wait for a dead member that has been removed in the meantime")
    func removedMember() throws {
        try withPeers { peers in
            try peers.list([1, 2])
            try peers.setMembers([1, 2, 3])
            let settled = peers.change { state in
                var record = state.record
                record?.members.removeLast()
                return record
            }
            peers.change { state in
                state.silent = [3]
                // The client has discovered peer 3 once it sends a query there.
                state.onQuery = { state, peer, query in
                    if peer == 3, query == .paths { state.record = settled }
                }
            }
            #expect(peers.run("wait --ready --timeout 20s").error == "")
            #expect(peers.queries(receivedBy: 3).contains(.paths))
        }
    }
}
