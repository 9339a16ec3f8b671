import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("A crash at any instant")
struct CrashTests {
    /// The system calls that the script makes when there is no fault.
    private static let calls: [String] = {
        let disk = SimulatedDisk()
        _ = disk.run(script)
        return disk.calls
    }()

    /// The indexes of the mutating calls; crashing at any other call adds no new case.
    private static func changes(among calls: [String]) -> [Int] {
        calls.indices.filter { call in
            !["read", "open", "flock"].contains { calls[call].hasPrefix($0) }
        }
    }

    /// Returns the faults that can end the process at the call with the given index.
    private static func faults(at call: Int) -> [SimulatedDisk.Fault] {
        [.stop, .stopHalfway, .fail(call % 2 == 0 ? .inputOutput : .noSpace)]
    }

    @Test("after a power cut, the recovered state is the last one saved or the one being saved")
    func powerCut() throws {
        var generator = SplitMix64(seed: 1)
        var cuts = 0
        for call in Self.changes(among: Self.calls) {
            for fault in Self.faults(at: call) {
                let disk = SimulatedDisk(DiskImage(), (call, fault), seed: generator.next())
                let outcome = disk.run(script)
                #expect(outcome.error?.exitStatus == .diskFailed)
                for image in powerCuts(of: disk.image, limit: 24, &generator) {
                    try expectLegal(outcome, on: image, "\(fault) at call \(call)")
                    cuts += 1
                }
            }
        }
        #expect(cuts > 1_000)
    }

    @Test(
        "a power cut while saving the membership record leaves the old or the new record, and keeps the disk id"
    )
    func members() throws {
        func incarnation(_ disk: SimulatedDisk, saving records: [[UInt8]]) throws -> (
            [UInt8]?, UInt64?
        ) {
            let files = SimulatedFiles(disk: disk)
            var storage = try DataDirectory.open(path, of: owner, in: files, newDisk: 8)
            for record in records { try storage.saveMembershipRecord(record) }
            return (storage.membershipRecord, storage.diskID)
        }
        var generator = SplitMix64(seed: 3)
        let earlier = SimulatedDisk()
        _ = earlier.run(script)
        let whole = SimulatedDisk(earlier.image)
        let records = [[1], [2, 2]] as [[UInt8]]
        _ = try incarnation(whole, saving: records)
        let memory = try SimulatedDisk(earlier.image).readBack()
        var found: Set<[UInt8]?> = []
        for call in Self.changes(among: whole.calls) {
            for fault in Self.faults(at: call) {
                let disk = SimulatedDisk(earlier.image, (call, fault), seed: generator.next())
                _ = try? incarnation(disk, saving: records)
                for image in powerCuts(of: disk.image, limit: 8, &generator) {
                    #expect(try SimulatedDisk(image).readBack() == memory)
                    let (record, id) = try incarnation(SimulatedDisk(image), saving: [])
                    #expect(id == 8)
                    found.insert(record)
                }
            }
        }
        #expect(found == [nil, [1], [2, 2]])
    }

    @Test("a log with preallocated space survives a power cut, even after a kill and a restart")
    func reservedRoom() throws {
        let changes = [save(entries: [1], from: 1), save(entries: [1], from: 2, bytes: 1 << 15)]
        func open(_ disk: SimulatedDisk) throws -> DataDirectory<SimulatedFiles> {
            disk.freeBytes = 1 << 17
            return try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
        }
        func incarnation(_ disk: SimulatedDisk) throws {
            var storage = try open(disk)
            for change in changes { try storage.save(change) }
        }
        func lastIndex(afterPowerCutOf disk: SimulatedDisk) throws -> UInt64 {
            var nothing = Choices(0)
            return try SimulatedDisk(disk.image.afterPowerLoss(&nothing)).readBack().log.last.index
                .number
        }
        let whole = SimulatedDisk()
        try incarnation(whole)
        #expect(try lastIndex(afterPowerCutOf: whole) == 2)
        let call = try #require(whole.calls.firstIndex(of: "reserve log"))
        let killed = SimulatedDisk(DiskImage(), (call + 1, .stop))
        try? incarnation(killed)
        let restarted = SimulatedDisk(killed.image)
        _ = try open(restarted)
        #expect(try lastIndex(afterPowerCutOf: restarted) == 1)
    }

    @Test(
        "no saved state is lost if the process crashes again at any point while recovering from a crash"
    )
    func crashWhileStarting() throws {
        var generator = SplitMix64(seed: 2)
        for call in Self.changes(among: Self.calls) {
            for fault in Self.faults(at: call) {
                let killed = SimulatedDisk(DiskImage(), (call, fault), seed: generator.next())
                let first = killed.run(script)
                try crashAgain(first, killed.image, &generator)
            }
        }
    }

    /// Restarts and saves again: once without a fault, then once with a fault at each call.
    private func crashAgain(
        _ first: Outcome, _ image: DiskImage, _ generator: inout SplitMix64
    ) throws {
        let memory = try SimulatedDisk(image).readBack()
        #expect(first.legal.contains(memory))
        let whole = SimulatedDisk(image)
        #expect(whole.run([memory.continuation], after: first).error == nil)
        for call in Self.changes(among: whole.calls) {
            let fault = Self.faults(at: call)[Int.random(in: 0..<3, using: &generator)]
            let disk = SimulatedDisk(image, (call, fault), seed: generator.next())
            let second = disk.run([memory.continuation], after: first)
            #expect(second.error?.exitStatus == .diskFailed)
            for image in powerCuts(of: disk.image, limit: 1, &generator) {
                try expectLegal(second, on: image, "\(fault) at call \(call) of the second start")
            }
        }
    }

    /// Reads the state back, and again after a second power cut that loses all unflushed data.
    private func expectLegal(
        _ outcome: Outcome, on image: DiskImage, _ comment: Comment
    ) throws {
        let disk = SimulatedDisk(image)
        let memory = try disk.readBack()
        #expect(outcome.legal.contains(memory), comment)
        var nothing = Choices(0)
        let later = SimulatedDisk(disk.image.afterPowerLoss(&nothing))
        #expect(try later.readBack() == memory, comment)
    }
}

/// The possible disk images after a power cut: all of them, or a sample of `limit`.
func powerCuts(of image: DiskImage, limit: Int, _ generator: inout SplitMix64) -> [DiskImage] {
    var choices = Choices(limit == 1 ? generator.next() : 0)
    var images = [image.afterPowerLoss(&choices)]
    let isAll = choices.total <= UInt64(limit)
    for number in 1..<(isAll ? max(choices.total, 1) : UInt64(limit)) {
        choices = Choices(isAll ? number : generator.next())
        images.append(image.afterPowerLoss(&choices))
    }
    return images
}
