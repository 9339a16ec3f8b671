import RaftTesting
import Testing

@Suite("Running a program to its end")
struct ProgramRunTests {
    @Test("a program can write more to standard error than a pipe holds")
    func longError() throws {
        let run = try ProgramRun("/bin/sh", ["-c", "head -c 200000 /dev/zero >&2; echo done"])
        #expect(run.output == "done\n")
        #expect(run.error.utf8.count == 200_000)
    }
}
