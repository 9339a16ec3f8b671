import RaftPOSIX
import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

@Suite("The loop")
struct EventLoopTests {
    /// Runs the loop through these waits, and returns a record of its actions.
    func run(
        isDiskFull: Bool = false, _ waits: [(ScriptedMachine.Script) -> Void]
    ) throws -> [String] {
        let script = ScriptedMachine.Script()
        script.waits = waits
        script.isDiskFull = isDiskFull
        var loop = EventLoop(Fixture.server(at: script.now))
        var machine = ScriptedMachine(script: script)
        var generator = SplitMix64(seed: 3)
        loop.add(.started(StartupInfo(at: Fixture.endpoint(1))))
        do {
            let status = try machine.run(&loop, using: &generator)
            script.diary.append("exits with \(status)")
        } catch {
            script.diary.append("fails with \(error.exitStatus.rawValue)")
        }
        return script.diary
    }

    @Test("a frozen peer that resumes with heartbeats in its inbox sends no pre-vote")
    func inboxBeforeClock() throws {
        let diary = try run([
            { ($0.inbox, $0.diary) = ([Fixture.heartbeat], []) },
            { script in
                script.now = script.now + .seconds(30)
                script.inbox = Array(repeating: Fixture.heartbeat, count: 200)
            },
        ])
        #expect(!diary.contains { $0.hasPrefix("sends pre-vote") })
        // The only probe asks what the leader remembers of this peer, not whether it is alive.
        #expect(diary.filter { $0.hasPrefix("sends probe") } == ["sends probe to 2"])
        #expect(diary.contains("sends heartbeat reply to 2"))
    }

    @Test("a frozen peer that resumes with an empty inbox sends a pre-vote")
    func clock() throws {
        let diary = try run([{ $0.now = $0.now + .seconds(30) }])
        #expect(diary.contains("sends pre-vote to 2"))
    }

    @Test("during a flood, the loop checks signals and the clock after 64 datagrams")
    func flood() throws {
        let diary = try run([
            { script in
                script.now = script.now + .seconds(30)
                script.inbox = Array(repeating: .tick, count: 64)
                script.inbox += Array(repeating: Fixture.heartbeat, count: 10)
                script.elsewhere = [.signal(.hangUp)]
            }
        ])
        let signal = diary.firstIndex(of: "logs signalReceived")
        let heartbeat = diary.firstIndex(of: "sends heartbeat reply to 2")
        #expect(try #require(signal) < #require(heartbeat))
    }

    @Test("a candidate asks for votes before it has saved its own")
    func candidacy() throws {
        let order = TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)
        let diary = try run([{ $0.inbox = [Fixture.datagram(.timeoutNow(order), from: 2)] }])
        let saved = diary.firstIndex(of: "saves term 5")
        let sent = diary.lastIndex(of: "sends vote to 3")
        #expect(try #require(sent) < #require(saved))
    }

    @Test("a candidate wins only after it has saved its own vote")
    func election() throws {
        let order = TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)
        let diary = try run([
            { $0.inbox = [Fixture.datagram(.timeoutNow(order), from: 2)] },
            { script in
                let reply = RequestVote.Reply(term: Term(5), isGranted: true, isPreVote: false)
                let question = script.sent.last { $0.envelope?.to == NodeID(3) }?.envelope
                script.inbox = [
                    Fixture.datagram(
                        .requestVoteReply(reply), from: 3, question?.sequence ?? 0)
                ]
            },
        ])
        let saved = diary.firstIndex(of: "saves term 5")
        let led = diary.firstIndex(of: "logs leadershipWon")
        #expect(try #require(saved) < #require(led))
    }

    @Test("when asked to stop, the loop shuts down and exits with 0")
    func stop() throws {
        let diary = try run([])
        #expect(
            diary == [
                "logs listening", "sends probe to 2", "sends probe to 3", "logs signalReceived",
                "logs stopped", "leaves", "exits with 0",
            ])
    }

    @Test("The metrics count the flushes of the disk, and the time that they take")
    func flushes() throws {
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        var text = ""
        _ = try run([
            { script in
                script.saveTime = .milliseconds(250)
                script.now = script.now + .seconds(1)
                script.inbox = [Fixture.datagram(.requestVote(vote), from: 3)]
            },
            { _ in },
            { script in
                let client = SocketAddress(.ipv4(0x7F00_0001), port: 9)
                for page in UInt64(0)..<30 {
                    let query = try? Fixture.codec.encode(
                        .query(.metrics(after: page * 5), sequence: page))
                    script.inbox.append(.datagram(IncomingDatagram(query ?? [], from: client)))
                }
            },
            { script in
                for datagram in script.sent {
                    if case .reply(.metrics(let page), _, _)? = try? Fixture.codec.decode(
                        datagram.bytes)
                    {
                        text += page.text
                    }
                }
            },
        ])
        #expect(text.contains(#"raft_flushes_total{cluster="demo",peer="1"} 1"#))
        #expect(text.contains(#"raft_flush_seconds_total{cluster="demo",peer="1"} 0.25"#))
    }

    @Test("A client of the store is answered, even by a peer that does not lead")
    func client() throws {
        let diary = try run([{ $0.elsewhere = [.read(ticket: 5)] }])
        #expect(diary.contains("answers ticket 5"))
    }
}
