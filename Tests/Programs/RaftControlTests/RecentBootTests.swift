import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftVerdict

@Suite("Events that happened before this machine booted")
struct RecentBootTests {
    /// This machine has been up for one second.
    private let now = instant(1_000)

    /// Returns what peer 2 remembers: it lost peer 1 a minute ago, and took over 3 s later.
    private func failover(reportedAt time: Instant, isOver: Bool = true) -> LeaderTimeline {
        let changes = [
            LeaderChange(number: 1, term: Term(1), leader: NodeID(1), text: "", age: .seconds(90)),
            LeaderChange(number: 2, term: Term(1), leader: nil, text: "", age: .seconds(60)),
            LeaderChange(
                number: 3, term: Term(2), leader: NodeID(2), text: "", age: .seconds(57)),
        ]
        let page = LeaderChangePage(changes: changes.dropLast(isOver ? 0 : 1), hasMore: false)
        let reply = PeerQuery.ReceivedReply(
            reply: .leaderChanges(page), arrivalTime: time, requestTime: time)
        return LeaderTimeline([ReportedLeaderChanges(of: NodeID(2), [reply])])
    }

    @Test("the history keeps their times, and the gaps between them")
    func history() {
        let timeline = failover(reportedAt: now)
        #expect(timeline.tenures.map { now - $0.since } == [.seconds(90), .seconds(57)])
        #expect(timeline.tenures.map(\.gap) == [nil, .seconds(3)])
        #expect(timeline.outagesJSON(at: now) { _ in "" }.contains(#""milliseconds":3000,"#))
    }

    @Test("the live page says since when the service has been running")
    func runningService() throws {
        let view = try servingView { $0[0].command?.timeInState = .seconds(90) }
        var builder = HeadlineBuilder(view.machines)
        let json = builder.headline(for: view, at: now).json(at: now)
        #expect(json.contains(#""sinceMilliseconds":90000,"#))
    }

    @Test("the live page does not mistake a long outage for a failover that has just begun")
    func longOutage() throws {
        let view = try view([.stands(2), .stands(2), .stands(2)])
        var builder = HeadlineBuilder(view.machines)
        builder.reportedOutageStart = failover(reportedAt: now, isOver: false).leaderlessSince
        let headline = builder.headline(for: view, at: now)
        #expect(headline.tone == .bad)
        #expect(headline.json(at: now).contains(#""sinceMilliseconds":60000,"#))
    }

    @Test("the largest durations that a peer can report do not overflow")
    func absurdAge() {
        let largest = Duration.milliseconds(1 << 53)
        #expect((EventTime(now) - EventTime(largest, before: now)).milliseconds > 0)
    }

    @Test("a timestamp stays valid if the wall clock is not set yet, and the event precedes 1970")
    func unsetWallClock() {
        let timestamp = WallClock.timestamp(of: .milliseconds(-3_600_500))
        #expect(timestamp.wholeMatch(of: /1969-12-31T\d\d:\d\d:\d\d\.\d{3}Z/) != nil)
    }
}
