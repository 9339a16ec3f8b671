import Raft
import RaftGuard
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A standby process runs on every peer, and is promoted only under a confirmed lease")
struct StandbyTests {
    /// Returns a peer whose standby has started, but has not yet sent its request to lead (`POST
    /// /lead`).
    private func warming(
        _ policy: CommandSettings.ExitPolicy = .restart, hasCleanup: Bool = false,
        _ settings: ServerSettings = Rig.settings()
    ) -> Rig {
        let plan = GuardPlan(hasCleanup: hasCleanup, stopGrace: .seconds(2))
        var rig = Rig(
            settings,
            command: CommandSettings(name: "./svc", exitPolicy: policy, plan: plan, isStandby: true)
        )
        rig.take(.guardReport(.ready))
        rig.take(.guardReport(.started(.zero, process: 812)))
        return rig
    }

    /// Returns a leader whose standby has been promoted in term 5.
    private func promoted() -> Rig {
        var rig = warming()
        rig.askToLead()
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    private func ended(_ status: UInt32, _ reason: CommandEnd.RunEndReason = .itself)
        -> ServiceInput
    {
        .guardReport(.ended(.zero, CommandEnd(.status(status), because: reason)))
    }

    @Test("a standby process starts at once on every peer except a witness")
    func starts() {
        #expect(warming().orders == [.standBy(run: 1_000_000_000)])
        let witness = ClusterFile.Peer(
            id: NodeID(1), address: "10.0.0.1:7001", endpoint: Rig.endpoint(1), priority: 0)
        var rig = warming(.restart, Rig.settings(peers: [witness, Rig.peer(2), Rig.peer(3)]))
        #expect(rig.orders == [])
        #expect(rig.state()?.command?.standby == nil)
    }

    @Test(
        "a standby's request to lead is granted only after the guard process has confirmed the lease"
    )
    func answer() throws {
        var rig = warming()
        rig.lead()
        #expect(rig.orders.count == 1)
        rig.askToLead()
        let lease = try #require(rig.server.node.lease(at: rig.now))
        #expect(rig.orders.last == .lead(Term(5), leaseUntil: rig.now + lease))
        #expect(rig.leadResponse == .notYet)
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.leadResponse == .granted(Term(5)))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.server.permissionToLead(at: rig.now + lease - .milliseconds(60)) == .fenced)
    }

    @Test(
        "a standby is reported as ready while it is asking to lead, unless it is suspended or drained"
    )
    func readiness() {
        var rig = warming()
        var seen = [rig.state()?.command?.standby]
        let changes: [(inout Rig) -> Void] = [
            { $0.askToLead() }, { $0.askToLead(false) }, { $0.askToLead() },
            { $0.take(.guardReport(.suspended(process: 812))) },
            { $0.take(.guardReport(.suspended(process: nil))) }, { _ = $0.ask(.drain) },
        ]
        for change in changes {
            change(&rig)
            seen.append(rig.state()?.command?.standby)
            #expect(rig.state()?.command?.state == .idle)
        }
        #expect(seen == [.warming, .ready, .warming, .ready, .warming, .ready, .warming])
        #expect(rig.messages(of: "standbyReady").count == 1)
    }

    @Test(
        "a standby that withdraws its request to lead at the last moment is not allowed to lead"
    )
    func lateWithdrawal() {
        var rig = warming()
        rig.askToLead()
        rig.lead()
        rig.askToLead(false)
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.leadResponse == .fenced)
    }

    @Test("a follower reports to its leader whether its standby is ready")
    func reportsReadiness() {
        var rig = warming()
        for readiness in [Fitness.ServiceReadiness.warming, .ready] {
            rig.heartbeat(from: 2)
            let reported = rig.sent.compactMap { sent in
                if case .appendEntriesReply(let reply) = sent.message {
                    reply.fitness.readiness
                } else {
                    nil
                }
            }
            #expect(reported == [readiness])
            rig.askToLead()
        }
    }

    @Test("a hand-over neither stops nor waits for a standby that has not been promoted")
    func survives() {
        var rig = warming()
        rig.lead()
        _ = rig.ask(.transfer(to: NodeID(2)))
        #expect(rig.server.node.transferRefusal(to: nil, at: rig.now) == .underWay(to: NodeID(2)))
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.orders.count == 1)
    }

    @Test(
        "a promoted standby is fenced when leadership is lost, and a new standby starts as soon as it exits"
    )
    func next() {
        var rig = promoted()
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.leadResponse == .fenced)
        rig.take(.commandEnded())
        #expect(rig.orders.last == .standBy(run: rig.now.microseconds))
        #expect(rig.leadResponse == .notYet)
    }

    @Test(
        "a standby that exits is restarted after a backoff, regardless of --on-exit, and has its own exit counter"
    )
    func exits() {
        var rig = warming(.exit)
        #expect(rig.take(ended(3)).exitStatus == nil)
        #expect(rig.state()?.command?.reason == "the standby exited with status 3")
        #expect(rig.metric("raft_command_state", ",state=\"idle\"") == "1")
        #expect(rig.metric("raft_command_exits_total") == "0")
        #expect(rig.metric("raft_standby_exits_total") == "1")
        let due = rig.now + .milliseconds(100)
        rig.run(for: .milliseconds(150))
        #expect(rig.orders.dropFirst() == [.standBy(run: due.microseconds)])
    }

    @Test("a standby that exits just before its promotion does not trigger --on-exit")
    func race() {
        var rig = warming(.exit)
        rig.askToLead()
        rig.lead()
        #expect(rig.take(ended(3)).exitStatus == nil)
        #expect(rig.server.runNumber == nil)
    }

    @Test("the log warns once about a standby that has not asked to lead after a minute")
    func slow() {
        var rig = warming()
        rig.pass(.seconds(59))
        #expect(rig.messages(of: "standbySlow") == [])
        for _ in 1...2 { rig.pass(.seconds(61)) }
        #expect(rig.messages(of: "standbySlow").count == 1)
    }

    @Test(
        "raftd waits for its standby to stop after SIGTERM, and kills the standby after a second SIGTERM"
    )
    func stops() {
        var rig = warming()
        rig.askToLead()
        #expect(rig.take(.signal(.terminate)).exitStatus == nil)
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(2)))
        #expect(rig.leadResponse == .fenced)
        #expect(rig.take(.signal(.terminate)).exitStatus == nil)
        #expect(rig.orders.last == .stop(by: rig.now))
        #expect(rig.take(ended(0, .ordered)).exitStatus == 0)
    }

    @Test("a failed cleanup is retried while the standby is running")
    func cleanup() {
        var rig = warming(hasCleanup: true)
        rig.take(.prepared(commandProblem: nil, cleanupProblem: "exited with status 1"))
        rig.run(for: .milliseconds(150))
        #expect(rig.orders.dropFirst() == [.cleanUp(after: .zero)])
    }

    @Test(
        "a standby may read the local copy of the store only after the peer has caught up with a leader"
    )
    func reads() {
        var rig = warming()
        rig.server = ServiceServer(
            Rig.settings(), restoring: Rig.voter, machine: Store(), at: rig.now,
            using: &rig.generator)
        #expect(rig.take(.readStale(ticket: 1)).responses.map(\.outcome) == [.busy])
        rig.heartbeat(from: 2)
        rig.pass(.seconds(5))
        #expect(rig.take(.readStale(ticket: 2)).responses.map(\.outcome) == [.readable])
    }
}

extension Rig {
    fileprivate var leadResponse: PermissionToLead { server.permissionToLead(at: now) }

    fileprivate mutating func askToLead(_ isAsking: Bool = true) {
        take(.asksToLead(isAsking, run: server.runNumber ?? 0))
    }
}
