import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("The leader-change hook")
struct HookTests {
    private func rig() -> Rig { Rig(hasHook: true) }

    @Test("the hook receives the leader, its address, the term and the reason")
    func environment() {
        var rig = rig()
        rig.heartbeat(from: 2)
        #expect(
            rig.notices == [
                LeaderChangeEvent(
                    term: Term(5), leader: NodeID(2), address: "10.0.0.2:7001", reason: "timeout")
            ])
        let environmentVariables = rig.notices[0].environmentVariables.map {
            "\($0.name)=\($0.value)"
        }
        #expect(
            environmentVariables == [
                "RAFT_TERM=5", "RAFT_LEADER=2", "RAFT_LEADER_ADDRESS=10.0.0.2:7001",
                "RAFT_REASON=timeout",
            ])
    }

    @Test(
        "of the leader changes that queue up behind a running hook, only the first and the last are delivered"
    )
    func queue() {
        var rig = rig()
        for (leader, term) in [(2, 5), (3, 6), (2, 7), (3, 8)] as [(UInt64, UInt64)] {
            rig.heartbeat(from: leader, term: term)
        }
        for _ in 1...4 { rig.take(.hookEnded) }
        #expect(rig.notices.map(\.term) == [Term(5), Term(6), Term(8)])
    }

    @Test("a hook that fails to start is logged, and still runs for the next change")
    func failed() {
        var rig = rig()
        rig.heartbeat(from: 2)
        rig.take(.hookFailed("too many processes"))
        #expect(
            rig.messages(of: "hookFailed")
                == ["cannot run the command of --on-change: too many processes"])
        rig.heartbeat(from: 3, term: 6)
        #expect(rig.notices.count == 2)
    }

    @Test("a failed hook is not repeated, and is reported until a later hook succeeds")
    func errorStatus() {
        var rig = rig()
        rig.heartbeat(from: 2)
        rig.take(.hookEndedWithError(.status(22)))
        #expect(rig.messages(of: "hookFailed").count == 1)
        #expect(rig.notices.count == 1)
        rig.heartbeat(from: 3, term: 6)
        #expect(rig.state()?.hasFailedHook == true)
        rig.take(.hookEnded)
        #expect(rig.state()?.hasFailedHook == false)
        #expect(rig.metric("raft_hook_failures_total") == "1")
    }

    @Test("a hook that takes too long counts as one failure, even before its process has ended")
    func overdue() {
        var rig = rig()
        rig.heartbeat(from: 2)
        rig.pass(LeaderChangeNotifier.timeout)
        rig.heartbeat(from: 2)
        #expect(rig.state()?.hasFailedHook == true)
        rig.take(.hookEndedWithError(.signal(9)))
        #expect(rig.metric("raft_hook_failures_total") == "1")
    }

    @Test("a leader change runs no command if no hook is configured")
    func none() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        #expect(rig.actions.hook.isEmpty)
    }

    @Test(
        "an isolated follower notifies the service manager and the hook when it loses and regains its leader",
        arguments: [200, 3_333], [false, true])
    func lone(timeout: Int, isProbing: Bool) {
        var timing = Timing(shortestTimeout: .milliseconds(timeout))
        timing.failover = isProbing ? .fast : .withoutProbing
        let settings = Rig.settings(timing: timing)
        var rig = Rig(settings, hasHook: true)
        rig.heartbeat(from: 2, configuration: settings.digest)
        rig.take(.hookEnded)
        var statuses = rig.actions.notifications
        rig.run(for: .seconds(16)) { statuses += $0.actions.notifications }
        #expect(rig.messages(of: "leaderless").count == 1)
        #expect(rig.notices.map(\.leader) == [NodeID(2), nil])
        rig.take(.hookEnded)
        rig.run(for: .seconds(10)) { statuses += $0.actions.notifications }
        statuses += rig.heartbeat(from: 2, configuration: settings.digest).notifications
        #expect(statuses == [.status("no leader in term 5"), .status("follows peer 2 in term 5")])
        #expect(rig.notices.map(\.leader) == [NodeID(2), nil, NodeID(2)])
    }

    @Test("a follower that was frozen for a minute does not report a lost leader to its hook")
    func frozen() {
        var rig = rig()
        rig.heartbeat(from: 2)
        rig.take(.hookEnded)
        rig.pass(.seconds(60))
        rig.heartbeat(from: 2)
        #expect(rig.notices.count == 1)
    }
}
