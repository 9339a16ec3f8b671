import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftServer
@testable import RaftService

@Suite("A state report that is too long for one datagram")
struct LongReportTests {
    private static let stranger = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)
    private static let version = String(repeating: "1.\"é", count: 500)

    /// Returns a leader whose report has more than 3,000 bytes, and the output of a failed check.
    private func leader() -> Rig {
        var settings = Rig.settings()
        settings.version = Self.version
        let plan = GuardPlan(check: HealthCheckPlan())
        var rig = Rig(
            settings, command: CommandSettings(name: "./svc", exitPolicy: .restart, plan: plan))
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        rig.take(.guardReport(.checked(.failing(inARow: 1, .ended(.status(1)), output: "secret"))))
        return rig
    }

    private func makeQuery(_ query: Query = .state) -> PeerQuery {
        PeerQuery(of: 1, query, .once, sequence: 100, at: .zero)
    }

    /// Runs a query for a timeout of 500 ms, and returns the requests that the client has sent.
    ///
    /// A round trip takes 10 ms. `isLost` gets the length of each datagram.
    @discardableResult
    private func run(
        _ query: inout PeerQuery, against rig: inout Rig, isLost: (Int) -> Bool = { _ in false }
    ) throws -> [Query] {
        var sent: [Query] = []
        while let now = query.deadline, now < query.extending(.zero + .milliseconds(500)) {
            for request in query.takeDueRequests(at: now) {
                sent.append(request.query)
                let bytes = try Rig.codec.encode(
                    .query(request.query, sequence: request.sequence), maximumBytes: request.bytes)
                if isLost(bytes.count) { continue }
                rig.take(.datagram(IncomingDatagram(bytes, from: Rig.client)))
                let datagram = try #require(
                    rig.actions.datagrams.first { $0.destination == Rig.client })
                #expect(datagram.bytes.count <= bytes.count)
                guard
                    case .reply(let reply, _, let sequence) = try Rig.codec.decode(datagram.bytes),
                    !isLost(datagram.bytes.count)
                else { continue }
                query.handle(
                    .reply(reply, from: 0, sequence: sequence), at: now + .milliseconds(10))
            }
        }
        return sent
    }

    private func report(in query: PeerQuery) -> StateReport? {
        query.latestReports(at: .zero + .milliseconds(20)).first
    }

    private func shortened(from rig: inout Rig, for client: SocketAddress = Rig.client) throws
        -> StateReport
    {
        let reply = rig.ask(.state, from: client)
        let report = if case .state(let report)? = reply { report } else { StateReport?.none }
        return try #require(report)
    }

    @Test("more than 3,000 bytes arrive whole while a fifth of the datagrams is lost")
    func loss() throws {
        let leader = leader()
        var rig = leader
        var undisturbed = makeQuery()
        try run(&undisturbed, against: &rig)
        let whole = try #require(report(in: undisturbed))
        #expect(try #require(whole.payload).count > 3_000)
        #expect(!whole.isShortened && whole.version == Self.version)
        #expect(whole.command?.reason == "exited with status 1: secret")

        var generator = SplitMix64(seed: 165)
        var reports: [StateReport] = []
        for _ in 1...100 {
            rig = leader
            var query = makeQuery()
            try run(&query, against: &rig) { _ in generator.next() % 5 == 0 }
            reports += query.latestReports(at: .zero)
        }
        // A peer looks dead if the first four attempts are lost, however short its report is.
        #expect(reports.count >= 95)
        #expect(reports.allSatisfy { $0 == whole })
    }

    @Test("the report arrives whole over a path that drops long datagrams")
    func narrowPath() throws {
        var rig = leader()
        var query = makeQuery()
        try run(&query, against: &rig) { $0 > Limits.queryBytes }
        #expect(report(in: query)?.version == Self.version)
    }

    @Test("a report that fits takes one request")
    func healthy() throws {
        var rig = Rig()
        rig.lead()
        var query = makeQuery()
        #expect(try run(&query, against: &rig) == [.state])
        #expect(report(in: query)?.isShortened == false)
    }

    @Test("the lease counts from the first request, and the report's age from the first reply")
    func times() throws {
        var rig = leader()
        var query = makeQuery(.lease)
        try run(&query, against: &rig)
        let received = try #require(query.targets[0].replies.first)
        #expect(received.requestTime == .zero && received.arrivalTime == .zero + .milliseconds(10))
        #expect(report(in: query)?.lease != nil)
    }

    @Test("a polling client stops at its deadline, although it is always fetching pieces")
    func polling() throws {
        var rig = leader()
        let policy = RetryPolicy(retries: [.milliseconds(50)], pollInterval: .milliseconds(40))
        var query = PeerQuery(of: 1, .state, policy, sequence: 100, at: .zero)
        try run(&query, against: &rig)
        let start = try #require(query.deadline)
        let requests = query.takeDueRequests(at: start)
        let request = try #require(requests.first)
        let reply = Reply.state(try shortened(from: &rig))
        query.handle(.reply(reply, from: 0, sequence: request.sequence), at: start)
        #expect(query.extending(start) == start)
    }

    @Test("a client whose pieces stay away asks for the state again")
    func missingPieces() throws {
        var rig = leader()
        var query = makeQuery()
        _ = query.takeDueRequests(at: .zero)
        query.handle(.reply(.state(try shortened(from: &rig)), from: 0, sequence: 100), at: .zero)
        let later = (1...30).flatMap { query.takeDueRequests(at: .zero + .seconds($0)) }
        #expect(later.first?.query != .state && later.last?.query == .state)
    }

    @Test("a client that must not show the output of a check drops it from a joined report")
    func withoutOutput() throws {
        var rig = leader()
        var query = makeQuery()
        query.wantsCheckOutput = false
        try run(&query, against: &rig)
        #expect(report(in: query)?.command?.reason == "exited with status 1")
    }

    @Test("a stranger gets its own report, but no piece of one with the output of a check")
    func stranger() throws {
        var rig = leader()
        let local = try #require(shortened(from: &rig).whole)
        let own = try #require(shortened(from: &rig, for: Self.stranger).whole)
        #expect(rig.ask(local.queries[0], from: Self.stranger) == .statePiece(.gone))
        #expect(rig.ask(local.queries[0]) != .statePiece(.gone))
        #expect(rig.ask(own.queries[0], from: Self.stranger) != .statePiece(.gone))
    }

    @Test("a peer keeps 256 reports for 5 s, and has no piece at other offsets")
    func cache() throws {
        var cache = LongReportCache()
        var rig = leader()
        let report = try shortened(from: &rig)
        let ids = (0...256).compactMap { _ in cache.add(report, firstID: 7, at: .zero)?.id }
        func hasPiece(of id: UInt64, from offset: Int = 0, after seconds: Int = 0) -> Bool {
            cache.piece(of: id, from: offset, .denied, at: .zero + .seconds(seconds)) != .gone
        }
        #expect(Set(ids.dropFirst()).count == 256)
        #expect(hasPiece(of: ids[1], after: 4) && !hasPiece(of: ids[1], after: 5))
        #expect(!hasPiece(of: ids[1], from: 1) && !hasPiece(of: ids[1], from: 384 * 100))
        _ = cache.add(report, firstID: 1_000, at: .zero)
        #expect(!hasPiece(of: ids[1]) && hasPiece(of: ids[2]))
    }

    @Test("a client asks again if the report is gone, and then settles for the shortened one")
    func gone() throws {
        var rig = leader()
        let short = try shortened(from: &rig)
        var query = makeQuery()
        var stateQueries = 0
        while let now = query.deadline, let request = query.takeDueRequests(at: now).first,
            stateQueries < 10
        {
            if request.query == .state { stateQueries += 1 }
            let reply: Reply = request.query == .state ? .state(short) : .statePiece(.gone)
            query.handle(.reply(reply, from: 0, sequence: request.sequence), at: now)
        }
        #expect(stateQueries == 2 && report(in: query) == short)
    }

    @Test("all but the shortest form show a peer that cannot be relied on")
    func unreliablePeer() throws {
        var rig = Rig()
        let state = rig.state()
        var report = try #require(state)
        report.silentMembers = [NodeID(2)]
        report.replayingPeers = [NodeID(3)]
        report.stateMachineFault = .warming
        report.isChangingMembers = true
        for form in report.shortenedForms.dropLast() {
            #expect(form.silentMembers == [NodeID(2)] && form.replayingPeers == [NodeID(3)])
            #expect(form.stateMachineFault == .warming && form.isChangingMembers)
        }
    }

    @Test("a plain client keeps the service's state longer than the details, and the vote always")
    func plainClient() throws {
        var rig = leader()
        let core = try shortened(from: &rig)
        #expect(core.isShortened && core.command?.state == .failingCheck && core.members.count == 3)
        #expect(core.configuration?.membershipHeader != nil && core.version == nil)
        guard case .state(let least)? = rig.ask(.lease, bytes: 380) else {
            Issue.record("there is no reply")
            return
        }
        #expect(least.isShortened && least.command == nil && least.whole == nil)
        #expect(least.mayVote && least.lease != nil && least.configuration != nil)
        #expect(rig.ask(.state, bytes: 100) == nil)
        #expect(rig.dropped(.shortQuery) == "1")
    }
}
