import FoundationEssentials
import Glibc
import RaftPOSIX
import Raft
import RaftConfiguration

@testable import RaftDaemon
@testable import RaftHost

/// A temporary directory for a single-peer cluster, removed with its contents on release.
final class DaemonDirectory {
    let path: String

    init() throws {
        path =
            FileManager.default.temporaryDirectory
            .appending(path: "raft-daemon-tests-\(UInt64.random(in: 0...UInt64.max))").path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    func file(_ name: String) -> String { "\(path)/\(name)" }

    func has(_ name: String) -> Bool { FileManager.default.fileExists(atPath: file(name)) }

    func read(_ name: String) -> String {
        (try? String(contentsOfFile: file(name), encoding: .utf8)) ?? ""
    }

    /// Writes an executable file.
    @discardableResult
    func write(_ text: String, to name: String) throws -> String {
        try Data(text.utf8).write(to: URL(filePath: file(name)))
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: file(name))
        return file(name)
    }

    /// A cluster whose only peer listens at this port of the loopback interface.
    static func configuration(
        port: UInt16, fields: String = ""
    ) throws -> ClusterConfiguration {
        let json =
            #"{"cluster":"demo",\#(fields)"peers":[{"id":1,"address":"127.0.0.1:\#(port)"}]}"#
        return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }
}

/// An error that ends a test that cannot continue, and records the line that threw it.
///
/// A test that runs in its own process throws this error instead of calling `exit`, which would
/// leave its directory behind.
struct Unexpected: Error {
    let location: String

    init(file: String = #fileID, line: Int = #line) { location = "\(file):\(line)" }
}

/// Runs these steps while this process cannot open any file descriptor.
///
/// The limit affects the whole process, so use this only in a test that runs in its own process.
func withoutDescriptors<Result>(_ steps: () throws -> Result) rethrows -> Result {
    var old = rlimit()
    let files = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    _ = unsafe getrlimit(files, &old)
    var limit = rlimit(rlim_cur: 3, rlim_max: old.rlim_max)
    _ = unsafe setrlimit(files, &limit)
    defer { _ = unsafe setrlimit(files, &old) }
    return try steps()
}
