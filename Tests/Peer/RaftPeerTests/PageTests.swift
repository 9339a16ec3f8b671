import FoundationEssentials
import Raft
import RaftPeer
import RaftTesting
import Testing

/// The example state machine from the documentation.
///
/// A test checks that the documentation shows the same code.
struct Jobs: StateMachine, Codable {
    struct Command: Codable {
        let client: String
        let number: Int
        let job: String
    }

    var queue: [String] = []
    var lastNumbers: [String: Int] = [:]

    init() {}
    init?(snapshot: [UInt8]) {
        guard let saved = try? JSONDecoder().decode(Self.self, from: Data(snapshot)) else {
            return nil
        }
        self = saved
    }
    mutating func apply(_ bytes: [UInt8], at position: LogPosition) -> [UInt8] {
        guard let command = try? JSONDecoder().decode(Command.self, from: Data(bytes)) else {
            fatalError("cannot read the command at index \(position.index)")
        }
        guard command.number > lastNumbers[command.client, default: 0] else { return [] }
        lastNumbers[command.client] = command.number
        queue.append(command.job)
        return []
    }
    func snapshot() -> [UInt8] { Array((try? JSONEncoder().encode(self)) ?? Data()) }
}

func add(_ command: Jobs.Command, through peer: Peer<Jobs>) async throws {
    try await peer.propose(Array(JSONEncoder().encode(command)))
}

@Suite("The documentation's example of Codable commands", .limited)
struct PageTests {
    @Test("the example in the documentation is identical to the code that is tested here")
    func sameLines() throws {
        let top = #filePath.replacing("Tests/Peer/RaftPeerTests/PageTests.swift", with: "")
        let page = try String(
            contentsOfFile: top + "Sources/Peer/RaftPeer/RaftPeer.docc/RaftPeer.md", encoding: .utf8
        )
        let example = try #require(page.firstMatch(of: /(?s)\n(struct Jobs.*?)```/)).1
        #expect(try String(contentsOfFile: #filePath, encoding: .utf8).contains(example))
    }

    @Test(
        "the example state machine ends the process instead of skipping a command that it cannot decode"
    )
    func unreadable() async {
        await #expect(processExitsWith: .failure) {
            var jobs = Jobs()
            _ = jobs.apply(Array(#"{"client": "a", "number": 1}"#.utf8), at: .zero)
        }
    }

    @Test(
        "the documentation's example state machine applies a retried command only once"
    )
    func retry() async throws {
        let trio = try Trio(count: 1)
        let peer = try trio.make(Jobs(), NodeID(1))
        try await peer.whileRunning {
            try await peer.lead { _ in }
            for (client, number, job) in [
                ("a", 1, "x"), ("a", 1, "x"), ("b", 1, "y"), ("a", 2, "z"),
            ] {
                try await add(Jobs.Command(client: client, number: number, job: job), through: peer)
            }
            let jobs = try await peer.read { $0 }
            #expect(jobs.queue == ["x", "y", "z"])
            #expect(Jobs(snapshot: jobs.snapshot()) == jobs)
        }
    }
}
