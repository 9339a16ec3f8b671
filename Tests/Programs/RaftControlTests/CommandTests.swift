import Foundation
import RaftPOSIX
import Raft
import RaftWire
import Testing

@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit
@testable import raftctl

@Suite("raftctl commands against fake peers")
struct CommandTests {
    /// Runs a test with fake peers, and stops them afterwards.
    func withPeers(
        _ state: FakePeers.State = .init(), _ body: (FakePeers) throws -> Void
    ) throws {
        let peers = try FakePeers(state)
        defer { peers.stop() }
        try body(peers)
    }

    @Test(
        "the default timeout of raftctl wait grows with the election timeout",
        arguments: [
            ([200, 400], "wait", "500 ms"), ([300, 600], "wait", "500 ms"),
            ([400, 700], "wait", "700 ms"), ([3_000, 4_500], "wait --timeout 50", "50 ms"),
        ])
    func growingTimeout(_ timeouts: [Int], _ line: String, _ duration: String) throws {
        try withPeers { peers in
            peers.change { $0.leader = nil }
            let rest = try String(contentsOfFile: peers.path, encoding: .utf8).dropFirst()
            try FileUtilities.write(
                #"{ "electionTimeoutMilliseconds": \#(timeouts),\#(rest)"#, to: peers.path)
            #expect(peers.run(line).error.hasPrefix("no new leader within \(duration):"))
        }
    }

    @Test(
        "raftctl state prints the cluster's state, and asks for the leader's lease only with --json"
    )
    func state() throws {
        try withPeers { peers in
            let table = peers.run("state --timeout 20s")
            #expect(table.status == .done)
            #expect(
                table.text.hasSuffix(
                    "peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer\n"))
            #expect(Set(peers.queries(receivedBy: 1)) == [.paths])
            let json = peers.run("state --json --timeout 20s")
            #expect(json.text.contains(#","lease":1"#))
            #expect(json.text.contains(#""holdsLease":true"#))
            #expect(json.text.contains(#","lease":null,"holdsLease":false"#))
            #expect(peers.queries(receivedBy: 1).drop { $0 == .paths } == [.lease])
            peers.change { $0.leader = nil }
            #expect(peers.run("state").status == .no)
        }
    }

    @Test("raftctl leader --here fetches no pieces after it has asked for the lease")
    func leaseWithoutPieces() throws {
        try withFakePeers(.init(sendsPieces: true)) { peers in
            #expect(peers.run("leader --here 1 --timeout 20s").status == .done)
            let later = peers.queries(receivedBy: 1).drop { $0 != .lease }
            #expect(Set(later) == [.lease])
        }
    }

    @Test(
        "raftctl leader prints the leader, and leader --here tests whether the local peer holds the lease"
    )
    func leader() throws {
        try withPeers { peers in
            let leader = peers.run("leader --timeout 20s")
            #expect(leader.status == .done)
            #expect(leader.text.hasPrefix("1 127.0.0.1:"))
            #expect(peers.run("leader --json --timeout 20s").text.hasSuffix(#","term":4}"# + "\n"))
            #expect(!peers.queries(receivedBy: 1).contains(.lease))
            for (line, status) in [
                ("leader --here", RaftPOSIX.ExitStatus.done), ("leader --here 1", .done),
            ] {
                #expect(peers.run("\(line) --timeout 20s") == Outcome(text: "", status: status))
                #expect(peers.queries(receivedBy: 1).last == .lease)
            }
            #expect(peers.run("leader --here 2 --timeout 20s") == Outcome(text: "", status: .no))
            #expect(peers.run("leader --running").status == .usage)
            for (state, status) in [
                (CommandReport.State.running, RaftPOSIX.ExitStatus.done), (.starting, .no),
            ] {
                peers.change { $0.command = CommandReport(state: state, timeInState: .zero) }
                #expect(peers.run("leader --here --running --timeout 20s").status == status)
            }
            peers.change { $0.leader = nil }
            let none = peers.run("leader")
            #expect(none.status == .no)
            #expect(none.text == "")
            #expect(none.error.hasPrefix("no agreed leader: no peer that answers"))
        }
    }

    @Test(
        "raftctl wait prints a leader that matches its flags, or fails if there is none before the timeout"
    )
    func wait() throws {
        try withPeers { peers in
            for line in [
                "wait", "wait --not 2", "wait --term-after 3", "wait --here", "wait --here 1",
            ] {
                let outcome = peers.run("\(line) --timeout 20s")
                #expect(outcome.status == .done, "\(line)")
                #expect(outcome.text.hasPrefix("1 "), "\(line)")
            }
            for line in ["wait --not 1", "wait --term-after 4"] {
                let outcome = peers.run("\(line) --timeout 400")
                #expect(outcome.status == .no, "\(line)")
                #expect(outcome.text == "", "\(line)")
                #expect(outcome.error.hasPrefix("no new leader within 400 ms: "))
            }
            let elsewhere = peers.run("wait --here 2 --timeout 400")
            #expect(elsewhere.status == .no)
            #expect(elsewhere.error.hasPrefix("this machine's peer does not lead after 400 ms"))
        }
    }

