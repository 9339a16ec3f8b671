import Raft
import RaftClient
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews

@Suite("The health verdict after a guard process was killed")
struct LostGuardVerdictTests {
    private let advice =
        "find out what killed raftd-guard there (journalctl -k shows whether memory ran out)"

    private func texts(_ view: ClusterView) -> [String] {
        view.verdict.findings.map(view.verdict.text(of:))
    }

    private func killed(hasLostGuard: Bool = true, secondsAgo: Int = 60) -> CommandReport {
        var command = CommandReport(
            state: .backingOff, timeInState: .seconds(secondsAgo), exits: 1, lastStatus: 137)
        command.hasLostGuard = hasLostGuard
        return command
    }

    @Test("a leader that waits to restart the service names the guard, and not --on-exit")
    func backingOff() throws {
        let view = try servingView {
            $0[0].command = killed()
            $0[1].command?.passOverReason = .restartPolicy
        }
        #expect(
            texts(view) == [
                "the service on peer 1 ended because raftd's guard process was killed: \(advice); "
                    + "if it goes on, move the service with raftctl transfer"
            ])
    }

    @Test("a leader whose guard keeps dying fails the check, even while the service runs")
    func repeatedly() throws {
        let view = try servingView {
            $0[0].command = killed()
            $0[0].command?.state = .running
            $0[0].command?.failures = 3
        }
        #expect(!view.verdict.passesCheck)
        #expect(
            texts(view)[0].hasPrefix(
                "the service on peer 1 ended because raftd's guard process was killed "
                    + "(3 failures in a row): \(advice)"))
    }

    @Test("a guard that was killed earlier does not explain a failing health check")
    func newerProblem() throws {
        let view = try servingView {
            $0[0].command = killed()
            $0[0].command?.state = .failingCheck
        }
        #expect(
            texts(view) == ["the service on peer 1 fails its check: see the log of raftd there"])
    }

    @Test("a follower that has lost its guard gets other advice than one whose service has failed")
    func followers() throws {
        let view = try servingView {
            $0[1].command = killed(hasLostGuard: false)
            $0[2].command = killed()
        }
        #expect(
            texts(view) == [
                "peer 2 has not run the service since it failed there (exited with status 137): "
                    + "see the log of raftd there, fix the error, and then test the fix with raftctl rehearse 2",
                "peer 3 has not run the service since raftd's guard process was killed there: "
                    + "\(advice), and then run raftctl rehearse 3",
            ])
    }

    @Test("if every follower has just lost its guard, the check fails and names the guard")
    func noSuccessor() throws {
        let view = try servingView(of: 2) { $0[1].command = killed(secondsAgo: 1) }
        #expect(!view.verdict.passesCheck)
        #expect(
            texts(view).contains(
                "no other peer can start the service, because raftd's guard process was killed on "
                    + "peer 2: \(advice), and then run raftctl rehearse 2"))
    }
}
