import Glibc
import RaftPOSIX
import Raft
import Testing

@Suite("A worker thread")
struct WorkerThreadTests {
    @Test("a worker thread runs its jobs and returns their results in order")
    func order() throws {
        var done: [Int] = []
        let worker = try WorkerThread { (job: Int) in
            Poll.sleep(for: .microseconds(100))
            done.append(job)
            return done
        }
        for job in 1...20 { try worker.submit(job) }
        var answers: [[Int]] = []
        while answers.count < 20 {
            _ = try Poll.wait(for: [worker.descriptor], until: .now + .seconds(20))
            while let answer = try worker.nextResult() { answers.append(answer) }
        }
        #expect(answers == (1...20).map { Array(1...$0) })
    }

    @Test("a worker thread leaves a stop signal to the thread that has started it")
    func signals() async {
        await #expect(processExitsWith: .success) {
            // A thread inherits its mask, and the test runner may have blocked signals.
            var none = sigset_t()
            unsafe sigemptyset(&none)
            unsafe pthread_sigmask(SIG_SETMASK, &none, nil)
            let worker = try WorkerThread(WorkerThreadTests.isBlocked)
            for number in [SIGTERM, SIGINT] { try worker.submit(number) }
            worker.finishJobsAndJoin()
            #expect(try [worker.nextResult(), worker.nextResult()] == [true, true])
            #expect(!WorkerThreadTests.isBlocked(SIGTERM))
        }
    }

    private static func isBlocked(_ number: CInt) -> Bool {
        var mask = sigset_t()
        unsafe pthread_sigmask(SIG_BLOCK, nil, &mask)
        return unsafe sigismember(&mask, number) == 1
    }

    @Test("releasing a worker thread during a job ends it and frees its closure, without a SIGPIPE")
    func end() async {
        await #expect(processExitsWith: .success) {
            signal(SIGPIPE, SIG_DFL)
            try WorkerThreadTests.releaseWorkerDuringJob()
        }
    }

    private static func releaseWorkerDuringJob() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var worker: WorkerThread<Int, Int>? = try {
            let held = pipe.takeWriter()
            let holder = Holder(held)
            return try WorkerThread { job in
                Poll.sleep(for: .milliseconds(100))
                return job + Int(holder.number)
            }
        }()
        try worker?.submit(0)
        worker = nil
        let states = try Poll.wait(
            for: [reader.rawValue], until: .now + .seconds(20))
        #expect(states.first?.isEmpty == false)
        #expect(try reader.read(maximumBytes: 1) == .ended)
    }
}

/// Keeps a descriptor open, so that a test can see from EOF when the worker's closure is released.
private final class Holder {
    private let descriptor: FileDescriptor

    var number: CInt { descriptor.rawValue }

    init(_ descriptor: consuming FileDescriptor) { self.descriptor = descriptor }
}
