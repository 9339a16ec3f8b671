/// A simulation driver that injects realistic faults into a cluster, then heals the cluster and
/// checks that it recovers.
///
/// `Simulation` creates an operator for every run without membership changes. The usual run has
/// three phases:
///
/// 1. Faults. The initializer schedules the first fault of each enabled `FaultKind`, and every
///    fault schedules the next. Anything may happen, so only safety is checked.
/// 2. Healing. `healMajorityAndVerifyLiveness()` heals a majority, which must elect a stable leader
///    even though the other peers stay dead, deaf or mute. `healAllPeers()` then heals the rest.
/// 3. Tests of the healthy cluster. Methods such as `verifyHighestPriorityPeerLeads()`,
///    `runAndVerifyTrial()` and `verifyStore()` each set up one situation and check its outcome.
///
/// A failed check reports a violation to the cluster, after which the remaining phases have no
/// effect. The operator has no state apart from its cluster, so a scheduled action can create a
/// temporary operator with `makeAction(_:)`.
///
/// Methods identify a machine by its index in `peers`, and take durations as `Int64` microseconds.
struct SimulatedOperator: Sendable {
    var cluster: SimulatedCluster

    var settings: Settings { cluster.settings }
    var peers: SimulatedPeers { cluster.peers }
    var now: TrueTime { cluster.now }
    var quorum: Int { peers.count / 2 + 1 }

    var generator: SeededGenerator {
        get { cluster.generators.faults }
        set { cluster.generators.faults = newValue }
    }

    /// Whether no violation has been found yet, so that the run continues.
    var hasNoViolations: Bool { cluster.violations.isEmpty }

    /// Wraps a closure that needs an operator in an action that the cluster can schedule.
    static func makeAction(_ task: @escaping @Sendable (inout SimulatedOperator) -> Void)
        -> SimulatedCluster.Action
    {
        { cluster in
            var this = SimulatedOperator(cluster: consume cluster)
            task(&this)
            cluster = this.cluster
        }
    }
}

extension SimulatedOperator {
    /// Creates an operator with a new cluster, and schedules the first fault of each kind and the
    /// first proposal.
    init(_ settings: Settings) {
        cluster = SimulatedCluster(settings)
        for kind in settings.mix.enabledKinds where kind.isScheduled { scheduleNextFault(kind) }
        if settings.proposalsPerSecond > 0, settings.storeClients == 0 { scheduleNextProposal() }
    }
}
