import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict
@testable import RaftctlTestKit

@Suite("raftctl history")
struct LeaderTimelineTests {
    private let machines: MachineNames

    init() throws { machines = MachineNames(try cluster(of: 3)) }

    private func history(
        of peer: UInt64, _ changes: [(time: UInt64, term: UInt64, leader: UInt64?)]
    ) -> ReportedLeaderChanges {
        ReportedLeaderChanges(
            peer: NodeID(peer),
            changes: changes.map { change in
                ReportedLeaderChanges.Change(
                    term: Term(change.term), leader: change.leader.map { NodeID($0) },
                    cause: change.term == 1 ? "start" : "refused", at: eventTime(change.time))
            })
    }

    private func tableText(_ histories: [ReportedLeaderChanges], at now: UInt64) -> String {
        LeaderTimeline(histories).historyTableLines(
            TextPainter(isOn: false), machines, at: instant(now)
        ) {
            "\($0.sinceBoot.milliseconds)"
        }.joined(separator: "\n")
    }

    @Test(
        "the history table merges the reports of all peers into one row per leader"
    )
    func merged() {
        let story = tableText(
            [
                history(of: 1, [(100, 1, 1), (5_000, 1, nil), (5_075, 2, 2)]),
                history(of: 2, [(102, 1, 1), (5_061, 2, 2)]),
            ], at: 70_061)
        #expect(
            story == """
                SINCE  TERM  LEADER    LED FOR  GAP BEFORE  WHY
                100       1       1      4.9 s           -  no peer knew a leader
                5061      2       2  1 min 5 s       61 ms  the previous leader's process died
                """)
    }

    @Test(
        "while there is no leader, the last row of the history shows when the last leader was lost")
    func leaderless() {
        let story = tableText([history(of: 1, [(100, 1, 1), (5_000, 1, nil)])], at: 7_500)
        #expect(
            story == """
                SINCE  TERM  LEADER       LED FOR  GAP BEFORE  WHY
                100       1       1         4.9 s           -  no peer knew a leader
                5000      -  nobody  2.5 s so far           -  no leader now
                """)
    }

    @Test("the gap between two leaders is unknown if no peer remembers losing the old leader")
    func forgotten() {
        let timeline = LeaderTimeline([history(of: 2, [(100, 1, 1), (500, 2, 2)])])
        #expect(timeline.tenures.map(\.gap) == [nil, nil])
        #expect(timeline.tenures.map(\.until) == [eventTime(500), nil])
    }

    /// The changes that peer 3 remembers, which was started when peer 2 was already the leader.
    private let newcomer = ReportedLeaderChanges(
        peer: NodeID(3),
        changes: [
            .init(
                term: Term(2), leader: NodeID(2), cause: "refused", at: eventTime(900),
                beganEarlier: true),
            .init(term: Term(2), leader: nil, cause: "silent", at: eventTime(950)),
            .init(term: Term(2), leader: NodeID(2), cause: nil, at: eventTime(960)),
        ])

    @Test(
        "the length of a leader's tenure is shown as a lower bound if no reporting peer saw its election"
    )
    func beganEarlier() throws {
        let timeline = LeaderTimeline([history(of: 1, [(100, 1, 1), (500, 1, nil)]), newcomer])
        #expect(timeline.tenures.map(\.beganEarlier) == [false, true])
        #expect(timeline.tenures.map(\.gap) == [nil, nil], "nobody knows how long the gap was")
        let line = timeline.historyTableLines(
            TextPainter(isOn: false), machines, at: instant(1_900)
        ) { _ in "x"
        }
        .last
        #expect(
            line
                == "x         2       2  at least 1.0 s           -  the previous leader's process died"
        )
        let json = timeline.historyJSON(of: try cluster(of: 3), at: instant(1_900)) { _ in "x" }
        #expect(
            json.split(separator: "\n").map { $0.contains(#""beganEarlier":true"#) } == [
                false, false, true, false,
            ])
    }

    @Test(
        "a leader's start time is exact if at least one peer saw its election",
        arguments: [false, true])
    func exactBeginning(isFirst: Bool) {
        let witness = history(of: 2, [(500, 1, nil), (600, 2, 2)])
        let timeline = LeaderTimeline(isFirst ? [witness, newcomer] : [newcomer, witness])
        #expect(timeline.tenures.map(\.since) == [eventTime(600)])
        #expect(timeline.tenures.map(\.beganEarlier) == [false])
    }

    @Test(
        "a peer's incomplete history does not make the cluster appear leaderless"
    )
    func missingPage() {
        func timeline(hasMore: Bool) -> LeaderTimeline {
            let changes = [NodeID(1), nil].map { leader in
                LeaderChange(
                    number: 1, term: Term(1), leader: leader, text: "", age: .milliseconds(500))
            }
            let page = Reply.leaderChanges(LeaderChangePage(changes: changes, hasMore: hasMore))
            return LeaderTimeline([
                ReportedLeaderChanges(
                    of: NodeID(1),
                    [.init(reply: page, arrivalTime: instant(1_000), requestTime: instant(999))])
            ])
        }
        #expect(timeline(hasMore: false).leaderlessSince == eventTime(500))
        #expect(timeline(hasMore: true).leaderlessSince == nil)
        #expect(timeline(hasMore: true).tenures.count == 1)
    }

    @Test(
        "a leader's tenure ends when its successor's begins, even if the old leader notices only later"
    )
    func overlap() {
        let timeline = LeaderTimeline([
            history(of: 1, [(100, 1, 1), (700, 1, nil), (701, 2, 2)]),
            history(of: 2, [(100, 1, 1), (500, 2, 2)]),
        ])
        #expect(timeline.tenures.map(\.until) == [eventTime(500), nil])
        #expect(timeline.tenures.map(\.gap) == [nil, .zero])
    }

    @Test("the leaderless period starts at the earliest time at which any peer lost the leader")
    func firstLoss() {
        for ends in [[500, 700], [700, 500]] as [[UInt64]] {
            let timeline = LeaderTimeline(
                zip(UInt64(1)..., ends).map { history(of: $0, [(100, 1, 3), ($1, 1, nil)]) })
            #expect(timeline.leaderlessSince == eventTime(500))
        }
    }

    @Test("a leader's tenure continues if a follower loses contact with it only temporarily")
    func interruption() {
        let timeline = LeaderTimeline([history(of: 2, [(100, 1, 1), (200, 1, nil), (300, 1, 1)])])
        #expect(timeline.tenures.map(\.until) == [nil])
    }

    @Test("the last leader's tenure ends when that leader itself reports that it has stepped down")
    func over() {
        let timeline = LeaderTimeline([history(of: 1, [(100, 1, 1), (200, 1, nil)])])
        #expect(timeline.tenures.map(\.until) == [eventTime(200)])
    }

    @Test(
        "the age that a peer reports for a leader change is converted to a time on the local clock"
    )
    func ages() {
        let change = LeaderChange(
            number: 1, term: Term(1), leader: NodeID(1), text: "", age: .milliseconds(900))
        var page = LeaderChangePage(changes: [change], hasMore: false)
        page.offersOutages = true
        let reply = Reply.leaderChanges(page)
        let history = ReportedLeaderChanges(
            of: NodeID(1),
            [.init(reply: reply, arrivalTime: instant(1_000), requestTime: instant(999))])
        #expect(history.changes.map(\.at) == [eventTime(100)])
        #expect(history.hasService)
    }

    @Test("raftctl history --json prints one object for each leader's tenure")
    func json() throws {
        let timeline = LeaderTimeline([
            history(of: 1, [(100, 1, 1), (200, 1, nil)]),
            history(of: 2, [(100, 1, 1), (250, 2, 2)]),
        ])
        let json = timeline.historyJSON(of: try cluster(of: 2), at: instant(300)) {
            "\($0.sinceBoot.microseconds)"
        }
        #expect(
            json == #"""
                [
                  {"term":1,"leader":1,"address":"127.0.0.1:7001","since":"100000","ledMilliseconds":100,"isOver":true,"nobodyBeforeMilliseconds":null,"cause":"start","rememberedBy":[1,2]},
                  {"term":2,"leader":2,"address":"127.0.0.1:7002","since":"250000","ledMilliseconds":50,"isOver":false,"nobodyBeforeMilliseconds":50,"cause":"refused","rememberedBy":[2]}
                ]

                """#)
    }

    @Test("a cluster that never had a leader has an empty history")
    func empty() throws {
        let timeline = LeaderTimeline([history(of: 1, [])])
        #expect(
            timeline.historyTableLines(TextPainter(isOn: false), machines, at: instant(1)) { _ in ""
            }
                == ["the peers remember no leader"])
        #expect(timeline.historyJSON(of: try cluster(of: 1), at: instant(1)) { _ in "" } == "[]\n")
    }

    @Test(
        "a duration is printed in units that suit its size, from milliseconds to days",
        arguments: [
            (0, "0 ms"), (999, "999 ms"), (1_000, "1.0 s"), (59_999, "59.9 s"),
            (60_000, "1 min 0 s"), (3_600_000, "1 h 0 min"), (86_400_000, "1 d 0 h"), (-5, "0 ms"),
        ])
    func durations(_ milliseconds: Int, _ words: String) {
        #expect(Duration.milliseconds(milliseconds).inWords == words)
    }

    @Test("a leader's own report decides when it began, and any report adds its cause")
    func ownReport() throws {
        let own = ReportedLeaderChanges(
            peer: NodeID(1),
            changes: [
                .init(
                    term: Term(1), leader: NodeID(1), cause: "handover", at: eventTime(300),
                    hasLeaderGivenWay: true)
            ])
        func other(_ peer: UInt64, at time: UInt64) -> ReportedLeaderChanges {
            let change = ReportedLeaderChanges.Change(
                term: Term(1), leader: NodeID(1), cause: nil, at: eventTime(time))
            return ReportedLeaderChanges(peer: NodeID(peer), changes: [change])
        }
        let followers = [other(2, at: 200), other(3, at: 100)]
        verify(
            tableText(followers, at: 5_000).lastLine, is: "100       1       1    4.9 s           -"
        )
        for histories in [followers + [own], [own] + followers] {
            let timeline = LeaderTimeline(histories)
            #expect(timeline.tenures.map(\.cause) == ["handover"])
            verify(
                tableText(histories, at: 5_000),
                is: """
                    SINCE  TERM  LEADER  LED FOR  GAP BEFORE  WHY
                    300       1       1    4.7 s           -  the previous leader \
                    could not reach a majority in time, and gave way
                    """)
        }
    }
}

func eventTime(_ milliseconds: UInt64) -> EventTime { EventTime(instant(milliseconds)) }
