package import RaftPOSIX
package import Raft

/// The durable state of a peer on this host.
package typealias Storage = DataDirectory<LocalFiles>

extension Storage {
    /// Holds the directory's lock, also for a process that gets a copy of the descriptor.
    package var lockDescriptor: CInt { directory.lockDescriptor }
}

/// The durable state of one peer on a disk (see "Data files" in the manual).
package struct DataDirectory<Files: FileSystem>: ~Copyable {
    package var snapshot: Snapshot? { logFile.snapshot }

    /// The size of the entries after the snapshot, in bytes, including replaced entries.
    package var logBytes: Int { logFile.recordBytes }

    package var log: Log { logFile.log }

    /// The problems that were found and repaired when the directory was opened.
    package let repairs: [RepairNote]

    package var state: DurableState { stateFile.newest.state }

    package var isDrained: Bool { stateFile.newest.isDrained }

    /// For how long the peer's acknowledgements bind it; `nil` if no span is saved.
    package var promiseSpan: Duration? { stateFile.newest.promiseSpan }

    /// The peer's memory of the others; empty if the peer never heard a leader.
    package var memory: ClusterMemory { peersFile.newest.memory }

    /// Holds the lock while this value lives.
    let directory: Files.OpenDirectory
    private let owner: Owner
    private var stateFile: StateFile<Files.OpenDirectory.OpenFile>
    private var logFile: LogFile<Files.OpenDirectory.OpenFile>
    private var peersFile: PeersFile<Files.OpenDirectory>
    private var failure: StorageError?

    /// Whether the disk had no room for the log when the last change was saved.
    ///
    /// The rest of the change is on the disk, and the whole change can be saved again.
    package private(set) var isFull = false

    init(
        _ directory: Files.OpenDirectory, of owner: Owner,
        state: StateFile<Files.OpenDirectory.OpenFile>,
        log: LogFile<Files.OpenDirectory.OpenFile>, repairs: [RepairNote]
    ) {
        peersFile = PeersFile(in: directory, of: owner)
        self.directory = directory
        self.owner = owner
        self.repairs = repairs
        stateFile = state
        logFile = log
    }

    /// Opens the data directory at this path of a file system, and creates it if it is missing.
    ///
    /// When this returns, everything that was read is certainly on the disk.
    package static func open(
        _ path: String, of owner: Owner, in files: Files
    ) throws(StorageError) -> Self {
        let opener = try DirectoryOpener(path, of: owner, in: files)
        let isNew = try opener.read(.identity) == nil
        if isNew { try opener.make() }
        return try opener.load(isNew: isNew)
    }

    /// Saves everything that a step has to save, and returns when it is on the disk.
    ///
    /// - Throws: ``StorageError/failed(_:)``, and the same error on every later call unless
    /// ``isFull``. Only opening the directory again shows what is on the disk.
    package mutating func save(_ durableChange: DurableChange) throws(StorageError) {
        if let failure { throw failure }
        let lackOfRoom: SystemError?
        do {
            lackOfRoom = try write(durableChange)
        } catch {
            let failure = StorageError.failed(error)
            self.failure = failure
            throw failure
        }
        isFull = lackOfRoom != nil
        if let lackOfRoom { throw .failed(lackOfRoom) }
    }

    /// Saves the peer's memory of the others; after a failure, votes can still be saved.
    package mutating func save(_ memory: ClusterMemory) throws(SystemError) {
        try peersFile.write(memory)
    }

    /// Returns `nil`, or why the disk has no room for the log.
    private mutating func write(
        _ durableChange: DurableChange
    ) throws(SystemError) -> SystemError? {
        let (state, isDrained) = (
            durableChange.state ?? state, durableChange.isDrained ?? isDrained
        )
        let span = durableChange.promiseSpan
        if state != self.state || isDrained != self.isDrained || span != nil {
            try stateFile.write(state, isDrained: isDrained, promiseSpan: span, logEnd: logFile.end)
        }
        if logFile.isOutgrown(by: durableChange) {
            return try replaceLog(durableChange)
        }
        guard let change = durableChange.log else { return nil }
        return try logFile.append(change)
    }

    /// Replaces the log file when the new one is on the disk.
    ///
    /// Returns `nil`, or why the disk has no room for the new one.
    private mutating func replaceLog(_ change: DurableChange) throws(SystemError) -> SystemError? {
        let next: LogFile<Files.OpenDirectory.OpenFile>
        do throws(SystemError) {
            next = try LogFile(
                filling: directory.create(FileName.unfinishedLog.rawValue),
                with: change.snapshot ?? snapshot, log.saving(change), after: logFile.end,
                of: owner)
        } catch {
            guard error.isOutOfSpace else { throw error }
            // Nobody reads this file, so it is enough to give its room back.
            try? directory.open(FileName.unfinishedLog.rawValue)?.truncate(to: 0)
            return error
        }
        try directory.rename(FileName.unfinishedLog.rawValue, to: FileName.log.rawValue)
        try directory.flush()
        logFile = next
        return nil
    }
}

/// The peer that owns a data directory, and is named in every record on the disk.
package struct Owner: Hashable, Sendable, CustomStringConvertible {
    /// The name of the cluster, from 1 to 64 bytes of UTF-8.
    package let cluster: String

    package let id: NodeID

    package init(cluster: String, id: NodeID) {
        precondition((1...64).contains(cluster.utf8.count), "a cluster's name has 1 to 64 bytes")
        self.cluster = cluster
        self.id = id
    }

    package var description: String { "peer \(id) of cluster \(cluster)" }
}

/// A problem that was found and repaired when a data directory was opened; the daemon logs it.
package enum RepairNote: Hashable, Sendable, CustomStringConvertible {
    /// There was no state. The directory is new, and the peer knows nothing.
    case made(directory: String)

    /// An interrupted write of entries was removed; the peer had not acknowledged them.
    case tornTail(file: String, offset: Int, bytes: Int)

    /// One of the two copies of a record is damaged, and the other one is used.
    case damagedCopy(file: String, offset: Int)

    /// One line with the place and the problem.
    package var description: String {
        switch self {
        case .made(let directory): "\(directory): made a new data directory"
        case .tornTail(let file, let offset, let bytes):
            "\(file), byte \(offset): cut off \(bytes) bytes of a write that was interrupted"
        case .damagedCopy(let file, let offset):
            "\(file), byte \(offset): a copy of the record is damaged and the other one is used; "
                + "check the disk"
        }
    }
}
