/// The largest sizes and numbers that are valid in a data directory.
///
/// A larger value is treated as damage, even if its checksum is correct.
enum FormatLimits {
    /// The largest valid term, index or id, which is the largest number that a datagram can carry.
    static let maximumNumber: UInt64 = 1 << 53 - 1

    /// The largest valid byte position in the log, and the largest valid revision number.
    ///
    /// The limit is low enough that sums of such numbers cannot overflow.
    static let maximumPosition: UInt64 = 1 << 61

    /// The largest valid size of the file `identity` in bytes, which is many times the size of the
    /// largest membership record.
    static let maximumIdentitySize = 1 << 20

    /// How many bytes larger the file `log` may be than the file `state` says.
    ///
    /// A crash between the writes to the two files leaves `state` with an outdated size. In the
    /// worst case, the log has just been replaced by a new file. The limit therefore covers the
    /// largest snapshot, four times that size in entries, and one more batch.
    static let maximumUnrecordedLogGrowth = 384 << 20
}
