import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit

@Suite("raftctl watch")
struct WatchTests {
    private let led: [Saying] = [.leads(4), .follows(1, 4), .follows(1, 4)]
    private let leaderless: [Saying] = [.refuses, .follows(1, 4), .follows(1, 4)]
    private let succeeded: [Saying] = [.refuses, .leads(5), .follows(2, 5)]

    /// Returns the lines that `raftctl watch` prints for the given views, each of which is paired
    /// with its time in milliseconds.
    private func lines(_ views: [(UInt64, [Saying])]) throws -> [String] {
        var watcher = LeaderChangeDetector(from: instant(0), initialTimeout: .milliseconds(500))
        return try views.compactMap { time, responses in
            watcher.detectChange(in: try view(responses), at: instant(time))?.line(at: "\(time)")
        }
    }

    @Test("raftctl watch reports the first leader only once")
    func first() throws {
        #expect(try lines([(0, [.nothing]), (5, led), (9, led)]) == ["5 peer 1 leads term 4"])
    }

    @Test("a quick leader change is reported in one line that includes the time without a leader")
    func succession() throws {
        #expect(
            try lines([(5, led), (100, leaderless), (140, succeeded)]) == [
                "5 peer 1 leads term 4",
                "140 peer 2 leads term 5; no leader was seen for 40 ms",
            ])
    }

    @Test("raftctl watch reports nothing if the leader is missing only briefly and then returns")
    func blink() throws {
        #expect(
            try lines([(5, led), (100, leaderless), (149, leaderless), (150, led)])
                == ["5 peer 1 leads term 4"])
    }

    @Test("raftctl watch reports a leader's prolonged absence, and later its return")
    func loss() throws {
        #expect(
            try lines([
                (5, led), (100, leaderless), (150, leaderless), (160, leaderless), (300, led),
            ]) == [
                "5 peer 1 leads term 4",
                "150 no agreed leader: the others say that peer 1 leads term 4, but it does not answer: "
                    + "wait for an election with raftctl wait --not 1",
                "300 peer 1 leads term 4; no leader was seen for 200 ms",
            ])
    }

    @Test("when raftctl watch starts, it reports a missing leader only after the full timeout")
    func slowStart() throws {
        #expect(try lines([(0, leaderless), (499, leaderless)]) == [])
        #expect(try lines([(0, leaderless), (500, leaderless), (600, leaderless)]).count == 1)
    }

    @Test("watch --json prints each leader change as one JSON object on one line")
    func json() throws {
        let address = try cluster(of: 2).peers[1].address
        let change = LeaderChangeNotice(
            leadership: leadership(2, 5), address: address, cause: "refused", gap: .milliseconds(61)
        )
        #expect(
            change.json(at: "now")
                == #"{"time":"now","leader":2,"address":"127.0.0.1:7002","term":5,"#
                + #""cause":"refused","text":"peer 2 leads term 5: the previous leader's process died; "#
                + #"no leader was seen for 61 ms"}"# + "\n")
        #expect(
            LeaderChangeNotice(lost: nil, verdict: "none").json(at: "now")
                == #"{"time":"now","leader":null,"address":null,"term":null,"cause":null,"#
                + #""text":"none"}"# + "\n")
    }

    @Test(
        "on a terminal, the state table is redrawn in place and leader changes scroll by above it")
    func screen() {
        var screen = TerminalStatusArea()
        #expect(
            screen.redrawSequence(showing: ["a", "b"]) == "\r\u{1B}[J\u{1B}[?7la\nb\n\u{1B}[?7h")
        #expect(screen.redrawSequence(showing: ["a", "b"]) == "")
        #expect(
            screen.redrawSequence(showing: ["a", "c"], printingAbove: ["x"])
                == "\r\u{1B}[2A\u{1B}[Jx\n\u{1B}[?7la\nc\n\u{1B}[?7h")
    }

    @Test(
        "colours are used only on a terminal, and not with NO_COLOR or TERM=dumb",
        arguments: [
            (true, [:], true), (false, [:], false), (true, ["NO_COLOR": "1"], false),
            (true, ["NO_COLOR": ""], true), (true, ["TERM": "dumb"], false),
        ])
    func colours(_ isTerminal: Bool, _ variables: [String: String], _ isOn: Bool) {
        let console = Console(isTerminal: isTerminal, environment: Environment(variables))
        #expect(console.paint.isOn == isOn)
    }

    @Test("raftctl watch gives a gap from 10 ms, and polls quickly only while there is no leader")
    func shortGaps() throws {
        verify(
            try lines([(50, led), (100, leaderless), (109, succeeded)]),
            are: """
                50 peer 1 leads term 4
                109 peer 2 leads term 5
                """)
        verify(
            try lines([(50, led), (100, leaderless), (110, succeeded)]),
            are: """
                50 peer 1 leads term 4
                110 peer 2 leads term 5; no leader was seen for 10 ms
                """)
        var detector = LeaderChangeDetector(from: instant(0), initialTimeout: .seconds(1))
        let losses = try [led, leaderless, succeeded].map {
            _ = detector.detectChange(in: try view($0), at: instant(5))
            return detector.hasLostLeader
        }
        #expect(losses == [false, true, false])
    }
}
