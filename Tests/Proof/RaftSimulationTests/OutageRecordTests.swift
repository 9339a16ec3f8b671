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

    @Test("a freeze that the leader survives counts from its last sign of life", arguments: [1, 2])
    func survivedFreeze(peers: Int) {
        var night = NightOfIncidents(settings(for: .nothing, peers: peers))
        night.verify(.freeze)
        #expect(night.run.cluster.violations == [])
    }

    private func settings(for service: GuardPlan.ServiceKind, peers: Int = 3) -> Settings {
        var settings = Settings(peers: peers, seed: 1)
        let plan = GuardPlan(
            check: HealthCheckPlan(startupGrace: .seconds(3)), service: service,
            holdsAddress: service != .command)
        settings.hasGuards = true
        settings.unitRestart.delay = .seconds(2)
        settings.command = CommandSettings(name: "service", exitPolicy: .resign, plan: plan)
        if service == .nothing { settings.command?.checkScope = .all }
        return settings
    }
}
