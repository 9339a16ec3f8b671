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
        takeBack(&rig, fails: fails)
        guard startsAgain else { return }
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
    }

    private func takeBack(_ rig: inout Rig, fails: Bool) {
        let term = rig.server.node.durable.term
        var request = TimeoutNow(term: term, leader: Self.preferred, lease: .zero)
        if fails { request.recentRuns = RecentRuns(failedPeers: [Self.preferred]) }
        rig.hear(.timeoutNow(request), from: 3)
        rig.replyAsPeers()
        rig.leadOn(for: .milliseconds(400))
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

    @Test("under --on-exit exit, a spare also counts the failback from another spare")
    func otherSpare() {
        var rig = leader(.exit)
        let end = CommandEnd(.status(0), because: .ordered)
        let term = rig.server.node.durable.term
        rig.hearHeartbeat(from: 3, in: term.next, RecentRuns(lastWorkingPeer: NodeID(2)))
        rig.take(.guardReport(.ended(term, end)))
        takeBack(&rig, fails: true)
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
        #expect(awaitFailback(&rig) == 40)
    }

    @Test("a preferred peer's long wait lapses while the service fails on the leader")
    func failingSpare() {
        var settings = Rig.settings(peers: Rig.peers(2, 1, 1))
        settings.isPreempting = true
        var rig = Rig(settings, command: CommandSettings(name: "./svc", exitPolicy: .restart))
        rig.lead()
        let working = RecentRuns(lastWorkingPeer: NodeID(2))
        for _ in 1...3 {
            rig.take(.guardReport(.cannotStart(rig.server.node.durable.term, errno: 2)))
            let term = rig.server.node.durable.term.next
            rig.now = rig.now + .seconds(70)
            rig.hearHeartbeat(from: 2, in: term, working)
            rig.hear(.timeoutNow(TimeoutNow(term: term, leader: NodeID(2), lease: .zero)), from: 2)
            rig.replyAsPeers()
            rig.leadOn(for: .milliseconds(400))
        }
        rig.take(.guardReport(.cannotStart(rig.server.node.durable.term, errno: 2)))
        let term = rig.server.node.durable.term.next
        let delays = [working, RecentRuns(failedPeers: [NodeID(2)]), working].map { runs in
            rig.hearHeartbeat(from: 2, in: term, runs)
            return rig.remainingFailbackDelay
        }
        #expect(delays == [.seconds(870), .seconds(80), .seconds(870)])
    }

    @Test("a run that neither works nor fails holds back the failback for a minute")
    func openTrial() {
        var rig = leader(.resign)
        #expect(awaitFailback(&rig) == 30)
        visitPreferredPeer(&rig, for: .seconds(1), fails: true, startsAgain: false)
        #expect(awaitFailback(&rig) == 60)
    }
}

extension Rig {
    fileprivate mutating func hearHeartbeat(from leader: UInt64, in term: Term, _ runs: RecentRuns)
    {
        var heartbeat = AppendEntries(
            term: term, leader: NodeID(leader), previous: .zero, commit: .zero,
            cause: .leadershipTransfer)
        heartbeat.recentRuns = runs
        hear(.appendEntries(heartbeat), from: leader)
    }
}
