import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Replies in pages from a distant peer")
struct ReadAheadTests {
    private let codec = DatagramCodec(cluster: "demo")

    /// Runs a query with the default timeout, and returns its pages and how long they took.
    ///
    /// Every `lossInterval`th request is lost.
    private func fetch(
        _ first: Query, roundTrip: UInt64, lossInterval: Int = .max,
        from answer: (PeerQuery.Request) throws -> [UInt8]
    ) throws -> (pages: [Reply], milliseconds: UInt64) {
        var query = PeerQuery(of: 1, first, .once, sequence: 1, at: instant(0))
        var inFlight: [UInt64: [PeerQuery.Request]] = [:]
        var sent = 0
        var time: UInt64 = 0
        while instant(time) < query.extending(instant(500)) {
            for request in inFlight[time] ?? [] {
                guard case .reply(let reply, _, _) = try codec.decode(answer(request)) else {
                    continue
                }
                query.handle(.reply(reply, from: 0, sequence: request.sequence), at: instant(time))
            }
            if query.isFinished { break }
            for request in query.takeDueRequests(at: instant(time)) {
                sent += 1
                if sent % lossInterval != 0 {
                    inFlight[time + roundTrip, default: []].append(request)
                }
            }
            time += 1
        }
        return (query.targets[0].replies.map(\.reply), time)
    }

    /// Fetches 180 lines, of which those in the middle have the given length.
    private func fetchMetrics(longest: Int, roundTrip: UInt64, lossInterval: Int = .max) throws
        -> UInt64
    {
        let lines = (0..<180).map {
            "\($0)" + String(repeating: "x", count: (70..<110).contains($0) ? longest : 48)
        }
        let (pages, time) = try fetch(
            .metrics(after: 0), roundTrip: roundTrip, lossInterval: lossInterval
        ) { request in
            guard case .metrics(let line) = request.query else { return [] }
            return try codec.encodeMetricsPage(
                lines, after: line, from: NodeID(1), sequence: 1, maximumBytes: request.bytes)
        }
        let texts = pages.map { if case .metrics(let page) = $0 { page.text } else { "" } }
        #expect(texts.joined() == lines.map { $0 + "\n" }.joined())
        return time
    }

    @Test(
        "the metrics take two round trips, or three if some lines are much longer than the first",
        arguments: [70, 300] as [UInt64])
    func metrics(roundTrip: UInt64) throws {
        #expect(try fetchMetrics(longest: 80, roundTrip: roundTrip) == 2 * roundTrip)
        #expect(try fetchMetrics(longest: 150, roundTrip: roundTrip) == 3 * roundTrip)
    }

    @Test(
        "every line arrives once and in order, although requests are lost",
        arguments: [1, 10, 300] as [UInt64], [2, 3, 7])
    func losses(roundTrip: UInt64, lossInterval: Int) throws {
        _ = try fetchMetrics(longest: 400, roundTrip: roundTrip, lossInterval: lossInterval)
    }

    @Test("a full history arrives in a few round trips, with each leader change once")
    func history() throws {
        let changes = (801...1_056).map { (number: UInt64) in
            LeaderChange(
                number: number, term: Term(number), leader: number % 2 == 0 ? NodeID(1) : nil,
                text: String(repeating: "x", count: 80), age: .zero)
        }
        let (pages, time) = try fetch(.leaderChanges(after: 0), roundTrip: 300) { request in
            guard case .leaderChanges(let last, _) = request.query else { return [] }
            return try codec.encodeLeaderChangePage(
                changes.filter { $0.number > last }, from: NodeID(1), sequence: 1,
                maximumBytes: request.bytes)
        }
        let received = pages.flatMap { reply -> [LeaderChange] in
            if case .leaderChanges(let page) = reply { page.changes } else { [] }
        }
        #expect(received == changes)
        #expect(time <= 7 * 300)
    }

    @Test("a peer that falls silent in the middle of its reply is given up after twice the timeout")
    func interrupted() throws {
        let (pages, time) = try fetch(.metrics(after: 0), roundTrip: 100) { request in
            let page = Reply.metrics(MetricsPage(text: "a 1\n", next: 1))
            let other = Reply.leaderChanges(LeaderChangePage(changes: [], hasMore: false))
            let reply = request.query == .metrics(after: 0) ? page : other
            return try codec.encode(.reply(reply, from: NodeID(1), sequence: 1))
        }
        #expect(pages.count == 1)
        #expect(time == 1_200)
    }
}
