import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("Processes")
struct ProcessTests {
    @Test("zero and negative numbers are not valid process IDs", arguments: [0, -1, -7])
    func numbers(number: CInt) {
        #expect(ProcessID(rawValue: number) == nil)
    }

    @Test("the current process is reported to exist, and a reaped child is not")
    func exists() throws {
        #expect(ProcessID.current.exists)
        var child = try ChildProcess(LaunchConfiguration("true"))
        _ = try child.wait()
        #expect(!child.id.exists)
        let id = child.id
        let error = #expect(throws: SystemError.self) { try id.send(.terminate) }
        #expect(error == SystemError(call: "kill", subject: "\(id)", number: .noSuchProcess))
        #expect(throws: SystemError.self) { try ProcessStatistics(of: id) }
    }

    @Test("process statistics report CPU time, resident memory and voluntary context switches")
    func statistics() throws {
        let before = try ProcessStatistics(of: .current)
        let end = Instant.now + .milliseconds(3)
        while Instant.now < end {}
        let after = try ProcessStatistics(of: .current)
        #expect(before.residentBytes > 1_000_000)
        #expect(after.processorMicroseconds > before.processorMicroseconds)
        #expect(after.voluntarySwitches >= before.voluntarySwitches)
    }

    @Test("a sleeping process has plausible statistics")
    func sleeping() throws {
        let child = try ChildProcess(LaunchConfiguration("sleep", ["1000"]))
        var statistics = try ProcessStatistics(of: child.id)
        // The process is asleep once two consecutive readings are equal.
        while true {
            let next = try ProcessStatistics(of: child.id)
            if next == statistics, next.voluntarySwitches > 0 { break }
            statistics = next
        }
        #expect((1...20_000_000).contains(statistics.residentBytes))
        #expect((1...1_000_000).contains(statistics.processorMicroseconds))
    }

    @Test("a process's children include those started by any of its threads")
    func threads() throws {
        // Tests do not run on the main thread.
        let child = try ChildProcess(LaunchConfiguration("sleep", ["1000"]))
        #expect(ProcessID.current.children.contains(child.id))
    }

    /// A shell and the `sleep` process that it waits for, which are a child and a grandchild of the
    /// test.
    private struct ProcessTree: ~Copyable {
        private let owner: ChildProcess
        let program: ProcessID
        var shell: ProcessID { owner.id }

        init() throws {
            let shell = try ChildProcess(LaunchConfiguration("sh", ["-c", "sleep 1000 & wait"]))
            var program = shell.id
            let limit = generousDeadline()
            while program.name != "sleep" {
                try #require(Instant.now < limit)
                program = shell.id.children.first ?? shell.id
            }
            self.program = program
            owner = shell
        }
    }

    @Test(
        "the descendants of a process can be found from parent ids alone, without the kernel's lists of children"
    )
    func searched() throws {
        let family = try ProcessTree()
        let shell = family.shell
        let program = family.program
        let table = ProcessID.childrenByParent()
        #expect(table[shell] == [program])
        #expect(table[.current, default: []].contains(shell))
        let found = Array(DescendantSearch(below: .current) { table[$0] ?? [] }.joined())
        let positions = [shell, program].map { found.firstIndex(of: $0) }
        #expect(try #require(positions[0]) < #require(positions[1]), "parents come first")
        #expect(ProcessID.current.descendants().contains(program))
        let others = ProcessID.current.descendants(except: [shell])
        #expect(!others.contains(shell))
        #expect(!others.contains(program))
    }

    @Test("the search for descendants still finds a process that is reparented during the search")
    func adopted() throws {
        let root = try #require(ProcessID(rawValue: 10))
        let parent = try #require(ProcessID(rawValue: 11))
        let child = try #require(ProcessID(rawValue: 12))
        var children = [root: [parent], parent: [child]]
        let search = DescendantSearch(below: root) { process in
            if process == parent { children = [root: [parent, child]] }
            return children[process] ?? []
        }
        #expect(Array(search.joined()) == [parent, child])
    }

