/// A header that accompanies each message, and identifies the sender's disk and membership record.
package struct MembershipHeader: Hashable, Sendable {
    /// The random id of the sender's data directory.
    package var disk: UInt64

    /// The id of the sender's cluster, or `nil` if the sender has no membership record yet.
    package var clusterID: UInt64?

    /// The version of the sender's membership record.
    ///
    /// The value is `nil` if the sender has no record. It is also `nil` in an AppendEntries
    /// request, whose datagram has no room for it.
    package var version: MembershipRecord.Version?

    /// Whether the sender has not yet saved its membership record to disk.
    package var isUnsaved = false

    package init(disk: UInt64, clusterID: UInt64? = nil, version: MembershipRecord.Version? = nil) {
        self.disk = disk
        self.clusterID = clusterID
        self.version = version
    }
}
