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
