import Raft
import Testing

@testable import RaftConfiguration
import RaftMembers

func configuration(_ json: String) throws(ConfigurationError) -> ClusterConfiguration {
    try ClusterConfiguration(json: [UInt8](json.utf8), fileName: "cluster.json")
}

@Suite("Valid configurations")
struct ConfigurationTests {
    @Test("every value of a full configuration is read")
    func full() throws {
        let cluster = try configuration(
            """
            {
              "cluster": "demo",
              "heartbeatMilliseconds": 150,
              "electionTimeoutMilliseconds": [400, 700],
              "probing": false,
              "peers": [
                { "id": 3, "address": "127.0.0.1:7003" },
                { "id": 0, "address": "[::1]:7001" },
                { "address": "node-2.example.com:7002", "id": 9007199254740991 }
              ]
            }
            """)
        #expect(cluster.cluster == "demo")
        #expect(
            cluster.timing
                == Timing(
                    heartbeatInterval: .milliseconds(150),
                    electionTimeout: .milliseconds(400) ... .milliseconds(700), isProbing: false))
        #expect(cluster.peers.map(\.id.number) == [3, 0, 9_007_199_254_740_991])
        #expect(
            cluster.peers.map(\.address.description) == [
                "127.0.0.1:7003", "[::1]:7001", "node-2.example.com:7002",
            ])
        #expect(cluster.membership == Membership(cluster.peers.map(\.id)))
        #expect(cluster.peer(NodeID(0))?.address.port == 7_001)
        #expect(cluster.peer(NodeID(1)) == nil)
    }

    @Test("omitted timing settings get their default values")
    func defaults() throws {
        let cluster = try configuration(
            #"{"cluster":"a","peers":[{"id":1,"address":"localhost:1"}]}"#)
        #expect(cluster.timing == Timing())
        #expect(
            cluster.timing
                == Timing(
                    heartbeatInterval: .milliseconds(100),
                    electionTimeout: .milliseconds(300) ... .milliseconds(600), isProbing: true))
    }

    @Test("fastFailover and probing choose one of three modes, which peers can tell apart")
    func failoverModes() throws {
        let rows: [(settings: String, mode: FailoverMode)] = [
            (#""fastFailover":true"#, .fast), (#""probing":true"#, .fast),
            (#""fastFailover":true,"probing":false"#, .withoutProbing),
            (#""fastFailover":false"#, .timeoutOnly),
            (#""fastFailover":false,"probing":false"#, .timeoutOnly),
        ]
        let files = try rows.map {
            try configuration(
                #"{\#($0.settings),"cluster":"a","peers":[{"id":1,"address":"localhost:1"}]}"#)
        }
        #expect(files.map(\.timing.failover) == rows.map(\.mode))
        #expect(Set(files.map(\.digest.layout)).count == 3)
        #expect(Set(files.map(\.digest.safety)).count == 1)
        let isMentioned = files.map { $0.summary.contains { $0.contains("fastFailover") } }
        #expect(isMentioned == rows.map { $0.mode == .timeoutOnly })
    }

    @Test("setting an optional key to null is the same as omitting it")
    func nulls() throws {
        let keys = [
            "heartbeatMilliseconds", "electionTimeoutMilliseconds", "probing", "preempt", "keyFile",
            "unsigned", "logLevel", "fastFailover",
        ]
        let fields = keys.map { #""\#($0)":null,"# }.joined()
        let peer = #"{"id":1,"address":"localhost:1""#
        #expect(
            try configuration(#"{\#(fields)"cluster":"a","peers":[\#(peer),"priority":null}]}"#)
                == configuration(#"{"cluster":"a","peers":[\#(peer)}]}"#))
    }

    @Test(
        "JSON keys that begin with _ or $ are ignored as comments, at any level and even if repeated"
    )
    func notes() throws {
        let peer = #"{"id":1,"address":"localhost:1""#
        #expect(
            try configuration(
                #"{"$schema":"x","_a":1,"_a":{},"cluster":"a","peers":[\#(peer),"_rack":7}]}"#)
                == configuration(#"{"cluster":"a","peers":[\#(peer)}]}"#))
    }

    @Test("the summary of a configuration describes its timing and priorities in words")
    func summary() throws {
        let plain = try configuration(
            #"{"cluster":"a","peers":[{"id":1,"address":"a:1"},{"id":2,"address":"b:1"}]}"#)
        #expect(
            plain.summary == [
                "a leader sends a heartbeat every 100 ms; after 300 to 600 ms without one, another "
                    + "is elected", "all peers have priority 1",
            ])
        let ranked = try configuration(
            """
            {"cluster":"a","preempt":true,"peers":[{"id":1,"address":"a:1","priority":0},
            {"id":2,"address":"b:1"},{"id":3,"address":"c:1","priority":7},{"id":4,"address":"d:1"}]}
            """)
        #expect(
            ranked.summary[1]
                == "priority 7: peer 3; priority 1: peers 2, 4; priority 0: peer 1; "
                + "the highest that is healthy leads")
    }

    @Test(
        "a new cluster needs all peers and a key, unless its file is local or says otherwise",
        arguments: [
            ("127.1.2.3", "", false, false), ("[::1]", "", false, false),
            ("LocalHost", "", false, false), ("localhost.example.org", "", true, true),
            ("10.0.1.11", "", true, true), ("db1", #""bootstrap":null,"#, true, true),
            ("db1", #""bootstrap":true,"#, false, true),
            ("db1", #""unsigned":"accepted","#, true, false),
            ("db1", #""unsigned":"refused","#, true, true),
        ])
    func bootstrapConditions(host: String, settings: String, allPeers: Bool, key: Bool) throws {
        let peers = #"[{"id":1,"address":"localhost:1"},{"id":2,"address":"\#(host):2"}]"#
        let file = try configuration(#"{"cluster":"a",\#(settings)"peers":\#(peers)}"#)
        #expect(file.bootstrapConditions == .init(needsAllPeers: allPeers, needsKey: key))
    }

    @Test(
        "refusing unsigned datagrams without a key file causes a warning, as does a cluster name that looks like a secret key"
    )
    func warnings() throws {
        let peers = #""peers":[{"id":1,"address":"a:1"}]"#
        let implicit = try configuration(#"{"cluster":"a",\#(peers)}"#)
        let explicit = try configuration(#"{"cluster":"a","unsigned":"refused",\#(peers)}"#)
        #expect(implicit.ineffectiveSettingWarning(keyFile: nil) == nil)
        #expect(explicit.ineffectiveSettingWarning(keyFile: "a.key") == nil)
        let accepting = try configuration(#"{"cluster":"a","unsigned":"accepted",\#(peers)}"#)
        #expect(accepting.ineffectiveSettingWarning(keyFile: nil) == nil)
        #expect(
            explicit.ineffectiveSettingWarning(keyFile: nil)
                == "unsigned: has no effect without keys; nothing is signed")
        let key = String(repeating: "0123456789abcdef", count: 4)
        #expect(
            try configuration(#"{"cluster":"\#(key)",\#(peers)}"#).warnings
                == ["cluster: this looks like a key, and every datagram shows it"])
    }

    @Test(
        "heartbeat intervals and election timeouts at the limits of their ranges are accepted",
        arguments: [
            (100, 200, 300), (100, 3_333, 5_000), (150, 300, 450), (151, 303, 455),
            (1_666, 3_332, 4_998), (1_666, 3_333, 5_000),
        ])
    func bounds(_ heartbeat: Int, _ shortest: Int, _ longest: Int) throws {
        let cluster = try configuration(
            """
            {"cluster":"a","heartbeatMilliseconds":\(heartbeat),
            "electionTimeoutMilliseconds":[\(shortest),\(longest)],
            "peers":[{"id":1,"address":"localhost:1"}]}
            """)
        #expect(cluster.timing.heartbeatInterval == .milliseconds(heartbeat))
        #expect(
            cluster.timing.electionTimeout
                == .milliseconds(shortest) ... .milliseconds(longest))
    }

    @Test(
        "a cluster name of 1 to 64 letters, digits, dots, underscores and hyphens is accepted",
        arguments: ["a", "0", "A.b_c-9", String(repeating: "x", count: 64)])
    func names(_ name: String) throws {
        let cluster = try configuration(
            #"{"cluster":"\#(name)","peers":[{"id":1,"address":"localhost:1"}]}"#)
        #expect(cluster.cluster == name)
    }

    @Test("a configuration with 101 peers is accepted")
    func manyPeers() throws {
        let peers = (0..<101).map { #"{"id":\#($0),"address":"127.0.0.1:\#(7_000 + $0)"}"# }
        let cluster = try configuration(
            #"{"cluster":"a","peers":[\#(peers.joined(separator: ","))]}"#)
        #expect(cluster.peers.count == 101)
        #expect(cluster.membership.quorum == 51)
    }

    @Test("JSON escapes in keys and values are decoded")
    func escapes() throws {
        let cluster = try configuration(
            #"{"\u0063luster":"d\u0065mo","peers":[{"id":1,"address":"a\u002Db:7\u0030"}]}"#)
        #expect(cluster.cluster == "demo")
        #expect(cluster.peers.map(\.address.description) == ["a-b:70"])
    }
}
