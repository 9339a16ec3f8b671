import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("The peers file")
struct PeersFileTests {
    private let memory = ClusterMemory(
        members: [1, 2, 3].map { NodeID($0) },
        lastReplies: [.init(NodeID(2), in: Term(7)), .init(NodeID(3), in: Term(6))],
        leadership: .init(of: NodeID(2), in: Term(7), sequence: 1 << 52))

    private func open(_ disk: SimulatedDisk) throws(StorageError) -> DataDirectory<SimulatedFiles> {
        try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
    }

    @Test(
        "the saved information about other peers is read back, and is empty if the peers file is missing"
    )
    func readBack() throws {
        let disk = SimulatedDisk()
        var storage = try open(disk)
        #expect(storage.clusterMemory == ClusterMemory())
        try storage.save(memory)
        let later = SimulatedDisk(disk.image)
        #expect(try open(later).clusterMemory == memory)
    }

    @Test(
        "a changed member list is flushed to disk, but a change in another peer's last seen term is not"
    )
    func powerCut() throws {
        let disk = SimulatedDisk()
        var storage = try open(disk)
        try storage.save(memory)
        let flushes = disk.calls.count { $0.hasPrefix("flush") }
        var other = memory
        _ = other.recordReply(from: NodeID(3), in: Term(9))
        try storage.save(other)
        #expect(disk.calls.count { $0.hasPrefix("flush") } == flushes)
        var nothing = Choices(0)
        let later = SimulatedDisk(disk.image.afterPowerLoss(&nothing))
        #expect(try open(later).clusterMemory == memory)
    }

    @Test(
        "a damaged slot in the peers file is skipped and never prevents a start", arguments: 0...2)
    func damaged(slots: Int) throws {
        let disk = SimulatedDisk()
        var storage = try open(disk)
        var other = memory
        _ = other.recordReply(from: NodeID(3), in: Term(9))
        try storage.save(memory)
        try storage.save(other)
        var image = disk.image
        var bytes = try #require(image.contents(of: "\(path)/peers"))
        // The second save went to the first slot.
        for slot in 0..<slots { bytes[slot * PeersFileFormat.slotSize + 150] ^= 1 }
        image.replace("\(path)/peers", with: bytes)
        let found = try open(SimulatedDisk(image)).clusterMemory
        #expect(found == [other, memory, ClusterMemory()][slots])
    }

    @Test("a failure to write the peers file on a full disk does not prevent saving a vote")
    func fullDisk() throws {
        let whole = SimulatedDisk()
        _ = try open(whole)
        let disk = SimulatedDisk(DiskImage(), (whole.calls.count, .fail(.noSpace)))
        var storage = try open(disk)
        #expect(throws: SystemError.self) { try storage.save(memory) }
        try storage.save(save(.unlimited, term: 1, vote: 0))
        try storage.save(memory)
        #expect(storage.clusterMemory == memory)
    }

    @Test("the data about 101 peers fits in one fixed-size slot of the `peers` file")
    func largest() {
        let ids = (0..<101).map { NodeID(Term.last.number - $0) }
        let memory = ClusterMemory(
            members: ids, lastReplies: ids.map { .init($0, in: .last) },
            leadership: .init(of: ids[0], in: .last, sequence: Term.last.number))
        let image = PeersFileFormat(
            owner: DataDirectoryOwner(cluster: String(repeating: "x", count: 64), id: ids[0]))
        let slot = image.encodeSlot(with: .init(sequence: 1, memory: memory))
        #expect(slot.count <= PeersFileFormat.slotSize)
        #expect(image.newestRevision(in: slot)?.memory == memory)
    }
}
