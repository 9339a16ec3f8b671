import Raft
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("How precisely raftctl history reports the gap between two leaders")
struct LeaderGapTests {
    private let machines: MachineNames

    init() throws { machines = MachineNames(try cluster(of: 3)) }

    /// Returns the leader changes that one peer remembers.
    ///
    /// Peer 1 leads term 1, the peer loses that leader at `end` because of `cause`, and it learns
    /// at `next` that peer 2 leads.
    ///
    /// If the election was ordered (`isOrdered`), the loss is recorded in term 2.
    private func history(
        of peer: UInt64, end: UInt64, _ cause: String?, isOrdered: Bool = false, next: UInt64
    ) -> ReportedLeaderChanges {
        ReportedLeaderChanges(
            peer: NodeID(peer),
            changes: [
                .init(
                    term: Term(1), leader: NodeID(1), cause: nil, at: eventTime(0)),
                .init(term: Term(isOrdered ? 2 : 1), leader: nil, cause: cause, at: eventTime(end)),
                .init(
                    term: Term(2), leader: NodeID(2), cause: nil, at: eventTime(next)),
            ])
    }

    /// Returns the cells of the history table's last row, starting with the column LED FOR.
    private func cells(_ histories: ReportedLeaderChanges...) -> [String] {
        let line = LeaderTimeline(histories).historyTableLines(
            TextPainter(isOn: false), machines, at: instant(9_000)
        ) { _ in
            "x"
        }
        return (line.last ?? "").split(separator: "  ").dropFirst(3).map {
            "\($0.trimmingPrefix(" "))"
        }
    }

    @Test(
        "after a leader hangs, the leaderless gap is shown as an upper bound"
    )
    func hang() throws {
        let follower = history(of: 2, end: 1_000, "silent", next: 1_200)
        let woken = history(of: 1, end: 5_000, "higherTerm", next: 5_000)
        #expect(cells(follower, woken) == ["7.8 s", "at most 200 ms"])
        let json = LeaderTimeline([follower]).historyJSON(
            of: try cluster(of: 2), at: instant(9_000)
        ) {
            _ in ""
        }
        #expect(json.contains(#""nobodyBeforeIs":"atMost""#))
    }

    @Test(
        "after a leader crashes, the leaderless gap is exact only if that leader's guard process triggered the election"
    )
    func crash() {
        let ordered = history(of: 2, end: 1_000, "refused", isOrdered: true, next: 1_200)
        #expect(cells(ordered) == ["7.8 s", "200 ms"])
        let refused = history(of: 2, end: 1_000, "refused", next: 1_200)
        #expect(cells(refused) == ["7.8 s", "at most 200 ms"])
    }

    /// Returns the gap before the second leader, and checks that it does not depend on the order of
    /// the peers.
    private func gap(_ histories: ReportedLeaderChanges...) -> String {
        let figures = [histories, histories.reversed()].map { histories in
            let tenure = LeaderTimeline(histories).tenures[1]
            let length = tenure.gap.map { "\($0.milliseconds)" } ?? "unknown"
            return length + (tenure.gapBound.map { " \($0.rawValue)" } ?? "")
        }
        #expect(figures[0] == figures[1])
        return figures[0]
    }

    @Test(
        "one peer's exact measurement of a leaderless gap is preferred to another peer's upper bound"
    )
    func exactBeforeBound() {
        let successor = history(of: 2, end: 1_000, "refused", isOrdered: true, next: 1_036)
        let voter = history(of: 3, end: 890, "refused", next: 1_037)
        #expect(gap(successor, voter) == "36")
        #expect(gap(voter) == "147 atMost")
    }

    @Test(
        "the reported leaderless gap stays the same if the new leader restarts or a peer's reply is slow"
    )
    func stableFigure() {
        let successor = history(of: 2, end: 1_000, "refused", isOrdered: true, next: 1_036)
        let voter = history(of: 3, end: 1_002, "refused", isOrdered: true, next: 1_037)
        let slowSuccessor = history(of: 2, end: 1_060, "refused", isOrdered: true, next: 1_096)
        let slowVoter = history(of: 3, end: 1_062, "refused", isOrdered: true, next: 1_097)
        #expect(gap(successor, voter) == "35")
        #expect(gap(voter) == "35")
        #expect(gap(slowSuccessor, voter) == "35")
        #expect(gap(successor, slowVoter) == "35")
    }

    @Test(
        "the leaderless gap is the longest that any follower measured, ignoring followers that saw the new leader late"
    )
    func severalVoters() {
        let busy = history(of: 3, end: 1_030, "handover", isOrdered: true, next: 1_037)
        let prompt = history(of: 4, end: 1_001, "handover", isOrdered: true, next: 1_037)
        let absent = history(of: 5, end: 1_001, "handover", isOrdered: true, next: 6_000)
        #expect(gap(busy, prompt, absent) == "36")
    }

    @Test(
        "the leaderless gap is unknown if only a frozen follower witnessed the old leader's end"
    )
    func pausedFollower() {
        let successor = ReportedLeaderChanges(
            peer: NodeID(2),
            changes: [.init(term: Term(2), leader: NodeID(2), cause: nil, at: eventTime(1_036))])
        #expect(gap(successor, history(of: 3, end: 6_000, nil, next: 6_050)) == "unknown")
    }

    @Test(
        "the web page shows an outage with the same upper bound as the leaderless gap"
    )
    func outage() {
        let timeline = LeaderTimeline([
            history(of: 3, end: 890, "silent", next: 1_040),
            history(of: 4, end: 892, "silent", next: 1_037),
        ])
        #expect(timeline.tenures[1].gap == .milliseconds(150))
        let json = timeline.outagesJSON(at: instant(9_000)) { "\($0.sinceBoot.milliseconds)" }
        #expect(json.contains(#""since":"887","milliseconds":150,"is":"atMost","isOver":true"#))
    }

    @Test(
        "the leaderless gap is unknown if only the hung leader itself reports the leader change",
        arguments: [5_000, 5_003] as [UInt64])
    func woken(next: UInt64) {
        let cells = cells(history(of: 1, end: 5_000, "lostQuorum", next: next))
        #expect(cells.first?.hasPrefix("at least ") == true, "\(cells)")
        #expect(cells.last == "-", "\(cells)")
    }

    @Test(
        "the leaderless gap is only a lower bound if the sole report comes from a leader that lost its majority"
    )
    func alone() {
        let leader = history(of: 1, end: 1_000, "lostQuorum", next: 5_000)
        #expect(cells(leader) == ["4.0 s", "at least 4.0 s"])
        #expect(
            cells(leader, history(of: 3, end: 1_100, "silent", next: 5_000)) == ["4.0 s", "4.0 s"])
    }

    @Test("a lower bound of less than a second is not reported as the leaderless gap")
    func tinyLowerBound() {
        let successor = ReportedLeaderChanges(
            peer: NodeID(2),
            changes: [.init(term: Term(2), leader: NodeID(2), cause: nil, at: eventTime(6_000))])
        verify(gap(history(of: 1, end: 5_001, "lostQuorum", next: 6_001), successor), is: "unknown")
        verify(
            gap(history(of: 1, end: 5_000, "lostQuorum", next: 6_001), successor),
            is: "1000 atLeast")
    }
}
