import Glibc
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

@Suite("raftctl drain moves the service, or undoes the drain if the service fails elsewhere")
struct DrainTests {
    private static let idle = CommandReport(state: .idle, timeInState: .seconds(60))
    private static let running = CommandReport(state: .running, timeInState: .seconds(60))
    private static let starting = CommandReport(state: .starting, timeInState: .zero)
    private static let broken = CommandReport(
        state: .cannotStart, timeInState: .zero, reason: "no file")

    private static func exited(_ count: UInt64) -> CommandReport {
        CommandReport(state: .backingOff, timeInState: .zero, exits: count, lastStatus: 1)
    }

    /// Runs a test in which peer 1 runs the service and peer 2 is its only possible successor.
    ///
    /// Once peer 2 leads, it reports `command` as the state of its service.
    private func withPeers(successor command: CommandReport, _ body: (FakePeers) throws -> Void)
        throws
    {
        var state = FakePeers.State()
        state.drained = [3]
        state.command = Self.running
        state.commandOn[2] = command
        state.standby = Self.idle
        let peers = try FakePeers(state)
        defer { peers.stop() }
        try body(peers)
    }

    private func drain(_ peers: FakePeers, all: Bool, timeout: String = "20s") -> String {
        do {
            let context = try peers.context("drain 1 --timeout \(timeout)", on: CapturedOutput())
            let drain = try Drain([NodeID(1)], context, try context.makeClient())
            return try all ? drain.vacateMachine() : drain.handOver(to: nil)
        } catch {
            return "error: \(error)".replacing(peers.path, with: "demo.json")
        }
    }

    @Test("a drain is undone if the service fails on all other machines", arguments: [false, true])
    func undo(all: Bool) throws {
        try withPeers(successor: Self.exited(1)) { peers in
            let text = drain(peers, all: all)
            #expect(text.hasPrefix("error: the service does not work on another machine: "))
            #expect(text.hasSuffix("peer 1 was undone, and the service runs on peer 1"))
            #expect(peers.change { $0.drained } == [3])
            #expect(peers.change { $0.leader } == 1)
        }
    }

    @Test(
        "a failed drain does not undrain a peer that was already drained beforehand"
    )
    func earlierDrain() throws {
        try withPeers(successor: Self.exited(1)) { peers in
            peers.change { $0.drained = [1, 3] }
            let outcome = peers.run("drain 1 --timeout 20s")
            #expect(outcome.status == .no)
            #expect(outcome.error.hasPrefix("peer 1 is drained, but the service on peer 2 exited"))
            #expect(outcome.error.hasSuffix(" transfer --to 1 --config \(peers.path)"))
            #expect(peers.change { $0.drained } == [1, 3])
        }
    }

    @Test(
        "if no follower can start the service, draining the leader is refused but draining a follower is allowed"
    )
    func noSuccessor() throws {
        try withPeers(successor: Self.broken) { peers in
            peers.change { $0.standby = Self.broken }
            let outcome = peers.run("drain 1 --timeout 20s")
            #expect(outcome.status == .no)
            #expect(outcome.error.hasPrefix("nothing was drained, because no other peer can start"))
            #expect(peers.run("drain 2 --timeout 20s").status == .done)
            #expect(peers.change { $0.drained } == [2, 3])
        }
    }

    @Test(
        "a peer stays drained if the service is merely slow to start on the new leader",
        arguments: [false, true])
    func slowStart(all: Bool) throws {
        try withPeers(successor: Self.starting) { peers in
            let text = drain(peers, all: all, timeout: "1s")
            let expected = all ? "error: peer 1 is drained, but" : "the service is still starting"
            #expect(text.contains(expected))
            #expect(peers.change { $0.drained } == [1, 3])
        }
    }

