import Glibc
import Testing

@testable import RaftPOSIX

@Suite("Unix domain sockets")
struct UnixSocketTests {
    /// A temporary directory that is removed after the test.
    private final class TemporaryDirectory {
        let path: String

        init() {
            var template = Array("/tmp/raft-local-XXXXXX".utf8CString)
            let made = unsafe mkdtemp(&template).map { unsafe String(cString: $0) }
            guard let made else { preconditionFailure("/tmp takes a directory") }
            path = made
        }

        deinit { SocketDirectory(existing: path).remove() }
    }

    @Test("a Unix socket listener identifies a connected client by its process id and user id")
    func client() throws {
        let temporary = TemporaryDirectory()
        let path = "\(temporary.path)/socket"
        do {
            let listener = try UnixSocketListener(at: path)
            let client = try FileDescriptor(connectedTo: path)
            guard let stream = try listener.accept() else { return #expect(Bool(false)) }
            let found = UnixSocketClient(of: stream)
            #expect(found?.process == .current)
            #expect(found?.user == geteuid())
            #expect(found?.isPrivileged == true)
            let parent = try #require(ProcessID.current.parent)
            #expect(found?.descends(from: parent) == true)
            #expect(found?.descends(from: .current) == false)
            #expect(try client.write([1, 2]) == .written(2))
            client.shutDownWriting()
            #expect(try stream.read(maximumBytes: 9) == .bytes([1, 2]))
            #expect(try stream.read(maximumBytes: 9) == .ended)
            let isAlone = try listener.accept() == nil
            #expect(isAlone)
        }
        #expect(!FileUtilities.exists(path))
        #expect { _ = try FileDescriptor(connectedTo: path) } throws: {
            ($0 as? SystemError)?.number == .notFound
        }
    }

    @Test("a Unix socket can be bound to a path of the maximum length, but not to a longer path")
    func longestPath() throws {
        let temporary = TemporaryDirectory()
        let rest = UnixSocketListener.maximumPathLength - temporary.path.utf8.count - 1
        let path = "\(temporary.path)/\(String(repeating: "s", count: rest))"
        _ = try UnixSocketListener(at: path)
        #expect(throws: SystemError.self) { _ = try UnixSocketListener(at: path + "s") }
    }

    @Test(
        "a socket directory is created under the first usable candidate path, and every user can traverse it"
    )
    func directory() throws {
        let temporary = TemporaryDirectory()
        let long = temporary.path + "/" + String(repeating: "d", count: 80)
        let parents = ["/nowhere", long, temporary.path]
        unsafe mkdir(long, 0o700)
        defer { unsafe rmdir(long) }
        let directory = try #require(SocketDirectory(named: "a", in: parents))
        #expect(directory.path == "\(temporary.path)/a")
        var status = stat()
        unsafe #expect(stat(directory.path, &status) == 0)
        #expect(status.st_mode & 0o777 == 0o711)
        let listener = try UnixSocketListener(at: "\(directory.path)/7")
        #expect(SocketDirectory(named: "a", in: parents) == directory)
        #expect(!FileUtilities.exists(listener.path), "an earlier process had left it")
        directory.remove()
        #expect(!FileUtilities.exists(directory.path))
    }

    @Test("a socket directory is not created if a symbolic link or a file already has its name")
    func inTheWay() throws {
        let temporary = TemporaryDirectory()
        unsafe symlink("/tmp", "\(temporary.path)/link")
        try FileUtilities.write("", to: "\(temporary.path)/file")
        #expect(SocketDirectory(named: "link", in: [temporary.path]) == nil)
        #expect(SocketDirectory(named: "file", in: [temporary.path]) == nil)
    }
}
