/// A problem that was found and repaired when a data directory was opened; the daemon logs it.
package enum RepairNote: Hashable, Sendable, CustomStringConvertible {
    /// There was no state. The directory is new, and the peer knows nothing.
    case made(directory: String)

    /// An interrupted write of entries was removed; the peer had not acknowledged them.
    case tornTail(file: String, offset: Int, bytes: Int)

    /// One of the two copies of a revision is damaged, and the other one is used.
    case damagedCopy(file: String, offset: Int)

    /// One line with the place and the problem.
    package var description: String {
        switch self {
        case .made(let directory): "\(directory): made a new data directory"
        case .tornTail(let file, let offset, let bytes):
            "\(file), byte \(offset): cut off \(bytes) bytes of a write that was interrupted"
        case .damagedCopy(let file, let offset):
            "\(file), byte \(offset): one copy is damaged and the other one is used; "
                + "check the disk"
        }
    }
}
