import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Shutdown and signals")
struct ShutdownTests {
    private func rig(
        hasCommand: Bool = false, hasHook: Bool = false, grace: Duration = .seconds(10)
    ) -> Rig {
        let command = CommandSettings(
            name: "./svc", exitPolicy: .restart, plan: GuardPlan(stopGrace: grace))
        return Rig(command: hasCommand ? command : nil, hasHook: hasHook)
    }

    private func leader(hasHook: Bool = false) -> Rig {
        var rig = rig(hasCommand: true, hasHook: hasHook)
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    private var ended: ServiceInput {
        .guardReport(.ended(Term(5), CommandEnd(.status(0), because: .ordered)))
    }

    @Test("a peer logs that it has stopped only once, even if more signals arrive")
    func stoppedOnce() {
        var rig = Rig()
        for input in [ServiceInput.signal(.terminate), .signal(.hangUp), .signal(.terminate)] {
            #expect(rig.take(input).exitStatus == 0)
        }
        #expect(rig.messages(of: "stopped").count == 1)
    }

    @Test("a peer without a leader exits at once with status 0 on SIGTERM")
    func follower() {
        var rig = rig()
        rig.take(.signal(.terminate))
        #expect(rig.actions.exitStatus == 0)
        #expect(rig.actions.notifications == [.stopping])
        #expect(rig.log.suffix(2).map(\.message) == ["received SIGTERM, stopping", "stopped"])
        #expect(rig.orders.isEmpty)
    }

    @Test("on SIGTERM, a leader waits for its service to end, then hands over, and then exits")
    func commandFirst() {
        var rig = leader()
        rig.take(.signal(.terminate))
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(10)))
        #expect(rig.sent.isEmpty)
        rig.leadOn(for: .milliseconds(300))
        #expect(rig.server.node.lease(at: rig.now) != nil, "it still leads while it waits")
        rig.take(ended)
        #expect(rig.sent.map(\.to) == [2])
        guard case .timeoutNow? = rig.sent.first?.message else {
            Issue.record("\(rig.sent)")
            return
        }
        #expect(rig.actions.exitStatus == nil)
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("a requested leadership transfer waits for the service to end")
    func transfer() {
        var rig = leader()
        guard case .transfer(let report)? = rig.ask(.transfer(to: NodeID(3))) else {
            Issue.record("no answer")
            return
        }
        #expect(report.isAccepted)
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(10)))
        #expect(rig.sent.isEmpty)
        rig.take(ended)
        #expect(rig.sent.map(\.to) == [3])
        let starts = rig.orders.count { if case .start = $0 { true } else { false } }
        #expect(starts == 1)
    }

    @Test(
        "a transfer is refused, and the service keeps running, if the followers cannot save new entries"
    )
    func transferToFullDisk() {
        var rig = leader()
        rig.take(.event(.proposed(command: [0])))
        rig.run(for: .milliseconds(400)) { rig in
            for sent in rig.sent {
                let reply = AppendEntries.Reply(term: Term(5), isSuccess: false, match: .zero)
                rig.hear(.appendEntriesReply(reply), from: sent.to, sequence: sent.sequence)
            }
        }
        for (target, who) in [(NodeID(3), "peer 3"), (nil, "every willing follower")] {
            guard case .transfer(let report)? = rig.ask(.transfer(to: target)) else {
                Issue.record("no answer")
                return
            }
            #expect(report.reason == "\(who) lags behind the log; its disk may be full or slow")
        }
        #expect(!rig.orders.contains { if case .stop = $0 { true } else { false } })
    }

    @Test(
        "a follower whose disk is full does not preempt the leader"
    )
    func fullFollower() {
        var rig = Rig()
        rig.take(.diskFull("no room"))
        rig.heartbeat(from: 2)
        let flags = rig.sent.compactMap { sent in
            if case .appendEntriesReply(let reply) = sent.message {
                reply.hasFailedLately
            } else {
                nil
            }
        }
        #expect(flags == [true])
    }

    @Test("a second SIGTERM kills the service, but the hook still runs for the last leader change")
    func second() {
        var rig = leader(hasHook: true)
        rig.take(.signal(.terminate))
        #expect(rig.actions.hook == [])
        rig.now = rig.now + .milliseconds(50)
        rig.take(.signal(.terminate))
        #expect(rig.orders.last == .stop(by: rig.now))
        #expect(rig.actions.hook == [])
        rig.take(ended)
        rig.heartbeat(from: 2, term: 6)
        rig.take(.hookEnded)
        #expect(rig.notices.last?.leader == NodeID(2))
        #expect(rig.actions.exitStatus == nil)
        rig.take(.hookEnded)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("a second signal during shutdown kills a hook that hangs")
    func secondForHook() {
        var rig = rig(hasHook: true)
        rig.heartbeat(from: 2)
        #expect(rig.notices.count == 1)
        rig.take(.signal(.terminate))
        #expect(rig.actions.exitStatus == nil)
        rig.take(.signal(.interrupt))
        #expect(rig.actions.hook == [.kill])
        rig.take(.hookEnded)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("shutdown waits only one second for a hook that cannot be killed")
    func stuckHook() {
        var staying = rig(hasHook: true)
        staying.heartbeat(from: 2)
        staying.heartbeat(from: 3, term: 6)
        staying.pass(.seconds(10))
        #expect(staying.actions.hook == [.kill])
        var leaving = staying
        leaving.take(.signal(.terminate))
        leaving.pass(.milliseconds(999))
        #expect(leaving.actions.exitStatus == nil)
        leaving.pass(.milliseconds(1))
        #expect(leaving.actions.exitStatus == 0)
        staying.pass(.seconds(60))
        staying.take(.hookEnded)
        #expect(staying.notices.map(\.term) == [Term(5), Term(6)])
    }

    @Test("a repeated SIGTERM kills a hung hook only after the hand-over has finished")
    func secondWhileHandingOver() {
        var rig = rig(hasHook: true)
        rig.lead()
        rig.take(.signal(.terminate))
        #expect(rig.sent.map(\.to) == [2])
        rig.take(.signal(.terminate))
        #expect(rig.actions.hook == [])
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.actions.exitStatus == nil)
        rig.take(.signal(.terminate))
        #expect(rig.actions.hook == [.kill])
        rig.take(.hookEnded)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("a peer that is waiting for its hook during shutdown is unwilling to lead")
    func unwillingOnItsWayOut() {
        var rig = rig(hasHook: true)
        rig.heartbeat(from: 2)
        #expect(rig.server.node.isWillingToLead(at: rig.now))
        rig.take(.signal(.terminate))
        #expect(rig.actions.exitStatus == nil)
        rig.pass(.seconds(9))
        #expect(!rig.server.node.isWillingToLead(at: rig.now))
    }

    @Test("a follower that waits for the leader before it exits ignores a hand-over")
    func lateHandOver() {
        var rig = rig(hasHook: true)
        rig.isWillingToLead = false
        rig.prepareWork()
        rig.heartbeat(from: 2)
        rig.take([.hookEnded, .signal(.terminate)])
        rig.hear(.timeoutNow(TimeoutNow(term: Term(5), leader: NodeID(2), lease: .zero)), from: 2)
        #expect(rig.actions.exitStatus == nil)
        #expect(rig.server.node.durable.term == Term(5) && rig.server.node.leader == NodeID(2))
    }

    @Test("during shutdown, a hung hook is killed after ten seconds, and the peer exits")
    func hangingHook() {
        var rig = rig(hasHook: true)
        rig.heartbeat(from: 2)
        rig.take(.signal(.terminate))
        rig.pass(.seconds(9))
        #expect(rig.actions.hook.isEmpty)
        rig.pass(.seconds(1))
        #expect(rig.actions.hook == [.kill])
        rig.take(.hookEnded)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test("a leader without willing followers exits without handing over")
    func unwilling() {
        var rig = rig()
        rig.isWillingToLead = false
        rig.lead()
        rig.take(.signal(.terminate))
        #expect(rig.sent.isEmpty)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test(
        "a leader that is shutting down still hands over if a follower becomes willing to lead before it exits"
    )
    func lateSuccessor() {
        var rig = rig(hasHook: true)
        rig.isWillingToLead = false
        rig.lead()
        rig.take(.signal(.terminate))
        #expect(rig.actions.exitStatus == nil)
        rig.isWillingToLead = true
        rig.leadOn(for: .milliseconds(150), [2])
        #expect(
            rig.server.node.transferRefusal(to: nil, at: rig.now) == .underWay(to: NodeID(2)))
    }

    @Test(
        "the leader of a single-peer cluster reports to the hook that there is no leader before it exits"
    )
    func alone() {
        var rig = Rig(Rig.settings(peers: [Rig.peer(1)]), hasHook: true, restoring: Rig.voter)
        rig.lead([])
        rig.take(.hookEnded)
        rig.take(.signal(.terminate))
        #expect(rig.notices.last?.leader == nil)
        #expect(rig.notices.last?.reason == "stopped")
        #expect(rig.actions.exitStatus == nil)
        rig.take(.hookEnded)
        #expect(rig.actions.exitStatus == 0)
    }

    @Test(
        "SIGHUP, SIGUSR1 and SIGUSR2 are logged and leave the server's state unchanged",
        arguments: [
            (ServerSignal.hangUp, "reading the configuration again"), (.user1, "nothing to do"),
            (.user2, "nothing to do"),
        ])
    func otherSignals(_ signal: ServerSignal, _ consequence: String) {
        var rig = rig()
        rig.heartbeat(from: 2)
        let before = rig.server
        rig.take(.signal(signal))
        #expect(rig.server == before)
        #expect(rig.log.last?.message == "received \(signal.rawValue), \(consequence)")
        #expect(rig.actions.readsFiles == (signal == .hangUp))
    }

    @Test(
        "a configuration reload logs what changed and what needs a restart",
        arguments: [
            (ConfigurationChange(), LogLevel.info, "nothing has changed in the configuration"),
            (.init(logLevel: .debug), .info, "logs at level debug from now on"),
            (
                .init(restartKeys: ["preempt", "peers"]), .warning,
                "restart to use what has changed in the configuration: preempt, peers"
            ),
            (
                .init(restartKeys: ["service"]), .warning,
                "run the commands that raftctl update prints to use what has changed in the configuration: service"
            ),
            (
                .init(logLevel: .error, restartKeys: ["peers"]), .warning,
                "logs at level error from now on; "
                    + "restart to use what has changed in the configuration: peers"
            ),
        ])
    func configurationRead(_ change: ConfigurationChange, _ level: LogLevel, _ message: String) {
        var rig = rig()
        rig.heartbeat(from: 2)
        var expected = rig.server
        rig.take(.configurationRead(change))
        expected.peer.reloadState = rig.server.peer.reloadState
        #expect(rig.server == expected)
        #expect(expected.peer.reloadState.restartKeys == change.restartKeys)
        #expect(rig.actions.peer.logLevel == change.logLevel)
        #expect(rig.log.last?.level == level)
        #expect(rig.log.last?.message == message)
    }

    @Test("an invalid configuration is logged and changes nothing")
    func configurationRefused() {
        var rig = rig()
        rig.heartbeat(from: 2)
        var expected = rig.server
        rig.take(.configurationRefused("cluster.json: no such file"))
        expected.peer.reloadState = rig.server.peer.reloadState
        #expect(rig.server == expected)
        #expect(rig.actions.peer.logLevel == nil)
        #expect(
            rig.log.last?.message
                == "configuration refused, the old one stays: cluster.json: no such file")
    }

    @Test("a reply that grants a vote is not sent before the vote is saved")
    func persistence() throws {
        var rig = rig()
        rig.pass(.seconds(1))
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let bytes = try Rig.codec.encode(
            .peer(
                from: NodeID(3), to: NodeID(1), sequence: 1, .requestVote(vote),
                configuration: rig.advertisedConfiguration(of: 3)))
        let output = rig.server.runStep(
            [.peer(.datagram(IncomingDatagram(bytes, from: Rig.endpoint(3))))], at: rig.now,
            using: &rig.generator)
        var commit = GroupCommit<ServiceActions>()
        #expect(!output.actions.datagrams.isEmpty)
        #expect(commit.submit(output) == nil)
        #expect(commit.beginWrite()?.state?.vote == NodeID(3))
    }

    @Test(
        "two servers that receive the same inputs reach the same state and produce the same output")
    func deterministic() {
        var one = leader()
        var other = leader()
        one.leadOn(for: .seconds(5))
        other.leadOn(for: .seconds(5))
        #expect(one.server == other.server)
        #expect(one.log == other.log)
        #expect(one.orders == other.orders)
    }
}
