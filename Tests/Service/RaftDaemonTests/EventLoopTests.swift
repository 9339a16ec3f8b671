import RaftPOSIX
import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

@Suite("The event loop")
struct EventLoopTests {
    /// Runs the event loop with one scripted step for each time that it waits, and returns a trace
    /// of its actions.
    func run(
        isDiskFull: Bool = false, _ waits: [(ScriptedHost.Script) -> Void]
    ) throws -> [String] {
        let script = ScriptedHost.Script()
        script.waits = waits
        script.isDiskFull = isDiskFull
        var loop = EventLoop(Fixture.server(at: script.now))
        var host = ScriptedHost(script: script)
        var generator = SplitMix64(seed: 3)
        loop.add(.started(StartupInfo(at: Fixture.endpoint(1))))
        do {
            let status = try host.runUntilServerStops(&loop, using: &generator)
            script.trace.append("exits with \(status)")
        } catch {
            script.trace.append("fails with \(error.exitStatus.rawValue)")
        }
        return script.trace
    }

    @Test("a frozen peer that resumes with heartbeats in its inbox sends no pre-vote")
    func inboxBeforeClock() throws {
        let trace = try run([
            { script in
                script.inbox = [Fixture.heartbeat]
                script.trace = []
            },
            { script in
                script.now = script.now + .seconds(30)
                script.inbox = Array(repeating: Fixture.heartbeat, count: 200)
            },
        ])
        #expect(!trace.contains { $0.hasPrefix("sends pre-vote") })
        // The only probe asks what the leader remembers of this peer, not whether it is alive.
        #expect(trace.filter { $0.hasPrefix("sends probe") } == ["sends probe to 2"])
        #expect(trace.contains("sends heartbeat reply to 2"))
    }

    @Test("a frozen peer that resumes with an empty inbox sends a pre-vote")
    func clock() throws {
        let trace = try run([{ $0.now = $0.now + .seconds(30) }])
        #expect(trace.contains("sends pre-vote to 2"))
    }

    @Test("a step is logged before its datagrams leave, so no other peer logs the effect first")
    func logBeforeSending() throws {
        let trace = try run([{ $0.now = $0.now + .seconds(30) }])
        let logged = trace.firstIndex(of: "logs preVoteStarted")
        #expect(try #require(logged) < #require(trace.firstIndex(of: "sends pre-vote to 2")))
    }

    @Test("a flood of datagrams delays the handling of a signal by at most 64 datagrams")
    func flood() throws {
        let trace = try run([
            { script in
                script.now = script.now + .seconds(30)
                script.inbox = Array(repeating: .tick, count: 64)
                script.inbox += Array(repeating: Fixture.heartbeat, count: 10)
                script.localInputs = [.signal(.hangUp)]
            }
        ])
        let signal = trace.firstIndex(of: "logs signalReceived")
        let heartbeat = trace.firstIndex(of: "sends heartbeat reply to 2")
        #expect(try #require(signal) < #require(heartbeat))
    }

    @Test("a candidate sends its vote requests before it has saved its vote for itself")
    func candidacy() throws {
        let order = TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)
        let trace = try run([{ $0.inbox = [Fixture.datagram(.timeoutNow(order), from: 2)] }])
        let saved = trace.firstIndex(of: "saves term 5")
        let sent = trace.lastIndex(of: "sends vote to 3")
        #expect(try #require(sent) < #require(saved))
    }

    @Test("a candidate wins only after it has saved its own vote")
    func election() throws {
        let order = TimeoutNow(term: Term(4), leader: NodeID(2), lease: .zero)
        let trace = try run([
            { $0.inbox = [Fixture.datagram(.timeoutNow(order), from: 2)] },
            { script in
                let reply = RequestVote.Reply(term: Term(5), isGranted: true, isPreVote: false)
                let request = script.sent.last { $0.envelope?.to == NodeID(3) }?.envelope
                script.inbox = [
                    Fixture.datagram(
                        .requestVoteReply(reply), from: 3, request?.sequence ?? 0)
                ]
            },
        ])
        let saved = trace.firstIndex(of: "saves term 5")
        let led = trace.firstIndex(of: "logs leadershipWon")
        #expect(try #require(saved) < #require(led))
    }

    @Test("on SIGTERM, the event loop shuts down and exits with status 0")
    func stop() throws {
        let trace = try run([])
        #expect(
            trace == [
                "logs listening", "sends probe to 2", "sends probe to 3", "logs signalReceived",
                "logs stopped", "leaves", "exits with 0",
            ])
    }

    @Test("the metrics count the disk flushes and the time that they take")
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

    @Test("a peer responds to a client's read of the store even if it is not the leader")
    func client() throws {
        let trace = try run([{ $0.localInputs = [.read(ticket: 5)] }])
        #expect(trace.contains("answers ticket 5"))
    }
}
