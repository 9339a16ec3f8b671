import RaftPOSIX
import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

// Disks that are slow, full, hung or broken.
extension EventLoopTests {
    @Test("a vote is saved before it is sent")
    func persistence() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let trace = try run([
            { script in
                script.now = script.now + .seconds(1)
                script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
            }
        ])
        let saved = trace.firstIndex(of: "saves term 9")
        let sent = trace.firstIndex(of: "sends vote reply to 3")
        #expect(try #require(saved) < #require(sent))
    }

    @Test("while a vote is being saved, the event loop keeps running but does not send the vote")
    func stalledDisk() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let trace = try run([
            { script in
                script.isDiskStalled = true
                script.now = script.now + .seconds(1)
                script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
            },
            { $0.now = $0.now + .seconds(30) },
            { $0.isDiskStalled = false },
        ])
        let noticed = trace.lastIndex(of: "logs leaderless")
        let answered = trace.firstIndex(of: "sends vote reply to 3")
        #expect(try #require(noticed) < #require(answered))
    }

    @Test(
        "when the disk is too full for the log, the event loop logs that once and retries every second"
    )
    func fullLog() throws {
        let entry = LogEntry(term: Term(4), index: LogIndex(1), command: [7])
        let append = AppendEntries(
            term: Term(4), leader: NodeID(2), previous: .zero, entries: [entry], commit: .zero)
        let trace = try run([
            { script in
                script.isLogFull = true
                script.inbox = [Fixture.datagram(.appendEntries(append), from: 2)]
            },
            { _ in },
            { $0.now = $0.now + .milliseconds(500) },
            { $0.now = $0.now + .milliseconds(500) },
            { _ in },
            { $0.now = $0.now + .seconds(1) },
            { $0.isLogFull = false },
        ])
        #expect(trace.count { $0 == "saves 1 entries" } == 3)
        #expect(trace.count { $0 == "logs diskFull" } == 1)
        #expect(trace.count { $0 == "logs diskHasRoom" } == 1)
    }

    @Test(
        "a follower whose disk write has hung for 5 s logs the hang once, and stops offering to lead"
    )
    func hungDisk() throws {
        let entry = LogEntry(term: Term(4), index: LogIndex(1), command: [7])
        let append = AppendEntries(
            term: Term(4), leader: NodeID(2), previous: .zero, entries: [entry], commit: .zero)
        var offers: [Bool] = []
        func heartbeats(_ count: Int, then change: @escaping (ScriptedHost.Script) -> Void)
            -> [(ScriptedHost.Script) -> Void]
        {
            let beat = { (script: ScriptedHost.Script) in
                script.now = script.now + .milliseconds(100)
                script.inbox = [Fixture.heartbeat]
            }
            return Array(repeating: beat, count: count) + [
                { script in
                    let replies = script.sent.compactMap { datagram -> AppendEntries.Reply? in
                        if case .appendEntriesReply(let reply) = datagram.envelope?.message {
                            reply
                        } else {
                            nil
                        }
                    }
                    offers += replies.suffix(1).map(\.isWilling)
                    script.trace.append("after \(count)")
                    change(script)
                }
            ]
        }
        let trace = try run(
            heartbeats(10) {
                $0.isDiskStalled = true
                $0.inbox = [Fixture.datagram(.appendEntries(append), from: 2)]
            } + heartbeats(49) { _ in } + heartbeats(20) { $0.isDiskStalled = false }
                + heartbeats(5) { _ in })
        #expect(
            trace.filter { $0.hasPrefix("after") || $0.hasPrefix("logs disk") } == [
                "after 10", "after 49", "logs diskHung", "after 20", "logs diskRecovered",
                "after 5",
            ])
        #expect(offers == [true, true, false, true])
    }

    @Test("a drain request is answered only after the drained state has been saved")
    func drained() throws {
        for isDiskFull in [false, true] {
            let trace = try run(
                isDiskFull: isDiskFull,
                [
                    { script in
                        let request = try? Fixture.codec.encode(.query(.drain, sequence: 1))
                        let client = SocketAddress(.ipv4(0x7F00_0001), port: 9)
                        script.inbox = [.datagram(IncomingDatagram(request ?? [], from: client))]
                    }
                ])
            #expect(trace.contains("answers") == !isDiskFull)
            guard !isDiskFull else { continue }
            let saved = trace.firstIndex(of: "saves drained: true")
            let answered = trace.firstIndex(of: "answers")
            #expect(try #require(saved) < #require(answered))
        }
    }

    @Test(
        "if a vote cannot be saved, the event loop does not send it, stops the service, and fails")
    func diskFailure() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let trace = try run(
            isDiskFull: true,
            [
                { script in
                    script.now = script.now + .seconds(1)
                    script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
                }
            ])
        #expect(!trace.contains("sends vote reply to 3"))
        #expect(trace.suffix(2) == ["leaves", "fails with 71"])
    }

    @Test("if the service cannot be stopped after a disk error, raftd logs that before it exits")
    func survivors() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let trace = try run(
            isDiskFull: true,
            [
                { script in
                    script.survivors = [.guardFailed("no such process")]
                    script.now = script.now + .seconds(1)
                    script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
                }
            ])
        #expect(trace.suffix(3) == ["leaves", "logs guardFailed", "fails with 71"])
    }
}
