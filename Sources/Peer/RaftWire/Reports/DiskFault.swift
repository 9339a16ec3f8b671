/// A trouble with a peer's files that a person has to look at.
package enum DiskFault: String, Hashable, Sendable, CaseIterable {
    /// The file system has turned read-only.
    case readOnly
    /// The peer cannot write its files for another reason, or they are no longer at their path.
    case unwritable
    /// The files were removed recently, and the peer has written them anew from its memory.
    case rewritten
    /// The log was damaged at the start, and the peer waits for the others before it replaces it.
    case damaged
}
