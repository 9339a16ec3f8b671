@testable import Raft
@testable import RaftExploration
import Testing

@Suite("The explorer finds planted bugs and reports the shortest trace for each", .long)
struct ExplorerBugTests {
    /// Returns the steps that lead to a violation, followed by the violation, or nothing if the
    /// explorer finds none.
    private func story(
        of bug: Explorer.NodeImplementation,
        _ bounds: Explorer.Bounds = Explorer.Bounds(peers: 2, terms: 1)
    ) -> [String] {
        guard case .violation(let story) = Explorer.explore(bounds, of: bug).endReason else {
            return []
        }
        return story.lines + story.violations
    }

    @Test("the explorer catches a peer that forgets its vote in a crash")
    func forgottenVote() {
        let bug = Explorer.NodeImplementation(start: {
            id, membership, timing, saved, log, snapshot, now in
            let forgotten = saved.withoutVote
            return Explorer.NodeImplementation.shipped.start(
                id, membership, timing, forgotten, log, snapshot, now)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 2, terms: 1, crashes: 1))
        #expect(story.count == 9)
        #expect(
            story.suffix(2) == [
                "peer 1 gets peer 2's vote request, term 1: votes for peer 2 in term 1",
                "votes for peer 2 in term 1, after peer 1",
            ])
    }

    @Test("the explorer catches a peer that takes over from a dead leader in the same term")
    func takeoverInSameTerm() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            if case .received(.timeoutNow(let order), _, _) = event, order.term == node.durable.term
            {
                node.durable = node.durable.withoutVote
                node.durable.cast(voteFor: node.id)
                node.role = .leader(
                    Leader(
                        electionTime: now, cause: .leadershipTransfer, leaseFreeFrom: now,
                        followers: node.others.map { Progress(of: $0, oneOf: 2, after: .zero) },
                        renewals: LeaseRenewals(electedAt: .zero)))
            }
            return Explorer.NodeImplementation.shipped.handle(&node, event, now)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 2, terms: 1, crashes: 1))
        #expect(story.count == 11)
        #expect(
            story.suffix(2) == [
                "votes for peer 1 in term 1, after peer 2",
                "peer 1 leads term 1, which peer 2 has led",
            ])
    }

    @Test("the explorer catches a peer that saves nothing to disk")
    func unsaved() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            let output = Explorer.NodeImplementation.shipped.handle(&node, event, now)
            return Output(
                durableChange: nil, promises: output.promises, requests: output.requests,
                observations: output.observations, proposal: output.proposal)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 2, terms: 1, crashes: 1))
        #expect(story.count == 5)
        #expect(
            story.suffix(2) == [
                "peer 2 crashes: starts again in term 0, in which it has not voted",
                "the term decreases from 1 to 0",
            ])
    }

    @Test("the explorer catches a peer that forgets its log entries in a crash")
    func forgottenEntries() {
        let bug = Explorer.NodeImplementation(start: { id, membership, timing, saved, _, _, now in
            Explorer.NodeImplementation.shipped.start(
                id, membership, timing, saved, Log(), nil, now)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 1, terms: 2, crashes: 1, entries: 1))
        #expect(story.count == 5)
        #expect(
            story[1...2] == [
                "peer 1 gets a command: entries up to 1 are committed; "
                    + "appends entry 1 of term 1",
                "peer 1 crashes: starts again in term 1, in which it voted for peer 1",
            ])
        #expect(story.last == "peer 1 leads term 2 without entry 1 of term 1, which is committed")
    }

    @Test("the explorer catches a peer that votes for every candidate")
    func secondVote() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            if case .received(.requestVote(let request), _, _) = event, !request.isPreVote,
                case .follower = node.role, request.term == node.durable.term
            {
                node.durable = node.durable.withoutVote
            }
            return Explorer.NodeImplementation.shipped.handle(&node, event, now)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 3, terms: 1))
        #expect(story.count == 9)
        #expect(
            story.suffix(2) == [
                "peer 1 gets peer 2's vote request, term 1: refuses peer 2 its vote in term 1: "
                    + "leader 2 was heard just now",
                "a vote is never changed within a term (§5.2)",
            ])
    }

    @Test("the explorer catches a candidate that counts a refusal as a vote")
    func refusalTakenForVote() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            var event = event
            if case .received(.requestVoteReply(let reply), let peer, let sequence) = event,
                !reply.isPreVote
            {
                let vote = RequestVote.Reply(term: reply.term, isGranted: true)
                event = .received(.requestVoteReply(vote), from: peer, sequence: sequence)
            }
            return Explorer.NodeImplementation.shipped.handle(&node, event, now)
        })
        #expect(
            story(of: bug).joined(separator: "\n")
                == """
                peer 1's clock goes on: asks if it could win term 1, because no peer knew a leader
                peer 2 gets peer 1's pre-vote request, term 1: sends peer 1 its grant of a \
                pre-vote, term 0
                peer 2's clock goes on: asks if it could win term 1, because no peer knew a leader
                peer 1 gets peer 2's pre-vote request, term 1: sends peer 2 its grant of a \
                pre-vote, term 0
                peer 1 gets peer 2's grant of a pre-vote, term 0: starts an election in term 1, \
                because no peer knew a leader
                peer 2 gets peer 1's grant of a pre-vote, term 0: starts an election in term 1, \
                because no peer knew a leader
                peer 1 gets peer 2's vote request, term 1: refuses peer 2 its vote in term 1: it \
                voted for peer 1
                peer 2 gets peer 1's vote request, term 1: refuses peer 1 its vote in term 1: it \
                voted for peer 2
                peer 1 gets peer 2's refusal of a vote, term 1: leads term 1 with 2 of 2 votes, \
                because no peer knew a leader
                peer 2 gets peer 1's refusal of a vote, term 1: leads term 1 with 2 of 2 votes, \
                because no peer knew a leader
                peer 2 leads term 1, which peer 1 has led
                """)
    }

    @Test("the explorer catches a follower that withdraws its vote after the leader falls silent")
    func voteTakenBackAfterSilence() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            if case .received(.requestVote(let request), _, _) = event, !request.isPreVote,
                case .follower = node.role, request.term == node.durable.term,
                node.leader != nil, !node.isLeaderAlive(at: now)
            {
                node.durable = node.durable.withoutVote
            }
            return Explorer.NodeImplementation.shipped.handle(&node, event, now)
        })
        let story = story(of: bug, Explorer.Bounds(peers: 3, terms: 1))
        #expect(story.count == 13)
        #expect(
            story.suffix(2) == [
                "a vote is never changed within a term (§5.2)",
                "votes for peer 3 in term 1, after peer 2",
            ])
    }

    @Test(
        "the explorer catches a candidate that withdraws its own vote when its election timer expires"
    )
    func voteGivenBackByTimer() {
        let bug = Explorer.NodeImplementation(handle: { node, event, now in
            let before = node.role
            let output = Explorer.NodeImplementation.shipped.handle(&node, event, now)
            if case .candidate = before, case .follower = node.role, event == .clockAdvanced {
                node.durable = node.durable.withoutVote
            }
            return output
        })
        let story = story(of: bug)
        #expect(story.count == 5)
        #expect(
            story.suffix(2) == [
                "peer 2's clock goes on: lost the election for term 1; asks if it could "
                    + "win term 2, because no leader was heard for an election timeout",
                "a vote is never changed within a term (§5.2)",
            ])
    }
}

extension DurableState {
    fileprivate var withoutVote: DurableState {
        DurableState(term: term, vote: nil, votingRights: votingRights)
    }
}
