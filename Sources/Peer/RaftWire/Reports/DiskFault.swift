/// A problem with a peer's data files that needs an operator's attention.
package enum DiskFault: String, Hashable, Sendable, CaseIterable {
    /// The file system has become read-only.
    case readOnly
    /// The peer cannot write its files although the file system is not read-only, or the files are
    /// no longer at their path.
    case unwritable
    /// The files were recently deleted, and the peer has recreated them from memory.
    case rewritten
    /// The peer found its log damaged at startup.
    ///
    /// It is waiting to hear from the other peers before it replaces the log.
    case damaged
}
