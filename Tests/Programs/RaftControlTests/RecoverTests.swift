import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

@Suite("raftctl recover")
struct RecoverTests {
    @Test("raftctl recover asks one remaining peer, and only if the lost ones are silent")
    func recovery() throws {
        try withFakePeers { peers in
            try peers.setMembers([1, 2, 3])
            verify(
                peers.transcript("recover --gone 2,3"),
                is: """
                    exit 1: peer 2 is still in demo.json; list only the remaining machines with \
                    raftctl update, or edit their files and reload
                    """)
            try peers.list([1], settings: #""electionTimeoutMilliseconds": [200, 300],"#)
            verify(
                peers.transcript("recover --gone 2,3 --timeout 20s"),
                is: "exit 1: nothing was changed: peer 1 leads term 4")
            peers.change { $0.leader = nil }
            verify(
                peers.transcript("recover --gone 2,3 --timeout 20s"),
                is: "exit 1: nothing was changed: peer 2 answers")
            verify(peers.requests, are: "")
            peers.change {
                $0.record = nil
                $0.refusal = "it hears a leader"
            }
            verify(
                peers.transcript("recover --gone 2,3 --timeout 20s"),
                is: "exit 1: nothing was changed: peer 1 refuses: it hears a leader")
            peers.change {
                $0.refusal = nil
                $0.receivedQueries = []
            }
            verify(
                peers.transcript("recover --gone 2,3"),
                is: "the only member is peer 1; peer 1 leads term 4")
            verify(peers.requests, are: "1: recover(gone: [2, 3])")
            try peers.setMembers([1, 2, 3])
            peers.change { for index in 1...2 { $0.record?.members[index].status = .lost } }
            verify(
                peers.transcript("recover --gone 2,3"),
                is: "the only member is peer 1; peer 1 leads term 4")
        }
    }

    @Test("a repeated recovery succeeds although the survivor is slow to send its members")
    func distantSurvivor() throws {
        try withFakePeers { peers in
            try peers.list([1])
            try peers.setMembers([1, 2, 3])
            peers.change {
                for index in 1...2 { $0.record?.members[index].status = .lost }
                $0.onQuery = { _, _, query in
                    if query == .members(from: nil) { Poll.sleep(for: .milliseconds(150)) }
                }
            }
            verify(
                peers.transcript("recover --gone 2,3"),
                is: "the only member is peer 1; peer 1 leads term 4")
        }
    }

    @Test("a recovery on a drained survivor says at once how to finish it")
    func drainedSurvivor() throws {
        try withFakePeers { peers in
            try peers.list([1])
            peers.change {
                $0.leader = nil
                $0.drained = [1]
                $0.editReport = { report in
                    report.role = .follower
                    report.leader = nil
                }
            }
            #expect(
                peers.run("recover --gone 2,3 --timeout 20s").error
                    == "peer 1 is drained, so nobody can lead; to finish the recovery, run: "
                    + "raftctl undrain 1 --config \(peers.path)")
        }
    }

    @Test("raftctl recover prefers a peer that is waiting for the lost ones")
    func waitingPeer() throws {
        try withFakePeers { peers in
            try peers.list([1, 2])
            peers.change {
                $0.leader = nil
                $0.editReport = { if $0.id == NodeID(2) { $0.awaitedPeers = [NodeID(3)] } }
            }
            verify(
                peers.transcript("recover --gone 3"),
                is: "the members are peers 1 and 2; peer 2 leads term 4")
        }
    }

    @Test("recover recognizes the hosts and the result of an earlier recovery")
    func repeatedRecovery() {
        let members = (1...2).map { (id: UInt64) in
            MembershipRecord.Member(NodeID(id), disk: id, address: "db\(id):7001", priority: 1)
        }
        var record = MembershipRecord(clusterID: 7, version: .init(Term(1), 2), members: members)
        #expect(!record.showsRecovery(of: [NodeID(1)], without: [NodeID(2)]))
        record.members[1].status = .lost
        #expect(record.showsRecovery(of: [NodeID(1)], without: [NodeID(2)]))
        #expect(!record.showsRecovery(of: [NodeID(1)], without: []))
        #expect(["db1", "DB2", "db9"].map(record.formerMember) == [nil, NodeID(2), nil])
    }
}
