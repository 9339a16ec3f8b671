import Raft
@testable import RaftSimulation
import Testing

@Suite("Recordings of simulated runs", .long)
struct RecordingTests {
    private func recording(of scenario: ScriptedCluster) throws -> Recording {
        try #require(scenario.cluster.recording)
    }

    @Test("a simulation is not recorded by default")
    func noRecording() {
        #expect(Simulation(peers: 3, seed: 1, seconds: 1).run().recording == nil)
    }

    @Test("a recording links a vote to its request, and the request to the start of the election")
    func causes() throws {
        let recording = try recording(of: ScriptedCluster(timeouts: [300, 400, 500]))
        let voting = try #require(
            recording.events.firstIndex {
                $0.observations.contains(.voteGranted(NodeID(1), Term(1)))
            })
        guard case .datagram(let request) = recording.events[voting].cause else {
            Issue.record("the vote was not caused by a datagram")
            return
        }
        #expect(recording.datagrams[request].receivingEvent == voting)
        #expect(recording.datagrams[request].sender == 0)
        let election = try #require(recording.datagrams[request].sendingEvent)
        #expect(
            recording.events[election].observations == [.electionStarted(Term(1), .firstStart)])
        let answer = try #require(recording.datagrams.first { $0.sendingEvent == voting })
        #expect(answer.receiver == 0)
        #expect(
            answer.content.contains(#""rpc":"RequestVote","reply":{"term":1,"voteGranted":true"#))
    }

    @Test("a recording distinguishes a datagram lost on a cut link from one lost at random")
    func losses() throws {
        var scenario = ScriptedCluster(timeouts: [300, 400, 500])
        scenario.interceptNextDatagram(.heartbeat, from: 1, to: 2, .isLost)
        scenario.cutLink(from: 1, to: 3)
        scenario.run(for: .milliseconds(80))
        let lost = try recording(of: scenario).datagrams.filter { $0.arrival == nil }
        #expect(lost.first?.receiver == 1)
        #expect(lost.first?.isCut == false)
        #expect(lost.count > 1)
        #expect(lost.dropFirst().allSatisfy { $0.receiver == 2 && $0.isCut })
    }

    @Test("a recording shows a crash, and the host's refusal of later datagrams")
    func refusal() throws {
        var scenario = ScriptedCluster(timeouts: [300, 400, 500])
        scenario.kill(2)
        scenario.run(for: .milliseconds(110))
        let recording = try recording(of: scenario)
        #expect(recording.events.contains { $0.peer == 1 && $0.cause == .world(.killed) })
        let refusal = try #require(
            recording.datagrams.firstIndex { $0.content == Recording.Datagram.refusal })
        let receivingEvent = try #require(recording.datagrams[refusal].receivingEvent)
        #expect(recording.events[receivingEvent].peer == 0)
        #expect(recording.events[receivingEvent].cause == .datagram(refusal))
    }

    @Test("simulated peers are numbered from 1, as in cluster.json")
    func names() throws {
        var simulation = Simulation(peers: 3, seed: 9, seconds: 1)
        simulation.settings.recordsDatagrams = true
        let cluster = simulation.run()
        #expect(try #require(cluster.recording).peers == [NodeID(1), NodeID(2), NodeID(3)])
        let names = cluster.trace.text().matches(of: /(?:peer|leader) (\d+)/).map(\.output.1)
        #expect(Set(names) == ["1", "2", "3"])
    }

    @Test(
        "a faulty link's peer appears as a 0-based index in the recording and as a 1-based id in the trace"
    )
    func linkFaults() throws {
        var simulation = Simulation(peers: 3, seed: 1, seconds: 1)
        simulation.settings.pace = 8
        simulation.settings.requireFault(.flapping)
        simulation.settings.recordsDatagrams = true
        let cluster = simulation.run()
        let json = try #require(cluster.recording).json
        let trace = cluster.trace.text()
        let link = /"peer":(\d),"because":"linkFault","fault":"flapping","with":(\d)/
        let indices = json.matches(of: link).compactMap { Int($0.output.2) }
        let ids = trace.matches(of: /has a flapping to peer (\d)/).compactMap { Int($0.output.1) }
        #expect(!indices.isEmpty)
        #expect(indices.map { $0 + 1 } == ids)
    }

    @Test("two runs with the same seed produce the same recording and the same JSON")
    func sameSeed() throws {
        var simulation = Simulation(peers: 3, seed: 9, seconds: 1)
        simulation.settings.recordsDatagrams = true
        let one = simulation.run().recording
        let other = simulation.run().recording
        #expect(one == other)
        #expect(try #require(one).json == #require(other).json)
    }

    @Test("a recording shows authentication challenges as delivered, not as lost")
    func challenges() throws {
        var settings = Settings(peers: 3, seed: 1)
        settings.hasKeys = true
        settings.recordsDatagrams = true
        var cluster = SimulatedCluster(settings)
        cluster.run(for: .milliseconds(100))
        let datagrams = try #require(cluster.recording).datagrams
        #expect(datagrams.contains { $0.content.contains("Challenge") })
        #expect(datagrams.allSatisfy { $0.arrival != nil })
        #expect(cluster.statistics[.lost] == 0)
    }

    @Test("recording a simulation does not change its statistics")
    func changesNothing() {
        var simulation = Simulation(peers: 3, seed: 11, seconds: 2)
        let plain = simulation.run()
        simulation.settings.recordsDatagrams = true
        #expect(simulation.run().statistics.line == plain.statistics.line)
    }
}
