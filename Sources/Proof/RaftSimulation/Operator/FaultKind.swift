/// A kind of failure, or of badly timed request, that the simulator can inject into a run.
///
/// The raw value is the name that appears on the command line and in summaries.
package enum FaultKind: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// A datagram is lost.
    case loss
    /// A datagram is delayed by up to several seconds.
    case delay
    /// A datagram arrives twice.
    case duplication
    /// A datagram is overtaken by later ones.
    case reordering
    /// A reply to a vote request is delivered again, either seconds later or just after its
    /// receiver has restarted.
    case staleReply = "stale-reply"
    /// The link between two peers is cut in both directions.
    case cut
    /// A link is cut in one direction only.
    case oneWayCut = "one-way-cut"
    /// The network is partitioned.
    ///
    /// The peers are split into groups, or linked only in a chain, or linked only through a single
    /// peer.
    case partition
    /// A link holds back all datagrams for a while, and then delivers them at once.
    case clog
    /// A link goes down and comes back up repeatedly.
    case flapping
    /// A disk flush takes a long time.
    case slowDisk = "slow-disk"
    /// A disk flush fails, which makes the daemon exit.
    case failingDisk = "failing-disk"
    /// A machine's clock changes its rate.
    case drift
    /// A daemon is suspended for a while, and then reads the datagrams that have piled up.
    case pause
    /// A daemon is killed, or its machine loses power.
    case crash
    /// A daemon dies in the middle of a step, between two of its writes or sends, and loses
    /// whatever it has not flushed.
    case tornStep = "torn-step"
    /// A peer's disk is replaced by an empty one, or its log is damaged.
    case wipe
    /// A peer's disk is replaced just after it has granted a vote.
    case forgottenVote = "forgotten-vote"
    /// One peer, or every peer at once, gets a false "connection refused" error, as if another
    /// peer's daemon had died.
    case forgedRefusal = "forged-refusal"
    /// An operator asks the leader to hand over the leadership.
    case transfer
    /// A peer is asked not to start elections for a while.
    case cooldown
    /// The guard process, which runs the service for a daemon, is killed alone or together with the
    /// daemon.
    case guardCrash = "guard-crash"
    /// The guard process, which runs the service for a daemon, is suspended for a while.
    case guardPause = "guard-pause"
    /// The service's command exits by itself, ignores the stop signal, or cannot be killed for a
    /// while.
    ///
    /// For a unit, systemd may also drop a connection, or fall silent for up to 20 s.
    case commandEnd = "command-end"
    /// A daemon gets a signal to shut down, and sometimes a second signal.
    case signal
    /// A machine gets a new address, so the other peers must resolve its host name again.
    case move
    /// Another machine asks a peer for its state, lease, history or metrics.
    case query
    /// A host outside the cluster sends datagrams that pretend to come from a peer.
    case stranger
    /// An eavesdropper without the key replays datagrams, intact or altered.
    case adversary
    /// The service's health check fails, is slow, hangs, or cannot be started.
    case check
    /// The peers have different priorities for becoming the leader.
    ///
    /// The statistics count one such fault whenever a leader yields to a peer of higher priority.
    case priority
    /// A peer is asked to reload its cluster file and key file, which might have changed.
    case reload
    /// The leader-change hook is slow, hangs, or fails to start.
    ///
    /// Only runs that enable this fault have a hook.
    case hook
    /// An operator drains a peer (asks it not to lead), or undrains it.
    ///
    /// If the service is a systemd unit or a floating address, the operator may instead pause or
    /// resume the supervision of the service.
    case drain
    /// A machine restarts with an old `cluster.json` that has fewer peers or a different timing.
    case staleConfiguration = "stale-configuration"
    /// An operator runs `raftctl vouch` for a peer that starts late.
    ///
    /// That command assures the peer that it has never run before.
    case vouch
    /// A disk temporarily has no room for log entries, or has room for entries but not for a
    /// snapshot.
    case fullDisk = "full-disk"
    /// A rolling restart changes the timing settings, such as the election timeout, on all
    /// machines.
    ///
    /// Some machines also lose the saved copy of their previous election timeout, which a data
    /// directory from before 0.2.0 lacks.
    case timingChange = "timing-change"

    package var description: String { rawValue }

    /// Whether faults of this kind are scheduled at random times, instead of being triggered by an
    /// event such as a datagram or a disk flush.
    var isScheduled: Bool {
        switch self {
        case .cut, .oneWayCut, .partition, .clog, .flapping, .drift, .pause, .crash, .tornStep,
            .wipe, .forgottenVote, .forgedRefusal, .transfer, .cooldown,
            .guardCrash, .guardPause, .signal, .move, .query, .stranger,
            .adversary, .reload, .drain, .staleConfiguration, .timingChange:
            true
        case .loss, .delay, .duplication, .reordering, .staleReply, .slowDisk, .failingDisk,
            .commandEnd, .check, .priority, .hook, .vouch, .fullDisk:
            false
        }
    }
}

/// The kinds of faults that are enabled in a simulation run, each with a strength that determines
/// how often it occurs.
package struct FaultMix: Hashable, Sendable, CustomStringConvertible {
    /// The strength of each kind of fault, from 0 for disabled to 64 for the most frequent.
    private var strengths = Counts<FaultKind>()

    static let none = FaultMix()

    /// The maximum strength that a kind of fault can have.
    static let greatestStrength = 64

    /// Enables a random half of the kinds of faults, at strengths that differ widely.
    ///
    /// Runs that have every fault at once all look alike, and one fault can hide a bug that another
    /// fault would expose. Each seed therefore gets its own mix (Groce et al., "Swarm Testing",
    /// 2012).
    mutating func randomize(using generator: inout SeededGenerator) {
        for kind in FaultKind.allCases {
            let strength = 1 << generator.number(below: 7)
            strengths[kind] = generator.oneIn(2) ? 0 : strength
        }
    }

    package subscript(kind: FaultKind) -> Int {
        get { strengths[kind] }
        set {
            precondition(0...Self.greatestStrength ~= newValue, "a strength is from 0 to 64")
            strengths[kind] = newValue
        }
    }

    /// The kinds of faults whose strength is above zero.
    var enabledKinds: [FaultKind] { FaultKind.allCases.filter { self[$0] > 0 } }

    /// The enabled kinds of faults with their strengths, such as `loss 4, crash 16`.
    package var description: String {
        enabledKinds.isEmpty
            ? "no faults" : enabledKinds.map { "\($0) \(self[$0])" }.joined(separator: ", ")
    }
}
