import Raft
import Testing

@testable import RaftTesting

@Suite("Parsing a peer's JSON log")
struct LogLineTests {
    @Test("a JSON log line is parsed into its event, level, message and typed fields")
    func fields() throws {
        let text =
            #"{"time":"t","level":"warning","event":"peerSilent","cluster":"c","peer":1,"other":2,"#
            + #""answering":2,"message":"peer 2 does not answer"}"#
        let line = try #require(JSONLogLine(text.utf8))
        #expect(line.event == "peerSilent")
        #expect(line.level == "warning")
        #expect(line.otherPeer == NodeID(2))
        #expect(line.numberField("answering") == 2)
        #expect(line.message == "peer 2 does not answer")
        #expect(line.description == text)
        #expect(line.numberField("level") == nil)
        #expect(line.stringField("other") == nil)
        #expect(line.stringField("nothing") == nil)
    }

    @Test(
        "output that is not a JSON object is not parsed as a log line",
        arguments: ["", "run 4", "{", "[]", "7"])
    func others(text: String) { #expect(JSONLogLine(text.utf8) == nil) }
}
