import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("What the verdict says while db1 leads, db3 is preferred and db2 is the second choice")
struct FailbackFindingTests {
    private let failed = CommandReport(
        state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)

    private func verdict(preempt: Bool = true, _ change: (inout [StateReport]) -> Void) throws
        -> Verdict
    {
        let json = """
            {"cluster": "demo", "preempt": \(preempt), "peers": [{"id": 1, "address": "db1:7001"},
            {"id": 2, "address": "db2:7001", "priority": 2},
            {"id": 3, "address": "db3:7001", "priority": 3}]}
            """
        let file = try ClusterConfiguration(json: Array(json.utf8), fileName: "demo.json")
        return try ClusterView(of: servingView { change(&$0) }.reports, in: file).verdict
    }

    /// Returns the machine, and the time or the condition, that the line about the failback names.
    private func announcement(_ change: (inout [StateReport]) -> Void) throws -> String? {
        try verdict(change).findings.first { [.failbackDue, .failbackBlocked].contains($0.code) }
            .map { "db\($0.peers[0]) \($0.detail)" }
    }

    private func blocked(_ ids: UInt64..., by blocker: FailbackBlocker) -> [BlockedFailback] {
        ids.map { BlockedFailback(to: NodeID($0), by: blocker) }
    }

    private func failback(to id: UInt64, in seconds: Int) -> ExpectedFailback {
        ExpectedFailback(to: NodeID(id), after: .seconds(seconds))
    }

    @Test("one line says where and when the service moves, and how to hasten or prevent that")
    func line() throws {
        let due = try verdict { $0[0].failback = failback(to: 3, in: 38) }
        #expect(
            due.view.texts == [
                "db3 is preferred, so the service will move there in about 40 s: to move it now, "
                    + "run raftctl transfer --to db3; to prevent that, run raftctl drain db3"
            ])
        #expect(due.passesCheck && due.isReady)
    }

    @Test("the time comes from the leader, or else from a preferred peer for which it waits")
    func time() throws {
        for (seconds, words) in [(890, "15 min"), (5_390, "1 h 30 min"), (14_390, "4 h")] {
            let ownWait = try announcement {
                $0[0].blockedFailbacks = blocked(3, by: .heldBack)
                $0[2].failback = failback(to: 3, in: seconds)
            }
            #expect(ownWait == "db3 \(words)")
        }
        let secondChoice = try announcement {
            $0[0].failback = failback(to: 2, in: 12)
            $0[0].blockedFailbacks = blocked(3, by: .heldBack)
            $0[2].failback = failback(to: 3, in: 890)
        }
        #expect(secondChoice == "db2 15 s")
        let bothWait = try announcement {
            $0[0].blockedFailbacks = blocked(3, 2, by: .heldBack)
            $0[1].failback = failback(to: 2, in: 890)
            $0[2].failback = failback(to: 3, in: 14_390)
        }
        #expect(bothWait == "db2 15 min")
    }

    @Test("the leader's blocker is shown instead of the preferred peer's time")
    func leadersBlocker() throws {
        let cold = try verdict {
            $0[0].blockedFailbacks = blocked(3, by: .coldPeer)
            $0[2].failback = failback(to: 3, in: 35)
        }
        #expect(
            cold.view.texts == [
                "db3 is preferred, but the service moves there only when that peer runs with "
                    + "--standby too: to prevent the move, run raftctl drain db3"
            ])
        #expect(cold.passesCheck && cold.isReady)
    }

    @Test("a preferred peer explains why it holds the failback back")
    func followersBlocker() throws {
        let booting = try announcement {
            $0[0].blockedFailbacks = blocked(3, by: .heldBack)
            $0[2].blockedFailbacks = blocked(3, by: .booting)
        }
        #expect(booting == "db3 that machine has finished booting")
    }

    @Test("nothing is promised if the leader reports neither a time nor a blocker")
    func silentLeader() throws {
        #expect(try announcement { _ in } == nil)
        #expect(try announcement { $0[2].failback = failback(to: 3, in: 35) } == nil)
    }

    @Test("a fix on a preferred machine is tried with a transfer, and others with a rehearsal")
    func testOfFix() throws {
        func commands(preempt: Bool = true, failedOn indices: Int...) throws -> Substring? {
            let verdict = try verdict(preempt: preempt) {
                for index in indices { $0[index].command = failed }
            }
            return verdict.worstFinding(among: [.failedBefore])
                .flatMap { verdict.remedyText(for: $0).split(separator: " with ").last }
        }
        #expect(try commands(failedOn: 2) == "raftctl transfer --to db3")
        #expect(try commands(failedOn: 1, 2) == "raftctl rehearse db2 && raftctl transfer --to db3")
        #expect(try commands(preempt: false, failedOn: 2) == "raftctl rehearse db3")
    }

    @Test("if the preferred machine is the only spare, the fault names the transfer that ends it")
    func onlySpare() throws {
        let verdict = try verdict {
            $0[1].priority = 0
            $0[2].command = failed
            var health = ServiceHealth()
            health.failure = .init(.run, in: Term(3))
            health.hasFailedTrial = true
            $0[2].command?.reportedHealth = health
        }
        #expect(!verdict.passesCheck)
        #expect(verdict.view.texts.first?.hasSuffix("raftctl transfer --to db3") == true)
    }
}
