import Glibc
import Testing

@testable import RaftPOSIX

@Suite("Sockets at a path")
struct LocalSocketTests {
    /// A directory that is gone after the test.
    private final class Place {
        let path: String

        init() {
            var template = Array("/tmp/raft-local-XXXXXX".utf8CString)
            let made = unsafe mkdtemp(&template).map { unsafe String(cString: $0) }
            guard let made else { preconditionFailure("/tmp takes a directory") }
            path = made
        }

        deinit { SocketDirectory(existing: path).remove() }
    }

    @Test("a client connects by path, and is identified by its process and its user")
    func client() throws {
        let place = Place()
        let path = "\(place.path)/socket"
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
            client.endWriting()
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

    @Test("the longest path has 107 bytes")
    func longestPath() throws {
        let place = Place()
        let rest = UnixSocketListener.maximumPathLength - place.path.utf8.count - 1
        let path = "\(place.path)/\(String(repeating: "s", count: rest))"
        _ = try UnixSocketListener(at: path)
        #expect(throws: SystemError.self) { _ = try UnixSocketListener(at: path + "s") }
    }

    @Test("the directory is created in the first usable parent, and every user can traverse it")
    func directory() throws {
        let place = Place()
        let long = place.path + "/" + String(repeating: "d", count: 80)
        let parents = ["/nowhere", long, place.path]
        unsafe mkdir(long, 0o700)
        defer { unsafe rmdir(long) }
        let directory = try #require(SocketDirectory(named: "a", in: parents))
        #expect(directory.path == "\(place.path)/a")
        var status = stat()
        unsafe #expect(stat(directory.path, &status) == 0)
        #expect(status.st_mode & 0o777 == 0o711)
        let listener = try UnixSocketListener(at: "\(directory.path)/7")
        #expect(SocketDirectory(named: "a", in: parents) == directory)
        #expect(!FileUtilities.exists(listener.path), "an earlier process had left it")
        directory.remove()
        #expect(!FileUtilities.exists(directory.path))
    }

    @Test("a symbolic link or a file in the directory's place is rejected")
    func inTheWay() throws {
        let place = Place()
        unsafe symlink("/tmp", "\(place.path)/link")
        try FileUtilities.write("", to: "\(place.path)/file")
        #expect(SocketDirectory(named: "link", in: [place.path]) == nil)
        #expect(SocketDirectory(named: "file", in: [place.path]) == nil)
    }
}
