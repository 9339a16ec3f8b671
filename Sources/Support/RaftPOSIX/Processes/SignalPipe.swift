import Glibc
import Synchronization

/// The signals that have arrived but have not been consumed yet.
///
/// Bit n stands for signal n.
private let pendingSignals = Atomic<UInt64>(0)

/// The descriptor to which the signal handler writes, or −1 while no ``SignalPipe`` exists.
private let pipeWriteDescriptor = Atomic<CInt>(-1)

/// The signal handler, which marks the signal as pending and writes a byte to the pipe.
///
/// A handler can interrupt any code in the process. It therefore performs only two atomic
/// operations and one `write`, and restores `errno`.
private func recordSignal(_ number: CInt) {
    let savedErrno = errno
    pendingSignals.bitwiseOr(1 << UInt64(number), ordering: .sequentiallyConsistent)
    var byte: UInt8 = 0
    _ = unsafe write(pipeWriteDescriptor.load(ordering: .sequentiallyConsistent), &byte, 1)
    errno = savedErrno
}

/// The text that `acknowledgeSignal` prints, which is set before that handler is installed.
nonisolated(unsafe) private var acknowledgement: StaticString = ""

private func acknowledgeSignal(_ number: CInt) {
    let savedErrno = errno
    _ = unsafe write(STDERR_FILENO, acknowledgement.utf8Start, acknowledgement.utf8CodeUnitCount)
    errno = savedErrno
    recordSignal(number)
}

/// Turns signals into a readable descriptor, so that an event loop can wait for them with ``Poll``
/// (the self-pipe trick).
///
/// No signal is lost, but a signal that arrives several times before it is consumed is reported
/// only once, as in the kernel. A process can have only one signal pipe at a time.
package struct SignalPipe: ~Copyable {
    private let reader: FileDescriptor
    private let writer: FileDescriptor

    /// The signals whose default action returns when this pipe is released.
    private let restored: [Signal]

    /// The descriptor to wait on with ``Poll``, which is readable when a signal has arrived.
    package var descriptor: CInt { reader.rawValue }

    /// Installs handlers for these signals, and unblocks them in case the process was started with
    /// them blocked.
    ///
    /// If ``Signal/hangUp`` is already ignored, it stays ignored, because that is what `nohup` asks
    /// for. A program that does not exit on that signal can pass `despiteNohup` to receive it
    /// anyway.
    ///
    /// With `untilExit`, the handlers stay after the pipe is released. A repeated signal then cannot
    /// kill a program that is already exiting, which would replace its exit status.
    ///
    /// - Precondition: No other signal pipe exists, and all of the signals can be caught.
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init(
        _ signals: [Signal], despiteNohup: Bool = false, untilExit: Bool = false
    ) throws(SystemError) {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        let (isOnly, _) = pipeWriteDescriptor.compareExchange(
            expected: -1, desired: writer.rawValue, ordering: .sequentiallyConsistent)
        precondition(isOnly, "a process has one signal pipe at a time")
        pendingSignals.store(0, ordering: .sequentiallyConsistent)
        let watched = signals.filter { $0 != .hangUp || despiteNohup || !isIgnored($0) }
        self.restored = untilExit ? [] : watched
        self.reader = reader
        self.writer = writer
        for signal in watched { setHandler(for: signal, to: recordSignal) }
        unblock(watched)
    }

    /// Prints a text on standard error as soon as SIGINT arrives, even during a blocking call.
    package borrowing func acknowledgeInterrupt(with text: StaticString) {
        unsafe acknowledgement = text
        setHandler(for: .interrupt, to: acknowledgeSignal)
    }

    /// Consumes one pending signal and returns it, or returns `nil` if no signal is pending.
    ///
    /// Call this method repeatedly until it returns `nil`.
    package borrowing func next() -> Signal? {
        drainPipe()
        let signalBits = pendingSignals.load(ordering: .sequentiallyConsistent)
        guard signalBits != 0 else { return nil }
        let number = CInt(signalBits.trailingZeroBitCount)
        pendingSignals.bitwiseAnd(~(1 << UInt64(number)), ordering: .sequentiallyConsistent)
        return Signal(rawValue: number)
    }

    /// Returns whether this signal is pending, without consuming it.
    package borrowing func isPending(_ signal: Signal) -> Bool {
        pendingSignals.load(ordering: .sequentiallyConsistent) & 1 << UInt64(signal.rawValue) != 0
    }

    /// Reads and discards all bytes in the pipe.
    ///
    /// Call this before reading the pending signals. In the opposite order, a signal could arrive
    /// in between and have its byte discarded, and it would then not wake the event loop.
    private borrowing func drainPipe() {
        var bytes: [UInt8] = Array(repeating: 0, count: 64)
        while retryingOnInterrupt({ unsafe read(descriptor, &bytes, 64) }) == 64 {}
    }

    /// Ignores `SIGPIPE`, so that a write to a closed pipe or socket fails with an error instead of
    /// killing this process.
    package static func ignoreBrokenPipes() {
        _ = signal(SIGPIPE, SIG_IGN)
    }

    deinit {
        for signal in restored { setHandler(for: signal, to: SIG_DFL) }
        pipeWriteDescriptor.store(-1, ordering: .sequentiallyConsistent)
    }
}

/// The signals of a command that has to undo its work before it exits.
///
/// Unlike a ``SignalPipe``, this value can be polled by several threads, and its handlers stay until
/// the process exits.
package struct TerminationSignals: Sendable {
    private static let interruptions: [Signal] = [.interrupt, .terminate]

    package init() {}

    /// Lets this process outlive its terminal or its ssh connection.
    package func ignoreHangUp() { setHandler(for: .hangUp, to: SIG_IGN) }

    /// Makes SIGINT and SIGTERM set ``isInterrupted`` instead of ending this process.
    package func catchInterruptions() {
        for signal in Self.interruptions { setHandler(for: signal, to: recordSignal) }
    }

    package var isInterrupted: Bool {
        let pending = pendingSignals.load(ordering: .sequentiallyConsistent)
        return Self.interruptions.contains { pending & 1 << UInt64($0.rawValue) != 0 }
    }
}

private func isIgnored(_ signal: Signal) -> Bool {
    var action = sigaction()
    guard unsafe sigaction(signal.rawValue, nil, &action) == 0 else { return false }
    let handler = unsafe unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
    return unsafe handler == unsafeBitCast(SIG_IGN, to: Int.self)
}

private func setHandler(for signal: Signal, to handler: (@convention(c) (CInt) -> Void)?) {
    var action = sigaction()
    unsafe action.__sigaction_handler.sa_handler = handler
    action.sa_flags = SA_RESTART
    let result = unsafe sigaction(signal.rawValue, &action, nil)
    precondition(result == 0, "\(signal) cannot be caught")
}

private func unblock(_ signals: [Signal]) {
    var set = sigset_t()
    unsafe sigemptyset(&set)
    for signal in signals { unsafe sigaddset(&set, signal.rawValue) }
    _ = unsafe pthread_sigmask(SIG_UNBLOCK, &set, nil)
}
