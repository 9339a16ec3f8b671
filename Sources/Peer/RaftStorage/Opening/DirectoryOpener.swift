import RaftPOSIX
package import Raft

/// A data directory that is being created or read.
struct DirectoryOpener<Files: FileSystem> {
    typealias OpenFile = Files.OpenDirectory.OpenFile

    let files: Files
    let path: String
    let owner: Owner
    let directory: Files.OpenDirectory

    /// Opens and locks the directory at this path, and creates it if it is missing.
    init(_ path: String, of owner: Owner, in files: Files) throws(StorageError) {
        try asking { () throws(SystemError) in try Path(path).make(in: files) }
        try self.init(at: path, of: owner, in: files)
        guard try asking(directory.lock) else { throw .locked(directory: path) }
    }

    /// Opens the directory at this path without locking it.
    init(at path: String, of owner: Owner, in files: Files) throws(StorageError) {
        self.files = files
        self.path = path
        self.owner = owner
        directory = try asking { () throws(SystemError) in try files.openDirectory(path) }
    }

    func path(of name: FileName) -> String { path + ("/" + name.rawValue) }

    /// Opens and reads a file; `nil` if there is no such file.
    ///
    /// - Parameters:
    ///   - name: The file.
    ///   - promised: For the log, its size as `state` has it.
    /// - Returns: The open file and its bytes.
    /// - Throws: ``StorageError``, without reading it, if it is larger than such a file can be.
    func read(
        _ name: FileName, promised: Int = 0
    ) throws(StorageError) -> (file: OpenFile, bytes: [UInt8])? {
        guard let file = try asking({ () throws(SystemError) in try directory.open(name.rawValue) })
        else { return nil }
        let size = try asking(file.status).size
        if size > FormatLimits.identityBytes {
            let start = try asking { () throws(SystemError) in try file.read(atMost: 4_096) }
            // A later format may have larger files, and its header says so.
            if let kind = FileHeader.Kind(
                rawValue: String(decoding: start.prefix(8), as: UTF8.self))
            {
                _ = try FileHeader(kind: kind, owner: owner).version(
                    in: start[...], of: path(of: name))
            }
            let room = max(0, promised - LogLayout.precedingBytes(in: start))
            guard name == .log, size - room <= FormatLimits.unpromisedLogBytes else {
                throw .damaged(file: path(of: name), offset: 0, .size(size))
            }
        }
        return (file, try asking { () throws(SystemError) in try file.read(atMost: size) })
    }
}

/// The files of a data directory.
enum FileName: String {
    /// The owner of the directory and its cluster's members; written last when the directory is made.
    case identity

    case state

    case log

    /// The last log that could not be read, kept for the operator.
    case damagedLog = "log.damaged"

    /// A log that a later history has replaced, kept for the operator; further ones have a number.
    case replacedLog = "log.replaced"

    /// The peer's memory of the others; this file may be missing.
    case peers

    /// The name of the file that replaces this one, until all of it is on the disk.
    var unfinished: String { rawValue + ".new" }
}

extension Directory {
    /// Writes a file, and returns when its bytes are on the disk.
    func make(_ name: String, of bytes: [UInt8]) throws(SystemError) -> OpenFile {
        let file = try create(name)
        try file.write(bytes, at: 0)
        try file.flush()
        return file
    }

    /// Gives an unfinished file its name, and returns when that is on the disk.
    func finish(_ name: FileName) throws(SystemError) {
        try rename(name.unfinished, to: name.rawValue)
        try flush()
    }
}

extension DirectoryOpener {
    /// Creates the files of a new peer.
    ///
    /// The identity comes last, when everything else is on the disk. So a directory without one
    /// never promised anything, and after an interruption, the next start simply begins again.
    func make() throws(StorageError) {
        try refuseLostIdentity()
        try asking { () throws(SystemError) in
            _ = try directory.make(FileName.state.rawValue, of: StateImage(owner: owner).blank)
            _ = try directory.make(FileName.log.rawValue, of: LogImage(owner: owner).blank)
            try directory.flush()
            try Path(path).flushParents(in: files)
            let identity = FileHeader(kind: .identity, owner: owner).encoded
            _ = try directory.make(FileName.identity.unfinished, of: identity)
            try directory.rename(FileName.identity.unfinished, to: FileName.identity.rawValue)
        }
    }

    /// A directory whose state contains promises had an identity, which was removed.
    func refuseLostIdentity() throws(StorageError) {
        guard let state = try read(.state),
            try StateImage(owner: owner).holdsPromises(state.bytes, of: path(of: .state))
        else { return }
        throw .damaged(file: path(of: .identity), offset: 0, .missing)
    }
}

