import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Starting the service and keeping it under the leader's lease")
struct CommandTests {
    @Test(
        "the service starts when the leader gains its lease, and each lease renewal extends its deadline"
    )
    func start() throws {
        var rig = Rig.withService()
        rig.lead()
        guard case .start(Term(5), let until)? = rig.orders.first else {
            Issue.record("\(rig.orders)")
            return
        }
        #expect(until > rig.now)
        #expect(rig.state()?.command?.state == .starting)
        rig.take(.guardReport(.started(Term(5), process: 812)))
        #expect(
            rig.messages(of: "commandStarted")
                == ["started ./svc (pid 812): holds the lease of term 5"])
        let before = rig.orders.count
        rig.leadOn(for: .milliseconds(250))
        let extensions = rig.orders[before...]
        #expect(!extensions.isEmpty)
        for order in extensions {
            guard case .extend(let later) = order else {
                Issue.record("\(order)")
                return
            }
            #expect(later > until)
        }
        #expect(rig.state()?.command?.processID == 812)
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.metric("raft_command_state", ",state=\"running\"") == "1")
    }

    @Test(
        "if the lease is too short to allow for a cleanup, the log suggests a longer election timeout"
    )
    func shortLease() {
        let plan = GuardPlan(hasCleanup: true)
        var rig = Rig(
            Rig.settings(
                timing: Timing(electionTimeout: .milliseconds(200) ... .milliseconds(300))),
            command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead([2])
        rig.leadOn(for: .seconds(2), [2])
        #expect(
            rig.messages(of: "leaseOutOfReach") == [
                "cannot renew its lease in time: a majority takes 0 ms to answer; in "
                    + "cluster.json, set \"electionTimeoutMilliseconds\": [410, 820]"
            ])
    }

    @Test(
        "a single-peer cluster sends lease extensions to the guard process periodically, not on every input"
    )
    func aloneInTheCluster() {
        let command = CommandSettings(name: "./svc", exitPolicy: .restart)
        var rig = Rig(Rig.settings(peers: [Rig.peer(1)]), command: command)
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        let before = rig.orders.count
        for _ in 1...200 {
            rig.now = rig.now + .microseconds(100)
            _ = rig.state()
        }
        #expect((1...2).contains(rig.orders.count - before))
        rig.run(for: .seconds(10))
        guard case .extend(let until)? = rig.orders.last else {
            Issue.record("\(rig.orders.suffix(3))")
            return
        }
        #expect(until > rig.now + GuardPlan().noticeBeforeEnd)
    }

    @Test("the leader does not start the service while its lease is about to expire")
    func endOfLease() {
        let plan = GuardPlan(hasCleanup: true)
        var rig = Rig(command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.take(.guardGone)
        while let lease = rig.server.node.lease(at: rig.now), lease > .milliseconds(149) {
            rig.run(for: .milliseconds(1))
        }
        let orders = rig.orders.count
        rig.take(.guardReport(.ready))
        #expect(rig.orders.count == orders)
        rig.leadOn(for: .milliseconds(200))
        #expect(rig.orders.count > orders)
    }

    @Test(
        "the server asks to be woken when the restart backoff ends, and then restarts the service"
    )
    func endOfBackoff() {
        var rig = Rig.running()
        rig.take(.commandEnded(1, .itself))
        let end = rig.now + .milliseconds(100)
        while rig.server.deadline < end {
            rig.now = rig.server.deadline
            rig.take(.tick)
            rig.replyAsPeers()
        }
        rig.now = end
        #expect(rig.server.deadline == end)
        let orders = rig.orders.count
        rig.take(.tick)
        #expect(rig.orders.count == orders + 1)
        #expect(rig.server.deadline > end)
    }

    @Test("the leader does not order the service to start until the guard process is ready")
    func unguarded() {
        var rig = Rig.withService()
        while rig.server.node.lease(at: rig.now) == nil {
            rig.now = max(rig.server.deadline, rig.now + .microseconds(1))
            rig.take(.tick)
            rig.replyAsPeers()
        }
        #expect(rig.orders.isEmpty)
        rig.take(.guardReport(.ready))
        #expect(rig.orders.count == 1)
    }

    @Test("a leader that loses its quorum stops extending the lease and stops the service")
    func lostLease() {
        var rig = Rig.running()
        rig.leadOn(for: .milliseconds(300))
        let orders = rig.orders.count
        rig.run(for: .seconds(1))
        #expect(!rig.server.node.isLeader)
        let later = rig.orders.dropFirst(orders)
        #expect(!later.isEmpty)
        // The guard stops the command when the lease expires, if that is earlier.
        for order in later {
            guard case .stop(let limit) = order, limit <= rig.now + GuardPlan().stopGrace else {
                Issue.record("\(later)")
                continue
            }
        }
    }

    @Test("a leader that sees a later term stops the service by the end of the lease")
    func laterTerm() {
        var rig = Rig.running()
        rig.leadOn(for: .milliseconds(300))
        guard case .extend(let until)? = rig.orders.last else {
            Issue.record("\(rig.orders)")
            return
        }
        rig.hear(.probe(Probe(term: Term(9))), from: 2, sequence: 1)
        #expect(!rig.server.node.isLeader)
        #expect(rig.orders.last == .stop(by: until))
    }

    @Test(
        "a follower reports at startup, in its log and its state, that the service's program is missing"
    )
    func missing() {
        var rig = Rig.withService()
        rig.take(.prepared(commandProblem: "no such file", cleanupProblem: nil))
        #expect(
            rig.messages(of: "commandMissing")
                == ["will not be able to start ./svc if this peer leads: no such file"])
        #expect(rig.state()?.command?.state == .cannotStart)
    }

    @Test("a follower reports that it is unfit to lead for as long as its unit cannot be started")
    func startBlockerOnFollower() {
        var rig = Rig.withService()
        rig.take(.inspected(ServiceInspection(startBlocker: "app.service is masked")))
        #expect(rig.state()?.command?.state == .cannotStart)
        #expect(rig.state()?.command?.reason == "app.service is masked")
        #expect(rig.server.peer.fitness.reason == .start)
        #expect(rig.server.peer.fitness.mustNotPreempt)

        rig.take(.inspected(ServiceInspection()))
        #expect(rig.state()?.command?.state == .idle)
        #expect(rig.server.peer.fitness == Fitness())
        #expect(rig.messages(of: "commandFound").count == 1)
    }

    @Test("a running service is not affected when its program is removed from the disk")
    func startBlockerOnLeader() {
        var rig = Rig.withService()
        rig.lead()
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
        rig.take(.inspected(ServiceInspection(startBlocker: "./svc does not exist")))
        #expect(rig.state()?.command?.state == .running)
        #expect(rig.server.peer.fitness.reason == nil)
    }

    @Test("a service is reported as unchecked until it has passed its health check")
    func unchecked() {
        let check = HealthCheckPlan(
            interval: .seconds(1), timeout: .seconds(1), failures: 3, startupGrace: .seconds(9))
        var rig = Rig(
            command: CommandSettings(
                name: "./svc", exitPolicy: .restart, plan: GuardPlan(check: check)))
        rig.lead()
        rig.take(.guardReport(.started(rig.server.node.durable.term, process: 812)))
        #expect(rig.state()?.command?.isUnchecked == true)
        rig.take(.guardReport(.checked(.passing)))
        #expect(rig.state()?.command?.isUnchecked == false)
    }

    @Test("the log reports a cleanup that failed while raftd was starting")
    func cleanupBeforeTheStart() {
        var rig = Rig.withService()
        rig.take(.prepared(commandProblem: nil, cleanupProblem: "exited with status 3"))
        #expect(rig.messages(of: "cleanupFailed") == ["the cleanup exited with status 3"])
    }
}
