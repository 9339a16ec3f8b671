import Raft
import RaftPOSIX

/// A temporary directory with the cluster file and the data of the playground's peers.
struct ClusterDirectory {
    let path: String

    /// Creates the directory under a random name, so that several playgrounds can run at once.
    init() throws(SystemError) {
        path = try FileUtilities.makeUniqueDirectory(
            FileUtilities.temporaryDirectory + "/raftplay-")
    }

    var clusterFile: String { path + "/cluster.json" }

    func dataDirectory(of peer: NodeID) -> String { path + "/data-\(peer.number)" }

    /// Removes the directory and everything in it, as far as that is possible.
    func remove() { try? FileUtilities.removeTree(path) }
}

/// Returns hexadecimal digits that nobody can guess.
func randomHexadecimal(digits: Int) -> String {
    var generator = SystemGenerator()
    return (0..<digits).map { _ in String(generator.next() % 16, radix: 16) }.joined()
}
