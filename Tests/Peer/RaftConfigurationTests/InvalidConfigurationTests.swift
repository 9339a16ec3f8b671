import Raft
import RaftConfiguration
import Testing

/// An invalid configuration, and its error message without the file name.
struct InvalidConfiguration: Sendable, CustomTestStringConvertible {
    let json: String
    let message: String

    /// Creates a case from the text of a whole file.
    init(file json: String, _ message: String) {
        self.json = json
        self.message = message
    }

    /// Creates a file that is valid except for the value of this key.
    ///
    /// A `nil` value omits the key.
    init(_ key: String, _ value: String?, _ message: String) {
        var fields = [
            ("cluster", #""demo""#), ("peers", #"[{"id":1,"address":"127.0.0.1:7001"}]"#),
        ]
        fields.removeAll { $0.0 == key }
        if let value { fields.append((key, value)) }
        let members = fields.map { #""\#($0)":\#($1)"# }
        self.init(file: "{\(members.joined(separator: ","))}", message)
    }

    /// A file that is valid except for the second peer's fields.
    init(peer fields: String, _ message: String) {
        self.init("peers", #"[{"id":1,"address":"127.0.0.1:7001"},{\#(fields)}]"#, message)
    }

    /// A file that is valid except for an address.
    init(address: String, _ expected: String) {
        self.init(
            peer: #""id":2,"address":"\#(address)""#,
            #"peers[1].address: expected \#(expected), found "\#(address)""#)
    }

    var testDescription: String { message }
}

// The "expected …" parts of the error messages.
let clusterName = "1 to 64 letters, digits, dots, underscores or hyphens"
private let goodHost =
    "\"host:port\" with an IPv4 address, an IPv6 address in brackets or a DNS name before the port"
private let goodPort = #""host:port" with a port from 1 to 65535 after the last colon"#
private let milliseconds = "a whole number of milliseconds"
let note = "begin the key of a note with an underscore."
let allKeys =
    "The known keys are cluster, heartbeatMilliseconds, electionTimeoutMilliseconds, fastFailover, probing, preempt,"
    + " bootstrap, keyFile, unsigned, logLevel, peers"

@Suite("Invalid configurations are rejected with a one-line error that names the JSON key")
struct InvalidConfigurationTests {
    @Test(
        "an invalid cluster name is rejected",
        arguments: [
            InvalidConfiguration("cluster", nil, "cluster: expected \(clusterName), found nothing"),
            InvalidConfiguration("cluster", "7", "cluster: expected \(clusterName), found 7"),
            InvalidConfiguration("cluster", "null", "cluster: expected \(clusterName), found null"),
            InvalidConfiguration(
                "cluster", #""""#, #"cluster: expected \#(clusterName), found """#),
            InvalidConfiguration(
                "cluster", #""my cluster""#,
                #"cluster: expected \#(clusterName), found "my cluster""#),
            InvalidConfiguration(
                "cluster", #""zwölf""#,
                #"cluster: expected \#(clusterName), found "zwölf", "#
                    + "with a latin small letter o with diaeresis in it"),
            InvalidConfiguration(
                "cluster", #""b\u0456lling""#,
                #"cluster: expected \#(clusterName), found "bіlling", "#
                    + "with a cyrillic small letter byelorussian-ukrainian i in it"),
            InvalidConfiguration(
                "cluster", #""a\nb""#, #"cluster: expected \#(clusterName), found "a\nb""#),
            InvalidConfiguration(
                "cluster", #""\u001b[31m""#,
                #"cluster: expected \#(clusterName), found "\u001b[31m""#),
            InvalidConfiguration(
                "cluster", "\"\(String(repeating: "x", count: 65))\"",
                "cluster: expected \(clusterName), found \"\(String(repeating: "x", count: 59))…"),
        ])
    func cluster(_ invalid: InvalidConfiguration) { check(invalid) }

    @Test(
        "a separate \"port\" field is rejected with the advice to write the address as host:port",
        arguments: [
            InvalidConfiguration(
                peer: #""id":2,"address":"127.0.0.1","port":7002"#,
                "peers[1].port: expected the port in the address, \"127.0.0.1:7002\", "
                    + "found a key of its own"),
            InvalidConfiguration(
                peer: #""id":2,"address":"db2","port":"7002""#,
                "peers[1].port: expected the port in the address, \"db2:7002\", "
                    + "found a key of its own"),
            InvalidConfiguration(
                peer: #""id":2,"port":7002"#,
                "peers[1].port: expected the port in the address, found a key of its own"),
        ])
    func separatePort(_ invalid: InvalidConfiguration) { check(invalid) }

    @Test(
        "an invalid heartbeat interval, election timeout or probing setting is rejected",
        arguments: [
            InvalidConfiguration(
                "heartbeatMilliseconds", "99",
                "heartbeatMilliseconds: expected \(milliseconds) from 100 to 1666, found 99; a leader "
                    + "may send at most ten heartbeats a second, as in MIT's Raft lab"),
            InvalidConfiguration(
                "heartbeatMilliseconds", "1667",
                "heartbeatMilliseconds: expected \(milliseconds) from 100 to 1666, found 1667; two "
                    + "heartbeat intervals must fit into the shortest election timeout"),
            InvalidConfiguration(
                "heartbeatMilliseconds", "\"100\"",
                "heartbeatMilliseconds: expected \(milliseconds) from 100 to 1666, found \"100\"; leave out the quotation marks"
            ),
            InvalidConfiguration(
                "heartbeatMilliseconds", "100.5",
                "heartbeatMilliseconds: expected \(milliseconds) from 100 to 1666, found 100.5"),
            InvalidConfiguration(
                "heartbeatMilliseconds", "151",
                "electionTimeoutMilliseconds[0]: expected \(milliseconds) from 302 to 3333, found "
                    + "300 (the default); with less than two heartbeat intervals of 151 ms, one late "
                    + "heartbeat could start an election"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "300",
                "electionTimeoutMilliseconds: expected [shortest, longest], two whole numbers of "
                    + "milliseconds, found 300"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[300]",
                "electionTimeoutMilliseconds: expected [shortest, longest], two whole numbers of "
                    + "milliseconds, found [300]"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[300,600,900]",
                "electionTimeoutMilliseconds: expected [shortest, longest], two whole numbers of "
                    + "milliseconds, found [300, 600, 900]"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[199,600]",
                "electionTimeoutMilliseconds[0]: expected \(milliseconds) from 200 to 3333, found "
                    + "199; with less than two heartbeat intervals of 100 ms, one late heartbeat "
                    + "could start an election"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[3334,5000]",
                "electionTimeoutMilliseconds[0]: expected \(milliseconds) from 200 to 3333, found "
                    + "3334; a restarted peer relies on no lease being longer than that"),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[301,401]",
                "electionTimeoutMilliseconds[1]: expected \(milliseconds) from 402 to 5000, found "
                    + "401; with less than 4/3 of the shortest timeout, peers would often time out "
                    + #"together and split the vote; to watch a tie, press "Split vote" in the playground"#
            ),
            InvalidConfiguration(
                "electionTimeoutMilliseconds", "[300,5001]",
                "electionTimeoutMilliseconds[1]: expected \(milliseconds) from 400 to 5000, found "
                    + "5001; a failed leader has to be replaced within 5 s"),
            InvalidConfiguration(
                "fastFailover", "0", "fastFailover: expected true or false, found 0"),
            InvalidConfiguration(
                "fastFailover", #"false,"probing":true"#,
                #"probing: expected false, because "fastFailover": false turns probing off, "#
                    + "found true; remove one of the two settings"),
            InvalidConfiguration("probing", "1", "probing: expected true or false, found 1"),
            InvalidConfiguration(
                "probing", "\"true\"",
                "probing: expected true or false, found \"true\"; leave out the quotation marks"),
        ])
    func timing(_ invalid: InvalidConfiguration) { check(invalid) }

    @Test("the lab's timeouts of 300 to 400 ms are accepted, also if each number has a point")
    func labTimeouts() throws {
        let json = """
            {"cluster": "demo", "heartbeatMilliseconds": 100.0,
             "electionTimeoutMilliseconds": [300.0, 400.00],
             "peers": [{"id": 1.0, "address": "a:1", "priority": 2.0}]}
            """
        let file = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        #expect(file.timing == Timing(electionTimeout: .milliseconds(300) ... .milliseconds(400)))
        #expect(file.peers.map(\.id) == [NodeID(1)] && file.peers[0].priority == 2)
    }

    @Test(
        "an invalid list of peers is rejected",
        arguments: [
            InvalidConfiguration(
                "peers", nil, "peers: expected a list of 1 to 101 peers, found nothing"),
            InvalidConfiguration(
                "peers", "{}", "peers: expected a list of 1 to 101 peers, found {}"),
            InvalidConfiguration(
                "peers", "[]", "peers: expected a list of 1 to 101 peers, found 0"),
            InvalidConfiguration(
                "peers", "[\(Array(repeating: "1", count: 102).joined(separator: ","))]",
                "peers: expected a list of 1 to 101 peers, found 102"),
            InvalidConfiguration(
                "peers", "[7]",
                #"peers[0]: expected { "id": 1, "address": "host:port" }, found 7"#),
            InvalidConfiguration(
                peer: #""address":"a:1""#,
                "peers[1].id: expected a whole number from 0 to 9007199254740991, found nothing"),
            InvalidConfiguration(
                peer: #""id":"2","address":"a:1""#,
                "peers[1].id: expected a whole number from 0 to 9007199254740991, found \"2\"; "
                    + "leave out the quotation marks"),
            InvalidConfiguration(
                peer: #""id":-2,"address":"a:1""#,
                "peers[1].id: expected a whole number from 0 to 9007199254740991, found -2"),
            InvalidConfiguration(
                peer: #""id":9007199254740992,"address":"a:1""#,
                "peers[1].id: expected a whole number from 0 to 9007199254740991, "
                    + "found 9007199254740992"),
            InvalidConfiguration(
                peer: #""id":1,"address":"a:1""#,
                "peers[1].id: expected an id that no other peer has, found 1, which peers[0] has"),
        ])
    func peers(_ invalid: InvalidConfiguration) { check(invalid) }

    @Test(
        "invalid addresses are rejected",
        arguments: [
            InvalidConfiguration(
                peer: #""id":2"#, #"peers[1].address: expected "host:port", found nothing"#),
            InvalidConfiguration(
                peer: #""id":2,"address":7002"#,
                #"peers[1].address: expected "host:port", found 7002"#),
            InvalidConfiguration(
                peer: #""id":2,"address":"127.0.0.1:7001""#,
                "peers[1].address: expected an address that no other peer has, found "
                    + #""127.0.0.1:7001", which peers[0] has"#),
            InvalidConfiguration(address: "", #""host:port""#),
            InvalidConfiguration(
                peer: #""id":2,"address":"a:1\#u{A0}""#,
                #"peers[1].address: expected \#(goodPort), found "a:1\u00a0", "#
                    + "with a no-break space in it"),
            InvalidConfiguration(
                peer: #""id":2,"address":"\#u{200B}a:1""#,
                #"peers[1].address: expected \#(goodHost), found "\u200ba:1", "#
                    + "with a zero width space in it"),
            InvalidConfiguration(address: "127.0.0.1", #""host:port""#),
            InvalidConfiguration(address: "127.0.0.1:", goodPort),
            InvalidConfiguration(address: "127.0.0.1:0", goodPort),
            InvalidConfiguration(address: "127.0.0.1:65536", goodPort),
            InvalidConfiguration(address: "127.0.0.1:+1", goodPort),
            InvalidConfiguration(address: "127.0.0.1: 1", goodPort),
            InvalidConfiguration(address: ":7001", goodHost),
            InvalidConfiguration(address: "127.0.0.256:7001", goodHost),
            InvalidConfiguration(address: "127.0.0.01:7001", goodHost),
            InvalidConfiguration(address: "127.1:7001", goodHost),
            InvalidConfiguration(address: "node..:7001", goodHost),
            InvalidConfiguration(address: "-a:7001", goodHost),
            InvalidConfiguration(address: "a..b:7001", goodHost),
            InvalidConfiguration(
                address: "::1:7001", #""[host]:port", an IPv6 address in brackets"#),
            InvalidConfiguration(address: "[::1]", goodPort),
            InvalidConfiguration(
                address: "[::g]:7001", #""host:port" with an IPv6 address in the brackets"#),
            InvalidConfiguration(
                address: "[127.0.0.1]:7001", #""host:port" with an IPv6 address in the brackets"#),
        ])
    func addresses(_ invalid: InvalidConfiguration) { check(invalid) }

    @Test(
        "unknown and duplicate JSON keys are rejected",
        arguments: [
            InvalidConfiguration(
                "colour", "7", "colour: unknown key; \(note) \(allKeys)"),
            InvalidConfiguration(
                "clusters", "7",
                "clusters: unknown key; did you mean cluster? \(allKeys)"),
            InvalidConfiguration(
                "Peers", "[]",
                "Peers: unknown key; did you mean peers? \(allKeys)"),
            InvalidConfiguration(
                "heartbeat", "100",
                "heartbeat: unknown key; "
                    + "did you mean heartbeatMilliseconds? \(allKeys)"),
            InvalidConfiguration(
                "electionTimeoutMilisecond", "[1,2]",
                "electionTimeoutMilisecond: unknown key; "
                    + "did you mean electionTimeoutMilliseconds? \(allKeys)"),
            InvalidConfiguration(
                String(repeating: "x", count: 5_000), "7",
                "\(String(repeating: "x", count: 60))…: unknown key; \(note) \(allKeys)"),
            InvalidConfiguration(
                "a b", "7", "\"a b\": unknown key; \(note) \(allKeys)"),
            InvalidConfiguration(
                "", "7", "\"\": unknown key; \(note) \(allKeys)"),
            InvalidConfiguration(
                peer: #""id":2,"adress":"a:1""#,
                "peers[1].adress: unknown key; did you mean address? "
                    + "The known keys are id, address, priority"),
            InvalidConfiguration(
                peer: #""id":2,"id":3"#, "peers[1].id: expected each key once, found it twice"),
            InvalidConfiguration(
                peer: #""id":2,"address":"127.0.0.1:7009","id":3"#,
                "peers[1].id: expected each key once, found it twice"),
        ])
    func keys(_ invalid: InvalidConfiguration) { check(invalid) }

    private func check(_ invalid: InvalidConfiguration) {
        let error = #expect(throws: ConfigurationError.self) { try configuration(invalid.json) }
        #expect(error?.description == "cluster.json: " + invalid.message)
    }
}
