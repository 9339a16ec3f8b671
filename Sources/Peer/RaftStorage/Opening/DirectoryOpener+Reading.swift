import RaftPOSIX

extension DirectoryOpener {
    /// Reads all files of the data directory, and makes sure that everything it has read is on the
    /// disk.
    ///
    /// After a process was killed or a flush failed, some bytes may be readable from the page cache
    /// without being on the disk. The last batch of the log and the state are therefore written and
    /// flushed again.
    func load(
        isNew: Bool, keepingDamagedLog: Bool, newDisk: UInt64?
    ) throws(StorageError) -> DataDirectory<Files> {
        let record = try checkIdentity()
        try withStorageErrors(directory.flush)
        var (stateFile, repairs) = try recoverState()
        let newest = stateFile.newest
        let log: (file: OpenFile, bytes: [UInt8], recovery: LogImage.Recovery)
        do throws(StorageError) {
            log = try recoverLog(newest)
        } catch {
            guard keepingDamagedLog, error.isLogDamage else { throw error }
            return DataDirectory(
                self, record, state: stateFile, log: nil, damage: error, repairs: repairs)
        }
        let recovery = log.recovery
        try seal(log.file, log.bytes, recovery)
        let logFile = LogFile(
            log.file, recovery, capacity: recovery.layout.hasRoom ? log.bytes.count : recovery.end)
        try withStorageErrors { () throws(SystemError) in
            try stateFile.write(
                newest.state, isDrained: newest.isDrained, newDisk: newDisk, log: logFile.extent)
            // A file left by an interrupted snapshot would occupy the space that the next snapshot
            // needs.
            try directory.remove(FileName.log.unfinished)
        }
        repairs = (isNew ? [.made(directory: path)] : []) + repairs + tornTail(of: recovery)
        return DataDirectory(
            self, record, state: stateFile, log: logFile, damage: nil, repairs: repairs)
    }

    /// Reads the file `state` without writing anything.
    func recoverState() throws(StorageError) -> (file: StateFile<OpenFile>, repairs: [RepairNote]) {
        let state = try existing(.state)
        let image = StateImage(owner: owner)
        let (newest, unreadable) = try image.recover(state.bytes, of: path(of: .state))
        return (
            StateFile(handle: state.file, image: image, newest: newest),
            unreadable.map { .damagedCopy(file: path(of: .state), offset: $0) }
        )
    }

    /// Reads the file `log` without writing anything, and checks that it is as long as this
    /// revision of the state says.
    func recoverLog(
        _ revision: StateRevision
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8], recovery: LogImage.Recovery) {
        let log = try existing(.log, promised: revision.log.size)
        let recovery = try LogImage(owner: owner).recover(
            log.bytes, of: path(of: .log), promised: revision.logEnd, size: revision.logSize)
        return (log.file, log.bytes, recovery)
    }

    /// Checks that the directory belongs to the expected peer, and returns its membership record if
    /// it has one.
    @discardableResult
    func checkIdentity() throws(StorageError) -> [UInt8]? {
        try IdentityImage(owner: owner).record(
            in: existing(.identity).bytes, of: path(of: .identity))
    }

    /// Reads a file that every initialized data directory has, and reports damage if the file is
    /// missing.
    private func existing(
        _ name: FileName, promised: Int = 0
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8]) {
        guard let found = try read(name, promised: promised) else {
            throw .damaged(file: path(of: name), offset: 0, .missing)
        }
        return found
    }

    /// Erases the remains of an interrupted write from the log, and then writes and flushes the
    /// last complete batch again.
    private func seal(
        _ log: OpenFile, _ bytes: [UInt8], _ recovery: LogImage.Recovery
    ) throws(StorageError) {
        let last = recovery.lastBatch
        let tornSize = recovery.writtenSize - recovery.end
        try withStorageErrors { () throws(SystemError) in
            if tornSize > 0, recovery.layout.hasRoom {
                try log.write([UInt8](repeating: 0, count: tornSize), at: recovery.end)
            } else if tornSize > 0 {
                try log.truncate(to: recovery.end)
            }
            try log.write(Array(bytes[last]), at: last.lowerBound)
            if recovery.layout.hasRoom, bytes.count > recovery.end {
                try log.writeSize(bytes.count)
            }
            try log.flush()
        }
    }

    private func tornTail(of recovery: LogImage.Recovery) -> [RepairNote] {
        let bytes = recovery.writtenSize - recovery.end
        return bytes > 0
            ? [.tornTail(file: path(of: .log), offset: recovery.end, bytes: bytes)] : []
    }
}
