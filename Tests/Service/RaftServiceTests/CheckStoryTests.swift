import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite struct CheckStoryTests {
    @Test(
        "in each setup, the fitness, report, metrics and history follow the health check",
        arguments: CheckStory.all)
    func consequences(of story: CheckStory) {
        #expect(story.play() == story.expected)
    }
}

/// What happens to the leader of term 5 and its health check, and what an operator sees of it.
///
/// A line of the transcript names an event, and events are a second apart. The indented lines below
/// it show what has changed by the end of that second.
struct CheckStory: Sendable, CustomTestStringConvertible {
    enum Setup: Sendable {
        /// These two have `--check-on all`.
        case address, addressAsRoot
        case addressCheckedOnLeader, unit, command
    }

    enum Event: String {
        case start, pass, pause, resume, transfer, wait
        case firstFailure = "failure 1"
        case secondFailure = "failure 2"
        case thirdFailure = "failure 3, a timeout"
        case uncountedFailure = "failure that does not count"
        case unitIsInactive = "the unit is inactive"
        case stoppedByCheck = "stopped by the check"
        case guardIsReplaced = "the guard is replaced"
        case follow = "peer 2 leads"
    }

    let testDescription: String
    let setup: Setup
    let expected: String

    init(_ setup: Setup, _ name: String, _ expected: String) {
        testDescription = "\(setup): \(name)"
        self.setup = setup
        self.expected = expected
    }

    /// Plays the events of the expected transcript, and returns the actual one.
    func play() -> String {
        var rig = Rig(command: settings)
        rig.prepareWork()
        if settings.checkScope == .all { rig.play(.pass) }
        rig.lead()
        var transcript: [String] = []
        var previous: [String] = []
        for line in expected.split(separator: "\n") {
            guard let event = Event(rawValue: String(line)) else { continue }
            rig.play(event)
            // The guard checks the machine again as soon as the address has arrived.
            if event == .start, settings.checkScope == .all, transcript.isEmpty { rig.play(.pass) }
            rig.waitOneSecond()
            let facts = rig.describeCheck()
            transcript.append(event.rawValue)
            transcript += facts.filter { !previous.contains($0) }.map { "  \($0)" }
            previous = facts
        }
        return transcript.joined(separator: "\n")
    }

    private var settings: CommandSettings {
        var check = HealthCheckPlan()
        check.runsAsRoot = setup == .addressAsRoot
        let plan =
            switch setup {
            case .address, .addressAsRoot, .addressCheckedOnLeader:
                GuardPlan(check: check, service: .nothing, holdsAddress: true)
            case .unit: GuardPlan(check: check, service: .units)
            case .command: GuardPlan(check: check)
            }
        var settings = CommandSettings(name: "app", exitPolicy: .restart, plan: plan)
        if setup == .address || setup == .addressAsRoot { settings.checkScope = .all }
        return settings
    }
}

extension Rig {
    fileprivate mutating func play(_ event: CheckStory.Event) {
        switch event {
        case .start: take(.guardReport(.started(Term(5), process: 0)))
        case .pass: take(.guardReport(.checked(.passing)))
        case .pause: _ = ask(.pause(true))
        case .resume: _ = ask(.pause(false))
        case .transfer: _ = ask(.transfer(to: nil))
        case .wait: take(.tick)
        case .firstFailure: failCheck(inARow: 1)
        case .secondFailure: failCheck(inARow: 2)
        case .thirdFailure: failCheck(inARow: 3, .tookTooLong)
        case .uncountedFailure: failCheck(inARow: 0)
        case .unitIsInactive: take(.guardReport(.activating(Term(5))))
        case .stoppedByCheck: take(.commandEnded(0, .check))
        case .guardIsReplaced: take([.guardGone, .guardReport(.ready)])
        case .follow:
            take(.commandEnded())
            heartbeat(from: 2, term: 6)
        }
    }

    private mutating func failCheck(inARow: UInt32, _ failure: TaskFailure = .ended(.status(7))) {
        take(.guardReport(.checked(.failing(inARow: inARow, failure))))
    }

    fileprivate mutating func waitOneSecond() {
        replyAsPeers()
        if server.node.isLeader { return leadOn(for: .seconds(1)) }
        for _ in 1...10 {
            pass(.milliseconds(100))
            heartbeat(from: 2, term: 6)
        }
    }

    fileprivate mutating func describeCheck() -> [String] {
        guard let report = state()?.command else { return ["no report"] }
        let fitness = server.node.host.fitness
        let failure = fitness.failure.map { "\($0.reason) failed in term \($0.term)" }
        return [
            "fitness: \(Self.list(["\(fitness.readiness)", failure]))",
            "report: \(describeState(report))",
            "health: \(describeHealth(report.health))",
            "metrics: \(describeCheckMetrics())",
            "history: \(describeOutages())",
        ]
    }

    private func describeState(_ report: CommandReport) -> String {
        let since = now - report.timeInState - (Instant.zero + .seconds(1_000))
        return Self.list([
            "\(report.state.rawValue) since \(since.components.seconds) s",
            report.check?.rawValue,
            report.isUnchecked ? "unchecked" : nil,
            report.failedCheck ? "failed check" : nil,
            report.hasCheckTimedOut ? "timed out" : nil,
            report.reason,
        ])
    }

    private func describeHealth(_ health: ServiceHealth) -> String {
        Self.list([
            health.isProven ? "proven" : "unproven",
            health.failedRuns > 0 ? "failed runs \(health.failedRuns)" : nil,
            health.blocker.map { "blocker \($0)" },
        ])
    }

    private func describeCheckMetrics() -> String {
        let state = CommandReport.State.allCases.map(\.rawValue).first {
            metric("raft_command_state", ",state=\"\($0)\"") == "1"
        }
        return Self.list([state, metric("raft_check_passing").map { "passing \($0)" }])
    }

    private mutating func describeOutages() -> String {
        Self.list(
            askForOutages().map { outage in
                let end = outage.until.map { " to \($0.components.seconds) s" } ?? ""
                return "\(outage.cause) from \(outage.from.components.seconds) s\(end)"
            })
    }
}
