import Raft
import RaftWire
import Testing

@testable import RaftServer

/// Drives a server as peer 1 of a three-peer cluster, with a manual clock, and records everything
/// that the server does.
///
/// `RaftServiceTests` shares this file through a symbolic link, and has its own `Rig+Server.swift`.
struct Rig {
    var server: RigServer
    var now: Instant
    var generator = SplitMix64(seed: 1)

    /// The actions from the last input.
    private(set) var actions = RigActions()

    /// The lines that the server has logged since the start.
    private(set) var log: [LogLine] = []

    /// The changes that the server has saved, in order.
    private(set) var saved: [DurableChange] = []

    /// A record of what the server has asked of the leader's work, which runs while the peer holds
    /// the lease.
    private(set) var work = Work()

    /// The results of snapshots and other background jobs that the test has not yet passed back to
    /// the server.
    var jobs: [RigInput] = []

    /// Whether the other peers report that they are willing to lead.
    var isWillingToLead = true

    /// What the other peers report about their links, where `nil` means nothing.
    var links: LinkRating?

    /// The fitness to lead that the other peers report, by peer id.
    var fitness: [UInt64: Fitness] = [:]

    static let codec = DatagramCodec(cluster: "demo")
    static let client = SocketAddress(.ipv4(0x7F00_0001), port: 40_000)

