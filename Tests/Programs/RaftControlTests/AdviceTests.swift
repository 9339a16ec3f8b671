import Raft
import RaftClient
import RaftConfiguration
import RaftWire
import Testing

@testable import RaftControl
@testable import RaftVerdict

@Suite("Advice acts on the right machine, wherever it is run")
struct AdviceTests {
    private let failed = CommandReport(
        state: .backingOff, timeInState: .seconds(60), exits: 1, lastStatus: 1)

    private func remedy(_ code: Finding.Code, _ view: ClusterView) -> String? {
        view.verdict.findings.first { $0.code == code }.map {
            view.verdict.sentence(for: $0).remedy
        }
    }

    @Test("the advice to test a fix names the machine on which the service has failed")
    func transfer() throws {
        let view = try servingView { $0[2].command = failed }
        #expect(remedy(.failedBefore, view)?.hasSuffix("raftctl transfer --to 3") == true)
    }

    @Test("while the service is down, the advice is to undrain the drained machine")
    func undrain() throws {
        let view = try servingView {
            $0[0].command = failed
            $0[2].isDrained = true
        }
        #expect(
            remedy(.drained, view)
                == "the service is down, so if it can run there, run raftctl undrain 3")
        let machines = MachineNames(try cluster(of: 3) { "db\($0)" })
        #expect(
            machines.undrainCommand(for: [NodeID(2), NodeID(3)])
                == "raftctl undrain db2 && raftctl undrain db3")
    }

    /// Returns the view from a machine that `raftctl` has set up, whose file lists `count`
    /// machines.
    private func installedView(of count: Int, _ reports: [StateReport]) throws -> ClusterView {
        var file = try cluster(of: count) { "db\($0)" }
        file.fileName = "/etc/raft/demo.json"
        var view = ClusterView(of: reports, in: file)
        view.configuration = reports.last?.configuration
        return view
    }

    @Test("only a silent machine that is not a member yet needs an invitation")
    func invitation() throws {
        let verdict = try installedView(of: 4, servingView().reports.dropLast()).verdict
        let findings = verdict.findings.filter { $0.code == .unreachable }
        #expect(findings.map(\.peers) == [[NodeID(3)], [NodeID(4)]])
        #expect(
            findings.map { verdict.text(of: $0).contains("raftctl invite demo | ssh") } == [
                false, true,
            ])
    }

    @Test("a removed machine is told to leave, unless a member's file lists it again")
    func removal() throws {
        var reports = try servingView().reports
        for index in 0...2 { reports[index].members.removeLast() }
        reports[2].isRemoved = true
        reports[0].configuration = try cluster(of: 2).digest
        #expect(try remedy(.removed, installedView(of: 3, reports)) == nil)

        reports[1].configuration = reports[0].configuration
        let view = try installedView(of: 3, reports)
        #expect(view.codes == [.removed] && !view.verdict.passesCheck)
        #expect(remedy(.removed, view)?.hasPrefix("run raftctl leave demo there") == true)
    }

    @Test("a member's old machine counts as removed, but a new disk or a moved machine does not")
    func replacement() {
        var member = MembershipRecord.Member(NodeID(3), disk: 9, address: "db4:7001", priority: 1)
        member.formerAddress = "db3:7001"
        let record = MembershipRecord(clusterID: 7, version: .init(Term(1), 2), members: [member])
        #expect(record.hasRemoved(NodeID(3), disk: 8, at: "db3:7001"))
        #expect(!record.hasRemoved(NodeID(3), disk: 8, at: "db4:7001"))
        #expect(!record.hasRemoved(NodeID(3), disk: 9, at: "db3:7001"))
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

    @Test("wait --ready does not call a cluster ready whose service has failed on every follower")
    func readiness() throws {
        let verdict = try servingView { for index in 1...2 { $0[index].command = failed } }.verdict
        #expect(verdict.isReady)
        #expect(verdict.readinessMessage.contains("may not survive"))
        #expect(!verdict.readinessMessage.contains("ready"))
        #expect(try servingView().verdict.readinessMessage.hasPrefix("demo is ready: "))
    }

    @Test("after a failed rollout, nobody is told to restart the last machine that works")
    func restart() throws {
        let view = try servingView {
            $0[0].restartKeys = "service"
            for index in 1...2 { $0[index].command = failed }
        }
        #expect(remedy(.needsRestart, view)?.hasPrefix("do not restart peer 1 until") == true)
    }
}
