package import RaftPOSIX

/// Why durable state cannot be read or saved.
package enum StorageError: Error, Hashable, Sendable {
    case damaged(file: String, offset: Int, Damage)

    case foreign(file: String, owner: Owner, expected: Owner)

    /// A later version of this program wrote the file; this program reads the format up to `known`.
    case newer(file: String, version: UInt32, known: UInt32)

    case locked(directory: String)

    /// The directory was moved or unmounted while the peer used it.
    case moved(directory: String)

    /// A system call failed; only reading the data back can tell whether it is on the disk.
    case failed(SystemError)

    package enum Damage: Hashable, Sendable {
        case missing

        case size(Int)

        /// The beginning of the file cannot be read.
        case header

        /// No copy of a revision can be read.
        case revision

        /// The membership record cannot be read.
        case members

        /// The snapshot of the state machine cannot be read.
        case snapshot

        /// The entries here cannot be read, and a crash alone does not explain it.
        case entries

        /// The entries end here, although they were once flushed up to this later offset.
        case endsBefore(Int)

        /// The file ends here, although it was once flushed with this greater size.
        case truncated(from: Int)
    }
}

extension StorageError {
    package var exitStatus: ExitStatus {
        switch self {
        case .damaged, .foreign, .newer: .badConfiguration
        case .failed, .moved: .diskFailed
        case .locked: .systemCallFailed
        }
    }
}

extension StorageError: CustomStringConvertible {
    /// One line with the problem, the place, and the remedy.
    package var description: String { "\(problem); \(remedy)" }

    /// The problem and the place.
    package var problem: String {
        switch self {
        case .damaged(let file, let offset, let damage): "\(file), byte \(offset): \(damage)"
        case .foreign(let file, let owner, let expected):
            "\(file) belongs to \(owner), not to \(expected)"
        case .newer(let file, let version, let known):
            "\(file) has format version \(version), and this program knows up to \(known)"
        case .locked(let directory): "\(directory) is in use by another process"
        case .moved(let directory): "\(directory) was moved or unmounted"
        case .failed(let error): "\(error)"
        }
    }

    /// Whether the log is damaged or missing, which the other peers can repair.
    package var isLogDamage: Bool {
        guard case .damaged(let file, _, _) = self else { return false }
        return file.hasSuffix("/\(FileName.log.rawValue)")
    }

    private var remedy: String {
        switch self {
        case .damaged:
            "move the data directory away and start again (the peer then asks the others before it "
                + "votes); never restore an old copy"
        case .foreign(_, let owner, let expected) where owner.cluster == expected.cluster:
            "a peer keeps its id, and needs a data directory of its own"
        case .foreign: "give each peer a data directory of its own"
        case .newer: "start the newer program"
        case .locked: "stop that one first, or give this peer another data directory"
        case .moved: "put it back"
        case .failed(let error): Self.advice(after: error.number)
        }
    }

    private static func advice(after number: ErrorNumber) -> String {
        switch number {
        case .noSpace, .quotaExceeded: "make room on the disk and start again"
        case .readOnlyFileSystem: "mount the file system for writing and start again"
        case .accessDenied, .notPermitted: "let this user write there and start again"
        case .tooManyOpenFiles:
            "raise the limit of open files (LimitNOFILE= of systemd, or ulimit -n)"
        case .notADirectory: "name a directory that is one, or can be made"
        default: "check the disk, and start again: the next start reads back what is really there"
        }
    }
}

extension StorageError.Damage: CustomStringConvertible {
    /// The problem, without the place.
    package var description: String {
        switch self {
        case .missing: "the file is missing"
        case .size(let size): "the file has a wrong size, \(size) bytes"
        case .header: "the beginning of the file is damaged"
        case .revision: "both copies are damaged"
        case .members: "the list of members is damaged"
        case .snapshot: "the snapshot is damaged"
        case .entries: "the entries are damaged"
        case .endsBefore(let end): "the entries end here, but had been saved up to byte \(end)"
        case .truncated(let size): "the file ends here, but had been saved with \(size) bytes"
        }
    }
}

extension SystemError {
    /// Whether the disk is full, or this user's share of it.
    var isOutOfSpace: Bool { number == .noSpace || number == .quotaExceeded }

    /// Whether no file can be opened until another one is closed.
    var isOutOfDescriptors: Bool {
        number == .tooManyOpenFiles || number == .tooManyOpenFilesInSystem
    }

    /// Whether a person has taken the files or the right to write away, and can give them back.
    var isDenial: Bool {
        [.readOnlyFileSystem, .notFound, .accessDenied, .notPermitted].contains(number)
    }
}

/// Runs system calls, and returns their result.
func asking<Answer>(_ body: () throws(SystemError) -> Answer) throws(StorageError) -> Answer {
    do { return try body() } catch { throw .failed(error) }
}
