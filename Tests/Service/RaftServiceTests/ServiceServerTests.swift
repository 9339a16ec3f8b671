import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What the service adds to its peer")
struct ServiceServerTests {
    @Test("the service manager is notified of the start, and of the leader")
    func status() {
        var rig = Rig()
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        #expect(rig.actions.notifications == [.ready, .status("no leader is known yet")])
        rig.heartbeat(from: 2)
        #expect(rig.actions.notifications == [.status("follows peer 2 in term 5")])
    }

    @Test("a new cluster with a command warns that the fencing token begins at 1")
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

    @Test("a reply omits fields to be no larger than its query, says so, and keeps the members")
    func room() throws {
        let command = CommandSettings(
            name: "./svc", exitPolicy: .restart, plan: GuardPlan(grace: .seconds(1)))
        var rig = Rig(command: command)
        let state = rig.state()
        let report = try #require(state)
        #expect(report.command?.state == .idle)
        /// The reply to a query that is one byte too short for this report.
        func shortened(_ report: StateReport) throws -> StateReport {
            let whole = try Rig.codec.encode(.reply(.state(report), from: NodeID(1), sequence: 9))
            let reply = rig.ask(.state, bytes: whole.count - 1)
            let shorter = if case .state(let report)? = reply { report } else { StateReport?.none }
            return try #require(shorter)
        }
        let withoutTimer = try shortened(report)
        #expect(!report.isShortened)
        #expect(withoutTimer.electionTimer == nil)
        #expect(withoutTimer.configuration == Rig.settings().introduction(of: 1))
        let withoutStanding = try shortened(withoutTimer)
        #expect(withoutStanding.configuration == Rig.settings().digest)
        #expect(withoutStanding.command?.state == .idle)
        let least = try shortened(withoutStanding)
        #expect(least.command == nil)
        for reply in [withoutTimer, withoutStanding, least] {
            #expect(reply.isShortened)
            #expect(reply.members.count == 3)
        }
        #expect(rig.ask(.state, bytes: 100) == nil)
        #expect(rig.dropped(.shortQuery) == "1")
    }

    @Test("a guard order is sent at once, and only once, while its step waits for the disk")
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
