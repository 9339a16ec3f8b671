import Raft
import RaftConfiguration
import Testing

@Suite("Priorities in the configuration")
struct PriorityTests {
    private func configuration(
        _ priority: String, _ fields: String = ""
    ) throws(ConfigurationError) -> ClusterConfiguration {
        let json = """
            {"cluster":"a",\(fields)"peers":[{"id":1,"address":"localhost:1"},\
            {"id":2,"address":"localhost:2"\(priority)}]}
            """
        return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    @Test("by default, a peer has priority 1 and preemption is off")
    func defaults() throws {
        let configuration = try configuration("")
        #expect(configuration.peers.map(\.priority) == [1, 1])
        #expect(!configuration.isPreempting)
        #expect(configuration.membership == Membership([NodeID(1), NodeID(2)]))
    }

    @Test(
        "the summary says that chance decides if the followers wait for their timeouts",
        arguments: [
            ("", false), (#""fastFailover":false,"#, true), (#""probing":false,"#, true),
            (#""probing":false,"preempt":true,"#, false),
        ])
    func summary(settings: String, isRandom: Bool) throws {
        let line = try #require(try configuration(#","priority":2"#, settings).summary.last)
        #expect(line.contains("chance decides") == isRandom)
        #expect(line.contains("the highest that is healthy") != isRandom)
    }

    @Test("priorities from 0 to 100 are accepted", arguments: [0, 1, 100])
    func priority(_ priority: Int) throws {
        let configuration = try configuration(#","priority":\#(priority)"#, #""preempt":true,"#)
        #expect(configuration.peers.map(\.priority) == [1, priority])
        #expect(configuration.membership.priority(of: NodeID(2)) == priority)
        #expect(configuration.isPreempting)
    }

    @Test(
        "an invalid `priority` or `preempt` setting is rejected with an error that names the setting",
        arguments: [
            (
                #","priority":101"#, "",
                "peers[1].priority: expected a whole number from 0 to 100, found 101"
            ),
            (
                #","priority":-1"#, "",
                "peers[1].priority: expected a whole number from 0 to 100, found -1"
            ),
            (
                #","priority":"high""#, "",
                "peers[1].priority: expected a whole number from 0 to 100, found \"high\""
            ),
            ("", #""preempt":1,"#, "preempt: expected true or false, found 1"),
        ])
    func wrong(priority: String, fields: String, message: String) {
        let error = #expect(throws: ConfigurationError.self) {
            try configuration(priority, fields)
        }
        #expect(error?.description == "cluster.json: " + message)
    }
}
