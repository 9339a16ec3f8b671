import RaftHTTP
import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftControl

@Suite("The event stream of raftctl serve")
struct WebEventsTests {
    @Test("watchers are notified only of changes")
    func events() throws {
        var desk = try WebDesk()
        let first = desk.ask("/events")
        let hasWatcher = desk.service.answerImmediateRequests(at: instant(0))
        #expect(hasWatcher)
        #expect(desk.service.neededQueries == [.state])

        func isNews(_ term: UInt64, at time: UInt64) -> Bool {
            var report = report(NodeID(1), .leader, term, leader: NodeID(1))
            report.holdsLease = true
            report.command = CommandReport(state: .running, timeInState: .milliseconds(time))
            let view = heard([report, nil, nil], at: time).view(
                of: desk.configuration, at: instant(time))
            return desk.service.answer(view: view, at: instant(time))
        }
        let news = [
            isNews(4, at: 0),
            isNews(4, at: 100),
            isNews(5, at: 200),
        ]
        #expect(news == [true, false, true])
        #expect(desk.text(first).split(separator: "event: state").count == 3)

        func isNews(nextTryIn left: Int64, at time: UInt64) -> Bool {
            var report = report(NodeID(1), .leader, 5, leader: NodeID(1))
            report.command = CommandReport(
                state: .backingOff, timeInState: .milliseconds(time),
                timeUntilRestart: .milliseconds(left))
            let view = heard([report, nil, nil], at: time).view(
                of: desk.configuration, at: instant(time))
            return desk.service.answer(view: view, at: instant(time))
        }
        let pauses = [isNews(nextTryIn: 400, at: 210), isNews(nextTryIn: 310, at: 300)]
        #expect(pauses == [true, false])

        let second = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(300))
        let isForAll = isNews(nextTryIn: 250, at: 360)
        #expect(!isForAll)
        #expect(desk.text(second).contains("event: state\ndata: [\n"))
        #expect(desk.text(second).contains("\"nextTry\":250"), "as it is now")
        #expect(desk.text(first).split(separator: "event: state").count == 4, "not the newcomer's")
    }

    @Test("the verdict is sent before each state, and again when its text changes")
    func verdict() throws {
        var desk = try WebDesk()
        let watcher = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        func look(_ reports: [StateReport?], at time: UInt64) {
            let view = heard(reports, at: time).view(of: desk.configuration, at: instant(time))
            _ = desk.service.answer(view: view, at: instant(time))
        }
        func told(_ verdict: String) -> Bool {
            let events = desk.text(watcher).components(after: "event: verdict\ndata: ")
            return events.last?.hasPrefix(verdict) == true
        }
        look([leader(1), follower(2, of: 1), follower(3, of: 1)], at: 0)
        #expect(
            told(
                #"{"text":"peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer","#
                    + #""tone":"good","leader":1,"term":4,"holdsLease":true}"#))
        let text = desk.text(watcher)
        let places = ["event: verdict", "event: state"].map { text.firstRange(of: $0)?.lowerBound }
        #expect(try #require(places[0]) < #require(places[1]))

        look([leader(1), follower(2, of: 1), nil], at: 5)
        #expect(
            told(
                #"{"text":"peer 1 leads term 4; 2 of 3 peers agree; the cluster cannot lose another peer; "#
                    + #"peer 3 does not answer","tone":"warning""#))
        look([leader(1, holdsLease: false), follower(2, of: 1), follower(3, of: 1)], at: 10)
        #expect(
            told(
                #"{"text":"peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer; "#
                    + #"the leader does not hold the lease","tone":"warning","leader":1,"#
                    + #""term":4,"holdsLease":false}"#))
        look([leader(1), leader(2), follower(3, of: 1)], at: 20)
        #expect(told(#"{"text":"no agreed leader: peers 1 and 2 lead term 4 at the same time"#))
        #expect(
            desk.text(watcher).contains(
                #""tone":"bad","leader":null,"term":null,"holdsLease":false}"#))

        func wait(_ left: Int64, at time: UInt64) {
            var report = leader(1)
            report.command = CommandReport(
                state: .backingOff, timeInState: .zero, timeUntilRestart: .milliseconds(left))
            look([report, follower(2, of: 1), follower(3, of: 1)], at: time)
        }
        wait(900, at: 30)
        wait(800, at: 130)
        #expect(
            told(
                #"{"text":"demo is down; peer 1 leads term 4; 3 of 3 peers agree; "#
                    + #"the service on peer 1 exited","tone":"bad""#))
        #expect(desk.text(watcher).split(separator: "event: verdict").count == 6)
    }

    @Test("a new watcher is noticed even if a HEAD request arrives in the same turn")
    func watcherAndHead() throws {
        var desk = try WebDesk()
        let watcher = desk.ask("/events")
        let head = desk.ask("/events", "HEAD")
        let hasWatcher = desk.service.answerImmediateRequests(at: instant(0))
        #expect(hasWatcher)
        #expect(desk.text(watcher).contains("event: settings"))
        #expect(!desk.text(head).contains("event: settings"))
    }

    @Test("the first watcher after an idle period gets no stale state or history")
    func watchesAnew() throws {
        var desk = try WebDesk()
        let first = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        _ = desk.service.answer(
            view: try view([.leads(1), .follows(1, 1), .nothing]), at: instant(0))
        desk.service.publish(history: "[1]", outages: "[2]", time: 1, at: instant(0))
        desk.service.server.removeConnection(first)
        let second = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(9_000))
        #expect(desk.text(second).contains("event: settings"))
        #expect(!desk.text(second).contains("event: state"))
        #expect(!desk.text(second).contains("event: history"))
    }

    @Test("The headline says how long there has been no leader only if it was watched throughout")
    func downtime() throws {
        var desk = try WebDesk()
        func look(_ sayings: [Saying], at time: UInt64) throws -> (Int, String) {
            let watcher = desk.ask("/events")
            _ = desk.service.answerImmediateRequests(at: instant(time))
            _ = desk.service.answer(view: try view(sayings), at: instant(time))
            return (watcher, desk.text(watcher))
        }
        let down = [Saying.refuses, .refuses, .follows(1, 4)]
        let (first, _) = try look([.leads(4), .follows(1, 4), .follows(1, 4)], at: 1_000)
        let (second, known) = try look(down, at: 9_000)
        #expect(known.contains("demo has had no leader for {for}"))
        for watcher in [first, second] { desk.service.server.removeConnection(watcher) }
        #expect(try look(down, at: 9_001).1.contains("demo has no leader"))
    }

    @Test("watchers get the configured timing first, and the election timers between states")
    func timers() throws {
        var desk = try WebDesk()
        let watcher = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        #expect(
            desk.text(watcher).contains(
                """
                event: settings
                data: {"cluster":"demo","heartbeatMilliseconds":100,\
                "electionTimeoutMilliseconds":[300,600]}
                """))

        func look(_ left: Int64, at time: UInt64) throws {
            var follower = follower(2, of: 1)
            follower.electionTimer = .milliseconds(left)
            let answers = heard([leader(1), follower, nil], at: time)
            _ = desk.service.answer(
                view: answers.view(of: desk.configuration, at: instant(time + 2)),
                at: instant(time + 2))
        }
        try look(412, at: 0)
        #expect(desk.text(watcher).contains("\"electionTimer\":410"))
        try look(377, at: 50)
        #expect(!desk.text(watcher).contains("event: timers"))
        try look(402, at: 100)
        #expect(desk.text(watcher).hasSuffix("event: timers\ndata: [null,400,null]\n\n"))
        #expect(desk.text(watcher).split(separator: "event: state").count == 2)
    }

    @Test("a write to the store is sent to watchers, but does not count as a change of leader")
    func writes() throws {
        var desk = try WebDesk()
        let watcher = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        let changes = try [0, 7, 7].enumerated().map { (time, index: UInt64) in
            let view = try changedView {
                $0[0].commitIndex = LogIndex(index)
                $0[0].term = Term(time < 2 ? 4 : 5)
            }
            return desk.service.answer(view: view, at: instant(UInt64(time)))
        }
        #expect(changes == [true, false, true])
        #expect(desk.text(watcher).split(separator: "event: state").count == 4)
    }

    @Test("the time of a frozen leader's last answer is sent before its successor's state")
    func answers() throws {
        var desk = try WebDesk()
        let watcher = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        func look(_ reports: [StateReport?], asked: [UInt64?], at time: UInt64) {
            let view = heard(reports, at: time).view(of: desk.configuration, at: instant(time))
            _ = desk.service.answer(
                view: view, asked: asked.map { $0.map(instant) }, at: instant(time))
        }
        let first = [leader(1), follower(2, of: 1), follower(3, of: 1)]
        look(first, asked: [8, 8, 8], at: 10)
        look(first, asked: [8, 50, 52], at: 60)
        #expect(!desk.text(watcher).contains("event: answers"), "once in a heartbeat")
        look(first, asked: [8, 90, nil], at: 110)
        #expect(desk.text(watcher).contains("event: answers\ndata: [102,20,null]\n"))
        look([leader(1), leader(2), follower(3, of: 2)], asked: [8, 121, 120], at: 130)
        #expect(
            desk.text(watcher).contains("event: answers\ndata: [122,40,null]\n\nevent: verdict"))
    }

    @Test("the history is sent with its timestamp, and a new watcher gets no stale history")
    func history() throws {
        var desk = try WebDesk()
        let first = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        desk.service.publish(
            history: "[1]", outages: "[2]", time: 1_764_455_000_000, at: instant(0))
        #expect(
            desk.text(first).contains(
                "event: history\ndata: {\"now\":1764455000000,\"changes\":[1],\"outages\":[2]}\n"))
        let second = desk.ask("/events")
        _ = desk.service.answerImmediateRequests(at: instant(9_000))
        #expect(!desk.text(second).contains("event: history"))
    }
}

extension String {
    /// The rest of the string after each occurrence of the text.
    fileprivate func components(after text: String) -> [Substring] {
        ranges(of: text).map { self[$0.upperBound...] }
    }
}
