import RaftPOSIX
import Raft

// When the other peers have recovered the cluster without this peer, their log replaces its own.
// The old log is kept, because it may be the last copy of a confirmed change.
extension DataDirectory {
    /// Backs up the log and its snapshot in a `log.replaced` file, and waits until the copy is on
    /// the disk.
    ///
    /// An earlier copy is never overwritten. If an identical copy already exists, no second one is
    /// made.
    ///
    /// - Returns: The path of the copy, or `nil` if the log is empty.
    func copyLog() throws(StorageError) -> String? {
        guard log.last != .zero else { return nil }
        let bytes = LogFileFormat(owner: opener.owner).encodeBackup(of: snapshot, log)
        return try withStorageErrors { () throws(SystemError) in
            let name = try findOrWriteLogCopy(bytes)
            // Flush even if the copy already existed, because the process that wrote it may have
            // been killed before it reached this flush.
            try opener.directory.flush()
            return "\(opener.path)/\(name)"
        }
    }

    /// Returns the name of a `log.replaced` file that contains exactly these bytes.
    ///
    /// If there is no such file, this method writes one under the first unused name:
    /// `log.replaced`, `log.replaced.2`, and so on.
    private func findOrWriteLogCopy(_ bytes: [UInt8]) throws(SystemError) -> String {
        var name = FileName.replacedLog.rawValue
        var number = 1
        while let earlier = try opener.directory.open(name) {
            if try earlier.read(atMost: bytes.count + 1) == bytes { return name }
            number += 1
            name = "\(FileName.replacedLog.rawValue).\(number)"
        }
        let temporaryName = FileName.replacedLog.temporaryName
        do throws(SystemError) {
            _ = try opener.directory.createAndFlush(temporaryName, contents: bytes)
            try opener.directory.rename(temporaryName, to: name)
        } catch {
            // A partial copy would occupy the last free space of a full disk.
            try? opener.directory.remove(temporaryName)
            throw error
        }
        return name
    }
}
