import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("A log that a later history replaces")
struct ReplacedLogTests {
    private let image: DiskImage
    private let old: Memory

    /// What the leader of the later history sends.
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

    /// What a peer reads if the copy takes the place of its log, as in the manual.
    private func rescue(_ name: String, from image: DiskImage) throws -> Memory {
        var image = image
        image.replace("\(path)/log", with: try #require(image.contents(of: "\(path)/\(name)")))
        return try SimulatedDisk(image).readBack()
    }

    @Test("after a power cut at any call, the new record is never there without one whole copy")
    func powerCut() throws {
        func incarnation(_ disk: SimulatedDisk) throws {
            var storage = try open(disk)
            if storage.membershipRecord == nil {
                try storage.save(record: [2], settingLogAside: true)
            }
            try storage.save(replacement)
        }
        var generator = SplitMix64(seed: 4)
        var whole = SimulatedDisk(image)
        try incarnation(whole)
        var records: Set<[UInt8]?> = []
        for call in whole.calls.indices {
            for fault in [SimulatedDisk.Fault.stop, .stopHalfway, .fail(.noSpace)] {
                let disk = SimulatedDisk(image, (call, fault), generator: generator.next())
                try? incarnation(disk)
                // The first image is that of a kill, after which the power fails later.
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

    @Test("a copy that fails leaves the old record and no file, and the next attempt succeeds")
    func fullDisk() throws {
        let whole = SimulatedDisk(image)
        _ = try open(whole).copyLog()
        let call = try #require(whole.calls.firstIndex(of: "write log.replaced.new"))
        let disk = SimulatedDisk(image, (call, .fail(.noSpace)))
        var storage = try open(disk)
        #expect(throws: StorageError.self) { try storage.save(record: [2], settingLogAside: true) }
        #expect(storage.membershipRecord == nil)
        #expect(copies(in: disk.image) == [])
        #expect(try storage.save(record: [2], settingLogAside: true) == "\(path)/log.replaced")
    }

    @Test("another log gets another name, and the same log gets no second copy")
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
        #expect(try rescue("log.replaced.2", from: disk.image) == Memory(storage))
    }

    @Test("an empty log is not copied, nor is any log with an ordinary record")
    func noCopy() throws {
        for (disk, isAsked) in [(SimulatedDisk(), true), (SimulatedDisk(image), false)] {
            var storage = try open(disk)
            #expect(try storage.save(record: [2], settingLogAside: isAsked) == nil)
            #expect(storage.membershipRecord == [2])
            #expect(copies(in: disk.image) == [])
        }
    }
}