    @Test("a process descends from its parent and grandparent, but not from itself or its child")
    func ancestors() throws {
        let family = try ProcessTree()
        let shell = family.shell
        let program = family.program
        #expect(program.parent == shell)
        #expect(program.descends(from: shell))
        #expect(program.descends(from: .current))
        #expect(!shell.descends(from: program))
        #expect(!program.descends(from: program))
        #expect(!program.descends(from: .current, except: [shell]))
    }

    @Test(
        "searching a process tree finds a process stopped by SIGSTOP, but not one that is merely sleeping"
    )
    func stopped() throws {
        let family = try ProcessTree()
        let shell = family.shell
        let program = family.program
        #expect(shell.firstStoppedInTree == nil)
        try program.send(.stop)
        let limit = generousDeadline()
        while program.state != .stopped { try #require(Instant.now < limit) }
        #expect(shell.firstStoppedInTree == program)
        // The shell may still be waiting for a page of its program.
        while shell.state != .other { try #require(Instant.now < limit) }
        let gone = try ChildProcess(LaunchConfiguration("true"))
        while gone.id.state != .ended { try #require(Instant.now < limit) }
    }

    @Test("ThisProcess.arguments is the command line without the program name")
    func arguments() throws {
        let line = try FileUtilities.read("/proc/self/cmdline", atMost: 1 << 20)
        let words = line.split(separator: 0, omittingEmptySubsequences: false).dropLast()
        #expect(ThisProcess.arguments == words.dropFirst().map { String(systemBytes: $0) })
    }

    @Test("environment variables can be read, set and removed")
    func environment() {
        var environment = Environment.inherited
        let path = unsafe getenv("PATH").map { unsafe String(cString: $0) }
        #expect(environment["PATH"] == path)
        environment["RAFT_TERM"] = "7"
        environment["PATH"] = nil
        #expect(environment["RAFT_TERM"] == "7")
        #expect(!environment.entries.contains { $0.hasPrefix("PATH=") })
    }

    @Test("every signal has the number that the system gives it")
    func signals() {
        let numbers: [Signal: CInt] = [
            .hangUp: SIGHUP, .interrupt: SIGINT, .kill: SIGKILL, .user1: SIGUSR1, .user2: SIGUSR2,
            .terminate: SIGTERM, .childChanged: SIGCHLD, .resume: SIGCONT, .stop: SIGSTOP,
        ]
        for signal in Signal.allCases { #expect(signal.rawValue == numbers[signal]) }
    }

    @Test("a process that adopts orphans can reap them")
    func orphans() async {
        await #expect(processExitsWith: .exitCode(9)) {
            try ThisProcess.adoptOrphans()
            var pipe = try Pipe()
            let reader = pipe.takeReader()
            let writer = pipe.takeWriter()
            var child = try ChildProcess(
                LaunchConfiguration(
                    "sh", ["-c", "sleep 1000 & exit 0"], standardOutput: writer.rawValue))
            _ = consume writer
            while try ChildReaper.findEndedChild() == .running {}
            child.sendToGroup(.kill)
            guard try child.wait() == .status(0), try readToEnd(reader) == "" else { exit(1) }
            let deadline = generousDeadline()
            while Instant.now < deadline {
                if case .ended(let orphan, _) = try ChildReaper.findEndedChild() {
                    ChildReaper.reap(orphan)
                }
                if try ChildReaper.findEndedChild() == .none { exit(9) }
            }
            exit(2)
        }
    }
}

@Suite("Standard streams")
struct StandardStreamTests {
    @Test("tryWrite does not block when the reader of standard output stops reading")
    func tryWrite() async {
        await #expect(processExitsWith: .exitCode(9)) {
            var pipe = try Pipe()
            let reader = pipe.takeReader()
            let writer = pipe.takeWriter()
            // Make the descriptor blocking, as it would be if a shell had passed it.
            _ = fcntl(writer.rawValue, F_SETFL, 0)
            dup2(writer.rawValue, STDOUT_FILENO)
            let line = String(repeating: "x", count: 999) + "\n"
            var taken = 0
            while StandardStream.output.tryWrite(line) { taken += 1 }
            var read = 0
            while case .bytes(let bytes) = try reader.read(maximumBytes: 65_536) {
                read += bytes.count
            }
            guard taken > 0, read == taken * 1_000 else { exit(1) }
            let hasRoom = StandardStream.output.tryWrite(line)
            // The reader must stay open until here, or the write would kill this process with
            // SIGPIPE.
            _ = consume reader
            exit(hasRoom ? 9 : 2)
        }
    }

    @Test("tryWrite with a timeout succeeds if the reader makes room in time")
    func tryWriteWithTimeout() async {
        await #expect(processExitsWith: .exitCode(9)) {
            var pipe = try Pipe()
            let reader = pipe.takeReader()
            let writer = pipe.takeWriter()
            dup2(writer.rawValue, STDERR_FILENO)
            while StandardStream.error.tryWrite(String(repeating: "x", count: 4_096)) {}
            // A full pipe has room again only after a whole page has been read.
            let pageSize = sysconf(CInt(_SC_PAGESIZE))
            let late = LaunchConfiguration(
                "sh", ["-c", "sleep 0.05; head -c \(2 * pageSize) <&3 >/dev/null"],
                inheritedDescriptors: [reader.rawValue])
            let child = try ChildProcess(late)
            let isTaken = StandardStream.error.tryWrite("the last line\n", within: .seconds(30))
            _ = consume child
            _ = consume reader
            exit(isTaken ? 9 : 1)
        }
    }

    @Test("writing a megabyte to a non-blocking standard output succeeds")
    func write() async {
        await #expect(
            processExitsWith: .exitCode(9), observing: [\.standardOutputContent],
            performing: {
                var flags = fcntl(STDOUT_FILENO, F_GETFL)
                flags |= O_NONBLOCK
                _ = fcntl(STDOUT_FILENO, F_SETFL, flags)
                let text = String(repeating: "0123456789", count: 100_000)
                exit(StandardStream.output.write(text) ? 9 : 1)
            })
    }

