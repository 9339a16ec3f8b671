import RaftAuthentication
import FoundationEssentials
import Testing

@testable import RaftConfiguration

@Suite("Loading the cluster file")
struct FileTests {
    private let directory = FileManager.default.temporaryDirectory
        .appending(path: "raft-configuration-\(UUID().uuidString)")

    @Test(
        "a directory's only cluster file can serve as the default, but several files cause an error that lists them"
    )
    func fallback() throws {
        func path(isCheck: Bool) -> String {
            do {
                return try ClusterConfiguration.fallbackClusterFilePath(
                    acceptingSoleFile: isCheck, in: directory.path)
            } catch { return error.found }
        }
        try withDirectory {
            let db = directory.path + "/db.json"
            let web = directory.path + "/web.json"
            #expect(path(isCheck: true) == "cluster.json")
            try "".write(toFile: web, atomically: false, encoding: .utf8)
            #expect(path(isCheck: true) == web)
            #expect(path(isCheck: false) == "choose a cluster with --config \(web)")
            try "".write(toFile: db, atomically: false, encoding: .utf8)
            #expect(
                path(isCheck: true) == "choose a cluster with --config \(db) or --config \(web)")
            let spaced = directory.path + "/x y.json"
            try "".write(toFile: spaced, atomically: false, encoding: .utf8)
            #expect(path(isCheck: true).hasSuffix(" or --config '\(spaced)'"))
        }
    }

    @Test("a cluster file is loaded from disk, and an error in it names the file")
    func read() throws {
        try withDirectory {
            let path = directory.appending(path: "cluster.json").path
            let json = #"{"cluster":"demo","peers":[{"id":1,"address":"localhost:1"}]}"#
            try json.write(toFile: path, atomically: false, encoding: .utf8)
            var expected = try configuration(json)
            expected.fileName = path
            #expect(try ClusterConfiguration.load(path) == expected)
            try "[]".write(toFile: path, atomically: false, encoding: .utf8)
            let error = #expect(throws: ConfigurationError.self) {
                try ClusterConfiguration.load(path)
            }
            #expect(error?.file == path)
            #expect(error?.found == "[]")
        }
    }

    @Test("loading a missing file or a directory fails with an error that gives the reason")
    func unreadablePaths() throws {
        try withDirectory {
            check(
                directory.appending(path: "none.json").path,
                "no such file; name another file with --config or RAFT_CONFIG")
            check(directory.path, "it is a directory")
        }
    }

    private static let json =
        #"{"_note":"zwölf","cluster":"demo","peers":[{"id":1,"address":"localhost:1"}]}"#

    @Test(
        "a cluster file with a byte-order mark may be in UTF-8 or UTF-16",
        arguments: [
            [0xEF, 0xBB, 0xBF] + Array(json.utf8), [0xFF, 0xFE] + json.utf16(isLittle: true),
            [0xFE, 0xFF] + json.utf16(isLittle: false),
        ] as [[UInt8]])
    func encodings(_ bytes: [UInt8]) throws {
        try withDirectory {
            let path = try write(bytes)
            #expect(try ClusterConfiguration.load(path).cluster == "demo")
        }
    }

    @Test(
        "a file in an invalid encoding is rejected with the advice to save it as UTF-8",
        arguments: [
            [0xFF, 0xFE, 0, 0, 0x7B, 0, 0, 0], [0xFF, 0xFE, 0x7B], [0xFF, 0xFE, 0, 0xD8, 0x7B, 0],
            json.utf16(isLittle: true), json.utf16(isLittle: false),
        ] as [[UInt8]])
    func damaged(_ bytes: [UInt8]) throws {
        try withDirectory {
            check(try write(bytes), "the file is not in UTF-8: save it as UTF-8")
        }
    }

    @Test(
        "only the first MiB of a cluster file is read, and a larger file causes a warning or an error"
    )
    func large() throws {
        try withDirectory {
            let words = "the file is larger than 1 MiB, and the rest of it is not read"
            let space = String(repeating: " ", count: 1 << 20)
            check(try write(Array((space + Self.json).utf8)), words)
            let path = try write(Array((Self.json + space).utf8))
            #expect(try ClusterConfiguration.load(path).warnings == ["\(path): \(words)"])
            let fitting = try write(Array((Self.json + space).utf8.prefix(1 << 20)))
            #expect(try ClusterConfiguration.load(fitting).warnings == [])
        }
    }

    @Test(
        "the error for a missing file points out a likely typing error in its path",
        arguments: [
            ("~/raft.json", "~/raft.json: no such file; no shell replaced ~; write the whole path"),
            (
                "\"none.json\"",
                "\"none.json\": no such file; the quotation marks are part of the name; leave them out"
            ),
            (
                "none.json\r",
                #"none.json\r: no such file; white space at its end belongs to the name; leave it out"#
            ),
            (
                String(repeating: "0123456789abcdef", count: 4),
                "(a key): no such file; this is a key, not a path"
            ),
        ])
    func names(_ path: String, _ message: String) {
        let error = #expect(throws: ConfigurationError.self) {
            try ClusterConfiguration.load(path)
        }
        #expect(error?.description == message)
        #expect(throws: ConfigurationError.self) { try KeyFile.load(path) }
    }

    private func write(_ bytes: [UInt8]) throws -> String {
        let file = directory.appending(path: "cluster.json")
        try Data(bytes).write(to: file)
        return file.path
    }

    private func check(_ path: String, _ found: String) {
        let error = #expect(throws: ConfigurationError.self) {
            try ClusterConfiguration.load(path)
        }
        #expect(error?.description == "\(path): \(found)")
    }

    private func withDirectory(_ body: () throws -> Void) throws {
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        try body()
    }
}

extension String {
    fileprivate func utf16(isLittle: Bool) -> [UInt8] {
        utf16.flatMap { unit in
            let halves = [UInt8(truncatingIfNeeded: unit >> 8), UInt8(truncatingIfNeeded: unit)]
            return isLittle ? halves.reversed() : halves
        }
    }
}
