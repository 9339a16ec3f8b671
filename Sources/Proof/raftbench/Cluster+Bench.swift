import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

extension Cluster {
    /// Creates a cluster and starts all of its peers.
    ///
    /// If `command` is not `nil`, the leader runs a dummy service. That service is the `raftbench`
    /// executable, started with `command` as its only argument.
    static func createAndStart(_ plan: ClusterPlan, serviceArgument command: String? = nil) throws
        -> Cluster
    {
        var plan = plan
        if let command { plan.arguments = ["--", raftbenchPath, command] }
        let cluster = try Cluster(plan)
        try cluster.startAll()
        return cluster
    }

    /// Waits until all peers have agreed on the same leader for at least one second.
    ///
    /// If the maximum election timeout is longer, the agreement must last that long.
    ///
    /// A peer that has just restarted refuses to vote for a while, because it may have promised its
    /// support to a leader before the restart. This wait outlasts that period, so an earlier
    /// restart does not affect the next measurement.
    func waitForStableLeader() throws -> LeaderAndTerm {
        let duration = max(.seconds(1), timing.electionTimeout.upperBound)
        var agreement: (leadership: LeaderAndTerm, start: Instant)?
        let found = try pollStateReports(for: .seconds(30), every: .milliseconds(25)) {
            reports -> LeaderAndTerm? in
            let agreed = reports.values.agreedLeader(quorum: ids.count)
            if agreed != agreement?.leadership { agreement = agreed.map { ($0, .now) } }
            guard let agreement, Instant.now - agreement.start >= duration else { return nil }
            return agreement.leadership
        }
        guard let found else {
            throw TimeoutError("the peers do not agree on a leader for \(duration)")
        }
        return found
    }

    /// Starts a stopped follower on an empty disk, and returns how long it takes to catch up.
    func measureCatchUp(of id: NodeID, with leader: NodeID, upTo limit: Duration) throws -> Duration
    {
        wipe(id)
        return try Duration {
            try self[id].start()
            try waitForCondition(
                "the follower to have everything", upTo: limit, every: .milliseconds(5)
            ) {
                guard let last = $0[leader]?.commitIndex else { return nil as Void? }
                return $0[id]?.commitIndex == last ? () : nil
            }
        }
    }

    /// Waits for the given duration without querying any peer, while the proxy keeps forwarding
    /// datagrams.
    func idle(for duration: Duration) throws {
        _ = try pollStateReports(for: duration, asking: []) { _ in nil as Never? }
    }

    /// Brings back a peer that was sent the given signal, by resuming it after `SIGSTOP` and by
    /// restarting it otherwise.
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
    /// The child processes of this peer that are named `raftd-guard`.
    ///
    /// A guard is a helper process that supervises the peer's service.
    var guards: [ProcessID] { (processID?.children ?? []).filter { $0.name == "raftd-guard" } }
}

/// A reference to a child process, which is killed when the last reference goes away.
final class AutoKilledProcess {
    let process: ChildProcess

    init(_ launch: LaunchConfiguration) throws { process = try ChildProcess(launch) }
}

let raftbenchPath = pathOfBuiltProgram("raftbench")

/// A failure that a benchmark inflicts on the leader in order to cause a failover.
enum LeaderFault: Equatable {
    /// A signal is sent to the leader's `raftd`.
    ///
    /// If `withGuard` is `true`, the signal also goes to the guard, the helper process that
    /// supervises the service.
    case signal(Signal, withGuard: Bool)
    /// The leader can still send datagrams, but no longer receives any.
    case incomingTrafficLoss

    /// A phrase that describes the fault in the title of a report.
    var title: String {
        switch self {
        case .signal(let signal, let withGuard):
            "SIG\(signal.shortName) to the leader" + (withGuard ? " and its guard" : "")
        case .incomingTrafficLoss: "the moment when the leader hears nobody"
        }
    }

    /// The name of the fault in JSON output, which is either the name of the signal or `DEAF`.
    var name: String {
        switch self {
        case .signal(let signal, _): signal.shortName
        case .incomingTrafficLoss: "DEAF"
        }
    }

    var affectsGuard: Bool {
        if case .signal(_, let withGuard) = self { withGuard } else { false }
    }

    func inject(into id: NodeID, of cluster: Cluster) {
        switch self {
        case .signal(let signal, let withGuard):
            // Signal the guard process first, because it would otherwise announce the peer's death
            // to the other peers.
            for guardian in withGuard ? cluster[id].guards : [] { try? guardian.send(signal) }
            cluster[id].send(signal)
        case .incomingTrafficLoss: cluster.proxy?.cutIncomingLinks(of: id)
        }
    }

    /// Undoes the fault, so that the peer takes part in the cluster again.
    func heal(_ id: NodeID, of cluster: Cluster) throws {
        switch self {
        case .signal(let signal, _): try cluster.revive(id, after: signal)
        case .incomingTrafficLoss: cluster.proxy?.setQualityOfAllLinks(.perfect)
        }
    }
}
