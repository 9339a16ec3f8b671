import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite struct RunEndTests {
    @Test(
        "each way in which a run can end has its own report, metrics, history, log and reaction",
        arguments: RunEnd.all)
    func consequences(of end: RunEnd) {
        #expect(end.summarize() == end.expected)
    }
}

/// One way in which a run of the service can end, and everything that an operator then sees.
struct RunEnd: Sendable, CustomTestStringConvertible {
    /// Something that happens to the leader of term 5, after it has ordered the service's start.
    enum Event: Sendable {
        /// The service starts after 300 ms, and runs for this many seconds.
        case runs(Int)
        case ends(CommandEnd.RunEndReason, ProcessEnd?)
        case report(GuardReport)
        case guardDies
        case guardCannotStart
        case transferIsRequested
        case pause
        /// The machine is frozen until 1 ms before the end of the lease, so the leader gives way.
        case leaseRunsOut
    }

    enum Service: Sendable { case command, checked, withCleanup, unit, addressOnly, standby }

    let testDescription: String
    let service: Service
    let events: [Event]
    let expected: String

    init(_ name: String, of service: Service = .command, _ events: [Event], _ expected: String) {
        testDescription = name
        self.service = service
        self.events = events
        self.expected = expected
    }

    /// Describes the leader under `--on-exit restart`, and its reaction under each exit policy.
    func summarize() -> String {
        var rig = play(under: .restart)
        let log = rig.log.filter { ["commandEnded", "commandCannotStart"].contains($0.event) }
        var lines = rig.summarizeRuns()
        lines.append("metrics: \(rig.describeMetrics())")
        lines += log.map { "\($0.level): \($0.message)" }
        for policy in [ExitPolicy.restart, .resign, .exit] {
            var rig = play(under: policy)
            lines.append("--on-exit \(policy): \(rig.describeReaction())")
        }
        return lines.joined(separator: "\n")
    }

    private var plan: GuardPlan {
        switch service {
        case .command, .standby: GuardPlan()
        case .checked: GuardPlan(check: HealthCheckPlan())
        case .withCleanup: GuardPlan(hasCleanup: true)
        case .unit: GuardPlan(service: .units)
        case .addressOnly: GuardPlan(service: .nothing, holdsAddress: true)
        }
    }

    private func play(under policy: ExitPolicy) -> Rig {
        let isStandby = service == .standby
        let settings = CommandSettings(
            name: "app", exitPolicy: policy, plan: plan, isStandby: isStandby)
        var rig = Rig(command: settings)
        rig.lead()
        for event in events {
            rig.play(event, in: isStandby ? .zero : Term(5))
            // Under this policy, the remaining events would happen on another peer.
            if rig.hasHandedOver { break }
        }
        return rig
    }
}

extension Rig {
    fileprivate var hasHandedOver: Bool { !messages(of: "transferStarted").isEmpty }

    fileprivate mutating func play(_ event: RunEnd.Event, in term: Term) {
        switch event {
        case .runs(let seconds):
            leadOn(for: .milliseconds(300))
            take(.guardReport(.started(term, process: 812)))
            leadOn(for: .seconds(seconds))
        case .ends(let reason, let exit):
            take(.guardReport(.ended(term, CommandEnd(exit, because: reason))))
        case .report(let report): take(.guardReport(report))
        case .guardDies: take(.guardGone)
        case .guardCannotStart: take(.guardFailed("no memory"))
        case .transferIsRequested: _ = ask(.transfer(to: nil))
        case .pause: _ = ask(.pause(true))
        case .leaseRunsOut: now = server.serviceLeaseEnd - .milliseconds(1)
        }
    }

    fileprivate func describeMetrics() -> String {
        Self.list([
            metric("raft_command_exits_total").map { "exits \($0)" },
            metric("raft_standby_exits_total").map { "standby exits \($0)" },
            metric("raft_command_interruptions_total").map { "interruptions \($0)" },
            metric("raft_command_last_status").map { "status \($0)" },
        ])
    }

    fileprivate mutating func describeReaction() -> String {
        let backoff = state()?.command?.timeUntilRestart
        let delay = remainingFailbackDelay
        let facts = [
            server.runNumber == nil ? nil : "has a run",
            backoff.map { "backoff \($0.milliseconds) ms" },
            hasHandedOver ? "hands over" : nil,
            delay == .zero ? nil : "no failback for \(delay.milliseconds) ms",
        ]
        let status = heartbeat(from: 2, term: 6).exitStatus
        return Self.list(facts + [status.map { "exits with \($0)" }])
    }
}
