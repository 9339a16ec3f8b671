import Glibc

/// A thread, which runs on even if this value is released.
package final class SystemThread {
    /// `nil` after ``join()``.
    private var handle: pthread_t?

    /// Starts a thread, which blocks the same signals as the calling one.
    ///
    /// - Throws: ``SystemError``, if this process has too many threads.
    init(_ body: @escaping () -> Void) throws(SystemError) {
        let parcel = unsafe Unmanaged.passRetained(Parcel(body))
        var thread = pthread_t()
        let number = unsafe pthread_create(
            &thread, nil,
            { argument in
                guard let argument = unsafe argument else { return nil }
                let body = unsafe Unmanaged<Parcel<() -> Void>>.fromOpaque(argument)
                    .takeRetainedValue()
                body.value()
                return nil
            }, parcel.toOpaque())
        guard number == 0 else {
            unsafe parcel.release()
            throw SystemError(call: "pthread_create", number: ErrorNumber(rawValue: number))
        }
        handle = thread
    }

    deinit { if let handle { pthread_detach(handle) } }

    /// Waits until the thread has ended.
    func join() { if let handle = handle.take() { pthread_join(handle, nil) } }

    /// Starts a thread for a library, to which the signals of the process do not belong.
    ///
    /// That thread and those that it starts get no signal, and SIGPIPE does not end the process.
    package static func startWithoutSignals(
        _ body: sending @escaping () -> Void
    ) throws(SystemError) {
        var all = sigset_t()
        var before = sigset_t()
        unsafe sigfillset(&all)
        // A crash must still reach the runtime's handler, which prints the backtrace.
        for fault in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP] { unsafe sigdelset(&all, fault) }
        unsafe pthread_sigmask(SIG_BLOCK, &all, &before)
        defer { unsafe pthread_sigmask(SIG_SETMASK, &before, nil) }
        _ = try SystemThread(body)
    }
}

/// A value that several threads use, one at a time.
///
/// The thread sanitizer understands this lock, unlike `Synchronization.Mutex`.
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

    /// Uses the value; the body must be short, and must not use this lock again.
    package func withLock<Result: ~Copyable, Failure: Error>(
        _ body: (inout Value) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        unsafe pthread_mutex_lock(mutex)
        defer { unsafe pthread_mutex_unlock(mutex) }
        return try body(&value)
    }
}

/// Wakes a thread that waits with ``Poll``.
package struct Bell: ~Copyable, Sendable {
    private let reader: FileDescriptor
    private let writer: FileDescriptor

    /// The descriptor to wait on: readable from ``ring()`` until ``reset()``.
    package var descriptor: CInt { reader.rawValue }

    package init() throws(SystemError) {
        var pipe = try Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
    }

    /// Wakes the thread; a full pipe has done that already.
    package borrowing func ring() { _ = try? writer.write([1]) }

    package borrowing func reset() { _ = try? reader.read(maximumBytes: 256) }
}
