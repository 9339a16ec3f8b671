import FoundationEssentials
import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("Implausible file sizes, and implausible numbers with a valid checksum")
final class AbsurdFileTests {
    private let root = FileManager.default.temporaryDirectory
        .appending(path: "raft-absurd-\(UInt64.random(in: 0...UInt64.max))").path

    deinit { try? FileManager.default.removeItem(atPath: root) }

    /// Returns a disk with a snapshot and no entries, on which the named file has a huge number at
    /// the given offset.
    ///
    /// The number is written into each of the `parts`, and the checksum after each part is updated
    /// to match.
    private func disk(_ name: String, at offset: Int, in parts: [Range<Int>]) throws
        -> SimulatedDisk
    {
        let disk = SimulatedDisk()
        _ = disk.run([
            save(.unlimited, term: 1, vote: 0), save(snapshot(term: 1, index: 5, bytes: 9)),
        ])
        do {
            var storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
            for id in [NodeID(1), NodeID(2)] { try storage.save(ClusterMemory(members: [id])) }
        }
        var bytes = try #require(disk.image.contents(of: "\(path)/\(name)"))
        for part in parts {
            var changed = Array(bytes[part])
                .replacing(from: offset, with: [0xFE] + [UInt8](repeating: 0xFF, count: 7))
            changed.appendChecksum()
            bytes = bytes.replacing(from: part.lowerBound, with: changed)
        }
        disk.image.replace("\(path)/\(name)", with: bytes)
        return disk
    }

    @Test(
        "an implausibly large number in the state file is reported as damage",
        arguments: [96, 104, 112, 120, 128, 136, 144])
    func state(offset: Int) throws {
        let disk = try disk("state", at: offset, in: [0..<156, 2_048..<2_204])
        #expect(throws: StorageError.damaged(file: "\(path)/state", offset: 0, .revision)) {
            try disk.readBack()
        }
    }

    @Test(
        "an implausibly large position, term or index in the snapshot header is reported as damage",
        arguments: [96, 104, 112])
    func snapshotHeader(offset: Int) throws {
        let disk = try disk("log", at: offset, in: [0..<128])
        #expect(throws: StorageError.damaged(file: "\(path)/log", offset: 96, .snapshot)) {
            try disk.readBack()
        }
    }

    @Test("a log entry with an implausibly large term is reported as damage")
    func entry() {
        let disk = SimulatedDisk()
        _ = disk.run([save(entries: [.max], from: 1)])
        #expect(throws: StorageError.damaged(file: "\(path)/log", offset: 132, .entries)) {
            try disk.readBack()
        }
    }

    @Test(
        "the saved data about other peers is ignored if it contains an implausibly large number",
        arguments: [96, 104, 136])
    func peers(offset: Int) throws {
        let disk = try disk("peers", at: offset, in: [0..<144, 4_096..<4_240])
        let clusterMemory = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
            .clusterMemory
        #expect(clusterMemory == ClusterMemory())
    }

    @Test("a data file of 2 GiB is reported as damage", arguments: ["identity", "state", "log"])
    func huge(name: String) throws {
        do {
            var storage = try Storage.open(root, of: owner, in: LocalFileSystem())
            try storage.save(save(entries: [1], from: 1))
        }
        try LocalFileSystem().openDirectory(root).open(name)?.truncate(to: 1 << 31)
        #expect(throws: StorageError.damaged(file: "\(root)/\(name)", offset: 0, .size(1 << 31))) {
            try Storage.open(root, of: owner, in: LocalFileSystem()).state
        }
    }
}
