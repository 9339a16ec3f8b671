import RaftPOSIX
import Raft

// Files that are removed, replaced or closed to writing while the peer runs.
extension DataDirectory {
    /// The free bytes of the disk and the written bytes of the log; `nil` while there is no lack.
    ///
    /// A snapshot is no larger than the log, so four times its size leave time for a decision.
    package var room: (free: Int, log: Int)? {
        guard let logFile, let free = place.directory.freeBytes, free < 4 * logFile.capacity else {
            return nil
        }
        return (free, logFile.size)
    }

    /// Finds out whether a change could be saved, and writes lost files anew (``obstacle``).
    ///
    /// While all is well, this only asks the kernel, and neither reads nor writes a file.
    package mutating func inspect() {
        if let denial {
            obstacle = .failed(denial)
            return
        }
        restoreFiles()
        guard obstacle == nil, damage == nil else { return }
        try? restoreMemory()
    }

    /// Writes the file `peers` again, and waits for the disk; no promise rests on that file.
    package mutating func probe() {
        guard obstacle == nil, damage == nil, memory != ClusterMemory() else { return }
        try? peersFile.write(memory, flushing: true)
    }

    /// Why the files cannot be opened for writing; `nil` if they can, or if they are missing.
    ///
    /// The flags of the mount would not do: after an error, ext4 refuses writes without setting one.
    private var denial: SystemError? {
        do throws(SystemError) {
            for name in [FileName.state, .log] { _ = try place.directory.open(name.rawValue) }
            return nil
        } catch {
            return error.isDenial || error.number == .inputOutput ? error : nil
        }
    }

    /// Makes sure that the next start finds everything that was saved, or sets ``obstacle``.
    ///
    /// After a save that has only appended entries, a log in its place is enough, at a third of the
    /// cost. The loss of another file counts as one that has come just after the save.
    mutating func restoreFiles(afterAppending: Bool = false) {
        if afterAppending, let logFile,
            (try? isInPlace(.log, logFile.handle, logFile.capacity, logFile.watch)) == true
        {
            return
        }
        do throws(StorageError) {
            let lost = try asking { () throws(SystemError) in try lostFiles() }
            if !lost.isEmpty { try reclaimDirectory() }
            stale.formUnion(lost)
            try asking { () throws(SystemError) in try rewriteStaleFiles() }
            rewritten += lost.map(\.rawValue)
            obstacle = nil
        } catch {
            obstacle = error
        }
    }

    /// The files whose path leads to nothing, to another file, or to one that was truncated.
    private func lostFiles() throws(SystemError) -> [FileName] {
        var lost: [FileName] = []
        if try status(of: .identity)?.size != IdentityImage.size(with: record) {
            lost.append(.identity)
        }
        if try !isInPlace(.state, stateFile.handle, StateImage.size, stateFile.watch) {
            lost.append(.state)
        }
        if let logFile, try !isInPlace(.log, logFile.handle, logFile.capacity, logFile.watch) {
            lost.append(.log)
        }
        return lost
    }

    private func isInPlace(
        _ name: FileName, _ file: OpenFile, _ size: Int, _ watch: CutWatch
    ) throws(SystemError) -> Bool {
        guard !watch.wasCut, let found = try status(of: name) else { return false }
        return try found.id == file.status().id && found.size >= size
    }

    private func status(of name: FileName) throws(SystemError) -> FileStatus? {
        try place.files.status(of: place.path(of: name))
    }

    /// Makes and locks the directory anew if it is gone, unless that would harm other files.
    ///
    /// The files of a directory that was moved or unmounted may be used again, so they must not
    /// become an old copy.
    private mutating func reclaimDirectory() throws(StorageError) {
        var place = self.place
        let isAtPath = try asking { () throws(SystemError) in
            try place.files.status(of: place.path)?.id == place.directory.status().id
        }
        if !isAtPath {
            guard try place.read(.state) == nil else { throw .moved(directory: place.path) }
            place = try DirectoryOpener(place.path, of: place.owner, in: place.files)
            try asking { () throws(SystemError) in
                try Path(place.path).flushParents(in: place.files)
            }
        }
        if let found = try place.read(.identity) {
            let header = FileHeader(kind: .identity, owner: place.owner)
            _ = try header.version(in: found.bytes[...], of: place.path(of: .identity))
        }
        self.place = place
    }

    /// Writes the stale files from memory, the identity first: after a crash in between, the
    /// directory counts as damaged, and never as empty.
    private mutating func rewriteStaleFiles() throws(SystemError) {
        guard !stale.isEmpty else { return }
        // A log without a name keeps its room as long as it is open.
        if let log = logFile?.handle, try !log.status().hasName { try log.truncate(to: 0) }
        if stale.contains(.identity) {
            _ = try replace(.identity, by: IdentityImage(owner: place.owner).encoded(with: record))
        }
        if stale.contains(.state) {
            let image = stateFile.image
            let newest = stateFile.newest
            let handle = try replace(.state, by: image.file(with: newest))
            stateFile = StateFile(handle: handle, image: image, newest: newest)
        }
        if stale.contains(.log), logFile != nil {
            if let lackOfRoom = try replaceLog(with: snapshot, log) { throw lackOfRoom }
            try promiseLog()
        }
        stale = []
    }

    func replace(_ name: FileName, by bytes: [UInt8]) throws(SystemError) -> OpenFile {
        let file = try place.directory.make(name.unfinished, of: bytes)
        try place.directory.finish(name)
        return file
    }

    /// Writes the memory of the others anew if its file is gone; no promise rests on it.
    private mutating func restoreMemory() throws(SystemError) {
        let memory = memory
        guard memory != ClusterMemory(), try status(of: .peers) == nil else { return }
        peersFile = PeersFile(in: place.directory, of: place.owner)
        try peersFile.write(memory)
    }
}