    @Test("a pipe is not a terminal and has no columns")
    func noTerminal() async {
        await #expect(processExitsWith: .exitCode(9)) {
            var pipe = try Pipe()
            let writer = pipe.takeWriter()
            dup2(writer.rawValue, STDOUT_FILENO)
            exit(StandardStream.output.isTerminal || StandardStream.output.columns != nil ? 1 : 9)
        }
    }

    @Test(
        "endsWithNewline reflects the last byte written to a file, and is nil for a pipe"
    )
    func endsLine() async {
        await #expect(processExitsWith: .exitCode(9)) {
            var name = Array("/tmp/posix-tests-XXXXXX".utf8CString)
            let file = unsafe mkstemp(&name)
            guard file >= 0, unsafe unlink(name) == 0, dup2(file, STDOUT_FILENO) >= 0 else {
                exit(1)
            }
            guard StandardStream.output.endsWithNewline == true else { exit(2) }
            StandardStream.output.write("one\ntwo")
            guard StandardStream.output.endsWithNewline == false else { exit(3) }
            StandardStream.output.write("\n")
            guard StandardStream.output.endsWithNewline == true else { exit(4) }
            var pipe = try Pipe()
            let writer = pipe.takeWriter()
            dup2(writer.rawValue, STDOUT_FILENO)
            exit(StandardStream.output.endsWithNewline == nil ? 9 : 5)
        }
    }

    @Test(
        "a closed standard descriptor is reserved so that no new socket gets its number"
    )
    func missing() async {
        await #expect(processExitsWith: .exitCode(9)) {
            close(STDIN_FILENO)
            close(STDERR_FILENO)
            StandardStream.reserveClosedDescriptors()
            let socket = try UDPSocket.local()
            guard (try? FileDescriptor(owning: 0).read(maximumBytes: 1)) == nil else { exit(2) }
            exit(socket.descriptor > 2 && !StandardStream.error.write("lost") ? 9 : 1)
        }
    }
}
