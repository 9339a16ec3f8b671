import RaftCommandLine
import Raft
import RaftWire
import Testing

@testable import RaftControl

@Suite("raftctl check")
struct CheckTests {
    @Test(
        "round trips that do not fit the timing come with the values to configure",
        arguments: [
            ([], []), ([170, 1], ["✓ the longest round trip, 170 ms, fits the timing"]),
            (
                [1, 250],
                [
                    "✗ a round trip of 250 ms is too long for the timing, so the leader would "
                        + "often lose its lease; in cluster.json, set "
                        + "\"electionTimeoutMilliseconds\": [1050, 2100]"
                ]
            ),
            (
                [2_900],
                [
                    "✗ a round trip of 2.9 s is too long for the timing, so the leader would "
                        + "often lose its lease; no timing fits that: bring the peers "
                        + "nearer together"
                ]
            ),
        ] as [([Int64], [String])])
    func roundTrips(_ spans: [Int64], _ lines: [String]) throws {
        var checklist = Checklist()
        checklist.add(
            roundTrips: spans.map { .milliseconds($0) }, Timing(), in: try view([.leads(4)]))
        #expect(checklist.lines == lines)
        #expect(checklist.isGood == !lines.contains { $0.hasPrefix("✗") })
    }

    @Test(
        "if any peer guards a command, the round trip must leave it the time to stop",
        arguments: 0...2)
    func guardedCommand(of peer: Int) throws {
        let view = try changedView { $0[peer].command = CommandReport(state: .idle, since: .zero) }
        var checklist = Checklist()
        for span in [110, 111] {
            checklist.add(roundTrips: [.milliseconds(span)], Timing(), in: view)
        }
        #expect(
            checklist.lines == [
                "✓ the longest round trip, 110 ms, fits the timing",
                "✗ a round trip of 111 ms is too long for the timing, so the leader would often lose "
                    + "its lease; in cluster.json, set \"electionTimeoutMilliseconds\": [700, 1400]",
            ])
    }
}
