internal import POSIX
internal import RaftServer

/// Runs the server's jobs on a thread of their own, because a large snapshot takes 100 ms.
struct Jobs {
    private var worker: Worker<ServerJob, ServerInput>?

    /// The descriptor to wait on; `nil` before the first job.
    var descriptor: CInt? { worker?.descriptor }

    /// Starts a job.
    ///
    /// - Returns: Its result, at once, if the system refuses a thread; otherwise `nil`.
    mutating func start(_ job: ServerJob) -> ServerInput? {
        do throws(SystemError) {
            if worker == nil { worker = try Worker { job in job.run() } }
            try worker?.give(job)
            return nil
        } catch {
            return job.run()
        }
    }

    /// The result of a finished job; `nil` if there is none.
    func next() -> ServerInput? { try? worker?.answer() }
}