    @Test(
        "raftctl history and raftctl metrics show the data of the reachable peers while one peer is down"
    )
    func historyAndMetrics() throws {
        try withPeers { peers in
            peers.change {
                $0.silent = [3]
                $0.age = .seconds(3_600)
            }
            let history = peers.run("history --timeout 2s")
            #expect(history.status == .done)
            #expect(history.text.contains("1 h 0 min"))
            #expect(
                peers.run("history --json --timeout 2s").text.contains(#""rememberedBy":[1,2]"#))
            let metrics = peers.run("metrics --timeout 2s")
            #expect(metrics.status == .done)
            #expect(metrics.text.contains(#"raft_peer_reachable{cluster="demo",peer="2"} 1"#))
            #expect(metrics.text.contains(#"raft_peer_reachable{cluster="demo",peer="3"} 0"#))
            #expect(metrics.text.contains(#"raft_term{peer="2"} 4"#))
            #expect(metrics.text.contains(#"code="unreachable",severity="fault""#))
            #expect(!metrics.text.contains(#"severity="outage""#))

            peers.change { $0.command = CommandReport(state: .starting, timeInState: .zero) }
            let outage = #"raft_peer_outage{cluster="demo",peer="1",code="serviceNotRunning"} 1"#
            #expect(peers.run("metrics --here 1 --timeout 20s").text.contains(outage))
        }
    }

    @Test(
        "if no queried peer replies, raftctl metrics reports the peers as unreachable and exits with status 1"
    )
    func deadPeer() throws {
        try withPeers { peers in
            peers.change { $0.silent = [1, 2, 3] }
            let heading = """
                # HELP raft_peer_reachable Whether the peer answered raftctl.
                # TYPE raft_peer_reachable gauge

                """
            let here = peers.run("metrics --here 2 --timeout 20")
            #expect(here.text == heading + "raft_peer_reachable{cluster=\"demo\",peer=\"2\"} 0\n")
            #expect(here.status == .no)
            #expect(here.error.hasPrefix("peer 2 does not answer"))
            #expect(peers.queries(receivedBy: 1) == [])
            let all = peers.run("metrics --timeout 20")
            #expect(all.text.contains("peer=\"3\"} 0\n"))
            #expect(all.text.contains("\nraft_healthy{cluster=\"demo\"} 0\n"))
            #expect(all.status == .no)
            #expect(all.error.hasPrefix("none of the 3 peers answer"))
            #expect(peers.run("history --timeout 20").error.hasPrefix("none of the 3 peers answer"))
        }
    }

    @Test("raftctl history prints the day of an election that preceded the boot")
    func historyAfterBoot() throws {
        try withPeers { peers in
            let age = (Instant.now - Instant.zero) + .seconds(3 * 86_400)
            peers.change { $0.age = age }
            func day() -> Substring {
                WallClock.timestamp(of: WallClock.date - age).prefix(10)
            }
            // Midnight may pass while the command runs.
            let before = day()
            let text = peers.run("history --timeout 20s").text
            #expect(text.contains(before) || text.contains(day()))
        }
    }

    @Test(
        "raftctl check succeeds for a healthy cluster, and fails and names the peer if one does not reply"
    )
    func check() throws {
        try withPeers { peers in
            try peers.listWithSlowTiming()
            let good = peers.run("check --timeout 20s")
            #expect(good.status == .done)
            #expect(good.text.contains("answers in "))
            #expect(good.text.contains(": leader in term 4\n"))
            peers.change { $0.silent = [3] }
            let bad = peers.run("check --timeout 2s")
            #expect(bad.status == .no)
            #expect(bad.text.contains("✗ peer 3 does not answer within 2.0 s: "))
        }
    }

    @Test("raftctl check names the peer whose network path drops large datagrams")
    func narrowPath() throws {
        try withPeers { peers in
            peers.change { $0.peersWithNarrowPath = [2] }
            let outcome = peers.run("check --timeout 2s")
            let lines = outcome.text.split(separator: "\n").filter { $0.contains("MTU") }
            #expect(outcome.status == .no)
            #expect(lines.map { $0.contains("the path to peer 2 ") } == [true])
        }
    }

    @Test(
        "raftctl watch prints the time when a leader was elected, not the time when the watch first saw it"
    )
    func watch() throws {
        try withPeers { peers in
            let output = CapturedOutput()
            var watch = try ClusterWatch(peers.context("watch --timeout 20s", on: output))
            let pipe = try SilentPipe()
            let before = WallClock.timestamp(of: WallClock.date - .seconds(61))
            // While the replies of the three peers straddle a change, they agree on no leader.
            var elections: [Substring] {
                output.text.split(separator: "\n").filter { $0.contains(" leads term ") }
            }
            func lines(_ count: Int) throws -> [Substring] {
                let end = Instant.now + .seconds(5)
                while elections.count < count, Instant.now < end {
                    try watch.pollAndPrintLeaderChange(interruptedBy: pipe.descriptor)
                }
                return elections
            }
            let first = try #require(try lines(1).first)
            let after = WallClock.timestamp(of: WallClock.date - .seconds(59))
            #expect(first.hasSuffix(" peer 1 leads term 4"))
            #expect(first > before, "\(first) is a minute ago")
            #expect(first < after, "\(first) is a minute ago")
            peers.change {
                $0.leader = 2
                $0.term = 5
                $0.age = .zero
            }
            let second = try #require(try lines(2).last)
            #expect(second.contains(" peer 2 leads term 5"), "\(second)")
            #expect(second > after, "\(second)")
            peers.change {
                $0.leader = 1
                $0.term = 6
            }
            #expect(try lines(3).count == 3)
            #expect(peers.queries(receivedBy: 1).contains(.leaderChanges(after: 1)))
        }
    }

    @Test(
        "on a terminal, raftctl watch shows the state table immediately and prints each leader change"
    )
    func watchOnTerminal() throws {
        try withPeers { peers in
            peers.change { $0.leader = nil }
            let output = CapturedOutput(isTerminal: true)
            let context = try peers.context("watch --timeout 60000", on: output)
            var watch = try ClusterWatch(context)
            let pipe = try SilentPipe()
            func shows(_ text: String) throws -> Bool {
                let end = Instant.now + .seconds(5)
                while !output.text.contains(text), Instant.now < end {
                    try watch.pollAndPrintLeaderChange(interruptedBy: pipe.descriptor)
                }
                return output.text.contains(text)
            }
            #expect(try shows("no peer that answers knows a leader"))
            peers.change {
                $0.leader = 2
                $0.term = 5
            }
            #expect(try shows("Z peer 2 leads term 5"))
            #expect(try shows("peer 2 leads term 5; 3 of 3 peers agree"))
        }
    }

    @Test(
        "a command that finds no leader has the peers check their paths before it advises waiting",
        arguments: ["wait", "leader"])
    func splitNetwork(command: String) throws {
        try withPeers { peers in
            peers.change {
                $0.leader = nil
                $0.onQuery = { state, _, query in
                    guard query == .paths else { return }
                    state.editReport = { report in
                        report.silentMembers = (1...3).map { NodeID($0) }.filter { $0 != report.id }
                    }
                }
            }
            let error = #expect(throws: CommandError.self) {
                try Raftctl.runCommand([command, "--config", peers.path, "--timeout", "2s"])
            }
            #expect(error?.description.contains("too few peers reach each other") == true)
        }
    }

