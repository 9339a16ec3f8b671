import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit

@Suite("raftctl rehearse runs the service on each machine, and brings it back")
struct RehearseTests {
    private static let missing = CommandReport(
        state: .cannotStart, timeInState: .zero, reason: "no file")
    private static let crashed = CommandReport(
        state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 3)

    private func withService(_ body: (FakePeers) throws -> Void) throws {
        var state = FakePeers.State()
        state.command = CommandReport(state: .running, timeInState: .seconds(60))
        state.standby = CommandReport(state: .idle, timeInState: .seconds(60))
        let peers = try FakePeers(state)
        defer { peers.stop() }
        try body(peers)
    }

    private func changes(_ peers: FakePeers) -> [Query] {
        peers.change { $0.receivedQueries.map(\.query).filter(\.isPrivileged) }
    }

    private func transfers(_ ids: UInt64...) -> [Query] { ids.map { .transfer(to: NodeID($0)) } }

    @Test("it visits every follower that is not drained, and returns")
    func success() throws {
        try withService { peers in
            peers.change { $0.drained = [2] }
            let outcome = peers.run("rehearse --yes --json --timeout 20s")
            #expect(outcome.status == .done, "\(outcome.error)")
            #expect(outcome.text.contains(#"{"id":3,"works":true,"milliseconds":"#))
            #expect(changes(peers) == transfers(3, 1))
        }
    }

    @Test("after a failure, the service returns to a working machine before the next trial")
    func failure() throws {
        try withService { peers in
            peers.change { $0.commandOn[2] = Self.crashed }
            let outcome = peers.run("rehearse --yes --timeout 20s")
            #expect(
                outcome.error == "the rehearsal has failed on peer 2; the service is back on peer 1"
            )
            #expect(outcome.text.contains("no     the service on peer 2 exited with status 3"))
            #expect(changes(peers) == transfers(2, 1, 3, 1))
        }
    }

    @Test(
        "neither rehearse nor a plain transfer stops the service for machines that lack the program"
    )
    func unableFollowers() throws {
        try withService { peers in
            peers.change { $0.standby = Self.missing }
            #expect(peers.run("rehearse --yes --timeout 20s").text.contains("(no file)"))
            #expect(
                peers.run("transfer --timeout 20s").error.hasPrefix("the service was not moved"))
            #expect(changes(peers) == [])
            #expect(peers.run("transfer --to 2 --timeout 20s").status == .done)
        }
    }

    @Test("nothing moves without consent, or if the service does not work")
    func refusals() throws {
        try withService { peers in
            #expect(peers.run("rehearse").status == .usage)
            let output = CapturedOutput()
            var context = try peers.context("rehearse", on: output)
            context.console.readAnswer = { "" }
            #expect(throws: CommandError.self) { try Command.rehearse.run(context) }
            #expect(output.errorText.contains("real clients reach each machine's data"))
            peers.change { $0.command = Self.crashed }
            #expect(peers.run("rehearse --yes").error.hasPrefix("nothing was rehearsed"))
            #expect(changes(peers) == [])
        }
    }

    @Test("it asks first, and visits only the named machines")
    func consent() throws {
        try withFakePeers { peers in
            for answer in ["Y\n", " yes"] {
                let output = CapturedOutput()
                var context = try peers.context("rehearse 3 3 --timeout 20s", on: output)
                context.console.readAnswer = { answer }
                #expect(try Command.rehearse.run(context) == .done)
                verify(
                    String(output.errorText.prefix { $0 != "\n" }),
                    is: "This moves the leadership to peer 3, and back to peer 1.")
                verify(output.text.withoutDurations.lastLine, is: "peer 3   yes    moved in T")
            }
        }
    }

    @Test("it refuses a witness, a paused leader, and a cluster without a successor")
    func impossible() throws {
        try withService { peers in
            let file = String(
                decoding: try FileUtilities.read(peers.path, atMost: 999), as: UTF8.self)
            try FileUtilities.write(
                file.replacing(#""id": 3,"#, with: #""id": 3, "priority": 0,"#), to: peers.path)
            verify(
                peers.run("rehearse 3 --yes").error,
                is: """
                    nothing was rehearsed, because peer 3 is a witness, which never runs the \
                    service
                    """)
            peers.change { $0.drained = [2] }
            verify(
                peers.run("rehearse --yes").error,
                is: "nothing was rehearsed, because no other machine may take over")
            peers.change { $0.editReport = { $0.isPaused = $0.isLeader } }
            verify(
                peers.run("rehearse --yes").error,
                is: """
                    nothing was rehearsed, because peer 1 is paused: when the work is done, run \
                    raftctl resume --config \(peers.path) there
                    """)
        }
    }

    @Test("it says how to go on if the service cannot return")
    func noWayBack() throws {
        try withService { peers in
            peers.change {
                $0.drained = [3]
                $0.onQuery = { state, _, _ in if state.leader == 2 { state.drained = [1, 3] } }
            }
            let lines = peers.transcript("rehearse --yes --json --timeout 20s").split(
                separator: "\n")
            verify(
                lines.last.map(String.init),
                is: """
                    exit 1: the service is not back on peer 1, because peer 1 is drained: when \
                    the work there is done, run raftctl undrain 1 --config demo.json; to move the service back, run: \
                    raftctl transfer --to 1 --config demo.json
                    """)
            verify(
                peers.run("rehearse 3 --yes --json --timeout 20s").text,
                is: """
                    [
                      {"id":3,"works":false,"reason":"peer 3 is drained: when the work there is \
                    done, run raftctl undrain 3 --config \(peers.path)"}
                    ]

                    """)
        }
    }
}