    /// A peer's address: 10.0.0.ID:7001.
    static func endpoint(_ id: UInt64) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | UInt32(id)), port: 7_001)
    }

    static func peer(_ id: UInt64) -> ClusterFile.Peer {
        .init(id: NodeID(id), address: "10.0.0.\(id):7001", endpoint: endpoint(id))
    }

    static func settings(
        peers: [ClusterFile.Peer] = [peer(1), peer(2), peer(3)], timing: Timing = Timing(),
        keys: KeySettings? = nil
    ) -> ServerSettings {
        ServerSettings(
            cluster: "demo", id: NodeID(1), peers: peers, timing: timing, keys: keys
        ).recorded
    }

    static let voter = DurableState(term: Term(4), vote: nil, votingRights: .unlimited)

    static func peers(_ priorities: Int...) -> [ClusterFile.Peer] {
        zip(UInt64(1)..., priorities).map { id, priority in
            .init(
                id: NodeID(id), address: "10.0.0.\(id):7001", endpoint: endpoint(id),
                priority: priority)
        }
    }

    init(starting start: (Instant, inout SplitMix64) -> RigServer) {
        now = .zero + .seconds(1_000)
        server = start(now, &generator)
    }

    @discardableResult
    mutating func take(_ input: RigInput) -> RigActions { take([input]) }

    @discardableResult
    mutating func take(_ input: ServerInput) -> RigActions { take([.peer(input)]) }

    @discardableResult
    mutating func take(_ inputs: [RigInput]) -> RigActions {
        let output = server.runStep(inputs, at: now, using: &generator)
        log += output.log
        if let change = output.durableChange { saved.append(change) }
        actions = output.actions
        actions.datagrams = output.immediateDatagrams + actions.datagrams
        jobs += actions.peer.snapshotJobs.map { .peer($0.run()) } + work.note(actions)
        let saves = output.durableChange.map { [ServerInput.event(.persisted($0))] } ?? []
        let record = actions.peer.record == nil ? [] : [ServerInput.recordSaved(failure: nil)]
        return confirming(saves + record, after: actions)
    }

    /// Confirms the saves to the server and returns the resulting actions.
    private mutating func confirming(_ saves: [ServerInput], after first: RigActions)
        -> RigActions
    {
        guard !saves.isEmpty else { return first }
        let next = take(saves.map(RigInput.peer))
        actions = next == RigActions() ? first : next
        actions.datagrams = first.datagrams + next.datagrams
        return actions
    }

    /// Advances the clock, and ticks only once, at the end.
    @discardableResult
    mutating func pass(_ duration: Duration) -> RigActions {
        now = now + duration
        return take(.tick)
    }

    /// The number of ticks in one run at which the server is considered to be spinning.
    private static let tickLimit = 20_000

    /// Advances the clock, and ticks at each of the server's deadlines.
    mutating func run(for duration: Duration, _ body: (inout Rig) -> Void = { _ in }) {
        let end = now + duration
        var ticks = 0
        while ticks < Self.tickLimit {
            let next = max(server.deadline, now + .microseconds(1))
            guard next < end else { break }
            now = next
            take(.tick)
            body(&self)
            ticks += 1
        }
        #expect(ticks < Self.tickLimit, "the server wants a tick again and again")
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
    ) -> RigActions {
        let datagram = Datagram.peer(
            from: NodeID(from), to: NodeID(to), sequence: sequence, message,
            configuration: configuration.map { advertisedConfiguration(of: from, with: $0) })
        let bytes = (try? DatagramCodec(cluster: cluster).encode(datagram)) ?? []
        return take(.datagram(IncomingDatagram(bytes, from: source ?? Self.endpoint(from))))
    }

    @discardableResult
    mutating func heartbeat(
        from leader: UInt64, term: UInt64 = 5, at source: SocketAddress? = nil,
        configuration: ConfigurationDigest? = settings().digest
    ) -> RigActions {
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
        take(.datagram(IncomingDatagram(query, from: client, at: family)))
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

    /// Sends an operator's request, and returns the reply.
    mutating func sendControlRequest(_ query: Query = .drain, from client: SocketAddress = client)
        -> ControlReply?
    {
        switch ask(query, from: client) {
        case .drain(let report)?, .undrain(let report)?, .pause(let report)?, .vouch(let report)?:
            report
        case .state?, .statePiece?, .transfer?, .leaderChanges?, .outages?, .metrics?, .store?,
            .members?,
            .recover?, nil:
            nil
        }
    }

    /// The value of a metric; `labels` excludes the cluster and peer labels.
    func metric(_ name: String, _ labels: String = "") -> String? {
        let start = "\(name){cluster=\"demo\",peer=\"1\"\(labels)} "
        return metrics.lines.first { $0.hasPrefix(start) }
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
    mutating func replyAsPeers(_ peers: [UInt64] = [2, 3]) {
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
                replyAsPeers(peers)
            case .appendEntries(let request):
                var reply = AppendEntries.Reply(
                    term: term, isSuccess: true, isWilling: isWillingToLead,
                    match: request.entries.last?.index ?? request.previous.index)
                reply.fitness = fitness[sent.to] ?? Fitness()
                reply.links = links
                hear(
                    .appendEntriesReply(reply), from: sent.to, sequence: sent.sequence,
                    configuration: server.peer.settings.digest)
            case .requestVoteReply, .appendEntriesReply, .probe, .probeReply, .timeoutNow,
                .timeoutNowReply:
                break
            }
        }
    }

    /// Wins an election with these peers' votes, and waits for the lease.
    mutating func lead(_ peers: [UInt64] = [2, 3]) {
        prepareWork()
        while server.node.lease(at: now) == nil {
            now = max(server.deadline, now + .microseconds(1))
            take(.tick)
            replyAsPeers(peers)
        }
        take(.tick)
    }

    /// Keeps leading for the given duration, while the given peers acknowledge every request.
    mutating func leadOn(for duration: Duration, _ peers: [UInt64] = [2, 3]) {
        run(for: duration) { $0.replyAsPeers(peers) }
    }
}

// Short names for the actions of the peer.
extension DeferrableActions {
    var datagrams: [OutgoingDatagram] {
        get { peer.datagrams }
        set { peer.datagrams = newValue }
    }

    var lookups: [NodeID] {
        get { peer.lookups }
        set { peer.lookups = newValue }
    }

    var memory: ClusterMemory? { peer.memory }
}
