internal import Raft
internal import RaftWire

// The findings about the peers' disks, the Raft log and the key-value store.
extension Finding.Code {
    /// A peer found its log damaged at startup.
    package static let logDamaged = Finding.Code(
        "logDamaged", .fault, label: .condition("log damaged"),
        detection: .peers { $0.diskFault == .damaged }
    ) {
        Sentence(
            "\($0.names) \($0.have) a damaged Raft log",
            remedy: """
                if the others cannot replace it, restart the peer with its data files moved elsewhere, \
                and run \(.raftctl("recover")) if there is no leader then
                """)
    }

    /// A peer's file system has become read-only.
    package static let diskReadOnly = Finding.Code(
        "diskReadOnly", .fault, label: .condition("disk read-only"),
        detection: .peers { $0.diskFault == .readOnly }
    ) {
        Sentence("\($0.names) \($0.have) a read-only disk", remedy: seeKernelLog)
    }

    /// A peer cannot write to its data directory.
    package static let diskUnwritable = Finding.Code(
        "diskUnwritable", .fault, label: .condition("cannot write"),
        detection: .peers { $0.diskFault == .unwritable }
    ) {
        Sentence("\($0.names) cannot write to the data directory", remedy: $0.seeLog)
    }

    /// A write to a peer's disk has been blocked for several seconds.
    package static let diskHung = Finding.Code(
        "diskHung", .fault, label: .condition("disk hung"), detection: .peers { $0.isDiskHung }
    ) {
        Sentence("a write to the disk of \($0.names) hangs", remedy: seeKernelLog)
    }

    /// A peer's disk has no room for new log entries.
    package static let diskFull = Finding.Code(
        "diskFull", .fault, label: .condition("disk full"), detection: .peers { $0.isDiskFull }
    ) {
        Sentence(
            "the disk\($0.isOnePeer ? "" : "s") of \($0.names) \($0.are) full",
            remedy: "make some room")
    }

    /// A peer's data files were recently deleted, and the peer has recreated them.
    package static let filesRewritten = Finding.Code(
        "filesRewritten", .fault, holdsRollout: false, label: .condition("files rewritten"),
        detection: .peers { $0.diskFault == .rewritten }
    ) {
        Sentence(
            "\($0.names) lost data files recently and wrote them again",
            remedy: "find out what removed them")
    }

    /// A follower is far behind the leader, and is receiving log entries or a snapshot.
    package static let catchingUp = Finding.Code(
        "catchingUp", .warning, causes: [.onSamePeers(.reverted)], label: .condition("catching up"),
        detection: .peers(groupedBy: { $0.catchUp?.remainingDescription })
    ) {
        Sentence("\($0.names) \($0.are) catching up, with \($0.detail) to go", remedy: "wait")
    }

    /// Too few peers can save log entries for the key-value store to accept writes.
    package static let storeStalled = Finding.Code(
        "storeStalled", .fault
    ) { _ in
        Sentence("the store waits until a majority can save entries", remedy: "repair the disks")
    }

    /// The key-value store has no room for an entry of the maximum size.
    package static let storeFull = Finding.Code(
        "storeFull", .fault, holdsRollout: false
    ) { Sentence("the store is full (\($0.detail))", remedy: makeRoom) }

    /// The key-value store is more than 90% full.
    package static let storeFilling = Finding.Code(
        "storeFilling", .warning
    ) { Sentence("the store has little room left (\($0.detail))", remedy: makeRoom) }

    /// The codes of the disk faults that keep a peer from saving log entries.
    package static let diskFaults: [Finding.Code] = [
        .logDamaged, .diskReadOnly, .diskUnwritable, .diskHung, .diskFull,
    ]

    private static let seeKernelLog: Remedy = "see dmesg there"
    private static let makeRoom: Remedy =
        "make room with \(.raftctl("delete", "--prefix", "PREFIX"))"
}

extension CatchUpProgress {
    /// What the peer still has to receive, such as `12 entries` or `340 kB of a snapshot`.
    fileprivate var remainingDescription: String {
        switch self {
        case .entries(let missing): missing == 1 ? "1 entry" : "\(missing) entries"
        case .snapshot(let received, let bytes):
            "\((bytes - min(bytes, received)) / 1_000) kB of a snapshot"
        }
    }
}
