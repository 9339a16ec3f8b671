import RaftPOSIX
import Raft
import RaftServer
import RaftStore
import RaftWire

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

/// A fake host for the event loop, whose clock, network and disk the test controls, and which
/// records all actions.
struct ScriptedHost: DaemonHost, ~Copyable {
    typealias HostedServer = ServiceServer<Store>

    /// The state of the fake host, which the test changes between iterations of the event loop.
    final class Script {
        var now = Instant.zero + .seconds(1_000)
        var inbox: [ServerInput] = []
        /// The inputs that do not come from the network, such as signals and requests on the
        /// store's socket.
        var localInputs: [ServiceInput] = []
        /// A description of each action of the event loop, in order.
        var trace: [String] = []
        var sent: [OutgoingDatagram] = []
        var isDiskFull = false
        var isDiskStalled = false
        /// Whether there is no room for the log.
        var isLogFull = false
        var isSaving = false
        /// The duration that the disk reports for each save.
        var saveTime = Duration.zero
        /// The reports about processes that cannot be killed at shutdown.
        var survivors: [ServiceInput] = []
        /// The steps to run, one each time that the event loop waits.
        ///
        /// After the last step, the loop gets SIGTERM.
        var waits: [(Script) -> Void] = []
    }

    let script: Script

    var now: Instant { script.now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        guard !script.waits.isEmpty else { return script.localInputs = [.signal(.terminate)] }
        script.waits.removeFirst()(script)
    }

    mutating func nextNetworkInput() throws(HostFailure) -> ServerInput? {
        script.inbox.isEmpty ? nil : script.inbox.removeFirst()
    }

    mutating func collectLocalInputs(for server: HostedServer) throws(HostFailure) -> [ServiceInput]
    {
        defer { script.localInputs = [] }
        return script.localInputs
    }

    mutating func save(_ change: DurableChange) throws(HostFailure) {
        guard !script.isDiskFull else {
            throw .system(.init(call: "write", number: .noSpace))
        }
        precondition(!script.isSaving, "one change at a time")
        script.isSaving = true
        if let isDrained = change.isDrained { script.trace.append("saves drained: \(isDrained)") }
        if let log = change.log { script.trace.append("saves \(log.entries.count) entries") }
        if let state = change.state { script.trace.append("saves term \(state.term)") }
    }

    mutating func pollSaveOutcome() throws(HostFailure) -> WriteOutcome? {
        guard script.isSaving, !script.isDiskStalled else { return nil }
        script.isSaving = false
        return script.isLogFull ? .full("no room") : .saved(script.saveTime)
    }

    mutating func perform(_ actions: ServiceActions, of server: HostedServer) -> [ServiceInput] {
        defer { script.trace += actions.responses.map { "answers ticket \($0.ticket)" } }
        return send(actions.peer.datagrams).map(ServiceInput.peer)
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] {
        script.sent += datagrams
        for datagram in datagrams {
            if case .reply? = try? Fixture.codec.decode(datagram.bytes) {
                script.trace.append("answers")
            }
            guard
                case .peer(_, let to, _, let message, _)? = try? Fixture.codec.decode(
                    datagram.bytes)
            else { continue }
            script.trace.append("sends \(Fixture.name(message)) to \(to)")
        }
        return []
    }

    mutating func write(_ records: [LogLine]) {
        script.trace += records.map { "logs \($0.event)" }
    }

    mutating func stopGuard(leaseEnd: Instant) -> [ServiceInput] {
        script.trace.append("leaves")
        return script.survivors
    }
}

/// The settings, server and datagrams of a sample cluster, in which the peer under test is peer 1.
enum Fixture {
    static let codec = DatagramCodec(cluster: "demo")

    static func endpoint(_ id: UInt64) -> SocketAddress {
        SocketAddress(.ipv4(UInt32(id)), port: 7_001)
    }

    /// Returns the settings of peer 1 with a membership record of these peers, whose disk ids equal
    /// their peer ids.
    static func settings(_ ids: [UInt64] = [1, 2, 3]) -> ServerSettings {
        var settings = ServerSettings(
            cluster: "demo", id: NodeID(1),
            peers: ids.map { .init(id: NodeID($0), address: "\($0)", endpoint: endpoint($0)) })
        settings.disk = 1
        settings.record = MembershipRecord(
            clusterID: 77, version: .init(Term(1), 1),
            members: ids.map { .init(NodeID($0), disk: $0, address: "\($0)", priority: 1) })
        return settings
    }

    static func server(at now: Instant) -> ServiceServer<Store> {
        var generator = SplitMix64(seed: 3)
        return ServiceServer(
            settings(),
            restoring: DurableState(term: Term(4), vote: nil, votingRights: .unlimited), at: now,
            using: &generator)
    }

    static func datagram(
        _ message: Message, from id: UInt64, _ sequence: UInt64 = 1
    ) -> ServerInput {
        var file = settings().digest
        file.membershipHeader = settings().record.map {
            MembershipHeader(disk: id, clusterID: $0.clusterID, version: $0.version)
        }
        let bytes = try? codec.encode(
            .peer(from: NodeID(id), to: NodeID(1), sequence: sequence, message, configuration: file)
        )
        return .datagram(IncomingDatagram(bytes ?? [], from: endpoint(id)))
    }

    static let heartbeat = datagram(
        .appendEntries(
            AppendEntries(term: Term(4), leader: NodeID(2), previous: .zero, commit: .zero)),
        from: 2)

    static func name(_ message: Message) -> String {
        switch message {
        case .requestVote(let request): request.isPreVote ? "pre-vote" : "vote"
        case .requestVoteReply: "vote reply"
        case .appendEntries: "heartbeat"
        case .appendEntriesReply: "heartbeat reply"
        case .probe: "probe"
        case .probeReply: "probe reply"
        case .timeoutNow: "order"
        case .timeoutNowReply: "order reply"
        }
    }
}
