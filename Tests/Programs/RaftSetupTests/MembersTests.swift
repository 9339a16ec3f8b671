import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControlKit
@testable import RaftSetup
@testable import RaftctlTestKit

/// The replies of a cluster whose file on this machine lists `db1` to `db3`.
private struct Replies {
    var members: [UInt64]? = [1, 2, 3]
    var answering: [UInt64] = [1, 2, 3]
    /// The peers whose file lists a fourth peer.
    var outdated: [UInt64] = []
    var newDisks: [UInt64] = []
    /// The peers that have not saved the record yet.
    var unsaved: [UInt64] = []
    /// The peers that still have the previous record.
    var behind: [UInt64] = []
    var leaderSays: ChangeBlocker?
    /// The foreign peer that peer 3 hears.
    var foreignPeer: ForeignPeer?
    var states: [StateReport] = []
    var fileName = "/etc/raft/demo.json"
    var edit: (inout MembershipRecord) -> Void = { _ in }

    private func record(of id: UInt64) -> MembershipRecord? {
        guard let members else { return nil }
        var record = membershipRecord(of: behind.contains(id) ? [1, 2] : members)
        if behind.contains(id) { record.version.number = 1 }
        edit(&record)
        return record
    }

    func status() throws -> MembersStatus {
        var file = try cluster(of: 3) { "db\($0)" }
        file.fileName = fileName
        let reports = try answering.map { id in
            let record = self.record(of: id)
            var digest = try outdated.contains(id) ? cluster(of: 4).digest : file.digest
            digest.membershipHeader = MembershipHeader(
                disk: newDisks.contains(id) ? 99 : id, clusterID: record?.clusterID,
                version: record?.version)
            digest.membershipHeader?.isUnsaved = unsaved.contains(id)
            return MembersReport(
                id: NodeID(id), digest: digest, waitingFor: id == 1 ? leaderSays : nil,
                record: record, foreignPeer: id == 3 ? foreignPeer : nil)
        }
        var status = MembersStatus(file, reports)
        if status.needsStates { status.states = states }
        return status
    }

    /// The columns PART and FILE of `raftctl members` on one line, and the lines below the table.
    func output() throws -> [String] {
        let lines = try status().lines(TextPainter(isOn: false))
        let rows = lines[1...3].map { $0.split(separator: " ").dropFirst(2).joined(separator: " ") }
        return [rows.joined(separator: " | ")] + lines.dropFirst(5)
    }
}

@Suite("raftctl members")
struct MembersTests {
    private let catchingUp = ChangeBlocker(
        "peer 3 is getting the log", code: .catchingUp, peer: NodeID(3))
    private let silent = ChangeBlocker("peer 3 does not answer", code: .silent, peer: NodeID(3))

    @Test("raftctl members says what a change of the members is waiting for")
    func changes() throws {
        verify(
            try Replies(behind: [1], leaderSays: catchingUp).output(),
            are: """
                member same | member same | member same
                the members are db1, db2 and db3, as in /etc/raft/demo.json
                """)
        verify(
            try Replies(answering: [1, 2], leaderSays: silent).output(),
            are: """
                member same | member same | member no answer
                db3 does not answer
                check that raftd runs on db3, and that the firewall lets UDP port 7003 pass
                the members are db1, db2 and db3, as in /etc/raft/demo.json
                """)
        verify(
            try Replies(unsaved: [2], behind: [3]).output(),
            are: """
                member same | member same | member same
                the members are db1, db2 and db3
                waiting: the leader has not finished the change
                """)
        verify(
            try Replies(edit: { $0.phase = .joint }).output(),
            are: """
                member same | member same | member same
                the members are db1, db2 and db3
                waiting: the leader has not finished the change
                """)
        verify(
            try Replies(members: [1, 2], leaderSays: catchingUp).output(),
            are: """
                member same | member same | no member same
                the members are db1 and db2
                waiting: db3 is getting the log
                """)
        verify(
            try Replies(members: [1, 2], answering: [1, 2], leaderSays: silent).output(),
            are: """
                member same | member same | no member no answer
                the members are db1 and db2
                waiting: db3 does not answer
                db3 has not joined yet, so run: raftctl invite demo | ssh db3 raftctl join
                if that does not help, check that raftd runs on db3, and that the firewall \
                lets UDP port 7003 pass
                """)
        verify(
            try Replies(members: [1, 2], answering: [1, 2], fileName: "a.json").output(),
            are: """
                member same | member same | no member no answer
                the members are db1 and db2
                waiting: db3 does not answer
                check that raftd runs on db3, and that the firewall lets UDP port 7003 pass
                """)
        verify(
            try Replies(members: [1, 2], outdated: [2]).output(),
            are: """
                member same | member other ids | no member same
                the members are db1 and db2
                waiting: db2 has other ids in its file than this machine; invite it, or copy \
                the right file and reload
                """)
        verify(
            try Replies(members: [1, 2], outdated: [1, 2, 3]).output(),
            are: """
                member other ids | member other ids | no member other ids
                the members are db1 and db2
                waiting: no peer has the ids of this machine's /etc/raft/demo.json; invite \
                from the machine with the right file, or copy it and reload
                """)
        verify(
            try Replies(edit: { $0.members[2].status = .joining }).output(),
            are: """
                member same | member same | joining same
                the members are db1 and db2
                waiting: the leader has not finished the change
                """)
        verify(
            try Replies(outdated: [1, 2], edit: { $0.members[2].status = .removed }).output(),
            are: """
                member other ids | member other ids | no member same
                the members are db1 and db2
                db3 has been removed from the cluster, or replaced: to rejoin, run raftctl update \
                demo MACHINES on a current member, not on db3; otherwise run raftctl leave demo on db3
                """)
    }

