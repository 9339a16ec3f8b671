internal import RaftPOSIX

/// The file with which `raftctl init` tells a peer that its cluster has only just been created.
///
/// The peer then skips the waits that follow a restart. That is safe only once, so the file must
/// not come back with a restored disk. It is in the runtime directory of the peer's unit, which is
/// in memory, and which systemd removes when the peer ends.
package struct FirstStartMarker {
    private let path: String

    package init(cluster: String) { path = "/run/raft/\(cluster)/.first-start" }

    /// Creates the marker for the cluster that has this id in its membership record.
    package func write(clusterID: UInt64) throws {
        for directory in path.pathAndParents.dropLast() {
            try FileUtilities.makeReadableDirectory(directory)
        }
        try FileUtilities.write("\(clusterID)", to: path)
    }

    /// Removes the marker, and returns its cluster id.
    ///
    /// The result is `nil` if the marker is missing, or if it stays and so could be used again.
    @discardableResult
    package func take() -> UInt64? {
        guard let text = try? FileUtilities.text(of: path, atMost: 100),
            (try? FileUtilities.remove(path)) != nil
        else { return nil }
        return UInt64(text)
    }
}
