import RaftPOSIX

@testable import RaftResources

/// Calls `body` with a directory that holds these files, and removes the directory afterwards.
func withTemporaryTree(_ files: [String: String], _ body: (String) throws -> Void) throws {
    let root = "/tmp/raft-tree-\(UInt64.random(in: 0 ... .max))"
    let paths = files.keys.map { $0.resolved(in: root) }
    let directories = Set(paths.flatMap { $0.pathAndParents.dropFirst().dropLast() }).sorted()
    defer {
        for path in paths { try? FileUtilities.remove(path) }
        for directory in directories.reversed() { FileUtilities.removeIfEmpty(directory) }
    }
    for directory in directories { try FileUtilities.makeReadableDirectory(directory) }
    for (name, text) in files { try FileUtilities.write(text, to: name.resolved(in: root)) }
    try body(root)
}
