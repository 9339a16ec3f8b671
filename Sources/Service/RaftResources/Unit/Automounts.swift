internal import RaftPOSIX

/// The machine's automount points, which are directories where any access triggers a mount.
///
/// A follower must not look for the service's files in these directories, because it would mount
/// the leader's disk.
package struct Automounts: Hashable, Sendable {
    private var directories: [String] = []

    /// Creates an empty list of automount points.
    init() {}

    /// Finds the automount points in a mount table that has the format of `/proc/self/mounts`.
    init(table: String) {
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 2, fields[2] == "autofs" else { continue }
            directories.append(String(fields[1]))
        }
    }

    package static var ofThisMachine: Automounts {
        let table = (try? FileUtilities.read("/proc/self/mounts", atMost: .max)) ?? []
        return Automounts(table: String(systemBytes: table))
    }

    package func contains(_ path: String) -> Bool { directories.contains(where: path.isAtOrBelow) }
}
