import Raft
import RaftPOSIX
import RaftVerdict
import Testing

@testable import RaftSetup

@Suite("The commands and the note of --everywhere")
struct RolloutTests {
    @Test(
        "a printed command gives the other machine's shell the same text",
        arguments: [
            "systemctl restart raftd@web", "rm -f 'a b' && true", #"echo "$HOME" \ `id`; *"#,
        ])
    func quoting(_ text: String) throws {
        let line = RolloutCommand(host: "db2", text: text).line
        let ssh = #"ssh() { shift; printf %s "$*"; }"#
        #expect(try CompletedProgram("sh", ["-c", "\(ssh); \(line)"]).output == text)
    }

    @Test("a note is unchanged after being saved and read again")
    func note() throws {
        let note = RolloutNote(
            goal: "leave", clusterIDs: [5, .max],
            earlierFiles: SharedClusterFiles(
                clusterFileText: "{}\n", service: try ServiceDefinition(["--", "echo", "a \"b\""])),
            passingPeers: [NodeID(2)], wasWithoutSuccessor: true, isRestoring: true,
            drainedPeers: [NodeID(1)], removedHosts: ["db4"],
            restorations: [
                RolloutCommand(text: "true"), RolloutCommand(host: "db2", text: "false"),
            ])
        #expect(RolloutNote(Array(note.text.utf8)) == note)
    }

    @Test("a note is recent for an hour", arguments: [(50, true), (70, false)])
    func age(minutes: Int, isRecent: Bool) throws {
        let path = try CompletedProgram("mktemp", []).output.filter { !$0.isNewline }
        defer { try? FileUtilities.remove(path) }
        try FileUtilities.write(RolloutNote(goal: "leave").text, to: path)
        _ = try CompletedProgram("touch", ["-d", "\(minutes) minutes ago", path])
        #expect(RolloutNote(savedAt: path)?.isRecent == isRecent)
    }

    @Test(
        "versions are compared by their numbers",
        arguments: [
            ("0.9.5", true), ("0.10.0", true), ("0.11.0", false), ("0.100.0", false), ("", true),
        ])
    func versions(_ version: String, _ isOlder: Bool) {
        #expect(version.isOlderVersion(than: "0.11.0") == isOlder)
    }
}
