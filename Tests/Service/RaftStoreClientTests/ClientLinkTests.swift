import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftStoreClient

/// A link with one queue, over which a client sends long requests one after another.
private struct Route {
    /// How long the link takes for one datagram.
    var datagramTime = Duration.microseconds(20)
    var roundTrip = Duration.milliseconds(80)

    /// The longest random delay that each direction adds to `roundTrip`, in milliseconds.
    var jitter = 0

    /// Whether a delayed datagram holds up the later ones, as on a mobile network.
    var keepsOrder = true

    /// The longest wait in the queue, beyond which the link drops a datagram.
    var queueLimit = Duration.seconds(9)

    /// For how much idle time a traffic shaper gives credit, so that datagrams pass at once.
    var credit = Duration.zero

    /// One in this many datagrams is lost at random, or none if it is `nil`.
    var lossInterval: Int?

    var link = ClientLink()
    private(set) var longestQueue = Duration.zero
    private(set) var sent = 0
    private(set) var largestBurst = 0
    private var now = instant(1_000)
    private var freeTime = Instant.zero
    /// When the last datagram reaches the peer, and when its reply reaches the client.
    private var lastArrivals = [Instant.zero, .zero]
    private var generator = SplitMix64(seed: 7)

    /// Sends a request with this many pieces, and returns the time until its response.
    @discardableResult
    mutating func send(pieces: Int) -> Duration {
        let start = now
        let bytes = [UInt8](repeating: 0, count: pieces * Limits.pieceBytes)
        var conversation = StoreConversation(bytes, to: [0], over: link, using: &generator)
        var received: Set<UInt64> = []
        var replies: [(time: Instant, event: PeerQuery.TransportEvent)] = []
        largestBurst = 0
        while conversation.outcome == nil {
            let requests = conversation.takeDueDatagrams(at: now)
            largestBurst = max(largestBurst, requests.count)
            for request in requests {
                guard let time = enqueue() else { continue }
                received.insert(request.sequence)
                let reply: StoreReply =
                    received.count < pieces ? .incomplete : .response(PayloadPiece(of: [1], at: 0))
                replies.append((time, .reply(.store(reply), from: 0, sequence: request.sequence)))
            }
            replies.sort { $0.time < $1.time }
            now = now + .milliseconds(2)
            while let first = replies.first, first.time <= now {
                conversation.handle(replies.removeFirst().event, at: now)
            }
        }
        link = conversation.link
        return now - start
    }

    /// Returns when the reply to a datagram arrives, or `nil` if the datagram is dropped.
    private mutating func enqueue() -> Instant? {
        sent += 1
        if let lossInterval, Int.random(in: 0..<lossInterval, using: &generator) == 0 { return nil }
        guard freeTime <= now + queueLimit else { return nil }
        freeTime = max(freeTime, instant(0) + (now - instant(0) - credit)) + datagramTime
        let departure = max(freeTime, now)
        longestQueue = max(longestQueue, departure - now)
        guard jitter > 0 else { return departure + roundTrip }
        var time = departure
        for direction in lastArrivals.indices {
            time =
                time + roundTrip / 2 + .milliseconds(Int.random(in: 0...jitter, using: &generator))
            if keepsOrder { time = max(time, lastArrivals[direction]) }
            lastArrivals[direction] = time
        }
        return time
    }

    mutating func rest(for time: Duration) { now = now + time }
}

@Suite("How fast a client sends long requests over a link")
struct ClientLinkTests {
    @Test("on a fast link, the window doubles although replies are read together")
    func growth() {
        var route = Route()
        #expect(route.send(pieces: 4 + 8 + 16 + 32 + 32) < route.roundTrip * 6)
    }

    @Test("on a fast link, later batches take one round trip, and no piece is sent twice")
    func batches() {
        var route = Route()
        for _ in 0..<2 { route.send(pieces: 19) }
        let sent = route.sent
        #expect(route.send(pieces: 19) < route.roundTrip * 2)
        #expect(route.sent == sent + 19)
    }

