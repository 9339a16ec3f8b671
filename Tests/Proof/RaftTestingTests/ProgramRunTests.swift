import RaftTesting
import Testing

@Suite("Running a program to completion")
struct ProgramRunTests {
    @Test(
        "ProgramRun captures all of a program's standard error, even if it exceeds the pipe's capacity"
    )
    func longError() throws {
        let run = try CompletedProgram(
            "/bin/sh", ["-c", "head -c 200000 /dev/zero >&2; echo done"])
        #expect(run.output == "done\n")
        #expect(run.error.utf8.count == 200_000)
    }
}
