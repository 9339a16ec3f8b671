import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("Waiting and time")
struct PollTests {
    @Test("the clock never goes back")
    func clock() {
        let readings = (0..<1_000).map { _ in Instant.now }
        #expect(readings == readings.sorted())
        #expect(readings[0] > .zero)
    }

    @Test("the clock advances by the monotonic time plus the time that the machine was suspended")
    func sleep() {
        // A reading that is preempted halfway must not distort later readings.
        for _ in 0..<100_000 { _ = Instant.now }
        // The order of these readings makes them lower and upper bounds.
        let leastRaw = SystemClock.monotonicRaw.nanoseconds
        let clock = Instant.now.microseconds
        let leastAwake = SystemClock.monotonic.nanoseconds
        let mostSlept = SystemClock.sinceBoot.nanoseconds - leastAwake
        let mostRaw = SystemClock.monotonicRaw.nanoseconds
        #expect(clock <= (mostRaw + mostSlept) / 1_000)
        #expect(clock >= leastRaw / 1_000 + (mostSlept < 1_000_000_000 ? 0 : mostSlept / 1_001))
    }

    @Test(
        "a timer is set to fire early by an eighth of its delay, so that clock slewing never makes it late"
    )
    func timer() {
        let seconds: Int64 = 8_000_000_000
        let start = SystemClock.sinceBoot.nanoseconds
        let deadline = Instant.now + .nanoseconds(seconds)
        let time = SuspendAwareTimer.bootClockNanoseconds(for: deadline)
        let passed = Int64(SystemClock.sinceBoot.nanoseconds - start)
        let waited = time - Int64(start)
        #expect(waited >= seconds - seconds / 8 - 1_000)
        #expect(waited <= seconds - seconds / 8 + passed + 1_000)
    }

    @Test("a timer set in the past fires at once, and a cleared or far-off timer does not fire")
    func timerOfThePast() throws {
        let timer = try SuspendAwareTimer()
        timer.set(to: Instant(microseconds: 1))
        #expect(try waitUntilReadable(timer.descriptor))
        timer.set(to: nil)
        #expect(try Poll.wait(for: [timer.descriptor], until: .zero) == [[]])
        timer.set(to: Instant(microseconds: .max))
        #expect(try Poll.wait(for: [timer.descriptor], until: .zero) == [[]])
    }

    @Test("a wait without events ends at its deadline and not before")
    func deadline() throws {
        let socket = try UDPSocket.local()
        for microseconds in [1, 300, 1_500] {
            let deadline = Instant.now + .microseconds(microseconds)
            #expect(try Poll.wait(for: [socket.descriptor], until: deadline) == [[]])
            #expect(Instant.now >= deadline)
        }
    }

    @Test("a wait whose deadline has passed still reports ready descriptors")
    func late() throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        #expect(one.send([], to: other.localAddress) == .sent)
        let states = try Poll.wait(for: [one.descriptor, other.descriptor], until: .zero)
        #expect(states == [[], .readable])
    }

    @Test("a wait with the largest possible deadline or with no deadline reports ready descriptors")
    func farAway() throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        #expect(one.send([], to: other.localAddress) == .sent)
        #expect(
            try Poll.wait(for: [other.descriptor], until: Instant(microseconds: .max)) == [
                .readable
            ])
        #expect(try Poll.wait(for: [other.descriptor], until: nil) == [.readable])
    }

    @Test("poll reports a hang-up on a pipe whose write end is closed")
    func hungUp() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        #expect(try Poll.wait(for: [reader.rawValue], until: .zero) == [[]])
        _ = pipe.takeWriter()
        #expect(try Poll.wait(for: [reader.rawValue], until: nil) == [.hungUp])
    }

    @Test("a system call is retried on EINTR, and any other failure is thrown")
    func interrupted() throws {
        var attempts = 0
        let result = try systemCall("call") {
            attempts += 1
            errno = EINTR
            return attempts < 3 ? -1 : 42
        }
        #expect(result == 42)
        #expect(attempts == 3)
        let error = #expect(throws: SystemError.self) {
            try systemCall("bind", "somewhere") {
                errno = EADDRINUSE
                return -1
            }
        }
        #expect(error?.description == "bind somewhere: Address already in use")
    }
}

@Suite("Pipes")
struct PipeTests {
    @Test("a pipe delivers bytes in order, would block when empty, and ends when closed")
    func stream() throws {
        SignalPipe.ignoreBrokenPipes()
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        do {
            let writer = pipe.takeWriter()
            #expect(try reader.read(maximumBytes: 9) == .wouldBlock)
            #expect(try writer.write([1, 2, 3]) == .written(3))
            #expect(try reader.read(maximumBytes: 2) == .bytes([1, 2]))
            #expect(try reader.read(maximumBytes: 2) == .bytes([3]))
        }
        #expect(try readToEnd(reader) == "")
    }

    @Test(
        "a write to a full pipe returns .wouldBlock, and a write to a pipe without a reader returns .ended"
    )
    func full() throws {
        SignalPipe.ignoreBrokenPipes()
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        do {
            let reader = pipe.takeReader()
            while try writer.write(ArraySlice(repeating: 0, count: 4_096)) != .wouldBlock {}
            #expect(try reader.read(maximumBytes: 1) == .bytes([0]))
        }
        try waitUntilOtherEndCloses(writer)
        #expect(try writer.write([1]) == .ended)
    }

    @Test("both ends of a pipe are close-on-exec and non-blocking")
    func flags() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        for end in [reader.rawValue, writer.rawValue] {
            #expect(fcntl(end, F_GETFD) & FD_CLOEXEC != 0)
            #expect(fcntl(end, F_GETFL) & O_NONBLOCK != 0)
        }
    }
}
