import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("The library says when work does not run")
struct IdleWorkTests {
    private func workingLeader() -> Rig {
        var rig = Rig()
        rig.take([.workExpected, .workWaiting])
        rig.lead()
        return rig
    }

    @Test("work that has returned is logged once per term, and reported until that term ends")
    func returnedWork() {
        var rig = workingLeader()
        for (term, lines) in [(UInt64(6), 1), (8, 2)] {
            #expect(rig.state()?.command?.hasWorkReturned == false)
            rig.take([.workFinished(error: nil), .workEnded])
            rig.take(.workFinished(error: nil))
            rig.leadOn(for: .seconds(1))
            let report = rig.state()?.command
            #expect(report?.hasWorkReturned == true && report?.state == .running)
            #expect(rig.messages(of: "workReturned").count == lines)
            rig.heartbeat(from: 2, term: term)
            rig.take(.workWaiting)
            #expect(rig.state()?.command?.hasWorkReturned == false)
            rig.lead()
        }
    }

    @Test("one warning covers the calls that wait behind other work, and comes after 10 s")
    func waitingCalls() {
        var rig = workingLeader()
        rig.leadOn(for: .seconds(20))
        rig.take([.workQueued(ticket: 1), .workQueued(ticket: 2)])
        #expect(rig.countWarnings(after: [9, 1, 30]) == [0, 1, 1])
        rig.take(.workQueued(ticket: 3))
        #expect(rig.countWarnings(after: [9, 1]) == [1, 2])
    }

    @Test("the wait of a call goes on behind the next work, but ends when its turn comes")
    func movingQueue() {
        var rig = workingLeader()
        rig.take(.workQueued(ticket: 1))
        rig.leadOn(for: .seconds(3))
        rig.take(.workQueued(ticket: 2))
        rig.leadOn(for: .seconds(3))
        rig.take([.workEnded, .workDequeued(ticket: 1), .workWaiting])
        #expect(rig.countWarnings(after: [6, 1]) == [0, 1])
    }

    @Test("the time as a follower does not count, because all calls then wait for the lease")
    func follower() {
        var rig = workingLeader()
        rig.take([.workQueued(ticket: 1), .workQueued(ticket: 2)])
        rig.heartbeat(from: 2, term: 6)
        rig.take([.workEnded, .workDequeued(ticket: 1), .workWaiting])
        rig.run(for: .seconds(20))
        rig.lead()
        #expect(rig.countWarnings(after: [9, 2]) == [0, 1])
    }

    @Test("in the library, a pause does not keep the leadership on a peer whose work is stuck")
    func stuckWorkDuringPause() {
        var rig = workingLeader()
        rig.heartbeat(from: 2, term: 6)
        rig.lead()
        #expect(rig.sendControlRequest(.pause(true))?.isAccepted == true)
        rig.leadOn(for: .seconds(11))
        #expect(rig.messages(of: "failingHandOver").first?.contains("does not end") == true)
    }
}

extension Rig {
    /// Leads on for each number of seconds, and returns how many warnings there are after each.
    fileprivate mutating func countWarnings(after seconds: [Int]) -> [Int] {
        seconds.map {
            leadOn(for: .seconds($0))
            return messages(of: "workWaits").count
        }
    }
}