    @Test(
        "a drain warns if the cluster has no majority without the machine",
        arguments: [false, true])
    func majorityWarning(isOneDown: Bool) throws {
        try withPeers(successor: Self.running) { peers in
            peers.change { $0.silent = isOneDown ? [3] : [] }
            let output = CapturedOutput()
            let status = try Command.drain.run(peers.context("drain 2 --timeout 20s", on: output))
            #expect(status == .done)
            let warning = "no majority without peer 2, because peer 3 is down"
            #expect(output.errorText.contains(warning) == isOneDown)
        }
    }

    @Test(
        "a drain succeeds, but warns of another machine that is drained at the same time",
        arguments: [false, true], [false, true])
    func secondDrain(all: Bool, isOtherDrained: Bool) throws {
        try withPeers(successor: Self.running) { peers in
            peers.change {
                $0.drained = []
                $0.onQuery = { state, _, query in
                    if query == .drain, isOtherDrained { state.drained = [2, 3] }
                }
            }
            let output = CapturedOutput()
            let context = try peers.context("drain 2 --timeout 20s", on: output)
            if all {
                _ = try Drain([NodeID(2)], context, context.makeClient()).vacateMachine()
            } else {
                #expect(try Command.drain.run(context) == .done)
            }
            let warning = """
                raftctl: \(all ? "demo: " : "")warning: peer 3 is already drained, and the cluster \
                has no majority without peers 2 and 3; stop or reboot only one machine at a time

                """
            #expect(output.errorText == (isOtherDrained ? warning : ""))
        }
    }

    @Test("draining a follower takes one request, and does not depend on the leader's service")
    func follower() throws {
        try withPeers(successor: Self.running) { peers in
            peers.change {
                $0.drained = []
                $0.command = Self.exited(1)
            }
            verify(
                peers.transcript("drain 2 --timeout 2s"),
                is: "peer 2 is drained; peer 1 leads term 4")
            verify(peers.requests, are: "2: drain")
        }
    }

    @Test("a follower that is elected just before its drain arrives is treated as the leader")
    func lateElection() throws {
        try withPeers(successor: Self.exited(1)) { peers in
            peers.change {
                $0.leader = 3
                $0.onQuery = { state, _, query in
                    guard query == .drain else { return }
                    // The first request finds peer 1 elected, and the second one makes it hand over.
                    state.leader = 1
                    state.handsOver = state.count(of: .drain, at: 1) > 1
                }
            }
            verify(
                peers.run("drain 1 --timeout 20s").error,
                is: """
                    the service does not work on another machine: the service on peer 2 exited \
                    with status 1; the drain of peer 1 was undone, and the service runs on peer 1
                    """)
            #expect(peers.change { $0.drained } == [3])
        }
    }

    @Test("without --timeout, a drain watches a slow start until it fails")
    func slowFailure() throws {
        try withPeers(successor: Self.starting) { peers in
            peers.change {
                $0.onQuery = { state, _, _ in
                    // The drain polls every 100 ms, so this is later than a --timeout would allow.
                    if state.count(of: .state, at: 2) > 35 { state.commandOn[2] = Self.exited(1) }
                }
            }
            verify(
                peers.run("drain 1").error,
                is: """
                    the service does not work on another machine: the service on peer 2 exited \
                    with status 1; the drain of peer 1 was undone, and the service runs on peer 1
                    """)
        }
    }

    @Test("a drain that cannot begin says why")
    func refusals() throws {
        try withPeers(successor: Self.running) { peers in
            peers.change { $0.refusal = "its disk is full" }
            verify(peers.run("drain 1 --timeout 20s").error, is: "peer 1 refuses: its disk is full")
            peers.change {
                $0.refusal = nil
                $0.drained = [1, 3]
                $0.standby = Self.broken
            }
            verify(
                peers.run("drain 1 --timeout 20s").error,
                is: """
                    peer 1 is still drained, and the service was not moved, because no other peer \
                    can start the service (on peer 2: no file): fix that there; if this finding \
                    stays, test the fix with raftctl transfer --to 2 --config \(peers.path)
                    """)
            peers.change { $0.silent = [1] }
            verify(
                drain(peers, all: false, timeout: "100"),
                is: """
                    error: the service was not moved, because there is no answer from peer 1
                    """)
        }
    }

