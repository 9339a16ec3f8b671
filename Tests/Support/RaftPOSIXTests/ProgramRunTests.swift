import RaftPOSIX
import Testing

@Suite("Running a program to completion")
struct ProgramRunTests {
    @Test(
        "CompletedProgram captures all of a program's standard error, even if it exceeds the pipe's capacity"
    )
    func longError() throws {
        let run = try CompletedProgram(
            "/bin/sh", ["-c", "head -c 200000 /dev/zero >&2; echo done"])
        #expect(run.output == "done\n")
        #expect(run.error.utf8.count == 200_000)
    }

    @Test("merged streams keep the order in which the program has written to them")
    func merged() throws {
        let launch = LaunchConfiguration("/bin/sh", ["-c", "echo 1; echo 2 >&2; echo 3; exit 4"])
        let run = try CompletedProgram(launch, mergesStreams: true)
        #expect([run.output, run.error] == ["1\n2\n3\n", ""])
        #expect(run.exit == .status(4))
    }
}
