import RaftGuard
import RaftService
import RaftVerdict
import Testing

@testable import RaftSimulation

@Suite("A service that hangs soon after its start, and is rarely checked")
struct HangTests {
    private func cluster(_ setup: ServiceSetup, interval: Int) -> SimulatedOperator {
        let check = HealthCheckPlan(interval: .seconds(interval))
        var run = SimulatedOperator(setup.settings(priorities: [2, 1, 1], check: check))
        run.startWithoutFaults()
        return run
    }

    @Test(
        "drain --monitor undoes the deploy of such a version, and no other", .long,
        arguments: [ServiceSetup.address, .unit, .command, .standby], [false, true])
    func monitoredDrain(setup: ServiceSetup, hangs: Bool) {
        var run = cluster(setup, interval: 120)
        run.verifyMonitoredDrain(ofHangingVersion: hangs)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "drain --monitor accepts a worker that exits before its next check, but only with 0", .long,
        arguments: [ServiceSetup.command, .commandWithOnExitRestart], [0, 1])
    func monitoredWorker(setup: ServiceSetup, status: UInt32) {
        var run = cluster(setup, interval: 300)
        let end = ServiceDefect.exits(
            status: status, after: .seconds(240), passesCheck: true)
        run.cluster.setDefect(end, at: 1)
        let scenario = DrainScenario(
            timeout: nil, signalDelay: nil, isLossy: false, target: 1, monitoringTime: .seconds(30))
        #expect(run.runDrain(of: 0, scenario)?.isSuccess == (status == 0))
        #expect(run.cluster.violations == [])
    }

    @Test(
        "the failback to such a machine slows down", .long,
        arguments: [
            (ServiceSetup.addressCheckedOnLeader, 60), (.unit, 60), (.standby, 60), (.command, 300),
        ])
    func failback(setup: ServiceSetup, interval: Int) {
        var run = cluster(setup, interval: interval)
        run.verifyHangsSlowDownFailback()
        #expect(run.cluster.violations == [])
    }

    @Test("under --on-exit restart, such a spare does not keep the service")
    func spare() {
        var run = cluster(.commandWithOnExitRestart, interval: 60)
        run.verifyHangingSpareGivesServiceBack()
        #expect(run.cluster.violations == [])
    }
}
