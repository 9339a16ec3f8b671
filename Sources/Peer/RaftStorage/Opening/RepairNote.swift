/// A problem that was found and repaired while opening a data directory.
///
/// The daemon logs these notes.
package enum RepairNote: Hashable, Sendable, CustomStringConvertible {
    /// The remains of an interrupted write were removed from the end of the log.
    ///
    /// The peer had not acknowledged those entries.
    case tornTail(file: String, offset: Int, bytes: Int)

    /// The file `state` stores each revision twice, and one copy is damaged, so the other is used.
    case damagedCopy(file: String, offset: Int)

    /// A one-line message that gives the location and the problem.
    package var description: String {
        switch self {
        case .tornTail(let file, let offset, let bytes):
            "\(file), byte \(offset): cut off \(bytes) byte\(bytes == 1 ? "" : "s") of a write "
                + "that was interrupted"
        case .damagedCopy(let file, let offset):
            "\(file), byte \(offset): one copy is damaged and the other one is used; "
                + "check the disk"
        }
    }
}
