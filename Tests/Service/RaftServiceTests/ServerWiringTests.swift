import Raft
import RaftGuard
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What the server passes between the peer, the service and the host")
struct ServerWiringTests {
    @Test("the peer's settings say whether there is a service, and who uses fencing tokens")
    func settings() {
        let rigs = [Rig(), Rig(hasHook: true), Rig(command: .command)]
        let settings = rigs.map(\.server.peer.settings)
        #expect(settings.map(\.hasCommand) == [false, false, true])
        #expect(settings.map(\.usesFencingTokens) == [false, true, true])
    }

    @Test("a failed cleanup and a lost guard are logged once, with or without a service")
    func logsOnce() {
        for command: CommandSettings? in [nil, .withCleanup] {
            var rig = Rig(command: command)
            rig.take([.prepared(commandProblem: nil, cleanupProblem: "took too long"), .guardGone])
            #expect(rig.log.map(\.event) == ["cleanupFailed", "guardLost"])
        }
    }

    @Test("a leader without a store socket keeps its service if it is paused or has no successor")
    func missingSocket() {
        for (isPaused, hasSuccessor) in [(false, true), (true, true), (false, false)] {
            var rig = Rig.withService()
            rig.isWillingToLead = hasSuccessor
            rig.lead()
            if isPaused { _ = rig.sendControlRequest(.pause(true)) }
            rig.take(.socketFailed("no room"))
            #expect(rig.server.command?.run?.isStopping == (hasSuccessor && !isPaused))
        }
    }

    @Test("a missing store socket is no failure of a service that is already stopping or stuck")
    func missingSocketDuringStop() {
        for input: ServiceInput in [.signal(.terminate), .guardReport(.lingers(Term(5)))] {
            var rig = Rig.running()
            rig.take([input, .socketFailed("no room")])
            #expect(rig.server.command?.hasFailure == false)
        }
    }

    @Test("a standby that ends with its machine does not cancel the shutdown")
    func reactionDuringShutdown() {
        var rig = Rig(command: .standby)
        rig.prepareWork()
        let end = GuardReport.ended(.zero, CommandEnd(.status(0), because: .shutdown))
        rig.take([.signal(.terminate), .guardReport(end)])
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("a leader that exits after a crash tells both followers of the failure")
    func exitAfterCrash() {
        var rig = Rig.running(.exit)
        rig.take(.commandEnded(3, .itself))
        let failures = rig.sent.compactMap { sent -> [NodeID]? in
            if case .probe(let probe) = sent.message { probe.recentRuns?.failedPeers } else { nil }
        }
        #expect(failures == [[NodeID(1)], [NodeID(1)]])
    }

    @Test("the host learns which doubts a proven run has disproved")
    func disprovedDoubts() {
        var rig = Rig.withService()
        var inspection = ServiceInspection()
        inspection.startDoubts = ["no /opt/app"]
        rig.take(.inspected(inspection))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        inspection.startDoubts.append("a doubt that is newer than the run")
        rig.take(.inspected(inspection))
        rig.leadOn(for: .milliseconds(5_100))
        #expect(rig.server.disprovedStartDoubts == ["no /opt/app"])
    }

    @Test("the state report has the digest of the service's options, except on a witness")
    func digest() {
        var generator = SplitMix64(seed: 1)
        let digests = [1, 0].map { priority in
            let server = RigServer(
                Rig.settings(peers: Rig.peers(priority, 1, 1)), serviceDigest: "1f",
                restoring: Rig.voter, at: .zero, using: &generator)
            return server.makeStateReport(at: .zero).serviceDigest
        }
        #expect(digests == ["1f", nil])
    }

    @Test("the metrics show the state of the service and of its standby")
    func metrics() {
        var rig = Rig(command: .standby)
        rig.prepareWork()
        let values = [
            rig.metric("raft_command_state", #",state="idle""#),
            rig.metric("raft_standby_state", #",state="warming""#),
            rig.metric("raft_cleanup_failed"),
        ]
        #expect(values == ["1", "1", "0"])
    }

    @Test("the host can separate the exit and the guard's orders from the other actions")
    func actions() {
        var actions = ServiceActions()
        actions.readsFiles = true
        let urgent = actions.takeUrgentActions()
        #expect([urgent, actions.exit] == [nil, nil])
        actions.exitStatus = 3
        var exit = ServiceActions()
        exit.exitStatus = 3
        #expect(actions.exit == exit)
    }
}
