import CRaftSystem
import Glibc
internal import Raft

/// The standard output or the standard error of the current process.
package enum StandardStream: Hashable, Sendable {
    /// Standard output, which is for the results of a command.
    case output

    /// Standard error, which is for logs, warnings and errors.
    case error

    /// The file descriptor of the stream.
    package var descriptor: CInt {
        switch self {
        case .output: STDOUT_FILENO
        case .error: STDERR_FILENO
        }
    }

    /// Whether the stream is connected to a terminal, where a person may be reading it.
    package var isTerminal: Bool { isatty(descriptor) == 1 }

    /// Whether standard input is a terminal.
    package static var isInputTerminal: Bool { isatty(STDIN_FILENO) == 1 }

    /// The width of the terminal in columns.
    ///
    /// The value is `nil` if the stream is not a terminal, or if the terminal does not report its
    /// width.
    package var columns: Int? {
        let columns = csystem_terminal_columns(descriptor)
        return columns > 0 ? Int(columns) : nil
    }

    /// Whether the stream is connected to systemd's journal, according to the variable
    /// `JOURNAL_STREAM`.
    package var isJournal: Bool {
        var status = stat()
        guard let name = Environment.inherited["JOURNAL_STREAM"],
            unsafe fstat(descriptor, &status) == 0
        else { return false }
        return name == "\(status.st_dev):\(status.st_ino)"
    }

    /// Whether the stream's output file is empty or ends with a newline.
    ///
    /// The value is `nil` if the last byte cannot be read back, as with a pipe.
    package var endsWithNewline: Bool? {
        var status = stat()
        guard unsafe fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return nil
        }
        guard status.st_size > 0 else { return true }
        let path = "/proc/self/fd/\(descriptor)"
        guard let file = try? FileDescriptor(reading: path) else { return nil }
        var byte: UInt8 = 0
        let count = unsafe pread(file.rawValue, &byte, 1, status.st_size - 1)
        return count == 1 ? byte == UInt8(ascii: "\n") : nil
    }

    /// The users who may keep their rights to a file, as a mask for its permissions.
    package enum Audience: UInt32, Sendable {
        case owner = 0o700
        case ownerAndGroup = 0o770
    }

    /// Limits the stream's file to an audience, if it is a regular file that is open to all users.
    ///
    /// Somebody has chosen the permissions of any other file, so they stay.
    ///
    /// - Throws: ``SystemError``, if this user may not change the file's permissions.
    package func restrictFile(to audience: Audience) throws(SystemError) {
        var status = stat()
        guard unsafe fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_mode & S_IRWXO != 0
        else { return }
        try systemCall("chmod") { fchmod(descriptor, status.st_mode & audience.rawValue) }
    }

    /// Whether anybody can still read the output, which is false once a pipe has lost its reader.
    package var hasReader: Bool {
        let state = try? Poll.wait(for: [], hangUpOf: descriptor, until: .zero).last
        return state?.isDisjoint(with: [.failed, .hungUp]) ?? true
    }

    /// Writes the whole text, blocking for as long as necessary.
    ///
    /// - Returns: Whether the text was written. The result is false if the reader is gone or the
    ///   disk is full.
    @discardableResult
    package func write(_ text: String) -> Bool { (try? print(text)) != nil }

    /// Writes the whole text, blocking for as long as necessary.
    ///
    /// - Throws: ``SystemError``, if the reader is gone, the disk is full, or the stream was
    ///   already closed when this process started.
    package func print(_ text: String) throws(SystemError) { try print(Array(text.utf8)) }

    /// Writes all the bytes, blocking for as long as necessary.
    ///
    /// - Throws: ``SystemError``, if the reader is gone, the disk is full, or the stream was
    ///   already closed when this process started.
    package func print(_ bytes: [UInt8]) throws(SystemError) {
        try writeAll(bytes, to: descriptor)
    }

    /// Writes as much of the text as the stream accepts within `timeout`, so that a stalled reader
    /// cannot block this process.
    ///
    /// - Returns: Whether the whole text was written. A pipe accepts a text of up to 4,096 bytes
    ///   either completely or not at all.
    package func tryWrite(_ text: String, within timeout: Duration = .zero) -> Bool {
        let deadline = Instant.now + timeout
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            guard Poll.isWritable(descriptor, until: deadline),
                // A writable pipe has space for at least `PIPE_BUF` bytes.
                case .written(let count)? = try? writeOnce(
                    rest.prefix(Int(PIPE_BUF)), to: descriptor)
            else { return false }
            rest.removeFirst(count)
        }
        return true
    }

    /// Opens `/dev/null` in place of any closed standard descriptor (0, 1 or 2).
    ///
    /// Call this method before opening anything else. Otherwise the next file or socket would get
    /// one of these numbers, and messages for standard error could end up in it.
    ///
    /// Standard input is opened write-only, and the two outputs are opened read-only. Using them
    /// therefore still fails, and a closed input is not mistaken for an empty one.
    package static func reserveClosedDescriptors() {
        for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) == -1 {
            // `open` returns the lowest free number, which is `descriptor`, because all lower ones
            // are open by now.
            _ = unsafe open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }
}
