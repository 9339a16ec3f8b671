import RaftPOSIX
import Raft

struct StateFile<Handle: File> {
    let handle: Handle
    let image: StateImage

    /// The last revision that was written.
    private(set) var newest: StateRevision

    var watch = CutWatch()

    /// Writes a revision over the older of the two, and returns when it is on the disk.
    ///
    /// The revision keeps the span of the promises, unless there is a new one. It takes `newDisk`
    /// only if it has no disk id yet.
    mutating func write(
        _ state: DurableState, isDrained: Bool, promiseSpan: Duration? = nil,
        isPaused: Bool? = nil, newDisk: UInt64? = nil, log: LogExtent
    ) throws(SystemError) {
        let next = StateRevision(
            sequence: newest.sequence + 1, state: state, isDrained: isDrained,
            isPaused: isPaused ?? newest.isPaused, promiseSpan: promiseSpan ?? newest.promiseSpan,
            logEnd: log.end, logSize: log.size, disk: newest.disk ?? newDisk)
        let slot = image.slot(with: next)
        let offset = StateImage.offset(of: next)
        if offset + slot.count < StateImage.size {
            try handle.write(slot, at: offset)
        } else {
            try watch.around(handle, of: StateImage.size) { [handle] () throws(SystemError) in
                try handle.write(slot, at: offset)
            }
        }
        try handle.flush()
        newest = next
    }
}

/// A revision of the file `state`: the term, the vote and the voting rights, saved as a whole.
struct StateRevision: Hashable {
    static let size = 184

    /// The size of the part that earlier programs read and write; they fill the rest with zeros.
    private static let originalSize = 160

    /// How many revisions were written before this one.
    var sequence: UInt64

    let state: DurableState
    var isDrained = false
    var isPaused = false

    /// For how long the peer's acknowledgements bind it; `nil` if that is unknown.
    ///
    /// An older program writes zeros in its place at each start, so it leaves no wrong span behind.
    var promiseSpan: Duration?

    /// How many bytes of the log were flushed before; a shorter log has lost acknowledged entries.
    let logEnd: Int

    /// The size of the log with its spare room, as it was flushed; zero from an earlier program.
    var logSize = 0

    /// The random id of this directory; an older program erases it, and then it is drawn anew.
    var disk: UInt64?

    var log: LogExtent { LogExtent(end: logEnd, size: max(logEnd, logSize)) }

    func encoded(for owner: Owner) -> [UInt8] {
        var bytes = FileHeader(kind: .state, owner: owner).encoded
        bytes.append(number: sequence)
        bytes.append(number: state.term.number)
        bytes.append(number: state.vote?.number ?? 0)
        bytes.append(number: state.votingRights?.floor.number ?? 0)
        bytes.append(number: state.votingRights?.log.term.number ?? 0)
        bytes.append(number: state.votingRights?.log.index.number ?? 0)
        bytes.append(number: UInt64(logEnd))
        bytes.append(
            number: UInt16(state.vote == nil ? 0 : 1) | (state.votingRights == nil ? 0 : 2)
                | (isDrained ? 4 : 0) | (isPaused ? 8 : 0))
        bytes.append(number: UInt16(clamping: promiseSpan?.milliseconds ?? 0))
        bytes.appendChecksum()
        for number in [UInt64(logSize), disk ?? 0] {
            var addition: [UInt8] = []
            addition.append(number: number)
            addition.appendChecksum()
            bytes += addition
        }
        return bytes
    }
}

extension StateRevision {
    /// Reads a copy; `nil` if it is damaged, or has a number that no peer can have written.
    init?(copy: ArraySlice<UInt8>) {
        let additions = [0, 12].map { copy.dropFirst(Self.originalSize + $0).prefix(12) }
        guard copy.count == Self.size, copy.prefix(Self.originalSize).hasValidChecksum,
            additions.allSatisfy({ $0.hasValidChecksum || $0.allSatisfy { $0 == 0 } })
        else { return nil }
        logSize = Int(clamping: additions[0].number(at: 0) as UInt64)
        let disk: UInt64 = additions[1].number(at: 0)
        self.disk = disk == 0 ? nil : disk
        sequence = copy.number(at: 96)
        let numbers: [UInt64] = [104, 112, 120, 128, 136].map(copy.number) + [disk]
        let positions: [UInt64] = [sequence, copy.number(at: 144), UInt64(logSize)]
        guard numbers.allSatisfy({ $0 <= FormatLimits.number }),
            positions.allSatisfy({ $0 <= FormatLimits.position })
        else { return nil }
        let flags: UInt16 = copy.number(at: 152)
        let position = LogPosition(
            term: Term(copy.number(at: 128)), index: LogIndex(copy.number(at: 136)))
        state = DurableState(
            term: Term(copy.number(at: 104)),
            vote: flags & 1 == 0 ? nil : NodeID(copy.number(at: 112)),
            votingRights: flags & 2 == 0
                ? nil : VotingRights(floor: Term(copy.number(at: 120)), log: position))
        isDrained = flags & 4 != 0
        isPaused = flags & 8 != 0
        let span: UInt16 = copy.number(at: 154)
        promiseSpan = span == 0 ? nil : .milliseconds(span)
        logEnd = Int(clamping: copy.number(at: 144) as UInt64)
    }
}

