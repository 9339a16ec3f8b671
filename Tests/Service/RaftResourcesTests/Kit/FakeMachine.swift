import Glibc
import RaftPOSIX
import Testing

@testable import RaftResources

// Swift's `Glibc` leaves out this call.
@_silgen_name("unshare") private func unshare(_ flags: CInt) -> CInt

/// A machine with an empty network, and with empty `/proc`, `/run`, `/srv` and `/sys` directories
/// that a test fills.
///
/// Creating one moves the calling thread into new mount and network namespaces, so the test cannot
/// reach the real systemd, control groups or interfaces. The thread never returns to its old
/// namespaces, so the test must be an exit test, and must not suspend.
struct FakeMachine {
    /// The id of the first process of ``run(_:)``, which is above the id of any real process.
    static let firstProcess: UInt64 = 5_000_000

    /// The control group of the unit `app`.
    static let group = "/sys/fs/cgroup/system.slice/app.service"

    /// Stands for a process that has ended since its control group was read.
    static let vanished = "(vanished)"

    /// Stands for the test's own process, which exists and has a process group, but has no name.
    static let nameless = "(nameless)"

    /// Stands for a process that has ended, and that its parent has not reaped.
    static let zombie = "(zombie)"

    init(emptying others: [String] = []) throws {
        guard ExitTest.current != nil else { throw ResourceError("this needs an exit test") }
        let (newMounts, newNetwork): (CInt, CInt) = (0x2_0000, 0x4000_0000)
        let recursivelyPrivate: UInt = 0x4_4000
        try Self.check("unshare", unshare(newMounts | newNetwork))
        try Self.check("mount /", unsafe mount("none", "/", nil, recursivelyPrivate, nil))
        for directory in ["/proc", "/run", "/srv", "/sys"] + others {
            try Self.check(directory, unsafe mount("tmpfs", directory, "tmpfs", 0, "mode=755"))
        }
        try write("/run/systemd/system/.keep")
        try write("/sys/fs/cgroup/cgroup.controllers")
        try write("/sys/fs/cgroup/init.scope/cgroup.kill")
    }

    private static func check(_ call: String, _ result: CInt) throws {
        guard result == 0 else { throw ResourceError("\(call) failed with errno \(errno)") }
    }

    /// Writes a file, and creates the directories above it.
    func write(_ path: String, _ text: String = "") throws {
        for directory in path.pathAndParents.dropLast() {
            try FileUtilities.makeReadableDirectory(directory)
        }
        try FileUtilities.write(text, to: path)
    }

    func read(_ path: String) -> String? {
        (try? FileUtilities.read(path, atMost: .max)).map { String(decoding: $0, as: UTF8.self) }
    }

    func shell(_ command: String) throws {
        var child = try ChildProcess(LaunchConfiguration("/bin/sh", ["-ec", command]))
        guard try child.wait() == .status(0) else { throw ResourceError("\(command) failed") }
    }

    /// Makes this process an ordinary user's, for good.
    func dropRoot() throws { try Self.check("setuid", setuid(65_534)) }

    /// Replaces the processes of a unit with these, each of which is a child of the one before it.
    ///
    /// A name such as `server@user.slice` puts a process into another control group.
    func run(_ names: [String], in unit: String = "app", from first: UInt64 = firstProcess) throws {
        let ownGroup = "system.slice/\(unit).service"
        var members: [String: String] = ["/sys/fs/cgroup/\(ownGroup)": ""]
        for (id, entry) in zip(first..., names) {
            let parts = entry.split(separator: "@").map(String.init)
            let group = parts.dropFirst().first ?? ownGroup
            let listed = parts[0] == Self.nameless ? "\(ProcessID.current)" : "\(id)"
            members["/sys/fs/cgroup/\(group)", default: ""] += "\(listed)\n"
            guard parts[0] != Self.vanished else { continue }
            let state = parts[0] == Self.zombie ? "Z" : "S"
            let isLast = id + 1 == first + UInt64(names.count)
            try write("/proc/\(id)/comm", "\(parts[0])\n")
            try write("/proc/\(id)/stat", "\(id) (name) \(state) \(id - 1)\n")
            try write("/proc/\(id)/cgroup", "0::/\(group)\n")
            try write("/proc/\(id)/task/\(id)/children", isLast ? "" : "\(id + 1) ")
        }
        for (group, list) in members {
            let isPopulated = members.contains { $0.key.isAtOrBelow(group) && !$0.value.isEmpty }
            try write("\(group)/cgroup.procs", list)
            try write("\(group)/cgroup.events", "populated \(isPopulated ? 1 : 0)\n")
        }
    }
}
