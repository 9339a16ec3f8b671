import Raft
import Testing

@testable import RaftConfiguration

@Suite("Reloading the configuration")
struct ReloadTests {
    private static let peers = #"[{"id":1,"address":"a:1"},{"id":2,"address":"b:1"}]"#

    private func configuration(_ fields: [String: String]) throws -> ClusterConfiguration {
        let all = ["cluster": #""demo""#, "peers": Self.peers].merging(fields) { $1 }
        let text = all.map { #""\#($0)":\#($1)"# }.joined(separator: ",")
        return try ClusterConfiguration(json: Array("{\(text)}".utf8), fileName: "cluster.json")
    }

    @Test(
        "a peer must restart if the cluster name, the timing, the signing settings or its own address change",
        arguments: [
            ("cluster", #""other""#), ("heartbeatMilliseconds", "110"),
            ("electionTimeoutMilliseconds", "[300,700]"), ("keyFile", #""cluster.key""#),
            ("unsigned", #""accepted""#),
            ("peers", #"[{"id":1,"address":"a:1"},{"id":2,"address":"b:2"}]"#),
        ])
    func restartKeys(_ key: String, _ value: String) throws {
        let old = try configuration([:])
        let new = try configuration([key: value])
        #expect(old.settingsRequiringRestart(of: NodeID(2), toApply: new) == [key])
        #expect(new.settingsRequiringRestart(of: NodeID(2), toApply: new) == [])
    }

    @Test(
        "a peer does not have to restart if the log level, probing, preemption, priorities or other peers change",
        arguments: [
            ("logLevel", #""debug""#), ("probing", "false"), ("preempt", "true"),
            ("fastFailover", "false"),
            ("peers", #"[{"id":2,"address":"b:1","priority":2},{"id":1,"address":"a:2"}]"#),
            ("peers", #"[{"id":1,"address":"a:1"},{"id":3,"address":"c:1"}]"#),
        ])
    func noRestart(_ key: String, _ value: String) throws {
        let new = try configuration([key: value])
        #expect(try configuration([:]).settingsRequiringRestart(of: NodeID(2), toApply: new) == [])
    }

    @Test("the log level is optional, and must be one of four values", arguments: LogLevel.allCases)
    func levels(_ level: LogLevel) throws {
        #expect(try configuration(["logLevel": "\"\(level.rawValue)\""]).logLevel == level)
        #expect(try configuration([:]).logLevel == nil)
        let error = #expect(throws: ConfigurationError.self) {
            try configuration(["logLevel": #""loud""#])
        }
        #expect(
            error.map { "\($0)" }
                == #"cluster.json: logLevel: expected "error", "warning", "info", "debug", found "loud""#
        )
    }
}