    @Test("a batch does not begin with a burst that delays heartbeats", arguments: [1, 2, 5])
    func narrowLink(milliseconds: Int) {
        var route = Route()
        route.datagramTime = .milliseconds(milliseconds)
        for pieces in [19, 19, 19, 19, 106, 106, 106, 19] { route.send(pieces: pieces) }
        #expect(route.longestQueue <= .milliseconds(50))
    }

    @Test("a batch does not overrun a traffic shaper that has let the last one begin quickly")
    func shaper() {
        var route = Route()
        route.datagramTime = .milliseconds(5)
        route.credit = .milliseconds(130)
        for _ in 0..<20 {
            route.send(pieces: 60)
            route.rest(for: route.credit)
        }
        #expect(route.longestQueue <= .milliseconds(100))
    }

    @Test("once a traffic shaper has shown its queue, the window does not overshoot it further")
    func slowGrowth() {
        var route = Route()
        route.datagramTime = .milliseconds(20)
        route.credit = .milliseconds(130)
        route.send(pieces: 500)
        #expect(route.longestQueue <= .milliseconds(250))
    }

    @Test("a link that loses every third datagram still carries several in each round trip")
    func lossyLink() {
        var route = Route()
        route.lossInterval = 3
        let time = route.send(pieces: 500)
        #expect(time < route.roundTrip * 100)
    }

    @Test("the shorter the election timeout in a client's file, the shorter it keeps the queue")
    func timing() {
        let queues = [200, 300, 3_000, 4_000].map { (timeout: Int) in
            var route = Route()
            route.datagramTime = .milliseconds(2)
            route.link = ClientLink(Timing(shortestTimeout: .milliseconds(timeout)))
            route.send(pieces: 200)
            return route.longestQueue
        }
        #expect(queues[0] < queues[1])
        #expect(queues[1] < queues[2])
        #expect(queues[3] == queues[2])
    }

    @Test(
        "with a long election timeout, a client does not mistake jitter for a queue",
        arguments: [(40, true), (4, false)])
    func unevenLink(shortestRoundTrip: Int, keepsOrder: Bool) {
        var steady = Route()
        steady.link = ClientLink(Timing(shortestTimeout: .seconds(3)))
        steady.roundTrip = .milliseconds(shortestRoundTrip + 30)
        var uneven = steady
        uneven.roundTrip = .milliseconds(shortestRoundTrip)
        uneven.jitter = 30
        uneven.keepsOrder = keepsOrder
        let steadyTime = (0..<6).map { _ in steady.send(pieces: 106) }.reduce(Duration.zero, +)
        let unevenTime = (0..<6).map { _ in uneven.send(pieces: 106) }.reduce(Duration.zero, +)
        #expect(unevenTime < steadyTime * 3)
    }

    @Test("with a long election timeout, no piece waits so long that it is sent twice")
    func noRetryIntoQueue() {
        var route = Route()
        route.link = ClientLink(Timing(shortestTimeout: .seconds(3)))
        route.datagramTime = .milliseconds(5)
        route.send(pieces: 19)
        let sent = route.sent
        for _ in 0..<4 { route.send(pieces: 106) }
        #expect(route.sent == sent + 4 * 106)
    }

    @Test("a client sends less for a while after a link has dropped datagrams")
    func loss() {
        var route = Route()
        route.queueLimit = .microseconds(800)
        route.send(pieces: 200)
        route.queueLimit = .seconds(9)
        route.send(pieces: 200)
        #expect(route.largestBurst == 32)
        route.link = route.link.withoutMeasurements
        route.send(pieces: 150)
        #expect(route.largestBurst == 32)
        route.send(pieces: 600)
        #expect(route.largestBurst == 64)
    }

    @Test("a route that has become longer is not mistaken for a queue")
    func longerRoute() {
        var route = Route()
        route.send(pieces: 600)
        route.roundTrip = .milliseconds(120)
        #expect(route.send(pieces: 106) < route.roundTrip * 3)
    }
}
