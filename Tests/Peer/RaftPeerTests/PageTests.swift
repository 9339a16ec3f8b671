import FoundationEssentials
import Raft
import RaftPeer
import RaftTesting
import Testing

// The example from the documentation. A test checks that the documentation shows the same code.
struct Job: Codable, Equatable {
    let client: String
    let number: Int
    let text: String
}

struct Jobs: StateMachine, Codable {
    enum Command: Codable {
        case add(Job)
        case finish(Job)
    }

    var queue: [Job] = []
    var lastNumbers: [String: Int] = [:]

    init() {}
    init?(snapshot: [UInt8]) {
        guard let saved = try? JSONDecoder().decode(Self.self, from: Data(snapshot)) else {
            return nil
        }
        self = saved
    }
    mutating func apply(_ bytes: [UInt8], at position: LogPosition) -> [UInt8] {
        switch try? JSONDecoder().decode(Command.self, from: Data(bytes)) {
        case .add(let job):
            guard job.number > lastNumbers[job.client, default: 0] else { break }
            lastNumbers[job.client] = job.number
            queue.append(job)
        case .finish(let job): queue.removeAll { $0 == job }
        case nil: fatalError("cannot read the command at index \(position.index)")
        }
        return []
    }
    func snapshot() -> [UInt8] { Array((try? JSONEncoder().encode(self)) ?? Data()) }
}

extension Peer<Jobs> {
    func submit(_ command: Jobs.Command) async throws {
        try await propose(Array(JSONEncoder().encode(command)))
    }
}

@Suite("The documentation's example of Codable commands", .limited)
struct PageTests {
    @Test("the example in the documentation is identical to the code that is tested here")
    func sameLines() throws {
        let top = #filePath.replacing("Tests/Peer/RaftPeerTests/PageTests.swift", with: "")
        let page = try String(
            contentsOfFile: top + "Sources/Peer/RaftPeer/RaftPeer.docc/RaftPeer.md", encoding: .utf8
        )
        let example = try #require(page.firstMatch(of: /(?s)\n(struct Job:.*?)```/)).1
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
                try await peer.submit(.add(Job(client: client, number: number, text: job)))
            }
            let jobs = try await peer.read { $0 }
            #expect(jobs.queue.map(\.text) == ["x", "y", "z"])
            #expect(Jobs(snapshot: jobs.snapshot())?.queue == jobs.queue)
        }
    }
}
