import Raft
import RaftClient
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews

@Suite("The health verdict for a spare that only looks ready")
struct SpareVerdictTests {
    private func causes(_ view: ClusterView) -> [String] {
        view.verdict.findings.map { view.verdict.sentence(for: $0).cause }
    }

    private func unable(_ reason: String) -> CommandReport {
        CommandReport(state: .cannotStart, timeInState: .zero, reason: reason)
    }

    @Test("if no successor can start the service, the check fails and says what each one lacks")
    func noSuccessor() throws {
        let view = try servingView {
            $0[1].command = unable("no directory")
            $0[2].command = unable("no user")
        }
        #expect(!view.verdict.passesCheck)
        #expect(
            causes(view) == [
                "no other peer can start the service (on peer 2: no directory; on peer 3: no user)"
            ])
    }

    @Test("a different service, a doubt and a failed hook are warnings that hold up nothing")
    func warnings() throws {
        let view = try servingView {
            $0[0].serviceDigest = "new"
            $0[2].serviceDigest = "old"
            $0[0].hasFailedHook = true
            for index in 1...2 { $0[index].command?.startDoubt = "no user" }
        }
        #expect(
            causes(view) == [
                "peer 3 has different options for the service than peer 1",
                "peers 2 and 3 may be unable to start the service (no user)",
                "the command of --on-change has failed on peer 1",
            ])
        #expect(view.verdict.passesCheck && view.verdict.isReady)
        #expect(view.drainBlocker(for: [NodeID(1)]) == nil)
    }

    @Test("a witness needs nothing of the service")
    func witness() throws {
        let view = try servingView {
            $0[0].serviceDigest = "new"
            $0[2].serviceDigest = "old"
            $0[2].priority = 0
            $0[2].command = unable("no user")
            $0[2].command?.startDoubt = "no directory"
        }
        #expect(view.codes == [])
    }

    /// Returns the report of a follower on which the service failed a minute ago.
    private func failed(inTrial: Bool) -> CommandReport {
        var command = CommandReport(
            state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)
        var health = command.health
        health.hasFailedTrial = inTrial
        command.reportedHealth = health
        return command
    }

    @Test(
        "if each spare has failed its trial or is unable, the check fails, but a fix can be rolled out",
        arguments: [false, true])
    func failedTrials(isOneUnable: Bool) throws {
        let view = try servingView {
            $0[1].command = failed(inTrial: true)
            $0[2].command = isOneUnable ? unable("no user") : failed(inTrial: true)
        }
        #expect(!view.verdict.passesCheck)
        #expect(causes(view)[0].hasPrefix("no other machine can take over, because "))
        #expect(view.verdict.isReady)
        #expect(view.drainBlocker(for: [NodeID(1)]) == nil)
    }

    @Test("a witness or a drained follower does not make up for a spare that has failed its trial")
    func onlySpare() throws {
        let changes: [(inout StateReport) -> Void] = [{ $0.priority = 0 }, { $0.isDrained = true }]
        for change in changes {
            let view = try servingView {
                $0[1].command = failed(inTrial: true)
                change(&$0[2])
            }
            #expect(!view.verdict.passesCheck)
        }
    }

    @Test("a failed trial is only a warning while another spare may work, or in a cluster of two")
    func otherFailures() throws {
        let idle = CommandReport(state: .idle, timeInState: .zero)
        for other in [idle, failed(inTrial: false)] {
            let view = try servingView {
                $0[1].command = failed(inTrial: true)
                $0[2].command = other
            }
            #expect(view.verdict.severity == .warning)
        }
        #expect(
            try servingView(of: 2) { $0[1].command = failed(inTrial: true) }.verdict.severity
                == .warning)
    }
}
