import Raft
import RaftClient
import RaftStoreClient
import RaftWire
import Testing

@Suite("A client relies on a long election timeout only if the peers have it too")
struct TimingConfirmationTests {
    private static let long = Timing(shortestTimeout: .seconds(3))

    private func digest(_ timing: Timing) -> ConfigurationDigest {
        ConfigurationDigest(Membership([NodeID(1)]), timing, layout: [])
    }

    private func queryCount(_ confirmation: inout TimingConfirmation, after datagrams: Int) -> Int {
        let request = PeerQuery.Request(peerIndex: 0, query: .state, sequence: 1, bytes: 1_200)
        return (0..<datagrams).compactMap { _ in confirmation.query(after: request) }.count
    }

    @Test(
        "a long transfer asks for the timing until a peer has replied", arguments: [long, Timing()])
    func confirmation(peersTiming: Timing) {
        var confirmation = TimingConfirmation(of: Self.long, digest(Self.long))
        #expect(queryCount(&confirmation, after: 6) == 0)
        #expect(queryCount(&confirmation, after: 40) == 2)
        #expect(confirmation.timing == Timing())
        let report = StateReport(
            id: NodeID(1), role: .leader, term: Term(1), leader: nil, votedFor: nil,
            commitIndex: .zero, lastLog: .zero, configuration: digest(peersTiming))
        let isConfirmed = confirmation.isConfirmed(by: .reply(.state(report), from: 0, sequence: 1))
        #expect(isConfirmed == (peersTiming == Self.long))
        #expect(confirmation.timing == peersTiming)
        #expect(queryCount(&confirmation, after: 100) == 0)
    }

    @Test("a short election timeout in the file needs no confirmation")
    func short() {
        let short = Timing(shortestTimeout: .milliseconds(200))
        var confirmation = TimingConfirmation(of: short, digest(short))
        #expect(confirmation.timing == short)
        #expect(queryCount(&confirmation, after: 100) == 0)
    }
}
