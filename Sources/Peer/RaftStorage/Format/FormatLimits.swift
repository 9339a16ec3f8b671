/// The greatest sizes and numbers in a data directory; more is damage, whatever the checksums say.
enum FormatLimits {
    /// A term, an index or an id: the greatest number that a datagram can carry.
    static let number: UInt64 = 1 << 53 - 1

    /// A position in the log, or the number of a revision; sums of these cannot overflow.
    static let position: UInt64 = 1 << 61

    /// The file `identity`, in bytes: many times the largest record of the members.
    static let identityBytes = 1 << 20

    /// By how many bytes `log` can be larger than `state` says, after a crash between their writes.
    ///
    /// That covers a new file with the largest snapshot, four times as many entries, and one batch.
    static let unpromisedLogBytes = 384 << 20
}
