import RaftPOSIX
package import Raft

/// Creates the files of a new data directory, or reads those of an existing one.
///
/// A value of this type holds the open directory, its path and its owner. `DataDirectory.open`
/// calls `createFiles()` if the directory has no file `identity`, and then calls
/// `loadDataDirectory`. The resulting `DataDirectory` keeps this value in order to access the
/// directory later.
struct DirectoryOpener<Files: FileSystem> {
    typealias OpenFile = Files.OpenDirectory.OpenFile

    let files: Files
    let path: String
    let owner: DataDirectoryOwner
    let directory: Files.OpenDirectory

    /// Opens and locks the directory at this path, and creates it if it does not exist.
    init(_ path: String, of owner: DataDirectoryOwner, in files: Files) throws(StorageError) {
        try withStorageErrors { () throws(SystemError) in
            try DirectoryPath(path).createWithParents(in: files)
        }
        try self.init(at: path, of: owner, in: files)
        guard try withStorageErrors(directory.lock) else { throw .locked(directory: path) }
    }

    /// Opens the directory at this path without locking it.
    init(at path: String, of owner: DataDirectoryOwner, in files: Files) throws(StorageError) {
        self.files = files
        self.path = path
        self.owner = owner
        directory = try withStorageErrors { () throws(SystemError) in try files.openDirectory(path)
        }
    }

    func path(of name: FileName) -> String { path + ("/" + name.rawValue) }

    /// Opens a file in the data directory and reads all of it.
    ///
    /// When reading the log, pass the size that is saved in `state` as `savedLogSize`. It
    /// determines how large the file may be.
    ///
    /// - Returns: The open file and its contents, or `nil` if the file does not exist.
    /// - Throws: ``StorageError`` if the file cannot be read. A file that is larger than any valid
    ///   one is rejected without being loaded.
    func openAndReadFile(
        _ name: FileName, savedLogSize: Int = 0
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8])? {
        guard
            let file = try withStorageErrors({ () throws(SystemError) in
                try directory.open(name.rawValue)
            })
        else { return nil }
        let size = try withStorageErrors(file.status).size
        if size > FormatLimits.maximumIdentitySize {
            let start = try withStorageErrors { () throws(SystemError) in
                try file.read(atMost: 4_096)
            }
            // A newer format may allow larger files. Check the header first, so that such a file is
            // reported as newer and not as damaged.
            if let kind = FileHeader.FileKind(
                rawValue: String(decoding: start.prefix(8), as: UTF8.self))
            {
                _ = try FileHeader(kind: kind, owner: owner).version(
                    in: start[...], of: path(of: name))
            }
            let expectedSize = max(0, savedLogSize - LogLayout.sizeOfEarlierLogFiles(in: start))
            guard name == .log, size - expectedSize <= FormatLimits.maximumUnrecordedLogGrowth
            else {
                throw .damaged(file: path(of: name), offset: 0, .size(size))
            }
        }
        return (
            file, try withStorageErrors { () throws(SystemError) in try file.read(atMost: size) }
        )
    }
}

/// The names of the files in a data directory.
enum FileName: String {
    /// The file that names the peer and its cluster, and holds the membership record.
    ///
    /// It is written last when a directory is initialized.
    case identity

    /// The file that holds the term and the vote.
    case state

    /// The file that holds the snapshot and the log entries.
    case log

    /// The most recent log that was found damaged, which is kept for the operator.
    case damagedLog = "log.damaged"

    /// A backup of a log that this peer had to give up.
    ///
    /// This happens when the other peers have recovered the cluster without this peer. The backup
    /// is kept for the operator. Further backups have a number appended to the name.
    case replacedLog = "log.replaced"

    /// An optional file that holds what the peer remembers about the other peers.
    case peers

    /// The temporary name for a new version of this file, such as `log.new`.
    ///
    /// The new version is renamed once it is complete.
    var temporaryName: String { rawValue + ".new" }
}

extension Directory {
    /// Creates a file with these bytes, and waits until they are on the disk.
    func createAndFlush(_ name: String, contents bytes: [UInt8]) throws(SystemError) -> OpenFile {
        let file = try create(name)
        try file.write(bytes, at: 0)
        try file.flush()
        return file
    }

    /// Renames a temporary file such as `log.new` to its final name, and waits until the rename is
    /// on the disk.
    func commitTemporaryFile(_ name: FileName) throws(SystemError) {
        try rename(name.temporaryName, to: name.rawValue)
        try flush()
    }
}

extension DirectoryOpener {
    /// Creates the files of a new peer.
    ///
    /// The file `identity` is written last, when everything else is on the disk. A peer whose
    /// directory lacks this file has therefore never voted or acknowledged an entry, so after an
    /// interruption the next start can simply begin again.
    func createFiles() throws(StorageError) {
        try throwIfIdentityFileWasLost()
        try withStorageErrors { () throws(SystemError) in
            _ = try directory.createAndFlush(
                FileName.state.rawValue, contents: StateFileFormat(owner: owner).initialContents)
            _ = try directory.createAndFlush(
                FileName.log.rawValue, contents: LogFileFormat(owner: owner).initialContents)
            try directory.flush()
            try DirectoryPath(path).flushParents(in: files)
            let identity = FileHeader(kind: .identity, owner: owner).encoded
            _ = try directory.createAndFlush(FileName.identity.temporaryName, contents: identity)
            try directory.rename(FileName.identity.temporaryName, to: FileName.identity.rawValue)
        }
    }

