import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Querying the peers")
struct PeerQueryTests {
    private func query(
        of peers: Int = 2, _ query: Query = .state, _ policy: RetryPolicy = .once
    ) -> PeerQuery {
        PeerQuery(of: peers, query, policy, sequence: 100, at: instant(0))
    }

    private func state(_ term: UInt64) -> Reply {
        .state(report(NodeID(1), .follower, term, leader: nil))
    }

    /// Returns the time, in milliseconds, of each request that the query sends up to `end`.
    private func times(
        of query: inout PeerQuery, until end: UInt64
    ) -> [UInt64] {
        (0...end).flatMap { time in query.takeDueRequests(at: instant(time)).map { _ in time } }
    }

    @Test(
        "all peers are queried at once, and a silent peer is retried after 50 ms, 100 ms and then every 200 ms"
    )
    func retries() {
        var query = query()
        #expect(query.takeDueRequests(at: instant(0)).map(\.sequence) == [100, 101])
        query.handle(.reply(state(1), from: 0, sequence: 100), at: instant(3))
        #expect(query.deadline == instant(50))
        #expect(times(of: &query, until: 600) == [50, 150, 350, 550])
        #expect(!query.isFinished)
        query.handle(.reply(state(1), from: 1, sequence: 101), at: instant(601))
        #expect(query.isFinished)
        #expect(query.deadline == nil)
    }

    @Test(
        "the client asks a silent peer for smaller pages, in case the network drops large datagrams"
    )
    func smallPages() {
        var query = query(of: 1, .metrics(after: 0))
        #expect(query.takeDueRequests(at: instant(0)).map(\.bytes) == [1_200])
        #expect(query.takeDueRequests(at: instant(50)).map(\.bytes) == [768])
        let page = MetricsPage(text: "a 1\n", next: 1)
        query.handle(.reply(.metrics(page), from: 0, sequence: 100), at: instant(60))
        // The next pages take the same path.
        #expect(Set(query.takeDueRequests(at: instant(60)).map(\.bytes)) == [768])
        #expect(Set(query.takeDueRequests(at: instant(170)).map(\.bytes)) == [768])
    }

