import FoundationEssentials
import Glibc
import RaftPOSIX
import Testing

@Suite("Files")
struct LocalFileSystemTests {
    @Test("writing a file fails if it would exceed the process's file size limit")
    func noRoom() async {
        await #expect(processExitsWith: .success) {
            let path = FileManager.default.temporaryDirectory
                .appending(path: "raft-file-\(UInt64.random(in: 0...UInt64.max))").path
            signal(SIGXFSZ, SIG_IGN)
            var limit = rlimit(rlim_cur: 1_000, rlim_max: 1_000)
            guard unsafe setrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit) == 0 else {
                exit(1)
            }
            defer { try? FileManager.default.removeItem(atPath: path) }
            let text = String(repeating: "x", count: 1_500)
            #expect(throws: SystemError.self) { try FileUtilities.write(text, to: path) }
        }
    }

    @Test("the error of a write to a full disk names the file")
    func fullDisk() {
        let path = "/dev/full"
        let expected = SystemError(call: "write", subject: path, number: .noSpace)
        #expect(throws: expected) { try FileUtilities.write("x", to: path) }
        #expect(throws: expected) { try FileUtilities.append("x", to: path) }
        #expect(throws: expected) { try FileUtilities.replace(path, with: [1]) }
    }

    @Test("the error of a failed read names the file")
    func failedRead() {
        let expected = SystemError(
            call: "read", subject: "/", number: ErrorNumber(rawValue: EISDIR))
        #expect(throws: expected) { try FileUtilities.read("/", atMost: 1) }
    }

    @Test("installing a file sets the given permissions and leaves no temporary file behind")
    func installed() throws {
        let directory = FileManager.default.temporaryDirectory
            .appending(path: "raft-files-\(UInt64.random(in: 0...UInt64.max))").path
        try FileUtilities.makeReadableDirectory(directory)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let path = directory + "/key"
        for name in [path, directory + "/.key.new"] { try FileUtilities.write("old", to: name) }
        try FileUtilities.installFile([1, 2], at: path, permissions: 0o660)
        #expect(throws: SystemError.self) {
            try FileUtilities.installFile([3], at: path, permissions: 0o600, group: "no such group")
        }
        let content = try FileUtilities.bytesAndPermissions(of: path, atMost: 9)
        #expect(content.bytes == [1, 2])
        #expect(content.permissions == 0o660)
        try FileUtilities.remove(path)
        FileUtilities.removeIfEmpty(directory)
        #expect(!FileUtilities.exists(directory))
    }

    @Test("creating a file that already exists truncates it")
    func truncatesExistingFile() throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "raft-files-\(UInt64.random(in: 0...UInt64.max))").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try LocalFileSystem().makeDirectory(path)
        let directory = try LocalFileSystem().openDirectory(path)
        try directory.create("log").write([1, 2, 3], at: 0)
        #expect(try directory.open("log")?.read(atMost: 9) == [1, 2, 3])
        #expect(try directory.create("log").read(atMost: 9) == [])
        #expect(try directory.open("log")?.read(atMost: 9) == [])
    }
}
