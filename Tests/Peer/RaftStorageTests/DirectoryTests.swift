import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("The data directory")
struct DirectoryTests {
    /// Returns the image of a disk on which the peer has started and saved the given changes.
    private func disk(_ script: [DurableChange] = script) -> DiskImage {
        let disk = SimulatedDisk()
        #expect(disk.run(script).error == nil)
        return disk.image
    }

    private func open(_ image: DiskImage, _ owner: DataDirectoryOwner = owner) throws
        -> [RepairNote]
    {
        let files = SimulatedFiles(disk: SimulatedDisk(image))
        return try DataDirectory.open(path, of: owner, in: files).repairs
    }

    @Test("the drained flag survives votes and restarts until it is cleared")
    func drained() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        /// Opens the directory, saves something, and says whether the peer is drained.
        func incarnation(
            _ body: (inout DataDirectory<SimulatedFiles>) throws(StorageError) -> Void = { _ in }
        ) throws -> [Bool] {
            var storage = try DataDirectory.open(path, of: owner, in: files)
            let before = storage.isDrained
            try body(&storage)
            return [before, storage.isDrained]
        }
        let first = try incarnation { storage throws(StorageError) in
            try storage.save(DurableChange(state: nil, log: nil, isDrained: true))
            try storage.save(RaftStorageTests.save(.unlimited, term: 7, vote: 2))
        }
        #expect(first == [false, true])
        // Each start writes the newest record again.
        #expect(try incarnation() == [true, true])
        let third = try incarnation { storage throws(StorageError) in
            try storage.save(DurableChange(state: nil, log: nil, isDrained: false))
        }
        #expect(third == [true, false])
        #expect(try incarnation() == [false, false])
    }

    @Test("the paused flag survives votes and restarts until it is cleared")
    func paused() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        var found: [Bool] = []
        for isPaused in [true, nil, false, nil] {
            var storage = try DataDirectory.open(path, of: owner, in: files)
            found.append(storage.isPaused)
            if let isPaused { try storage.save(DurableChange(isPaused: isPaused)) }
            try storage.save(RaftStorageTests.save(.unlimited, term: UInt64(found.count), vote: 2))
        }
        #expect(found == [false, true, true, false])
    }

    @Test("a stop by the operator survives votes and restarts until it is cleared")
    func stoppedByOperator() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        var found: [Bool] = []
        for isStopped in [true, nil, false, nil] {
            var storage = try DataDirectory.open(path, of: owner, in: files)
            found.append(storage.isStoppedByOperator)
            if let isStopped { try storage.save(DurableChange(isStoppedByOperator: isStopped)) }
            try storage.save(RaftStorageTests.save(.unlimited, term: UInt64(found.count), vote: 2))
        }
        #expect(found == [false, true, true, false])
    }

    @Test("the saved duration of a peer's promise not to vote survives other writes and restarts")
    func promiseDuration() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        func incarnation(saving changes: DurableChange...) throws -> Duration? {
            var storage = try DataDirectory.open(path, of: owner, in: files)
            let found = storage.promiseDuration
            for change in changes { try storage.save(change) }
            return found
        }
        let vote = RaftStorageTests.save(.unlimited, term: 7, vote: 2)
        #expect(try incarnation(saving: DurableChange(promiseDuration: .seconds(3)), vote) == nil)
        #expect(try incarnation() == .seconds(3))
        #expect(
            try incarnation(saving: DurableChange(promiseDuration: .milliseconds(300)))
                == .seconds(3))
        #expect(try incarnation() == .milliseconds(300))
    }

    @Test("the creation of a data directory is no repair")
    func made() throws {
        #expect(try open(DiskImage()) == [])
        #expect(try open(disk([])) == [])
    }

    @Test(
        "a new data directory survives a power cut, whether its path is absolute or relative",
        arguments: ["/var/raft-data/demo/0", "raft-data/demo/0", "./raft-data", "raft-data"])
    func durable(path: String) throws {
        let disk = SimulatedDisk()
        _ = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk), newDisk: 1)
        var nothing = Choices(0)
        let later = SimulatedFiles(disk: SimulatedDisk(disk.image.afterPowerLoss(&nothing)))
        #expect(try DataDirectory.open(path, of: owner, in: later, newDisk: 2).diskID == 1)
    }

    @Test(
        "the data directory of another peer or another cluster is refused with exit status 78",
        arguments: [
            DataDirectoryOwner(cluster: "demo", id: NodeID(1)),
            DataDirectoryOwner(cluster: "other", id: NodeID(0)),
        ])
    func foreign(_ other: DataDirectoryOwner) {
        let refusal = StorageError.foreign(
            file: "\(path)/identity", owner: owner, expected: other)
        #expect(throws: refusal) { try open(disk(), other) }
        #expect(refusal.exitStatus == .badConfiguration)
    }

    @Test(
        "a state or log file that belongs to another peer is refused", arguments: ["state", "log"])
    func foreignFile(name: String) throws {
        let other = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        var image = disk()
        let bytes =
            name == "state"
            ? StateFileFormat(owner: other).initialContents
            : LogFileFormat(owner: other).initialContents
        image.replace("\(path)/\(name)", with: bytes)
        let refusal = StorageError.foreign(
            file: "\(path)/\(name)", owner: other, expected: owner)
        #expect(throws: refusal) { try open(image) }
    }

    @Test(
        "a file with a newer format version is refused, and the error names the version",
        arguments: [("identity", UInt32(3)), ("state", 2), ("log", 3)])
    func newer(name: String, version: UInt32) throws {
        var image = disk()
        var bytes = try #require(image.contents(of: "\(path)/\(name)"))
        bytes[8] = UInt8(version)
        var header = Array(bytes.prefix(FileHeader.size - 4))
        header.appendChecksum()
        image.replace("\(path)/\(name)", with: header + bytes.dropFirst(FileHeader.size))
        let refusal = StorageError.newerFormat(
            file: "\(path)/\(name)", version: version, known: version - 1)
        #expect(throws: refusal) { try open(image) }
        #expect(refusal.exitStatus == .badConfiguration)
    }

    @Test(
        "a missing file counts as damage, not as an empty directory",
        arguments: ["identity", "state", "log"])
    func missing(name: String) {
        var image = disk()
        image.remove(name, from: path)
        let refusal = StorageError.damaged(file: "\(path)/\(name)", offset: 0, .missing)
        #expect(throws: refusal) { try open(image) }
        #expect(refusal.exitStatus == .badConfiguration)
    }

    @Test("a zeroed state file counts as damage, not as empty state")
    func zeroedState() {
        var image = disk()
        image.replace("\(path)/state", with: [UInt8](repeating: 0, count: StateFileFormat.size))
        #expect(throws: StorageError.damaged(file: "\(path)/state", offset: 0, .revision)) {
            try open(image)
        }
    }

    @Test("the identity file is refused if any single bit is flipped")
    func flippedIdentity() throws {
        let image = disk()
        let bytes = try #require(image.contents(of: "\(path)/identity"))
        for offset in bytes.indices {
            for bit in 0..<8 {
                var flipped = (image: image, bytes: bytes)
                flipped.bytes[offset] ^= 1 << bit
                flipped.image.replace("\(path)/identity", with: flipped.bytes)
                #expect(
                    throws: StorageError.damaged(file: "\(path)/identity", offset: 0, .header)
                ) {
                    try open(flipped.image)
                }
            }
        }
    }

    @Test("a damaged copy of the state and a torn tail of the log are both reported as repairs")
    func repairs() throws {
        var image = disk(Array(script.prefix(2)))
        var state = try #require(image.contents(of: "\(path)/state"))
        state[2048] ^= 1
        image.replace("\(path)/state", with: state)
        let log = try #require(image.contents(of: "\(path)/log"))
        image.replace("\(path)/log", with: log + [1, 2, 3])
        let found: [RepairNote] = [
            .damagedCopy(file: "\(path)/state", offset: 2048),
            .tornTail(file: "\(path)/log", offset: log.count, bytes: 3),
        ]
        #expect(try open(image) == found)
    }

    @Test(
        "a vote survives a restart even if it is saved separately from its term",
        arguments: 0...3)
    func lateVote(earlier: UInt64) throws {
        let disk = SimulatedDisk()
        let before = (0..<earlier).map { save(.unlimited, term: $0, vote: nil) }
        let vote = [
            save(.unlimited, term: 7, vote: nil), save(.unlimited, term: 7, vote: 2),
        ]
        #expect(disk.run(before + vote).error == nil)
        let state = try SimulatedDisk(disk.image).readBack().state
        #expect(state == vote[1].state)
    }

    @Test("a log file is refused as damaged if it has shrunk since the last vote was saved")
    func promisedLog() throws {
        let entries = [save(entries: [1, 1], from: 1), save(entries: [1], from: 3)]
        var image = disk(entries + [save(.unlimited, term: 1, vote: 0)])
        /// Where the last record of a log ends.
        func end(_ image: DiskImage) throws -> Int {
            let log = try #require(image.contents(of: "\(path)/log"))
            return try LogFileFormat(owner: owner).recoverLog(log, of: "log", savedEnd: 0).end
        }
        let start = try end(disk([entries[0]]))
        let last = try end(image)
        let log = try #require(image.contents(of: "\(path)/log"))
        image.replace("\(path)/log", with: Array(log[..<start]))
        let refusal = StorageError.damaged(file: "\(path)/log", offset: start, .endsBefore(last))
        #expect(throws: refusal) { try open(image) }
    }

    @Test("a locked data directory cannot be opened until its holder closes it")
    func locked() throws {
        let files = SimulatedFiles(disk: SimulatedDisk())
        let refusal = StorageError.locked(directory: path)
        do {
            var holder = try DataDirectory.open(path, of: owner, in: files)
            #expect(throws: refusal) { try DataDirectory.open(path, of: owner, in: files).state }
            try holder.save(save(.unlimited, term: 1, vote: 0))
        }
        #expect(try DataDirectory.open(path, of: owner, in: files).state.term == Term(1))
        #expect(refusal.exitStatus == .systemCallFailed)
    }
}
