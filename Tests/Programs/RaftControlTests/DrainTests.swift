import Raft
import RaftClient
import RaftCommandLine
import RaftPOSIX
import RaftWire
import Testing

@testable import RaftControl
@testable import RaftVerdict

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
            let drain = Drain([NodeID(1)], context, try context.makeClient())
            return try all ? drain.vacateMachine() : drain.handOver()
        } catch {
            return "error: \(error)"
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
            #expect(outcome.error.hasSuffix(" transfer --to 1"))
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
}
