import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("A log file that is found damaged at startup")
struct RepairTests {
    private static let vote = save(.unlimited, term: 3, vote: 2)

    /// Returns a disk with a vote and enough entries to make the log file grow, optionally with a
    /// snapshot.
    private func disk(hasSnapshot: Bool = true) -> DiskImage {
        let disk = SimulatedDisk()
        let entries = (1...12).map { save(entries: [3], from: UInt64($0), bytes: 900) }
        let middle = hasSnapshot ? [save(snapshot(term: 3, index: 2, bytes: 50))] : []
        #expect(disk.run([Self.vote] + entries[..<3] + middle + entries[3...]).error == nil)
        return disk.image
    }

    private func damaged() throws -> (image: DiskImage, log: [UInt8]) {
        var image = disk()
        var log = try #require(image.contents(of: "\(path)/log"))
        log[140] ^= 4
        image.replace("\(path)/log", with: log)
        return (image, log)
    }

    private func open(_ disk: SimulatedDisk) throws(StorageError) -> DataDirectory<SimulatedFiles> {
        try DataDirectory.open(
            path, of: owner, in: SimulatedFiles(disk: disk), keepingDamagedLog: true)
    }

    private static let repair = save(
        VotingRights(floor: .zero, log: LogPosition(term: Term(3), index: LogIndex(12))), term: 3,
        vote: 2, entries: [])

    @Test(
        "a log file that has lost any part of its tail is reported as damaged",
        arguments: [false, true])
    func truncated(hasSnapshot: Bool) throws {
        let whole = disk(hasSnapshot: hasSnapshot)
        let log = try #require(whole.contents(of: "\(path)/log"))
        let end = try LogFileFormat(owner: owner).recoverLog(log, of: "log", savedEnd: 0).end
        // The last two records have 945 bytes each.
        let sizes =
            Array(stride(from: 0, to: log.count, by: 331)) + [end - 945, end, log.count - 1]
        for size in sizes {
            var image = whole
            image.replace("\(path)/log", with: Array(log[..<size]))
            let error = SimulatedDisk(image).run([]).error
            #expect(error?.isLogDamage == true, "cut at byte \(size)")
        }
    }

    @Test("appending log entries updates the state file only when the log file has to grow")
    func growth() throws {
        let disk = SimulatedDisk(disk())
        var storage = try open(disk)
        var writes: [Bool] = []
        for (index, bytes): (UInt64, Int) in [(13, 30_000), (14, 5), (15, 30_000), (16, 500_000)] {
            let before = disk.calls.count
            try storage.save(save(entries: [3], from: index, bytes: bytes))
            writes.append(disk.calls[before...].contains("write state"))
        }
        #expect(writes == [true, false, false, true])
    }

    @Test(
        "opening a directory with a damaged log recovers the term and the vote, and writes nothing")
    func untouched() throws {
        let disk = SimulatedDisk(try damaged().image)
        var storage = try open(disk)
        storage.checkAndRestoreFiles()
        let logDamage = storage.logDamage
        let memory = SavedState(storage)
        #expect(logDamage == .damaged(file: "\(path)/log", offset: 132, .snapshot))
        #expect(memory == SavedState(state: try #require(Self.vote.state)))
        let writes = ["write", "create", "rename", "truncate", "remove"]
        #expect(disk.calls.filter { call in writes.contains { call.hasPrefix($0) } } == [])
    }

    @Test("a directory without a disk id gets one although its log is damaged, and stays damaged")
    func newDiskID() throws {
        let files = SimulatedFiles(disk: SimulatedDisk(try damaged().image))
        for newDisk: UInt64 in [8, 9] {
            let storage = try DataDirectory.open(
                path, of: owner, in: files, keepingDamagedLog: true, newDisk: newDisk)
            let (diskID, isDamaged) = (storage.diskID, storage.logDamage != nil)
            #expect(diskID == 8)
            #expect(isDamaged)
        }
    }

    @Test("another peer's log file is refused instead of being treated as repairable damage")
    func foreign() {
        let other = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        var image = disk()
        image.replace("\(path)/log", with: LogFileFormat(owner: other).initialContents)
        #expect(throws: StorageError.foreign(file: "\(path)/log", owner: other, expected: owner)) {
            try open(SimulatedDisk(image)).state
        }
    }

    @Test(
        "a log repair that crashes at any point can be repeated, and keeps a copy of the damaged log"
    )
    func crash() throws {
        let (image, log) = try damaged()
        func repair(_ disk: SimulatedDisk) throws(StorageError) {
            var storage = try open(disk)
            if storage.logDamage != nil { try storage.save(Self.repair) }
        }
        let whole = SimulatedDisk(image)
        try repair(whole)
        var generator = SplitMix64(seed: 1)
        for call in whole.calls.indices {
            for fault in [SimulatedDisk.Fault.stop, .stopHalfway, .fail(.noSpace)] {
                let disk = SimulatedDisk(image, (call, fault), seed: generator.next())
                try? repair(disk)
                for cut in [disk.image] + powerCuts(of: disk.image, limit: 6, &generator) {
                    let next = SimulatedDisk(cut)
                    try repair(next)
                    let memory = try SimulatedDisk(next.image).readBack()
                    #expect(memory == SavedState(state: try #require(Self.repair.state)))
                    #expect(next.image.contents(of: "\(path)/log.damaged") == log)
                }
            }
        }
    }
}
