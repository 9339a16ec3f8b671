import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Receiving another peer's membership record")
struct MembershipRecordExchangeTests {
    /// Returns a leader to which peer 2 has sent the membership record of a recovery that excludes
    /// the leader.
    private func leader(receivingRecordFrom source: SocketAddress) throws -> Rig {
        var rig = Rig()
        rig.lead()
        var record = try #require(rig.server.node.record)
        record.ancestors = [record.clusterID]
        record.clusterID = 78
        record.version = .init(Term(9), 2)
        record.members[0].status = .lost
        var file = Rig.settings().digest
        file.membershipHeader = MembershipHeader(
            disk: Rig.disk(2), clusterID: 78, version: record.version)
        for offset in PayloadPiece.pieceOffsets(
            of: record.bytes.count, in: MembershipRecord.pieceBytes)
        {
            let piece = PayloadPiece(of: record.bytes, at: offset, in: MembershipRecord.pieceBytes)
            let bytes = try Rig.codec.encode(
                .record(piece, from: NodeID(2), to: NodeID(1), configuration: file))
            rig.take(.datagram(IncomingDatagram(bytes, from: source)))
        }
        return rig
    }

    @Test(
        "a leader steps down when it receives a membership record that excludes it, and logs that reason"
    )
    func deposes() throws {
        let rig = try leader(receivingRecordFrom: Rig.endpoint(2))
        #expect(
            rig.messages(of: "leadershipLost").last?.hasSuffix(": its disk is not a member") == true
        )
    }

    @Test(
        "a leader ignores a membership record that comes from a peer's host but from the wrong port"
    )
    func rescuedCopy() throws {
        #expect(
            try leader(receivingRecordFrom: Rig.endpoint(2).withPort(7_999)).server.node.isLeader)
    }
}
