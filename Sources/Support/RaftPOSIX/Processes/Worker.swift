/// A thread that does one job after the other, so that the event loop does not block.
///
/// Jobs and their answers travel through pipes. So the thread shares nothing with the others, and
/// the loop waits for an answer as for any other input.
package final class Worker<Job: Sendable, Answer: Sendable> {
    private var jobs: FileDescriptor?
    private let thread: SystemThread
    private let answers: FileDescriptor

    /// The descriptor to wait on with ``Poll``: readable when an answer is there.
    package var descriptor: CInt { answers.rawValue }

    /// Starts a thread that does each job with this function, until the worker is released.
    ///
    /// - Precondition: this thread ignores or blocks SIGPIPE.
    /// - Throws: ``SystemError``, if this process has too many open files or threads.
    package init(_ work: sending @escaping (Job) -> Answer) throws(SystemError) {
        var there = try Pipe()
        var back = try Pipe()
        let reader = there.takeReader()
        try reader.makeBlocking()
        let writer = back.takeWriter()
        jobs = there.takeWriter()
        answers = back.takeReader()
        thread = try SystemThread {
            while let job: Job = try? Parcel.receive(from: reader) {
                guard (try? Parcel(work(job)).send(to: writer)) != nil else { return }
            }
        }
    }

    /// Gives the thread a job, which begins after all earlier ones are done.
    ///
    /// - Precondition: no more than a hundred answers are awaited.
    package func give(_ job: Job) throws(SystemError) {
        switch jobs {
        case .some(let pipe): try Parcel(job).send(to: pipe)
        case .none: preconditionFailure("the worker is not finished")
        }
    }

    /// Waits until the thread has done its jobs, and has released what its function holds.
    package func finish() {
        jobs = nil
        thread.join()
    }

    /// The answer to the oldest job that has none yet; `nil` as long as it is not done.
    package func answer() throws(SystemError) -> Answer? { try Parcel.receive(from: answers) }
}

/// A value on its way to another thread, which gets the address of this box.
final class Parcel<Value> {
    let value: Value

    init(_ value: Value) { self.value = value }

    func send(to pipe: borrowing FileDescriptor) throws(SystemError) {
        let address = unsafe UInt(bitPattern: Unmanaged.passRetained(self).toOpaque())
        let bytes = (0..<8).map { UInt8(truncatingIfNeeded: address >> (8 * $0)) }
        // A pipe accepts so few bytes as a whole or not at all.
        guard case .written = try pipe.write(bytes[...]) else {
            unsafe Unmanaged.passUnretained(self).release()
            throw SystemError(call: "write", number: .brokenPipe)
        }
    }

    /// Takes the oldest value from the pipe; `nil` if there is none yet.
    static func receive(from pipe: borrowing FileDescriptor) throws(SystemError) -> Value? {
        switch try pipe.read(maximumBytes: 8) {
        case .bytes(let bytes):
            let address = bytes.reversed().reduce(UInt(0)) { $0 << 8 | UInt($1) }
            guard let pointer = unsafe UnsafeRawPointer(bitPattern: address) else { return nil }
            return unsafe Unmanaged<Parcel>.fromOpaque(pointer).takeRetainedValue().value
        case .wouldBlock: return nil
        case .ended: throw SystemError(call: "read", number: .brokenPipe)
        }
    }
}
