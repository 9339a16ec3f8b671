import RaftPOSIX
import Raft

/// The file `peers`, which holds what a peer remembers about the other peers (`ClusterMemory`).
///
/// The file helps to detect an outdated cluster file or a disk that was rolled back. No vote or
/// acknowledged entry depends on it, so it may be missing or damaged. It is created by the first
/// write.
struct PeersFile<Folder: Directory> {
    private let directory: Folder
    private let format: PeersFileFormat
    private var handle: Folder.OpenFile?

    /// The revision of the file that was written last.
    private(set) var newest: PeersFileFormat.Revision

    /// Opens the file `peers` in this directory, and treats a missing or unreadable file as empty.
    init(in directory: Folder, of owner: DataDirectoryOwner) {
        self.directory = directory
        format = PeersFileFormat(owner: owner)
        handle = (try? directory.open(FileName.peers.rawValue)) ?? nil
        let bytes = (try? handle?.read(atMost: 2 * PeersFileFormat.slotSize)) ?? []
        newest = format.newestRevision(in: bytes) ?? .init(sequence: 0, memory: ClusterMemory())
    }

    /// Writes a new revision over the older of the two revisions in the file.
    ///
    /// The file is flushed only if `flushing` is true or the set of members has changed. Without a
    /// flush, the new revision can be lost if the machine loses power shortly afterwards.
    mutating func write(_ memory: ClusterMemory, flushing: Bool = false) throws(SystemError) {
        let isNew = handle == nil
        if isNew { handle = try directory.create(FileName.peers.rawValue) }
        guard let file = handle else { return }
        let next = PeersFileFormat.Revision(sequence: newest.sequence + 1, memory: memory)
        try file.write(format.encodeSlot(with: next), at: PeersFileFormat.offset(of: next))
        if flushing || memory.members != newest.memory.members { try file.flush() }
        if isNew { try directory.flush() }
        newest = next
    }
}

/// Encodes and decodes the file `peers`, which has two slots that are written alternately.
///
/// Each slot holds a complete `ClusterMemory`.
struct PeersFileFormat {
    /// The size of a slot in bytes.
    ///
    /// Each slot has its own page, so that writing one slot never touches the other.
    static let slotSize = 4096

    /// The size in bytes of the fields that precede the variable-length lists in a slot.
    private static let fixedFieldsSize = FileHeader.size + 40

    let owner: DataDirectoryOwner

    /// One version of the contents of the file `peers`.
    ///
    /// A higher sequence number means a newer version.
    struct Revision: Hashable {
        let sequence: UInt64
        let memory: ClusterMemory
    }

    static func offset(of revision: Revision) -> Int { Int(revision.sequence % 2) * slotSize }

    func encodeSlot(with revision: Revision) -> [UInt8] {
        let memory = revision.memory
        var bytes = FileHeader(kind: .peers, owner: owner).encoded
        bytes.append(number: revision.sequence)
        bytes.append(number: memory.leadership?.term.number ?? 0)
        bytes.append(number: memory.leadership?.leader.number ?? 0)
        bytes.append(number: memory.leadership?.sequence ?? 0)
        bytes.append(number: UInt32(memory.members.count))
        bytes.append(number: UInt32(memory.lastReplies.count))
        for id in memory.members { bytes.append(number: id.number) }
        for answer in memory.lastReplies {
            bytes.append(number: answer.peer.number)
            bytes.append(number: answer.term.number)
        }
        bytes.appendChecksum()
        precondition(bytes.count <= Self.slotSize, "all peers fit in one slot")
        return bytes
    }

    /// Returns the newest readable revision in the file, or `nil` if neither slot is readable.
    func newestRevision(in bytes: [UInt8]) -> Revision? {
        let slots = [bytes.prefix(Self.slotSize), bytes.dropFirst(Self.slotSize)]
        return slots.compactMap(revision).max { $0.sequence < $1.sequence }
    }

    private func revision(in slot: ArraySlice<UInt8>) -> Revision? {
        guard slot.count >= Self.fixedFieldsSize,
            slot.starts(with: FileHeader(kind: .peers, owner: owner).encoded)
        else { return nil }
        let members = Int(slot.number(at: 128) as UInt32)
        let answers = Int(slot.number(at: 132) as UInt32)
        let end = Self.fixedFieldsSize + 8 * members + 16 * answers
        guard end + 4 <= slot.count, slot.prefix(end + 4).hasValidChecksum,
            slot.number(at: 96) <= FormatLimits.maximumPosition,
            ([104, 112, 120] + stride(from: Self.fixedFieldsSize, to: end, by: 8))
                .allSatisfy({ slot.number(at: $0) <= FormatLimits.maximumNumber })
        else { return nil }
        func peerID(at offset: Int) -> NodeID { NodeID(slot.number(at: offset)) }
        let answersStart = Self.fixedFieldsSize + 8 * members
        let memory = ClusterMemory(
            members: (0..<members).map { peerID(at: Self.fixedFieldsSize + 8 * $0) },
            lastReplies: (0..<answers).map { index in
                let offset = answersStart + 16 * index
                return .init(peerID(at: offset), in: Term(slot.number(at: offset + 8)))
            }, leadership: decodeObservedLeadership(in: slot))
        return Revision(sequence: slot.number(at: 96), memory: memory)
    }

    private func decodeObservedLeadership(in slot: ArraySlice<UInt8>) -> ClusterMemory
        .ObservedLeadership?
    {
        let term = Term(slot.number(at: 104))
        guard term > .zero else { return nil }
        return .init(of: NodeID(slot.number(at: 112)), in: term, sequence: slot.number(at: 120))
    }
}
