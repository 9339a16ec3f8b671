import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftVerdict

@Suite("raftctl history and the web page show when the service was down")
struct OutageTests {
    private let configuration: ClusterConfiguration

    init() throws {
        let peers = (1...3).map { #"{"id":\#($0),"address":"db\#($0):7001"}"# }
        let json = #"{"cluster":"web","peers":[\#(peers.joined(separator: ","))]}"#
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    /// Returns the changes of a peer that leads the term with the same number as its id, and starts
    /// its service after 10 ms.
    private func leader(
        _ id: UInt64, from: UInt64, to: UInt64? = nil, starts: Bool = true,
        _ gaps: [ServiceDowntime] = []
    ) -> ReportedLeaderChanges {
        var changes = [
            ReportedLeaderChanges.Change(
                term: Term(id), leader: NodeID(id), cause: "handover", at: eventTime(from),
                serviceStartTime: starts ? eventTime(from + 10) : nil, gaps: gaps)
        ]
        if let to {
            changes.append(.init(term: Term(id), leader: nil, cause: "handover", at: eventTime(to)))
        }
        return ReportedLeaderChanges(peer: NodeID(id), changes: changes)
    }

    private func movingOnlyAddress(_ histories: ReportedLeaderChanges...) -> LeaderTimeline {
        LeaderTimeline(
            histories.map { history in
                var changes = history.changes
                for index in changes.indices { changes[index].isAddressOnly = true }
                return ReportedLeaderChanges(peer: history.peer, changes: changes)
            })
    }

    @Test("an outage counts once, although the address moves to a machine whose check fails too")
    func outageAcrossLeaders() {
        let first = leader(
            1, from: 0, to: 9_992, [.init(.failed, from: .seconds(5), isFromFailedCheck: true)])
        var gap = ServiceDowntime(.failed, from: .zero, isFromFailedCheck: true)
        let why =
            "the health check failed on db1; then the health check failed on db2; "
            + "the gap counts from the first failed check"
        verify(
            rows(movingOnlyAddress(first, leader(2, from: 10_000, starts: false, [gap]))),
            are: "10000 2 db2 10.0 s 8 ms 15.0 s \(why); it is still down")
        gap.until = .milliseconds(10)
        verify(
            rows(movingOnlyAddress(first, leader(2, from: 10_000, [gap]))),
            are: "10000 2 db2 10.0 s 8 ms 5.0 s \(why)")
    }

    private func rows(_ timeline: LeaderTimeline) -> [String] {
        timeline.historyTableLines(
            TextPainter(isOn: false), MachineNames(configuration), at: instant(20_000)
        ) {
            "\($0.sinceBoot.milliseconds)"
        }.dropFirst(2).map { $0.split(separator: " ").joined(separator: " ") }
    }

    private func json(_ timeline: LeaderTimeline) -> String {
        timeline.historyJSON(of: configuration, at: instant(20_000)) { _ in "x" }
    }

    @Test(
        "if a service failure causes a hand-over, the history names the machine and measures downtime from the failure"
    )
    func failure() {
        func timeline(_ cause: ServiceDowntime.Cause) -> LeaderTimeline {
            LeaderTimeline([
                leader(1, from: 0, to: 9_992, [.init(cause, from: .seconds(5))]),
                leader(2, from: 10_000),
            ])
        }
        #expect(
            rows(timeline(.failed)) == ["10000 2 db2 10.0 s 8 ms 5.0 s the service failed on db1"])
        #expect(
            rows(timeline(.stopped)) == [
                "10000 2 db2 10.0 s 8 ms 5.0 s the previous leader handed over"
            ])
        let fields = #""cause":"handover","rememberedBy":[2],"why":"the service failed on db1""#
        #expect(json(timeline(.failed)).contains(fields))
    }

    @Test("if the guard is killed, the history names the guard and does not blame the service")
    func lostGuard() {
        let restart = ServiceDowntime(.lostGuard, from: .seconds(2), until: .seconds(3))
        let sameLeader = LeaderTimeline([leader(1, from: 0, [restart])])
        #expect(rows(sameLeader) == ["2000 1 db1 1.0 s raftd's guard process was killed"])
        #expect(json(sameLeader).contains(#""cause":"lostGuard""#))

        let handOver = LeaderTimeline([
            leader(1, from: 0, to: 9_992, [.init(.lostGuard, from: .seconds(5))]),
            leader(2, from: 10_000),
        ])
        #expect(
            rows(handOver) == [
                "10000 2 db2 10.0 s 8 ms 5.0 s raftd's guard process was killed on db1"
            ])
    }

    @Test("the history says if a gap counts from the first failed health check")
    func failedCheck() {
        let timeline = LeaderTimeline([
            leader(
                1, from: 0, to: 9_992, [.init(.failed, from: .seconds(5), isFromFailedCheck: true)]),
            leader(2, from: 10_000),
        ])
        #expect(
            rows(timeline)[0].hasSuffix(
                "5.0 s the service failed on db1; the gap counts from the first failed check"))
        #expect(
            json(timeline).contains(#""noServiceBeforeMilliseconds":5010,"fromFailedCheck":true"#))
    }

    @Test("each service outage during one leader's tenure gets its own row in the history")
    func oneLeader() {
        let lapse = ServiceDowntime(.lease, from: .seconds(2), until: .seconds(3))
        let timeline = LeaderTimeline([
            leader(1, from: 0, [lapse, .init(.failed, from: .seconds(15))])
        ])
        #expect(
            rows(timeline) == [
                "2000 1 db1 1.0 s a lapsed lease ended the service",
                "15000 1 db1 5.0 s the service failed; it is still down",
            ])
        #expect(timeline.outages.map(\.until) == [eventTime(3_000), nil])
        let fields = #""gaps":[{"since":"x","milliseconds":1000,"isOver":true,"cause":"lease","#
        #expect(json(timeline).contains(fields))
    }

    @Test(
        "an outage is not split in two by an intermediate leader whose service fails immediately",
        arguments: [false, true])
    func severalLeaders(starts: Bool) {
        let timeline = LeaderTimeline([
            leader(1, from: 0, to: 2_000),
            leader(
                2, from: 2_008, to: 15_000, starts: starts,
                [.init(.failed, from: .milliseconds(20))]),
            leader(3, from: 15_690),
        ])
        #expect(timeline.outages == [Outage(since: eventTime(2_000), until: eventTime(15_700))])
    }

    @Test("in a cluster without a service, the periods without a leader count as outages")
    func noCommand() {
        let timeline = LeaderTimeline([
            leader(1, from: 0, to: 2_000, starts: false),
            leader(2, from: 2_008, to: 5_000, starts: false),
        ])
        #expect(timeline.outages.map(\.since) == [eventTime(2_000), eventTime(5_000)])
        #expect(timeline.outages.map(\.until) == [eventTime(2_008), nil])
    }
}
