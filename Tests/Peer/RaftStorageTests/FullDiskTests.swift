import FoundationEssentials
import Glibc
import RaftPOSIX
import Raft
import RaftStorage
import Testing

/// The unit in which a tmpfs gives space to files, such as 4 KiB, or 16 KiB on a Raspberry Pi 5.
private let pageSize = sysconf(CInt(_SC_PAGESIZE))

/// The pages of a new data directory: one each for `identity` and `log`, and 8 KiB for `state`.
private let initialPages = 2 + max(8_192 / pageSize, 1)

/// A tmpfs of a few pages that is unmounted on deinit.
final class SmallDisk {
    let path = FileManager.default.temporaryDirectory
        .appending(path: "raft-small-disk-\(UInt64.random(in: 0...UInt64.max))").path

    init(pages: Int) throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        try run("mount", "-t", "tmpfs", "-o", "size=\(pages * pageSize)", "raft-tests", path)
    }

    deinit {
        try? run("umount", path)
        try? FileManager.default.removeItem(atPath: path)
    }

    func resize(toPages pages: Int) throws {
        try run("mount", "-o", "remount,size=\(pages * pageSize)", path)
    }

    func makeReadOnly() throws { try run("mount", "-o", "remount,ro", path) }

    func makeWritable() throws { try run("mount", "-o", "remount,rw", path) }

    private func run(_ program: String, _ arguments: String...) throws {
        struct Refused: Error {}
        var child = try ChildProcess(LaunchConfiguration(program, arguments))
        guard try child.wait() == .status(0) else { throw Refused() }
    }
}

@Suite("A disk that is really full", .needsRight(to: .mount))
struct FullDiskTests {
    private func isFull(_ error: any Error) -> Bool {
        guard case .failed(let refusal) = error as? StorageError else { return false }
        return refusal.number == .noSpace
    }

    @Test(
        "a first start fails on a full disk and succeeds once there is space",
        arguments: 1..<initialPages)
    func firstStart(pages: Int) throws {
        let disk = try SmallDisk(pages: pages)
        #expect {
            try openStorage(disk.path).state
        } throws: { isFull($0) }
        try disk.resize(toPages: 8)
        #expect(try openStorage(disk.path).state == .empty)
    }

    @Test("a vote can be saved on a full disk")
    func votes() throws {
        let disk = try SmallDisk(pages: initialPages)
        var storage = try openStorage(disk.path)
        for term in UInt64(1)...100 { try storage.save(save(.unlimited, term: term, vote: term)) }
        #expect(storage.state.vote == NodeID(100))
    }

    @Test(
        "log entries that do not fit on the disk are absent after a restart, and can be saved once there is space"
    )
    func entries() throws {
        let disk = try SmallDisk(pages: initialPages + 3)
        let path = disk.path
        do {
            var storage = try openStorage(path)
            try storage.save(save(.unlimited, term: 1, vote: 0, entries: [1]))
            #expect {
                try storage.save(save(entries: [1], from: 2, bytes: 5 * pageSize))
            } throws: { isFull($0) }
        }
        do {
            let storage = try openStorage(path)
            #expect(storage.log.last.index == LogIndex(1))
            #expect(storage.repairs == [], "what was written of them is removed at once")
        }
        try disk.resize(toPages: 50)
        do {
            var storage = try openStorage(path)
            try storage.save(save(entries: [1], from: 2, bytes: 5 * pageSize))
        }
        #expect(try openStorage(path).log.last.index == LogIndex(2))
    }

    @Test("a read-only disk is reported as a failure, not as damage")
    func readOnly() throws {
        let disk = try SmallDisk(pages: 8)
        let path = disk.path
        #expect(try openStorage(path).state == .empty)
        try disk.makeReadOnly()
        let refusal = StorageError.failed(
            SystemError(call: "open", subject: "\(path)/identity", number: .readOnlyFileSystem))
        #expect(throws: refusal) { try openStorage(path).state }
        try disk.makeWritable()
        #expect(try openStorage(path).state == .empty)
    }
}
