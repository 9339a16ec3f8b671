import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("Child processes")
struct ChildProcessTests {
    /// Runs a shell script, and returns its output and how it ended.
    static func shell(
        _ script: String, environment: Environment = .inherited
    ) throws -> (String, ChildExit) {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var child = try start(script, environment, output: pipe.takeWriter())
        return (try readToEnd(reader), try child.wait())
    }

    private static func start(
        _ script: String, _ environment: Environment, output: consuming FileDescriptor
    ) throws -> ChildProcess {
        try ChildProcess(
            LaunchConfiguration(
                "/bin/sh", ["-c", script], environment: environment, standardOutput: output.rawValue
            ))
    }

    @Test("waiting for a child process returns its exit status", arguments: [0, 7, 255] as [CInt])
    func status(expected: CInt) throws {
        var child = try ChildProcess(LaunchConfiguration("sh", ["-c", "exit $0", "\(expected)"]))
        #expect(try child.wait() == .status(expected))
        #expect(try child.reap() == .status(expected))
        #expect(child.send(.kill) == false)
        #expect(child.sendToGroup(.kill) == false)
    }

    @Test("death by a signal is distinguished from a normal exit")
    func signalled() throws {
        var child = try ChildProcess(LaunchConfiguration("sleep", ["1000"]))
        #expect(try child.reap() == nil)
        #expect(child.send(.terminate) == true)
        #expect(try child.wait() == .signal(number: SIGTERM))
    }

    @Test("a program that dumps core is reported as killed by its signal")
    func dumped() throws {
        let (directory, exit) = try Self.shell(
            "cd $(mktemp -d) && pwd && ulimit -c unlimited; kill -QUIT $$")
        #expect(exit == .signal(number: SIGQUIT))
        var remover = try ChildProcess(
            LaunchConfiguration("rm", ["-rf", "\(directory.dropLast())"]))
        #expect(try remover.wait() == .status(0))
    }

