import Raft
import RaftVerdict
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl

@Suite("How raftctl reports standbys, which are services started ahead of time on followers")
struct StandbyViewTests {
    private func view(_ standbys: [CommandReport.StandbyState?]) throws -> ClusterView {
        try changedView { reports in
            for (index, standby) in standbys.enumerated() {
                reports[index].command = CommandReport(
                    state: standby == .answered ? .running : .idle, timeInState: .seconds(3))
                reports[index].command?.standby = standby
            }
        }
    }

    @Test(
        "the JSON shows a standby as warming or ready, and omits the field once the standby has taken over"
    )
    func json() throws {
        let fields = try view([.answered, .ready, .warming]).json.split(separator: "\"standby\":")
        #expect(fields.dropFirst().map { $0.split(separator: "\"")[0] } == ["ready", "warming"])
    }

    @Test(
        "the health verdict reports a standby process that is warming up only if it delays the service or a failover"
    )
    func warnings() throws {
        #expect(try view([.answered, .ready, .warming]).texts == [])
        #expect(
            try view([.answered, .warming, .warming]).texts
                == ["no standby is ready to take over: wait"])
        #expect(
            try view([.warming, .warming, .warming]).texts
                == ["the service does not work yet, because its standby on peer 1 is warming: wait"]
        )
    }

    @Test("the health verdict names the peers that run without --standby if other peers use it")
    func mixed() throws {
        #expect(try view([nil, nil, nil]).codes == [.serviceNotRunning])
        #expect(try view([.answered, .ready, .warming]).codes == [])
        #expect(
            try view([.answered, nil, .ready]).texts.first?.contains("on peer 2,") == true)
    }
}
