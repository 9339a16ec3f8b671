import FoundationEssentials
import RaftPOSIX
import Raft
import RaftStorage
import Testing

/// A tmpfs of a few pages that is unmounted on deinit.
final class SmallDisk {
    let path = FileManager.default.temporaryDirectory
        .appending(path: "raft-small-disk-\(UInt64.random(in: 0...UInt64.max))").path

    init(bytes: Int) throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        try run("mount", "-t", "tmpfs", "-o", "size=\(bytes)", "raft-tests", path)
    }

    deinit {
        try? run("umount", path)
        try? FileManager.default.removeItem(atPath: path)
    }

    func resize(to bytes: Int) throws {
        try run("mount", "-o", "remount,size=\(bytes)", path)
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

    @Test("a first start fails on a full disk and succeeds once there is space", arguments: 1...3)
    func firstStart(pages: Int) throws {
        let disk = try SmallDisk(bytes: pages * 4096)
        #expect {
            try openStorage(disk.path).state
        } throws: { isFull($0) }
        try disk.resize(to: 8 * 4096)
        #expect(try openStorage(disk.path).state == .empty)
    }

    @Test("a vote can be saved on a full disk")
    func votes() throws {
        let disk = try SmallDisk(bytes: 4 * 4096)
        var storage = try openStorage(disk.path)
        for term in UInt64(1)...100 { try storage.save(save(.unlimited, term: term, vote: term)) }
        #expect(storage.state.vote == NodeID(100))
    }

    @Test(
        "log entries that do not fit on the disk are absent after a restart, and can be saved once there is space"
    )
    func entries() throws {
        let disk = try SmallDisk(bytes: 7 * 4096)
        let path = disk.path
        do {
            var storage = try openStorage(path)
            try storage.save(save(.unlimited, term: 1, vote: 0, entries: [1]))
            #expect {
                try storage.save(save(entries: [1], from: 2, bytes: 20_000))
            } throws: { isFull($0) }
        }
        do {
            let storage = try openStorage(path)
            #expect(storage.log.last.index == LogIndex(1))
            #expect(storage.repairs == [], "what was written of them is removed at once")
        }
        try disk.resize(to: 50 * 4096)
        do {
            var storage = try openStorage(path)
            try storage.save(save(entries: [1], from: 2, bytes: 20_000))
        }
        #expect(try openStorage(path).log.last.index == LogIndex(2))
    }

    @Test("a read-only disk is reported as a failure, not as damage")
    func readOnly() throws {
        let disk = try SmallDisk(bytes: 8 * 4096)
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
