import Raft
import Testing

@testable import RaftServer

@Suite("The schedule of repeated queries to other machines")
struct QueryScheduleTests {
    private typealias OpenQuery = QuerySchedule.OpenQuery

    private func at(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

    @Test("a pending query is sent immediately, and then repeated at its own interval")
    func repeated() {
        var schedule = QuerySchedule()
        let open = [
            OpenQuery(topic: .logs, interval: .milliseconds(100)),
            OpenQuery(topic: .path(NodeID(2)), interval: .milliseconds(50)),
        ]
        let asked = [0, 49, 50, 100].map { schedule.takeDueTopics(of: open, at: at($0)) }
        #expect(
            asked == [
                [.logs, .path(NodeID(2))], [], [.path(NodeID(2))], [.logs, .path(NodeID(2))],
            ])
        #expect(schedule.deadline == at(150))
    }

    @Test(
        "a query that is withdrawn before its first attempt is never sent"
    )
    func closed() {
        var schedule = QuerySchedule()
        let open = [
            OpenQuery(topic: .records, interval: .milliseconds(250), delaysFirstAttempt: true)
        ]
        #expect(schedule.takeDueTopics(of: open, at: at(0)) == [])
        #expect(schedule.deadline == at(250))
        #expect(schedule.takeDueTopics(of: [], at: at(200)) == [])
        #expect(schedule.deadline == nil)
        #expect(schedule.takeDueTopics(of: open, at: at(250)) == [])
        #expect(schedule.deadline == at(500))
    }

    @Test(
        "shortening a query's interval makes the next attempt earlier, but lengthening it does not postpone that attempt"
    )
    func changedInterval() {
        var schedule = QuerySchedule()
        let deadlines = [(0, 1_000), (100, 250), (200, 1_000)].map { now, interval in
            _ = schedule.takeDueTopics(
                of: [OpenQuery(topic: .newMachines, interval: .milliseconds(interval))], at: at(now)
            )
            return schedule.deadline
        }
        #expect(deadlines == [at(1_000), at(350), at(350)])
    }
}
