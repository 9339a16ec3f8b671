import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("Damage to the state file")
struct DamageTests {
    /// The disk image after the whole script has been saved.
    private static let disk: DiskImage = {
        let disk = SimulatedDisk()
        _ = disk.run(script)
        return disk.image
    }()

    private static let stateBytes = disk.contents(of: "\(path)/state") ?? []
    private static let state = StateFileFormat(owner: owner)

    @Test("the newest state is recovered whichever single bit of the state file is flipped")
    func flippedState() throws {
        let newest = try Self.state.recoverNewestRevision(Self.stateBytes, of: "state").newest
        #expect(newest.state.term == Term(7))
        let copies = [0, 2048, 4096, 6144]
        for offset in copies.flatMap({ $0..<($0 + StateRevision.size) }) {
            for bit in 0..<8 {
                var bytes = Self.stateBytes
                bytes[offset] ^= 1 << bit
                let read = try Self.state.recoverNewestRevision(bytes, of: "state")
                #expect(read.newest == newest)
                #expect(read.unreadable == [offset / 2048 * 2048])
            }
        }
    }

    @Test("damage to the padding between the copies in the state file is ignored")
    func flippedPadding() throws {
        var bytes = Self.stateBytes
        let newest = try Self.state.recoverNewestRevision(bytes, of: "state").newest
        for offset in bytes.indices where offset % 2048 >= StateRevision.size {
            bytes[offset] ^= 0xFF
        }
        let read = try Self.state.recoverNewestRevision(bytes, of: "state")
        #expect(read.newest == newest)
        #expect(read.unreadable == [])
    }

    @Test(
        "a state file is refused if both copies of a record are damaged, because the newest vote may be lost"
    )
    func lostSlot() {
        for slot in [0, 4096] {
            for bits in [0..<1, 4..<8] {
                var bytes = Self.stateBytes
                for copy in [slot, slot + 2048] { bytes[copy + 104] ^= UInt8(bits.upperBound) }
                #expect(throws: StorageError.damaged(file: "state", offset: slot, .revision)) {
                    try Self.state.recoverNewestRevision(bytes, of: "state")
                }
            }
        }
    }

    @Test("a state file of the wrong size is refused")
    func prefixesOfState() {
        for size in 0..<StateFileFormat.size {
            #expect(throws: StorageError.damaged(file: "state", offset: 0, .size(size))) {
                try Self.state.recoverNewestRevision(
                    Array(Self.stateBytes.prefix(size)), of: "state")
            }
        }
        #expect(throws: StorageError.damaged(file: "state", offset: 0, .size(8193))) {
            try Self.state.recoverNewestRevision(Self.stateBytes + [0], of: "state")
        }
    }

    @Test(
        "a sequence number of UInt64.max in the state file counts as damage, even with a valid checksum"
    )
    func lastNumber() {
        let record = StateRevision(sequence: .max, state: .empty, logEnd: FileHeader.size)
        let slots =
            Self.state.initialContents.prefix(StateFileFormat.slotSize)
            + Self.state.encodeSlot(with: record)
        #expect(throws: StorageError.damaged(file: "state", offset: 4096, .revision)) {
            try Self.state.recoverNewestRevision(Array(slots), of: "state")
        }
    }

    @Test("reading a randomly corrupted state file never traps", arguments: UInt64(0)..<20)
    func anyBytes(seed: UInt64) {
        var generator = SplitMix64(seed: seed)
        for _ in 0..<20 {
            var state = Self.stateBytes
            for _ in 0..<Int.random(in: 1...200, using: &generator) {
                state[Int.random(in: state.indices, using: &generator)] = generator.next()
            }
            _ = try? Self.state.recoverNewestRevision(state, of: "state")
        }
    }
}
