internal import RaftControlKit

/// A change of a file's owner and permissions, without which the peer could not use the file.
///
/// For example, only root may read the key of a peer that runs a unit. If `raftctl update` replaces
/// the unit with a command, the peer runs as the user `raft`, which must be able to read the key.
struct AccessReset: Equatable {
    let path: String
    let old: MachineFacts.FileSnapshot
    let permissions: UInt32
    let group: String?

    var explanation: String {
        "The peer cannot use \(path) with owner \(old.owner) and mode "
            + "\(String(old.permissions, radix: 8)), so the file is reset to "
            + "root:\(group ?? "root") and \(String(permissions, radix: 8))."
    }
}

extension MachineFacts {
    /// Returns the resets that the cluster file and the key file need for `setup`.
    func accessResets(for setup: ValidatedSetup) -> [AccessReset] {
        var resets: [AccessReset] = []
        if let old = files[paths.clusterFile], unreadableFiles.contains(paths.clusterFile) {
            resets.append(.init(path: paths.clusterFile, old: old, permissions: 0o644, group: nil))
        }
        guard
            case .write(let path, _, let permissions, let group) = SetupPlan.keyFileStep(
                for: setup, on: self),
            let old = files[path]
        else { return resets }
        // `raftd` refuses a key file that every user may read or write.
        if unreadableFiles.contains(path) || old.permissions & 0o006 != 0 {
            resets.append(.init(path: path, old: old, permissions: permissions, group: group))
        }
        return resets
    }
}
