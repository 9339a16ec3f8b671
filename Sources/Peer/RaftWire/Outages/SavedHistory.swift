internal import RaftJSON

/// The contents of the file `history`, whose format the article "Data files" describes.
package struct SavedHistory: Hashable, Sendable {
    /// The cluster id, or the disk id while the cluster has none.
    package let owner: UInt64
    package let lastUpdate: AvailabilityUpdate
    package var records: [OutageRecord]

    private static let format: UInt64 = 1
    /// The header fills one sector, so that a power cut does not tear it.
    private static let headerBytes = 512
    private static let lineFeed = UInt8(ascii: "\n")

    package init(owner: UInt64, lastUpdate: AvailabilityUpdate, records: [OutageRecord]) {
        self.owner = owner
        self.lastUpdate = lastUpdate
        self.records = records
    }

    /// Reads a file and skips its damaged records, or returns `nil` if the header is unusable.
    package init?(_ bytes: [UInt8]) {
        let lines = bytes.split(separator: Self.lineFeed).compactMap {
            try? FieldReader(JSONParser.parseDocument(Array($0)))
        }
        guard let header = lines.first, (try? header.number("format")) == Self.format,
            let owner: UInt64 = try? header.number("owner"),
            let update = try? AvailabilityUpdate(header)
        else { return nil }
        let records = lines.dropFirst().compactMap { try? OutageRecord($0) }
        self.init(owner: owner, lastUpdate: update, records: records)
    }

    /// Returns the first line, which always has the same length.
    package func header() throws(WireError) -> [UInt8] {
        var fields = FieldWriter()
        try fields.write(Self.format, "format")
        try fields.write(owner, "owner")
        try lastUpdate.write(to: &fields)
        let padded = fields.finish() + repeatElement(UInt8(ascii: " "), count: Self.headerBytes)
        return padded.prefix(Self.headerBytes - 1) + [Self.lineFeed]
    }

    package static func lines(for records: [OutageRecord]) -> [UInt8] {
        records.compactMap { try? $0.encoded() }.flatMap { $0 + [lineFeed] }
    }
}
