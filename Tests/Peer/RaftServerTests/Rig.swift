import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

/// Peer 1 in a cluster of three, with a manual clock and a record of everything it did.
struct Rig {
    var server: ServiceServer<RigMachine>
    var now: Instant
    var generator = SplitMix64(seed: 1)

    /// The actions from the last input.
    private(set) var actions = ServiceActions()

    /// What was written into the log since the start.
    private(set) var log: [LogRecord] = []

    /// What was saved, in order.
    private(set) var saved: [DurableChange] = []

    /// All wills since the start.
    private(set) var wills: [Will] = []

    /// All other orders to the guard since the start.
    private(set) var orders: [GuardOrder] = []

    /// All runs of the hook since the start.
    private(set) var notices: [ChangeNotice] = []

    /// The results of all snapshots and listings that the test has not handed in yet.
    var jobs: [ServiceInput] = []

    /// Whether the others say that they would lead.
    var isWillingToLead = true

    static let codec = DatagramCodec(cluster: "demo")
    static let client = SocketAddress(.ipv4(0x7F00_0001), port: 40_000)

    /// A peer's address: 10.0.0.ID:7001.
    static func endpoint(_ id: UInt64) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | UInt32(id)), port: 7_001)
    }

    static func peer(_ id: UInt64) -> ServerSettings.Peer {
        .init(id: NodeID(id), address: "10.0.0.\(id):7001", endpoint: endpoint(id))
    }

    static func settings(
        peers: [ServerSettings.Peer] = [peer(1), peer(2), peer(3)], timing: Timing = Timing(),
        keys: KeySettings? = nil
    ) -> ServerSettings {
        ServerSettings(
            cluster: "demo", id: NodeID(1), peers: peers, timing: timing, keys: keys)
    }

    static let voter = DurableState(term: Term(4), vote: nil, votingRights: .unlimited)

    init(
        _ settings: ServerSettings = settings(), command: CommandSettings? = nil,
        hasHook: Bool = false, restoring durable: DurableState = voter,
        reaching family: SocketAddress.Family = .ipv4
    ) {
        now = .zero + .seconds(1_000)
        server = ServiceServer(
            settings, command: command, hasHook: hasHook, restoring: durable, reaching: family,
            at: now, using: &generator)
    }

    @discardableResult
    mutating func take(_ input: ServiceInput) -> ServiceActions { take([input]) }

    @discardableResult
    mutating func take(_ input: ServerInput) -> ServiceActions { take([.peer(input)]) }

    @discardableResult
    mutating func take(_ inputs: [ServiceInput]) -> ServiceActions {
        let output = server.handle(inputs, at: now, using: &generator)
        log += output.log
        if let change = output.durableChange { saved.append(change) }
        actions = output.actions
        actions.datagrams = output.requests + actions.datagrams
        for order in actions.guardOrders {
            if case .will(let will) = order { wills.append(will) } else { orders.append(order) }
        }
        jobs += actions.peer.snapshotJobs.map { .peer($0.run()) }
        if let job = actions.listingJob { jobs.append(job.run()) }
        for case .run(let notice) in actions.hook { notices.append(notice) }
        return confirming(output.durableChange, after: actions)
    }

    /// Confirms the save to the server and returns the resulting actions.
    private mutating func confirming(_ change: DurableChange?, after first: ServiceActions)
        -> ServiceActions
    {
        guard let change else { return first }
        let next = take(.event(.persisted(change)))
        actions = next == ServiceActions() ? first : next
        actions.datagrams = first.datagrams + next.datagrams
        return actions
    }

    /// Lets time pass, with a tick at its end only.
    @discardableResult
    mutating func pass(_ span: Duration) -> ServiceActions {
        now = now + span
        return take(.tick)
    }

    /// More ticks than this mean that the server is spinning.
    private static let mostTicks = 20_000

    /// Lets time pass, with a tick whenever the server wants one.
    mutating func run(for span: Duration, _ body: (inout Rig) -> Void = { _ in }) {
        let end = now + span
        var ticks = 0
        while ticks < Self.mostTicks {
            let next = max(server.deadline, now + .microseconds(1))
            guard next < end else { break }
            now = next
            take(.tick)
            body(&self)
            ticks += 1
        }
        #expect(ticks < Self.mostTicks, "the server wants a tick again and again")
        now = end
        take(.tick)
        body(&self)
    }

    /// Delivers a message, by default from its sender's configured address.
    @discardableResult
    mutating func hear(
        _ message: Message, from: UInt64, to: UInt64 = 1, sequence: UInt64 = 7,
        at source: SocketAddress? = nil, cluster: String = "demo",
        configuration: ConfigurationDigest? = settings().digest
    ) -> ServiceActions {
        let datagram = Datagram.peer(
            from: NodeID(from), to: NodeID(to), sequence: sequence, message,
            configuration: configuration)
        let bytes = (try? DatagramCodec(cluster: cluster).encode(datagram)) ?? []
        return take(.datagram(ArrivedDatagram(bytes, from: source ?? Self.endpoint(from))))
    }

    @discardableResult
    mutating func heartbeat(
        from leader: UInt64, term: UInt64 = 5, at source: SocketAddress? = nil,
        configuration: ConfigurationDigest? = settings().digest
    ) -> ServiceActions {
        let message = AppendEntries(
            term: Term(term), leader: NodeID(leader), previous: .zero, commit: .zero,
            cause: .timeout)
        return hear(
            .appendEntries(message), from: leader, at: source, configuration: configuration)
    }

    /// Sends a query, optionally truncated to `bytes`, and returns the reply.
    mutating func ask(
        _ query: Query, from client: SocketAddress = client, at family: SocketAddress.Family? = nil,
        bytes: Int? = nil
    ) -> Reply? {
        var query = (try? Self.codec.encode(.query(query, sequence: 9))) ?? []
        if let bytes { query = Array(query.prefix(bytes)) }
        take(.datagram(ArrivedDatagram(query, from: client, at: family)))
        for datagram in actions.datagrams where datagram.destination == client {
            if case .reply(let answer, NodeID(1), 9)? = try? Self.codec.decode(datagram.bytes) {
                return answer
            }
        }
        return nil
    }

    /// Queries the state as a client that relies on the lease.
    mutating func lease() -> StateReport? {
        if case .state(let report)? = ask(.lease) { report } else { nil }
    }

    mutating func state() -> StateReport? {
        if case .state(let report)? = ask(.state) { report } else { nil }
    }

    /// The value of a metric; `labels` excludes the cluster and peer labels.
    func metric(_ name: String, _ labels: String = "") -> String? {
        let start = "\(name){cluster=\"demo\",peer=\"1\"\(labels)} "
        return server.prometheus(at: now).lines.first { $0.hasPrefix(start) }
            .map { String($0.dropFirst(start.count)) }
    }

    /// How many datagrams were dropped for this reason.
    func dropped(_ reason: DropReason) -> String? {
        metric("raft_datagrams_dropped_total", ",reason=\"\(reason.rawValue)\"")
    }

    func messages(of event: String) -> [String] {
        log.filter { $0.event == event }.map(\.message)
    }
}

