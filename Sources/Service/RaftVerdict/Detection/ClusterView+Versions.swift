internal import RaftClient
internal import RaftWire

// An upgrade of the package restarts no peer, so the old program can run on for months.
extension ClusterView {
    /// The newest version among the peers and the client.
    var newestVersion: String? {
        (reports.compactMap(\.version) + [clientVersion].compactMap(\.self)).max {
            $0.isOlderVersion(than: $1)
        }
    }

    /// One finding for each version that a peer runs, other than the newest.
    var versionFindings: [Finding] {
        let newest = newestVersion
        return makeFindings(.otherVersion, groupedBy: { $0.version == newest ? nil : $0.version })
    }
}

extension String {
    /// Compares two versions such as 0.9.5 and 0.10.0 by their numbers.
    package func isOlderVersion(than other: String) -> Bool {
        versionNumbers.lexicographicallyPrecedes(other.versionNumbers)
    }

    private var versionNumbers: [Int] { split { !$0.isNumber }.compactMap { Int($0) } }
}
