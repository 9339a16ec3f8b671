import Raft
import RaftClient
import RaftCommandLine
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("How raftctl state reports the service")
struct ServiceViewTests {
    @Test(
        "if the service is not running on the leader, the health verdict says that it is down and gives the reason"
    )
    func service() throws {
        let cases = [
            (
                CommandReport(
                    state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 3,
                    timeUntilRestart: .milliseconds(90)),
                "; the service on peer 1 exited with status 3"
            ),
            (
                CommandReport(state: .cannotStart, timeInState: .zero, reason: "not found"),
                "; the service on peer 1 cannot start: not found"
            ),
            (
                CommandReport(state: .failingCheck, processID: 8, timeInState: .zero),
                "; the service on peer 1 fails its check"
            ),
            (
                CommandReport(state: .starting, timeInState: .zero),
                "; the service does not run on peer 1 at present"
            ),
            (CommandReport(state: .running, processID: 8, timeInState: .zero), ""),
        ]
        for (report, words) in cases {
            let view = try changedView {
                $0[0].command = report
                $0[0].holdsLease = true
            }
            let summary =
                words.isEmpty
                ? "demo runs on peer 1; 3 of 3 peers agree; the cluster can lose 1 more peer"
                : "demo is down; peer 1 leads term 4; 3 of 3 peers agree"
            #expect(view.verdict.summary == summary)
            #expect(view.verdict.summaryWithCause == summary + words)
            #expect(view.verdict.passesCheck == words.isEmpty)
            #expect(view.agreement.agreedLeader != nil, "also where the service does not run")
            let end = try #require(view.tableLines(TextPainter(isOn: true)).last)
            let colour: Colour =
                words.isEmpty ? .good : .bad
            #expect(end == TextPainter(isOn: true)(view.verdict.summary, colour))
        }
    }

    @Test("a service that keeps failing is reported as unstable even while it is running again")
    func keepsFailing() throws {
        var command = CommandReport(
            state: .running, timeInState: .seconds(2), exits: 9, lastStatus: 1)
        command.failures = 4
        let view = try changedView { $0[0].command = command }
        let words = "keeps failing with status 1, 4 times in a row"
        #expect(view.tableLines(TextPainter(isOn: false))[1].hasSuffix("  failing"))
        #expect(view.verdict.summary.hasPrefix("demo is unstable on peer 1; "))
        #expect(view.verdict.summaryWithCause.hasSuffix("; the service on peer 1 \(words)"))
        #expect(view.verdict.colour == .bad)
        #expect(view.json.contains(#""failures":4"#))
    }

    @Test(
        "a failed cleanup command is a fault that appears in the health verdict and in the JSON output"
    )
    func failedCleanup() throws {
        var command = CommandReport(state: .idle, timeInState: .zero)
        command.cleanupFailure = "took too long"
        let view = try changedView { $0[1].command = command }
        #expect(view.tableLines(TextPainter(isOn: false))[2].hasSuffix("  idle"))
        #expect(
            view.verdict.summaryWithCause.hasSuffix(
                "; the cleanup on peer 2 took too long, and is being retried"))
        #expect(view.json.contains(#""cleanup":"took too long""#))
        #expect(view.verdict.severity == .fault)
    }

    @Test("the health verdict names the followers that cannot start the service")
    func serviceElsewhere() throws {
        let view = try changedView { reports in
            for index in 1...2 {
                reports[index].command = CommandReport(
                    state: .cannotStart, timeInState: .zero, reason: "not found")
            }
        }
        #expect(
            view.verdict.description.hasSuffix(
                "; no other peer can start the service (on peers 2 and 3: not found): "
                    + "fix that there; if this finding stays, test the fix with raftctl transfer --to 2"
            ))
        #expect(view.verdict.colour == .doubtful)
    }

    @Test("the state of each peer's service appears in a COMMAND column and in a JSON object")
    func command() throws {
        let view = try changedView { reports in
            reports[0].command = CommandReport(
                state: .running, processID: 812, timeInState: .seconds(3))
            reports[1].command = CommandReport(state: .idle, timeInState: .seconds(9))
            reports[2].command = CommandReport(
                state: .cannotStart, timeInState: .zero, reason: "not found")
        }
        let lines = view.tableLines(TextPainter(isOn: false))
        #expect(lines[0].hasSuffix("  COMMAND"))
        #expect(lines[1].hasSuffix("  running for 3.0 s"))
        #expect(lines[2].hasSuffix("  idle"))
        #expect(lines[3].hasSuffix("  cannot start"))
        #expect(lines[5].hasPrefix("! peer 3 cannot start the service (not found)"))
        #expect(
            view.json.contains(
                #""command":{"state":"running","pid":812,"since":3000,"exits":0,"lastStatus":null,"#
                    + #""nextTry":null,"reason":null}"#))
    }

    @Test(
        "a service process that cannot be killed is reported as a failure, together with the reason"
    )
    func survivor() throws {
        let words = "process 815 cannot be ended: it has other rights than raftd"
        for state in [CommandReport.State.idle, .stopping] {
            let view = try changedView { reports in
                reports[0].command = CommandReport(state: state, timeInState: .zero, reason: words)
            }
            let lines = view.tableLines(TextPainter(isOn: false))
            #expect(lines[1].hasSuffix("  failing"))
            #expect(
                view.verdict.summaryWithCause.hasSuffix(
                    "; the service on peer 1 does not run, because \(words)"))
            #expect(view.verdict.colour == .bad)
        }
    }

    @Test("the state table shows when a failed service will be retried, and how its last run ended")
    func nextTry() throws {
        let view = try changedView { reports in
            reports[0].command = CommandReport(
                state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 3,
                timeUntilRestart: .milliseconds(90))
            reports[1].command = CommandReport(
                state: .backingOff, timeInState: .zero, exits: 7, lastStatus: 137,
                timeUntilRestart: .milliseconds(6_400))
            reports[2].command = CommandReport(
                state: .cannotStart, timeInState: .zero, timeUntilRestart: .seconds(10),
                reason: "not found")
        }
        let lines = view.tableLines(TextPainter(isOn: false))
        #expect(lines[1].hasSuffix("  next try in 90 ms"))
        #expect(lines[2].hasSuffix("  exited 7 times (status 137), next try in 6.4 s"))
        #expect(lines[3].hasSuffix("  cannot start: not found, next try in 10.0 s"))
        #expect(view.json.contains(#""lastStatus":137,"nextTry":6400,"reason":null}"#))
    }

    @Test("the state table shows no retry time for a service that exited on a former leader")
    func noNextTry() throws {
        let view = try changedView { reports in
            reports[1].command = CommandReport(
                state: .backingOff, timeInState: .zero, exits: 1, lastStatus: 3)
        }
        #expect(view.tableLines(TextPainter(isOn: false))[2].hasSuffix("  exited with status 3"))
    }
}
