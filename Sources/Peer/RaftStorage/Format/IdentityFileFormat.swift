/// Encodes and decodes the file `identity`, which names the peer that owns the directory.
///
/// From format version 2 on, the file also holds the membership record. A single rename saves the
/// version and the record together.
struct IdentityFileFormat {
    let owner: DataDirectoryOwner

    func encoded(with record: [UInt8]?) -> [UInt8] {
        guard let record else { return FileHeader(kind: .identity, owner: owner).encoded }
        var body = record
        body.appendChecksum()
        return FileHeader(kind: .identity, owner: owner, version: 2).encoded + body
    }

    /// Returns the size in bytes of an `identity` file that holds this membership record.
    static func size(with record: [UInt8]?) -> Int {
        FileHeader.size + (record.map { $0.count + 4 } ?? 0)
    }

    /// Decodes the membership record from the contents of an `identity` file.
    ///
    /// - Returns: The record, or `nil` if the file has version 1, which has no record.
    /// - Throws: ``StorageError`` if the file is damaged or belongs to another peer.
    func decodeMembershipRecord(in bytes: [UInt8], of file: String) throws(StorageError) -> [UInt8]?
    {
        let header = FileHeader(kind: .identity, owner: owner)
        guard let version = try header.version(in: bytes[...], of: file) else {
            throw .damaged(file: file, offset: 0, .header)
        }
        let body = bytes.dropFirst(FileHeader.size)
        guard version > 1 else {
            guard body.isEmpty else { throw .damaged(file: file, offset: 0, .size(bytes.count)) }
            return nil
        }
        guard body.count > 4, body.hasValidChecksum else {
            throw .damaged(file: file, offset: FileHeader.size, .members)
        }
        return Array(body.dropLast(4))
    }
}
