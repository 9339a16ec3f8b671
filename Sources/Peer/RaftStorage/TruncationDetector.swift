import RaftPOSIX

/// Detects that another program has truncated a file, even if one of the peer's own writes has
/// since restored the file's size.
///
/// Suppose that somebody empties the file `state`, which has 8,192 bytes, and the peer then writes
/// the second slot at offset 4,096. The file has 8,192 bytes again, so a later check of its size
/// finds nothing wrong, but the first half now consists of zeros. Only a write that reaches the end
/// of the file can hide a truncation in this way, so other writes do not need the detector.
struct TruncationDetector {
    private(set) var wasTruncated = false

    /// Performs a write that may reach the end of the file, and checks for a truncation before and
    /// after it.
    ///
    /// `size` is the number of bytes that the file should have before the write.
    mutating func writeCheckingForTruncation(
        to file: some File, expectedSize size: Int, _ write: () throws(SystemError) -> Void
    ) throws(SystemError) {
        if try file.status().size < size { wasTruncated = true }
        try write()
        // The file may have been emptied between the size check and the write. A leading zero
        // reveals this, because no file header begins with a zero.
        if try file.read(atMost: 1).allSatisfy({ $0 == 0 }) { wasTruncated = true }
    }
}
