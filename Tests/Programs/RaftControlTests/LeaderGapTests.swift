import Raft
import Testing

@testable import RaftControl
@testable import RaftVerdict

@Suite("raftctl history claims no more about a gap than the peers know")
struct LeaderGapTests {
    private let machines: Machines

    init() throws { machines = Machines(try cluster(of: 3)) }

    /// Peer 1 leads term 1; this peer loses it at `end` for a reason, and hears of peer 2 at `next`.
    private func history(
        of peer: UInt64, end: UInt64, _ cause: String, next: UInt64
    ) -> RememberedChanges {
        RememberedChanges(
            peer: NodeID(peer),
            changes: [
                .init(
                    term: Term(1), leader: NodeID(1), cause: nil, at: instant(0),
                    commandSince: peer == 1 ? instant(10) : nil),
                .init(term: Term(1), leader: nil, cause: cause, at: instant(end)),
                .init(
                    term: Term(2), leader: NodeID(2), cause: nil, at: instant(next),
                    commandSince: peer == 2 ? instant(next + 150) : nil),
            ])
    }

    /// The cells of the last row, from the length of the leadership on.
    private func cells(_ histories: RememberedChanges...) -> [String] {
        let line = LeaderTimeline(histories).lines(Paint(isOn: false), machines, at: instant(9_000))
        { _ in
            "x"
        }
        return (line.last ?? "").split(separator: "  ").dropFirst(3).map {
            "\($0.trimmingPrefix(" "))"
        }
    }

    @Test("after a hang, the gaps are upper bounds")
    func hang() throws {
        let follower = history(of: 2, end: 1_000, "silent", next: 1_200)
        let woken = history(of: 1, end: 5_000, "higherTerm", next: 5_000)
        #expect(cells(follower, woken) == ["7.8 s", "at most 200 ms", "at most 350 ms"])
        let json = LeaderTimeline([follower]).json(of: try cluster(of: 2), at: instant(9_000)) {
            _ in ""
        }
        #expect(json.contains(#""nobodyBeforeIs":"atMost""#))
        #expect(json.contains(#""noServiceBeforeIs":"atMost""#))
        #expect(
            cells(history(of: 2, end: 1_000, "refused", next: 1_200)) == [
                "7.8 s", "200 ms", "350 ms",
            ])
    }

    @Test(
        "a gap is unknown if only the leader that hung remembers it",
        arguments: [5_000, 5_003] as [UInt64])
    func woken(next: UInt64) {
        let cells = cells(history(of: 1, end: 5_000, "lostQuorum", next: next))
        #expect(cells.first?.hasPrefix("at least ") == true && cells.last == "-", "\(cells)")
    }

    @Test("a leader that lost its majority knows a lower bound, and a follower confirms it")
    func alone() {
        let leader = history(of: 1, end: 1_000, "lostQuorum", next: 5_000)
        #expect(cells(leader) == ["4.0 s", "at least 4.0 s"])
        #expect(
            cells(leader, history(of: 3, end: 1_100, "silent", next: 5_000)) == ["4.0 s", "4.0 s"])
    }
}
