import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("drain --monitor needs a passed check at the end of its time")
struct MonitoredCheckTests {
    /// Returns a move whose watch on peer 2 ends at second 32, and which has just reached that time.
    ///
    /// The only check so far has passed at second 0.
    private func endOfWatch(timeout: Duration? = nil) throws -> Stage {
        var stage = try Stage.proving(timeout: timeout, monitor: .seconds(30))
        stage.narrator = MoveNarrator()
        stage.prove(on: 2)
        stage.expect(.stay(on: peer2), at: 2)
        stage.setAgeOfPass(32)
        stage.expect(.stay(on: peer2), at: 32)
        return stage
    }

    @Test(
        "it waits five minutes for the next pass, whatever --timeout says, and tells the user",
        arguments: [nil, Duration.seconds(2)])
    func rareCheck(timeout: Duration?) throws {
        var stage = try endOfWatch(timeout: timeout)
        stage.setAgeOfPass(300)
        stage.expect(.stay(on: peer2), at: 300)
        stage.setAgeOfPass(0.05)
        stage.expect(.end(.proven), at: 300.1)
        #expect(stage.narration.last == "waiting for the next health check to pass on peer 2")
    }

    @Test("a run that fails after the time undoes the drain")
    func lateFailure() throws {
        var stage = try endOfWatch()
        stage.fail(on: 2)
        stage.expect(.undrain(peer1), at: 180)
    }

    @Test("a slow reply does not make an earlier pass look recent")
    func slowReply() throws {
        var stage = try endOfWatch()
        stage.setAgeOfPass(0.3)
        stage.expect(.wait, at: 32.5)
    }

    @Test("a shortened reply does not pass for that of an earlier release")
    func shortenedReply() throws {
        var stage = try endOfWatch()
        stage.change(2) {
            $0.isShortened = true
            $0.command?.reportedHealth = nil
        }
        stage.expect(.stay(on: peer2), at: 40)
    }

    @Test("a periodic worker may wait for its next start meanwhile")
    func periodicWorker() throws {
        var stage = try endOfWatch(timeout: .seconds(2))
        stage.setAgeOfPass(240)
        stage.expect(.stay(on: peer2), at: 240)
        stage.change(2) {
            $0.command?.state = .starting
            $0.command?.reportedHealth = ServiceHealth()
        }
        stage.expect(.stay(on: peer2), at: 250)
    }
}

extension Stage {
    fileprivate mutating func setAgeOfPass(_ seconds: Double) {
        change(2) { $0.command?.reportedHealth?.timeSinceSeenWorking = .seconds(seconds) }
    }
}
