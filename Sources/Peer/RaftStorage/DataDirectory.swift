package import RaftPOSIX
package import Raft

/// A peer's data directory on the real file system of this machine.
package typealias Storage = DataDirectory<LocalFileSystem>

extension Storage {
    /// The file descriptor that holds the lock on the data directory.
    ///
    /// A process that inherits a copy of this descriptor holds the lock too.
    package var lockDescriptor: CInt { originalDirectory.lockDescriptor }
}

/// The directory in which a peer keeps its term, its vote, its log and its snapshot across
/// restarts.
///
/// The host opens the directory when the peer starts, and restores the server from the properties
/// of this value. After that, it passes each `DurableChange` to `save(_:)`, which blocks until the
/// change is on the disk. The directory is locked, so that only one process can use it at a time.
///
/// The directory contains four files, which the article "Data files" describes byte by byte:
///
/// - `identity` names the peer and its cluster, and holds the membership record.
/// - `state` holds the term and the vote. It is overwritten in place (`StateFile`).
/// - `log` holds the snapshot and the entries. New entries are appended to it (`LogFile`).
/// - `peers` holds what the peer remembers about the other peers (`PeersFile`).
///
/// A save can fail in three ways. If the disk has no space for the log, ``isFull`` is set, and the
/// change can be saved again later. If the directory is temporarily unwritable, for example because
/// it is read-only, ``saveBlocker`` is set until the problem is fixed. Any other failure leaves the
/// contents of the files unknown, so every later save fails too.
///
/// The contents of all files are also kept in memory. If somebody removes or truncates a file while
/// the peer runs, the file is written again.
package struct DataDirectory<Files: FileSystem>: ~Copyable {
    typealias OpenFile = Files.OpenDirectory.OpenFile

    package var snapshot: Snapshot? { logFile?.snapshot }

    /// The size in bytes of all entries that were written after the snapshot, including entries
    /// that have since been replaced.
    package var logBytes: Int { logFile?.batchBytes ?? 0 }

    /// The size of the file `log` in bytes, including the zeros that are preallocated at its end.
    package var logCapacity: Int {
        @_specialize(where Files == LocalFileSystem) get { logFile?.capacity ?? 0 }
    }

    package var log: Log { logFile?.log ?? Log() }

    /// The problems that were found and repaired when the directory was opened.
    package let repairs: [RepairNote]

    /// The error that made the log unreadable when the directory was opened.
    ///
    /// The value is `nil` if the log is intact. The first change to the log renames the damaged
    /// file to `log.damaged`, starts a new log, and clears this property.
    package private(set) var logDamage: StorageError?

    package var state: DurableState { stateFile.newest.state }

    package var isDrained: Bool { stateFile.newest.isDrained }
    package var isPaused: Bool { stateFile.newest.isPaused }
    package var isStoppedByOperator: Bool { stateFile.newest.isStoppedByOperator }

    /// How long the peer refuses to help elect another leader after it acknowledges the current
    /// one.
    ///
    /// The leader's lease relies on this promise. The value is `nil` if no duration has been saved.
    package var promiseDuration: Duration? { stateFile.newest.promiseDuration }

    /// The random id of this data directory, which distinguishes it from a replacement disk of the
    /// same peer.
    ///
    /// The value is `nil` if no id has been saved.
    package var diskID: UInt64? { stateFile.newest.diskID }

    /// The encoded membership record, which lists the members of the cluster.
    ///
    /// This module does not interpret the bytes. The value is `nil` until the cluster records its
    /// members.
    package internal(set) var membershipRecord: [UInt8]?

    /// What the peer remembers about the other peers, as saved in the file `peers`.
    ///
    /// The value is empty if the peer has never heard from a leader.
    package var clusterMemory: ClusterMemory { peersFile.newest.memory }

    /// Whether the last save failed because the disk had no space for the log.
    ///
    /// The other parts of the change, such as the term and the vote, did reach the disk. It is safe
    /// to save the whole change again.
    package private(set) var isFull = false

    /// The temporary problem that prevents all saves, such as a read-only file system or a moved
    /// directory.
    ///
    /// The value is `nil` if saving is possible. A change that failed for this reason can be saved
    /// again later.
    package internal(set) var saveBlocker: StorageError?

    /// The names of the files that were lost while the peer ran and have been written again.
    ///
    /// The caller clears the list when it has reported them.
    package var rewrittenFiles: [String] = []

    /// The open directory with its path and its owner.
    ///
    /// The directory stays locked for as long as this value exists.
    var opener: DirectoryOpener<Files>

    /// The directory that was opened when the peer started.
    ///
    /// It is kept so that its descriptor stays valid even if the directory is deleted and has to be
    /// recreated.
    let originalDirectory: Files.OpenDirectory

    var stateFile: StateFile<OpenFile>

    /// The open file `log`.
    ///
    /// The value is `nil` if the log was damaged when the peer started, until a new log is written.
    var logFile: LogFile<OpenFile>?

    var peersFile: PeersFile<Files.OpenDirectory>

    /// The files that must be rewritten from memory, because they were lost or a write to them was
    /// denied.
    var staleFiles: Set<FileName> = []

    /// The error from a failed write that left the files in an unknown state.
    ///
    /// Every later save throws this error again.
    private var permanentFailure: StorageError?

    init(
        _ opener: DirectoryOpener<Files>, _ membershipRecord: [UInt8]?, state: StateFile<OpenFile>,
        log: LogFile<OpenFile>?,
        logDamage: StorageError?, repairs: [RepairNote]
    ) {
        peersFile = PeersFile(in: opener.directory, of: opener.owner)
        originalDirectory = opener.directory
        self.opener = opener
        self.membershipRecord = membershipRecord
        self.logDamage = logDamage
        self.repairs = repairs
        stateFile = state
        logFile = log
    }

    /// Opens and locks the data directory at this path, and creates it if it does not exist.
    ///
    /// When this method returns, everything that it has read is guaranteed to be on the disk. If
    /// the directory has no disk id yet, `newDisk` becomes its id.
    ///
    /// A damaged log normally throws an error. If `keepingDamagedLog` is true, the directory is
    /// opened anyway, nothing is written to it, and ``logDamage`` describes the problem.
    package static func open(
        _ path: String, of owner: DataDirectoryOwner, in files: Files,
        keepingDamagedLog: Bool = false,
        newDisk: UInt64? = nil
    ) throws(StorageError) -> Self {
        let opener = try DirectoryOpener(path, of: owner, in: files)
        if try opener.openAndReadFile(.identity) == nil { try opener.createFiles() }
        return try opener.loadDataDirectory(keepingDamagedLog: keepingDamagedLog, newDisk: newDisk)
    }

    /// Saves a change of the term, the vote, the snapshot or the log, and waits until it is
    /// durable.
    ///
    /// - Throws: ``StorageError``. If ``isFull`` or ``saveBlocker`` is set afterwards, the change
    ///   can be saved again later. Otherwise every later call throws the same error, and only
    ///   reopening the directory shows what is on the disk.
    @_specialize(where Files == LocalFileSystem)
    package mutating func save(_ durableChange: DurableChange) throws(StorageError) {
        if let permanentFailure { throw permanentFailure }
        isFull = false
        if saveBlocker != nil { checkAndRestoreFiles() }
        if let saveBlocker { throw saveBlocker }
        let previousRevision = stateFile.newest
        let spaceError: SystemError?
        do throws(SystemError) {
            spaceError = try writeStateAndLog(durableChange)
        } catch {
            throw recordWriteFailure(error)
        }
        restoreFiles(afterAppending: staleFiles.isEmpty && stateFile.newest == previousRevision)
        if let saveBlocker { throw saveBlocker }
        isFull = spaceError != nil
        if let spaceError { throw .failed(spaceError) }
    }

    /// Saves what the peer remembers about the other peers in the file `peers`.
    ///
    /// A failure here does not prevent votes or entries from being saved.
    package mutating func save(_ memory: ClusterMemory) throws(SystemError) {
        try peersFile.write(memory)
    }

    /// Saves the membership record atomically, so that after a failure the disk has either the old
    /// record or the new one.
    ///
    /// If `settingLogAside` is true, the log is first copied to a `log.replaced` file. The copy
    /// reaches the disk before the record does.
    ///
    /// - Returns: The path of the copy, or `nil` if no copy was requested or the log is empty.
    @discardableResult
    package mutating func saveMembershipRecord(
        _ membershipRecord: [UInt8], settingLogAside: Bool = false
    ) throws(StorageError) -> String? {
        if let saveBlocker { throw saveBlocker }
        let copy = settingLogAside ? try copyLog() : nil
        let bytes = IdentityFileFormat(owner: opener.owner).encoded(with: membershipRecord)
        try withStorageErrors { () throws(SystemError) in _ = try replace(.identity, by: bytes) }
        self.membershipRecord = membershipRecord
        return copy
    }

    /// Records a failed write, after which the contents of the files are unknown, and returns the
    /// error to throw.
    ///
    /// If access was denied or the process ran out of descriptors, the files are rewritten from
    /// memory later. Any other failure is permanent.
    private mutating func recordWriteFailure(_ error: SystemError) -> StorageError {
        let failure = StorageError.failed(error)
        if error.isAccessFailure || error.isOutOfDescriptors {
            staleFiles.formUnion([.state, .log])
            saveBlocker = failure
        } else {
            self.permanentFailure = failure
        }
        return failure
    }

    /// Writes a change to the files `state` and `log`, in that order.
    ///
    /// - Returns: The error if the disk has no space for the log, or `nil` if everything was
    ///   written.
    private mutating func writeStateAndLog(
        _ durableChange: DurableChange
    ) throws(SystemError) -> SystemError? {
        let state = durableChange.state ?? state
        let isDrained = durableChange.isDrained ?? isDrained
        let promiseDuration = durableChange.promiseDuration
        let isPaused = durableChange.isPaused
        let isRepair = logDamage != nil && durableChange.log != nil
        let changesStateFile =
            state != self.state || isDrained != self.isDrained || promiseDuration != nil
            || isPaused != nil || durableChange.isStoppedByOperator != nil
        if changesStateFile || isRepair {
            try stateFile.writeRevision(
                state, isDrained: isDrained, promiseDuration: promiseDuration, isPaused: isPaused,
                isStoppedByOperator: durableChange.isStoppedByOperator, log: logExtent)
        }
        if isRepair { try setDamagedLogAside() }
        let spaceError = try writeLog(durableChange)
        try saveLogSizeIfGrown()
        return spaceError
    }

    /// Appends the entries of a change to the log file, or writes a new log file if the change
    /// needs one.
    ///
    /// - Returns: The error if the disk has no space for the log, or `nil` if everything was
    ///   written.
    private mutating func writeLog(_ change: DurableChange) throws(SystemError) -> SystemError? {
        let needsNewFile = logFile?.needsNewFile(for: change) ?? (change.log != nil)
        if needsNewFile {
            return try replaceLog(with: change.snapshot ?? snapshot, log.applying(change))
        }
        guard let entries = change.log else { return nil }
        let directory = opener.directory
        return try logFile?.appendChange(entries, in: directory)
    }

    /// How many bytes of the log are on the disk.
    ///
    /// If the log is damaged, this is the extent that was last saved in the file `state`.
    var logExtent: LogByteLengths { logFile?.extent ?? stateFile.newest.log }

    /// Saves the log file's current size in the file `state` if the log has grown.
    ///
    /// The saved size lets the next start notice a truncated log, so it must cover every
    /// acknowledged entry. The size includes preallocated space, so nothing is written until the
    /// entries extend beyond it.
    mutating func saveLogSizeIfGrown() throws(SystemError) {
        guard logExtent.end > stateFile.newest.log.size else { return }
        try stateFile.writeRevision(state, isDrained: isDrained, log: logExtent)
    }

    /// Renames the damaged log to `log.damaged`.
    ///
    /// If the peer crashes before it has written a new log, the next start treats the missing log
    /// as damaged too.
    private mutating func setDamagedLogAside() throws(SystemError) {
        if try opener.directory.open(FileName.log.rawValue) != nil {
            try opener.directory.rename(FileName.log.rawValue, to: FileName.damagedLog.rawValue)
        }
        try opener.directory.flush()
        logDamage = nil
    }

    /// Writes a new log file with this snapshot and log, and renames it over the old file once it
    /// is on the disk.
    ///
    /// - Returns: The error if there is no disk space or no file descriptor for the new file, or
    ///   `nil` if the log was replaced.
    mutating func replaceLog(
        with snapshot: Snapshot?, _ log: Log
    ) throws(SystemError) -> SystemError? {
        let directory = opener.directory
        let next: LogFile<OpenFile>
        do throws(SystemError) {
            next = try LogFile(
                filling: directory.create(FileName.log.temporaryName), with: snapshot, log,
                after: logExtent.size, of: opener.owner, freeBytes: directory.freeBytes)
        } catch {
            guard error.isOutOfSpace || error.isOutOfDescriptors else { throw error }
            // The partial file is never read, so it is enough to free its space.
            try? directory.open(FileName.log.temporaryName)?.truncate(to: 0)
            return error
        }
        try directory.commitTemporaryFile(.log)
        logFile = next
        return nil
    }
}
