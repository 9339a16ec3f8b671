import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("A long state report from a distant peer")
struct DistantLongReportTests {
    private let whole: StateReport

    init() {
        var leader = report(NodeID(1), .leader, 1, leader: NodeID(1))
        leader.lease = .milliseconds(150)
        leader.version = String(repeating: "1.", count: 1_000)
        whole = leader
    }

    /// Answers the first request at `first`, and those for the pieces at `last`, in milliseconds.
    private func answer(_ query: inout PeerQuery, first: UInt64, last: UInt64) throws {
        let payload = try #require(whole.payload)
        var short = try #require(whole.shortenedForms.last)
        short.whole = LongReport(id: 7, totalBytes: payload.count)
        _ = query.takeDueRequests(at: instant(0))
        query.handle(.reply(.state(short), from: 0, sequence: 100), at: instant(first))
        for request in query.takeDueRequests(at: instant(first)) {
            guard case .statePiece(_, let offset) = request.query else { continue }
            let piece = PayloadPiece(of: payload, at: offset, in: LongReport.pieceBytes)
            query.handle(
                .reply(.statePiece(.piece(piece)), from: 0, sequence: request.sequence),
                at: instant(last))
        }
    }

    @Test(
        "a joined report stays recent for two more round trips, but not for the time of lost pieces",
        arguments: [(100, 200, 550), (1, 2, 253), (10, 200, 280)] as [(UInt64, UInt64, UInt64)])
    func age(first: UInt64, last: UInt64, lastRecent: UInt64) throws {
        var query = PeerQuery(of: 1, .state, .once, sequence: 100, at: instant(0))
        try answer(&query, first: first, last: last)
        let file = try cluster(of: 1)
        #expect(query.recentView(of: file, at: instant(lastRecent)).reports.count == 1)
        #expect(query.recentView(of: file, at: instant(lastRecent + 1)).reports.isEmpty)
    }

    @Test("a client that needs only the lease has it after one round trip")
    func lease() throws {
        var query = PeerQuery(of: 1, .lease, .once, sequence: 100, at: instant(0))
        query.wantsWholeReport = false
        try answer(&query, first: 100, last: 200)
        #expect(query.targets[0].replies.map(\.timeForPieces) == [.zero])
        #expect(query.isFinished && query.targets[0].hasLease(at: instant(100)))
    }
}
