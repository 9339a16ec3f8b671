import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("Examining a data directory without taking ownership")
struct ExaminationTests {
    private func files(_ script: [DurableChange] = script) -> SimulatedFiles {
        let disk = SimulatedDisk()
        #expect(disk.run(script).error == nil)
        return SimulatedFiles(disk: SimulatedDisk(disk.image))
    }

    private func examine(
        _ files: SimulatedFiles, _ owner: DataDirectoryOwner = owner
    ) throws(StorageError) -> DataDirectoryStatus {
        try DataDirectory.directoryStatus(path, of: owner, in: files)
    }

    /// Examines the directory after `change` has modified it.
    private func examine(
        _ change: (inout DiskImage) -> Void
    ) throws(StorageError) -> DataDirectoryStatus {
        var image = files().disk.image
        change(&image)
        return try examine(SimulatedFiles(disk: SimulatedDisk(image)))
    }

    @Test("examining a peer's own data directory reports whether it is in use, and writes nothing")
    func own() throws {
        let files = files()
        #expect(try examine(files) == .idle)
        let calls = files.disk.calls
        let taken = calls.filter { !$0.hasPrefix("open") && !$0.hasPrefix("read") && $0 != "flock" }
        #expect(taken == [])
        let holder = try DataDirectory.open(path, of: owner, in: files)
        #expect(try examine(files) == .inUse)
        withExtendedLifetime(holder.log) {}
        _ = consume holder
        #expect(try examine(files) == .idle)
    }

    @Test("an empty directory is reported as blank")
    func blank() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        try DirectoryPath(path).createWithParents(in: files)
        #expect(try examine(files) == .blank)
    }

    @Test(
        "another peer's or cluster's directory is refused, even while it is in use",
        arguments: [
            DataDirectoryOwner(cluster: "demo", id: NodeID(1)),
            DataDirectoryOwner(cluster: "other", id: NodeID(0)),
        ])
    func foreign(_ other: DataDirectoryOwner) throws {
        let files = files()
        let refusal = StorageError.foreign(
            file: "\(path)/identity", owner: owner, expected: other)
        #expect(throws: refusal) { try examine(files, other) }
        let holder = try DataDirectory.open(path, of: owner, in: files)
        #expect(throws: refusal) { try examine(files, other) }
        _ = consume holder
    }

    @Test(
        "examining a data directory reports a missing file as damage",
        arguments: ["identity", "state", "log"])
    func missing(name: String) {
        #expect(throws: StorageError.damaged(file: "\(path)/\(name)", offset: 0, .missing)) {
            try examine { $0.remove(name, from: path) }
        }
    }

    @Test("examining a data directory reports a zeroed state file as damage")
    func damaged() {
        #expect(throws: StorageError.damaged(file: "\(path)/state", offset: 0, .revision)) {
            try examine {
                $0.replace(
                    "\(path)/state", with: [UInt8](repeating: 0, count: StateFileFormat.size))
            }
        }
    }
}
