import Raft
import RaftGuard
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A standby starts on every peer, and gets its term only under a confirmed lease")
struct StandbyTests {
    private func warming(
        _ policy: CommandSettings.ExitPolicy = .restart, hasCleanup: Bool = false,
        _ settings: ServerSettings = Rig.settings()
    ) -> Rig {
        let plan = GuardPlan(hasCleanup: hasCleanup, grace: .seconds(2))
        var rig = Rig(
            settings,
            command: CommandSettings(name: "./svc", exitPolicy: policy, plan: plan, isStandby: true)
        )
        rig.take(.guardReport(.ready))
        rig.take(.guardReport(.started(.zero, process: 812)))
        return rig
    }

    private func answered() -> Rig {
        var rig = warming()
        rig.askToLead()
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    private func ended(_ status: UInt32, _ reason: CommandEnd.Reason = .itself) -> ServiceInput {
        .guardReport(.ended(.zero, CommandEnd(.status(status), because: reason)))
    }

    @Test("it starts at once, except on a witness")
    func starts() {
        #expect(warming().orders == [.standBy(run: 1_000_000_000)])
        let witness = ClusterFile.Peer(
            id: NodeID(1), address: "10.0.0.1:7001", endpoint: Rig.endpoint(1), priority: 0)
        var rig = warming(.restart, Rig.settings(peers: [witness, Rig.peer(2), Rig.peer(3)]))
        #expect(rig.orders == [])
        #expect(rig.state()?.command?.standby == nil)
    }

    @Test("the answer needs a question, the lease and the guard's confirmation")
    func answer() throws {
        var rig = warming()
        rig.lead()
        #expect(rig.orders.count == 1)
        rig.askToLead()
        let lease = try #require(rig.server.node.lease(at: rig.now))
        #expect(rig.orders.last == .lead(Term(5), leaseUntil: rig.now + lease))
        #expect(rig.answer == .notYet)
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.answer == .granted(Term(5)))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.server.leadResponse(at: rig.now + lease - .milliseconds(60)) == .fenced)
    }

    @Test("a peer is ready only while a question waits, and it is neither stopped nor drained")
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

    @Test("a standby that withdraws its question just before the answer is ended")
    func lateWithdrawal() {
        var rig = warming()
        rig.askToLead()
        rig.lead()
        rig.askToLead(false)
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(rig.answer == .fenced)
    }

    @Test("a follower tells its leader whether it is ready")
    func tells() {
        var rig = warming()
        for readiness in [Fitness.Readiness.warming, .ready] {
            rig.heartbeat(from: 2)
            let told = rig.sent.compactMap { sent in
                if case .appendEntriesReply(let reply) = sent.message {
                    reply.fitness.readiness
                } else {
                    nil
                }
            }
            #expect(told == [readiness])
            rig.askToLead()
        }
    }

    @Test("a hand-over neither ends a standby nor waits for it")
    func survives() {
        var rig = warming()
        rig.lead()
        _ = rig.ask(.transfer(to: NodeID(2)))
        #expect(rig.server.node.transferRefusal(to: nil, at: rig.now) == .underWay(to: NodeID(2)))
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.orders.count == 1)
    }

    @Test(
        "after the answer, a lost leadership ends the command, and the next standby starts at once")
    func next() {
        var rig = answered()
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.answer == .fenced)
        rig.take(.commandEnded())
        #expect(rig.orders.last == .standBy(run: rig.now.microseconds))
        #expect(rig.answer == .notYet)
    }

    @Test(
        "a standby that exits is restarted after a pause, whatever --on-exit says, and raises no alarm"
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

    @Test("a standby that has ended before its guard read the order to lead counts as a standby")
    func race() {
        var rig = warming(.exit)
        rig.askToLead()
        rig.lead()
        #expect(rig.take(ended(3)).exitStatus == nil)
        #expect(rig.server.runNumber == nil)
    }

    @Test("a standby that never asks is reported once")
    func slow() {
        var rig = warming()
        rig.pass(.seconds(59))
        #expect(rig.messages(of: "standbySlow") == [])
        for _ in 1...2 { rig.pass(.seconds(61)) }
        #expect(rig.messages(of: "standbySlow").count == 1)
    }

    @Test("SIGTERM gives a standby its grace, a second one kills it, and raftd waits for its end")
    func stops() {
        var rig = warming()
        rig.askToLead()
        #expect(rig.take(.signal(.terminate)).exitStatus == nil)
        #expect(rig.orders.last == .stop(by: rig.now + .seconds(2)))
        #expect(rig.answer == .fenced)
        #expect(rig.take(.signal(.terminate)).exitStatus == nil)
        #expect(rig.orders.last == .stop(by: rig.now))
        #expect(rig.take(ended(0, .ordered)).exitStatus == 0)
    }

    @Test("a failed clean-up is repeated beside the standby")
    func cleanup() {
        var rig = warming(hasCleanup: true)
        rig.take(.prepared(commandProblem: nil, cleanupProblem: "exited with status 1"))
        rig.run(for: .milliseconds(150))
        #expect(rig.orders.dropFirst() == [.cleanUp(after: .zero)])
    }

    @Test("a standby may read its peer's copy only after that has caught up once")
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
    fileprivate var answer: LeadResponse { server.leadResponse(at: now) }

    fileprivate mutating func askToLead(_ isAsking: Bool = true) {
        take(.asksToLead(isAsking, run: server.runNumber ?? 0))
    }
}
