import Raft
@testable import RaftSimulation
import Testing

@Suite("Scenarios with votes and terms")
struct VoteStories {
    private func request(
        _ term: UInt64, by candidate: UInt64, isPreVote: Bool = false
    ) -> Message {
        .requestVote(
            RequestVote(
                term: Term(term), candidate: NodeID(candidate), lastLog: .zero,
                isPreVote: isPreVote, isLeadershipTransfer: !isPreVote))
    }

    @Test("a follower keeps its vote after it learns who leads the term (pitfall 1)")
    func voteOutlivesHeartbeat() {
        var cluster = threePeers()
        cluster.run(for: .milliseconds(300))
        cluster.deliver(request(1, by: 3), from: 3, to: 2)
        expect(
            &cluster,
            tells: """
                350 peer 2 refuses peer 3 its vote in term 1: it voted for peer 1
                """)
    }

    @Test("a peer that crashes after sending its vote remembers the vote (pitfall 2)")
    func voteOutlivesCrash() {
        var cluster = threePeers()
        cluster.kill(2)
        cluster.start(2)
        cluster.run(for: .milliseconds(10))
        cluster.deliver(request(1, by: 3), from: 3, to: 2)
        expect(
            &cluster,
            tells: """
                50 peer 2 * is killed
                50 peer 2 * starts
                52 peer 2 follows peer 1, the leader of term 1
                60 peer 2 refuses peer 3 its vote in term 1: it voted for peer 1
                """)
    }

    @Test("a leader steps down when a reply carries a higher term (pitfall 4)")
    func termInReply() {
        var cluster = threePeers()
        cluster.deliver(
            .appendEntriesReply(AppendEntries.Reply(term: Term(9), isSuccess: false, match: nil)),
            from: 2,
            to: 1)
        cluster.run(for: .milliseconds(400))
        expect(
            &cluster,
            tells: """
                50 peer 1 no longer leads term 1: peer 2 is in term 9
                53 peer 1 starts an election in term 10, because the previous leader stepped down
                54 peer 2 votes for peer 1 in term 10
                54 peer 3 votes for peer 1 in term 10
                55 peer 1 leads term 10 with 2 of 3 votes, because the previous leader stepped down
                110 peer 2 follows peer 1, the leader of term 10, elected because the previous \
                leader stepped down
                114 peer 3 follows peer 1, the leader of term 10, elected because the previous \
                leader stepped down
                """)
    }

    @Test("a vote that arrives three times counts only once (pitfall 5)")
    func duplicatedVote() {
        var cluster = fivePeers()
        cluster.transferLeadership(from: 1, to: 2)
        cluster.interceptNextDatagram(.voteReply, from: 3, to: 2, .arrives(times: 3))
        for silent in [1, 4, 5] { cluster.cutLink(from: silent, to: 2) }
        cluster.run(for: .microseconds(1_500))
        cluster.cutLink(from: 2, to: 1)
        cluster.run(for: .milliseconds(5))
        expect(
            &cluster,
            tells: """
                50 peer 1 hands term 1 over to peer 2
                51 peer 2 starts an election in term 2, because the previous leader handed over
                52 peer 1 no longer leads term 1: handed over to peer 2
                52 peer 1 votes for peer 2 in term 2
                52 peer 3 votes for peer 2 in term 2
                52 peer 4 votes for peer 2 in term 2
                52 peer 5 votes for peer 2 in term 2
                """)
        #expect(!cluster.node(2).isLeader)
    }

    @Test("a candidate does not count a vote from an earlier term (pitfall 6)")
    func lateVote() {
        var cluster = threePeers()
        cluster.transferLeadership(from: 1, to: 2)
        cluster.run(for: .microseconds(1_500))
        cluster.isolate(2)
        cluster.run(for: .milliseconds(5))
        cluster.deliver(
            .requestVoteReply(RequestVote.Reply(term: Term(1), isGranted: true)), from: 3, to: 2)
        expect(
            &cluster,
            tells: """
                50 peer 1 hands term 1 over to peer 2
                51 peer 2 starts an election in term 2, because the previous leader handed over
                52 peer 1 no longer leads term 1: handed over to peer 2
                52 peer 1 votes for peer 2 in term 2
                52 peer 3 votes for peer 2 in term 2
                """)
        #expect(!cluster.node(2).isLeader)
    }

    @Test("a peer grants its vote again when the same candidate repeats its request (pitfall 7)")
    func repeatedRequest() {
        var cluster = threePeers()
        cluster.powerOff(1)
        cluster.interceptNextDatagram(.voteReply, from: 3, to: 2, .isLost)
        cluster.run(for: .milliseconds(350))
        expect(
            &cluster,
            tells: """
                50 peer 1 * loses its power
                198 peer 2 suspects leader 1: the leader stopped answering
                208 peer 3 suspects leader 1: the leader stopped answering
                216 peer 2 starts an election in term 2, because the previous leader stopped \
                answering
                217 peer 3 votes for peer 2 in term 2
                223 peer 2 leads term 2 with 2 of 3 votes, because the previous leader stopped \
                answering
                224 peer 3 follows peer 2, the leader of term 2, elected because the previous \
                leader stopped answering
                """)
    }

    @Test("one of five peers does not elect itself when it can reach no other peer (pitfall 8)")
    func isolatedPeer() {
        var cluster = fivePeers()
        for peer in 2...4 { cluster.kill(peer) }
        cluster.isolate(5)
        cluster.run(for: .seconds(10))
        expect(
            &cluster,
            tells: """
                50 peer 2 * is killed
                50 peer 3 * is killed
                50 peer 4 * is killed
                208 peer 5 suspects leader 1: the leader stopped answering
                313 peer 1 no longer leads term 1: no majority answered in time
                """)
    }

    @Test(
        "a peer with a new disk does not vote until all other peers have reported their terms (pitfall 9)"
    )
    func newDisk() {
        var cluster = threePeers()
        cluster.isolate(2)
        cluster.kill(3)
        cluster.wipeDisk(of: 3)
        cluster.start(3)
        cluster.run(for: .milliseconds(100))
        cluster.deliver(request(1, by: 2), from: 2, to: 3)
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(700))
        expect(
            &cluster,
            tells: """
                50 peer 3 * is killed
                50 peer 3 * gets a new, empty disk
                50 peer 3 * starts with an empty disk
                52 peer 3 follows peer 1, the leader of term 1
                150 peer 3 refuses peer 2 its vote in term 1: it has no right to vote in that term
                227 peer 3 heard from every other peer; may now vote in terms above 1
                """)
    }

    @Test("a pre-vote request does not change the receiver's term, vote or leader (pitfall 22)")
    func preVoteChangesNothing() {
        var cluster = threePeers()
        cluster.isolate(3)
        cluster.run(for: .milliseconds(350))
        let before = cluster.node(3)
        let next = before.durable.term.next.number
        cluster.deliver(request(next, by: 2, isPreVote: true), from: 2, to: 3)
        #expect(cluster.node(3).durable == before.durable)
        #expect(cluster.node(3).leader == before.leader)
    }

    @Test("a follower with a new disk gets the whole log again, at several entries per heartbeat")
    func newDiskIsFilled() {
        var cluster = threePeers()
        for _ in 0..<60 { cluster.propose(at: 1) }
        cluster.run(for: .seconds(2))
        cluster.powerOff(3)
        cluster.wipeDisk(of: 3)
        cluster.start(3)
        cluster.run(for: .milliseconds(1_200))
        #expect(cluster.node(1).log.last.index == LogIndex(60))
        #expect(cluster.node(3).log == cluster.node(1).log)
    }
}
