import Testing

@testable import RaftDaemon

struct DisprovedDoubtsFileTests {
    @Test("disproved doubts survive a restart, and each is saved once")
    func restart() throws {
        let directory = try DaemonDirectory()
        var file = DisprovedDoubtsFile(in: directory.file("."))
        file.add(["one doubt"])
        file.add(["one doubt", "another"])
        #expect(DisprovedDoubtsFile(in: directory.file(".")).doubts == ["one doubt", "another"])
    }
}
