import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Failback to a machine on which the service has failed")
struct FailbackTests {
    private static let preferred = NodeID(3)

    /// Returns peer 1 as the leader of a cluster that prefers peer 3.
    private func leader(_ policy: ExitPolicy) -> Rig {
        var settings = Rig.settings(peers: Rig.peers(1, 1, 2))
        settings.isPreempting = true
        var rig = Rig(settings, command: CommandSettings(name: "./svc", exitPolicy: policy))
        rig.lead()
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
        return rig
    }

    /// Lets peer 1 lead until it gives way, and returns the seconds, rounded to a multiple of ten.
    private func awaitFailback(_ rig: inout Rig) -> Int {
        let before = rig.messages(of: "givesWay").count
        var seconds = 0
        while rig.messages(of: "givesWay").count == before, seconds < 200 {
            rig.leadOn(for: .seconds(1))
            seconds += 1
        }
        return (seconds + 2) / 10 * 10
    }

    /// Lets peer 3 run the service for a while, and hand it back to peer 1.
    private func visitPreferredPeer(
        _ rig: inout Rig, for length: Duration, fails: Bool, startsAgain: Bool = true
    ) {
        let end = CommandEnd(.status(0), because: .ordered)
        rig.take(.guardReport(.ended(rig.server.node.durable.term, end)))
        let term = rig.server.node.durable.term.next
        rig.heartbeat(from: 3, term: term.number)
        rig.now = rig.now + length
        rig.heartbeat(from: 3, term: term.number)
        var request = TimeoutNow(term: term, leader: Self.preferred, lease: .zero)
        if fails { request.recentRuns = RecentRuns(failedPeers: [Self.preferred]) }
        rig.hear(.timeoutNow(request), from: 3)
        rig.replyAsPeers()
        rig.leadOn(for: .milliseconds(400))
        guard startsAgain else { return }
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
    }

    @Test("under --on-exit exit, the leader doubles the delay, until a run has lasted a minute")
    func growingDelay() {
        var rig = leader(.exit)
        var delays = [awaitFailback(&rig)]
        for length in [1, 1, 61] {
            visitPreferredPeer(&rig, for: .seconds(length), fails: true)
            delays.append(awaitFailback(&rig))
        }
        #expect(delays == [30, 40, 50, 30])
    }

    @Test(
        "the leader adds no delay without a failure, or if the failed peer can remember it",
        arguments: [(.exit, false), (.resign, true)] as [(ExitPolicy, Bool)])
    func usualDelay(policy: ExitPolicy, fails: Bool) {
        var rig = leader(policy)
        #expect(awaitFailback(&rig) == 30)
        visitPreferredPeer(&rig, for: .seconds(1), fails: fails)
        #expect(awaitFailback(&rig) == 30)
    }

    @Test("a run that neither works nor fails holds back the failback for a minute")
    func openTrial() {
        var rig = leader(.resign)
        #expect(awaitFailback(&rig) == 30)
        visitPreferredPeer(&rig, for: .seconds(1), fails: true, startsAgain: false)
        #expect(awaitFailback(&rig) == 60)
    }
}
