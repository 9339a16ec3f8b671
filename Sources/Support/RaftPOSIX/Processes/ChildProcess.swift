import CRaftSystem
import Glibc
internal import Raft

/// How a program ended.
package enum ChildExit: Hashable, Sendable {
    /// It ended by itself, with this status from 0 to 255.
    case status(CInt)

    /// A signal with this number ended it.
    case signal(number: CInt)

    init(_ exit: csystem_exit) {
        self = exit.by_signal ? .signal(number: exit.value) : .status(exit.value)
    }
}

/// A program that this process has started, in a process group of its own.
///
/// If this value is released before the program is reaped, the whole group is killed and the
/// program is reaped. So no program and no zombie is left behind by accident, unless the kernel
/// needs more than a second to end the process.
package struct ChildProcess: ~Copyable {
    /// The program's process, which leads its group; its ID is not reused before it is reaped.
    package let id: ProcessID

    private var reapedExit: ChildExit?

    /// Starts a program, and returns once it runs.
    ///
    /// - Throws: ``SystemError`` of the call `start`; its number is ``ErrorNumber/notFound`` if
    ///   there is no such program, and ``ErrorNumber/accessDenied`` if this user may not run it.
    package init(_ launch: Launch) throws(SystemError) {
        let id = try launch.start()
        self.id = id
        self.reapedExit = nil
    }

    /// Reaps the program if it has ended, and returns how it ended; `nil` while it runs.
    ///
    /// Before that, no other process can get its ID, so the rest of its group can be killed without
    /// hitting a stranger.
    ///
    /// - Throws: ``SystemError``, if other code has reaped it.
    package mutating func reap() throws(SystemError) -> ChildExit? {
        if reapedExit == nil { reapedExit = try Self.reap(id, wait: false) }
        return reapedExit
    }

    /// Waits for the program's end, however long it takes, and reaps it.
    ///
    /// - Throws: ``SystemError``, if other code has reaped it.
    package mutating func wait() throws(SystemError) -> ChildExit {
        while true {
            if let exit = reapedExit { return exit }
            reapedExit = try Self.reap(id, wait: true)
        }
    }

    /// Sends a signal to the program alone; false if it is gone.
    @discardableResult
    package borrowing func send(_ signal: Signal) -> Bool {
        reapedExit == nil && kill(id.rawValue, signal.rawValue) == 0
    }

    /// Sends a signal to the program's whole group; false if the group is gone.
    ///
    /// Nothing is sent once the program is reaped, because another process may have its ID.
    @discardableResult
    package borrowing func sendToGroup(_ signal: Signal) -> Bool {
        reapedExit == nil && kill(-id.rawValue, signal.rawValue) == 0
    }

    private static func reap(_ id: ProcessID, wait: Bool) throws(SystemError) -> ChildExit? {
        var exit = csystem_exit()
        let hasEnded = try retrying("waitid", "\(id)") {
            unsafe csystem_reap(id.rawValue, wait, &exit)
        }
        return hasEnded == 1 ? ChildExit(exit) : nil
    }

    deinit {
        guard reapedExit == nil else { return }
        _ = kill(-id.rawValue, SIGKILL)
        Self.reap(id, until: .now + .seconds(1))
    }

    /// Waits for the end of a killed program, up to a limit: it may be waiting for a disk.
    private static func reap(_ id: ProcessID, until limit: Instant) {
        do throws(SystemError) {
            while try reap(id, wait: false) == nil, Instant.now < limit {
                Poll.pause(for: .microseconds(100))
            }
        } catch {}
    }
}

/// Tells when a process has ended, even if it is not a child of this one.
///
/// It never confuses the process with a later one that gets the same ID.
package final class ProcessWatch {
    private let owner: FileDescriptor

    /// The descriptor to wait on with ``Poll``: readable when the process has ended.
    package var descriptor: CInt { owner.rawValue }

    /// Watches this process.
    ///
    /// - Throws: ``SystemError``, if it has been reaped, or on Linux before 5.3.
    package init(_ id: ProcessID) throws(SystemError) {
        owner = try FileDescriptor("pidfd_open", "\(id)") { csystem_open_process(id.rawValue) }
    }

    /// The watch behind a descriptor that this process has inherited, if it is open.
    package init?(inherited rawValue: CInt) {
        guard let owner = FileDescriptor(inherited: rawValue) else { return nil }
        self.owner = owner
    }

    /// Whether it has ended.
    package func hasEnded() -> Bool {
        // Newer kernels also set other bits once the process is reaped.
        (try? Poll.wait(for: [descriptor], until: .zero))?.first?.contains(.readable) ?? false
    }
}
