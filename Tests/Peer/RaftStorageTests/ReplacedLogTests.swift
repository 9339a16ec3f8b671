import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("A log that is replaced by the log of a recovered cluster")
struct ReplacedLogTests {
    private let image: DiskImage
    private let old: SavedState

    /// The snapshot that the leader of the recovered cluster sends.
    private let replacement = save(snapshot(term: 7, index: 900, bytes: 9), entries: [], from: 901)

    init() throws {
        let disk = SimulatedDisk()
        old = disk.run(script).promised
        image = disk.image
    }

    private func open(_ disk: SimulatedDisk) throws -> DataDirectory<SimulatedFiles> {
        try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
    }

    private func copies(in image: DiskImage) -> [String] {
        let names = image.find(path).flatMap { image.directories[$0]?.visible.keys.sorted() }
        return (names ?? []).filter { $0.hasPrefix("log.replaced") }
    }

    /// Returns the state that a peer recovers if an operator puts the named copy in place of its
    /// log, as the manual describes.
    private func rescue(_ name: String, from image: DiskImage) throws -> SavedState {
        var image = image
        image.replace("\(path)/log", with: try #require(image.contents(of: "\(path)/\(name)")))
        return try SimulatedDisk(image).readBack()
    }

    @Test(
        "replacing a log leaves exactly one complete backup of the old log, even if a power cut interrupts it"
    )
    func powerCut() throws {
        func incarnation(_ disk: SimulatedDisk) throws {
            var storage = try open(disk)
            if storage.membershipRecord == nil {
                try storage.saveMembershipRecord([2], settingLogAside: true)
            }
            try storage.save(replacement)
        }
        var generator = SplitMix64(seed: 4)
        var whole = SimulatedDisk(image)
        try incarnation(whole)
        var records: Set<[UInt8]?> = []
        for call in whole.calls.indices {
            for fault in [SimulatedDisk.Fault.stop, .stopHalfway, .fail(.noSpace)] {
                let disk = SimulatedDisk(image, (call, fault), seed: generator.next())
                try? incarnation(disk)
                // The first image is what a killed process leaves behind. The power then fails
                // later.
                for cut in [disk.image] + powerCuts(of: disk.image, limit: 4, &generator) {
                    records.insert(try open(SimulatedDisk(cut)).membershipRecord)
                    whole = SimulatedDisk(cut)
                    try incarnation(whole)
                    var nothing = Choices(0)
                    let last = whole.image.afterPowerLoss(&nothing)
                    #expect(copies(in: last) == ["log.replaced"], "\(fault) at call \(call)")
                    #expect(try rescue("log.replaced", from: last) == old)
                }
            }
        }
        #expect(records == [nil, [2]])
    }

    @Test(
        "if backing up the log fails, the new membership record is not saved and no partial backup remains"
    )
    func fullDisk() throws {
        let whole = SimulatedDisk(image)
        _ = try open(whole).copyLog()
        let call = try #require(whole.calls.firstIndex(of: "write log.replaced.new"))
        let disk = SimulatedDisk(image, (call, .fail(.noSpace)))
        var storage = try open(disk)
        #expect(throws: StorageError.self) {
            try storage.saveMembershipRecord([2], settingLogAside: true)
        }
        #expect(storage.membershipRecord == nil)
        #expect(copies(in: disk.image) == [])
        #expect(
            try storage.saveMembershipRecord([2], settingLogAside: true) == "\(path)/log.replaced")
    }

    @Test(
        "each different log is backed up under a new name, and the same log is not backed up twice")
    func names() throws {
        let disk = SimulatedDisk(image)
        var storage = try open(disk)
        var paths = [try storage.copyLog(), try storage.copyLog()]
        try storage.save(replacement)
        paths += [try storage.copyLog(), try storage.copyLog()]
        let first = "\(path)/log.replaced"
        let second = "\(path)/log.replaced.2"
        #expect(paths == [first, first, second, second])
        #expect(try rescue("log.replaced", from: disk.image) == old)
        #expect(try rescue("log.replaced.2", from: disk.image) == SavedState(storage))
    }

    @Test(
        "saving a membership record makes no log backup if the log is empty or no backup is requested"
    )
    func noCopy() throws {
        for (disk, isAsked) in [(SimulatedDisk(), true), (SimulatedDisk(image), false)] {
            var storage = try open(disk)
            #expect(try storage.saveMembershipRecord([2], settingLogAside: isAsked) == nil)
            #expect(storage.membershipRecord == [2])
            #expect(copies(in: disk.image) == [])
        }
    }
}
