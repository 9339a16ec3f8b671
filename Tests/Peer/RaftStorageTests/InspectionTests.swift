import FoundationEssentials
import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("Data files that are removed or changed while the peer runs")
final class InspectionTests {
    private let root = FileManager.default.temporaryDirectory
        .appending(path: "raft-inspection-\(UInt64.random(in: 0...UInt64.max))").path

    deinit { try? FileManager.default.removeItem(atPath: root) }

    /// The durable state after the script, a further change, and the state after that.
    private static let before = script.reduce(SavedState()) { $0.steps(of: $1)[1] }
    private static let change = save(entries: [7], from: 12)
    private static let after = before.steps(of: change)[1]

    private func running(on disk: SimulatedDisk) throws -> DataDirectory<SimulatedFiles> {
        var storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
        for change in script { try storage.save(change) }
        return storage
    }

    /// Returns the state that a restart recovers after a power cut.
    private func readBack(_ disk: SimulatedDisk) throws -> SavedState {
        var nothing = Choices(0)
        return try SimulatedDisk(disk.image.afterPowerLoss(&nothing)).readBack()
    }

    @Test("checking intact data files opens them without reading or writing")
    func idle() throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        let count = disk.calls.count
        storage.checkAndRestoreFiles()
        #expect(Array(disk.calls[count...]) == ["open state", "open log"])
    }

    @Test("the disk health probe writes and flushes only the file named `peers`")
    func probe() throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        try storage.save(ClusterMemory(members: [NodeID(1), NodeID(2)]))
        let count = disk.calls.count
        storage.probeDisk()
        #expect(Array(disk.calls[count...]) == ["write peers", "flush peers"])
    }

    @Test(
        "data files that are deleted while the peer runs are recreated with their contents",
        arguments: [["identity"], ["state"], ["log"], ["identity", "state", "log"]], [false, true])
    func removed(names: [String], isIdle: Bool) throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        for name in names { disk.image.remove(name, from: path) }
        if !isIdle { try storage.save(Self.change) }
        if isIdle || !names.contains("log") { storage.checkAndRestoreFiles() }
        let rewrittenFiles = storage.rewrittenFiles
        #expect(rewrittenFiles == names)
        #expect(try readBack(disk) == (isIdle ? Self.before : Self.after))
    }

    @Test(
        "a deleted data file is rewritten before the save of a vote completes",
        arguments: ["identity", "state", "log"])
    func removedBeforeVote(name: String) throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        disk.image.remove(name, from: path)
        let state = DurableState(term: Term(99), vote: NodeID(2), votingRights: .unlimited)
        let vote = DurableChange(state: state, log: nil)
        try storage.save(vote)
        #expect(try readBack(disk) == Self.before.steps(of: vote)[1])
    }

    @Test("a log file that was truncated to zero bytes is rewritten by the next save")
    func emptied() throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        disk.image.replace("\(path)/log", with: [])
        try storage.save(Self.change)
        #expect(try readBack(disk) == Self.after)
    }

    @Test(
        "a data file that is truncated before or during a save is rewritten without losing data",
        arguments: ["state", "log"], [0, 100])
    func cutAndGrown(name: String, size: Int) throws {
        // The votes go to both slots of the state file, and the entries outgrow the log's
        // preallocated space.
        let changes = [
            save(.unlimited, term: 8, vote: 1), save(.unlimited, term: 9, vote: 1),
            save(entries: [9], from: 12, bytes: 9_000),
        ]
        for (index, change) in changes.enumerated() {
            let expected = changes[...index].reduce(Self.before) { $0.steps(of: $1)[1] }
            // A truncation that keeps the header is certain to be detected only if it happens
            // before the save.
            for delay in 0..<(size == 0 ? 4 : 1) {
                let disk = SimulatedDisk()
                var storage = try running(on: disk)
                for earlier in changes[..<index] { try storage.save(earlier) }
                let cut = { (image: inout DiskImage) in
                    let kept = image.contents(of: "\(path)/\(name)")?.prefix(size) ?? []
                    image.replace("\(path)/\(name)", with: Array(kept))
                }
                if delay == 0 { cut(&disk.image) }
                if delay > 0 { disk.interference = (disk.calls.count + delay - 1, cut) }
                try storage.save(change)
                storage.checkAndRestoreFiles()
                #expect(try readBack(disk) == expected, "change \(index), call \(delay)")
            }
        }
    }

    @Test(
        "saves fail while the disk is read-only, and succeed once it is writable again",
        arguments: [false, true])
    func readOnly(isIdle: Bool) throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        disk.isReadOnly = true
        if isIdle { storage.checkAndRestoreFiles() }
        for _ in 1...2 { #expect(throws: StorageError.self) { try storage.save(Self.change) } }
        let saveBlocker = storage.saveBlocker
        #expect(
            saveBlocker == .failed(SystemError(call: "open state", number: .readOnlyFileSystem)))
        disk.isReadOnly = false
        try storage.save(Self.change)
        let rewrittenFiles = storage.rewrittenFiles
        #expect(rewrittenFiles == [])
        #expect(try readBack(disk) == Self.after)
    }

    @Test(
        "a crash while deleted files are being rewritten never leaves a partial state that looks valid"
    )
    func crash() throws {
        func lose(_ disk: SimulatedDisk) throws -> Int {
            var storage = try running(on: disk)
            for name in ["identity", "state", "log"] { disk.image.remove(name, from: path) }
            let count = disk.calls.count
            storage.checkAndRestoreFiles()
            return count
        }
        let whole = SimulatedDisk()
        var generator = SplitMix64(seed: 1)
        var outcomes: Set<String> = []
        for call in try lose(whole)..<whole.calls.count {
            let disk = SimulatedDisk(DiskImage(), (call, .stopHalfway), seed: generator.next())
            _ = try lose(disk)
            for cut in powerCuts(of: disk.image, limit: 4, &generator) {
                let hasIdentity = cut.find("\(path)/identity") != nil
                do {
                    let memory = try SimulatedDisk(cut).readBack()
                    #expect(memory == (hasIdentity ? Self.before : SavedState()))
                    outcomes.insert(hasIdentity ? "restored" : "empty")
                } catch StorageError.damaged(_, _, .missing) {
                    outcomes.insert("refused")
                }
            }
        }
        #expect(outcomes == ["empty", "refused", "restored"])
    }

    @Test("a deleted data directory is recreated and locked again, including its peers file")
    func removedDirectory() throws {
        let memory = ClusterMemory(members: [NodeID(0), NodeID(1)])
        do {
            var storage = try openStorage("\(root)/data")
            for change in script { try storage.save(change) }
            try storage.save(memory)
            try FileManager.default.removeItem(atPath: root)
            try storage.save(Self.change)
            #expect(
                try Storage.directoryStatus("\(root)/data", of: owner, in: LocalFileSystem())
                    == .inUse)
            storage.checkAndRestoreFiles()
        }
        let storage = try openStorage("\(root)/data")
        #expect(SavedState(storage) == Self.after)
        #expect(storage.clusterMemory == memory)
    }

    @Test("saves fail while the data directory is moved away, and succeed once it is moved back")
    func movedDirectory() throws {
        var storage = try openStorage("\(root)/data")
        try FileManager.default.moveItem(atPath: "\(root)/data", toPath: "\(root)/other")
        #expect(throws: StorageError.moved(directory: "\(root)/data")) {
            try storage.save(script[1])
        }
        try FileManager.default.moveItem(atPath: "\(root)/other", toPath: "\(root)/data")
        try storage.save(script[1])
    }

    @Test(
        "a save fails instead of overwriting another peer's directory that has appeared at the same path"
    )
    func foreignDirectory() throws {
        var storage = try openStorage("\(root)/data")
        try FileManager.default.removeItem(atPath: root)
        let other = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        _ = try Storage.open("\(root)/data", of: other, in: LocalFileSystem()).state
        #expect(throws: StorageError.self) { try storage.save(script[1]) }
        #expect(throws: Never.self) {
            try Storage.directoryStatus("\(root)/data", of: other, in: LocalFileSystem())
        }
    }

    @Test("when disk space is low, the storage reports it and preallocates only 4 KiB for the log")
    func room() throws {
        let disk = SimulatedDisk()
        var storage = try running(on: disk)
        disk.freeBytes = 1 << 20
        let plenty = storage.lowDiskSpace
        #expect(plenty == nil)
        disk.freeBytes = 100_000
        try storage.save(save(entries: [7], from: 12, bytes: 60_000))
        let lowDiskSpace = storage.lowDiskSpace
        #expect(lowDiskSpace?.free == 100_000)
        #expect(disk.image.contents(of: "\(path)/log")?.count == (lowDiskSpace?.log ?? 0) + 4_096)
    }
}
