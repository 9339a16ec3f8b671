import RaftPOSIX

/// Notices that another program has truncated a file, although a write has restored its size.
///
/// Such a write leaves zeros before it. Only a write that reaches the end of the file needs a watch.
struct CutWatch {
    private(set) var wasCut = false

    /// Performs a write that may make a file of this size grow.
    mutating func around(
        _ file: some File, of size: Int, _ write: () throws(SystemError) -> Void
    ) throws(SystemError) {
        if try file.status().size < size { wasCut = true }
        try write()
        // The file may have been emptied after the first look. No header begins with a zero.
        if try file.read(atMost: 1).allSatisfy({ $0 == 0 }) { wasCut = true }
    }
}
