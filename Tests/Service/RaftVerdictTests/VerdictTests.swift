import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftVerdict

@Suite("The verdict of raftctl state")
struct VerdictTests {
    @Test(
        "the health verdict describes a healthy cluster, or else states the problem and its remedy",
        arguments: [
            (
                [Saying.leads(4), .follows(1, 4), .follows(1, 4)],
                "peer 1 leads term 4; 3 of 3 peers agree; the cluster can lose 1 more peer"
            ),
            (
                [.nothing, .leads(4), .follows(2, 4)],
                "peer 2 leads term 4; 2 of 3 peers agree; the cluster cannot lose another peer; "
                    + "peer 1 does not answer: see if raftd is frozen or too busy"
            ),
            (
                [.leads(4), .follows(1, 4), .follows(1, 4), .follows(1, 4), .follows(1, 4)],
                "peer 1 leads term 4; 5 of 5 peers agree; the cluster can lose 2 more peers"
            ),
            (
                [.leads(1)],
                "peer 1 leads term 1; 1 of 1 peer agrees; the cluster cannot lose another peer"
            ),
            (
                [.leads(4), .follows(1, 4), .nothing, .refuses],
                "no agreed leader: only 2 of 4 peers answer "
                    + "(peer 3: no answer in time; peer 4: connection refused): "
                    + "bring back peer 3 or peer 4"
            ),
            (
                [.leads(4), .nothing, .nothing, .nothing],
                "no agreed leader: only 1 of 4 peers answers: bring back 2 of peers 2, 3 and 4"
            ),
            (
                [.nothing, .refuses, .nothing],
                "no agreed leader: none of the 3 peers answer "
                    + "(peers 1 and 3: no answer in time; peer 2: connection refused): start them"
            ),
            (
                [.nothing, .nothing],
                "no agreed leader: none of the 2 peers answer: start them; if they run, check that "
                    + "they are in cluster \"demo\", or try a longer --timeout"
            ),
            (
                [.refuses],
                "no agreed leader: the only peer does not answer (connection refused): start it"
            ),
            (
                [.nothing, .follows(1, 4), .follows(1, 4)],
                "no agreed leader: the others say that peer 1 leads term 4, but it does not answer: "
                    + "wait for an election with raftctl wait --not 1"
            ),
            (
                [.follows(nil, 4), .follows(1, 4), .follows(1, 4)],
                "no agreed leader: the others say that peer 1 leads term 4, but it is a follower in "
                    + "term 4: wait for an election with raftctl wait"
            ),
            (
                [.follows(nil, 4), .stands(5), .nothing],
                "no agreed leader: no peer that answers knows a leader: wait for an election with raftctl wait"
            ),
            (
                [.leads(4), .leads(5), .nothing],
                "no agreed leader: the peers disagree (peer 1 leads term 4; peer 2 leads term 5): "
                    + "wait for an election with raftctl wait"
            ),
            (
                [.leads(4), .leads(4), .follows(1, 4)],
                "no agreed leader: peers 1 and 2 lead term 4 at the same time, after forged datagrams "
                    + "or lost votes: restart all of them but one, and sign datagrams (raftctl keygen)"
            ),
            (
                [.follows(nil, Term.last.number), .follows(nil, 4), .follows(nil, 4)],
                "no agreed leader: peer 1 is in the highest possible term, which was forged: save the "
                    + "store and use a signing key, as in \"Start over with a new cluster\" in the manual"
            ),
        ])
    func verdict(_ responses: [Saying], _ verdict: String) throws {
        #expect(try view(responses).verdict.description == verdict)
    }

