import RaftPOSIX
import Raft

extension DirectoryOpener {
    /// Reads the directory, and makes sure that everything it read is on the disk.
    ///
    /// After a process was killed, or after a flush failed, some bytes can be read but are not on
    /// the disk. So the last record is written and flushed again.
    func load(isNew: Bool) throws(StorageError) -> DataDirectory<Files> {
        try checkIdentity()
        try asking(directory.flush)
        let (state, log) = try recover()
        let recovery = log.recovery

        try seal(log.file, log.bytes, recovery)
        let logFile = LogFile(
            log.file, recovery, capacity: recovery.layout.hasRoom ? log.bytes.count : recovery.end)
        var stateFile = StateFile(
            handle: state.file, image: StateImage(owner: owner), newest: state.newest)
        do {
            try stateFile.write(
                state.newest.state, isDrained: state.newest.isDrained, logEnd: logFile.end)
        } catch {
            throw .failed(error)
        }
        return DataDirectory(
            directory, of: owner, state: stateFile, log: logFile,
            repairs: repairs(isNew, state.unreadable, recovery))
    }

    /// Reads the files as far as possible, and writes nothing.
    func recover() throws(StorageError) -> (
        state: (file: OpenFile, newest: StateRecord, unreadable: [Int]),
        log: (file: OpenFile, bytes: [UInt8], recovery: LogImage.Recovery)
    ) {
        let state = try existing(.state)
        let log = try existing(.log)
        let (newest, unreadable) = try StateImage(owner: owner).recover(
            state.bytes, of: path(of: .state))
        let recovery = try LogImage(owner: owner).recover(
            log.bytes, of: path(of: .log), promised: newest.logEnd)
        return ((state.file, newest, unreadable), (log.file, log.bytes, recovery))
    }

    /// Checks that the directory belongs to this owner.
    func checkIdentity() throws(StorageError) {
        let file = path(of: .identity)
        let bytes = try existing(.identity).bytes
        guard try FileHeader(kind: .identity, owner: owner).isWhole(in: bytes[...], of: file) else {
            throw .damaged(file: file, offset: 0, .header)
        }
        guard bytes.count == FileHeader.size else {
            throw .damaged(file: file, offset: 0, .size(bytes.count))
        }
    }

    /// Reads a file that must be there, because the directory has an identity.
    private func existing(
        _ name: FileName
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8]) {
        guard let found = try read(name) else {
            throw .damaged(file: path(of: name), offset: 0, .missing)
        }
        return found
    }

    /// Removes an interrupted write, and writes the last record again.
    private func seal(
        _ log: OpenFile, _ bytes: [UInt8], _ recovery: LogImage.Recovery
    ) throws(StorageError) {
        let last = recovery.lastRecord
        let tornSize = recovery.writtenSize - recovery.end
        try asking { () throws(SystemError) in
            if tornSize > 0, recovery.layout.hasRoom {
                try log.write([UInt8](repeating: 0, count: tornSize), at: recovery.end)
            } else if tornSize > 0 {
                try log.truncate(to: recovery.end)
            }
            try log.write(Array(bytes[last]), at: last.lowerBound)
            try log.flush()
        }
    }

    private func repairs(
        _ isNew: Bool, _ unreadable: [Int], _ recovery: LogImage.Recovery
    ) -> [RepairNote] {
        var repairs = isNew ? [RepairNote.made(directory: path)] : []
        repairs += unreadable.map { .damagedCopy(file: path(of: .state), offset: $0) }
        if recovery.end < recovery.writtenSize {
            let bytes = recovery.writtenSize - recovery.end
            repairs.append(.tornTail(file: path(of: .log), offset: recovery.end, bytes: bytes))
        }
        return repairs
    }
}
