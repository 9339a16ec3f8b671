import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("Signals", .serialized)
struct SignalPipeTests {
    @Test("a signal wakes up poll and is delivered only once")
    func wakes() throws {
        let signals = try SignalPipe([.user1, .resume])
        #expect(try Poll.wait(for: [signals.descriptor], until: .zero) == [[]])
        #expect(signals.next() == nil)
        try ProcessID.current.send(.resume)
        #expect(try waitUntilReadable(signals.descriptor))
        #expect(signals.next() == .resume)
        #expect(signals.next() == nil)
        #expect(try Poll.wait(for: [signals.descriptor], until: .zero) == [[]])
    }

    @Test(
        "a signal that is raised twice while pending is delivered once, and other signals are not lost"
    )
    func several() throws {
        let signals = try SignalPipe([.user1, .resume])
        for signal in [Signal.resume, .user1, .resume] { raise(signal.rawValue) }
        #expect(signals.next() == .user1)
        #expect(signals.next() == .resume)
        #expect(signals.next() == nil)
    }

    @Test("checking whether a signal is pending does not consume it")
    func pendingCheck() throws {
        let signals = try SignalPipe([.user1, .resume])
        raise(Signal.resume.rawValue)
        let arePending = [
            signals.isPending(.resume), signals.isPending(.resume), signals.isPending(.user1),
        ]
        #expect(arePending == [true, true, false])
        #expect(try waitUntilReadable(signals.descriptor))
        #expect(signals.next() == .resume)
        let isLeft = signals.isPending(.resume)
        #expect(!isLeft)
    }

    @Test("the exit of a child process wakes up poll")
    func child() throws {
        let signals = try SignalPipe([.childChanged])
        var child = try ChildProcess(LaunchConfiguration("true"))
        #expect(try waitUntilReadable(signals.descriptor))
        #expect(signals.next() == .childChanged)
        #expect(try child.wait() == .status(0))
    }

    @Test("signals that interrupt a wait neither end it early nor extend it")
    func interrupted() throws {
        let signals = try SignalPipe([.resume])
        let socket = try UDPSocket.local()
        // Target this thread, because any thread may handle a signal that is sent to the process.
        let thread = try FileUtilities.text(of: "/proc/thread-self/stat").prefix { $0 != " " }
        let script = "for i in $(seq 400); do kill -CONT \(thread); sleep 0.02; done"
        var child = try ChildProcess(LaunchConfiguration("sh", ["-c", script]))
        #expect(try waitUntilReadable(signals.descriptor))
        let deadline = Instant.now + .milliseconds(100)
        #expect(try Poll.wait(for: [socket.descriptor], until: deadline) == [[]])
        #expect(Instant.now >= deadline)
        #expect(try child.reap() == nil)
    }

    @Test("a signal's default action is restored when its pipe is released")
    func restored() async {
        await #expect(processExitsWith: .signal(SIGHUP)) {
            do { _ = try SignalPipe([.hangUp]) }
            raise(SIGHUP)
        }
    }

    @Test(
        "a SIGHUP that was ignored at startup (as under nohup) stays ignored, but an ignored SIGINT is handled"
    )
    func nohup() async {
        await #expect(processExitsWith: .exitCode(9)) {
            signal(SIGHUP, SIG_IGN)
            signal(SIGINT, SIG_IGN)
            let signals = try SignalPipe([.hangUp, .interrupt])
            raise(SIGHUP)
            raise(SIGINT)
            guard signals.next() == .interrupt, signals.next() == nil else { exit(1) }
            exit(9)
        }
    }

    @Test("writing to a pipe without a reader does not kill this process")
    func brokenPipe() async {
        await #expect(processExitsWith: .exitCode(9)) {
            SignalPipe.ignoreBrokenPipes()
            var pipe = try Pipe()
            do { _ = pipe.takeReader() }
            let writer = pipe.takeWriter()
            guard try writer.write([1]) == .ended else { exit(1) }
            exit(9)
        }
    }
}
