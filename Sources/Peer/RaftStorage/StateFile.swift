import RaftPOSIX
import Raft

/// The open file `state`, which holds the term and the vote, together with an in-memory copy of its
/// newest revision.
///
/// `StateFileFormat` explains how the file survives crashes and damage.
struct StateFile<Handle: File> {
    let handle: Handle
    let format: StateFileFormat

    /// The revision of the file that was written last.
    private(set) var newest: StateRevision

    var truncationDetector = TruncationDetector()

    /// Writes a new revision over the older of the two revisions in the file, and waits until it is
    /// on the disk.
    ///
    /// An argument that is `nil` keeps its previous value. `newDisk` becomes the disk id only if
    /// the file does not have an id yet.
    mutating func writeRevision(
        _ state: DurableState, isDrained: Bool, promiseDuration: Duration? = nil,
        isPaused: Bool? = nil, isStoppedByOperator: Bool? = nil, newDisk: UInt64? = nil,
        log: LogByteLengths
    ) throws(SystemError) {
        let next = StateRevision(
            sequence: newest.sequence + 1, state: state, isDrained: isDrained,
            isPaused: isPaused ?? newest.isPaused,
            isStoppedByOperator: isStoppedByOperator ?? newest.isStoppedByOperator,
            promiseDuration: promiseDuration ?? newest.promiseDuration,
            logEnd: log.end, logSize: log.size, diskID: newest.diskID ?? newDisk)
        let slot = format.encodeSlot(with: next)
        let offset = StateFileFormat.offset(of: next)
        if offset + slot.count < StateFileFormat.size {
            try handle.write(slot, at: offset)
        } else {
            try truncationDetector.writeCheckingForTruncation(
                to: handle, expectedSize: StateFileFormat.size
            ) {
                [handle] () throws(SystemError) in
                try handle.write(slot, at: offset)
            }
        }
        try handle.flush()
        newest = next
    }
}

/// One version of the contents of the file `state`, which is always saved as a whole.
///
/// It holds the term, the vote and whether the peer may vote. It also holds the disk id, the length
/// of the log, and settings such as whether the peer is drained.
struct StateRevision: Hashable {
    static let size = 184

    /// The size in bytes of the fields that every saved revision has.
    ///
    /// In a file from before 0.2.0, the rest of the revision is zeros.
    private static let originalSize = 160

    /// The number of revisions that were written before this one.
    var sequence: UInt64

    let state: DurableState
    var isDrained = false
    var isPaused = false
    var isStoppedByOperator = false

    /// How long the peer refuses to help elect another leader after it acknowledges the current
    /// one.
    ///
    /// The value is `nil` if the duration is unknown.
    var promiseDuration: Duration?

    /// The number of log bytes that had been flushed when this revision was written.
    ///
    /// A shorter log has lost entries that the peer acknowledged.
    let logEnd: Int

    /// The flushed size of the log in bytes, including its preallocated zeros and all earlier log
    /// files.
    ///
    /// The value is zero if the saved revision has none.
    var logSize = 0

    /// The random id of this data directory.
    ///
    /// The value is `nil` if no id is saved. One is then drawn at the next start.
    var diskID: UInt64?

    var log: LogByteLengths { LogByteLengths(end: logEnd, size: max(logEnd, logSize)) }

    func encoded(for owner: DataDirectoryOwner) -> [UInt8] {
        var bytes = FileHeader(kind: .state, owner: owner).encoded
        bytes.append(number: sequence)
        bytes.append(number: state.term.number)
        bytes.append(number: state.vote?.number ?? 0)
        bytes.append(number: state.votingRights?.floor.number ?? 0)
        bytes.append(number: state.votingRights?.log.term.number ?? 0)
        bytes.append(number: state.votingRights?.log.index.number ?? 0)
        bytes.append(number: UInt64(logEnd))
        var flags: UInt16 = 0
        if state.vote != nil { flags |= 1 }
        if state.votingRights != nil { flags |= 2 }
        if isDrained { flags |= 4 }
        if isPaused { flags |= 8 }
        if isStoppedByOperator { flags |= 16 }
        bytes.append(number: flags)
        bytes.append(number: UInt16(clamping: promiseDuration?.milliseconds ?? 0))
        bytes.appendChecksum()
        // Each of these two fields has its own checksum, because a saved file may have zeros there.
        for number in [UInt64(logSize), diskID ?? 0] {
            var addition: [UInt8] = []
            addition.append(number: number)
            addition.appendChecksum()
            bytes += addition
        }
        return bytes
    }
}

