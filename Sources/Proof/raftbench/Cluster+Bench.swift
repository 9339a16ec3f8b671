import RaftPOSIX
import Raft
import RaftClient
import RaftTesting

extension Cluster {
    /// A cluster that runs; `command` is the argument with which its peers guard `raftbench` itself.
    static func started(_ plan: ClusterPlan, guarding command: String? = nil) throws -> Cluster {
        var plan = plan
        if let command { plan.arguments = ["--", ownProgram, command] }
        let cluster = try Cluster(plan)
        try cluster.startAll()
        return cluster
    }

    /// Waits until all peers have agreed on a leader for a second, or for an election timeout.
    ///
    /// A restarted peer does not vote until it is sure not to break a promise. After a longer calm
    /// period, the cluster behaves as if no peer had restarted.
    func waitUntilCalm() throws -> Leadership {
        let span = max(.seconds(1), timing.electionTimeout.upperBound)
        var since: (leadership: Leadership, start: Instant)?
        let found = try poll(for: .seconds(30), every: .milliseconds(25)) {
            reports -> Leadership? in
            let agreed = reports.values.leadership(namedBy: ids.count)
            if agreed != since?.leadership { since = agreed.map { ($0, .now) } }
            guard let since, Instant.now - since.start >= span else { return nil }
            return since.leadership
        }
        guard let found else { throw Timeout("the peers do not agree on a leader for \(span)") }
        return found
    }

    /// Lets time pass without querying any peer.
    func rest(for span: Duration) throws {
        _ = try poll(for: span, asking: []) { _ in nil as Never? }
    }

    /// Brings back a peer that got this signal.
    func revive(_ id: NodeID, after signal: Signal) throws {
        guard signal != .stop else {
            for guardian in self[id].guards { try? guardian.send(.resume) }
            return self[id].send(.resume)
        }
        _ = try waitForExit(of: id, upTo: .seconds(30))
        try self[id].start()
    }
}

extension PeerProcess {
    /// The peer's guard, found by the name that it gives itself.
    var guards: [ProcessID] { (processID?.children ?? []).filter { $0.name == "raftd-guard" } }
}

/// A process that is killed with its last reference.
final class OwnedProcess {
    let process: ChildProcess

    init(_ launch: Launch) throws { process = try ChildProcess(launch) }
}

let ownProgram = siblingProgram("raftbench")

/// A fault to inject into a leader.
enum Fault: Equatable {
    /// The leader gets a signal, and optionally so does its guard.
    case signal(Signal, withGuard: Bool)
    /// The leader can still send, but receives nothing.
    case deafness

    /// A short description for the report.
    var title: String {
        switch self {
        case .signal(let signal, let withGuard):
            "SIG\(signal.shortName) to the leader" + (withGuard ? " and its guard" : "")
        case .deafness: "the moment when the leader hears nobody"
        }
    }

    /// The name in JSON: the signal's, or `DEAF`.
    var name: String {
        switch self {
        case .signal(let signal, _): signal.shortName
        case .deafness: "DEAF"
        }
    }

    var hitsGuard: Bool {
        if case .signal(_, let withGuard) = self { withGuard } else { false }
    }

    func inject(into id: NodeID, of cluster: Cluster) {
        switch self {
        case .signal(let signal, let withGuard):
            // The guard gets the signal first, because it would otherwise announce the peer's death.
            for guardian in withGuard ? cluster[id].guards : [] { try? guardian.send(signal) }
            cluster[id].send(signal)
        case .deafness: cluster.proxy?.cutIncoming(of: id)
        }
    }

    /// Brings the peer back.
    func heal(_ id: NodeID, of cluster: Cluster) throws {
        switch self {
        case .signal(let signal, _): try cluster.revive(id, after: signal)
        case .deafness: cluster.proxy?.setAll(.perfect)
        }
    }
}
