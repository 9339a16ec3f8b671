/// A background thread that runs slow jobs one after another, so that the event loop does not
/// block.
///
/// Jobs and their results travel through pipes. The thread therefore shares no state with other
/// threads, and the event loop can wait for a result as it does for any other input.
package final class WorkerThread<Job: Sendable, Output: Sendable> {
    private var jobs: FileDescriptor?
    private let thread: SystemThread
    private let results: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is readable when the result of a job is
    /// available.
    package var descriptor: CInt { results.rawValue }

    /// Starts a thread that runs each job through `work` until the worker is released.
    ///
    /// - Throws: ``SystemError``, if this process has too many open files or threads.
    package init(_ work: sending @escaping (Job) -> Output) throws(SystemError) {
        var jobPipe = try Pipe()
        var resultPipe = try Pipe()
        let reader = jobPipe.takeReader()
        try reader.makeBlocking()
        let writer = resultPipe.takeWriter()
        jobs = jobPipe.takeWriter()
        results = resultPipe.takeReader()
        thread = try SystemThread {
            while let job: Job = try? CrossThreadBox.receive(from: reader) {
                guard (try? CrossThreadBox(work(job)).send(to: writer)) != nil else { return }
            }
        }
    }

    /// Queues a job, which starts when all earlier jobs have finished.
    ///
    /// - Precondition: No more than 100 results are outstanding.
    package func submit(_ job: Job) throws(SystemError) {
        switch jobs {
        case .some(let pipe): try CrossThreadBox(job).send(to: pipe)
        case .none: preconditionFailure("the worker is not finished")
        }
    }

    /// Waits until the thread has finished all its jobs and has exited.
    ///
    /// By then, the thread has released the values that its `work` function captured.
    package func finishJobsAndJoin() {
        jobs = nil
        thread.join()
    }

    /// Returns the next job result in submission order, or `nil` if that job has not finished.
    package func nextResult() throws(SystemError) -> Output? {
        try CrossThreadBox.receive(from: results)
    }
}

/// A heap box that carries a value to another thread.
///
/// Only the address of the box is sent, through a pipe.
final class CrossThreadBox<Value> {
    let value: Value

    init(_ value: Value) { self.value = value }

    func send(to pipe: borrowing FileDescriptor) throws(SystemError) {
        let address = unsafe UInt(bitPattern: Unmanaged.passRetained(self).toOpaque())
        let bytes = (0..<8).map { UInt8(truncatingIfNeeded: address >> (8 * $0)) }
        // A write of eight bytes to a pipe is atomic, so it cannot be partial.
        guard case .written = try pipe.write(bytes[...]) else {
            unsafe Unmanaged.passUnretained(self).release()
            throw SystemError(call: "write", number: .brokenPipe)
        }
    }

    /// Reads the address of the next box from the pipe and returns its value, or returns `nil` if
    /// the pipe is empty.
    static func receive(from pipe: borrowing FileDescriptor) throws(SystemError) -> Value? {
        switch try pipe.read(maximumBytes: 8) {
        case .bytes(let bytes):
            let address = bytes.reversed().reduce(UInt(0)) { $0 << 8 | UInt($1) }
            guard let pointer = unsafe UnsafeRawPointer(bitPattern: address) else { return nil }
            return unsafe Unmanaged<CrossThreadBox>.fromOpaque(pointer).takeRetainedValue().value
        case .wouldBlock: return nil
        case .ended: throw SystemError(call: "read", number: .brokenPipe)
        }
    }
}
