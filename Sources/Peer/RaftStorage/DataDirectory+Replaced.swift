import RaftPOSIX
import Raft

// When the other peers have recovered the cluster without this peer, their log replaces its own.
// The old log is kept, because it may be the last copy of a confirmed change.
extension DataDirectory {
    /// Copies the log and its snapshot to a `log.replaced` file, and waits until the copy is on the
    /// disk.
    ///
    /// An earlier copy is never overwritten. If an identical copy already exists, no second one is
    /// made.
    ///
    /// - Returns: The path of the copy, or `nil` if the log is empty.
    func copyLog() throws(StorageError) -> String? {
        guard log.last != .zero else { return nil }
        let bytes = LogImage(owner: place.owner).copy(of: snapshot, log)
        return try withStorageErrors { () throws(SystemError) in
            let name = try keep(bytes)
            // Flush even if the copy already existed, because the process that wrote it may have
            // been killed before it reached this flush.
            try place.directory.flush()
            return "\(place.path)/\(name)"
        }
    }

    /// Returns the name of a `log.replaced` file that contains exactly these bytes.
    ///
    /// If there is no such file, this method writes one under the first unused name:
    /// `log.replaced`, `log.replaced.2`, and so on.
    private func keep(_ bytes: [UInt8]) throws(SystemError) -> String {
        var name = FileName.replacedLog.rawValue
        var number = 1
        while let earlier = try place.directory.open(name) {
            if try earlier.read(atMost: bytes.count + 1) == bytes { return name }
            number += 1
            name = "\(FileName.replacedLog.rawValue).\(number)"
        }
        let unfinished = FileName.replacedLog.unfinished
        do throws(SystemError) {
            _ = try place.directory.make(unfinished, of: bytes)
            try place.directory.rename(unfinished, to: name)
        } catch {
            // A partial copy would occupy the last free space of a full disk.
            try? place.directory.remove(unfinished)
            throw error
        }
        return name
    }
}
