internal import Raft

/// Injects realistic faults into a cluster, then heals it and checks that it recovers.
struct Operator: Sendable {
    var cluster: SimulatedCluster

    var settings: Settings { cluster.settings }
    var peers: [SimulatedPeer] { cluster.peers }
    var now: TrueTime { cluster.now }
    var quorum: Int { peers.count / 2 + 1 }

    var chance: SeededGenerator {
        get { cluster.chance.faults }
        set { cluster.chance.faults = newValue }
    }

    /// Whether the run goes on, because no promise is broken yet.
    var isSound: Bool { cluster.violations.isEmpty }

    /// Turns a task of the operator into an action that the cluster can schedule.
    static func errand(_ task: @escaping @Sendable (inout Operator) -> Void)
        -> SimulatedCluster.Action
    {
        { cluster in
            var this = Operator(cluster: consume cluster)
            task(&this)
            cluster = this.cluster
        }
    }
}

extension Operator {
    /// A new cluster, with the first fault of each kind and the first proposal planned.
    init(_ settings: Settings) {
        cluster = SimulatedCluster(settings)
        for kind in settings.mix.kinds where kind.strikes { planNext(kind) }
        if settings.proposalsPerSecond > 0, settings.storeClients == 0 { planProposal() }
    }
}
