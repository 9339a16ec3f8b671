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
        let diary = try run([
            { script in
                script.now = script.now + .seconds(1)
                script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
            }
        ])
        let saved = diary.firstIndex(of: "saves term 9")
        let sent = diary.firstIndex(of: "sends vote reply to 3")
        #expect(try #require(saved) < #require(sent))
    }

    @Test("while the disk saves a vote, the vote waits and the loop goes on")
    func stalledDisk() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let diary = try run([
            { script in
                script.isDiskStalled = true
                script.now = script.now + .seconds(1)
                script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
            },
            { $0.now = $0.now + .seconds(30) },
            { $0.isDiskStalled = false },
        ])
        let noticed = diary.lastIndex(of: "logs leaderless")
        let answered = diary.firstIndex(of: "sends vote reply to 3")
        #expect(try #require(noticed) < #require(answered))
    }

    @Test(
        "when the log's disk is full, the loop says so once, continues, and retries after a second")
    func fullLog() throws {
        let entry = LogEntry(term: Term(4), index: LogIndex(1), command: [7])
        let append = AppendEntries(
            term: Term(4), leader: NodeID(2), previous: .zero, entries: [entry], commit: .zero)
        let diary = try run([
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
        #expect(diary.count { $0 == "saves 1 entries" } == 3)
        #expect(diary.count { $0 == "logs diskFull" } == 1)
        #expect(diary.count { $0 == "logs diskHasRoom" } == 1)
    }

    @Test("after a write has hung for 5 s, a follower logs that once, and does not offer to lead")
    func hungDisk() throws {
        let entry = LogEntry(term: Term(4), index: LogIndex(1), command: [7])
        let append = AppendEntries(
            term: Term(4), leader: NodeID(2), previous: .zero, entries: [entry], commit: .zero)
        var offers: [Bool] = []
        func heartbeats(_ count: Int, then change: @escaping (ScriptedMachine.Script) -> Void)
            -> [(ScriptedMachine.Script) -> Void]
        {
            let beat = { (script: ScriptedMachine.Script) in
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
                    script.diary.append("after \(count)")
                    change(script)
                }
            ]
        }
        let diary = try run(
            heartbeats(10) {
                ($0.isDiskStalled, $0.inbox) = (
                    true, [Fixture.datagram(.appendEntries(append), from: 2)]
                )
            } + heartbeats(49) { _ in } + heartbeats(20) { $0.isDiskStalled = false }
                + heartbeats(5) { _ in })
        #expect(
            diary.filter { $0.hasPrefix("after") || $0.hasPrefix("logs disk") } == [
                "after 10", "after 49", "logs diskHung", "after 20", "logs diskRecovered",
                "after 5",
            ])
        #expect(offers == [true, true, false, true])
    }

    @Test("a drain request is answered only after it has been saved")
    func drained() throws {
        for isDiskFull in [false, true] {
            let diary = try run(
                isDiskFull: isDiskFull,
                [
                    { script in
                        let question = try? Fixture.codec.encode(.query(.drain, sequence: 1))
                        let client = SocketAddress(.ipv4(0x7F00_0001), port: 9)
                        script.inbox = [.datagram(IncomingDatagram(question ?? [], from: client))]
                    }
                ])
            #expect(diary.contains("answers") == !isDiskFull)
            guard !isDiskFull else { continue }
            let saved = diary.firstIndex(of: "saves drained: true")
            let answered = diary.firstIndex(of: "answers")
            #expect(try #require(saved) < #require(answered))
        }
    }

    @Test("when the disk fails, the loop sends nothing, stops the command, and then fails")
    func diskFailure() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let diary = try run(
            isDiskFull: true,
            [
                { script in
                    script.now = script.now + .seconds(1)
                    script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
                }
            ])
        #expect(!diary.contains("sends vote reply to 3"))
        #expect(diary.suffix(2) == ["leaves", "fails with 71"])
    }

    @Test("a process that cannot be killed after a disk failure is logged")
    func survivors() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        let diary = try run(
            isDiskFull: true,
            [
                { script in
                    script.survivors = [.guardFailed("no such process")]
                    script.now = script.now + .seconds(1)
                    script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
                }
            ])
        #expect(diary.suffix(3) == ["leaves", "logs guardFailed", "fails with 71"])
    }
}
