import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftVerdict

@Suite("drain --monitor needs a passed check at the end of its time")
struct MonitoredCheckTests {
    /// Returns a move that watches peer 2 from second 2 to second 32.
    ///
    /// The only check so far has passed at second 0.
    private func startOfWatch(timeout: Duration? = nil) throws -> Stage {
        var stage = try Stage.proving(timeout: timeout, monitor: .seconds(30))
        stage.narrator = MoveNarrator()
        stage.prove(on: 2)
        stage.setAgeOfPass(2)
        stage.expect(.stay(on: peer2), at: 2)
        return stage
    }

    private func endOfWatch(timeout: Duration? = nil) throws -> Stage {
        var stage = try startOfWatch(timeout: timeout)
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
        // A service also exits with 0 when raftd stops it for a lost address.
        stage.change(2) { $0.command?.lastStatus = 0 }
        stage.expect(.undrain(peer1), at: 33)
    }

    @Test("after the time, an exit with 0 leaves the decision to the check of the next run")
    func lateCleanExit() throws {
        var stage = try endOfWatch()
        stage.setAgeOfPass(240)
        stage.expect(.stay(on: peer2), at: 240)
        stage.exit(with: 0)
        stage.expect(.wait, at: 240.1)
        stage.prove(on: 2)
        stage.setAgeOfPass(2)
        stage.expect(.end(.proven), at: 242.2)
    }

    @Test(
        "after the time, a move undoes the drain unless it follows an exit with 0",
        arguments: [false, true])
    func lateMove(hasExited: Bool) throws {
        var stage = try endOfWatch()
        if hasExited { stage.exit(with: 0) }
        stage.start(on: 3)
        stage.expect(hasExited ? .end(.proven) : .undrain(peer1), at: 240)
    }

    @Test(
        "after the time, a crash or a stop by the check undoes the drain",
        arguments: [(1 as UInt64, false), (0, true)])
    func lateCrash(status: UInt64, failedCheck: Bool) throws {
        var stage = try endOfWatch()
        stage.exit(with: status)
        stage.change(2) { $0.command?.failedCheck = failedCheck }
        stage.expect(.undrain(peer1), at: 33)
    }

    @Test("an exit with 0 on another machine says nothing for the watched one")
    func cleanExitElsewhere() throws {
        var stage = try endOfWatch()
        stage.start(on: 3)
        stage.exit(with: 0, on: 3)
        stage.expect(.undrain(peer1), at: 33)
    }

    @Test("within the time, even an exit with 0 undoes the drain")
    func earlyCleanExit() throws {
        var stage = try startOfWatch()
        stage.exit(with: 0)
        stage.expect(.undrain(peer1), at: 31)
    }

    @Test("a slow reply does not make an earlier pass look recent")
    func slowReply() throws {
        var stage = try endOfWatch()
        stage.setAgeOfPass(0.3)
        stage.expect(.wait, at: 32.5)
    }

    @Test("a reply that has lost its health does not end the watch")
    func shortenedReply() throws {
        var stage = try startOfWatch()
        stage.change(2) {
            $0.isShortened = true
            $0.command?.reportedHealth = nil
            $0.command?.timeInState = .seconds(40)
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
    fileprivate mutating func exit(with status: UInt64, on id: UInt64 = 2) {
        fail(on: id)
        change(id) {
            $0.command?.exits += 1
            $0.command?.lastStatus = status
            $0.command?.reportedHealth?.isProven = false
            $0.command?.reportedHealth?.timeSinceSeenWorking = nil
        }
    }

    fileprivate mutating func setAgeOfPass(_ seconds: Double) {
        change(2) { $0.command?.reportedHealth?.timeSinceSeenWorking = .seconds(seconds) }
    }
}
