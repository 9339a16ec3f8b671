import Glibc
import Synchronization

/// The signals that have arrived and were not yet taken: bit n is signal n.
private let pending = Atomic<UInt64>(0)

/// The end of the pipe that a handler writes to; −1 while there is no signal pipe.
private let bell = Atomic<CInt>(-1)

/// Records a signal, and writes a byte to the pipe.
///
/// A signal handler interrupts any code of this process. So it does nothing but two atomic
/// operations and one write, and leaves `errno` as it was.
private func note(_ number: CInt) {
    let before = errno
    pending.bitwiseOr(1 << UInt64(number), ordering: .sequentiallyConsistent)
    var byte: UInt8 = 0
    _ = unsafe write(bell.load(ordering: .sequentiallyConsistent), &byte, 1)
    errno = before
}

/// Signals as something to wait for with ``Poll``, instead of interruptions.
///
/// A signal that arrives several times before it is taken counts once, as it does in the system. No
/// signal is lost. A process can have only one signal pipe at a time.
package struct SignalPipe: ~Copyable {
    private let reader: FileDescriptor
    private let writer: FileDescriptor
    private let watched: [Signal]

    /// The descriptor to wait on with ``Poll``: readable when a signal has arrived.
    package var descriptor: CInt { reader.rawValue }

    /// Handles these signals from now on, even if they were blocked when the process was started.
    ///
    /// If ``Signal/hangUp`` is ignored already, it stays ignored: that is what `nohup` asks for.
    /// A process that does not end because of that signal gets it `despiteNohup`.
    ///
    /// - Precondition: no other signal pipe lives, and the signals can be caught.
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init(_ signals: [Signal], despiteNohup: Bool = false) throws(SystemError) {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        let (isOnly, _) = bell.compareExchange(
            expected: -1, desired: writer.rawValue, ordering: .sequentiallyConsistent)
        precondition(isOnly, "a process has one signal pipe at a time")
        pending.store(0, ordering: .sequentiallyConsistent)
        self.watched = signals.filter { $0 != .hangUp || despiteNohup || !isIgnored($0) }
        self.reader = reader
        self.writer = writer
        for signal in watched { handle(signal, with: note) }
        unblock(watched)
    }

    /// Takes a signal that has arrived; call this until it returns `nil`.
    package borrowing func next() -> Signal? {
        silence()
        let came = pending.load(ordering: .sequentiallyConsistent)
        guard came != 0 else { return nil }
        let number = CInt(came.trailingZeroBitCount)
        pending.bitwiseAnd(~(1 << UInt64(number)), ordering: .sequentiallyConsistent)
        return Signal(rawValue: number)
    }

    /// Whether this signal has arrived and was not yet taken; it stays there to be taken.
    package borrowing func hasCome(_ signal: Signal) -> Bool {
        pending.load(ordering: .sequentiallyConsistent) & 1 << UInt64(signal.rawValue) != 0
    }

    /// Empties the pipe.
    ///
    /// Do this before you look at the pending signals. Then every signal that arrives later has its
    /// own byte in the pipe.
    private borrowing func silence() {
        var bytes: [UInt8] = Array(repeating: 0, count: 64)
        while uninterrupted({ unsafe read(descriptor, &bytes, 64) }) == 64 {}
    }

    /// Makes a write to a closed pipe or socket fail, instead of ending this process (`SIGPIPE`).
    package static func ignoreBrokenPipes() {
        _ = signal(SIGPIPE, SIG_IGN)
    }

    deinit {
        for signal in watched { handle(signal, with: SIG_DFL) }
        bell.store(-1, ordering: .sequentiallyConsistent)
    }
}

private func isIgnored(_ signal: Signal) -> Bool {
    var action = sigaction()
    guard unsafe sigaction(signal.rawValue, nil, &action) == 0 else { return false }
    let handler = unsafe unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
    return unsafe handler == unsafeBitCast(SIG_IGN, to: Int.self)
}

private func handle(_ signal: Signal, with handler: (@convention(c) (CInt) -> Void)?) {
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
