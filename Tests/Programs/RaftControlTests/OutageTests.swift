import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("raftctl history and the web page show when the service was down")
struct OutageTests {
    private let configuration: ClusterConfiguration
    /// It is 08:00 on 15 January 2027.
    private let clock = HistoryClock(now: instant(20_000), date: .seconds(1_800_000_000))

    init() throws {
        let peers = (1...3).map { #"{"id":\#($0),"address":"db\#($0):7001"}"# }
        let json = #"{"cluster":"web","peers":[\#(peers.joined(separator: ","))]}"#
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    /// Returns an outage of 12 s.
    ///
    /// Each peer leads the term with its own number.
    private func record(_ cause: Outage.Cause, on old: UInt64, endedBy new: UInt64, hoursAgo: Int)
        -> OutageRecord
    {
        var outage = Outage(
            .init(cause, on: NodeID(old)),
            id: LeaderTime(Term(old), sequence: UInt64(99 - hoursAgo)))
        outage.length = .seconds(12)
        return OutageRecord(
            outage, endDate: clock.date - .seconds(3_600 * hoursAgo), term: Term(new),
            leader: NodeID(new))
    }

    private func page(_ records: OutageRecord..., clockAhead: Duration = .zero) -> OutagePage {
        var page = OutagePage(
            date: clock.date + clockAhead, time: LeaderTime(Term(3), sequence: 99))
        page.records = records.map { $0.redated(by: clockAhead) }
        page.clusterID = 7
        return page
    }

    /// Returns the timeline of peers that have restarted, and have since followed these leaders.
    private func timeline(
        _ pages: OutagePage..., leaders: [UInt64] = [3], missing: [UnreachableReason?] = []
    ) -> LeaderTimeline {
        let changes = leaders.map {
            ReportedLeaderChanges.Change(
                term: Term($0), leader: NodeID($0), cause: "handover", at: eventTime($0),
                beganEarlier: $0 == leaders[0])
        }
        var timeline = LeaderTimeline([.init(peer: NodeID(1), changes: changes, hasService: true)])
        let replies = zip(UInt64(1)..., pages).map { id, page in
            (
                peer: NodeID(id),
                pages: [
                    PeerQuery.ReceivedReply(
                        reply: .outages(page), arrivalTime: clock.now, requestTime: clock.now)
                ]
            )
        }
        timeline.add(
            MergedOutages(replies, missing: missing, clock), MachineNames(configuration), clock)
        return timeline
    }

    private func table(_ timeline: LeaderTimeline, width: Int? = 80) -> [String] {
        timeline.historyTableLines(
            TextPainter(isOn: false), MachineNames(configuration), at: clock.now, width: width,
            clock: clock.timestamp)
    }

    private var night: LeaderTimeline {
        var first = record(.drained, on: 1, endedBy: 2, hoursAgo: 9)
        first.outage.laterFailure = .init(.check, on: NodeID(3))
        var second = record(.silent, on: 2, endedBy: 3, hoursAgo: 5)
        second.outage.bound = .atMost
        return timeline(page(first, second), page(second))
    }

    @Test(
        "after all peers have restarted, a terminal shows each outage once, dated at its beginning")
    func terminal() {
        #expect(
            table(night).joined(separator: "\n") == """
                BEGAN           DOWN FOR  BACK ON  WHY
                2027-01-14 (UTC)
                22:59:48          12.0 s  db2      db1 was drained; then the health check failed
                                                   on db3
                2027-01-15 (UTC)
                02:59:48  at most 12.0 s  db3      db2 stopped answering
                """)
    }

    @Test("without an outage, a terminal of 80 columns shows the leaders in one table")
    func leadersInTerminal() {
        let lines = table(timeline(page(), leaders: [1, 2, 3]))
        #expect(lines[0].hasPrefix("SINCE     TERM  LEADER") && lines[0].hasSuffix("WHY"))
        #expect(lines[1] == "2027-01-15 (UTC)" && lines[2].hasPrefix("07:59:4"))
        #expect(lines.allSatisfy { 1...80 ~= $0.count })
    }

    @Test("a leader's time is an upper bound if no peer has seen its successor begin")
    func missedElection() {
        let changes = [1, 2].map { (term: UInt64) in
            ReportedLeaderChanges.Change(
                term: Term(term), leader: NodeID(term), cause: nil, at: eventTime(term * 5_000),
                beganEarlier: term == 2)
        }
        var timeline = LeaderTimeline([.init(peer: NodeID(3), changes: changes)])
        timeline.add(MergedOutages([], clock), MachineNames(configuration), clock)
        let rows = table(timeline, width: nil)
        #expect(rows[1].contains("at most 5.0 s") && rows[2].contains("at least 10.0 s"))
    }

    @Test("a pipe and JSON have a row for each leader, dated at its election")
    func pipe() {
        let rows = table(night, width: nil).map { $0.split(separator: " ").joined(separator: " ") }
        #expect(rows[0] == "SINCE TERM LEADER LED FOR GAP BEFORE SERVICE GAP WHY")
        #expect(
            rows[2]
                == "2027-01-15T03:00:00.000Z 3 db3 5 h 0 min - at most 12.0 s db2 stopped answering"
        )
        let json = night.historyJSON(of: configuration, at: clock.now, clock: clock.timestamp)
        #expect(json.contains(#""noServiceBeforeMilliseconds":12000,"noServiceBeforeIs":"atMost""#))
        #expect(!json.contains("beganEarlier"))
    }