extension Rig {
    /// A message to a peer.
    struct Sent: Equatable {
        let to: UInt64
        let sequence: UInt64
        let message: Message
    }

    /// The peer messages in the last output.
    var sent: [Sent] {
        actions.datagrams.compactMap { datagram in
            guard
                case .peer(_, let to, let sequence, let message, _)? = try? Self.codec.decode(
                    datagram.bytes)
            else { return nil }
            return Sent(to: to.number, sequence: sequence, message: message)
        }
    }

    /// Answers the last requests as cooperative peers would.
    mutating func oblige(_ peers: [UInt64] = [2, 3]) {
        for sent in sent where peers.contains(sent.to) {
            let term = server.node.durable.term
            switch sent.message {
            case .requestVote(let request):
                let reply = RequestVote.Reply(
                    term: request.isPreVote ? term : request.term, isGranted: true,
                    isPreVote: request.isPreVote)
                hear(
                    .requestVoteReply(reply), from: sent.to, sequence: sent.sequence,
                    configuration: server.peer.settings.digest)
                oblige(peers)
            case .appendEntries(let request):
                let reply = AppendEntries.Reply(
                    term: term, isSuccess: true, isWilling: isWillingToLead,
                    match: request.entries.last?.index ?? request.previous.index)
                hear(
                    .appendEntriesReply(reply), from: sent.to, sequence: sent.sequence,
                    configuration: server.peer.settings.digest)
            case .requestVoteReply, .appendEntriesReply, .probe, .probeReply, .timeoutNow,
                .timeoutNowReply:
                break
            }
        }
    }

    /// Starts a guard, wins an election with these peers' votes, and waits for the lease.
    mutating func lead(_ peers: [UInt64] = [2, 3]) {
        if server.run == nil { take(.guardReport(.ready)) }
        while server.node.lease(at: now) == nil {
            now = max(server.deadline, now + .microseconds(1))
            take(.tick)
            oblige(peers)
        }
        take(.tick)
    }

    mutating func leadOn(for span: Duration, _ peers: [UInt64] = [2, 3]) {
        run(for: span) { $0.oblige(peers) }
    }
}
