import Raft
import RaftWire
import Testing

@Suite("Encoding and decoding datagrams")
struct RoundTripTests {
    @Test("the published examples decode and encode as documented", arguments: Example.published)
    func published(_ example: Example) throws {
        try check(example)
    }

    @Test(
        "each kind of message, query and reply round-trips with its optional fields",
        arguments: Example.others)
    func others(_ example: Example) throws {
        try check(example)
    }

    private func check(_ example: Example) throws {
        #expect(try codec.decode([UInt8](example.json.utf8)) == example.datagram)
        let bytes = try codec.encode(example.datagram)
        #expect(try JSON(bytes) == JSON(example.json))
        #expect(try codec.decode(bytes) == example.datagram)
    }

    @Test("fields are encoded in a fixed order, so every process produces the same bytes")
    func order() throws {
        let bytes = try codec.encode(
            .peer(from: NodeID(1), to: NodeID(2), sequence: 3, .probe(Probe(term: Term(4)))))
        #expect(
            String(decoding: bytes, as: UTF8.self)
                == #"{"v":1,"cluster":"demo","from":1,"to":2,"seq":3,"rpc":"Probe","args":{"term":4}}"#
        )
    }

    @Test("every election cause round-trips", arguments: ElectionCause.allCases)
    func cause(_ cause: ElectionCause) throws {
        let datagram = heartbeat(cause: cause)
        #expect(try codec.decode(codec.encode(datagram)) == datagram)
    }

    @Test(
        "a heartbeat with an unknown election cause is still accepted",
        arguments: [#""boredom""#, "7", "null", "{}"])
    func unknownCause(_ cause: String) throws {
        let json = """
            {"v":1,"cluster":"demo","from":1,"to":2,"seq":18,"rpc":"AppendEntries","args":{"term":3,\
            "leaderId":1,"prevLogIndex":0,"prevLogTerm":0,"entries":[],"leaderCommit":0,\
            "cause":\(cause)}}
            """
        #expect(try codec.decode([UInt8](json.utf8)) == heartbeat(cause: nil))
    }

    @Test("a failback's blocker that only a later release knows is skipped")
    func unknownFailbackBlocker() throws {
        let json = """
            {"v":1,"cluster":"demo","from":1,"seq":3,"rpc":"GetState","reply":{"id":1,\
            "role":"leader","term":4,"isLeader":true,"leader":1,"votedFor":1,"commitIndex":0,\
            "lastLogIndex":0,"lastLogTerm":0,"mayVote":true,\
            "failbackBlockers":"3:moonPhase,2:paused"}}
            """
        var blocked: [BlockedFailback] = []
        if case .reply(.state(let report), _, _) = try codec.decode([UInt8](json.utf8)) {
            blocked = report.blockedFailbacks
        }
        #expect(blocked == [BlockedFailback(to: NodeID(2), by: .paused)])
    }

    private func heartbeat(cause: ElectionCause?) -> Datagram {
        .peer(
            from: NodeID(1), to: NodeID(2), sequence: 18,
            .appendEntries(
                AppendEntries(
                    term: Term(3), leader: NodeID(1), previous: .zero, commit: .zero, cause: cause))
        )
    }

    @Test("a receiver ignores fields that it does not know, and white space around the object")
    func unknownFields() throws {
        let json = """
            \n {"v":1,"cluster":"demo","hops":[{"a":[]}],"from":1,"to":2,"seq":3,"rpc":"Probe",\
            "args":{"term":4,"mood":null}} \t\r\n
            """
        #expect(
            try codec.decode([UInt8](json.utf8))
                == .peer(from: NodeID(1), to: NodeID(2), sequence: 3, .probe(Probe(term: Term(4)))))
    }

    @Test("a GetState query asks for the leader's lease unless its \"lease\" argument is false")
    func lease() throws {
        for (args, query) in [
            ("{}", Query.lease), (#"{"lease":null}"#, .lease), (#"{"lease":true}"#, .lease),
            (#"{"lease":false}"#, .state),
        ] {
            let json = #"{"v":1,"cluster":"demo","seq":5,"rpc":"GetState","args":\#(args)}"#
            #expect(try codec.decode([UInt8](json.utf8)) == .query(query, sequence: 5))
        }
    }

    @Test("if a field appears twice, the decoder uses the first value")
    func duplicates() throws {
        let json = #"{"v":1,"v":2,"cluster":"demo","seq":5,"seq":6,"rpc":"GetState","args":{}}"#
        #expect(try codec.decode([UInt8](json.utf8)) == .query(.lease, sequence: 5))
    }
}