    @Test("an outage through several leaders is one row")
    func severalLeaders() {
        let timeline = timeline(
            page(record(.failed, on: 1, endedBy: 3, hoursAgo: 0)), leaders: [1, 2, 3])
        #expect(
            table(timeline).dropFirst(2) == [
                "07:59:48    12.0 s  db3      the service failed on db1"
            ])
    }

    @Test(
        "an outage that lasts is listed, with or without a leader",
        arguments: [
            ([3], "it is still down"), ([], "no leader now"),
        ] as [([UInt64], String)])
    func current(leaders: [UInt64], ending: String) {
        var page = page()
        page.current = record(.failed, on: 3, endedBy: 3, hoursAgo: 0)
        page.current?.outage.bound = .atMost
        let timeline = timeline(page, leaders: leaders)
        #expect(
            table(timeline, width: 100).last
                == "07:59:48  12.0 s so far  -        the service failed on db3; \(ending)")
        #expect(!table(timeline, width: nil).joined().contains("at most"))
    }

    @Test(
        "a peer without a leader proves no outage if the missing peers could have one",
        arguments: [
            ([.noAnswer, .noAnswer], false, false), ([.noAnswer, .refused], false, true),
            ([.refused, .refused], false, true), ([.refused, .refused], true, false),
        ] as [([UnreachableReason?], Bool, Bool)])
    func isolatedPeer(missing: [UnreachableReason?], hasRestarted: Bool, isProven: Bool) throws {
        var page = page()
        page.current = record(.silent, on: 3, endedBy: 3, hoursAgo: 0)
        page.current?.outage.wereAllPeersDown = hasRestarted
        let row = try #require(table(timeline(page, leaders: [], missing: missing)).last)
        #expect(
            row
                == (isProven
                    ? "07:59:48  12.0 s so far  -        db3 stopped answering; no leader now"
                    : "07:59:48   unknown  -        db1 still hears no leader"))
    }

    @Test("in a pipe, an election within an outage has the cause of that outage")
    func electionWithinOutage() {
        let timeline = timeline(
            page(record(.failed, on: 1, endedBy: 3, hoursAgo: 0)), leaders: [1, 2, 3])
        let why = "one of several moves: the service failed on db1"
        #expect(table(timeline, width: nil)[2].hasSuffix(why))
        let json = timeline.historyJSON(of: configuration, at: clock.now, clock: clock.timestamp)
        #expect(json.contains(why))
    }

    @Test(
        "the peers' copies of a power cut give their median, in which an unknown length has no vote",
        arguments: [([9, 7_200, 9], 9), ([9, 7_200], 7_200), ([nil, nil, 60], 60)]
            as [([Int?], Int)])
    func medianLength(seconds: [Int?], expected: Int) {
        let pages = zip(UInt64(1)..., seconds).map { id, seconds in
            var copy = record(.silent, on: 2, endedBy: 3, hoursAgo: 1)
            copy.outage.length = .seconds(seconds ?? 100)
            copy.outage.bound = seconds == nil ? .unknown : .atMost
            return (peer: NodeID(id), pages: [page(copy)])
        }
        #expect(
            MergedOutages(pages).entries.map(\.record.outage.knownLength) == [.seconds(expected)])
    }

    @Test("the death of a library's peer is not that of raftd", arguments: [false, true])
    func library(isLibrary: Bool) {
        var page = page(record(.died, on: 2, endedBy: 3, hoursAgo: 1))
        page.isLibrary = isLibrary
        let program = isLibrary ? "the program" : "raftd"
        #expect(timeline(page).outages.map(\.why) == ["\(program) died on db2"])
    }

    @Test("a peer's wrong clock does not change the date")
    func wrongClock() {
        let record = record(.failed, on: 2, endedBy: 3, hoursAgo: 1)
        #expect(timeline(page(record, clockAhead: .seconds(-5_000))) == timeline(page(record)))
    }

    @Test("a machine of another cluster adds no rows")
    func otherCluster() {
        var other = page(record(.failed, on: 2, endedBy: 3, hoursAgo: 1))
        other.clusterID = 8
        #expect(timeline(other, page(), page()).outages == [])
    }

    @Test("a machine is not blamed for the outage of an earlier one with its id")
    func replacedMachine() {
        var record = record(.silent, on: 2, endedBy: 3, hoursAgo: 1)
        record.addresses[NodeID(2)] = "old:7001"
        #expect(timeline(page(record)).outages.map(\.why) == ["old stopped answering"])
    }

    @Test(
        "the JSON of an outage has the group of its reason as its cause",
        arguments: [
            (Outage.Cause.checkTimeout, "failed"), (.silent, "lease"), (.drained, "stopped"),
            (.lostGuard, "lostGuard"), (.systemdSilent, "systemdSilent"),
        ])
    func causes(reason: Outage.Cause, cause: String) {
        let timeline = timeline(page(record(reason, on: 3, endedBy: 3, hoursAgo: 1)))
        let json = timeline.outagesJSON(at: clock.now, clock: clock.timestamp)
        #expect(json.contains(#""isOver":true,"cause":"\#(cause)""#))
    }
}
