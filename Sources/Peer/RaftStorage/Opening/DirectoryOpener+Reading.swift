import RaftPOSIX

extension DirectoryOpener {
    /// Reads all files of the data directory, and makes sure that everything it has read is on the
    /// disk.
    ///
    /// After a process was killed or a flush failed, some bytes may be readable from the page cache
    /// without being on the disk. The last batch of the log and the state are therefore written and
    /// flushed again.
    func loadDataDirectory(
        keepingDamagedLog: Bool, newDisk: UInt64?
    ) throws(StorageError) -> DataDirectory<Files> {
        let record = try verifyOwnerAndReadMembership()
        try withStorageErrors(directory.flush)
        var (stateFile, repairs) = try recoverState()
        let newest = stateFile.newest
        let log: (file: OpenFile, bytes: [UInt8], recovery: LogFileFormat.RecoveredLog)
        do throws(StorageError) {
            log = try recoverLog(newest)
        } catch {
            guard keepingDamagedLog, error.isLogDamage else { throw error }
            // The other peers would ignore a peer without a disk id, also after its repair.
            if newest.diskID == nil, newDisk != nil {
                try withStorageErrors { () throws(SystemError) in
                    try stateFile.writeRevision(
                        newest.state, isDrained: newest.isDrained, newDisk: newDisk, log: newest.log
                    )
                }
            }
            return DataDirectory(
                self, record, state: stateFile, log: nil, logDamage: error, repairs: repairs)
        }
        let recovery = log.recovery
        try repairAndFlushTail(log.file, log.bytes, recovery)
        let logFile = LogFile(
            log.file, recovery,
            capacity: recovery.layout.hasPreallocatedSpace ? log.bytes.count : recovery.end)
        try withStorageErrors { () throws(SystemError) in
            try stateFile.writeRevision(
                newest.state, isDrained: newest.isDrained, newDisk: newDisk, log: logFile.extent)
            // A file left by an interrupted snapshot would occupy the space that the next snapshot
            // needs.
            try directory.remove(FileName.log.temporaryName)
        }
        repairs += tornWriteRepairNotes(for: recovery)
        return DataDirectory(
            self, record, state: stateFile, log: logFile, logDamage: nil, repairs: repairs)
    }

    /// Reads the file `state` without writing anything.
    func recoverState() throws(StorageError) -> (file: StateFile<OpenFile>, repairs: [RepairNote]) {
        let state = try readRequiredFile(.state)
        let image = StateFileFormat(owner: owner)
        let (newest, unreadable) = try image.recoverNewestRevision(
            state.bytes, of: path(of: .state))
        return (
            StateFile(handle: state.file, format: image, newest: newest),
            unreadable.map { .damagedCopy(file: path(of: .state), offset: $0) }
        )
    }

    /// Reads the file `log` without writing anything, and checks its length against the one
    /// recorded in `revision`.
    func recoverLog(
        _ revision: StateRevision
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8], recovery: LogFileFormat.RecoveredLog)
    {
        let log = try readRequiredFile(.log, savedLogSize: revision.log.size)
        let recovery = try LogFileFormat(owner: owner).recoverLog(
            log.bytes, of: path(of: .log), savedEnd: revision.logEnd, savedSize: revision.logSize)
        return (log.file, log.bytes, recovery)
    }

    /// Checks that the directory belongs to the expected peer, and returns its membership record if
    /// it has one.
    @discardableResult
    func verifyOwnerAndReadMembership() throws(StorageError) -> [UInt8]? {
        try IdentityFileFormat(owner: owner).decodeMembershipRecord(
            in: readRequiredFile(.identity).bytes, of: path(of: .identity))
    }

    /// Reads a file that every initialized data directory has, and reports damage if the file is
    /// missing.
    private func readRequiredFile(
        _ name: FileName, savedLogSize: Int = 0
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8]) {
        guard let found = try openAndReadFile(name, savedLogSize: savedLogSize) else {
            throw .damaged(file: path(of: name), offset: 0, .missing)
        }
        return found
    }

    /// Erases the remains of an interrupted write from the log, and then writes and flushes the
    /// last complete batch again.
    private func repairAndFlushTail(
        _ log: OpenFile, _ bytes: [UInt8], _ recovery: LogFileFormat.RecoveredLog
    ) throws(StorageError) {
        let last = recovery.lastBatch
        let tornSize = recovery.writtenSize - recovery.end
        try withStorageErrors { () throws(SystemError) in
            if tornSize > 0, recovery.layout.hasPreallocatedSpace {
                try log.write([UInt8](repeating: 0, count: tornSize), at: recovery.end)
            } else if tornSize > 0 {
                try log.truncate(to: recovery.end)
            }
            try log.write(Array(bytes[last]), at: last.lowerBound)
            if recovery.layout.hasPreallocatedSpace, bytes.count > recovery.end {
                try log.writeZeroToLastByte(fileSize: bytes.count)
            }
            try log.flush()
        }
    }

    private func tornWriteRepairNotes(for recovery: LogFileFormat.RecoveredLog) -> [RepairNote] {
        let bytes = recovery.writtenSize - recovery.end
        return bytes > 0
            ? [.tornTail(file: path(of: .log), offset: recovery.end, bytes: bytes)] : []
    }
}