    @Test(
        "the client asks again for a truncated state report, and settles for it if the full report is lost"
    )
    func shortened() {
        var query = query(of: 1)
        var short = report(NodeID(1), .follower, 1, leader: nil)
        short.isShortened = true
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(.state(short), from: 0, sequence: 100), at: instant(1))
        #expect(query.targets[0].replies.isEmpty)
        #expect(query.takeDueRequests(at: instant(1)).map(\.bytes) == [1_200])
        #expect(query.takeDueRequests(at: instant(51)).map(\.bytes) == [768])
        query.handle(.reply(.state(short), from: 0, sequence: 101), at: instant(52))
        #expect(query.isFinished)
        #expect(query.targets[0].replies.count == 1)
    }

    @Test(
        "the first request for the state leaves room for every detail, and its retry fits a narrow path",
        arguments: [Query.state, .lease, .paths])
    func roomForDetails(question: Query) {
        var query = query(of: 1, question)
        #expect(query.takeDueRequests(at: instant(0)).map(\.bytes) == [1_200])
        #expect(query.takeDueRequests(at: instant(50)).map(\.bytes) == [768])
    }

    @Test("a distant peer's challenge is answered once with a long request, despite a short retry")
    func lateChallenge() {
        var query = query(of: 1)
        for time: UInt64 in [0, 50] { _ = query.takeDueRequests(at: instant(time)) }
        query.handle(.challenged(0), at: instant(70))
        #expect(query.takeDueRequests(at: instant(70)).map(\.bytes) == [1_200])
        #expect(query.takeDueRequests(at: instant(120)).map(\.bytes) == [768])
        query.handle(.challenged(0), at: instant(125))
        #expect(query.takeDueRequests(at: instant(125)) == [])
    }

    @Test("a paginated reply that never ends is abandoned after 4,096 pages")
    func endlessPages() {
        var query = query(of: 1, .metrics(after: 0))
        var pages = 0
        while let now = query.deadline, let request = query.takeDueRequests(at: now).first,
            pages < 5_000
        {
            pages += 1
            let page = Reply.metrics(MetricsPage(text: "a 1\n", next: 1))
            query.handle(.reply(page, from: 0, sequence: request.sequence), at: now)
            #expect(pages < 64 || now >= instant(UInt64(2 * (pages - 64))), "within the rate limit")
        }
        #expect(pages == 4_096)
        #expect(query.isFinished)
        #expect(query.targets[0].replies.isEmpty)
        #expect(query.targets[0].unreachable == .tooManyPages)
    }

    @Test(
        "a silent peer counts as down after 200 ms if another peer reports that its port is closed")
    func refusalOfOthers() throws {
        var query = query()
        _ = query.takeDueRequests(at: instant(0))
        var answer = report(NodeID(1), .follower, 1, leader: nil)
        answer.refusingPeers = [NodeID(2)]
        query.handle(.reply(.state(answer), from: 0, sequence: 100), at: instant(1))
        let cluster = try cluster(of: 2)
        let statuses = [199, 200].map {
            query.makeClusterView(of: cluster, at: instant($0)).peers[1].status
        }
        #expect(statuses == [.unreachable(.noAnswer), .unreachable(.refused)])
    }

    @Test(
        "a peer that has replied is not marked unreachable when the lookup of its host name times out"
    )
    func answeredBeforeLookup() {
        var query = query(.paths, .fastPolling)
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(state(1), from: 0, sequence: 100), at: instant(1))
        let silence = UnreachableReason.unresolved("db1", within: .milliseconds(2))
        for index in 0...1 { query.handle(.unreachable(silence, index), at: instant(2)) }
        #expect(query.targets.map(\.replies.count) == [1, 0])
        #expect(query.targets.map(\.unreachable) == [nil, silence])
    }

    @Test(
        "if a query times out before probing is done, only unconfirmed links to the leader count as broken"
    )
    func pathsAtDeadline() throws {
        var query = query(of: 3, .paths, .fastPolling)
        _ = query.takeDueRequests(at: instant(0))
        let silent: [[UInt64]] = [[3], [3], [1, 2]]
        for (index, ids) in silent.enumerated() {
            let id = NodeID(UInt64(index + 1))
            var answer = report(id, index == 0 ? .leader : .follower, 4, leader: NodeID(1))
            answer.membersBeingProbed = ids.map { NodeID($0) }
            query.handle(
                .reply(.state(answer), from: index, sequence: 100 + UInt64(index)),
                at: instant(index == 2 ? 400 : 1))
        }
        var view = query.makeClusterView(of: try cluster(of: 3), at: instant(500))
        view.markUnansweredProbesAsFailed(of: query, since: instant(0))
        #expect(view.reports.map(\.silentMembers) == [[NodeID(3)], [], [NodeID(1)]])
        #expect(view.reports.map(\.membersBeingProbed) == [[], [NodeID(3)], [NodeID(2)]])
    }

    @Test("a query ignores unsolicited, mismatched and duplicate replies")
    func unexpectedReplies() {
        var query = query(of: 1)
        query.handle(.reply(state(9), from: 0, sequence: 100), at: instant(0))
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(state(9), from: 0, sequence: 99), at: instant(1))
        let other = Reply.leaderChanges(LeaderChangePage(changes: [], hasMore: false))
        query.handle(.reply(other, from: 0, sequence: 100), at: instant(1))
        #expect(query.targets[0].replies == [])
        query.handle(.reply(state(1), from: 0, sequence: 100), at: instant(2))
        query.handle(.reply(state(2), from: 0, sequence: 100), at: instant(3))
        #expect(
            query.targets[0].replies
                == [.init(reply: state(1), arrivalTime: instant(2), requestTime: instant(0))])
    }

    @Test(
        "a one-time query gives up on a peer whose port is closed, but a polling query keeps retrying"
    )
    func refusals() throws {
        var once = query(of: 1)
        _ = once.takeDueRequests(at: instant(0))
        once.handle(.unreachable(.refused, 0), at: instant(1))
        #expect(once.isFinished)

        var fastPolling = query(of: 1, .state, .fastPolling)
        _ = fastPolling.takeDueRequests(at: instant(0))
        fastPolling.handle(.reply(state(1), from: 0, sequence: 100), at: instant(1))
        #expect(fastPolling.deadline == instant(11))
        _ = fastPolling.takeDueRequests(at: instant(11))
        fastPolling.handle(.unreachable(.refused, 0), at: instant(12))
        #expect(
            fastPolling.makeClusterView(of: try cluster(of: 1), at: instant(12)).peers[0].status
                == .unreachable(.refused))
        #expect(fastPolling.takeDueRequests(at: instant(22)).map(\.sequence) == [102])
        fastPolling.handle(.reply(state(2), from: 0, sequence: 102), at: instant(23))
        #expect(
            fastPolling.makeClusterView(of: try cluster(of: 1), at: instant(23)).reports.map(\.term)
                == [
                    Term(2)
                ])
    }

    @Test("the client omits replies older than 250 ms from its recent view of the cluster")
    func age() throws {
        var query = query(of: 1, .state, .slowPolling)
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(state(1), from: 0, sequence: 100), at: instant(10))
        let cluster = try cluster(of: 1)
        func count(at time: UInt64) -> Int {
            query.recentView(of: cluster, at: instant(time)).reports.count
        }
        #expect(count(at: 260) == 1)
        #expect(count(at: 261) == 0)
    }

    @Test("the client requests the next page if a page says that there is more")
    func pages() {
        var query = query(of: 1, .metrics(after: 0))
        _ = query.takeDueRequests(at: instant(0))
        let first = Reply.metrics(MetricsPage(text: "a 1\n", next: 1))
        let second = Reply.metrics(MetricsPage(text: "b 2\n", next: nil))
        query.handle(.reply(first, from: 0, sequence: 100), at: instant(1))
        #expect(
            query.takeDueRequests(at: instant(1))
                == [
                    .init(
                        peerIndex: 0, query: .metrics(after: 1), sequence: 101, bytes: 1_200)
                ])
        query.handle(.reply(second, from: 0, sequence: 101), at: instant(2))
        #expect(query.targets[0].replies.map(\.reply) == [first, second])
        #expect(query.isFinished)
    }

    @Test("switching from slow to fast polling reschedules the next request to an earlier time")
    func hurry() {
        var query = query(of: 1, .state, .slowPolling)
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(state(1), from: 0, sequence: 100), at: instant(1))
        #expect(query.deadline == instant(101))
        query.setPolicy(.fastPolling, at: instant(5))
        #expect(query.deadline == instant(15))
    }

    @Test("each loss of the leader makes the client poll quickly for two seconds")
    func search() {
        var query = query(of: 1, .state, .slowPolling)
        func pace(_ isLost: Bool, at time: UInt64) -> RetryPolicy {
            query.adjustPollingRate(isLeaderLost: isLost, at: instant(time))
            return query.policy
        }
        #expect(pace(true, at: 1_000) == .fastPolling)
        #expect(pace(true, at: 2_999) == .fastPolling)
        #expect(pace(true, at: 3_000) == .slowPolling)
        #expect(pace(false, at: 4_000) == .slowPolling)
        #expect(pace(true, at: 5_000) == .fastPolling)
    }

    @Test(
        "the client counts a leader's lease from when it first sent the request, not from when the reply arrived"
    )
    func lease() {
        var leader = report(NodeID(1), .leader, 1, leader: NodeID(1))
        leader.lease = .milliseconds(200)
        var query = query(of: 1)
        // The reply could belong to either request.
        for time in [0, 50] as [UInt64] { _ = query.takeDueRequests(at: instant(time)) }
        query.handle(.reply(.state(leader), from: 0, sequence: 100), at: instant(150))
        #expect(query.targets[0].hasLease(at: instant(199)))
        #expect(!query.targets[0].hasLease(at: instant(200)))
    }

    @Test("the client computes the digest of its cluster file in the same way as a peer")
    func digest() throws {
        let json = #"""
            { "cluster": "demo", "preempt": true, "peers": [
                { "id": 2, "address": "127.0.0.1:7002", "priority": 3 },
                { "id": 1, "address": "127.0.0.1:7001" } ] }
            """#
        let file = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        let view = query().makeClusterView(of: file, at: instant(0))
        let lines = [
            "1 127.0.0.1:7001", "2 127.0.0.1:7002 priority 3", "probing true", "preempt",
        ]
        #expect(
            view.configuration
                == ConfigurationDigest(file.membership, file.timing, layout: lines))
    }
}
