import Raft
import RaftGuard
import RaftServer
import RaftService
import RaftWire
import Testing

@testable import RaftSimulation

@Suite("What moves a paused service, and what does not")
struct PauseStories {
    private func start(_ policy: ExitPolicy, peers: Int = 3, isStandby: Bool = false) throws
        -> (SimulatedOperator, host: Int)
    {
        var settings = Settings(peers: peers, seed: 1)
        settings.hasGuards = true
        settings.command = CommandSettings(name: "app", exitPolicy: policy, isStandby: isStandby)
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        return (run, try #require(run.serviceHost))
    }

    /// This is the course of `raftsim --seed 60637942 --peers 2 --defects --verdict`.
    @Test(
        "a drain moves the service to a machine without the program, where a pause keeps it",
        arguments: [ExitPolicy.restart, .resign])
    func pauseAfterDrainToBrokenMachine(policy: ExitPolicy) throws {
        var (run, origin) = try start(policy, peers: 2)
        let broken = 1 - origin
        run.cluster.setDefect(.lacksProgram, at: broken)
        run.cluster.sendQuery(.drain, to: origin)
        run.cluster.run(for: .seconds(1))
        try #require(run.cluster.leader == broken)

        run.cluster.sendQuery(.undrain, to: origin)
        run.cluster.sendQuery(.pause(true), to: broken)
        run.cluster.run(for: .seconds(30))
        #expect(run.cluster.leader == broken && run.peers[broken].server.peer.isPaused)
        #expect(!run.cluster.hostsService(origin))

        run.cluster.sendQuery(.pause(false), to: broken)
        run.cluster.run(for: .seconds(2))
        #expect(run.cluster.hostsService(origin))
        #expect(run.cluster.violations == [])
    }

    @Test(
        "a paused leader that cannot start the service still obeys a transfer and a drain",
        arguments: [Query.transfer(to: nil), .drain], [false, true])
    func order(_ query: Query, isStandby: Bool) throws {
        var (run, host) = try start(.resign, isStandby: isStandby)
        run.verifyPauseHolds(on: host, despite: .lacksProgram)
        try #require(run.peers[host].server.peer.isPaused)
        run.cluster.sendQuery(query, to: host)
        run.cluster.run(for: .seconds(2))
        #expect(try #require(run.serviceHost) != host)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "a command that ends during a pause stays only under --on-exit restart",
        arguments: ExitPolicy.allCases)
    func commandEnds(policy: ExitPolicy) throws {
        var (run, host) = try start(policy)
        run.cluster.sendQuery(.pause(true), to: host)
        run.cluster.setDefect(.exits(status: 1, after: .seconds(1), passesCheck: false), at: host)
        run.cluster.run(for: .seconds(5))
        #expect((try #require(run.cluster.leader) == host) == (policy == .restart))
        #expect(run.cluster.violations == [])
    }

    private func startUnit(seed: UInt64) throws -> (SimulatedOperator, host: Int) {
        var settings = Settings(peers: 3, seed: seed)
        settings.hasGuards = true
        settings.command = CommandSettings(
            name: "app", exitPolicy: .resign, plan: GuardPlan(service: .units))
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        return (run, try #require(run.serviceHost))
    }

    @Test(
        "a unit that the operator has stopped starts nowhere until the pause is resumed",
        arguments: SimulatedOperator.LeaderLoss.allCases, 1...2 as ClosedRange<UInt64>)
    func stoppedUnitWaits(loss: SimulatedOperator.LeaderLoss, seed: UInt64) throws {
        var (run, host) = try startUnit(seed: seed)
        run.verifyStoppedServiceWaits(on: host, despite: loss)
        #expect(run.cluster.violations == [])
        #expect(run.serviceHost != nil)
    }

    @Test(
        "a unit that runs during a forgotten pause fails over",
        arguments: SimulatedOperator.LeaderLoss.allCases, 1...2 as ClosedRange<UInt64>)
    func forgottenPause(loss: SimulatedOperator.LeaderLoss, seed: UInt64) throws {
        var (run, host) = try startUnit(seed: seed)
        run.verifyForgottenPauseFailsOver(from: host, after: loss)
        #expect(run.cluster.violations == [])
        #expect(run.serviceHost != nil)
    }

    @Test(
        "a transfer or a drain starts a unit that the operator has stopped",
        arguments: [Query.transfer(to: nil), .drain])
    func orderAfterStop(_ query: Query) throws {
        var (run, host) = try startUnit(seed: 1)
        run.cluster.sendQuery(.pause(true), to: host)
        run.cluster.run(for: .seconds(1))
        run.setServer(on: host, isRunning: false)
        run.cluster.run(for: .seconds(1))
        try #require(run.peers.allSatisfy { $0.disk.isStoppedByOperator })
        run.cluster.sendQuery(query, to: host)
        run.cluster.run(for: .seconds(2))
        #expect(try #require(run.serviceHost) != host)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "a stop still counts after a transfer or a drain has failed",
        arguments: [[Query.transfer(to: nil)], [.drain, .undrain]])
    func failedOrderAfterStop(_ queries: [Query]) throws {
        var (run, host) = try startUnit(seed: 1)
        run.cluster.sendQuery(.pause(true), to: host)
        run.cluster.run(for: .seconds(1))
        run.setServer(on: host, isRunning: false)
        run.cluster.run(for: .seconds(1))
        run.failHandOver(from: host, requestedBy: queries)
        try #require(run.cluster.leader == host)
        #expect(run.peers.allSatisfy { $0.disk.isStoppedByOperator })
        #expect(run.cluster.violations == [])
    }

    @Test("a leader that was drained before its pause hands over once it finds a successor")
    func earlierDrain() throws {
        var (run, host) = try start(.resign, peers: 2)
        for index in [1 - host, host] {
            run.cluster.sendQuery(.drain, to: index)
            run.cluster.run(for: .seconds(1))
        }
        run.cluster.sendQuery(.pause(true), to: host)
        run.cluster.run(for: .seconds(1))
        try #require(run.peers[host].server.peer.isPaused)
        run.cluster.sendQuery(.undrain, to: 1 - host)
        run.cluster.run(for: .seconds(2))
        #expect(run.serviceHost == 1 - host)
        #expect(run.cluster.violations == [])
    }
}
