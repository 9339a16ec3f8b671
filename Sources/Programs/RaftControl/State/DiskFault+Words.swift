internal import RaftWire

extension DiskFault {
    /// The words in a peer's row.
    var label: String {
        switch self {
        case .readOnly: "disk read-only"
        case .unwritable: "cannot write"
        case .rewritten: "files rewritten"
        case .damaged: "log damaged"
        }
    }

    /// The trouble and its remedy, as the end of a sentence that begins with the peer.
    var predicate: String {
        switch self {
        case .readOnly: "has a read-only disk: see dmesg there"
        case .unwritable: "cannot write to its data directory: see its log"
        case .rewritten: "lost its files recently and wrote them anew: find out what removed them"
        case .damaged: "has a damaged log, and replaces it when all others have theirs"
        }
    }
}
