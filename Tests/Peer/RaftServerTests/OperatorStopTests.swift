import Testing

@testable import RaftServer

@Suite("A service that the operator has stopped")
struct OperatorStopTests {
    @Test("a new leader is paused if it knows of the stop", arguments: [false, true])
    func newLeader(isStopped: Bool) {
        var settings = Rig.settings()
        settings.isStoppedByOperator = isStopped
        var rig = Rig(settings)
        rig.lead()
        #expect(rig.server.peer.isPaused == isStopped)
    }
}
