import RaftPOSIX
import Raft

// Detects and handles files that are removed, replaced or made unwritable while the peer runs.
extension DataDirectory {
    /// The path at which the directory was opened.
    package var path: String { opener.path }

    /// The free space and the log file's used size in bytes, if the disk is nearly full.
    ///
    /// The value is `nil` if there is enough space, or if the free space is unknown.
    ///
    /// The disk counts as nearly full when the free space is less than four times the size of the
    /// log file. This early warning gives the server time to compact the log while a snapshot still
    /// fits on the disk. A snapshot is no larger than the log.
    package var lowDiskSpace: (free: Int, log: Int)? {
        guard let logFile, let free = opener.directory.freeBytes, free < 4 * logFile.capacity else {
            return nil
        }
        return (free, logFile.usedSize)
    }

    /// Checks that the data files are still writable, and rewrites any lost files from memory.
    ///
    /// Any problem is stored in ``saveBlocker``. If nothing is wrong, this method only queries
    /// metadata, and neither reads nor writes the contents of a file.
    package mutating func checkAndRestoreFiles() {
        if let writeAccessError {
            saveBlocker = .failed(writeAccessError)
            return
        }
        restoreFiles()
        guard saveBlocker == nil, logDamage == nil else { return }
        try? restorePeersFile()
    }

    /// Rewrites and flushes the file `peers`, so that even an idle peer notices when its disk
    /// hangs.
    ///
    /// This file is used because no vote or acknowledged entry depends on it.
    package mutating func probeDisk() {
        guard saveBlocker == nil, logDamage == nil, clusterMemory != ClusterMemory() else { return }
        try? peersFile.write(clusterMemory, flushing: true)
    }

    /// The error that prevents the files `state` and `log` from being opened for writing.
    ///
    /// The value is `nil` if the files can be opened, or if they are missing. Checking the mount
    /// flags instead would not be enough: after an error, ext4 refuses writes without setting a
    /// flag.
    private var writeAccessError: SystemError? {
        do throws(SystemError) {
            for name in [FileName.state, .log] { _ = try opener.directory.open(name.rawValue) }
            return nil
        } catch {
            return error.isAccessFailure || error.number == .inputOutput ? error : nil
        }
    }

    /// Rewrites any lost files, so that the next start finds everything that was saved.
    ///
    /// If the files cannot be rewritten, this method sets ``saveBlocker``.
    ///
    /// Set `afterAppending` if the last save only appended entries. An intact log file then ends
    /// the check early, which cuts the cost to a third. If another file has been lost, a later
    /// check restores it. That is no worse than losing the file just after the save.
    mutating func restoreFiles(afterAppending: Bool = false) {
        if afterAppending, let logFile,
            (try? isFileIntact(.log, logFile.handle, logFile.capacity, logFile.truncationDetector))
                == true
        {
            return
        }
        do throws(StorageError) {
            let lost = try withStorageErrors { () throws(SystemError) in try lostFiles() }
            if !lost.isEmpty { try recreateDirectoryIfDeleted() }
            staleFiles.formUnion(lost)
            try withStorageErrors { () throws(SystemError) in try rewriteStaleFiles() }
            rewrittenFiles += lost.map(\.rawValue)
            saveBlocker = nil
        } catch {
            saveBlocker = error
        }
    }

    /// Returns the files that have been removed, replaced by another file, or truncated.
    private func lostFiles() throws(SystemError) -> [FileName] {
        var lost: [FileName] = []
        if try status(of: .identity)?.size != IdentityFileFormat.size(with: membershipRecord) {
            lost.append(.identity)
        }
        if try !isFileIntact(
            .state, stateFile.handle, StateFileFormat.size, stateFile.truncationDetector)
        {
            lost.append(.state)
        }
        if let logFile,
            try !isFileIntact(.log, logFile.handle, logFile.capacity, logFile.truncationDetector)
        {
            lost.append(.log)
        }
        return lost
    }

    /// Returns whether an open file is still at its path and has not been truncated below `size`
    /// bytes.
    private func isFileIntact(
        _ name: FileName, _ file: OpenFile, _ size: Int, _ detector: TruncationDetector
    ) throws(SystemError) -> Bool {
        guard !detector.wasTruncated, let found = try status(of: name) else { return false }
        return try found.id == file.status().id && found.size >= size
    }

    private func status(of name: FileName) throws(SystemError) -> FileStatus? {
        try opener.files.status(of: opener.path(of: name))
    }

    /// Recreates and locks the data directory if it has been deleted.
    ///
    /// A directory that was only moved or unmounted is not recreated, because it may be put back
    /// later. Its files would then lack everything that the peer had saved in the new directory.
    ///
    /// - Throws: ``StorageError`` if the directory was moved or unmounted, or if the path now holds
    ///   another peer's files.
    private mutating func recreateDirectoryIfDeleted() throws(StorageError) {
        var opener = self.opener
        let isAtPath = try withStorageErrors { () throws(SystemError) in
            try opener.files.status(of: opener.path)?.id == opener.directory.status().id
        }
        if !isAtPath {
            guard try opener.openAndReadFile(.state) == nil else {
                throw .moved(directory: opener.path)
            }
            opener = try DirectoryOpener(opener.path, of: opener.owner, in: opener.files)
            try withStorageErrors { () throws(SystemError) in
                try DirectoryPath(opener.path).flushParents(in: opener.files)
            }
        }
        if let found = try opener.openAndReadFile(.identity) {
            let header = FileHeader(kind: .identity, owner: opener.owner)
            _ = try header.version(in: found.bytes[...], of: opener.path(of: .identity))
        }
        self.opener = opener
    }

    /// Rewrites the lost or outdated files from the data in memory.
    ///
    /// The file `identity` is written first. If the peer crashes before the other files are
    /// written, the next start therefore sees a damaged directory, and does not treat it as a new
    /// one.
    private mutating func rewriteStaleFiles() throws(SystemError) {
        guard !staleFiles.isEmpty else { return }
        // A deleted log file keeps its disk space for as long as it is open.
        if let log = logFile?.handle, try !log.status().isLinked { try log.truncate(to: 0) }
        if staleFiles.contains(.identity) {
            _ = try replace(
                .identity,
                by: IdentityFileFormat(owner: opener.owner).encoded(with: membershipRecord))
        }
        if staleFiles.contains(.state) {
            let format = stateFile.format
            let newest = stateFile.newest
            let handle = try replace(.state, by: format.encodeFile(with: newest))
            stateFile = StateFile(handle: handle, format: format, newest: newest)
        }
        if staleFiles.contains(.log), logFile != nil {
            if let spaceError = try replaceLog(with: snapshot, log) { throw spaceError }
            try saveLogSizeIfGrown()
        }
        staleFiles = []
    }

    /// Replaces a file atomically with these bytes, and returns the new file once it is on the
    /// disk.
    func replace(_ name: FileName, by bytes: [UInt8]) throws(SystemError) -> OpenFile {
        let file = try opener.directory.createAndFlush(name.temporaryName, contents: bytes)
        try opener.directory.commitTemporaryFile(name)
        return file
    }

    /// Writes the file `peers` again if it has been removed.
    ///
    /// The caller may ignore a failure, because no vote or acknowledged entry depends on this file.
    private mutating func restorePeersFile() throws(SystemError) {
        let clusterMemory = clusterMemory
        guard clusterMemory != ClusterMemory(), try status(of: .peers) == nil else { return }
        peersFile = PeersFile(in: opener.directory, of: opener.owner)
        try peersFile.write(clusterMemory)
    }
}
