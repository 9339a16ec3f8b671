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

    /// The maximum number of bytes by which the file `log` may exceed its size as recorded in the
    /// file `state`.
    ///
    /// The sizes differ if the peer crashed after writing `log` and before writing `state`. The
    /// limit allows for a new file with the largest snapshot, four times that size in entries, and
    /// one more batch.
    static let maximumUnrecordedLogGrowth = 384 << 20
}