    @Test("a hang-up that the parent ignores does not kill a child that is just starting")
    func hangUpDuringStart() async {
        await #expect(processExitsWith: .success) {
            try #require(setpgid(0, 0) == 0)
            TerminationSignals().ignoreHangUp()
            let terminal = try ChildProcess(
                .forShellCommand("while kill -HUP -\(ProcessID.current); do :; done"))
            for _ in 1...200 {
                var child = try ChildProcess(LaunchConfiguration("true"))
                #expect(try child.wait() == .status(0))
            }
            terminal.send(.kill)
        }
    }

    @Test("running a program leaks no descriptor")
    func descriptorsOfOwn() async {
        await #expect(processExitsWith: .success) {
            var limit = rlimit(rlim_cur: 64, rlim_max: 64)
            guard unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
                exit(1)
            }
            for _ in 1...64 {
                var child = try ChildProcess(LaunchConfiguration("true"))
                #expect(try child.wait() == .status(0))
            }
        }
    }

    @Test(
        "a child's exit can be observed before the child is reaped, and its pid stays reserved until then"
    )
    func peek() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var child = try Self.start("exit 3", .inherited, output: pipe.takeWriter())
        #expect(try readToEnd(reader) == "")
        let watch = try ProcessExitMonitor(child.id)
        while !watch.hasEnded() {}
        #expect(child.id.exists)
        #expect(try child.reap() == .status(3))
        #expect(!child.id.exists)
    }

    @Test(
        "the error for a program that cannot be started names the program and the reason",
        arguments: [
            ("/nosuchprogram", ErrorNumber.notFound), ("nosuchprogram", .notFound),
            ("/etc/passwd", .accessDenied), ("/etc", .accessDenied),
            ("/etc/passwd/x", .notADirectory),
        ])
    func cannotStart(program: String, number: ErrorNumber) {
        let error = #expect(throws: SystemError.self) {
            _ = try ChildProcess(LaunchConfiguration(program))
        }
        #expect(error == SystemError(call: "start", subject: program, number: number))
        #expect(error?.description == "start \(program): \(number)")
    }

    @Test("a child process gets exactly the environment that it was given")
    func environment() throws {
        let given = Environment(["RAFT_TERM": "7", "EMPTY": "", "EQUALS": "a=b"])
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        var child = try ChildProcess(
            LaunchConfiguration("/usr/bin/env", environment: given, standardOutput: writer.rawValue)
        )
        _ = consume writer
        let lines = try readToEnd(reader).split(separator: "\n")
        #expect(Set(lines) == ["RAFT_TERM=7", "EMPTY=", "EQUALS=a=b"])
        #expect(try child.wait() == .status(0))
    }

    @Test("a program's standard input is empty")
    func emptyInput() throws {
        let (output, exit) = try Self.shell("cat; readlink /proc/self/fd/0")
        #expect(output == "/dev/null\n")
        #expect(exit == .status(0))
    }

    @Test("a program inherits the three standard descriptors and no other")
    func descriptors() throws {
        // A descriptor without close-on-exec, as careless code might open it.
        let careless = FileDescriptor(owning: dup(STDERR_FILENO))
        let socket = try UDPSocket.local()
        let (output, _) = try Self.shell("exec ls /proc/self/fd")
        // The fourth is the directory itself, which ls reads.
        #expect(output == "0\n1\n2\n3\n")
        #expect(careless.rawValue > 2)
        #expect(socket.descriptor > 2)
    }

    @Test(
        "a child process inherits an extra descriptor without it becoming the child's standard input"
    )
    func inherited() throws {
        SignalPipe.ignoreBrokenPipes()
        var toChild = try Pipe()
        var fromChild = try Pipe()
        let writer = toChild.takeWriter()
        let reader = fromChild.takeReader()
        let given = toChild.takeReader()
        let output = fromChild.takeWriter()
        var child = try ChildProcess(
            LaunchConfiguration(
                "sh", ["-c", "read line; echo got $line; ls /proc/self/fd | wc -l"],
                standardOutput: output.rawValue, inheritedDescriptors: [given.rawValue]))
        #expect(try child.wait() == .status(0))
        _ = consume given
        _ = consume output
        #expect(try readToEnd(reader) == "got\n5\n")
        #expect(try Poll.wait(for: [writer.rawValue], until: generousDeadline()) == [.failed])
        #expect(try writer.write([1]) == .ended)
    }

    @Test("a child process can read from a passed descriptor as descriptor 3")
    func reading() throws {
        var toChild = try Pipe()
        let writer = toChild.takeWriter()
        let given = toChild.takeReader()
        #expect(try writer.write(ArraySlice("hello\n".utf8)) == .written(6))
        var child = try ChildProcess(
            LaunchConfiguration(
                "sh", ["-c", "read word <&3; test $word = hello"],
                inheritedDescriptors: [given.rawValue]))
        #expect(try child.wait() == .status(0))
    }

    @Test("standard output and standard error can go to the same pipe")
    func exchanged() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        var child = try ChildProcess(
            LaunchConfiguration(
                "sh", ["-c", "echo one; echo two >&2"], standardOutput: writer.rawValue,
                standardError: writer.rawValue))
        _ = consume writer
        #expect(try child.wait() == .status(0))
        #expect(try readToEnd(reader) == "one\ntwo\n")
    }

    @Test("a child process starts with no signal blocked, ignored or pending")
    func signals() throws {
        SignalPipe.ignoreBrokenPipes()
        let (output, _) = try Self.shell("exec cat /proc/self/status")
        let masks = output.split(separator: "\n").filter { $0.hasPrefix("Sig") && $0.count == 24 }
        #expect(masks.map { $0.prefix(6) } == ["SigPnd", "SigBlk", "SigIgn", "SigCgt"])
        for mask in masks {
            let bits = try #require(UInt64(mask.suffix(16), radix: 16))
            // The C library reserves signals 32 and 33, and does not let programs change them.
            #expect(bits & ~(3 << 31) == 0, "\(mask)")
        }
    }

    @Test("a child process leads its own process group, and the whole group can be killed")
    func group() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var child = try Self.start(
            "sleep 1000 & sleep 1000 & exit 0", .inherited, output: pipe.takeWriter())
        #expect(getpgid(child.id.rawValue) == child.id.rawValue)
        let watch = try ProcessExitMonitor(child.id)
        while !watch.hasEnded() {}
        #expect(try Poll.wait(for: [reader.rawValue], until: .zero) == [[]])
        #expect(child.sendToGroup(.kill) == true)
        // The pipe ends when the last of the group is gone.
        #expect(try readToEnd(reader) == "")
        #expect(try child.reap() == .status(0))
    }

    @Test("releasing a ChildProcess kills the child's process group and leaves no zombie")
    func abandoned() throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let id: ProcessID
        do {
            let child = try Self.start(
                "sleep 1000 & echo ready; wait", .inherited, output: pipe.takeWriter())
            id = child.id
            #expect(try waitUntilReadable(reader.rawValue))
            #expect(try reader.read(maximumBytes: 99) == .bytes(Array("ready\n".utf8)))
        }
        #expect(try readToEnd(reader) == "")
        #expect(!id.exists)
    }
}
