import Raft
import RaftWire
import Testing

@Suite("Paginated replies")
struct PageTests {
    private let changes = (1...100).map { number in
        LeaderChange(
            number: number, term: Term(number), leader: NodeID(number % 3),
            text: "peer \(number % 3) leads term \(number)", age: .milliseconds(number))
    }

    @Test(
        "paging through the history returns every leader change, and no page exceeds the size limit",
        arguments: [300, 512, 1_200])
    func history(_ maximumBytes: Int) throws {
        var received: [LeaderChange] = []
        var pages = 0
        while received.count < changes.count {
            let bytes = try codec.encodeLeaderChangePage(
                Array(changes.dropFirst(received.count)), from: NodeID(1), sequence: 2,
                maximumBytes: maximumBytes)
            #expect(bytes.count <= maximumBytes)
            guard case .reply(.leaderChanges(let page), _, _) = try codec.decode(bytes) else {
                Issue.record("no history")
                return
            }
            received += page.changes
            pages += 1
            #expect(page.hasMore == (received.count < changes.count))
        }
        #expect(received == changes)
        #expect(pages == [300: 50, 512: 25, 1_200: 9][maximumBytes])
    }

    @Test("a page of the history holds as many leader changes as fit")
    func fullPage() throws {
        let bytes = try codec.encodeLeaderChangePage(
            changes, from: NodeID(1), sequence: 2, maximumBytes: 1_200)
        guard case .reply(.leaderChanges(let page), _, _) = try codec.decode(bytes) else {
            Issue.record("no history")
            return
        }
        let one = LeaderChangePage(
            changes: Array(changes.prefix(page.changes.count + 1)), hasMore: true)
        #expect(throws: WireError.self) {
            try codec.encode(.reply(.leaderChanges(one), from: NodeID(1), sequence: 2))
        }
    }

    @Test(
        "a page of the leader history never separates the loss of a leader from the next election"
    )
    func lossStaysWithNextLeader() throws {
        var changes = changes
        for index in changes.indices where index % 2 == 1 { changes[index].leader = nil }
        for maximumBytes in stride(from: 500, through: 1_200, by: 50) {
            let bytes = try codec.encodeLeaderChangePage(
                changes, from: NodeID(1), sequence: 2, maximumBytes: maximumBytes)
            guard case .reply(.leaderChanges(let page), _, _) = try codec.decode(bytes) else {
                Issue.record("no history")
                return
            }
            #expect(page.hasMore)
            #expect(page.changes.last?.leader != nil)
        }
    }

    @Test("an empty history gives an empty page")
    func noHistory() throws {
        let bytes = try codec.encodeLeaderChangePage(
            [], from: NodeID(1), sequence: 2, maximumBytes: 1_200)
        let page = LeaderChangePage(changes: [], hasMore: false)
        #expect(
            try codec.decode(bytes) == .reply(.leaderChanges(page), from: NodeID(1), sequence: 2))
    }

    @Test(
        "encoding fails if a page has no room for even one leader change, so that clients do not loop forever"
    )
    func noRoom() {
        #expect(throws: WireError.self) {
            try codec.encodeLeaderChangePage(
                changes, from: NodeID(1), sequence: 2, maximumBytes: 100)
        }
    }

    @Test("paging through the metrics returns every line")
    func metrics() throws {
        let lines = (0..<200).map { "raft_datagrams_total{reason=\"\($0)\"} \($0)" }
        var text = ""
        var next: UInt64? = 0
        while let after = next {
            let bytes = try codec.encodeMetricsPage(
                lines, after: after, from: NodeID(1), sequence: 2, maximumBytes: 1_200)
            guard case .reply(.metrics(let page), _, _) = try codec.decode(bytes) else {
                Issue.record("no metrics")
                return
            }
            text += page.text
            next = page.next
        }
        #expect(text == lines.map { $0 + "\n" }.joined())
    }

    @Test(
        "an offset past the last line of the metrics gives an empty final page",
        arguments: [2, Limits.maximumNumber])
    func behindTheEnd(_ after: UInt64) throws {
        let bytes = try codec.encodeMetricsPage(
            ["one", "two"], after: after, from: NodeID(1), sequence: 2,
            maximumBytes: 1_200)
        let page = MetricsPage(text: "", next: nil)
        #expect(try codec.decode(bytes) == .reply(.metrics(page), from: NodeID(1), sequence: 2))
    }
}
