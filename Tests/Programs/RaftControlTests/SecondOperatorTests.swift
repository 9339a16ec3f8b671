import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

@Suite("raftctl drain and rehearse yield to a second operator")
struct SecondOperatorTests {
    private static let yields = "peer 2 has been paused, so the command stops and undoes nothing"

    /// Runs a test in which peer 1 runs the service, and `react` acts before every reply.
    private func withService(
        react: @escaping @Sendable (inout FakePeers.State) -> Void,
        _ body: (FakePeers) throws -> Void
    ) throws {
        var state = FakePeers.State()
        state.command = CommandReport(state: .running, timeInState: .seconds(60))
        state.standby = CommandReport(state: .idle, timeInState: .seconds(60))
        state.onQuery = { state, _, _ in react(&state) }
        try withFakePeers(state, body)
    }

    private func lastLine(of line: String, _ peers: FakePeers) -> String {
        peers.transcript("\(line) --timeout 20s").lastLine
    }

    @Test(
        "after a pause, drain says whether the machine is still drained, and changes nothing",
        arguments: ["drain 1", "drain 1 --to 2", "drain 1 --to 2 --json"], [false, true])
    func pauseWhileMonitoring(line: String, isLifted: Bool) throws {
        try withService {
            guard $0.isBeingMonitored else { return }
            if isLifted { $0.drained = [] }
            $0.paused = 2
        } _: { peers in
            let drain =
                isLifted
                ? "somebody has lifted the drain of peer 1"
                : "peer 1 is still drained; to lift that after the work on peer 2, run: "
                    + "raftctl undrain 1 --config demo.json"
            verify(
                lastLine(of: "\(line) --monitor 5s", peers), is: "exit 1: \(Self.yields); \(drain)")
            #expect(!peers.requests.contains("1: undrain"))
            #expect(peers.change { $0.leader } == 2)
        }
    }

    @Test("after a pause during the trial, drain --to drains nothing")
    func pauseDuringTrial() throws {
        try withService {
            if $0.leader == 2 { $0.paused = 2 }
        } _: { peers in
            verify(
                lastLine(of: "drain 1 --to 2", peers),
                is: "exit 1: \(Self.yields); peer 1 is not drained")
            #expect(peers.change { $0.drained } == [])
        }
    }

    @Test("after a pause during the undo, the service stays, and drain says what it has undone")
    func pauseDuringUndo() throws {
        try withService {
            $0.drained.insert(3)
            $0.commandOn[2] = CommandReport(
                state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 1)
            if $0.count(of: .undrain, at: 1) > 0, $0.leader == 2 { $0.paused = 2 }
        } _: { peers in
            verify(
                lastLine(of: "drain 1", peers),
                is: """
                    exit 1: the service on peer 2 exited with status 1; then peer 2 was paused, \
                    so the command undoes nothing more; the drain of peer 1 was already undone
                    """)
            #expect(peers.requests == ["1: drain", "1: undrain"])
        }
    }

    @Test("a drain that somebody has lifted is no success")
    func liftedDrain() throws {
        try withService {
            if $0.isBeingMonitored { $0.drained = [] }
        } _: { peers in
            verify(
                lastLine(of: "drain 1 --monitor 2s", peers),
                is: """
                    exit 1: somebody has lifted the drain of peer 1; see raftctl state \
                    --config demo.json
                    """)
        }
    }

    @Test("a pause from before the command does not keep the service from moving")
    func earlierPause() throws {
        try withService { _ in
        } _: { peers in
            peers.change { $0.paused = 1 }
            verify(lastLine(of: "drain 1", peers), is: "peer 1 is drained; peer 2 leads term 5")
        }
    }

    @Test("a rehearsal ends on the machine that is paused", arguments: ["", " --json"])
    func rehearsal(option: String) throws {
        try withService {
            if $0.leader == 2 { $0.paused = 2 }
        } _: { peers in
            let transcript = peers.transcript("rehearse --yes --timeout 20s\(option)")
            verify(
                transcript.lastLine,
                is: """
                    exit 1: peer 2 has been paused, so the rehearsal stops; to move the service \
                    back after the work there, run: raftctl transfer --to 1 --config demo.json
                    """)
            let row =
                option.isEmpty
                ? "no     peer 2 has been paused"
                : #"{"id":2,"works":false,"reason":"peer 2 has been paused"}"#
            #expect(transcript.contains(row))
            #expect(transcript.contains("it was not tried"))
            #expect(peers.change { $0.leader } == 2)
        }
    }

    @Test("a rehearsal notices a pause that begins between two of its moves")
    func pauseBetweenMoves() throws {
        try withService {
            // The first view after the transfer proves the service, and so ends the move.
            if $0.leader == 2, $0.statesSinceLastRequest(at: 2) > 1 { $0.paused = 2 }
        } _: { peers in
            #expect(
                lastLine(of: "rehearse --yes", peers).hasPrefix("exit 1: peer 2 has been paused"))
            #expect(peers.change { $0.leader } == 2)
        }
    }
}

extension FakePeers.State {
    /// Whether peer 1 has been drained, and the command has begun to watch peer 2.
    fileprivate var isBeingMonitored: Bool {
        count(of: .drain, at: 1) > 0 && count(of: .stay(on: NodeID(2)), at: 2) > 0
    }

    /// How often a peer has been asked for its state since the last control request to any peer.
    fileprivate func statesSinceLastRequest(at peer: UInt64) -> Int {
        receivedQueries.reversed().prefix { !$0.query.isPrivileged }.count { $0.peer == peer }
    }
}
