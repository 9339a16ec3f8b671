import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Failback to a machine whose server has failed its check while it had the address")
struct AddressFailbackTests {
    /// Returns the preferred peer 1 with the address, under `--check-on all`.
    private func leader(isPreempting: Bool = true) -> Rig {
        var settings = Rig.settings(peers: Rig.peers(2, 1, 1))
        settings.isPreempting = isPreempting
        let plan = GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true)
        var command = CommandSettings(name: "address", exitPolicy: .resign, plan: plan)
        command.checkScope = .all
        var rig = Rig(settings, command: command)
        rig.prepareWork()
        rig.passCheck()
        rig.takeAddress()
        return rig
    }

    @Test("a server that keeps failing while no other machine can take over counts once")
    func countsHandOvers() {
        var rig = leader()
        rig.isWillingToLead = false
        rig.leadOn(for: .seconds(1))
        for _ in 1...5 {
            rig.failCheck()
            rig.passCheck()
        }
        #expect(rig.remainingFailbackDelay == .zero)
        rig.isWillingToLead = true
        rig.failCheck()
        #expect(rig.secondsOfDelay == 10)
    }

    @Test("a healthy minute ends a delay that a transfer has skipped, and forgives one failure")
    func healthyMinute() {
        var rig = leader()
        let delays = [1, 1, 1, 1, 1, 61, 1].map { seconds in
            rig.leadOn(for: .seconds(seconds))
            rig.passCheck()
            rig.failCheck()
            let delay = rig.secondsOfDelay
            rig.finishHandOver()
            rig.takeAddress()
            return delay
        }
        #expect(delays == [10, 20, 40, 80, 160, 0, 10])
    }

    @Test("a server that is stopped after a drain or in a pause adds no delay and no warning")
    func plannedWork() {
        for query in [Query.drain, .pause(true)] {
            var rig = leader()
            _ = rig.ask(query)
            rig.leadOn(for: .seconds(1))
            rig.failCheck()
            _ = rig.ask(.transfer(to: nil))
            rig.finishHandOver()
            #expect(rig.remainingFailbackDelay == .zero)
            #expect(!rig.server.peer.placement.hasFailedAsLeader)
        }
    }

    @Test("a drain does not count, even while the check fails on every machine")
    func drainWhileAllFail() {
        var rig = leader()
        rig.fitness = [2: .unableToRunService(.stuck), 3: .unableToRunService(.stuck)]
        rig.leadOn(for: .seconds(1))
        rig.failCheck()
        _ = rig.ask(.drain)
        rig.leadOn(for: .seconds(1))
        #expect(rig.state()?.command?.state == .stopping)
        #expect(rig.remainingFailbackDelay == .zero)
    }

    @Test(
        "clients hear of the failure only while a failback is to come",
        arguments: [true, false])
    func report(isPreempting: Bool) {
        var rig = leader(isPreempting: isPreempting)
        rig.failCheck()
        rig.finishHandOver()
        #expect(rig.state()?.command?.health.hasFailedAsLeader == isPreempting)
        #expect(rig.state()?.command?.health.takeover == .ready)

        // A rehearsal leaves the delay as it is, so only a healthy minute ends the warning.
        for seconds in [3, 61] {
            rig.takeAddress()
            rig.leadOn(for: .seconds(seconds))
            rig.passCheck()
            _ = rig.ask(.transfer(to: nil))
            rig.finishHandOver()
            let isReported = rig.state()?.command?.health.hasFailedAsLeader
            #expect(isReported == (isPreempting && seconds < 60))
        }
    }
}

extension Rig {
    private var term: Term { server.node.durable.term }

    fileprivate var secondsOfDelay: Int { Int((remainingFailbackDelay / .seconds(1)).rounded(.up)) }

    fileprivate mutating func passCheck() {
        take(.guardReport(.checkPassed(startedAt: now)))
        take(.guardReport(.checked(.passing)))
    }

    fileprivate mutating func failCheck() {
        for count in UInt32(1)...3 {
            take(.guardReport(.checked(.failing(inARow: count, .ended(.status(7))))))
        }
        leadOn(for: .milliseconds(300))
    }

    fileprivate mutating func takeAddress() {
        fitness = [2: Fitness(.ready), 3: Fitness(.ready)]
        lead()
        take(.guardReport(.started(term, process: 0)))
        passCheck()
        leadOn(for: .milliseconds(300))
    }

    /// Lets the server recover even before the run has ended, and lets peer 2 lead.
    fileprivate mutating func finishHandOver() {
        passCheck()
        take(.guardReport(.ended(term, CommandEnd(.status(0), because: .ordered))))
        heartbeat(from: 2, term: term.next.number, configuration: server.peer.settings.digest)
    }
}