    @Test(
        "if a short --timeout without a unit runs out, the error says that it meant milliseconds",
        arguments: [("5", true), ("5ms", false), ("500", false), ("5 --json", false)])
    func bareTimeout(value: String, isExplained: Bool) throws {
        try withPeers { peers in
            peers.change { $0.silent = [1, 2, 3] }
            let words = "wait --config \(peers.path) --timeout \(value)"
            let error = #expect(throws: CommandError.self) {
                try Raftctl.runCommand(words.split(separator: " ").map(String.init))
            }
            let hint = "(--timeout 5 means 5 milliseconds; for seconds, write 5s)"
            #expect(error?.description.hasSuffix(hint) == isExplained)
            #expect(error?.description.contains("means") == isExplained && error?.status == .no)
        }
    }

    @Test(
        "without --timeout, raftctl transfer keeps waiting while the old leader's service is stopping"
    )
    func longEnd() throws {
        try withPeers { peers in
            peers.change {
                $0.handsOver = false
                $0.command = CommandReport(state: .stopping, timeInState: .seconds(1))
            }
            Thread.detachNewThread {
                // This takes longer than the timeout and its first extension together.
                for _ in 1...30 {
                    Poll.sleep(for: .milliseconds(100))
                    peers.change { $0.command?.timeInState += .milliseconds(100) }
                }
                peers.change {
                    $0.leader = 3
                    $0.term = 5
                }
            }
            #expect(peers.run("transfer").text.hasPrefix("peer 3 leads term 5; peer 1 handed over"))
        }
    }

    @Test("a command given an unknown peer id fails without changing the cluster")
    func unknownPeer() throws {
        try withPeers { peers in
            for line in ["transfer --to 9", "drain 9", "wait --not 9", "leader --here 9"] {
                let outcome = peers.run(line)
                #expect(outcome.error.hasPrefix("there is no peer 9 in"), "\(line)")
            }
            #expect(peers.run("drain two").error.hasPrefix("there is no peer two in "))
            #expect(peers.change { $0.receivedQueries.allSatisfy { $0.1 == .state } })
        }
    }
}
