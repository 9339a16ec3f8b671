import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Log messages about the health of the cluster")
struct HealthTests {
    @Test(
        "the leader logs once when a follower falls silent, and once when the follower answers again"
    )
    func silence() {
        var rig = Rig()
        rig.lead()
        rig.leadOn(for: .seconds(3), [2])
        rig.leadOn(for: .seconds(3), [2, 3])
        #expect(
            rig.log.filter { $0.event.hasPrefix("peer") }.map(\.message) == [
                "peer 3 does not answer: 2 of 3 left; the cluster cannot lose another peer",
                "peer 3 answers again: 3 of 3; the cluster can lose 1 more peer",
            ])
        #expect(
            rig.log.first { $0.event == "peerSilent" }?.fields == [
                .number("other", 3), .number("answering", 2), .number("peers", 3),
            ])
    }

    @Test("a new leader gives its followers time before it reports them as silent")
    func newLeader() {
        var rig = Rig()
        rig.lead()
        #expect(rig.messages(of: "peerSilent").isEmpty)
        for _ in 1...100 {
            rig.heartbeat(from: 2, term: 90)
            rig.pass(.milliseconds(100))
        }
        rig.lead([2])
        #expect(rig.messages(of: "peerSilent").isEmpty, "nor when it leads again")
        rig.leadOn(for: .seconds(2), [2])
        #expect(rig.messages(of: "peerSilent").count == 1)
    }

    @Test("a peer without a majority says why its term does not climb, once for each lost leader")
    func noMajority() {
        var rig = Rig()
        for outages in 1...2 {
            rig.heartbeat(from: 2)
            rig.run(for: .seconds(2))
            #expect(rig.messages(of: "preVoteFailed").count == outages)
            rig.run(for: .seconds(20))
            #expect(rig.messages(of: "preVoteFailed").count == outages)
        }
        #expect(
            rig.messages(of: "preVoteFailed").first
                == "its election timeout has expired, but it stays in term 5: its pre-vote got 1 "
                + "of 3 votes, and it raises its term only when a majority would elect it; it "
                + "keeps asking")
    }

    @Test("a leader that hears no majority says that it could not renew its lease")
    func lostLease() {
        var rig = Rig()
        rig.lead()
        rig.leadOn(for: .seconds(1), [2, 3])
        #expect(rig.messages(of: "preVoteFailed").isEmpty)
        rig.run(for: .seconds(2))
        #expect(
            rig.messages(of: "leadershipLost").map { $0.hasSuffix("renew its lease") } == [true])
    }

    @Test("the lack of a leader is logged every ten seconds, with the number of responding peers")
    func leaderless() {
        var rig = Rig()
        rig.run(for: .milliseconds(9_900))
        #expect(rig.messages(of: "leaderless").isEmpty)
        rig.run(for: .milliseconds(20_900))
        let message =
            "1 of 3 peers answer, this one included; a majority of 2 is needed"
        #expect(
            rig.messages(of: "leaderless")
                == [10, 20, 30].map {
                    "there has been no leader for \($0) s: \(message)"
                })
        rig.heartbeat(from: 2, term: 90)
        let before = rig.messages(of: "leaderless").count
        for _ in 1...150 {
            rig.pass(.milliseconds(100))
            rig.heartbeat(from: 2, term: 90)
        }
        #expect(rig.messages(of: "leaderless").count == before)
    }

    @Test(
        "if a majority answers but elects nobody, the log names the missing vote",
        arguments: [
            (true, "this one gets no vote from peer 3; see raftctl state"),
            (
                false,
                "this one may not vote, because its disk was empty or rolled back; it waits for peer 2"
            ),
        ])
    func missingVote(mayVote: Bool, explanation: String) {
        var rig = Rig(
            restoring: DurableState(
                term: Term(4), vote: nil, votingRights: mayVote ? .unlimited : nil))
        rig.run(for: .milliseconds(10_900)) { rig in
            for sent in rig.sent where sent.to == 3 {
                let reply: Message =
                    mayVote
                    ? .requestVoteReply(.init(term: Term(4), isGranted: false, isPreVote: true))
                    : .probeReply(
                        .init(term: Term(4), isLeader: false, isEmpty: false, lastLog: .zero))
                rig.hear(reply, from: 3, sequence: sent.sequence)
            }
            rig.hear(.probe(Probe(term: Term(4))), from: 3)
        }
        #expect(
            rig.messages(of: "leaderless") == [
                "there has been no leader for 10 s: 2 of 3 peers answer, this one included; "
                    + explanation
            ])
    }

    @Test("a witness or a drained peer that has no leader logs why it does not start an election")
    func unwilling() {
        let witness = ClusterFile.Peer(
            id: NodeID(1), address: "10.0.0.1:7001", endpoint: Rig.endpoint(1), priority: 0)
        var drained = Rig.settings()
        drained.isDrained = true
        let all = [
            (Rig.settings(peers: [witness, Rig.peer(2), Rig.peer(3)]), "has priority 0", ""),
            (drained, "is drained", ", or use raftctl undrain 1"),
        ]
        for (settings, reason, remedy) in all {
            var rig = Rig(settings)
            #expect(rig.metric("raft_witness") == (settings.isDrained ? "0" : "1"))
            rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
            rig.run(for: .milliseconds(10_900))
            #expect(
                rig.messages(of: "leaderless") == [
                    "there has been no leader for 10 s: this peer \(reason) and asks nobody; it "
                        + "recently heard 0 of 2 others; start the others\(remedy)"
                ])
        }
    }

    @Test("a follower that hears from two leaders in the same term logs the conflict once a minute")
    func twoLeaders() {
        var rig = Rig()
        for _ in 0..<1_210 {
            rig.heartbeat(from: 2)
            rig.heartbeat(from: 3)
            rig.pass(.milliseconds(100))
        }
        let message =
            "ignores peer 3, which contradicts what was decided in term 5: a data directory was rolled "
            + "back to a snapshot or a backup, two processes run under one id, or somebody forges "
            + "datagrams"
        #expect(rig.messages(of: "contradicted") == [message, message, message])
        #expect(rig.messages(of: "termLedTwice").count == 1)
        #expect(rig.messages(of: "following").count == 1)
    }

    @Test(
        "a peer that reaches the highest possible term logs once that no further election is possible"
    )
    func lastTerm() {
        var rig = Rig()
        rig.heartbeat(from: 2, term: Term.last.number)
        rig.run(for: .seconds(60))
        #expect(
            rig.messages(of: "termsUsedUp") == [
                "term 9007199254740991 is the highest possible one, so it was forged: no leader "
                    + "can be elected again; save the store and use a signing key, as in "
                    + "\"Start over with a new cluster\" in the manual"
            ])
        var restarted = Rig(
            restoring: DurableState(term: .last, vote: nil, votingRights: .unlimited))
        restarted.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(restarted.messages(of: "termsUsedUp").count == 1)
    }

    @Test("at startup, a peer logs its address, its saved state and any repairs")
    func start() {
        var rig = Rig()
        rig.take(
            .started(StartupInfo(at: Rig.endpoint(1), repairs: ["cut off 3 bytes of a write"])))
        #expect(
            rig.log.map(\.message) == [
                "cut off 3 bytes of a write",
                "listens at 10.0.0.1:7001, one of 3 peers of cluster demo; saved state is at term 4, "
                    + "with no vote and an empty log",
            ])
        var voter = Rig(
            restoring: DurableState(term: Term(4), vote: NodeID(2), votingRights: .unlimited))
        voter.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(voter.log[0].message.hasSuffix("term 4, with a vote for peer 2 and an empty log"))
        #expect(voter.log[0].fields.contains(.number("votedFor", 2)))
        var empty = Rig(restoring: .empty)
        empty.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(empty.log[0].message.hasSuffix("; data directory is empty"))
    }

    @Test("the first log line, the GetState reply and a metric include the program's version")
    func version() throws {
        var settings = Rig.settings()
        settings.version = "1.2.3"
        var rig = Rig(settings)
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(rig.log[0].message.hasSuffix(" and an empty log; version 1.2.3"))
        #expect(rig.log[0].fields.contains(.text("version", "1.2.3")))
        #expect(rig.server.state(at: rig.now).version == "1.2.3")
        #expect(rig.metric("raft_build_info", #",version="1.2.3""#) == "1")
    }

    @Test("an even number of peers causes a warning at startup", arguments: 1...5)
    func evenNumber(_ count: UInt64) {
        var rig = Rig(Rig.settings(peers: (1...count).map(Rig.peer)))
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        let words =
            "\(count) peers survive the loss of no more peers than \(count - 1) would; use an odd "
            + "number"
        #expect(rig.messages(of: "evenNumber") == (count.isMultiple(of: 2) ? [words] : []))
    }

    @Test("a Raft event is logged with an event name and machine-readable fields")
    func fields() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        let record = rig.log.first { $0.event == "following" }
        #expect(record?.level == .info)
        #expect(
            record?.fields
                == [.number("term", 5), .number("leader", 2), .text("reason", "timeout")])
        let awaited = LogLine(Observation.votingRightsAwaited([NodeID(2), NodeID(3)]))
        #expect(awaited.fields == [.text("others", "2, 3")], "no field stands there twice")
    }

    @Test(
        "a log line's `reason` field is a fixed keyword, and free text goes in its `detail` field")
    func reasons() {
        let peer = NodeID(2)
        let term = Term(5)
        let observations: [(Observation, String)] = [
            (.voteRefused(peer, term, .alreadyVoted(for: NodeID(3))), "alreadyVoted"),
            (.preVoteRefused(peer, term, .leaderIsAlive(nil)), "leaderIsAlive"),
            (.leadershipLost(term, .transferFailed(to: peer)), "handoverFailed"),
            (.transferRefused(.underWay(to: peer)), "underWay"),
        ]
        for (observation, word) in observations {
            #expect(LogLine(observation).fields.last == .text("reason", word))
        }
        #expect(
            LogLine.configurationRefused("line 3: no such key").fields
                == [.text("detail", "line 3: no such key")])
    }
}
