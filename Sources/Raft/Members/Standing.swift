/// What a peer says about itself with each message: its disk, and the record that it uses.
package struct Standing: Hashable, Sendable {
    /// The random id of its data directory.
    package var disk: UInt64

    /// The history that it belongs to; `nil` while its file is its membership.
    package var history: UInt64?

    /// The version of its record; `nil` without a history, and in an AppendEntries, which has no room.
    package var version: MembershipRecord.Version?

    /// Whether that record is not on its disk yet.
    package var isUnsaved = false

    package init(disk: UInt64, history: UInt64? = nil, version: MembershipRecord.Version? = nil) {
        self.disk = disk
        self.history = history
        self.version = version
    }
}
