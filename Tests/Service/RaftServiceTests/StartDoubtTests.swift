import Raft
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

struct StartDoubtTests {
    @Test("a follower reports a doubt, and still ranks like any other successor")
    func report() {
        var rig = Rig.withService()
        var inspection = ServiceInspection()
        inspection.startDoubts = ["/opt/app does not exist"]
        rig.take(.inspected(inspection))
        #expect(rig.state()?.command?.startDoubt == "/opt/app does not exist")
        #expect(rig.state()?.command?.health.takeover == .ready)
        #expect(rig.server.peer.fitness == Fitness())
    }

    @Test(
        "only a proven run disproves doubts, and only those with which it began",
        arguments: [false, true])
    func proof(isProven: Bool) {
        var tracker = StartDoubtTracker()
        tracker.update(["earlier"])
        tracker.advance(hasRun: false, isProven: false)
        tracker.update(["later"])
        tracker.advance(hasRun: true, isProven: isProven)
        tracker.update(["earlier", "later"])
        #expect(tracker.openDoubt == (isProven ? "later" : "earlier"))
    }
}
