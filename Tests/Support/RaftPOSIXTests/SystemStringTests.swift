import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("System strings that are not necessarily UTF-8")
struct SystemStringTests {
    @Test(
        "any sequence of bytes survives a round trip through String, even if it is not valid UTF-8",
        arguments: [
            [], Array("plain é 🙂".utf8), [0xFF, 0x2F, 0x80], [0xC3], [0xE2, 0x82],
            [0xF4, 0x8F, 0xBE, 0x80], [0xED, 0xA0, 0x80], [0x61, 0xCC, 0x81],
            [0xC0, 0xAF, 0x0D, 0x0A],
        ] as [[UInt8]])
    func roundTrip(_ bytes: [UInt8]) {
        #expect(String(systemBytes: bytes).systemBytes == bytes)
    }

    @Test(
        "decoding system bytes keeps valid UTF-8, and maps each invalid byte to one placeholder character"
    )
    func text() {
        #expect(String(systemBytes: "é".utf8) == "é")
        #expect(String(systemBytes: [0x61, 0xFF]).unicodeScalars.map(\.value) == [0x61, 0x10FFFF])
    }

    @Test("arguments and environment variables that are not UTF-8 reach a child process unchanged")
    func launch() throws {
        let value = String(systemBytes: [0x66, 0xFF, 0xFE])
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        var child = try ChildProcess(
            LaunchConfiguration(
                "/bin/sh", ["-c", #"printf %s "$1$VALUE""#, "sh", value],
                environment: Environment(["VALUE": value]), standardOutput: writer.rawValue))
        #expect(try child.wait() == .status(0))
        let reader = pipe.takeReader()
        guard case .bytes(let bytes) = try reader.read(maximumBytes: 64) else {
            Issue.record("the program printed nothing")
            return
        }
        #expect(bytes == [0x66, 0xFF, 0xFE, 0x66, 0xFF, 0xFE])
    }

    @Test("files are written, listed and removed in a directory whose name is not UTF-8")
    func paths() throws {
        let name = "raft-\(ProcessID.current)-" + String(systemBytes: [0xFF])
        let directory = try #require(SocketDirectory(named: name, in: ["/tmp"]))
        defer { directory.remove() }
        try FileUtilities.write("x", to: "\(directory.path)/a")
        #expect(try FileUtilities.text(of: "\(directory.path)/a") == "x")
        directory.remove()
        #expect(!FileUtilities.exists(directory.path))
    }

    @Test(
        "parsing an environment drops malformed entries and keeps the first value of a duplicate variable"
    )
    func environment() {
        let environment = Environment(entries: ["=x", "A=1", "A=2", "B==", "C=\u{301}", "D", "E="])
        #expect(
            environment == Environment(["A": "1", "B": "=", "C": "\u{301}", "E": ""]))
    }
}

@Suite("Waiting for the reader of an output")
struct HangUpTests {
    @Test(
        "polling a pipe's write end for a hang-up reports an event only after the read end is closed"
    )
    func reader() throws {
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        let reader = pipe.takeReader()
        let before = try Poll.wait(for: [], hangUpOf: writer.rawValue, until: .zero)
        #expect(before == [[]])
        consume(reader)
        let after = try Poll.wait(
            for: [], hangUpOf: writer.rawValue, until: .now + .seconds(5))
        #expect(after == [.failed])
    }

    private func consume(_ reader: consuming FileDescriptor) {}

    @Test("waiting for a hang-up on a file reports no event, even though the file is readable")
    func file() throws {
        let file = FileDescriptor(owning: unsafe open("/dev/zero", O_RDONLY | O_CLOEXEC))
        #expect(try Poll.wait(for: [], hangUpOf: file.rawValue, until: .zero) == [[]])
    }
}
