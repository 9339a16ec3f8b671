internal import RaftPOSIX

/// The directories at which this machine has file systems mounted.
package struct MountTable: Hashable, Sendable {
    private var mounts: [String] = []
    private var automounts: [String] = []

    /// Parses a table that has the format of `/proc/self/mounts`.
    init(_ table: String) {
        for line in table.systemBytes.split(separator: UInt8(ascii: "\n")) {
            let fields = line.split(separator: UInt8(ascii: " "), maxSplits: 3)
            guard fields.count > 2 else { continue }
            // The kernel writes a space as `\040`, and escapes tabs, newlines and backslashes too.
            let directory = String(unescaping: fields[1], prefix: "\\", digits: 3, radix: 8)
            mounts.append(directory)
            if fields[2].elementsEqual("autofs".utf8) { automounts.append(directory) }
        }
    }

    package static var ofThisMachine: MountTable {
        MountTable((try? FileUtilities.text(of: "/proc/self/mounts")) ?? "")
    }

    /// Returns whether any access to this path triggers a mount.
    ///
    /// A follower must not look for the service's files there, because it would mount the leader's
    /// disk.
    package func isAutomounted(_ path: String) -> Bool {
        automounts.contains(where: path.isAtOrBelow)
    }

    func isMountPoint(_ directory: String) -> Bool { mounts.contains(directory) }
}
