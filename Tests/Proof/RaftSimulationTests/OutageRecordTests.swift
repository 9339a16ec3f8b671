import RaftGuard
import RaftService
import Testing

@testable import RaftSimulation

@Suite("The records of outages, beside a client")
struct OutageRecordTests {
    @Test(
        "each incident leaves one true record, which survives a rolling reboot",
        arguments: [GuardPlan.ServiceKind.nothing, .units, .command])
    func everyIncident(service: GuardPlan.ServiceKind) {
        let settings = settings(for: service)
        var night = NightOfIncidents(settings)
        for incident in Incident.allCases where incident.isPossible(with: settings) {
            night.verify(incident)
        }
        night.verifyRecordsSurviveRollingReboot()
        #expect(night.run.cluster.violations == [])
    }

    @Test("a peer that was long away does not lengthen the record of a blackout")
    func longAbsence() {
        var night = NightOfIncidents(settings(for: .nothing))
        night.verifyAfterLongAbsence(.blackout)
        #expect(night.run.cluster.violations == [])
    }

    @Test("the record names a killed raftd, even if the first election after its death fails")
    func deathWithoutMajority() {
        var night = NightOfIncidents(settings(for: .command, peers: 2))
        night.verify(.killedDaemon)
        #expect(night.run.cluster.violations == [])
    }

    @Test(
        "a record that was corrected stays the same, as does the cause of a kill right after a save",
        arguments: [28_200_068, 28_200_075] as [UInt64])
    func afterClocksAreSet(seed: UInt64) {
        var night = NightOfIncidents(.withIncidents(peers: 2, seed: seed))
        night.verifyRandomIncidents()
        #expect(night.run.cluster.violations == [])
    }

    @Test("a blackout soon after the first start of the service has a known length")
    func earlyBlackout() {
        var night = NightOfIncidents(.withIncidents(peers: 3, seed: 92_900_067))
        night.verifyRandomIncidents()
        #expect(night.run.cluster.violations == [])
    }

    @Test("a freeze that the leader survives counts from its last sign of life", arguments: [1, 2])
    func survivedFreeze(peers: Int) {
        var night = NightOfIncidents(settings(for: .nothing, peers: peers))
        night.verify(.freeze)
        #expect(night.run.cluster.violations == [])
    }

    @Test(
        "a length is true after a cut of the whole network, and after a boot with wrong clocks",
        arguments: [Incident.cutNetwork, .blackoutWithClocksBehind, .blackoutWithClocksAhead])
    func blindPeers(incident: Incident) {
        var night = NightOfIncidents(settings(for: .nothing))
        night.verify(incident)
        #expect(night.run.cluster.violations == [])
    }

    @Test("a step of one clock does not change the length of a power cut")
    func steppedClock() {
        var night = NightOfIncidents(settings(for: .nothing))
        night.verify(.blackout)
        night.verifyOneClockChangesNoLength()
        #expect(night.run.cluster.violations == [])
    }

    @Test("a follower that hears nobody after its reboot invents no outage")
    func isolatedPeer() {
        var night = NightOfIncidents(settings(for: .nothing))
        night.verifyIsolatedPeerInventsNoOutage()
        #expect(night.run.cluster.violations == [])
    }

    @Test(
        "without a check, the outages of a service that never comes up are lower bounds",
        arguments: [GuardPlan.ServiceKind.units, .command])
    func neverUp(service: GuardPlan.ServiceKind) {
        var night = NightOfIncidents(settings(for: service, hasCheck: false))
        night.verifyServiceThatNeverComesUp()
        #expect(night.run.cluster.violations == [])
    }

    private func settings(for service: GuardPlan.ServiceKind, peers: Int = 3, hasCheck: Bool = true)
        -> Settings
    {
        var settings = Settings(peers: peers, seed: 1)
        let plan = GuardPlan(
            check: hasCheck ? HealthCheckPlan(startupGrace: .seconds(3)) : nil, service: service,
            holdsAddress: service != .command)
        settings.hasGuards = true
        settings.unitRestart.delay = .seconds(2)
        settings.command = CommandSettings(name: "service", exitPolicy: .resign, plan: plan)
        if service == .nothing { settings.command?.checkScope = .all }
        return settings
    }
}
