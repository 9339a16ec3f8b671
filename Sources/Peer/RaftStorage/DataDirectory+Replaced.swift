import RaftPOSIX
import Raft

// A log that a later history replaces may be the last copy of a confirmed change.
extension DataDirectory {
    /// Copies the log with its snapshot to a file of its own, and returns when that is on the disk.
    ///
    /// It never overwrites an earlier copy, and makes no second copy of the same log.
    ///
    /// - Returns: The path of the copy; `nil` if the log is empty.
    func copyLog() throws(StorageError) -> String? {
        guard log.last != .zero else { return nil }
        let bytes = LogImage(owner: place.owner).copy(of: snapshot, log)
        return try asking { () throws(SystemError) in
            let name = try keep(bytes)
            // The copy may be that of a process that was killed before this flush.
            try place.directory.flush()
            return "\(place.path)/\(name)"
        }
    }

    /// Returns the first name that has these bytes, or that was free and has them now.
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
            // A part of a copy would keep the last room of a full disk.
            try? place.directory.remove(unfinished)
            throw error
        }
        return name
    }
}
