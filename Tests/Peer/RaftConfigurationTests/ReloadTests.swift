import Raft
import Testing

@testable import RaftConfiguration

@Suite("A configuration that is read again")
struct ReloadTests {
    private static let peers = #"[{"id":1,"address":"a:1"},{"id":2,"address":"b:1"}]"#

    private func configuration(_ fields: [String: String]) throws -> ClusterConfiguration {
        let all = ["cluster": #""demo""#, "peers": Self.peers].merging(fields) { $1 }
        let text = all.map { #""\#($0)":\#($1)"# }.joined(separator: ",")
        return try ClusterConfiguration(json: Array("{\(text)}".utf8), fileName: "cluster.json")
    }

    @Test(
        "changing the name, the timing, the keys or its own address needs a restart of a peer",
        arguments: [
            ("cluster", #""other""#), ("heartbeatMilliseconds", "110"),
            ("electionTimeoutMilliseconds", "[300,700]"), ("keyFile", #""cluster.key""#),
            ("unsigned", #""accepted""#),
            ("peers", #"[{"id":1,"address":"a:1"},{"id":2,"address":"b:2"}]"#),
        ])
    func restartKeys(_ key: String, _ value: String) throws {
        let old = try configuration([:])
        let new = try configuration([key: value])
        #expect(old.keysRequiringRestart(of: NodeID(2), for: new) == [key])
        #expect(new.keysRequiringRestart(of: NodeID(2), for: new) == [])
    }

    @Test(
        "changing the log level, probing, preempt or anything else about the peers needs no restart",
        arguments: [
            ("logLevel", #""debug""#), ("probing", "false"), ("preempt", "true"),
            ("peers", #"[{"id":2,"address":"b:1","priority":2},{"id":1,"address":"a:2"}]"#),
            ("peers", #"[{"id":1,"address":"a:1"},{"id":3,"address":"c:1"}]"#),
        ])
    func noRestart(_ key: String, _ value: String) throws {
        let new = try configuration([key: value])
        #expect(try configuration([:]).keysRequiringRestart(of: NodeID(2), for: new) == [])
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
