import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite struct PauseMessageTests {
    @Test(
        "the log says what a pause does, which differs between raftd and the library",
        arguments: [
            (true, "it leaves the service to the operator"),
            (nil, "it does not hand over to a peer with a higher priority"),
        ] as [(Bool?, String)])
    func effect(hasCommand: Bool?, effect: String) {
        var settings = Rig.settings()
        settings.hasCommand = hasCommand
        var rig = Rig(settings)
        rig.lead()
        _ = rig.sendControlRequest(.pause(true))
        #expect(rig.messages(of: "paused") == ["is paused: \(effect) until raftctl resume"])
    }
}
