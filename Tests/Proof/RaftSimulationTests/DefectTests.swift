import RaftGuard
import RaftService
import Testing

@testable import RaftSimulation

@Suite("A service that fails slowly on two of three machines")
struct DefectTests {
    @Test(
        "peers find the one machine where the service works, provided that they report their failures",
        arguments: [0, 3])
    func third(oldPeers: Int) {
        var settings = Settings(peers: 3, seed: 1)
        settings.hasGuards = true
        settings.oldPeers = oldPeers
        settings.command = CommandSettings(name: "command", exitPolicy: .resign)
        var run = SimulatedOperator(settings)
        for index in 0..<2 {
            run.cluster.peers[index].defect = .exits(
                status: 1, after: .seconds(12), passesCheck: false)
        }
        run.startWithoutFaults()
        run.verifyServiceSettlesOnWorkingMachine()
        #expect(run.hasNoViolations == (oldPeers == 0))
    }
}
