import Foundation
import RaftPOSIX
import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

// Tests of the commands that change the state of a peer.
extension CommandTests {
    @Test(
        "raftctl transfer sends a single request to the leader, and prints the new leader or why the transfer failed"
    )
    func transfer() throws {
        try withPeers { peers in
            #expect(
                peers.run("transfer --to 1 --timeout 20s").text == "peer 1 leads term 4 already\n")
            let next = peers.run("transfer --timeout 20s")
            #expect(next.status == .done)
            #expect(next.text.hasPrefix("peer 2 leads term 5; peer 1 handed over in "))
            #expect(peers.queries(receivedBy: 1).filter { $0 == .transfer(to: nil) }.count == 1)
            #expect(
                peers.run("transfer --to 1 --json --timeout 20s").text.hasSuffix(
                    #","term":6}"# + "\n"))
            peers.change { $0.refusal = "it is busy" }
            let refused = peers.run("transfer --timeout 20s")
            #expect(
                refused
                    == Outcome(
                        text: "", status: .no, error: "peer 1 does not hand over: it is busy"))
            peers.change {
                $0.refusal = nil
                $0.handsOver = false
            }
            let timedOut = peers.run("transfer --timeout 2s")
            #expect(timedOut.status == .no)
            #expect(
                timedOut.error.hasPrefix(
                    "peer 1 was asked to hand over term 6, but no later leader"))
            peers.change { $0.leader = nil }
            #expect(
                peers.run("transfer --timeout 20").error.hasPrefix(
                    "there is no leader to hand over"))
        }
    }

    @Test(
        "raftctl transfer --to briefly retries a refusal that the next heartbeat may end",
        arguments: ["peer 2 does not want to lead", "peer 2 has not answered recently"])
    func transferRetries(_ reason: String) throws {
        try withPeers { peers in
            peers.change { $0.refusal = reason }
            let refused = Outcome(
                text: "", status: .no, error: "peer 1 does not hand over: \(reason)")
            #expect(peers.run("transfer --to 2 --timeout 600s") == refused)
            #expect(peers.run("transfer --to 2 --timeout 800") == refused)
            peers.change {
                $0.refusal = nil
                $0.transferRefusals = ["it is busy", reason]
            }
            #expect(
                peers.run("transfer --to 2 --timeout 20s").error
                    == "peer 1 does not hand over: it is busy")
            #expect(
                peers.run("transfer --to 2 --timeout 20s").text.hasPrefix("peer 2 leads term 5; "))
        }
    }

    @Test("raftctl recover says how to remove the silent peers that are still in the file")
    func recoverWithUnchangedFile() throws {
        try withPeers { peers in
            peers.change {
                $0.leader = nil
                $0.silent = [2, 3]
            }
            #expect(
                peers.run("recover --timeout 500").error
                    == "nothing was changed: peer 2 does not answer. If peers 2 and 3 are off for "
                    + "good, list only the remaining peers in \(peers.path), reload them, and run: "
                    + "raftctl recover --gone 2,3 --config \(peers.path)")
        }
    }

    @Test("raftctl recover does not advise removing the followers of a leader with a lease")
    func recoverUnderLease() throws {
        try withPeers { peers in
            peers.change { $0.silent = [2, 3] }
            #expect(
                peers.run("recover --timeout 500").error
                    == "nothing was changed: peer 2 does not answer, but peer 1 still leads")
        }
    }

    @Test("draining a peer that is not running reports a refused connection instead of a timeout")
    func drainOfStoppedPeer() throws {
        try withPeers { peers in
            // The port is taken at 127.0.0.1, so no wildcard socket can answer at 127.0.0.2.
            let first = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            try FileUtilities.write(
                #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "127.0.0.2:\#(first.localAddress.port)" }] }"#,
                to: peers.path)
            #expect(
                peers.run("drain 1 --timeout 20s").error
                    == "peer 1 cannot be asked: connection refused: no process listens"
            )
            _ = consume first
        }
    }

    @Test(
        "drain, undrain and vouch do not act on the wrong peer if the cluster file swaps two addresses",
        arguments: ["drain 3", "undrain 3", "vouch 3 --never-ran"])
    func swappedAddresses(_ line: String) throws {
        try withPeers { peers in
            let file = try String(contentsOfFile: peers.path, encoding: .utf8)
            let swapped = file.replacing(#""id": 2"#, with: "two")
                .replacing(#""id": 3"#, with: #""id": 2"#).replacing("two", with: #""id": 3"#)
            try FileUtilities.write(swapped, to: peers.path)
            #expect(
                peers.run("\(line) --timeout 20s").error
                    .hasPrefix("peer 3 cannot be asked: peer 2 answers there"))
            #expect(peers.change { $0.receivedQueries.allSatisfy { $0.query == .state } })
        }
    }

    @Test("drain, undrain and vouch send their request to the given peer, and print the result")
    func steering() throws {
        try withPeers { peers in
            #expect(
                peers.run("drain 3 --timeout 20s").text
                    == "peer 3 is drained; peer 1 leads term 4\n")
            #expect(
                peers.run("drain 1 --timeout 20s").text
                    == "peer 1 is drained; peer 2 leads term 5\n")
            #expect(
                peers.run("undrain 3 --timeout 20s").text
                    == "peer 3 may lead; peer 2 leads term 5\n")
            #expect(peers.change { $0.drained } == [1])
            #expect(peers.run("vouch 3 --never-ran --timeout 20s").text == "peer 3 may vote\n")
            #expect(peers.queries(receivedBy: 3).filter(\.isPrivileged).last == .vouch)
            #expect(peers.run("vouch 3").status == .usage)
            #expect(
                peers.run("drain").error.hasPrefix(
                    "peers 1, 2 and 3 have an address of this machine"))
            peers.change { $0.refusal = "no" }
            #expect(peers.run("drain 3 --timeout 20s").error == "peer 3 refuses: no")
            peers.change {
                $0.refusal = nil
                $0.handsOver = false
            }
            #expect(
                peers.run("drain 2 --timeout 2s").error
                    .hasPrefix("peer 2 is drained, and leads on until it can hand over"))
            peers.change { $0.silent = [3] }
            #expect(peers.run("undrain 3 --timeout 20").error.hasPrefix("peer 3 did not answer"))
        }
    }

    @Test("resume waits for a pass, and warns only if none comes", arguments: [true, false])
    func resumeAwaitsPass(recovers: Bool) throws {
        try withPeers { peers in
            peers.change {
                $0.command = CommandReport(state: .running, timeInState: .zero)
                $0.command?.check = .failing
                $0.onQuery = { state, _, _ in
                    let queries = state.receivedQueries.filter { $0.peer == 1 }.map(\.query)
                    let sinceResume = queries.drop { $0 != .pause(false) }
                    if recovers, sinceResume.count > 2 { state.command?.check = .passing }
                }
            }
            #expect(peers.transcript("resume").contains("has failed") == !recovers)
        }
    }

    @Test("pause and resume go to the leader")
    func pauseAndResume() throws {
        try withPeers { peers in
            peers.change { $0.leader = 2 }
            verify(
                peers.transcript("pause"),
                is: """
                    peer 2 is paused until you run: raftctl resume --config demo.json
                    If this machine dies, hangs or is cut off, or its raftd stops, another one \
                    takes over and starts the service. To prevent that, drain the others, and \
                    undrain them afterwards.
                    """)
            verify(peers.transcript("resume"), is: "peer 2 is no longer paused.")
            verify(
                peers.requests,
                are: """
                    2: pause(true)
                    2: pause(false)
                    """)
        }
    }

    @Test("pause says that the end of a command and an earlier drain still move the service")
    func exceptionsToPause() throws {
        try withPeers { peers in
            peers.change {
                $0.editReport = {
                    $0.isDrained = $0.isLeader
                    $0.command = CommandReport(state: .running, timeInState: .zero)
                    $0.command?.commandEndInPause = "resign"
                }
            }
            #expect(
                peers.transcript("pause").contains(
                    """
                    A pause cannot keep a command stopped. If the command ends, the service still \
                    moves to another machine (--on-exit resign).
                    This machine is drained, so it still hands over as soon as another one can take \
                    over. To prevent that, undrain it.
                    """))
        }
    }

    @Test("raftctl transfer warns of a preferred peer, unless it prints JSON")
    func preferredPeer() throws {
        try withPeers { peers in
            try peers.list([1, 2, 3], settings: #""preempt": true,"#)
            let file = try String(contentsOfFile: peers.path, encoding: .utf8)
            try FileUtilities.write(
                file.replacing(#""id": 1,"#, with: #""id": 1, "priority": 2,"#), to: peers.path)
            peers.change {
                $0.editReport = {
                    $0.failback = ExpectedFailback(to: NodeID(1), after: .seconds(29))
                }
            }
            verify(
                peers.transcript("transfer --to 2 --timeout 20s").withoutDurations,
                is: """
                    raftctl: peer 1 is preferred, so the leadership will move there in about 30 s: \
                    to move it now, run raftctl transfer --to 1 --config demo.json; \
                    to prevent that, run raftctl drain 1 --config demo.json
                    peer 2 leads term 5; peer 1 handed over in T
                    """)
            verify(
                peers.transcript("transfer --to 2 --timeout 20s"),
                is: """
                    raftctl: peer 1 is preferred, so the leadership will move there in about 30 s: \
                    to move it now, run raftctl transfer --to 1 --config demo.json; \
                    to prevent that, run raftctl drain 1 --config demo.json
                    peer 2 leads term 5 already
                    """)
            verify(
                peers.transcript("transfer --to 3 --timeout 20s --json"),
                is: #"{"id":3,"address":"127.0.0.1:50003","term":6}"#)
        }
    }

    @Test("a refusal does not fail a transfer if another leader has been elected meanwhile")
    func overtakenTransfer() throws {
        try withPeers { peers in
            peers.change {
                $0.refusal = "it does not lead"
                $0.onQuery = { state, _, query in
                    guard query.isPrivileged else { return }
                    state.leader = 3
                    state.term += 1
                }
            }
            verify(
                peers.transcript("transfer --timeout 20s").withoutDurations,
                is: "peer 3 leads term 5; peer 1 handed over in T")
            verify(
                peers.transcript("transfer --to 2 --timeout 20s"),
                is: """
                    exit 1: peer 3 leads term 6 again: the transfer failed; see raftctl state --config demo.json
                    """)
        }
    }
}