struct Path {
    let text: String

    init(_ text: String) { self.text = text }

    /// The directory that contains this one; the root contains itself.
    var parent: Path {
        let name = text.drop(suffix: "/")
        guard let slash = name.lastIndex(of: "/") else {
            return Path(text.hasPrefix("/") ? "/" : ".")
        }
        let parent = name[..<slash].drop(suffix: "/")
        return Path(parent.isEmpty ? "/" : String(parent))
    }

    /// Creates the directory, and the missing ones above it.
    func make(in files: some FileSystem) throws(SystemError) {
        do {
            try files.makeDirectory(text)
        } catch let error where error.number == .notFound && parent.text != text {
            try parent.make(in: files)
            try files.makeDirectory(text)
        }
    }

    /// Flushes all directories above this one, so that the names of new directories are on the
    /// disk.
    ///
    /// An earlier start may have created some of them before it was killed.
    func flushParents(in files: some FileSystem) throws(SystemError) {
        var path = self
        while path.parent.text != path.text {
            path = path.parent
            do {
                try files.openDirectory(path.text).flush()
            } catch let error where [.accessDenied, .invalidArgument].contains(error.number) {
                // This program did not create a directory that it may not read, and some cannot be
                // flushed, such as one of a read-only image.
                continue
            }
        }
    }
}

extension StringProtocol where SubSequence == Substring {
    /// The text without this character at its end, however often it occurs there.
    fileprivate func drop(suffix character: Character) -> Substring {
        var rest = self[...]
        while rest.last == character { rest.removeLast() }
        return rest
    }
}

/// Whether a peer uses its data directory.
package enum Occupancy: Hashable, Sendable {
    /// No peer has run on it.
    case blank
    /// A peer has run on it, but does not run now.
    case idle
    /// A process of the peer is using it.
    case inUse
}

extension DataDirectory {
    /// Checks whether this owner could open the directory at this path, and changes nothing in it.
    ///
    /// While another process writes there, only the owner can be checked.
    package static func examine(
        _ path: String, of owner: Owner, in files: Files
    ) throws(StorageError) -> Occupancy {
        let opener = try DirectoryOpener(at: path, of: owner, in: files)
        let isFree = try asking(opener.directory.lock)
        guard try opener.read(.identity) != nil else {
            if isFree { try opener.refuseLostIdentity() }
            return isFree ? .blank : .inUse
        }
        try opener.checkIdentity()
        guard isFree else { return .inUse }
        _ = try opener.recoverLog(opener.recoverState().file.newest)
        return .idle
    }

    /// How many bytes the log at this path can take, with those that it has; `nil` if unknown.
    ///
    /// The path may be that of a directory above one that does not exist yet.
    package static func examineRoom(_ path: String, in files: Files) -> Int? {
        guard let free = (try? files.openDirectory(path))?.freeBytes else { return nil }
        let log = try? files.status(of: "\(path)/\(FileName.log.rawValue)")
        return free + (log?.size ?? 0)
    }

    /// The owner of the directory at this path; `nil` if there is none, or if it cannot be read.
    package static func examineOwner(_ path: String, in files: Files) -> Owner? {
        let file = try? files.openDirectory(path).open(FileName.identity.rawValue)
        guard let header = try? file?.read(atMost: FileHeader.size)[...],
            header.count == FileHeader.size, header.hasValidChecksum
        else { return nil }
        return FileHeader.owner(in: header)
    }

    /// The owner of the directory at this path and its membership record; `nil` if there is none.
    package static func examineRecord(
        _ path: String, in files: Files
    ) -> (owner: Owner, record: [UInt8])? {
        let name = FileName.identity.rawValue
        guard
            let bytes = try? files.openDirectory(path).open(name)?.read(
                atMost: FormatLimits.identityBytes),
            bytes.count > FileHeader.size, let owner = FileHeader.owner(in: bytes[...]),
            let record = try? IdentityImage(owner: owner).record(in: bytes, of: name)
        else { return nil }
        return (owner, record)
    }

    /// The owner's memory of the other peers, if the directory has one; another process may use it.
    package static func examineMemory(
        _ path: String, of owner: Owner, in files: Files
    ) -> ClusterMemory {
        guard let directory = try? files.openDirectory(path) else { return ClusterMemory() }
        return PeersFile(in: directory, of: owner).newest.memory
    }
}
