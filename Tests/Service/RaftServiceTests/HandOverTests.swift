import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A leader stops its service before it hands over")
struct HandOverTests {
    private func leader(
        _ peers: [ClusterFile.Peer] = [Rig.peer(1), Rig.peer(2), Rig.peer(3)],
        isPreempting: Bool = false
    ) -> Rig {
        var settings = Rig.settings(peers: peers)
        settings.isPreempting = isPreempting
        var rig = Rig(settings, command: CommandSettings(name: "./svc", exitPolicy: .restart))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    private func isTimeoutNow(_ message: Message) -> Bool {
        if case .timeoutNow = message { true } else { false }
    }

    @Test(
        "an operator's request is dropped if it is not padded to the size of its reply"
    )
    func short() {
        for query in [Query.drain, .undrain, .vouch, .transfer(to: NodeID(2))] {
            var rig = leader()
            if query == .undrain { rig.take(.event(.willingness(false))) }
            let before = rig.server
            #expect(rig.ask(query, bytes: 80) == nil)
            #expect(rig.dropped(.shortQuery) == "1")
            #expect(rig.actions == ServiceActions())
            #expect(rig.server.node == before.node)
            #expect(rig.server.peer.lifecycle == before.peer.lifecycle)
            #expect(rig.server.command == before.command)
            #expect(rig.ask(query) != nil)
            #expect(rig.server != before)
        }
    }

    @Test(
        "a drained leader stops its service, and sends TimeoutNow only after the service has ended")
    func drainedLeader() {
        var rig = leader()
        #expect(rig.sendControlRequest()?.isAccepted == true)
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(10)))
        #expect(rig.messages(of: "givesWay") == ["hands over to peer 2: this peer is drained"])
        #expect(!rig.sent.contains { isTimeoutNow($0.message) })
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.status(0), because: .ordered))))
        #expect(rig.sent.map(\.to) == [2])
        #expect(rig.sent.allSatisfy { isTimeoutNow($0.message) })
    }

    @Test(
        "a drained leader hands over even if its followers have not yet saved the service's last write"
    )
    func lastWrite() {
        var rig = leader()
        _ = rig.sendControlRequest()
        rig.take(.event(.proposed(command: [0])))
        rig.run(for: .milliseconds(20))
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.status(0), because: .ordered))))
        #expect(rig.server.node.transferRefusal(to: nil, at: rig.now) == .underWay(to: NodeID(2)))
    }

    @Test(
        "a leader that is already handing over refuses a transfer to a different peer"
    )
    func directedWhileGivingWay() {
        var rig = leader()
        _ = rig.sendControlRequest()
        for (peer, isAccepted) in [(UInt64(2), true), (3, false)] {
            guard case .transfer(let report)? = rig.ask(.transfer(to: NodeID(peer))) else {
                Issue.record("no answer")
                return
            }
            #expect(report.isAccepted == isAccepted)
        }
    }

    @Test(
        "a leader that is undrained before its service has ended keeps leading and restarts the service"
    )
    func undrainedLeader() {
        var rig = leader()
        _ = rig.sendControlRequest()
        _ = rig.sendControlRequest(.undrain)
        rig.take(.guardReport(.ended(Term(5), CommandEnd(.status(0), because: .ordered))))
        #expect(!rig.sent.contains { isTimeoutNow($0.message) })
        rig.leadOn(for: .milliseconds(200))
        #expect(rig.state()?.command?.state == .starting)
    }

    @Test(
        "a drained leader keeps leading and running its service while no follower is willing to lead"
    )
    func nobodyElse() {
        var rig = leader()
        rig.isWillingToLead = false
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.sendControlRequest()?.isAccepted == true)
        rig.leadOn(for: .seconds(2))
        #expect(rig.server.node.isLeader)
        #expect(!rig.orders.contains { if case .stop = $0 { true } else { false } })
        rig.isWillingToLead = true
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.messages(of: "givesWay").count == 1)
    }

    @Test("with preemption on, a leader hands over to a stable, higher-priority peer after 30 s")
    func preemption() {
        for isPreempting in [false, true] {
            var rig = leader(Rig.peers(1, 1, 2), isPreempting: isPreempting)
            rig.leadOn(for: .seconds(29))
            #expect(rig.messages(of: "givesWay").isEmpty)
            rig.leadOn(for: .seconds(3))
            let expected = ["hands over to peer 3: that peer has a higher priority"]
            #expect(rig.messages(of: "givesWay") == (isPreempting ? expected : []))
            let stops = rig.orders.count { if case .stop = $0 { true } else { false } }
            #expect(stops == (isPreempting ? 1 : 0))
        }
    }

    @Test(
        "a leader is not preempted while a change to the service's settings still needs a restart"
    )
    func preemptionWaitsForTheRestart() {
        var rig = leader(Rig.peers(1, 1, 2), isPreempting: true)
        rig.take(.configurationRead(.init(restartKeys: ["service"])))
        rig.leadOn(for: .seconds(32))
        #expect(rig.messages(of: "givesWay").isEmpty)
        rig.take(.configurationRead(.init(restartKeys: ["keyFile"])))
        rig.leadOn(for: .seconds(1))
        #expect(rig.messages(of: "givesWay").count == 1)
    }

    @Test(
        "each failure of a peer's service doubles the time that the peer waits before preempting the leader"
    )
    func failsAgain() {
        var rig = Rig.running(.resign)
        var delays: [Duration] = []
        for _ in 1...3 {
            let end = CommandEnd(.status(1), because: .itself)
            rig.take(.guardReport(.ended(rig.server.node.durable.term, end)))
            delays.append(rig.remainingFailbackDelay)
            rig.heartbeat(from: 2, term: rig.server.node.durable.term.number + 1)
            guard case .appendEntriesReply(let reply)? = rig.sent.last?.message else {
                Issue.record("\(rig.sent)")
                return
            }
            #expect(reply.hasFailedLately)
            rig.take(.refused(by: Rig.endpoint(2)))
            rig.now = rig.now + .seconds(11)
            rig.lead()
            rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
        }
        #expect(delays == [.seconds(10), .seconds(20), .seconds(40)])
    }
}
