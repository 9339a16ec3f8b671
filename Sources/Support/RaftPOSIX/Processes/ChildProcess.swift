import CRaftSystem
import Glibc
internal import Raft

/// How a child process ended.
package enum ChildExit: Hashable, Sendable {
    /// The process exited by itself, with this status from 0 to 255.
    case status(CInt)

    /// The process was killed by the signal with this number.
    case signal(number: CInt)

    init(_ exit: csystem_exit) {
        self = exit.by_signal ? .signal(number: exit.value) : .status(exit.value)
    }
}

/// A child process that runs in its own process group, and is killed when this value is destroyed.
///
/// Destroying the value kills the whole group and reaps the child, unless the child has already
/// been reaped. No process or zombie is therefore left behind by accident. The exception is a child
/// that takes more than a second to die, which is not reaped.
package struct ChildProcess: ~Copyable {
    /// The process ID of the child, which is also the ID of its process group.
    ///
    /// The ID cannot be reused until the child has been reaped.
    package let id: ProcessID

    private var reapedExit: ChildExit?

    /// Starts a program, and returns once it is running.
    ///
    /// - Throws: ``SystemError``, with `start` as the name of the failed call. Its number is
    ///   ``ErrorNumber/notFound`` if the program does not exist, and ``ErrorNumber/accessDenied``
    ///   if this user may not run it.
    package init(_ launch: LaunchConfiguration) throws(SystemError) {
        let id = try launch.start()
        self.id = id
        self.reapedExit = nil
    }

    /// Reaps the child and returns how it ended, or returns `nil` if it is still running.
    ///
    /// To kill the rest of the child's process group, do so before calling this method. Once the
    /// child has been reaped, its ID can be reused, and a signal could hit an unrelated process.
    ///
    /// - Throws: ``SystemError``, if other code has already reaped the child.
    package mutating func reap() throws(SystemError) -> ChildExit? {
        if reapedExit == nil { reapedExit = try Self.reap(id, wait: false) }
        return reapedExit
    }

    /// Waits without a time limit until the child has ended, and reaps it.
    ///
    /// - Throws: ``SystemError``, if other code has already reaped the child.
    package mutating func wait() throws(SystemError) -> ChildExit {
        while true {
            if let exit = reapedExit { return exit }
            reapedExit = try Self.reap(id, wait: true)
        }
    }

    /// Sends a signal to the child but not to its group, and returns false if the child no longer
    /// exists.
    @discardableResult
    package borrowing func send(_ signal: Signal) -> Bool {
        reapedExit == nil && kill(id.rawValue, signal.rawValue) == 0
    }

    /// Sends a signal to the child's whole process group, and returns false if the group no longer
    /// exists.
    ///
    /// Nothing is sent once the child has been reaped, because another process may have reused its
    /// ID.
    @discardableResult
    package borrowing func sendToGroup(_ signal: Signal) -> Bool {
        reapedExit == nil && kill(-id.rawValue, signal.rawValue) == 0
    }

    private static func reap(_ id: ProcessID, wait: Bool) throws(SystemError) -> ChildExit? {
        var exit = csystem_exit()
        let hasEnded = try systemCall("waitid", "\(id)") {
            unsafe csystem_reap(id.rawValue, wait, &exit)
        }
        return hasEnded == 1 ? ChildExit(exit) : nil
    }

    deinit {
        guard reapedExit == nil else { return }
        _ = kill(-id.rawValue, SIGKILL)
        Self.reap(id, until: .now + .seconds(1))
    }

    /// Waits until a killed child has ended, and reaps it.
    ///
    /// The wait ends at `limit`, because the child may be stuck waiting for a disk.
    private static func reap(_ id: ProcessID, until limit: Instant) {
        do throws(SystemError) {
            while try reap(id, wait: false) == nil, Instant.now < limit {
                Poll.sleep(for: .microseconds(100))
            }
        } catch {}
    }
}

/// Detects when a process has exited, even if it is not a child of the current process.
///
/// The monitor uses a pidfd, so it never confuses the process with a later one that reuses the same
/// ID.
package final class ProcessExitMonitor {
    private let ownedDescriptor: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is readable once the process has exited.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Starts monitoring the process with this ID.
    ///
    /// - Throws: ``SystemError``, if the process has already been reaped, or if Linux is older than
    ///   5.3.
    package init(_ id: ProcessID) throws(SystemError) {
        ownedDescriptor = try FileDescriptor("pidfd_open", "\(id)") {
            csystem_open_process(id.rawValue)
        }
    }

    /// Takes ownership of a pidfd that the current process has inherited, and fails if the
    /// descriptor is not open.
    package init?(inherited rawValue: CInt) {
        guard let pidfd = FileDescriptor(inherited: rawValue) else { return nil }
        self.ownedDescriptor = pidfd
    }

    /// Returns whether the monitored process has exited.
    package func hasEnded() -> Bool {
        // Test only this bit, because newer kernels also set other bits once the process is reaped.
        (try? Poll.wait(for: [descriptor], until: .zero))?.first?.contains(.readable) ?? false
    }
}
