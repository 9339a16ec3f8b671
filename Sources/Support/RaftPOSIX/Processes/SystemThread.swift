import Glibc

/// A POSIX thread, which keeps running even if this object is released.
package final class SystemThread {
    /// The handle of the thread, or `nil` after the thread has been joined.
    private var handle: pthread_t?

    /// Starts a thread with signals blocked, which leaves them to the program's main thread.
    ///
    /// Suppose that a disk thread took the SIGTERM of a suspended `raftd`. The event loop could then
    /// resume before the handler has run, and accept a hand-over although the peer is stopping.
    ///
    /// Only the signals that report a crash stay unblocked, in the new thread and in any threads
    /// that it starts. In particular, a `SIGPIPE` from one of these threads does not kill the
    /// process.
    ///
    /// - Throws: ``SystemError``, if this process has too many threads.
    init(_ body: @escaping () -> Void) throws(SystemError) {
        var all = sigset_t()
        var before = sigset_t()
        unsafe sigfillset(&all)
        // A crash must still reach the runtime's handler, which prints the backtrace.
        for fault in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP] { unsafe sigdelset(&all, fault) }
        unsafe pthread_sigmask(SIG_BLOCK, &all, &before)
        defer { unsafe pthread_sigmask(SIG_SETMASK, &before, nil) }
        let box = unsafe Unmanaged.passRetained(CrossThreadBox(body))
        var thread = pthread_t()
        let number = unsafe pthread_create(
            &thread, nil,
            { argument in
                guard let argument = unsafe argument else { return nil }
                let body = unsafe Unmanaged<CrossThreadBox<() -> Void>>.fromOpaque(argument)
                    .takeRetainedValue()
                body.value()
                return nil
            }, box.toOpaque())
        guard number == 0 else {
            unsafe box.release()
            throw SystemError(call: "pthread_create", number: ErrorNumber(rawValue: number))
        }
        handle = thread
    }

    deinit { if let handle { pthread_detach(handle) } }

    /// Waits until the thread has ended.
    func join() { if let handle = handle.take() { pthread_join(handle, nil) } }

    /// Starts a thread that nobody joins.
    package static func startWithoutSignals(
        _ body: sending @escaping () -> Void
    ) throws(SystemError) {
        _ = try SystemThread(body)
    }
}

/// A value that is protected by a mutex, so that several threads can use it.
///
/// Unlike `Synchronization.Mutex`, this lock is understood by the thread sanitizer.
@safe package final class Locked<Value: ~Copyable>: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private var value: Value

    package init(_ value: consuming Value) {
        self.value = value
        unsafe pthread_mutex_init(mutex, nil)
    }

    deinit {
        unsafe pthread_mutex_destroy(mutex)
        unsafe mutex.deallocate()
    }

    /// Calls `body` with the value while holding the lock.
    ///
    /// `body` must be short, and must not take this lock again.
    package func withLock<Result: ~Copyable, Failure: Error>(
        _ body: (inout Value) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        unsafe pthread_mutex_lock(mutex)
        defer { unsafe pthread_mutex_unlock(mutex) }
        return try body(&value)
    }
}

/// A pipe through which other threads can wake a thread that waits in ``Poll``.
package struct WakeupPipe: ~Copyable, Sendable {
    private let reader: FileDescriptor
    private let writer: FileDescriptor

    /// The descriptor to poll, which is readable from a call of ``wake()`` until the next
    /// ``reset()``.
    package var descriptor: CInt { reader.rawValue }

    package init() throws(SystemError) {
        var pipe = try Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
    }

    /// Wakes the waiting thread.
    ///
    /// The write may fail if the pipe is full, but a full pipe wakes the thread anyway.
    package borrowing func wake() { _ = try? writer.write([1]) }

    package borrowing func reset() { _ = try? reader.read(maximumBytes: 256) }
}