extension StateRevision {
    /// Decodes one copy of a revision, and fails if the copy is damaged or contains a number that
    /// no peer can have written.
    init?(copy: ArraySlice<UInt8>) {
        let additions = [0, 12].map { copy.dropFirst(Self.originalSize + $0).prefix(12) }
        guard copy.count == Self.size, copy.prefix(Self.originalSize).hasValidChecksum,
            additions.allSatisfy({ $0.hasValidChecksum || $0.allSatisfy { $0 == 0 } })
        else { return nil }
        logSize = Int(clamping: additions[0].number(at: 0) as UInt64)
        let disk: UInt64 = additions[1].number(at: 0)
        self.diskID = disk == 0 ? nil : disk
        sequence = copy.number(at: 96)
        let numbers: [UInt64] = [104, 112, 120, 128, 136].map(copy.number) + [disk]
        let positions: [UInt64] = [sequence, copy.number(at: 144), UInt64(logSize)]
        guard numbers.allSatisfy({ $0 <= FormatLimits.maximumNumber }),
            positions.allSatisfy({ $0 <= FormatLimits.maximumPosition })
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
        isStoppedByOperator = flags & 16 != 0
        let promiseMilliseconds: UInt16 = copy.number(at: 154)
        promiseDuration = promiseMilliseconds == 0 ? nil : .milliseconds(promiseMilliseconds)
        logEnd = Int(clamping: copy.number(at: 144) as UInt64)
    }
}

/// Encodes and decodes the file `state`, which has two slots that are written alternately, each
/// with two copies of its revision.
///
/// Because there are two slots, a write never touches the newest complete revision. The two copies
/// within a slot distinguish damage from an interrupted write. A disk writes a sector completely or
/// not at all, so an interrupted write leaves each copy either old or new, but never unreadable. An
/// unreadable copy must therefore have been damaged later.
///
/// Suppose that peer 2 has revision 6 in slot 0, and revision 7 in slot 1 with term 5 and no vote.
/// To vote for peer 1, it writes revision 8 to both copies in slot 0.
///
/// - If the power fails during the write, slot 0 may hold one copy of revision 8 and one of
///   revision 6. The next start uses the newest readable revision. Whether that is 7 or 8 does not
///   matter, because the vote has not been sent.
/// - If the write finishes, the vote is sent, and a bit flips later in one copy, the next start
///   finds the vote in the other copy.
/// - If both copies in slot 0 are unreadable, the peer refuses to start, because it cannot know
///   what it has promised. If it assumed an interrupted write and fell back to revision 7, it could
///   also vote for peer 3, and term 5 could have two leaders.
struct StateFileFormat {
    /// The size of a slot in bytes.
    ///
    /// Each slot has its own page, so that writing one slot never touches the other.
    static let slotSize = 4096

    /// The distance in bytes between the two copies in a slot, which keeps them in different
    /// sectors.
    static let copySpacing = 2048

    /// The size of the file in bytes.
    ///
    /// The file has its full size from the moment it is created, so that a full disk cannot prevent
    /// a vote from being saved.
    static let size = 2 * slotSize

    let owner: DataDirectoryOwner

    /// The contents of the file `state` for a peer that has never run, with an empty state in both
    /// slots.
    var initialContents: [UInt8] {
        [0, 1].flatMap { sequence in
            encodeSlot(
                with: StateRevision(sequence: sequence, state: .empty, logEnd: FileHeader.size))
        }
    }

    /// Encodes a complete file whose newest revision is `revision`.
    ///
    /// The other slot gets the same contents under the previous sequence number.
    func encodeFile(with revision: StateRevision) -> [UInt8] {
        var earlier = revision
        earlier.sequence -= 1
        return [earlier, revision].sorted { Self.offset(of: $0) < Self.offset(of: $1) }.flatMap(
            encodeSlot)
    }

    func encodeSlot(with revision: StateRevision) -> [UInt8] {
        var copy = revision.encoded(for: owner)
        copy.pad(to: Self.copySpacing)
        return copy + copy
    }

    static func offset(of revision: StateRevision) -> Int { Int(revision.sequence % 2) * slotSize }

    /// Decodes the file, and returns its newest revision and the offsets of any damaged copies.
    ///
    /// - Throws: ``StorageError`` if the file has the wrong size or belongs to another peer, or if
    ///   a slot has no readable copy.
    func recoverNewestRevision(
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
                if let copy = try decodeRevisionCopy(at: offset, of: bytes, file) {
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

    /// Returns whether the file shows that the peer has run before.
    ///
    /// That is the case if any readable revision has a term, a vote or voting rights.
    func hasNonEmptyState(_ bytes: [UInt8], of file: String) throws(StorageError) -> Bool {
        for offset in stride(from: 0, to: bytes.count, by: Self.copySpacing) {
            let revision = try decodeRevisionCopy(at: offset, of: bytes, file)
            if let revision, revision.state != .empty { return true }
        }
        return false
    }

    private func decodeRevisionCopy(
        at offset: Int, of bytes: [UInt8], _ file: String
    ) throws(StorageError) -> StateRevision? {
        let copy = bytes[offset...].prefix(StateRevision.size)
        guard try FileHeader(kind: .state, owner: owner).matches(copy, of: file),
            let revision = StateRevision(copy: copy),
            Self.offset(of: revision) == offset / Self.slotSize * Self.slotSize
        else { return nil }
        return revision
    }
}
