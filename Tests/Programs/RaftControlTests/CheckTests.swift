import RaftCommandLine
import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict
@testable import RaftctlTestKit

@Suite("raftctl check")
struct CheckTests {
    @Test(
        "raftctl check suggests a longer election timeout, if one would help, when a peer's round trip is too slow",
        arguments: [
            (170, []),
            (250, [#"in cluster.json, set "electionTimeoutMilliseconds": [1050, 2100]"#]),
            (
                2_900,
                ["no election timeout is long enough for that: bring the peers closer together"]
            ),
        ] as [(Int64, [String])])
    func roundTrips(_ duration: Int64, _ advice: [String]) throws {
        let found = try servingView { for index in 0...2 { $0[index].command = nil } }
            .slowRoundTripFindings([.milliseconds(1), .milliseconds(duration), nil], Timing())
        #expect(found == advice.map { Finding(.slowRoundTrip, [NodeID(2)], detail: $0) })
    }

    @Test(
        "raftctl check's limit on round-trip time leaves room for stopping the service, if any peer has one",
        arguments: 0...2)
    func guardedCommand(of peer: Int) throws {
        let view = try changedView {
            $0[peer].command = CommandReport(state: .idle, timeInState: .zero)
        }
        let found = view.slowRoundTripFindings([.milliseconds(110), .milliseconds(111)], Timing())
        let advice = #"in cluster.json, set "electionTimeoutMilliseconds": [700, 1400]"#
        #expect(found == [Finding(.slowRoundTrip, [NodeID(2)], detail: advice)])
    }

    @Test("raftctl check lists what it has checked, and warns of an even number or a single peer")
    func checklist() throws {
        try withFakePeers { peers in
            try peers.listWithSlowTiming([1, 2])
            verify(
                peers.transcript("check --timeout 20s").withoutDurations,
                is: """
                    ✓ demo.json: cluster demo, 2 peers
                    ✓ a leader sends a heartbeat every 1000 ms; after 3000 to 4500 ms without \
                    one, another is elected
                    ✓ all peers have priority 1
                    ✓ peer 1 at 127.0.0.1:50001 answers in T: leader in term 4
                    ✓ peer 2 at 127.0.0.1:50002 answers in T: follower in term 4
                    ! 2 peers survive the loss of no more peers than 1 would; use an odd number
                    ✓ peer 1 leads term 4; 2 of 2 peers agree; the cluster cannot lose another \
                    peer
                    """)
            try peers.list([1])
            #expect(peers.transcript("check --timeout 20s").contains("! a single peer survives no"))
        }
    }

    @Test("the last line repeats the worst finding only in a pipe", arguments: [false, true])
    func lastLine(isTerminal: Bool) throws {
        try withFakePeers { peers in
            try peers.listWithSlowTiming()
            peers.change { $0.editReport = { $0.isDrained = $0.id == NodeID(3) } }
            let output = CapturedOutput(isTerminal: isTerminal)
            _ = try Command.check.run(peers.context("check --timeout 20s", on: output))
            let mentions = output.text.split(separator: "\n").count { $0.contains("drained") }
            #expect(mentions == (isTerminal ? 1 : 2), "\(output.text)")
        }
    }

    @Test("raftctl check passes with a warning if the followers are still testing their path")
    func unfinishedPathTest() throws {
        try withFakePeers { peers in
            try peers.listWithSlowTiming()
            peers.change {
                $0.editReport = { $0.membersBeingProbed = $0.id == NodeID(2) ? [NodeID(3)] : [] }
                // Peer 2 answers only once, because a later reply would show that the path is cut.
                $0.onQuery = { state, _, query in
                    let count = state.receivedQueries.count { $0.peer == 2 && $0.query == .paths }
                    state.silent = query == .paths && count > 1 ? [2] : []
                }
            }
            let warning =
                "the test of whether peer 2 can reach all other peers did not finish in time: "
                + "run check again with a longer --timeout"
            let text = peers.transcript("check --timeout 1s")
            #expect(text.contains("\n! \(warning)\n✓ peer 1 leads"), "\(text)")
            #expect(!text.contains("exit "))
            peers.change { $0.receivedQueries = [] }
            verify(
                peers.transcript("check --timeout 1s --json"),
                is: """
                    {"ok":true,"findings":[],"unfinishedTests":[
                      {"test":"paths","peers":[2],"text":"\(warning)"}
                    ]}
                    """)
        }
    }

    @Test("raftctl check passes with a warning if a peer falls silent before the large datagrams")
    func unfinishedDatagramTest() throws {
        try withFakePeers { peers in
            try peers.listWithSlowTiming()
            peers.change {
                $0.onQuery = { state, _, query in
                    if case .metrics = query { state.silent = [3] }
                }
            }
            let text = peers.transcript("check --timeout 1s")
            let warning = "! the test of large datagrams did not finish, because peer 3 stopped"
            #expect(text.contains(warning), "\(text)")
            #expect(!text.contains("exit "))
        }
    }
}
