import Raft
import RaftConfiguration
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControlKit
@testable import RaftSetup
@testable import RaftVerdict
@testable import RaftWire

private let gettingTheLog = ChangeBlocker(
    "peer 2 is getting the log", code: .catchingUp, peer: NodeID(2))

private func silent(_ id: UInt64) -> ChangeBlocker {
    ChangeBlocker("peer \(id) does not answer", code: .silent, peer: NodeID(id))
}

@Suite("What raftctl join and members say about the other machines")
struct JoinProgressTests {
    private let invitation = "Still to invite: db3. Next: raftctl invite web | ssh db3 raftctl join"

    /// Returns the progress that db2 sees after it has joined.
    ///
    /// The cluster file lists three machines, db1 leads, and only the peers in `answering` reply.
    private func progress(
        members: [UInt64], answering: [UInt64], outdated: UInt64? = nil,
        leaderSays: ChangeBlocker? = nil
    ) throws -> JoinProgress {
        var file = try cluster(of: 3) { "db\($0)" }
        file.fileName = "/etc/raft/web.json"
        let record = MembershipRecord(
            clusterID: 7, version: .init(Term(1), 1),
            members: members.map {
                .init(NodeID($0), disk: $0, address: "db\($0):7001", priority: 1)
            })
        let reports = try answering.map { id in
            var digest = try id == outdated ? cluster(of: 4).digest : file.digest
            digest.membershipHeader = MembershipHeader(
                disk: id, clusterID: 7, version: record.version)
            return MembersReport(
                id: NodeID(id), digest: digest,
                waitingFor: id == 1 ? leaderSays : nil,
                record: members.contains(id) ? record : nil, foreignPeer: nil)
        }
        let status = MembersStatus(file, reports)
        return JoinProgress(cluster: "web", ownID: NodeID(2), members: status)
    }

    @Test(
        "raftctl join suggests inviting a machine that has not joined yet, instead of reporting a problem",
        arguments: [silent(3), gettingTheLog])
    func newMachine(leaderSays: ChangeBlocker) throws {
        let progress = try progress(members: [1], answering: [1, 2], leaderSays: leaderSays)
        #expect(progress.linesAboutMembers == [invitation])
    }

    @Test(
        "raftctl join suggests inviting a machine that still has the old cluster file"
    )
    func oldFile() throws {
        let progress = try progress(members: [1, 2, 3, 4], answering: [1, 2, 3], outdated: 3)
        #expect(progress.linesAboutMembers == [invitation])
    }

    @Test(
        "if an unreachable machine blocks the membership change, raftctl join reports it by its host name"
    )
    func stuck() throws {
        let unheard = try progress(
            members: [1], answering: [1, 2], leaderSays: silent(2))
        #expect(
            unheard.linesAboutMembers == ["The cluster waits: db2 does not answer.", invitation])
        let alone = try progress(members: [1], answering: [2])
        #expect(alone.linesAboutMembers.first?.contains("db1 does not answer") == true)
    }

    @Test("raftctl join and members name the firewall of a machine that does not answer")
    func firewall() throws {
        let advice = "heck that raftd runs on db1, and that the firewall lets UDP port 7001 pass"
        let joining = try progress(members: [1, 2], answering: [2])
        #expect(joining.linesAboutMembers.suffix(2) == ["C\(advice).", invitation])
        let status = try progress(members: [1, 2, 3], answering: [2, 3]).members
        #expect(status.lines(TextPainter(isOn: false)).contains("c\(advice)"))
        let local = MembersStatus(try cluster(of: 3), [])
        #expect(!local.lines(TextPainter(isOn: false)).joined().contains("firewall"))
    }

    @Test(
        "raftctl join says that the cluster is getting ready while a new member is still receiving the log"
    )
    func catchingUp() throws {
        let slow = try progress(
            members: [1], answering: [1, 2, 3], leaderSays: gettingTheLog)
        #expect(slow.linesAboutMembers == ["The cluster is getting ready: db2 is getting the log."])
    }

    @Test(
        "raftctl join reports a starting service as progress, and a service that fails its health check as a problem"
    )
    func service() throws {
        let progress = try progress(members: [1, 2, 3], answering: [1, 2, 3])
        func lines(_ state: CommandReport.State) throws -> [String] {
            progress.readinessMessages(try servingView { $0[0].command?.state = state }.verdict)
        }
        #expect(try lines(.running) == [])
        #expect(try lines(.starting).map { $0.hasPrefix("The cluster is getting ready") } == [true])
        #expect(try lines(.failingCheck).map { $0.hasPrefix("The cluster waits: ") } == [true])
    }

    @Test("raftctl join does not wait for a dead machine that the change has just removed")
    func removedMachine() throws {
        let progress = try progress(members: [1, 2, 3], answering: [1, 2, 3])
        var view = try servingView()
        view.configuration = view.reports[0].configuration
        view.peers.append(
            PeerView(peer: try cluster(of: 4).peers[3], status: .unreachable(.noRoute)))
        #expect(progress.readinessMessages(view.verdict) == [])
    }

    @Test("raftctl members lists the members by host name, and gives the path of the cluster file")
    func members() throws {
        let status = try progress(members: [1, 2, 3], answering: [1, 2, 3]).members
        #expect(
            status.lines(TextPainter(isOn: false)).last
                == "the members are db1, db2 and db3, as in /etc/raft/web.json")
    }

    @Test(
        "peer ids in a message are replaced by host names, except inside an error quoted from a peer"
    )
    func quotedError() throws {
        let machines = MachineNames(try cluster(of: 3) { "db\($0)" })
        #expect(
            machines.replacingIDs(in: "peer 2 has refused its new file: peer 3 runs there")
                == "db2 has refused its new file: peer 3 runs there")
    }

    @Test("raftctl join tells a peer that only needs time from one that needs the operator")
    func readiness() throws {
        let progress = try progress(members: [1, 2, 3], answering: [1, 2, 3], outdated: 3)
        func lines(_ change: (inout [StateReport]) -> Void) throws -> [String] {
            progress.readinessMessages(try servingView(of: 3, change).verdict)
        }
        let wider = try cluster(of: 4).digest
        verify(try lines { $0[2].useFile(with: wider) }, are: invitation)
        verify(
            try lines { $0[1].useFile(with: wider) },
            are: """
                The cluster waits: peer 2 has a different list of peers than this machine's \
                cluster.json: after raftctl update, repeat it with --everywhere; otherwise give \
                every peer the newer settings, and reload or restart it.
                """)
        verify(
            try lines { $0[2].mayVote = false },
            are: """
                The cluster is getting ready. To wait for it: raftctl --cluster web wait \
                --ready
                """)
        verify(
            try lines { $0[0].commitIndex = LogIndex(3) },
            are: """
                The cluster is getting ready. To wait for it: raftctl --cluster web wait \
                --ready
                """)
        verify(
            try lines {
                $0[1].mayVote = false
                $0[2].isDiskFull = true
            }, are: "The cluster waits: the disk of peer 3 is full: make some room.")
    }
}
