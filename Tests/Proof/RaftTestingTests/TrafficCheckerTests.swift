import Raft
import RaftPOSIX
@testable import RaftTesting
import RaftWire
import Testing

@Suite("Checking the traffic between real processes")
struct TrafficCheckerTests {
    private let one = NodeID(1)
    private let two = NodeID(2)

    private func instant(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

    private func datagram(_ message: Message, from: NodeID, to: NodeID, at time: Int64)
        -> CapturedDatagram
    {
        CapturedDatagram(
            arrivalTime: instant(time), route: Route(from: from, to: to), bytes: [], sequence: 1,
            message: message,
            isForwarded: true)
    }

    private func heartbeat(_ term: UInt64, of leader: NodeID) -> Message {
        .appendEntries(
            AppendEntries(term: Term(term), leader: leader, previous: .zero, commit: .zero))
    }

    private func report(
        of id: NodeID, _ term: UInt64, vote: NodeID? = nil, leads: Bool = false
    ) -> StateReport {
        StateReport(
            id: id, role: leads ? .leader : .follower, term: Term(term), leader: nil,
            votedFor: vote, commitIndex: .zero, lastLog: .zero)
    }

    @Test("two leaders in a term are a violation, whether seen in heartbeats or in status reports")
    func leaders() {
        var traffic = TrafficChecker()
        traffic.record(datagram(heartbeat(3, of: one), from: one, to: two, at: 1))
        traffic.record(report(of: two, 3, vote: two, leads: true), requestedAt: instant(2))
        traffic.record(report(of: two, 3, vote: two, leads: true), requestedAt: instant(3))
        #expect(
            traffic.violations == ["two leaders in term 3: peers 1 and 2"],
            "the violation is reported only once")
        #expect(traffic.voteCount == 2)
        #expect(traffic.leaderCount == 1)
        #expect(traffic.lastTerm == Term(3))
    }

    @Test("the saved trace has a line for each datagram and report, and its path is named")
    func savedTrace() throws {
        var traffic = TrafficChecker()
        traffic.record(datagram(heartbeat(3, of: one), from: one, to: two, at: 1))
        traffic.record(report(of: two, 3, vote: two, leads: true), requestedAt: instant(2))
        let sentence = traffic.trace.save()
        let path = String(sentence.trimmingPrefix("the trace that the checker judged is in "))
        let text = String(decoding: try FileUtilities.read(path, atMost: .max), as: UTF8.self)
        try FileUtilities.removeTree(path)
        let lines = text.split(separator: "\n")
        try #require(lines.count == 2)
        #expect(lines[0].hasPrefix("1000 µs: peer 1 sends peer 2 appendEntries("))
        #expect(
            lines[1]
                == "2000 µs: peer 2 is asked, and reports the role leader in term 3 with a vote for 2"
        )
    }

    @Test("a second vote in a term is a violation, but a pre-vote or a refusal is not")
    func votes() {
        var traffic = TrafficChecker()
        for (isGranted, isPreVote) in [(false, false), (true, true), (true, false)] {
            let reply = RequestVote.Reply(
                term: Term(2), isGranted: isGranted, isPreVote: isPreVote)
            traffic.record(datagram(.requestVoteReply(reply), from: one, to: two, at: 1))
        }
        #expect(traffic.violations == [])
        #expect(traffic.vote(of: one, in: Term(2)) == two)
        traffic.record(report(of: one, 2, vote: one), requestedAt: instant(2))
        #expect(
            traffic.violations == ["peer 1 votes twice in term 2: for peer 2 and for peer 1"])
    }

    @Test(
        "a vote missing from a later status report is a violation, but one missing from an earlier report is not"
    )
    func forgottenVote() {
        var traffic = TrafficChecker()
        let granted = RequestVote.Reply(term: Term(2), isGranted: true)
        traffic.record(datagram(.requestVoteReply(granted), from: one, to: two, at: 10))
        traffic.record(report(of: one, 2), requestedAt: instant(9))
        traffic.record(report(of: two, 2), requestedAt: instant(11))
        #expect(traffic.violations == [])
        traffic.record(report(of: one, 2), requestedAt: instant(11))
        #expect(traffic.violations == ["peer 1 forgot its vote for 2 in term 2"])
    }

    @Test("a decreasing term is a violation, except on a wiped peer or in a probe")
    func terms() {
        var traffic = TrafficChecker()
        let probe = Message.probe(Probe(term: Term(1)))
        traffic.record(datagram(heartbeat(3, of: one), from: one, to: two, at: 1))
        let preVote = RequestVote.Reply(term: Term(4), isGranted: true, isPreVote: true)
        traffic.record(datagram(.requestVoteReply(preVote), from: one, to: two, at: 1))
        traffic.record(datagram(heartbeat(3, of: one), from: one, to: two, at: 1))
        traffic.record(datagram(probe, from: one, to: two, at: 2))
        traffic.record(report(of: one, 5), requestedAt: instant(2))
        #expect(traffic.violations == [])
        traffic.peersWithWipedDisks = [two]
        traffic.record(report(of: two, 5), requestedAt: instant(3))
        traffic.record(report(of: two, 4), requestedAt: instant(4))
        #expect(traffic.violations == [])
        traffic.record(report(of: one, 4), requestedAt: instant(5))
        traffic.record(datagram(heartbeat(2, of: one), from: one, to: two, at: 6))
        #expect(
            traffic.violations == ["peer 1 told term 4 after 5", "peer 1 sent term 2 after 3"])
    }
}
