import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Peers with a different cluster.json")
struct ConfigurationTests {
    private static let larger = Rig.settings(peers: (1...5).map(Rig.peer)).digest
    private static let slower = Rig.settings(
        timing: Timing(electionTimeout: .milliseconds(3_000) ... .milliseconds(5_000))
    ).digest
    private static let others = Rig.settings(peers: [1, 2, 4].map(Rig.peer)).digest

    /// The settings of a peer without a membership record.
    ///
    /// Only such a peer compares the ids in the cluster files, because with a record the file
    /// merely lists the desired members.
    private static let fixed = Rig.settings().fixed

    @Test(
        "messages from a peer with a different configuration are dropped without a reply",
        arguments: [(Rig.settings(), slower), (fixed, larger)])
    func messagesAreDropped(_ settings: ServerSettings, _ other: ConfigurationDigest) {
        var rig = Rig(settings)
        let before = rig.server.node
        let messages: [Message] = [
            .requestVote(RequestVote(term: Term(9), candidate: NodeID(2), lastLog: .zero)),
            .requestVote(
                RequestVote(term: Term(5), candidate: NodeID(2), lastLog: .zero, isPreVote: true)),
            .requestVoteReply(RequestVote.Reply(term: Term(9), isGranted: true)),
            .appendEntries(
                AppendEntries(term: Term(9), leader: NodeID(2), previous: .zero, commit: .zero)),
            .appendEntriesReply(AppendEntries.Reply(term: Term(9), isSuccess: true, match: .zero)),
            .probe(Probe(term: Term(9))),
            .timeoutNow(TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)),
        ]
        for message in messages {
            rig.hear(message, from: 2, configuration: other)
            #expect(rig.actions.datagrams.isEmpty)
        }
        #expect(rig.server.node == before)
        #expect(rig.server.peer.peers.lastContact(of: NodeID(2)) == nil, "it counts as silent")
        #expect(rig.dropped(.otherConfiguration) == "\(messages.count)")
    }

    @Test("a leader whose followers have a different configuration steps down")
    func noLease() {
        var rig = Rig()
        rig.lead()
        rig.run(for: .seconds(2)) { rig in
            for sent in rig.sent {
                let reply = AppendEntries.Reply(
                    term: rig.server.node.durable.term, isSuccess: true, match: .zero)
                rig.hear(
                    .appendEntriesReply(reply), from: sent.to, sequence: sent.sequence,
                    configuration: Self.slower)
            }
        }
        #expect(!rig.server.node.isLeader)
    }

    @Test(
        "a configuration mismatch is logged once, with a description of what differs",
        arguments: [
            (Rig.settings(), slower, "another heartbeat or election timeout"),
            (fixed, larger, "5 peers, this one 3"), (fixed, others, "other ids"),
        ])
    func mismatchIsLogged(
        _ settings: ServerSettings, _ digest: ConfigurationDigest, _ difference: String
    ) {
        var rig = Rig(settings)
        for _ in 1...3 { rig.heartbeat(from: 2, configuration: digest) }
        #expect(
            rig.messages(of: "otherConfiguration") == [
                "peer 2 has another cluster.json: \(difference); neither accepts the other "
                    + "until both have the same"
            ])
        #expect(rig.log.last?.level == .error)
        #expect(rig.metric("raft_other_configurations") == "1")
        rig.heartbeat(from: 2)
        #expect(
            rig.messages(of: "sameConfiguration") == ["peer 2 has the same cluster.json again"])
        #expect(rig.metric("raft_other_configurations") == "0")
        #expect(rig.server.node.leader == NodeID(2))
    }

    @Test(
        "a peer whose file differs only in an address is accepted, with one warning if that lasts",
        arguments: [(100, 1, 0), (100, 30, 0), (100, 31, 1), (100, 100, 1), (60_000, 3, 0)])
    func layout(milliseconds: Int, heartbeats: Int, warnings: Int) {
        let moved = ClusterFile.Peer(
            id: NodeID(3), address: "10.0.0.9:7001", endpoint: Rig.endpoint(9))
        let digest = Rig.settings(peers: [Rig.peer(1), Rig.peer(2), moved]).digest
        var rig = Rig()
        for _ in 1...heartbeats {
            rig.now = rig.now + .milliseconds(milliseconds)
            rig.heartbeat(from: 2, configuration: digest)
        }
        #expect(rig.server.node.leader == NodeID(2))
        #expect(rig.messages(of: "otherLayout").count == warnings)
        #expect(rig.dropped(.otherConfiguration) == "0")
    }

    @Test(
        "a message without a disk id is ignored, and the log says once which fields it lacks",
        arguments: [Rig.settings(), Rig.settings().fixed], [false, true])
    func senderWithoutDisk(_ settings: ServerSettings, hasDigest: Bool) throws {
        var rig = Rig(settings)
        func hear(_ message: Message) throws {
            let datagram = Datagram.peer(
                from: NodeID(2), to: NodeID(1), sequence: 7, message,
                configuration: hasDigest ? settings.digest : nil)
            let bytes = try Rig.codec.encode(datagram)
            rig.take(.datagram(IncomingDatagram(bytes, from: Rig.endpoint(2))))
        }
        let heartbeat = AppendEntries(
            term: Term(5), leader: NodeID(2), previous: .zero, commit: .zero)
        for _ in 1...2 { try hear(.appendEntries(heartbeat)) }
        let lines = rig.messages(of: "earlierVersion")
        let missing = hasDigest ? #"lack "disk";"# : #""layout" and "disk";"#
        #expect(lines.map { $0.contains(missing) } == [true])
        #expect(rig.server.node.leader == nil)
        try hear(.probe(Probe(term: .zero)))
        #expect(rig.sent.contains { $0.message.isReply }, "or it could bootstrap a second cluster")
    }

    @Test("peer messages and GetState replies carry the sender's configuration digest")
    func digestIsAdvertised() throws {
        var rig = Rig()
        rig.heartbeat(from: 2)
        let bytes = try #require(rig.actions.datagrams.first).bytes
        guard case .peer(_, _, _, _, let digest) = try Rig.codec.decode(bytes) else {
            Issue.record("no message to a peer")
            return
        }
        #expect(digest == Rig.settings().advertisedConfiguration(of: 1))
        #expect(rig.state()?.configuration == digest)
    }

    @Test("the order of the peers in the cluster file does not affect the configuration digest")
    func order() {
        let digest = Rig.settings(peers: [3, 1, 2].map(Rig.peer)).digest
        #expect(digest == Rig.settings().digest)
    }
}
