import CRaftSystem
import Glibc
internal import Raft

/// The two output streams of a program.
package enum StandardStream: Hashable, Sendable {
    /// For results.
    case output

    /// For everything else.
    case error

    /// The stream's descriptor.
    package var descriptor: CInt {
        switch self {
        case .output: STDOUT_FILENO
        case .error: STDERR_FILENO
        }
    }

    /// Whether a person may be at the other end.
    package var isTerminal: Bool { isatty(descriptor) == 1 }

    /// Whether standard input is a terminal.
    package static var isInputTerminal: Bool { isatty(STDIN_FILENO) == 1 }

    /// How many columns the terminal has; `nil` if it is none or does not say.
    package var columns: Int? {
        let columns = csystem_terminal_columns(descriptor)
        return columns > 0 ? Int(columns) : nil
    }

    /// Whether it leads to the journal of systemd, which says so in `JOURNAL_STREAM`.
    package var isJournal: Bool {
        var status = stat()
        guard let name = Environment.inherited["JOURNAL_STREAM"],
            unsafe fstat(descriptor, &status) == 0
        else { return false }
        return name == "\(status.st_dev):\(status.st_ino)"
    }

    /// Whether the last byte ends a line; `nil` if the stream does not tell, such as a pipe.
    package var endsLine: Bool? {
        var status = stat()
        guard unsafe fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return nil
        }
        guard status.st_size > 0 else { return true }
        let number = unsafe open("/proc/self/fd/\(descriptor)", O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { return nil }
        let file = FileDescriptor(owning: number)
        var byte: UInt8 = 0
        let count = unsafe pread(file.rawValue, &byte, 1, status.st_size - 1)
        return count == 1 ? byte == UInt8(ascii: "\n") : nil
    }

    /// Whether the output may still be read: not if a pipe has lost its reader.
    package var hasReader: Bool {
        let state = try? Poll.wait(for: [], hangUpOf: descriptor, until: .zero).last
        return state?.isDisjoint(with: [.failed, .hungUp]) ?? true
    }

    /// Writes the whole text, and blocks until the reader has taken it.
    ///
    /// - Returns: Whether that worked: not if the reader is gone, or the disk behind it is full.
    @discardableResult
    package func write(_ text: String) -> Bool { (try? print(text)) != nil }

    /// Writes the whole text, and blocks until the reader has taken it.
    ///
    /// - Throws: ``SystemError``, if the reader is gone, the disk behind it is full, or the stream
    ///   was closed when this process was started.
    package func print(_ text: String) throws(SystemError) { try print(Array(text.utf8)) }

    /// Writes all bytes, and blocks until the reader has taken them.
    ///
    /// - Throws: ``SystemError``, as for a text.
    package func print(_ bytes: [UInt8]) throws(SystemError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            switch try writeOnce(rest, to: descriptor) {
            case .written(let count): rest.removeFirst(count)
            case .wouldBlock: _ = Poll.isWritable(descriptor, until: nil)
            case .ended: throw SystemError(call: "write", number: .brokenPipe)
            }
        }
    }

    /// Writes as much as the reader accepts at once, so that a hanging reader does not block the
    /// writer.
    ///
    /// The reader may take as long as `patience` to make room.
    ///
    /// - Returns: Whether the reader accepted everything. A pipe accepts a text of up to 4096 bytes
    ///   as a whole or not at all.
    package func offer(_ text: String, for patience: Duration = .zero) -> Bool {
        let deadline = Instant.now + patience
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            guard Poll.isWritable(descriptor, until: deadline),
                // A pipe that is writable has room for this much.
                case .written(let count)? = try? writeOnce(
                    rest.prefix(Int(PIPE_BUF)), to: descriptor)
            else { return false }
            rest.removeFirst(count)
        }
        return true
    }

    /// Opens `/dev/null` in place of the standard descriptors that are closed.
    ///
    /// Otherwise the next file or socket to be opened would get such a number, and messages for
    /// standard error would end up in it. Reads and writes still fail, so a closed input is not
    /// mistaken for an empty one. Call this before anything is opened.
    package static func openMissing() {
        for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) == -1 {
            // The system uses the lowest free number, which is this one: those below it are open.
            _ = unsafe open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }
}
