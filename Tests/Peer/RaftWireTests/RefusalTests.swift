import Raft
import RaftWire
import Testing

/// An invalid datagram and the expected error.
struct InvalidDatagram: Sendable, CustomTestStringConvertible {
    let json: String
    let reason: WireError

    init(_ json: String, _ reason: WireError) {
        self.json = json
        self.reason = reason
    }

    init(_ json: String, _ field: String) { self.init(json, .malformed(field: field)) }

    var testDescription: String { "\(reason): \(json)" }
}

extension InvalidDatagram {
    /// A RequestVote with one field replaced or removed.
    static func vote(_ old: String, _ new: String, _ field: String) -> InvalidDatagram {
        InvalidDatagram(Example.published[0].json.exchanging(old, new), field)
    }

    /// An AppendEntries in term 3, after entry 2 of term 2, with these entries.
    static func entries(_ entries: String, _ field: String = "args.entries") -> InvalidDatagram {
        let json = Example.published[2].json
            .exchanging(#""prevLogIndex":0,"prevLogTerm":0"#, #""prevLogIndex":2,"prevLogTerm":2"#)
        return InvalidDatagram(json.exchanging(#""entries":[]"#, #""entries":\#(entries)"#), field)
    }

    /// A client query or a reply to a client for this RPC.
    static func client(_ rpc: String, _ body: String, _ field: String) -> InvalidDatagram {
        InvalidDatagram(
            #"{"v":1,"cluster":"demo","from":2,"seq":5,"rpc":"\#(rpc)",\#(body)}"#, field)
    }
}

extension String {
    /// Replaces `old`, which must occur exactly once.
    func exchanging(_ old: String, _ new: String) -> String {
        let parts = split(separator: old, omittingEmptySubsequences: false)
        precondition(parts.count == 2, "\(old) is not once in \(self)")
        return parts.joined(separator: new)
    }
}

@Suite("Invalid datagrams are refused with a reason")
struct RefusalTests {
    @Test(
        "anything other than one JSON object is refused",
        arguments: [
            "", " ", "hello", "{", "}", "[]", "null", "7", "\"v\"", #"{"v":1"#, #"{"v":1}}"#,
            #"{"v":1} {"v":1}"#, #"{'v':1}"#, "\u{0}",
            #"{"v":1,"cluster":"demo","seq":5,"rpc":"GetState","args":{}}"# + "\u{0}",
        ])
    func notJSON(_ text: String) {
        #expect(throws: WireError.notJSON) { try codec.decode([UInt8](text.utf8)) }
    }

    @Test("JSON that is not UTF-8 is refused")
    func notUTF8() {
        let json = #"{"v":1,"cluster":"demo","seq":5,"rpc":"GetState","args":{}}"#
        let units = json.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        #expect(throws: WireError.notJSON) { try codec.decode(units) }
        #expect(throws: WireError.notJSON) { try codec.decode([0xFF, 0xFE] + units) }
    }

    @Test(
        "an unknown protocol version, cluster or RPC is reported before any error in the later fields",
        arguments: [
            InvalidDatagram(#"{"v":2}"#, .otherVersion(2)),
            InvalidDatagram(#"{"v":0,"cluster":7}"#, .otherVersion(0)),
            InvalidDatagram(#"{"v":1,"cluster":"other"}"#, .otherCluster),
            InvalidDatagram(#"{"v":1,"cluster":"Demo","rpc":7}"#, .otherCluster),
            InvalidDatagram(#"{"v":1,"cluster":"demo","rpc":"Hello"}"#, .unknownRPC),
            InvalidDatagram(#"{"v":1,"cluster":"demo","rpc":"getState","args":{}}"#, .unknownRPC),
        ])
    func unknown(_ refused: InvalidDatagram) { check(refused) }

    @Test(
        "a missing or invalid envelope field is refused",
        arguments: [
            InvalidDatagram("{}", "v"),
            InvalidDatagram(#"{"v":"1"}"#, "v"),
            InvalidDatagram(#"{"v":null}"#, "v"),
            InvalidDatagram(#"{"v":1}"#, "cluster"),
            InvalidDatagram(#"{"v":1,"cluster":7}"#, "cluster"),
            InvalidDatagram(#"{"v":1,"cluster":"demo"}"#, "rpc"),
            InvalidDatagram(#"{"v":1,"cluster":"demo","rpc":7}"#, "rpc"),
            .vote(#""from":1"#, #""sender":1"#, "from"),
            .vote(#""from":1"#, #""from":"1""#, "from"),
            .vote(#""from":1"#, #""from":null"#, "from"),
            .vote(#""to":2"#, #""for":2"#, "to"),
            .vote(#""to":2"#, #""to":-2"#, "to"),
            .vote(#""seq":17"#, #""sequence":17"#, "seq"),
            .vote(#""seq":17"#, #""seq":1.5"#, "seq"),
            .vote(#""seq":17"#, #""seq":9007199254740992"#, "seq"),
            .vote(#""args":"#, #""arguments":"#, "args"),
            .vote(#""args":"#, #""reply":{},"args":"#, "args"),
            InvalidDatagram(
                #"{"v":1,"cluster":"demo","seq":5,"rpc":"GetState","args":[]}"#, "args"),
            InvalidDatagram(
                #"{"v":1,"cluster":"demo","seq":5,"rpc":"GetState","args":null}"#, "args"),
        ])
    func frame(_ refused: InvalidDatagram) { check(refused) }

    @Test(
        "a numeric field is refused unless it is an integer from 0 to 2⁵³ − 1",
        arguments: [
            "-1", "1.5", "9007199254740992", "18446744073709551615", "18446744073709551616",
            "1e300",
            "\"3\"", "true", "null", "[3]", "{}",
        ])
    func numbers(_ number: String) {
        check(.vote(#""term":3"#, #""term":\#(number)"#, "args.term"))
    }

    @Test(
        "a Raft request or reply with a missing or invalid field is refused",
        arguments: [
            .vote(#""term":3,"#, "", "args.term"),
            .vote(#""candidateId":1"#, #""candidate":1"#, "args.candidateId"),
            .vote(#""candidateId":1"#, #""candidateId":3"#, "from"),
            .vote(#""lastLogIndex":0"#, #""lastLogIndex":false"#, "args.lastLogIndex"),
            .vote(#""lastLogTerm":0"#, #""lastLogTerm":0,"preVote":1"#, "args.preVote"),
            .vote(#""lastLogTerm":0"#, #""lastLogTerm":0,"handOver":"no""#, "args.handOver"),
            InvalidDatagram(Example.published[1].json.exchanging("true", "1"), "reply.voteGranted"),
            InvalidDatagram(Example.published[3].json.exchanging("true", "null"), "reply.success"),
            InvalidDatagram(
                Example.published[2].json.exchanging(#""leaderId":1"#, #""leaderId":2"#),
                "from"),
        ] as [InvalidDatagram])
    func messages(_ refused: InvalidDatagram) { check(refused) }

    @Test(
        "entries that no valid log could contain are refused",
        arguments: [
            .entries("null"), .entries("{}"), .entries("[7]", "args.entries[0]"),
            .entries(#"[{"term":2,"index":4,"command":""}]"#),
            .entries(#"[{"term":2,"index":2,"command":""}]"#),
            .entries(#"[{"term":1,"index":3,"command":""}]"#),
            .entries(#"[{"term":4,"index":3,"command":""}]"#),
            .entries(#"[{"term":3,"index":3,"command":""},{"term":2,"index":4,"command":""}]"#),
            .entries(#"[{"term":3,"index":3,"command":""},{"term":3,"index":3,"command":""}]"#),
            .entries(
                #"[{"term":3,"index":3,"command":"","x":0},{"term":3,"index":4}]"#,
                "args.entries[1].command"),
            .entries(#"[{"term":3,"index":3,"command":"***"}]"#, "args.entries[0].command"),
            .entries(#"[{"term":3,"index":3,"command":7}]"#, "args.entries[0].command"),
            InvalidDatagram(
                Example.published[2].json.exchanging(#""prevLogTerm":0"#, #""prevLogTerm":4"#),
                "args.entries"),
        ] as [InvalidDatagram])
    func logs(_ refused: InvalidDatagram) { check(refused) }

    @Test("an entry beyond the maximum index is refused")
    func lastIndex() {
        let json = Example.published[2].json
            .exchanging(#""prevLogIndex":0"#, #""prevLogIndex":9007199254740991"#)
            .exchanging("[]", #"[{"term":3,"index":9007199254740992,"command":""}]"#)
        check(InvalidDatagram(json, "args.entries[0].index"))
    }

    @Test(
        "a client query or reply with a missing or invalid field is refused",
        arguments: [
            .client("Transfer", #""args":{"to":"3"}"#, "args.to"),
            .client("History", #""args":{}"#, "args.after"),
            .client("Metrics", #""args":{"after":-1}"#, "args.after"),
            .client("Transfer", #""reply":{"accepted":true,"term":4}"#, "reply.leader"),
            .client("Metrics", #""reply":{"text":7}"#, "reply.text"),
            .client("History", #""reply":{"changes":[],"more":"no"}"#, "reply.more"),
            .client(
                "History", #""reply":{"changes":[{"number":1}],"more":true}"#,
                "reply.changes[0].term"),
            InvalidDatagram(Example.published[5].json.exchanging("follower", "king"), "reply.role"),
            InvalidDatagram(
                Example.published[5].json.exchanging("follower", "leader"), "reply.isLeader"),
            InvalidDatagram(
                Example.published[5].json.exchanging(#""leader":1,"#, ""), "reply.leader"),
            InvalidDatagram(Example.published[5].json.exchanging(#""from":2,"#, ""), "from"),
        ] as [InvalidDatagram])
    func clients(_ refused: InvalidDatagram) { check(refused) }

    private func check(_ refused: InvalidDatagram) {
        #expect(throws: refused.reason) { try codec.decode([UInt8](refused.json.utf8)) }
    }
}
