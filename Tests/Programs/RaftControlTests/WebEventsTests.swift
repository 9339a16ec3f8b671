import RaftHTTP
import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

@Suite("The event stream of raftctl serve")
struct WebEventsTests {
    @Test(
        "a client of /events gets a state event when the state changes, but not when only time passes"
    )
    func events() throws {
        var harness = try WebHarness()
        let first = harness.request("/events")
        let hasWatcher = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(hasWatcher)
        #expect(harness.handler.neededQueries == [.state])

        // Publishes a view, and returns whether the handler treats it as a possible leader change.
        func publish(_ term: UInt64, at time: UInt64) -> Bool {
            var report = report(NodeID(1), .leader, term, leader: NodeID(1))
            report.holdsLease = true
            report.command = CommandReport(state: .running, timeInState: .milliseconds(time))
            let view = answeredQuery([report, nil, nil], at: time).makeClusterView(
                of: harness.configuration, at: instant(time))
            return harness.handler.answerStateRequests(view: view, at: instant(time))
        }
        let leaderChanges = [
            publish(4, at: 0),
            publish(4, at: 100),
            publish(5, at: 200),
        ]
        #expect(leaderChanges == [true, false, true])
        #expect(harness.text(first).split(separator: "event: state").count == 3)

        func publish(nextTryIn left: Int64, at time: UInt64) -> Bool {
            var report = report(NodeID(1), .leader, 5, leader: NodeID(1))
            report.command = CommandReport(
                state: .backingOff, timeInState: .milliseconds(time),
                timeUntilRestart: .milliseconds(left))
            let view = answeredQuery([report, nil, nil], at: time).makeClusterView(
                of: harness.configuration, at: instant(time))
            return harness.handler.answerStateRequests(view: view, at: instant(time))
        }
        let changesDuringBackoff = [
            publish(nextTryIn: 400, at: 210), publish(nextTryIn: 310, at: 300),
        ]
        #expect(changesDuringBackoff == [true, false])

        let second = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(300))
        let isForAll = publish(nextTryIn: 250, at: 360)
        #expect(!isForAll)
        #expect(harness.text(second).contains("event: state\ndata: [\n"))
        #expect(harness.text(second).contains("\"nextTry\":250"), "as it is now")
        #expect(
            harness.text(first).split(separator: "event: state").count == 4, "not the newcomer's")
    }

    @Test(
        "the verdict event precedes the state event, and is sent again whenever the verdict's text changes"
    )
    func verdict() throws {
        var harness = try WebHarness()
        let watcher = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        func publishView(_ reports: [StateReport?], at time: UInt64) {
            let view = answeredQuery(reports, at: time).makeClusterView(
                of: harness.configuration, at: instant(time))
            _ = harness.handler.answerStateRequests(view: view, at: instant(time))
        }
        func lastVerdictStarts(with verdict: String) -> Bool {
            let events = harness.text(watcher).components(after: "event: verdict\ndata: ")
            return events.last?.hasPrefix(verdict) == true
        }
        publishView([leader(1), follower(2, of: 1), follower(3, of: 1)], at: 0)
        #expect(
            lastVerdictStarts(
                with:
                    #"{"text":"peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer","#
                    + #""tone":"good","leader":1,"term":4,"holdsLease":true}"#))
        let text = harness.text(watcher)
        let positions = ["event: verdict", "event: state"].map {
            text.firstRange(of: $0)?.lowerBound
        }
        #expect(try #require(positions[0]) < #require(positions[1]))

        publishView([leader(1), follower(2, of: 1), nil], at: 5)
        #expect(
            lastVerdictStarts(
                with:
                    #"{"text":"peer 1 leads term 4; 2 of 3 peers agree; the cluster cannot lose another peer; "#
                    + #"peer 3 does not answer","tone":"warning""#))
        publishView([leader(1, holdsLease: false), follower(2, of: 1), follower(3, of: 1)], at: 10)
        #expect(
            lastVerdictStarts(
                with:
                    #"{"text":"peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer; "#
                    + #"the leader does not hold the lease","tone":"warning","leader":1,"#
                    + #""term":4,"holdsLease":false}"#))
        publishView([leader(1), leader(2), follower(3, of: 1)], at: 20)
        #expect(
            lastVerdictStarts(
                with: #"{"text":"no agreed leader: peers 1 and 2 lead term 4 at the same time"#))
        #expect(
            harness.text(watcher).contains(
                #""tone":"bad","leader":null,"term":null,"holdsLease":false}"#))

        func wait(_ left: Int64, at time: UInt64) {
            var report = leader(1)
            report.command = CommandReport(
                state: .backingOff, timeInState: .zero, timeUntilRestart: .milliseconds(left))
            publishView([report, follower(2, of: 1), follower(3, of: 1)], at: time)
        }
        wait(900, at: 30)
        wait(800, at: 130)
        #expect(
            lastVerdictStarts(
                with: #"{"text":"demo is down; peer 1 leads term 4; 3 of 3 peers agree; "#
                    + #"the service on peer 1 exited","tone":"bad""#))
        #expect(harness.text(watcher).split(separator: "event: verdict").count == 6)
    }

    @Test(
        "a HEAD request for /events does not hide a new subscriber that arrives at the same time"
    )
    func watcherAndHead() throws {
        var harness = try WebHarness()
        let watcher = harness.request("/events")
        let head = harness.request("/events", "HEAD")
        let hasWatcher = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(hasWatcher)
        #expect(harness.text(watcher).contains("event: settings"))
        #expect(!harness.text(head).contains("event: settings"))
    }

    @Test("the first client of /events after an idle period gets no stale state or history")
    func watchesAfterIdlePeriod() throws {
        var harness = try WebHarness()
        let first = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        _ = harness.handler.answerStateRequests(
            view: try view([.leads(1), .follows(1, 1), .nothing]), at: instant(0))
        harness.handler.publish(
            history: "[1]", outages: "[2]", notice: nil, time: 1, at: instant(0))
        harness.handler.server.removeConnection(first)
        let second = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(9_000))
        #expect(harness.text(second).contains("event: settings"))
        #expect(!harness.text(second).contains("event: state"))
        #expect(!harness.text(second).contains("event: history"))
    }

    @Test(
        "the headline gives the duration of a leaderless period only if a client has watched since it began"
    )
    func downtime() throws {
        var harness = try WebHarness()
        func publishView(_ responses: [Saying], at time: UInt64) throws -> (Int, String) {
            let watcher = harness.request("/events")
            _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(time))
            _ = harness.handler.answerStateRequests(view: try view(responses), at: instant(time))
            return (watcher, harness.text(watcher))
        }
        let down = [Saying.refuses, .refuses, .follows(1, 4)]
        let (first, _) = try publishView([.leads(4), .follows(1, 4), .follows(1, 4)], at: 1_000)
        let (second, known) = try publishView(down, at: 9_000)
        #expect(known.contains("demo has had no leader for {for}"))
        for watcher in [first, second] { harness.handler.server.removeConnection(watcher) }
        #expect(try publishView(down, at: 9_001).1.contains("demo has no leader"))
    }

    @Test(
        "a client of /events gets the timing settings first, and then regular updates of the election timers"
    )
    func timers() throws {
        var harness = try WebHarness()
        let watcher = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(
            harness.text(watcher).contains(
                """
                event: settings
                data: {"cluster":"demo","heartbeatMilliseconds":100,\
                "electionTimeoutMilliseconds":[300,600]}
                """))

        func publishView(_ left: Int64, at time: UInt64) throws {
            var follower = follower(2, of: 1)
            follower.electionTimer = .milliseconds(left)
            let answers = answeredQuery([leader(1), follower, nil], at: time)
            _ = harness.handler.answerStateRequests(
                view: answers.makeClusterView(of: harness.configuration, at: instant(time + 2)),
                at: instant(time + 2))
        }
        try publishView(412, at: 0)
        #expect(harness.text(watcher).contains("\"electionTimer\":410"))
        try publishView(377, at: 50)
        #expect(!harness.text(watcher).contains("event: timers"))
        try publishView(402, at: 100)
        #expect(harness.text(watcher).hasSuffix("event: timers\ndata: [null,400,null]\n\n"))
        #expect(harness.text(watcher).split(separator: "event: state").count == 2)
    }

    @Test("a new commit index is sent to clients of /events, but does not count as a leader change")
    func writes() throws {
        var harness = try WebHarness()
        let watcher = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        let changes = try [0, 7, 7].enumerated().map { (time, index: UInt64) in
            let view = try changedView {
                $0[0].commitIndex = LogIndex(index)
                $0[0].term = Term(time < 2 ? 4 : 5)
            }
            return harness.handler.answerStateRequests(view: view, at: instant(UInt64(time)))
        }
        #expect(changes == [true, false, true])
        #expect(harness.text(watcher).split(separator: "event: state").count == 4)
    }

    @Test(
        "/events reports how long a frozen leader has been silent before it announces the new leader"
    )
    func answers() throws {
        var harness = try WebHarness()
        let watcher = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        func publishView(_ reports: [StateReport?], asked: [UInt64?], at time: UInt64) {
            let view = answeredQuery(reports, at: time).makeClusterView(
                of: harness.configuration, at: instant(time))
            _ = harness.handler.answerStateRequests(
                view: view, requestTimes: asked.map { $0.map(instant) }, at: instant(time))
        }
        let first = [leader(1), follower(2, of: 1), follower(3, of: 1)]
        publishView(first, asked: [8, 8, 8], at: 10)
        publishView(first, asked: [8, 50, 52], at: 60)
        #expect(!harness.text(watcher).contains("event: answers"), "once in a heartbeat")
        publishView(first, asked: [8, 90, nil], at: 110)
        #expect(harness.text(watcher).contains("event: answers\ndata: [102,20,null]\n"))
        publishView([leader(1), leader(2), follower(3, of: 2)], asked: [8, 121, 120], at: 130)
        #expect(
            harness.text(watcher).contains("event: answers\ndata: [122,40,null]\n\nevent: verdict"))
    }

    @Test(
        "a history event has a timestamp, and is not replayed to a client that connects later"
    )
    func history() throws {
        var harness = try WebHarness()
        let first = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        harness.handler.publish(
            history: "[1]", outages: "[2]", notice: nil, time: 1_764_455_000_000, at: instant(0))
        #expect(
            harness.text(first).contains(
                "event: history\ndata: {\"now\":1764455000000,\"changes\":[1],\"outages\":[2]}\n"))
        let second = harness.request("/events")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(9_000))
        #expect(!harness.text(second).contains("event: history"))
    }
}

extension String {
    /// The rest of the string after each occurrence of the text.
    fileprivate func components(after text: String) -> [Substring] {
        ranges(of: text).map { self[$0.upperBound...] }
    }
}
