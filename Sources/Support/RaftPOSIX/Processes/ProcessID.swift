import CRaftSystem
import Glibc

/// A Linux process ID, with methods to signal and inspect the process.
package struct ProcessID: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    /// The numeric process ID, which is greater than zero.
    package let rawValue: CInt

    /// Creates a process ID, and fails for zero and negative numbers, which system calls interpret
    /// as process groups.
    package init?(rawValue: CInt) {
        guard rawValue > 0 else { return nil }
        self.rawValue = rawValue
    }

    init(knownValid rawValue: CInt) {
        precondition(rawValue > 0, "no process has the number \(rawValue)")
        self.rawValue = rawValue
    }

    package static var current: ProcessID { ProcessID(knownValid: getpid()) }

    /// Whether the current process runs as root.
    package static var isRoot: Bool { geteuid() == 0 }

    /// The name that `ps` and `top` show for the process, which has at most 15 bytes.
    ///
    /// The value is `nil` if the process does not exist.
    package var name: String? {
        (try? FileUtilities.text(of: "/proc/\(self)/comm")).map { String($0.prefix { $0 != "\n" }) }
    }

    /// Whether a process with this ID exists, including one that has ended but has not been reaped
    /// yet.
    package var exists: Bool { kill(rawValue, 0) == 0 || ErrorNumber.last == .notPermitted }

    /// Sends a signal to the process with this ID, but not to its group.
    ///
    /// - Throws: ``SystemError``. Its number is ``ErrorNumber/noSuchProcess`` if the process does
    ///   not exist.
    package func send(_ signal: Signal) throws(SystemError) {
        try send(signalNumber: signal.rawValue)
    }

    /// Sends the signal with the given number to the process with this ID, like ``send(_:)``.
    package func send(signalNumber: CInt) throws(SystemError) {
        try systemCall("kill", "\(self)") { kill(rawValue, signalNumber) }
    }

    /// Sends a signal to the process group that this process leads, and returns false if there is
    /// no such group.
    ///
    /// Use this only for a child process that has not been reaped yet, or for a descendant that has
    /// just been checked. The ID of any other process may have been reused by an unrelated process.
    @discardableResult
    package func sendToGroup(_ signal: Signal) -> Bool {
        sendToGroup(signalNumber: signal.rawValue)
    }

    /// Sends the signal with this number to the process group that this process leads, like
    /// ``sendToGroup(_:)``.
    @discardableResult
    package func sendToGroup(signalNumber: CInt) -> Bool { kill(-rawValue, signalNumber) == 0 }

    /// The ID of the process group to which this process belongs, which is the process ID of the
    /// group's leader.
    ///
    /// The value is `nil` if the process does not exist.
    package var group: ProcessID? { ProcessID(rawValue: getpgid(rawValue)) }

    /// The process that started or adopted this process.
    ///
    /// The value is `nil` if this process does not exist or has no visible parent.
    package var parent: ProcessID? { readProcessInfo().flatMap { ProcessID(rawValue: $0.parent) } }

    /// The scheduling state of the process, or `nil` if the process does not exist.
    package var state: State? {
        readProcessInfo().map { State(rawValue: UInt8(bitPattern: $0.state)) ?? .other }
    }

    /// The process states that can explain why a process makes no progress.
    ///
    /// The raw values are the ASCII codes of the letters that `ps` shows.
    package enum State: UInt8, Hashable, Sendable {
        /// The process is in an uninterruptible wait in the kernel, where no signal reaches it
        /// (`D`).
        case waitingInKernel = 0x44
        /// The process has been stopped by a signal (`T`).
        case stopped = 0x54
        /// The process has been stopped by a debugger (`t`).
        case traced = 0x74
        /// The process has ended, but its parent has not reaped it yet (`Z`).
        case ended = 0x5A
        /// The process is running, or is waiting in some other way.
        case other = 0
    }

    private func readProcessInfo() -> csystem_process? {
        var found = csystem_process()
        return unsafe csystem_process_status(rawValue, &found) == 0 ? found : nil
    }

    package var description: String { "\(rawValue)" }
}

/// The signals that this project sends or handles.
///
/// The raw values are the signal numbers, which are the same on every Linux architecture that Swift
/// supports.
package enum Signal: CInt, Hashable, Sendable, CaseIterable {
    /// The signal `SIGHUP`, which means that the terminal was closed, or asks a daemon to reload
    /// its configuration.
    case hangUp = 1
    /// The signal `SIGINT`, which is sent when the user presses Control-C.
    case interrupt = 2
    /// The signal `SIGKILL`, which ends a process immediately and cannot be caught.
    case kill = 9
    /// The signal `SIGUSR1`, whose meaning is defined by the receiving program.
    case user1 = 10
    /// The signal `SIGUSR2`, whose meaning is defined by the receiving program.
    case user2 = 12
    /// The signal `SIGTERM`, which asks a process to exit.
    case terminate = 15
    /// The signal `SIGCHLD`, which reports that a child has ended, stopped or resumed.
    case childChanged = 17
    /// The signal `SIGCONT`, which resumes a process after ``stop``.
    case resume = 18
    /// The signal `SIGSTOP`, which suspends a process until ``resume`` and cannot be caught.
    case stop = 19
}

extension ProcessID {
    /// The program and the arguments of the process, or `nil` if the process has exited.
    package var commandLine: [String]? {
        let bytes = try? FileUtilities.read("/proc/\(self)/cmdline", atMost: .max)
        return bytes?.split(separator: 0, omittingEmptySubsequences: false).dropLast()
            .map { String(systemBytes: $0) }
    }
}
