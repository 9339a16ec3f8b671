import Raft
import RaftClient
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftCommandLine
@testable import RaftControl
@testable import RaftControlKit
@testable import raftctl

@Suite("How raftctl transfer waits for the new leader and reports the result")
struct TransferTests {
    private let file: ClusterConfiguration

    init() throws { file = try cluster(of: 3) }

    private let old = Self.leadership(of: 1, in: 4)

    private static func leadership(of leader: UInt64, in term: UInt64) -> LeaderAndTerm {
        LeaderAndTerm(leader: NodeID(leader), term: Term(term))
    }

    @Test(
        "a leadership transfer counts as successful only if the new leader is the requested peer, if one was named"
    )
    func done() {
        let new = Self.leadership(of: 2, in: 5)
        #expect(new.transferFailureMessage(after: old, target: nil, in: file) == nil)
        #expect(new.transferFailureMessage(after: old, target: NodeID(2), in: file) == nil)
        #expect(
            new.transferFailureMessage(after: old, target: NodeID(3), in: file)
                == "peer 2 leads term 5, and not peer 3; try again with raftctl transfer --to 3")
    }

    @Test("a transfer counts as failed if the old leader is elected again in a later term")
    func again() {
        let new = Self.leadership(of: 1, in: 5)
        for target in [nil, NodeID(1), NodeID(2)] {
            #expect(
                new.transferFailureMessage(after: old, target: target, in: file)
                    == "peer 1 leads term 5 again: the transfer failed; see raftctl state")
        }
    }

    /// Returns the timeout in seconds that a command ends up with while the service goes through
    /// the given phases.
    ///
    /// Each phase takes place on the next machine. After the last phase, the service is never
    /// started again.
    private func secondsWaited(_ phases: [(CommandReport.State, Int)], _ flags: [String] = [])
        throws -> Int64
    {
        guard case .run(let arguments) = try Raftctl.syntax.parse(["wait"] + flags) else {
            throw CommandError("no command")
        }
        let context = try CommandContext(arguments, of: Raftctl.syntax, .standard)
            .withDefaultTimeout(.seconds(60))
        var timeLimit = ExtendableDeadline(context)
        var now = context.deadline - context.timeout
        for (index, (state, seconds)) in phases.enumerated() {
            for second in 1...seconds where now < timeLimit.deadline {
                now = now + .seconds(1)
                let view = try servingView { reports in
                    for peer in reports.indices {
                        reports[peer].leader = reports[index % 3].id
                        reports[peer].role = peer == index % 3 ? .leader : .follower
                    }
                    reports[index % 3].command = .init(state: state, timeInState: .seconds(second))
                }
                timeLimit.extendIfNeeded(for: view, at: now)
            }
        }
        return timeLimit.extendedTimeout.components.seconds
    }

    @Test(
        "raftctl transfer extends its default timeout by the time that the service takes to stop and to start once"
    )
    func extendedTimeout() throws {
        #expect(try secondsWaited([(.running, 5)]) == 60)
        #expect(try secondsWaited([(.stopping, 70), (.starting, 80)]) == 210)
        #expect(try secondsWaited([(.starting, 70)], ["--timeout", "5s"]) == 5)
        #expect(try secondsWaited(Array(repeating: (.starting, 70), count: 3)) == 130)
        let failing: [(CommandReport.State, Int)] = [
            (.starting, 4), (.failingCheck, 30), (.starting, 4), (.failingCheck, 20),
            (.starting, 5),
        ]
        #expect(try secondsWaited(failing) == 67)
    }

    @Test(
        "if a peer refuses a request because it came from another machine, the error says where to run the command"
    )
    func refusalMessages() {
        func words(_ reason: String?, _ code: ControlReply.RefusalCode? = nil) -> String {
            ControlReply(isAccepted: false, leader: nil, term: Term(4), reason: reason, code: code)
                .refusalMessage(peerHost: "10.0.1.12")
        }
        #expect(
            words("not from there", .notLocal)
                == "not from there; run this on 10.0.1.12, its machine")
        #expect(words("it leads already") == "it leads already")
        #expect(words(nil) == "it gives no reason")
    }

    @Test("the help of transfer names the command that tests the service on a machine")
    func transferHelp() {
        #expect(Command.transfer.syntax.explanation.contains("use raftctl rehearse MACHINE"))
    }
}
