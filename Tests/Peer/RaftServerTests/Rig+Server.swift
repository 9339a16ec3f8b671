import Raft
import RaftWire

@testable import RaftServer

typealias RigServer = EmbeddedServer<RigStateMachine>
typealias RigInput = RigServer.Input
typealias RigActions = RigServer.Actions

extension Rig {
    /// A placeholder for the record of the leader's work, which only the rig of `RaftServiceTests`
    /// keeps.
    struct Work {
        func note(_ actions: RigActions) -> [RigInput] { [] }
    }

    init(
        _ settings: ServerSettings = settings(), restoring durable: DurableState = voter,
        log: Log = Log(), stateMachine: (any StateMachine)? = nil,
        reaching family: SocketAddress.Family = .ipv4
    ) {
        self.init(starting: { now, generator in
            // An empty data directory has no membership record.
            EmbeddedServer(
                RaftServer(
                    durable.isEmpty ? settings.fixed : settings, restoring: durable, log: log,
                    stateMachine: stateMachine.map { RigStateMachine($0) }, reaching: family,
                    at: now,
                    using: &generator))
        })
    }

    var metrics: PrometheusText { server.prometheus(at: now) }

    func prepareWork() {}
}

extension EmbeddedServer {
    var node: RaftNode { peer.node }

    func state(at now: Instant) -> StateReport { peer.stateReport(at: now) }

    func prometheus(at now: Instant) -> PrometheusText { peer.prometheusMetrics(at: now) }
}

/// Wraps any state machine of a test, so that all rigs have the same server type.
///
/// Restoring a snapshot always produces a `Tape`.
struct RigStateMachine: StateMachine {
    var base: any StateMachine

    init(_ base: any StateMachine) { self.base = base }

    init?(snapshot: [UInt8]) {
        guard let tape = Tape(snapshot: snapshot) else { return nil }
        base = tape
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        base.apply(command, at: position)
    }

    func snapshot() -> [UInt8] { base.snapshot() }
}

/// A state machine that concatenates its commands.
///
/// It rejects a snapshot that does not begin with 1 or 9.
struct Tape: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) {
        guard snapshot.first == 1 || snapshot.first == 9 else { return nil }
        bytes = snapshot
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes += command
        return []
    }

    func snapshot() -> [UInt8] { bytes }
}
