import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What each stage of a shutdown orders and waits for")
struct ShutdownStageTests {
    /// Returns a follower of peer 2 whose machine has just begun to shut down.
    private func followerOfStoppingMachine() -> Rig {
        var rig = Rig.withService()
        rig.heartbeat(from: 2)
        rig.take([.systemStateChanged(.stopping), .signal(.terminate)])
        return rig
    }

    @Test("the first signal stops the service or its standby gracefully, and the second kills it")
    func escalation() {
        for settings: CommandSettings in [.command, .standby] {
            var rig = Rig(command: settings)
            rig.lead()
            let before = rig.orders.count
            for _ in 1...2 { rig.take(.signal(.terminate)) }
            let expected: [GuardOrder] = [.stop(by: rig.now + .seconds(2)), .stop(by: rig.now)]
            #expect(Array(rig.orders.dropFirst(before)) == expected)
        }
    }

    @Test("systemd is asked for more time only if the service consists of units")
    func timeout() {
        let notifications = [CommandSettings.command, .units].map { settings in
            var rig = Rig(command: settings)
            return rig.take(.signal(.terminate)).notifications
        }
        #expect(notifications == [[.stopping], [.stopping, .extendTimeout(.seconds(2))]])
    }

    @Test("a second signal ends the wait for the last retry of a cleanup")
    func skippedCleanup() {
        var rig = Rig.withService(hasCleanup: true)
        rig.take([.guardReport(.ready), .guardReport(.cleanupFailed(.tookTooLong))])
        let statuses = (1...2).map { _ in rig.take(.signal(.terminate)).exitStatus }
        #expect(statuses == [nil, 0])
    }

    @Test("a cancelled hook is no failure, and no other hook runs after it")
    func cancelledHook() {
        var rig = Rig(hasHook: true)
        rig.heartbeat(from: 2)
        rig.heartbeat(from: 3, term: 6)
        for _ in 1...2 { rig.take(.signal(.terminate)) }
        rig.heartbeat(from: 2, term: 7)
        rig.take(.hookEndedWithError(.signal(9)))
        #expect(rig.notices.map(\.term) == [Term(5)])
        #expect(rig.messages(of: "hookFailed") == [])
    }

    @Test("a waiting follower asks its leader every 500 ms")
    func queries() {
        var rig = followerOfStoppingMachine()
        let start = rig.now
        var times: [Int64] = []
        for _ in 1...5 {
            rig.heartbeat(from: 2)
            let isAsking = rig.actions.datagrams.contains { Rig.codec.isQuery($0.bytes) }
            if isAsking { times.append((rig.now - start).milliseconds) }
            rig.now = rig.now + .milliseconds(250)
        }
        #expect(times == [0, 500, 1_000])
    }

    @Test("the first report of a stop is logged, and each one extends systemd's timeout")
    func stopReports() {
        var rig = followerOfStoppingMachine()
        rig.take(.tick)
        let replies: [LeaderServiceState] = [.notStopping, .stopping, .stopping]
        let notifications = replies.map { reply in
            rig.server.peer.serviceStateQuery?.reply = reply
            return rig.take(.tick).notifications
        }
        let more = ServiceNotification.extendTimeout(.milliseconds(300))
        #expect(notifications == [[], [more], [more]])
        #expect(rig.messages(of: "shutdownDelayed").count == 1)
    }

    @Test("a follower waits another 4 s for a new leader, but not for a mere election")
    func newTerm() {
        for hasLeader in [true, false] {
            var rig = followerOfStoppingMachine()
            rig.now = rig.now + .seconds(1)
            rig.hear(.probe(Probe(term: Term(6))), from: 3)
            if hasLeader { rig.heartbeat(from: 3, term: 6) }
            let statuses = [3, 1].map { seconds in
                rig.now = rig.now + .seconds(seconds)
                return (hasLeader ? rig.heartbeat(from: 3, term: 6) : rig.take(.tick)).exitStatus
            }
            #expect(statuses == [hasLeader ? nil : 0, 0])
        }
    }
}