    @Test(
        "drain --all succeeds only if the machine may be stopped afterwards",
        arguments: [false, true])
    func vacating(losesThirdPeer: Bool) throws {
        try withPeers(successor: Self.running) { peers in
            peers.change {
                $0.onQuery = { state, _, query in
                    if query == .drain, losesThirdPeer { state.fullDisks = [3] }
                }
            }
            let text = drain(peers, all: true, timeout: "1s")
            if losesThirdPeer {
                verify(
                    text,
                    is: """
                        error: peer 1 is drained, but the cluster has no majority without this \
                        machine (peer 3: its disk takes no writes)
                        """)
            } else {
                verify(text, is: "peer 1 is drained; peer 2 leads term 5")
            }
        }
    }

    @Test("a drain that runs out of time while the service is stopping says so")
    func stillStopping() throws {
        try withPeers(successor: Self.running) { peers in
            peers.change {
                $0.handsOver = false
                $0.onQuery = { state, _, query in
                    if query == .drain { state.command?.state = .stopping }
                }
            }
            verify(
                drain(peers, all: false, timeout: "1s"),
                is: """
                    error: peer 1 is drained, but the service is still stopping there; it moves \
                    afterwards, and nothing brings it back if it fails: see raftctl state --config demo.json
                    """)
        }
    }

    @Test("SIGTERM lifts an unfinished drain and ends a rehearsal, and SIGHUP does neither")
    func interruption() async {
        await #expect(processExitsWith: .success) {
            try DrainTests().withPeers(successor: DrainTests.starting) { peers in
                peers.change {
                    $0.onQuery = { state, _, query in
                        if query == .drain { kill(getpid(), SIGHUP) }
                        if state.leader == 2 { kill(getpid(), SIGTERM) }
                    }
                }
                func error(of line: String, _ command: Command) -> String {
                    do {
                        var context = try peers.context(line, on: CapturedOutput())
                        context.console.signals = TerminationSignals()
                        return "\(try command.run(context))"
                    } catch {
                        return "\(error)".replacing(peers.path, with: "demo.json")
                    }
                }
                verify(
                    error(of: "drain 1 --timeout 20s", .drain),
                    is: """
                        the command was interrupted; the drain of peer 1 was undone; to move the \
                        service back, run: raftctl transfer --to 1 --config demo.json
                        """)
                #expect(peers.change { $0.drained } == [3])
                peers.change { $0.leader = 1 }
                verify(
                    error(of: "drain 1 --timeout 20s", .drain),
                    is: "nothing was drained, because the command was interrupted")
                verify(
                    error(of: "rehearse --yes --timeout 20s", .rehearse),
                    is: "nothing was rehearsed, because the command was interrupted")
            }
        }
    }

    @Test(
        "drain changes nothing if --to would try nothing, or an option is wrong",
        arguments: [
            ("2 --to 3", 1, "peer 2 is not the leader"), ("1 --to 1", 1, "names peer 1 itself"),
            ("1 --to 3", 1, "peer 3 is drained"), ("1 --to 9", 64, "there is no peer 9"),
            ("1 --monitor 30", 64, "a time with a unit"),
            ("2 --monitor soon", 64, "a time with a unit"),
        ])
    func refusals(options: String, status: Int32, reason: String) throws {
        try withPeers(successor: Self.running) { peers in
            let outcome = peers.run("drain \(options) --timeout 20s")
            #expect(outcome.status.rawValue == status)
            #expect(outcome.error.contains(reason))
            #expect(peers.requests == [])
        }
    }

    @Test("drain --to says that the old leader is not drained after a failed trial")
    func failedTrial() throws {
        try withPeers(successor: Self.exited(1)) { peers in
            #expect(
                peers.run("drain 1 --to 2 --timeout 20s").error
                    == "the service on peer 2 exited with status 1; peer 1 is not drained, and the service runs on peer 1"
            )
            #expect(peers.change { $0.drained } == [3])
        }
    }
}
