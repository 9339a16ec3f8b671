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

    func path(of name: FileName) -> String { "\(path)/\(name.rawValue)" }

    /// Opens and reads a file; `nil` if there is no such file.
    func read(_ name: FileName) throws(StorageError) -> (file: OpenFile, bytes: [UInt8])? {
        try asking { () throws(SystemError) in
            guard let file = try directory.open(name.rawValue) else { return nil }
            return (file, try file.read(atMost: .max))
        }
    }
}

/// The files of a data directory.
enum FileName: String {
    /// The owner of the directory; written last when the directory is created, and never again.
    case identity

    /// The identity, until all of it is on the disk.
    case unfinishedIdentity = "identity.new"

    case state

    case log

    /// The next log file, until all of it is on the disk.
    case unfinishedLog = "log.new"

    /// The peer's memory of the others; this file may be missing.
    case peers
}

extension DirectoryOpener {
    /// Creates the files of a new peer.
    ///
    /// The identity comes last, when everything else is on the disk. So a directory without one
    /// never promised anything, and after an interruption, the next start simply begins again.
    func make() throws(StorageError) {
        try refuseLostIdentity()
        try asking { () throws(SystemError) in
            try make(.state, of: StateImage(owner: owner).blank)
            try make(.log, of: LogImage(owner: owner).blank)
            try directory.flush()
            try Path(path).flushParents(in: files)
            try make(.unfinishedIdentity, of: FileHeader(kind: .identity, owner: owner).encoded)
            try directory.rename(
                FileName.unfinishedIdentity.rawValue, to: FileName.identity.rawValue)
        }
    }

    /// A directory whose state contains promises had an identity, which was removed.
    func refuseLostIdentity() throws(StorageError) {
        guard let state = try read(.state),
            try StateImage(owner: owner).holdsPromises(state.bytes, of: path(of: .state))
        else { return }
        throw .damaged(file: path(of: .identity), offset: 0, .missing)
    }

    private func make(_ name: FileName, of bytes: [UInt8]) throws(SystemError) {
        let file = try directory.create(name.rawValue)
        try file.write(bytes, at: 0)
        try file.flush()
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
        _ = try opener.recover()
        return .idle
    }

    /// The owner's memory of the other peers, if the directory has one; another process may use it.
    package static func examineMemory(
        _ path: String, of owner: Owner, in files: Files
    ) -> ClusterMemory {
        guard let directory = try? files.openDirectory(path) else { return ClusterMemory() }
        return PeersFile(in: directory, of: owner).newest.memory
    }
}
