import Raft
import Testing

@testable import RaftGuard

@Suite("The line protocol between raftd and its guard process")
struct LineTests {
    static let will = LastWill([
        LastWill.Message(
            to: Array("127.0.0.1:7001".utf8), after: [.zero, .milliseconds(5)],
            alternatives: [
                LastWill.ConditionalDatagram(
                    [0, 255, 16], validFrom: Instant(microseconds: 9), requiresServiceEnd: true),
                LastWill.ConditionalDatagram([], requiresServiceEnd: false),
            ]),
        LastWill.Message(to: [], after: [], alternatives: []),
    ])

    static let orders: [GuardOrder] = [
        .start(Term(7), leaseUntil: Instant(microseconds: 12)),
        .extend(until: Instant(microseconds: 1 << 53)), .stop(by: .zero), .lastWill(will),
        .lastWill(LastWill()), .quit, .cleanUp(after: Term(7)), .releaseAddress, .announceAddress,
        .keepFullGracePeriod(true), .keepFullGracePeriod(false), .pause(true), .pause(false),
    ]

    static let reports: [GuardReport] =
        [
            .ready, .started(Term(7), process: 812), .cannotStart(Term(7), errno: 2),
            .cannotStart(Term(7), errno: 2, because: "its interpreter /a b is missing"),
            .cannotEnd(process: 813, errno: 1), .cleaning(Term(7)), .lingers(Term(7)),
            .lingers(Term(7), because: "process 8 (é) waits"), .suspended(process: 812),
            .suspended(process: nil),
            .crashed(Term(7), CommandEnd(.signal(11), because: .itself, cause: "failed (signal)")),
            .ended(
                Term(7),
                CommandEnd(
                    .status(1), because: .itself, cause: "a b",
                    unit: .init(name: "a.service", event: "has stopped", isPlainExit: true))),
            .ended(
                Term(7),
                CommandEnd(
                    .signal(15), because: .itself, cause: "a b",
                    unit: .init(
                        name: "a.service", event: "has stopped", isPlainExit: false, isClean: true))
            ),
            .checkPassed(startedAt: instant(100)), .checked(.passing),
            .addressesExpired(count: 2, first: "fd00::1"),
            .checkIgnored(.tookTooLong, graceEnd: instant(100), output: "no route"),
            .checked(.failing(inARow: 3, .ended(.status(1)))),
            .checked(.failing(inARow: 1, .tookTooLong)),
            .checked(.failing(inARow: 1, .ended(.status(22)), output: "curl: (22)\n503")),
            .checked(.failing(inARow: 2, .couldNotStart(errno: 11))),
            .cleanupFailed(.ended(.signal(9))), .cleanupFailed(.tookTooLong),
            .cleanupFailed(.couldNotStart(errno: 12)),
            .cleanupRetryEnded(hasSucceeded: true), .cleanupRetryEnded(hasSucceeded: false),
        ]
        + CommandEnd.RunEndReason.allCases.map {
            .ended(Term(1), CommandEnd(.status(127), because: $0))
        } + [
            .ended(Term(1), CommandEnd(nil, because: .lease)),
            .ended(Term(1), CommandEnd(.status(0), because: .itself, leavingOthers: true)),
        ]

    @Test("every order to the guard survives encoding and decoding", arguments: orders)
    func order(_ order: GuardOrder) {
        var lines = GuardMessageReader<GuardOrder>()
        #expect(lines.decode(order.bytes) == [order])
    }

    @Test("every report from the guard survives encoding and decoding", arguments: reports)
    func report(_ report: GuardReport) {
        var lines = GuardMessageReader<GuardReport>()
        #expect(lines.decode(report.bytes) == [report])
    }

    @Test(
        "a stream of orders decodes to the same result however it is split into chunks",
        arguments: 1...7)
    func cut(size: Int) {
        let bytes = Self.orders.flatMap(\.bytes)
        var lines = GuardMessageReader<GuardOrder>()
        var read: [GuardOrder] = []
        for start in stride(from: 0, to: bytes.count, by: size) {
            read += lines.decode(bytes[start..<min(start + size, bytes.count)])
        }
        #expect(read == Self.orders)
    }

    @Test("an order is not decoded until its final newline has arrived")
    func unfinished() {
        for order in Self.orders {
            var lines = GuardMessageReader<GuardOrder>()
            #expect(lines.decode(order.bytes.dropLast()) == [])
        }
    }

    @Test(
        "a malformed order is skipped, and the next line is read",
        arguments: [
            "", "go", "start", "start 7", "start 7 8 9", "start -1 8",
            "extend 18446744073709551616",
            "stop x", "quit now", "will message", "will message 31 0", "will message x3 0",
            "will message xzz 0", "will message x31 0,a", "will message x31 0 version 1 never x",
            "will message x31 0 version 1 ended", "will letter x31 0", "will message y31 0",
            "\u{0}\u{1}",
        ])
    func nonsense(line: String) {
        var lines = GuardMessageReader<GuardOrder>()
        #expect(lines.decode(Array("\(line)\nquit\n".utf8)) == [.quit])
    }

    @Test(
        "a malformed report is skipped",
        arguments: [
            "started 7", "started 7 4294967296", "ended 7 itself", "ended 7 boredom status:0",
            "ended 7 itself status:", "ended 7 itself status:1:2", "ended 7 itself core:1",
            "failing status:1", "cannot-end 4", "ready now", "stopped", "stopped x",
            "cannot-start 7 2", "lingers 7 8", "ended 7 itself status:0 others",
        ])
    func nonsensicalReport(line: String) {
        var lines = GuardMessageReader<GuardReport>()
        #expect(lines.decode(Array("\(line)\nready\n".utf8)) == [.ready])
    }

    @Test("as in a shell, death by a signal gives the status 128 plus the signal number")
    func statusOfShell() {
        #expect(ProcessEnd.status(126).shellExitStatus == 126)
        #expect(ProcessEnd.signal(9).shellExitStatus == 137)
    }
}

@Suite("The signal that asks the service to stop")
struct StopSignalTests {
    @Test(
        "a stop signal can be given by name, as in Docker, or by number",
        arguments: [
            ("SIGQUIT", UInt32(3), "SIGQUIT"), ("quit", 3, "SIGQUIT"), ("3", 3, "SIGQUIT"),
            ("SIGWINCH", 28, "SIGWINCH"), ("31", 31, "SIGSYS"), ("SIGRTMIN+3", 37, "SIGRTMIN+3"),
            ("RTMAX-1", 63, "SIGRTMIN+29"), ("SIGRTMIN", 34, "SIGRTMIN+0"),
            ("64", 64, "SIGRTMIN+30"), ("RTMAX", 64, "SIGRTMIN+30"),
        ])
    func named(text: String, number: UInt32, name: String) throws {
        let signal = try #require(StopSignal(text))
        #expect(signal.number == number)
        #expect("\(signal)" == name)
        #expect(StopSignal(name) == signal)
    }

    @Test(
        "an unknown signal, or one that only suspends or resumes a process, is refused",
        arguments: [
            "", "0", "-3", "32", "65", "TERMINATE", "SIG", "SIGSTOP", "19", "SIGCONT", "SIGTSTP",
            "RTMIN+31", "RTMIN-1", "RTMAX+1", "SIGRTMIN+",
        ])
    func refused(text: String) { #expect(StopSignal(text) == nil) }
}
