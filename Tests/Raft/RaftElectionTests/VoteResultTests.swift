import Raft
import Testing

@testable import RaftTestKit

@Suite("§5.2 An election is won with a majority, and lost as soon as a majority is out of reach")
struct VoteResultTests {
    /// Returns the result of an election among `peers`, given the other peers' grants and refusals.
    private func expected(_ peers: Int, granted: Int, refused: Int) -> State {
        let needed = peers / 2 + 1
        if granted + 1 >= needed { return .leader }
        return peers - refused < needed ? .follower : .candidate
    }

    @Test(
        "a candidate wins, loses or keeps waiting correctly for every combination of grants and refusals",
        arguments: 2...7,
        [true, false])
    func table(_ count: Int, isGrantFirst: Bool) {
        for granted in 0..<count {
            for refused in 0..<(count - granted) {
                let peers = (0..<UInt64(count)).map { NodeID($0) }
                var answers = [Bool](
                    repeating: isGrantFirst, count: isGrantFirst ? granted : refused)
                answers += [Bool](
                    repeating: !isGrantFirst, count: isGrantFirst ? refused : granted)
                #expect(
                    outcome(peers, answers)
                        == expectedInOrder(count, answers), "\(granted) yes, \(refused) no")
            }
        }
    }

    /// Returns the expected result for replies in the given order, where the first decisive reply
    /// settles the election.
    private func expectedInOrder(_ count: Int, _ answers: [Bool]) -> State {
        for end in answers.indices {
            let soFar = answers[...end]
            let granted = soFar.count { $0 }
            let state = expected(count, granted: granted, refused: soFar.count - granted)
            guard state == .candidate else { return state }
        }
        return .candidate
    }

    private func outcome(_ peers: [NodeID], _ answers: [Bool]) -> State {
        let candidate = peers[peers.count / 2]
        var node = Scenario.campaigning(candidate, peers: peers)
        for (peer, answer) in zip(node.node.others, answers) {
            node.receive(.voted(answer, 5), from: peer)
        }
        return node.node.state
    }

    @Test("hearing from a leader resets a peer's backoff from failed elections")
    func forgotten() {
        var node = Scenario.campaigning()
        for _ in 0..<6 {
            let term = node.node.durable.term
            for peer: NodeID in [1, 2] { node.receive(.voted(false, term), from: peer) }
            node.campaignAgain()
        }
        let last = node.node.durable.term
        for peer: NodeID in [1, 2] { node.receive(.voted(false, last), from: peer) }
        node.receive(.append(last, by: 1), from: 1)
        node.campaignAgain()
        for peer: NodeID in [1, 2] { node.receive(.voted(false, last.next), from: peer) }
        #expect(node.timeUntilDeadline <= .milliseconds(40))
    }

    @Test(
        "a candidate no longer assumes that a former leader is dead once another peer has led"
    )
    func suspectedOnce() {
        var node = Scenario.following(1, peers: [0, 1, 2, 3], timing: Timing())
        node.step(.connectionRefused(by: 1))
        node.wait(.milliseconds(2))
        node.receive(.append(6, by: 2), from: 2)
        node.receive(.probe(7), from: 3)
        node.now = node.now + .seconds(1)
        node.step(.clockAdvanced)
        for peer: NodeID in [2, 3] { node.receive(.preVoted(true, 7), from: peer) }
        #expect(node.node.state == .candidate)
        node.receive(.voted(false, 8), from: 3)
        #expect(node.node.state == .candidate, "peers 1 and 2 may yet vote for it")
    }

    @Test("a candidate that can no longer win gives up at once, and tries again after a backoff")
    func lost() {
        var node = Scenario.campaigning()
        #expect(node.receive(.voted(false, 5), from: 1) == .nothing)
        let outcome = node.receive(.voted(false, 5), from: 2)
        #expect(outcome == Outcome(observations: [.electionLost(5)]))
        #expect(node.node.state == .follower)
        #expect(Duration.milliseconds(10) ... .milliseconds(40) ~= node.timeUntilDeadline)
        #expect(node.receive(.voted(true, 5), from: 1) == .nothing, "a late grant elects nobody")
        #expect(node.waitForDeadline().observations == [.preVoteStarted(6, .timeout)])
    }

    @Test("a candidate does not wait for a dead leader's vote, even in later elections")
    func absentLeader() {
        var node = Scenario.following(0, 1, peers: [0, 1, 2, 3, 4], timing: Timing())
        node.step(.connectionRefused(by: 0))
        for _ in 1...3 {
            node.campaignAgain(with: [2, 3])
            let term = node.node.durable.term
            node.receive(.voted(true, term), from: 2)
            node.receive(.voted(false, term), from: 3)
            let outcome = node.receive(.voted(false, term), from: 4)
            #expect(outcome.observations == [.electionLost(term)], "two of the four who are left")
        }
    }

    @Test("the backoff grows with each failed election, up to the maximum timeout")
    func backOff() {
        var node = Scenario.campaigning()
        for failures in 0..<12 {
            for peer in node.node.others {
                node.receive(.voted(false, node.node.durable.term), from: peer)
            }
            let longest = min(Duration.milliseconds(40 << min(failures, 8)), .milliseconds(600))
            #expect(Duration.milliseconds(10)...longest ~= node.timeUntilDeadline)
            node.campaignAgain()
        }
    }

    @Test(
        "a granted vote overrides the same peer's earlier refusal, but a refusal never overrides a grant"
    )
    func changes() {
        var node = Scenario.campaigning(peers: [0, 1, 2, 3, 4])
        node.receive(.voted(false, 5), from: 1)
        node.receive(.voted(true, 5), from: 1)
        node.receive(.voted(false, 5), from: 1)
        node.receive(.voted(false, 5), from: 2)
        node.receive(.voted(false, 5), from: 3)
        #expect(node.node.state == .candidate, "peers 0, 1 and 4 could still elect it")
        node.receive(.voted(true, 5), from: 4)
        #expect(node.node.state == .leader)
    }
}
