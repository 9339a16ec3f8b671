import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("A move counts each failed run once, and tells its user")
struct FailureTallyTests {
    private func health(failedRuns: UInt64 = 0, recently: [NodeID] = []) -> ServiceHealth {
        var health = ServiceHealth()
        health.failedRuns = failedRuns
        health.recentlyFailedPeers = recently
        return health
    }

    /// Returns the question of which peers have failed since the given views.
    private func failures(since earlier: ClusterView...) -> Question {
        Question(peers: { view in
            var tally = FailureTally()
            for seen in earlier + [view, view] { tally.record(seen, at: .zero) }
            return tally.failedRuns.map(\.peer)
        })
    }

    @Test("a peer's counter counts from its first reading, and again after a restart")
    func counters() throws {
        let first = try servingView { $0[1].command?.exits = 5 }
        let failures = failures(since: first)
        try failures.gives("") { $0[1].command?.exits = 5 }
        try failures.gives("2,2") { $0[1].command?.exits = 7 }
        try failures.gives("2,2,2") { $0[1].command?.exits = 1_000 }
        try self.failures(since: first, servingView()).gives("2") { $0[1].command?.exits = 1 }

        let shortened = try servingView {
            $0[1].command = nil
            $0[1].isShortened = true
        }
        try self.failures(since: first, shortened).gives("2") { $0[1].command?.exits = 6 }
    }

    @Test("the exit of a waiting standby is no failed run")
    func standby() throws {
        let failures = failures(since: try servingView())
        try failures.gives("") {
            $0[1].command?.exits = 1
            $0[1].command?.reportedHealth = health(failedRuns: 0)
            $0[1].warmUp()
        }
        try failures.gives("2") {
            $0[1].crash()
            $0[1].warmUp()
        }
    }

    @Test("the leader's list adds only the failures that are new, and that no counter has shown")
    func leadersList() throws {
        let first = try servingView { $0[0].command?.reportedHealth = health(recently: [peer2]) }
        let failures = failures(since: first)
        try failures.gives("3") {
            $0[0].command?.reportedHealth = health(recently: [peer2, peer3])
        }
        try failures.gives("2,3,3") {
            $0[0].command?.reportedHealth = health(recently: [peer2, peer3, peer2, peer3])
            $0[1].command?.reportedHealth = health(failedRuns: 1)
        }
    }

    @Test("a peer is still worth trying if it could lead and run the service, and has not failed")
    func untriedPeers() throws {
        let first = try servingView()
        func untried(at time: Double) -> Question {
            Question(peers: { view in
                var tally = FailureTally()
                tally.record(first, at: .zero)
                tally.record(view, at: second(time))
                return tally.untriedPeers(in: view, at: second(time))
            })
        }
        try untried(at: 1.9).gives("1,2,3", silent: [2])
        let untried = untried(at: 2)
        try untried.gives("1,3", silent: [2])
        try untried.gives("1,3") { $0[1].crash() }
        try untried.gives("1,3") { $0[1].isDrained = true }
        try untried.gives("1,3") { $0[1].mayVote = false }
        try untried.gives("1,3") { $0[1].catchUp = .entries(missing: 600) }
        try untried.gives("1,3") { $0[1].command = nil }
        try untried.gives("1,3") { $0[1].command?.failing = .check }
    }

    @Test("a failed run is described by what its peer has reported afterwards")
    func descriptions() throws {
        let failure = Question(text: { view in
            let run = FailedRun(peer: peer2, report: view.report(of: peer2)?.command, time: .zero)
            return String(run.sentence(in: view).dropFirst("the service on peer 2 ".count))
        })
        try failure.gives("failed", silent: [2])
        try failure.gives("failed")
        try failure.gives("cannot start: no user") { $0[1].loseProgram() }
        try failure.gives("failed its check") { $0[1].command?.failing = .check }
        try failure.gives(CommandReport.lostGuardPhrase) { $0[1].command?.hasLostGuard = true }
        try failure.gives("failed its check (\(CommandReport.checkTimeoutAdvice))") {
            $0[1].command?.failedCheck = true
            $0[1].command?.hasCheckTimedOut = true
        }
    }

    @Test("the waits before and after the proof are told, but not a run that is backing off")
    func narration() throws {
        var stage = try Stage.unstarted(.visitOfPeer2, monitor: .seconds(10))
        stage.narrator = MoveNarrator()
        stage.change(2) { $0.stateMachineFault = .warming }
        stage.expect(.wait, at: 0)
        stage.change(2) { $0.stateMachineFault = nil }
        stage.expect(.transfer(from: peer1, to: peer2), at: 0)
        stage.expect(.wait, at: 0)
        stage.start(on: 2)
        stage.change(2) { $0.command?.state = .backingOff }
        stage.expect(.stay(on: peer2), at: 0)
        stage.prove(on: 2)
        for state: CommandReport.State in [.running, .failingCheck, .stopping] {
            stage.change(2) { $0.command?.state = state }
            stage.expect(.wait, at: 1)
        }
        verify(
            stage.narration,
            are: """
                waiting for a machine that is ready to take over
                asking peer 1 to hand over
                the service is proven on peer 2; watching it for 10.0 s
                the health check is failing on peer 2
                """)
    }
}
