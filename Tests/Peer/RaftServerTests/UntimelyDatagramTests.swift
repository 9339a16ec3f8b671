import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Genuine datagrams that arrive too early or too late are not taken for forgeries")
struct UntimelyDatagramTests {
    private var keyed = KeyedRig()
    private var generator = SplitMix64(seed: 3)

    @Test(
        "a peer with an empty disk that learns the cluster id before a reply arrives does not warn",
        arguments: [true, false])
    mutating func replyAfterRecord(hasKeys: Bool) throws {
        let reply = try joinBeforeReplyArrives(hasKeys: hasKeys)
        keyed.deliver(reply, from: 3)
        #expect(keyed.rig.dropped(.unauthenticated) == "0")
        #expect(keyed.rig.dropped(.unasked) == "1")
        #expect(warnings() == [])
    }

    @Test(
        "a heartbeat that arrives before its sender's name is resolved is reported only if it is forged",
        arguments: [true, false], [true, false])
    mutating func heartbeatBeforeLookup(hasKeys: Bool, isForged: Bool) throws {
        let peers = (UInt64(1)...3).map {
            ClusterFile.Peer(id: NodeID($0), address: "db\($0):7001", endpoint: nil)
        }
        keyed.rig = Rig(
            Rig.settings(peers: peers, keys: hasKeys ? KeySettings(.test(1)) : nil),
            restoring: .empty)
        keyed.restart(2, ring: .test(isForged ? 2 : 1))
        // Without keys, only the resolved address tells a forgery.
        if isForged, !hasKeys { keyed.rig.take(.resolved(NodeID(2), [Rig.endpoint(8)])) }
        if hasKeys {
            keyed.deliver(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), from: 2)
        } else {
            keyed.rig.heartbeat(from: 2)
        }
        #expect(keyed.rig.dropped(hasKeys && isForged ? .unauthenticated : .stranger) == "1")
        #expect(warnings().contains { $0.hasPrefix("refused 1 datagram") } == isForged)
    }

    @Test("a reply from a peer that was frozen for ten seconds causes no warning")
    mutating func slowReply() throws {
        keyed.rig = Rig(Self.settings(hasKeys: true), restoring: .empty)
        let reply = try nextReply(from: 3)
        keyed.rig.now = keyed.rig.now + .seconds(10)
        keyed.deliver(reply, from: 3)
        #expect(warnings() == [])
    }

    @Test("a signed reply from the previous leader causes no warning, and is not used")
    mutating func replyOfPreviousLeader() throws {
        let reply = try changeLeaderBeforeReplyArrives()
        keyed.deliver(reply, from: 2)
        #expect(keyed.rig.server.peer.takeServiceStateReply() == nil)
        #expect(warnings() == [])
    }

    @Test("forgeries are counted and reported while a late unsigned reply is expected")
    mutating func unsignedForgeries() throws {
        let reply = try joinBeforeReplyArrives(hasKeys: true)
        guard case .reply(let state, let peer, let sequence) = try Rig.codec.decode(reply) else {
            Issue.record("peer 3 has sent no reply")
            return
        }
        keyed.deliver(
            try Rig.codec.encode(.reply(state, from: peer, sequence: sequence + 1)), from: 3)
        keyed.rig.heartbeat(from: 3)
        #expect(keyed.rig.dropped(.unauthenticated) == "2")
        #expect(keyed.rig.messages(of: "peerUnsigned").count == 1)
        #expect(
            warnings().last
                == "refused 2 datagrams within a minute: 2 from 10.0.0.3 (unauthenticated)")
    }

    @Test("a late reply to a signed query needs a valid signature and the address that was asked")
    mutating func signedForgeries() throws {
        let reply = try changeLeaderBeforeReplyArrives()
        var altered = reply
        let lastDigitOfTag = altered.count - 3
        altered[lastDigitOfTag] = UInt8(
            ascii: reply[lastDigitOfTag] == UInt8(ascii: "0") ? "1" : "0")
        keyed.deliver(altered, from: 2)
        keyed.deliver(try Rig.codec.encode(Rig.codec.decode(reply)), from: 2)
        keyed.deliver(reply, from: 3)
        #expect(keyed.rig.dropped(.unauthenticated) == "3")
    }

    @Test("a reply that is replayed a minute after its query is reported")
    mutating func replayedReply() throws {
        let reply = try changeLeaderBeforeReplyArrives()
        keyed.rig.pass(.seconds(60))
        keyed.deliver(reply, from: 2)
        #expect(keyed.rig.dropped(.unauthenticated) == "1")
    }

    private static func settings(hasKeys: Bool, id: UInt64 = 1) -> ServerSettings {
        ServerSettings(
            cluster: "demo", id: NodeID(id), peers: Rig.settings().peers, timing: Timing(),
            keys: hasKeys ? KeySettings(.test(1)) : nil
        ).recorded
    }

    /// Starts peer 1 with an empty disk, lets it ask for the cluster id, and gives it the membership
    /// record of peer 2.
    ///
    /// - Returns: The reply of peer 3, which has not been delivered.
    private mutating func joinBeforeReplyArrives(hasKeys: Bool) throws -> [UInt8] {
        let settings = Self.settings(hasKeys: hasKeys)
        keyed.rig = Rig(settings, restoring: .empty)
        let reply = try nextReply(from: 3, hasKeys: hasKeys)
        let record = try #require(settings.record).bytes
        let size = MembershipRecord.pieceBytes
        for offset in PayloadPiece.pieceOffsets(of: record.count, in: size) {
            let bytes = try Rig.codec.encode(
                .record(
                    PayloadPiece(of: record, at: offset, in: size), from: NodeID(2), to: NodeID(1),
                    configuration: settings.advertisedConfiguration(of: 2)))
            let signed = keyed.others[2]?.signDatagram(bytes, to: 1, at: .zero) ?? []
            if hasKeys { keyed.converse(signed, with: 2) } else { keyed.deliver(bytes, from: 2) }
        }
        try #require(keyed.rig.server.node.hasRecord)
        return reply
    }

    /// Lets peer 1 ask leader 2 for the state of its service, and then ask the next leader, peer 3.
    ///
    /// - Returns: The reply of peer 2, which has not been delivered.
    private mutating func changeLeaderBeforeReplyArrives() throws -> [UInt8] {
        let query = try queryServiceState(of: 2, term: 5)
        _ = try queryServiceState(of: 3, term: 6)
        return try reply(to: query, from: 2, hasKeys: true)
    }

    private mutating func queryServiceState(of leader: UInt64, term: UInt64) throws -> [UInt8] {
        let heartbeat = keyed.signed(KeyedRig.heartbeat(from: leader, term: term), from: leader)
        keyed.converse(heartbeat, with: leader)
        let now = keyed.rig.now
        var step = keyed.rig.server.peer.beginStep(at: now, using: &generator)
        keyed.rig.server.peer.queryLeaderForServiceState(&step)
        return try #require(step.output.immediateDatagrams.first).bytes
    }

    /// Runs peer 1 until it sends a query to another peer, and returns the reply to that query.
    private mutating func nextReply(from id: UInt64, hasKeys: Bool = true) throws -> [UInt8] {
        var query: [UInt8]?
        keyed.rig.run(for: .milliseconds(150)) { rig in
            for datagram in rig.actions.datagrams
            where datagram.destination == Rig.endpoint(id) && Rig.codec.isQuery(datagram.bytes) {
                query = datagram.bytes
            }
        }
        return try reply(to: #require(query), from: id, hasKeys: hasKeys)
    }

    /// Returns the reply of a real server to a query from peer 1.
    private func reply(to query: [UInt8], from id: UInt64, hasKeys: Bool) throws -> [UInt8] {
        var other = Rig(Self.settings(hasKeys: hasKeys, id: id))
        let actions = other.take(.datagram(IncomingDatagram(query, from: Rig.endpoint(1))))
        let reply = actions.datagrams.first { DatagramCodec.isForClient($0.bytes) }
        return try #require(reply).bytes
    }

    /// Waits until a summary is due, and returns all warnings about datagrams so far.
    private mutating func warnings() -> [String] {
        keyed.rig.pass(DropSummary.interval)
        return keyed.rig.messages(of: "peerUnsigned") + keyed.rig.messages(of: "datagramsRefused")
    }
}
