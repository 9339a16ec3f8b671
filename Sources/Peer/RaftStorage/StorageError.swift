package import RaftPOSIX

/// An error that prevents a peer from reading or writing its data directory.
package enum StorageError: Error, Hashable, Sendable {
    /// A file is missing or corrupt, and `offset` is the byte at which the problem was found.
    case damaged(file: String, offset: Int, Damage)

    /// A file belongs to another peer or to another cluster.
    case foreign(file: String, owner: DataDirectoryOwner, expected: DataDirectoryOwner)

    /// A newer release wrote the file in a format that this program cannot read.
    ///
    /// `known` is the latest format version that this program supports.
    case newerFormat(file: String, version: UInt32, known: UInt32)

    /// Another process holds the lock on the data directory.
    case locked(directory: String)

    /// The data directory was moved or unmounted while the peer was using it.
    case moved(directory: String)

    /// A system call failed.
    ///
    /// After a failed write, only reading the data back can show whether it reached the disk.
    case failed(SystemError)

    /// The ways in which a data file can be damaged.
    package enum Damage: Hashable, Sendable {
        case missing

        /// The file has this size in bytes, which is invalid for a file of its kind.
        case size(Int)

        /// The header of the file is unreadable.
        case header

        /// Both copies of a revision in the file `state` are unreadable.
        case revision

        /// The membership record cannot be read.
        case members

        /// The snapshot of the state machine cannot be read.
        case snapshot

        /// The log entries at the reported offset are unreadable, and an interrupted write does not
        /// explain it.
        case entries

        /// Entries are missing from the end of the log.
        ///
        /// The value is the byte offset up to which entries had been flushed.
        case endsBefore(Int)

        /// The log file has been truncated.
        ///
        /// The value is the size in bytes that it had when it was flushed.
        case truncated(from: Int)
    }
}

extension StorageError {
    package var exitStatus: ExitStatus {
        switch self {
        case .damaged, .foreign, .newerFormat: .badConfiguration
        case .failed, .moved: .diskFailed
        case .locked: .systemCallFailed
        }
    }
}

extension StorageError: CustomStringConvertible {
    /// A one-line message that says what the problem is, where it is, and how to fix it.
    package var description: String { "\(problem); \(remedy)" }

    /// The part of the message that says what the problem is and where it is, without advice on
    /// fixing it.
    package var problem: String {
        switch self {
        case .damaged(let file, let offset, let damage): "\(file), byte \(offset): \(damage)"
        case .foreign(let file, let owner, let expected):
            "\(file) belongs to \(owner), not to \(expected)"
        case .newerFormat(let file, let version, let known):
            "\(file) has format version \(version), and this program knows up to \(known)"
        case .locked(let directory): "\(directory) is in use by another process"
        case .moved(let directory): "\(directory) was moved or unmounted"
        case .failed(let error): "\(error)"
        }
    }

    /// Whether the error means that the file `log` is damaged or missing.
    ///
    /// The peer can recover from this with the help of the other peers.
    package var isLogDamage: Bool {
        guard case .damaged(let file, _, _) = self else { return false }
        return file.hasSuffix("/\(FileName.log.rawValue)")
    }

    private var remedy: String {
        switch self {
        case .damaged:
            "move the data directory elsewhere and start again (the peer then asks the others before it "
                + "votes); never restore an old copy"
        case .foreign(_, let owner, let expected) where owner.cluster == expected.cluster:
            "a peer keeps its id, and needs a data directory of its own"
        case .foreign: "give each peer a data directory of its own"
        case .newerFormat: "start the newer program"
        case .locked: "stop that one first, or give this peer another data directory"
        case .moved: "put it back"
        case .failed(let error): Self.operatorAdvice(for: error.number)
        }
    }

    private static func operatorAdvice(for number: ErrorNumber) -> String {
        switch number {
        case .noSpace, .quotaExceeded: "make room on the disk and start again"
        case .readOnlyFileSystem: "mount the file system for writing and start again"
        case .accessDenied, .notPermitted: "let this user write there and start again"
        case .tooManyOpenFiles:
            "raise the limit of open files (LimitNOFILE= of systemd, or ulimit -n)"
        case .notADirectory: "name an existing directory, or one that can be created"
        default: "check the disk, and start again: the next start reads back what is really there"
        }
    }
}

extension StorageError.Damage: CustomStringConvertible {
    /// A description of the damage, without the file name or the offset.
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
    /// Whether the disk is full or the user's quota is exhausted.
    var isOutOfSpace: Bool { number == .noSpace || number == .quotaExceeded }

    /// Whether the process or the system has reached its limit of open files.
    package var isOutOfDescriptors: Bool {
        number == .tooManyOpenFiles || number == .tooManyOpenFilesInSystem
    }

    /// Whether the files have been removed or made unwritable, which an operator can undo while the
    /// peer runs.
    var isAccessFailure: Bool {
        [.readOnlyFileSystem, .notFound, .accessDenied, .notPermitted].contains(number)
    }
}

/// Runs `body`, and wraps any `SystemError` that it throws in a `StorageError`.
func withStorageErrors<Value>(_ body: () throws(SystemError) -> Value) throws(StorageError) -> Value
{
    do { return try body() } catch { throw .failed(error) }
}
