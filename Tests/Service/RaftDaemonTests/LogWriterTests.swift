import Glibc
import RaftPOSIX
import Raft
import RaftServer
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

@Suite("Writing raftd's log")
struct LogWriterTests {
    private func line(_ format: LogFormat, isJournal: Bool = false) -> String {
        var log = LogWriter(cluster: "demo", peer: NodeID(2), level: .info, format: format)
        log.isJournal = isJournal
        return log.text(of: .linesLost(12), at: "2026-01-31T23:59:59.123Z")
    }

    @Test(
        "log lines that are dropped while the reader is blocked are counted, and reported when it resumes"
    )
    func lost() async {
        await #expect(processExitsWith: .success) {
            // The test library writes to standard error too, after the reader is gone.
            SignalPipe.ignoreBrokenPipes()
            var pipe = try Pipe()
            let reader = pipe.takeReader()
            let writer = pipe.takeWriter()
            dup2(writer.rawValue, STDERR_FILENO)
            while StandardStream.error.tryWrite(String(repeating: "x", count: 4_096)) {}
            var log = LogWriter(cluster: "demo", peer: NodeID(2), level: .info, format: .text)
            for _ in 1...3 { log.write(.linesLost(99)) }
            while case .bytes = try reader.read(maximumBytes: 65_536) {}
            log.write(.linesLost(99))
            guard case .bytes(let bytes) = try reader.read(maximumBytes: 4_096) else {
                throw Unexpected()
            }
            let text = String(decoding: bytes, as: UTF8.self)
            #expect(text.contains("lost 3 lines of this log\n"))
        }
    }

    @Test("a log line in text format has the time, the level, the peer and the message")
    func text() {
        #expect(
            line(.text) == "2026-01-31T23:59:59.123Z warning peer 2: lost 12 lines of this log\n")
    }

    @Test("a signing key is redacted from a log line", arguments: LogFormat.allCases)
    func key(_ format: LogFormat) {
        let key = String(repeating: "0123456789abcdef", count: 4)
        let log = LogWriter(cluster: "demo", peer: NodeID(2), level: .info, format: format)
        let line = log.text(of: .fatal("cannot start \(key): no such file"), at: "noon")
        #expect(line.contains("cannot start (a key): no such file"))
    }

    @Test("a log line for the systemd journal has a priority prefix and no time")
    func journal() {
        #expect(line(.text, isJournal: true) == "<4>peer 2: lost 12 lines of this log\n")
    }

    @Test("a JSON log line for the systemd journal also has a priority prefix")
    func priorities() {
        #expect(line(.json, isJournal: true) == "<4>" + line(.json))
    }

    @Test("a newline is written first if another process may have left a line unfinished")
    func newLine() {
        var log = LogWriter(cluster: "demo", peer: NodeID(2), level: .info, format: .json)
        log.isJournal = false
        let cases: [(followsCommand: Bool, endsLine: Bool?, beginsNewLine: Bool)] = [
            (false, true, false), (true, true, false), (false, false, true), (true, false, true),
            (false, nil, false), (true, nil, true),
        ]
        for known in cases {
            log.mayFollowPartialLine = known.followsCommand
            #expect(
                log.needsLeadingLineFeed(streamEndsLine: known.endsLine) == known.beginsNewLine,
                "\(known)")
        }
        log.mayFollowPartialLine = false
        log.isJournal = true
        #expect(log.needsLeadingLineFeed(streamEndsLine: nil), "the journal leaves out empty lines")
    }

    @Test(
        "a log event starts on a new line even if the service left a line unfinished in the same file or pipe"
    )
    func unfinishedLine() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            try directory.write("", to: "log")
            let file = unsafe open(directory.file("log"), O_WRONLY | O_APPEND)
            dup2(file, STDERR_FILENO)
            var log = LogWriter(cluster: "demo", peer: NodeID(2), level: .info, format: .text)
            log.write(.linesLost(1))
            StandardStream.error.write("bye")
            log.write(.linesLost(2))
            log.write(.linesLost(3))
            let lines = directory.read("log").split(
                separator: "\n", omittingEmptySubsequences: false)
            guard lines.count == 5, lines[1] == "bye", lines[4] == "" else { throw Unexpected() }
            // The test library writes to standard error too, after the reader is gone.
            SignalPipe.ignoreBrokenPipes()
            var pipe = try Pipe()
            let reader = pipe.takeReader()
            let writer = pipe.takeWriter()
            dup2(writer.rawValue, STDERR_FILENO)
            log.mayFollowPartialLine = true
            log.write(.linesLost(4))
            log.write(.linesLost(5))
            guard case .bytes(let bytes) = try reader.read(maximumBytes: 4_096) else {
                throw Unexpected()
            }
            let rest = String(decoding: bytes, as: UTF8.self)
            #expect(rest.hasPrefix("\n2"))
            #expect(rest.split(separator: "\n").count == 2)
        }
    }

    @Test("the final line for a fatal error is written in the configured log format")
    func lastLine() {
        func line(_ format: LogFormat, isJournal: Bool) -> String {
            format.fatalErrorLine(
                "no such file", cluster: nil, peer: nil, isJournal: isJournal, at: "noon")
        }
        #expect(line(.text, isJournal: false) == "raftd: no such file\n")
        #expect(line(.text, isJournal: true) == "<3>raftd: no such file\n")
        #expect(
            line(.json, isJournal: true)
                == #"<3>{"time":"noon","level":"error","event":"fatal","cluster":null,"peer":null,"#
                + #""message":"no such file"}"# + "\n")
    }

    @Test(
        "a JSON log line has the time, the level, the event, the cluster, the peer, the fields and the message"
    )
    func json() {
        #expect(
            line(.json)
                == #"{"time":"2026-01-31T23:59:59.123Z","level":"warning","event":"linesLost","#
                + #""cluster":"demo","peer":2,"lines":12,"message":"lost 12 lines of this log"}"#
                + "\n")
    }
}