    @Test("if no peer replies, the health verdict says how long raftctl waited")
    func replyTimeout() throws {
        var view = try view([.nothing, .nothing])
        view.replyTimeout = .milliseconds(5)
        #expect(
            view.verdict.description.hasPrefix(
                "no agreed leader: none of the 2 peers answer within 5 ms: "))
    }

    @Test(
        "the health verdict names a peer that may not vote yet, and does not count it towards the fault tolerance"
    )
    func withoutVote() throws {
        let view = try changedView { reports in
            for index in 0...1 { reports[index].mayVote = true }
            reports[2].mayVote = false
        }
        #expect(
            view.verdict.description
                == "peer 1 leads term 4; 3 of 3 peers agree; the cluster cannot lose another peer; "
                + "peer 3 may not vote yet: wait")
        #expect(view.verdict.severity == .fault)
    }

    @Test("if a peer may not vote yet, the health verdict says which other peers it is waiting for")
    func awaited() throws {
        let view = try changedView { reports in
            for index in 1...2 { reports[index].mayVote = false }
            reports[1].awaitedPeers = [NodeID(1), NodeID(3)]
            reports[2].awaitedPeers = [NodeID(2)]
        }
        #expect(
            view.texts == [
                "peer 2 may not vote yet: wait for peers 1 and 3",
                "peer 3 may not vote yet: wait for peer 2",
            ])
    }

    @Test(
        "the health verdict reports a peer whose cluster file differs in its peer ids or in other settings"
    )
    func otherFiles() throws {
        let other = try changedView { reports in
            for index in 0...2 {
                reports[index].configuration = Self.digest(1...(index == 1 ? 5 : 3))
            }
        }
        #expect(other.verdict.findings == [Finding(.awaitsReload, [NodeID(2)])])
        let moved = try changedView { reports in
            for index in 0...2 {
                reports[index].configuration = Self.digest(1...3, index == 1 ? ["moved"] : [])
            }
        }
        #expect(moved.verdict.findings == [Finding(.otherLayout, [NodeID(2)])])
    }

    @Test(
        "the health verdict explains a missing leader if all reachable peers are drained or have priority 0",
        arguments: [
            ([false, false], [0, 0], "only peers of priority 0 are left: start"),
            ([true, true], [1, 1], "all peers that answer are drained: start"),
            (
                [true, false], [1, 0],
                "all peers that answer are drained or of priority 0: start"
            ),
            ([true, false], [1, 1], "no peer that answers knows a leader"),
            ([false, false], [1, 0], "no peer that answers knows a leader"),
        ])
    func nobodyWould(drained: [Bool], priorities: [Int], words: String) throws {
        for leader in [nil, UInt64(3)] {
            var reports = try view([.follows(leader, 4), .follows(leader, 4)]).reports
            for index in 0...1 {
                reports[index].isDrained = drained[index]
                reports[index].priority = priorities[index]
            }
            let statuses = reports.map { PeerView.Status.answered($0) } + [.unreachable(.refused)]
            let view = ClusterView(
                cluster: "demo",
                peers: zip(try cluster(of: 3).peers, statuses).map {
                    PeerView(peer: $0, status: $1)
                })
            #expect(view.verdict.severity == .outage)
            let isAboutPeers = !words.hasSuffix("knows a leader")
            guard leader == nil || isAboutPeers else { continue }
            #expect(
                view.verdict.description.hasPrefix("no agreed leader: " + words),
                "\(view.verdict.description)")
        }
    }

    @Test(
        "the health verdict says that the cluster can lose a peer only if another peer is eligible to lead",
        arguments: [
            ([1, 1, 1], [2, 3], "cannot lose another peer, because no other peer would lead"),
            ([1, 1, 0], [2], "cannot lose another peer, because no other peer would lead"),
            ([1, 1, 1], [3], "can lose 1 more peer"),
            ([1, 1, 0], [1], "cannot lose another peer, because only peer 2 would lead then"),
            ([1, 1, 0, 0, 0], [], "can lose 1 more peer, because only peer 2 would lead then"),
            ([1, 1, 1, 0, 0], [], "can lose 2 more peers"),
        ])
    func successors(priorities: [Int], drained: [UInt64], words: String) throws {
        let responses = [Saying.leads(4)] + priorities.dropFirst().map { _ in .follows(1, 4) }
        let peers = zip(try view(responses).peers, priorities).map { peer, priority in
            var report = peer.report
            report?.priority = priority
            report?.isDrained = drained.contains(peer.id.number)
            return PeerView(
                peer: peer.peer, status: report.map { .answered($0) } ?? .unreachable(.noAnswer))
        }
        let verdict = ClusterView(cluster: "demo", peers: peers).verdict.summaryWithCause
        #expect(verdict.contains("peers agree; the cluster \(words)"), "\(verdict)")
        #expect(verdict.split(separator: "; ")[2] == "the cluster \(words)")
    }

    @Test(
        "the health verdict reports that the local cluster file differs from the one that the peers use"
    )
    func otherFileHere() throws {
        func seen(by own: ConfigurationDigest?) throws -> ClusterView {
            let view = try changedView { reports in
                for index in reports.indices { reports[index].configuration = Self.digest(1...3) }
            }
            return ClusterView(cluster: "demo", peers: view.peers, configuration: own)
        }
        for own in [nil, Self.digest(1...3)] { #expect(try seen(by: own).codes == []) }
        let old = try seen(by: Self.digest(1...5))
        #expect(old.codes == [.awaitsReload])
        #expect(old.verdict.hasOneLeader, "that is for the peers to say, not for this file")
        #expect(try seen(by: Self.digest(1...3, ["moved"])).codes == [.otherLayout])
    }

    @Test(
        "if no peer replies to signed requests, the health verdict suggests checking this machine's key"
    )
    func wrongKey() throws {
        let file =
            #"{"cluster": "demo", "keyFile": "k", "peers": [{"id": 1, "address": "10.0.0.1:1"}]}"#
        let configuration = try ClusterConfiguration(json: Array(file.utf8), fileName: "file")
        let query = PeerQuery(of: 1, .state, .once, sequence: 1, at: .zero)
        #expect(
            query.makeClusterView(of: configuration, at: .zero).verdict.description.hasSuffix(
                "with this machine's key, or try a longer --timeout"
            ))
    }

    private static func digest(
        _ ids: ClosedRange<UInt64>, _ layout: [String] = []
    ) -> ConfigurationDigest {
        ConfigurationDigest(Membership(ids.map { NodeID($0) }), Timing(), layout: layout)
    }
}