    @Test("raftctl members explains a cluster that has no record, or no majority")
    func withoutMajority() throws {
        verify(
            try Replies(answering: []).output(),
            are: """
                - no answer | - no answer | - no answer
                waiting: no peer answers
                check that raftd runs on db1, db2 and db3, and that the firewall lets UDP \
                ports 7001, 7002 and 7003 pass
                """)
        verify(
            try Replies(members: nil, outdated: [2]).output(),
            are: """
                member same | member other ids | member same
                waiting: db2 has other ids in its file than this machine; invite it, or copy \
                the right file and reload
                waiting: the cluster is fixed until it has a leader that hears all peers
                """)
        verify(
            try Replies(members: nil, answering: [1, 2]).output(),
            are: """
                member same | member same | member no answer
                waiting: the cluster is fixed: db3 does not answer
                check that raftd runs on db3, and that the firewall lets UDP port 7003 pass
                """)
        let lonely = follower(2, of: 1)
        verify(
            try Replies(answering: [2], states: [lonely]).status().waitingFor,
            are: "db1 still leads, but too few members answer this machine")
    }

    @Test("raftctl members believes in no leader that raftctl state does not name")
    func withoutLeader() throws {
        var unheard = follower(2, of: 1)
        unheard.silentMembers = [NodeID(1)]
        var lost = follower(2, of: 1)
        lost.hasLostLeader = true
        var withoutLease = leader(2)
        withoutLease.holdsLease = false
        for state in [unheard, lost, withoutLease, follower(2, of: nil)] {
            verify(
                try Replies(answering: [2], states: [state]).status().waitingFor,
                are: """
                    a majority of the members does not answer; start them, or see raftctl recover \
                    if they are gone for good; but if db2 was removed or replaced earlier, a recovery \
                    can run the service twice
                    """)
        }
        let refusal = ChangeBlocker("peer 1 has refused its new file")
        verify(
            try Replies(answering: [1], leaderSays: refusal, states: [follower(1, of: nil)])
                .status()
                .waitingFor,
            are: """
                db1 has refused its new file
                a majority of the members does not answer; start them, or see raftctl recover \
                if they are gone for good; but if db1 was removed or replaced earlier, a recovery \
                can run the service twice
                """)
    }

    @Test("raftctl members waits for a new disk or a moved machine, and names a second cluster")
    func machines() throws {
        verify(
            try Replies(newDisks: [3]).output(),
            are: """
                member same | member same | new disk same
                the members are db1, db2 and db3
                waiting: the new disk of db3 has no vote yet
                """)
        verify(
            try Replies(newDisks: [2, 3], states: [leader(1)]).status().waitingFor,
            are: """
                the new disk of db2 has no vote yet
                the new disk of db3 has no vote yet
                """)
        var first = leader(1)
        first.moved = [MovedPeer(NodeID(3), at: "old:7003")]
        let oldDisk = ForeignPeer(.member, id: NodeID(3), at: "old:7003")
        verify(
            try Replies(newDisks: [3], foreignPeer: oldDisk, states: [first]).status().waitingFor,
            are: """
                the old disk of db3 still runs at old:7003; stop it, and the new one gets its \
                vote
                """)
        verify(
            try Replies(newDisks: [3], foreignPeer: oldDisk).status().waitingFor,
            are: """
                db3 hears the missing member 3 at old:7003, so no recovery begins: if keys or \
                timing differ, make them equal; otherwise stop that machine, or give the \
                member that address in /etc/raft/demo.json
                the new disk of db3 has no vote yet
                """)
        let stranger = ForeignPeer(.foreign, id: NodeID(1), at: "other:7001")
        verify(
            try Replies(leaderSays: silent, foreignPeer: stranger).status().waitingFor,
            are: """
                db3 hears peer 1 at other:7001, which belongs to another cluster with the \
                same name: the service may run twice, with two stores: stop the peers of the \
                unwanted cluster, or rename it
                """)
        var moved = try Replies().status()
        moved.moved = [MovedPeer(NodeID(2), at: "old:7002"), MovedPeer(NodeID(9), at: "old:7009")]
        verify(
            moved.waitingFor,
            are: """
                db2 answers only at old:7002; restart it with /etc/raft/demo.json, or start \
                its new machine
                """)
    }