    /// Throws an error if a directory without an `identity` file has been used before.
    ///
    /// If `state` shows that the peer has taken part in a cluster, somebody has removed `identity`.
    /// Initializing the directory again would erase the peer's term and vote.
    func throwIfIdentityFileWasLost() throws(StorageError) {
        guard let state = try openAndReadFile(.state),
            try StateFileFormat(owner: owner).hasNonEmptyState(state.bytes, of: path(of: .state))
        else { return }
        throw .damaged(file: path(of: .identity), offset: 0, .missing)
    }
}

/// The path of a directory, with methods to create the directory and to flush its parents.
struct DirectoryPath {
    let text: String

    init(_ text: String) { self.text = text }

    /// The path of the parent directory.
    ///
    /// The root directory is its own parent.
    var parent: DirectoryPath { DirectoryPath(text.parentDirectory) }

    /// Creates the directory and any missing parent directories.
    func createWithParents(in files: some FileSystem) throws(SystemError) {
        do {
            try files.makeDirectory(text)
        } catch let error where error.number == .notFound && parent.text != text {
            try parent.createWithParents(in: files)
            try files.makeDirectory(text)
        }
    }

    /// Flushes every ancestor of this directory, so that the names of newly created directories are
    /// on the disk.
    ///
    /// All ancestors are flushed, because an earlier start may have created some of them and been
    /// killed before flushing them.
    func flushParents(in files: some FileSystem) throws(SystemError) {
        var path = self
        while path.parent.text != path.text {
            path = path.parent
            do {
                try files.openDirectory(path.text).flush()
            } catch let error where [.accessDenied, .invalidArgument].contains(error.number) {
                // If this program may not read a directory, it did not create it. And some
                // directories cannot be flushed at all, such as those of a read-only image.
                continue
            }
        }
    }
}

/// Whether a data directory is new, has been used before, or is in use right now.
package enum DataDirectoryStatus: Hashable, Sendable {
    /// No peer has ever run with this directory.
    case blank
    /// A peer has run with this directory, but is not running now.
    case idle
    /// A running process holds the lock on this directory.
    case inUse
}

extension DataDirectory {
    /// Checks whether this peer could open the data directory at this path, without changing
    /// anything in it.
    ///
    /// If another process is using the directory, only the owner is checked, because the other
    /// files may be changing.
    package static func directoryStatus(
        _ path: String, of owner: DataDirectoryOwner, in files: Files
    ) throws(StorageError) -> DataDirectoryStatus {
        let opener = try DirectoryOpener(at: path, of: owner, in: files)
        let didLock = try withStorageErrors(opener.directory.lock)
        guard try opener.openAndReadFile(.identity) != nil else {
            if didLock { try opener.throwIfIdentityFileWasLost() }
            return didLock ? .blank : .inUse
        }
        try opener.verifyOwnerAndReadMembership()
        guard didLock else { return .inUse }
        _ = try opener.recoverLog(opener.recoverState().file.newest)
        return .idle
    }

    /// Returns how many bytes the log in this directory could occupy, which is the free disk space
    /// plus the log's current size.
    ///
    /// The result is `nil` if the free space is unknown. If the data directory does not exist yet,
    /// pass the path of an ancestor that does.
    package static func spaceAvailableForLog(_ path: String, in files: Files) -> Int? {
        guard let free = (try? files.openDirectory(path))?.freeBytes else { return nil }
        let log = try? files.status(of: "\(path)/\(FileName.log.rawValue)")
        return free + (log?.size ?? 0)
    }

    /// Reads which peer owns the data directory at this path.
    ///
    /// The result is `nil` if the directory has no readable `identity` file.
    package static func readOwner(_ path: String, in files: Files) -> DataDirectoryOwner? {
        let file = try? files.openDirectory(path).open(FileName.identity.rawValue)
        guard let header = try? file?.read(atMost: FileHeader.size)[...],
            header.count == FileHeader.size, header.hasValidChecksum
        else { return nil }
        return FileHeader.owner(in: header)
    }

    /// Reads the membership record and the owner of the data directory at this path.
    ///
    /// The result is `nil` if the directory has no readable membership record.
    package static func readMembershipRecord(
        _ path: String, in files: Files
    ) -> (owner: DataDirectoryOwner, record: [UInt8])? {
        let name = FileName.identity.rawValue
        guard
            let bytes = try? files.openDirectory(path).open(name)?.read(
                atMost: FormatLimits.maximumIdentitySize),
            bytes.count > FileHeader.size, let owner = FileHeader.owner(in: bytes[...]),
            let record = try? IdentityFileFormat(owner: owner).decodeMembershipRecord(
                in: bytes, of: name)
        else { return nil }
        return (owner, record)
    }

    /// Reads what the owner of the data directory at this path remembers about the other peers.
    ///
    /// The result is empty if there is no readable `peers` file. This method may be called while
    /// another process is using the directory.
    package static func readClusterMemory(
        _ path: String, of owner: DataDirectoryOwner, in files: Files
    ) -> ClusterMemory {
        guard let directory = try? files.openDirectory(path) else { return ClusterMemory() }
        return PeersFile(in: directory, of: owner).newest.memory
    }
}