/// The file `state` as bytes: two slots that are written in turn, each with two copies of its
/// revision.
///
/// Because of the two slots, one of them is always whole. The two copies tell damage from an
/// interrupted write. A sector is written as a whole or not at all, so an interrupted write leaves
/// each copy either new or old, and never unreadable. A slot without a readable copy was damaged
/// later, and may have held the newest vote. Nobody can tell then what the peer promised.
struct StateImage {
    /// The size of a slot in bytes: a page of its own, so that writing one never touches the other.
    static let slotSize = 4096

    /// The distance between the two copies in a slot, in bytes: each has its own sectors.
    static let copySpacing = 2048

    /// The size of the file in bytes, from its creation on: a full disk cannot prevent a vote.
    static let size = 2 * slotSize

    let owner: Owner

    /// The state of a peer that has never run, in both slots.
    var blank: [UInt8] {
        [0, 1].flatMap { sequence in
            slot(with: StateRevision(sequence: sequence, state: .empty, logEnd: FileHeader.size))
        }
    }

    /// A whole file with this revision, and with the same contents as the revision before it.
    func file(with revision: StateRevision) -> [UInt8] {
        var earlier = revision
        earlier.sequence -= 1
        return [earlier, revision].sorted { Self.offset(of: $0) < Self.offset(of: $1) }.flatMap(
            slot)
    }

    func slot(with revision: StateRevision) -> [UInt8] {
        var copy = revision.encoded(for: owner)
        copy.pad(to: Self.copySpacing)
        return copy + copy
    }

    static func offset(of revision: StateRevision) -> Int { Int(revision.sequence % 2) * slotSize }

    /// The newest revision, and the offsets of the copies that cannot be read.
    ///
    /// - Throws: ``StorageError`` if a slot has no readable copy, or if it is not this owner's.
    func recover(
        _ bytes: [UInt8], of file: String
    ) throws(StorageError) -> (newest: StateRevision, unreadable: [Int]) {
        guard bytes.count == Self.size else {
            throw .damaged(file: file, offset: 0, .size(bytes.count))
        }
        var slots: [StateRevision] = []
        var unreadable: [Int] = []
        for start in [0, Self.slotSize] {
            var copies: [StateRevision] = []
            for offset in [start, start + Self.copySpacing] {
                if let copy = try readCopy(at: offset, of: bytes, file) {
                    copies.append(copy)
                } else {
                    unreadable.append(offset)
                }
            }
            guard let newest = copies.max(by: { $0.sequence < $1.sequence }) else {
                throw .damaged(file: file, offset: start, .revision)
            }
            slots.append(newest)
        }
        return (slots[0].sequence > slots[1].sequence ? slots[0] : slots[1], unreadable)
    }

    /// Whether any readable copy shows that the peer has promised something.
    func holdsPromises(_ bytes: [UInt8], of file: String) throws(StorageError) -> Bool {
        for offset in stride(from: 0, to: bytes.count, by: Self.copySpacing) {
            let revision = try readCopy(at: offset, of: bytes, file)
            if let revision, revision.state != .empty { return true }
        }
        return false
    }

    private func readCopy(
        at offset: Int, of bytes: [UInt8], _ file: String
    ) throws(StorageError) -> StateRevision? {
        let copy = bytes[offset...].prefix(StateRevision.size)
        guard try FileHeader(kind: .state, owner: owner).isWhole(in: copy, of: file),
            let revision = StateRevision(copy: copy),
            Self.offset(of: revision) == offset / Self.slotSize * Self.slotSize
        else { return nil }
        return revision
    }
}