    @Test("raftctl members --json describes each peer")
    func json() throws {
        let changing = Replies(
            members: [1, 2], answering: [1, 2], outdated: [2], leaderSays: silent)
        verify(
            try changing.status().json.lastLine,
            is: """
                {"members":[1,2],"wanted":[1,2,3],"waitingFor":["db3 does not answer","db2 \
                has other ids in its file than this machine; invite it, or copy the right \
                file and reload"],"fixed":false,"peers":[{"id":1,"address":"db1:7001",\
                "part":"member","reachable":true,"sameIds":true,"disk":1,"history":7,\
                "remark":"peer 3 does not \
                answer"},{"id":2,"address":"db2:7002","part":"member","reachable":true,\
                "sameIds":false,"disk":2,"history":7},{"id":3,"address":"db3:7003","part":"no \
                member","reachable":false}]}
                """)
        verify(
            try Replies(members: nil, answering: [1]).status().json.lastLine,
            is: """
                {"members":[1,2,3],"wanted":[1,2,3],"waitingFor":["the cluster is fixed: db2 \
                does not answer","the cluster is fixed: db3 does \
                not answer"],"fixed":true,"peers":[{"id":1,"address":"db1:7001","part":"member",\
                "reachable":true,"sameIds":true,"disk":1,"history":null},{"id":2,\
                "address":"db2:7002","part":"member","reachable":false},{"id":3,\
                "address":"db3:7003","part":"member","reachable":false}]}
                """)
    }

    @Test("raftctl join waits longer for a blocker than for an invitation")
    func timeoutWithBlocker() throws {
        let cases = [
            Replies(), Replies(answering: [1, 2]), Replies(outdated: [3]),
            Replies(members: [1, 2], answering: [1, 2], leaderSays: silent),
            Replies(members: [1, 2], leaderSays: catchingUp),
        ]
        let waits = try cases.map {
            let progress = JoinProgress(cluster: "demo", ownID: NodeID(2), members: try $0.status())
            return "\(progress.members.allPeersAgreeOnIDs) \(progress.gracePeriod.inWords)"
        }
        verify(
            waits,
            are: """
                true 500 ms
                false 500 ms
                false 500 ms
                false 500 ms
                true 5.0 s
                """)
    }

    @Test("raftctl members finds a member that the file lacks, and --wait waits until it has left")
    func waiting() throws {
        try withFakePeers { peers in
            try peers.list([1, 2])
            try peers.setMembers([1, 2, 3])
            verify(
                peers.transcript("members --timeout 20s"),
                is: """
                    ID  ADDRESS          PART    FILE
                     1  127.0.0.1:50001  member  same
                     2  127.0.0.1:50002  member  same
                     3  127.0.0.1:50003  member  same
                    the members are 1, 2, 3
                    waiting: the leader has not finished the change
                    exit 1
                    """)
            peers.change {
                $0.receivedQueries = []
                $0.onQuery = { state, _, _ in
                    guard state.count(of: .members(from: nil), at: 1) == 5 else { return }
                    state.record?.members[2].status = .removed
                }
            }
            verify(
                peers.transcript("members --wait").lastLine,
                is: "the members are 1, 2, as in demo.json")
        }
    }

    @Test("members --wait gives a new cluster time to hear of an older one")
    func newCluster() throws {
        try withFakePeers { peers in
            try peers.setMembers([1, 2, 3])
            func rounds(version: UInt64) -> Int {
                peers.change {
                    $0.record?.version.number = version
                    $0.receivedQueries = []
                }
                verify(
                    peers.transcript("members --wait").lastLine,
                    is: "the members are 1, 2, 3, as in demo.json")
                return peers.change { $0.count(of: .members(from: nil), at: 1) }
            }
            #expect(rounds(version: 2) == 1)
            #expect(rounds(version: 1) > 1)
        }
    }
}
