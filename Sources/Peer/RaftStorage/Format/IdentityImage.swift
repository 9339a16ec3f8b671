/// The file `identity` as bytes: the owner, and from version 2 on its membership record.
///
/// Earlier programs take their file for the membership, so they must refuse a directory that has a
/// record. The version and the record arrive together, with one rename.
struct IdentityImage {
    let owner: Owner

    func encoded(with record: [UInt8]?) -> [UInt8] {
        guard let record else { return FileHeader(kind: .identity, owner: owner).encoded }
        var body = record
        body.appendChecksum()
        return FileHeader(kind: .identity, owner: owner, version: 2).encoded + body
    }

    /// The size of the file with this record, in bytes.
    static func size(with record: [UInt8]?) -> Int {
        FileHeader.size + (record.map { $0.count + 4 } ?? 0)
    }

    /// The record; `nil` if the file has version 1.
    ///
    /// - Throws: ``StorageError`` if the file is damaged, or is not this owner's.
    func record(in bytes: [UInt8], of file: String) throws(StorageError) -> [UInt8]? {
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
