package import RaftPOSIX
package import Raft

/// The durable state of a peer on this host.
package typealias Storage = DataDirectory<LocalFiles>

extension Storage {
    /// Holds the directory's lock, also for a process that gets a copy of the descriptor.
    package var lockDescriptor: CInt { firstDirectory.lockDescriptor }
}

/// The durable state of one peer on a disk (see the article "Data files").
package struct DataDirectory<Files: FileSystem>: ~Copyable {
    typealias OpenFile = Files.OpenDirectory.OpenFile

    package var snapshot: Snapshot? { logFile?.snapshot }

    /// The size of the entries after the snapshot, in bytes, including replaced entries.
    package var logBytes: Int { logFile?.batchBytes ?? 0 }

    /// The size of the file `log` with its spare room, in bytes.
    package var logCapacity: Int {
        @_specialize(where Files == LocalFiles) get { logFile?.capacity ?? 0 }
    }

    package var log: Log { logFile?.log ?? Log() }

    /// The problems that were found and repaired when the directory was opened.
    package let repairs: [RepairNote]

    /// Why the log cannot be read; the first change of the log sets it aside, and begins a new one.
    package private(set) var damage: StorageError?

    package var state: DurableState { stateFile.newest.state }

    package var isDrained: Bool { stateFile.newest.isDrained }
    package var isPaused: Bool { stateFile.newest.isPaused }

    /// For how long the peer's acknowledgements bind it; `nil` if no span is saved.
    package var promiseSpan: Duration? { stateFile.newest.promiseSpan }

    /// The random id of this directory; `nil` if it has none.
    package var disk: UInt64? { stateFile.newest.disk }

    /// The peer's membership record, opaque to the disk; `nil` while its cluster is fixed.
    package internal(set) var record: [UInt8]?

    /// The peer's memory of the others; empty if the peer never heard a leader.
    package var memory: ClusterMemory { peersFile.newest.memory }

    /// Whether the disk had no room for the log when the last change was saved.
    ///
    /// The rest of the change is on the disk, and the whole change can be saved again.
    package private(set) var isFull = false

    /// Why nothing can be saved at present; the last change can be saved again later.
    package internal(set) var obstacle: StorageError?

    /// The names of the files that were lost and written anew, until the caller clears them.
    package var rewritten: [String] = []

    /// The directory, which stays locked while this value lives.
    var place: DirectoryOpener<Files>

    /// The directory of the start, whose descriptor stays valid even if it has to be made anew.
    let firstDirectory: Files.OpenDirectory

    var stateFile: StateFile<OpenFile>

    /// The log; `nil` from a start with a damaged log until there is a new one.
    var logFile: LogFile<OpenFile>?

    var peersFile: PeersFile<Files.OpenDirectory>

    /// The files to write anew, because they are lost or a write to them was denied.
    var stale: Set<FileName> = []

    private var failure: StorageError?

    init(
        _ place: DirectoryOpener<Files>, _ record: [UInt8]?, state: StateFile<OpenFile>,
        log: LogFile<OpenFile>?,
        damage: StorageError?, repairs: [RepairNote]
    ) {
        peersFile = PeersFile(in: place.directory, of: place.owner)
        firstDirectory = place.directory
        self.place = place
        self.record = record
        self.damage = damage
        self.repairs = repairs
        stateFile = state
        logFile = log
    }

    /// Opens the data directory at this path of a file system, and creates it if it is missing.
    ///
    /// When this returns, everything that was read is certainly on the disk. But if the caller keeps
    /// a damaged log, nothing is written (``damage``). A directory without an id gets `newDisk`.
    package static func open(
        _ path: String, of owner: Owner, in files: Files, keepingDamagedLog: Bool = false,
        newDisk: UInt64? = nil
    ) throws(StorageError) -> Self {
        let opener = try DirectoryOpener(path, of: owner, in: files)
        let isNew = try opener.read(.identity) == nil
        if isNew { try opener.make() }
        return try opener.load(isNew: isNew, keepingDamagedLog: keepingDamagedLog, newDisk: newDisk)
    }

    /// Saves everything that a step has to save, and returns when the next start would find it.
    ///
    /// - Throws: ``StorageError``, and the same error on every later call, unless ``isFull`` or there
    /// is an ``obstacle``. Only opening the directory again shows what is on the disk.
    @_specialize(where Files == LocalFiles)
    package mutating func save(_ durableChange: DurableChange) throws(StorageError) {
        if let failure { throw failure }
        isFull = false
        if obstacle != nil { inspect() }
        if let obstacle { throw obstacle }
        let recorded = stateFile.newest
        let lackOfRoom: SystemError?
        do throws(SystemError) {
            lackOfRoom = try write(durableChange)
        } catch {
            throw note(error)
        }
        restoreFiles(afterAppending: stale.isEmpty && stateFile.newest == recorded)
        if let obstacle { throw obstacle }
        isFull = lackOfRoom != nil
        if let lackOfRoom { throw .failed(lackOfRoom) }
    }

    /// Saves the peer's memory of the others; after a failure, votes can still be saved.
    package mutating func save(_ memory: ClusterMemory) throws(SystemError) {
        try peersFile.write(memory)
    }

    /// Saves the membership record; after a failure, the disk has the old one or the new one.
    ///
    /// - Returns: The path of the copy of the log, which is on the disk before the record is; `nil`
    ///   unless the log is set aside and has entries.
    @discardableResult
    package mutating func save(
        record: [UInt8], settingLogAside: Bool = false
    ) throws(StorageError) -> String? {
        if let obstacle { throw obstacle }
        let copy = settingLogAside ? try copyLog() : nil
        let bytes = IdentityImage(owner: place.owner).encoded(with: record)
        try asking { () throws(SystemError) in _ = try replace(.identity, by: bytes) }
        self.record = record
        return copy
    }

    /// Notes that a write has failed, so that the contents of the files are unknown.
    private mutating func note(_ error: SystemError) -> StorageError {
        let failure = StorageError.failed(error)
        if error.isDenial || error.isOutOfDescriptors {
            stale.formUnion([.state, .log])
            obstacle = failure
        } else {
            self.failure = failure
        }
        return failure
    }

    /// Returns `nil`, or why the disk has no room for the log.
    private mutating func write(
        _ durableChange: DurableChange
    ) throws(SystemError) -> SystemError? {
        let state = durableChange.state ?? state
        let isDrained = durableChange.isDrained ?? isDrained
        let span = durableChange.promiseSpan
        let isPaused = durableChange.isPaused
        let isRepair = damage != nil && durableChange.log != nil
        if state != self.state || isDrained != self.isDrained || span != nil || isRepair
            || isPaused != nil
        {
            try stateFile.write(
                state, isDrained: isDrained, promiseSpan: span, isPaused: isPaused, log: extent)
        }
        if isRepair { try setDamagedLogAside() }
        let lackOfRoom = try writeLog(durableChange)
        try promiseLog()
        return lackOfRoom
    }

    /// Returns `nil`, or why the disk has no room for the log.
    private mutating func writeLog(_ change: DurableChange) throws(SystemError) -> SystemError? {
        if logFile?.isOutgrown(by: change) ?? (change.log != nil) {
            return try replaceLog(with: change.snapshot ?? snapshot, log.saving(change))
        }
        guard let entries = change.log else { return nil }
        let directory = place.directory
        return try logFile?.append(entries, in: directory)
    }

    /// How much of the log is on the disk, or was there before it was damaged.
    var extent: LogExtent { logFile?.extent ?? stateFile.newest.log }

    /// Saves the size of the log file if its batches have passed the last size that was saved.
    ///
    /// So a file that has lost any acknowledged batch with its tail is shorter than `state` says.
    mutating func promiseLog() throws(SystemError) {
        guard extent.end > stateFile.newest.log.size else { return }
        try stateFile.write(state, isDrained: isDrained, log: extent)
    }

    /// Renames the damaged log; after a crash, the missing log counts as damage too.
    private mutating func setDamagedLogAside() throws(SystemError) {
        if try place.directory.open(FileName.log.rawValue) != nil {
            try place.directory.rename(FileName.log.rawValue, to: FileName.damagedLog.rawValue)
        }
        try place.directory.flush()
        damage = nil
    }

    /// Replaces the log file when the new one is on the disk.
    ///
    /// Returns `nil`, or why there is no room or no descriptor for the new one.
    mutating func replaceLog(
        with snapshot: Snapshot?, _ log: Log
    ) throws(SystemError) -> SystemError? {
        let directory = place.directory
        let next: LogFile<OpenFile>
        do throws(SystemError) {
            next = try LogFile(
                filling: directory.create(FileName.log.unfinished), with: snapshot, log,
                after: extent.size, of: place.owner, freeBytes: directory.freeBytes)
        } catch {
            guard error.isOutOfSpace || error.isOutOfDescriptors else { throw error }
            // Nobody reads this file, so it is enough to give its room back.
            try? directory.open(FileName.log.unfinished)?.truncate(to: 0)
            return error
        }
        try directory.finish(.log)
        logFile = next
        return nil
    }
}
