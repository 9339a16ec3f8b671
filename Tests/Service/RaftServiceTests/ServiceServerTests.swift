import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What ServiceServer adds to a Raft peer")
struct ServiceServerTests {
    @Test("the service manager is notified when raftd is ready and when the leader becomes known")
    func status() {
        var rig = Rig()
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(rig.actions.notifications == [.ready, .status("no leader is known yet")])
        rig.heartbeat(from: 2)
        #expect(rig.actions.notifications == [.status("follows peer 2 in term 5")])
    }

    @Test(
        "a peer that bootstraps a cluster with a service warns that the fencing token starts at 1")
    func newCluster() {
        for command in [nil, CommandSettings(name: "./svc", exitPolicy: .restart)] {
            var rig = Rig(command: command, restoring: .empty)
            rig.take(.tick)
            let sequence = rig.sent.first?.sequence ?? 0
            let empty = Probe.Reply(term: .zero, isLeader: false, isEmpty: true, lastLog: .zero)
            rig.hear(.probeReply(empty), from: 2, sequence: sequence)
            #expect(rig.messages(of: "bootstrapped").count == 1)
            #expect(rig.messages(of: "tokenBegins").count == (command == nil ? 0 : 1))
        }
    }

    @Test(
        "a state reply omits optional fields to stay within the size of its query"
    )
    func room() throws {
        let command = CommandSettings(
            name: "./svc", exitPolicy: .restart, plan: GuardPlan(stopGrace: .seconds(1)))
        var rig = Rig(command: command)
        let state = rig.state()
        let report = try #require(state)
        #expect(report.command?.state == .idle)
        /// Returns the reply to a query that is one byte shorter than this report.
        func shortened(_ report: StateReport) throws -> StateReport {
            let whole = try Rig.codec.encode(.reply(.state(report), from: NodeID(1), sequence: 9))
            let reply = rig.ask(.state, bytes: whole.count - 1)
            let shorter = if case .state(let report)? = reply { report } else { StateReport?.none }
            return try #require(shorter)
        }
        let withoutTimer = try shortened(report)
        #expect(!report.isShortened)
        #expect(withoutTimer.electionTimer == nil)
        #expect(withoutTimer.configuration == Rig.settings().advertisedConfiguration(of: 1))
        let withoutHealth = try shortened(withoutTimer)
        #expect(withoutHealth.command?.reportedHealth == nil)
        let withoutHeader = try shortened(withoutHealth)
        #expect(withoutHeader.configuration == Rig.settings().digest)
        #expect(withoutHeader.command?.state == .idle)
        let least = try shortened(withoutHeader)
        #expect(least.command == nil)
        for reply in [withoutTimer, withoutHeader, least] {
            #expect(reply.isShortened)
            #expect(reply.members.count == 3)
        }
        #expect(rig.ask(.state, bytes: 100) == nil)
        #expect(rig.dropped(.shortQuery) == "1")
    }

    @Test(
        "orders to the guard process do not wait for a disk write, unlike other actions"
    )
    func guardOrders() {
        var commit = GroupCommit<ServiceActions>()
        var output = ServiceOutput(durableChange: DurableChange(state: Rig.voter, log: nil))
        output.actions.lookups = [NodeID(2)]
        output.actions.guardOrders = [.stop(by: .zero)]
        let first = commit.submit(output)
        #expect(first?.guardOrders == [.stop(by: .zero)])
        #expect(first?.lookups == [])
        output.durableChange = nil
        output.actions.guardOrders = [.extend(until: .zero)]
        #expect(commit.submit(output)?.guardOrders == [.extend(until: .zero)])
        _ = commit.beginWrite()
        let released = commit.endWrite().actions
        #expect(released.map(\.lookups) == [[NodeID(2)], [NodeID(2)]])
        #expect(released.flatMap(\.guardOrders) == [])
    }
}
