import Raft
import RaftPOSIX

/// A temporary directory with the cluster file and the data of the playground's peers.
struct ClusterDirectory {
    let path: String

    /// Creates the directory under a random name, so that several playgrounds can run at once.
    init() throws(SystemError) {
        let parent = Environment.inherited["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        path = FileUtilities.realPath(parent) + "/raftplay-" + randomHexadecimal(digits: 12)
        try LocalFileSystem().makeDirectory(path)
    }

    var clusterFile: String { path + "/cluster.json" }

    func dataDirectory(of peer: NodeID) -> String { path + "/data-\(peer.number)" }

    /// Removes the directory and everything in it, as far as that is possible.
    func remove() { Self.removeTree(path) }

    private static func removeTree(_ path: String) {
        // Removing fails for a directory, but not for a symbolic link, so no link is followed.
        if (try? FileUtilities.remove(path)) != nil { return }
        for name in (try? FileUtilities.names(in: path)) ?? [] { removeTree(path + "/" + name) }
        FileUtilities.removeIfEmpty(path)
    }
}

/// Returns hexadecimal digits that nobody can guess.
func randomHexadecimal(digits: Int) -> String {
    var generator = SystemGenerator()
    return (0..<digits).map { _ in String(generator.next() % 16, radix: 16) }.joined()
}
