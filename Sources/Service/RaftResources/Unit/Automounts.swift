internal import RaftPOSIX

/// The directories at which the kernel mounts a disk as soon as a process looks inside.
///
/// A follower must not look for the service's files there, or it would mount the leader's disk.
package struct Automounts: Hashable, Sendable {
    private var directories: [String] = []

    /// No directories.
    init() {}

    /// Reads a table in the format of `/proc/self/mounts`.
    init(table: String) {
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 2, fields[2] == "autofs" else { continue }
            directories.append(String(fields[1]))
        }
    }

    package static var ofThisMachine: Automounts {
        let table = (try? WholeFile.read("/proc/self/mounts", atMost: .max)) ?? []
        return Automounts(table: String(systemBytes: table))
    }

    package func contains(_ path: String) -> Bool { directories.contains(where: path.isAtOrBelow) }
}
