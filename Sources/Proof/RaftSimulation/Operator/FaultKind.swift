/// Everything that can go wrong, or that somebody may ask for at a bad moment.
///
/// The raw value is the name that commands and summaries use.
package enum FaultKind: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// A datagram disappears.
    case loss
    /// A datagram is delayed, at worst by seconds.
    case delay
    /// A datagram arrives twice.
    case duplication
    /// A datagram is overtaken by later ones.
    case reordering
    /// A reply about a vote arrives again: seconds later, or when its receiver has just started.
    case staleReply = "stale-reply"
    /// Two peers do not hear each other.
    case cut
    /// A link is cut in one direction only.
    case oneWayCut = "one-way-cut"
    /// The peers split into groups, or are connected only in a chain or over one bridge.
    case partition
    /// A link holds back everything for a while and then delivers it at once.
    case clog
    /// A link goes up and down all the time.
    case flapping
    /// A flush takes long.
    case slowDisk = "slow-disk"
    /// A flush fails, and the process ends.
    case failingDisk = "failing-disk"
    /// A clock changes its rate.
    case drift
    /// A process is stopped for a while, then reads its full inbox.
    case pause
    /// A process is killed, or a host loses power.
    case crash
    /// A process dies between two effects of a step: what was not flushed is forgotten.
    case tornStep = "torn-step"
    /// A peer's disk is replaced by an empty one, or its log is damaged.
    case wipe
    /// A peer's disk is replaced just after it has granted a vote.
    case forgottenVote = "forgotten-vote"
    /// One peer, or every peer at once, gets a false report that another peer's process is gone.
    case forgedRefusal = "forged-refusal"
    /// Somebody asks a leader to hand over.
    case transfer
    /// A peer is asked not to stand for election for a while.
    case cooldown
    /// A guard's process is killed, with its peer or alone.
    case guardCrash = "guard-crash"
    /// A guard is paused for a while.
    case guardPause = "guard-pause"
    /// A command exits by itself, ignores the stop signal, or cannot be killed for a while.
    case commandEnd = "command-end"
    /// A peer is asked to stop, perhaps twice.
    case signal
    /// A host gets another address; its peers look its name up.
    case move
    /// Another machine asks a peer for its state, lease, history or metrics.
    case query
    /// A host outside the cluster sends peer messages.
    case stranger
    /// An eavesdropper without the key replays datagrams, intact or altered.
    case adversary
    /// A check of the command's health fails, takes long, never ends, or cannot be started.
    case check
    /// The peers have different priorities; counted each time a leader yields.
    case priority
    /// A peer is asked to reload its files, which might have changed.
    case reload
    /// The leader-change hook is slow, hangs, or fails to start; only runs with this kind have a
    /// hook.
    case hook
    /// A peer is drained or undrained; one with a unit or an address is also paused or resumed.
    case drain
    /// A machine restarts with an old `cluster.json` that has fewer peers or a different timing.
    case staleConfiguration = "stale-configuration"
    /// An operator vouches for a peer that starts for the first time, later than others.
    case vouch
    /// A disk has no room for the log for a while, or only none for a snapshot.
    case fullDisk = "full-disk"
    /// All machines get another timing, one restart at a time; some ran an earlier release before.
    case timingChange = "timing-change"

    package var description: String { rawValue }

    /// Whether it is scheduled independently, rather than triggered by a datagram or a flush.
    var strikes: Bool {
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

/// Which faults a run has, and how many of each.
package struct FaultMix: Hashable, Sendable, CustomStringConvertible {
    /// How much of each kind: 0 is none, 64 is as bad as it gets.
    private var strengths = Counts<FaultKind>()

    static let none = FaultMix()

    /// Every strength is from 0 to this.
    static let greatestStrength = 64

    /// A mix of its own for each seed: about half of the kinds, at strengths that differ widely.
    ///
    /// Runs that have everything at once all look alike; bugs hide behind the faults that are not
    /// there (Groce et al., "Swarm Testing", 2012).
    mutating func draw(using chance: inout SeededGenerator) {
        for kind in FaultKind.allCases {
            let strength = 1 << chance.below(7)
            strengths[kind] = chance.oneIn(2) ? 0 : strength
        }
    }

    package subscript(kind: FaultKind) -> Int {
        get { strengths[kind] }
        set {
            precondition(0...Self.greatestStrength ~= newValue, "a strength is from 0 to 64")
            strengths[kind] = newValue
        }
    }

    /// The enabled kinds.
    var kinds: [FaultKind] { FaultKind.allCases.filter { self[$0] > 0 } }

    /// For example `loss 4, crash 16`.
    package var description: String {
        kinds.isEmpty ? "no faults" : kinds.map { "\($0) \(self[$0])" }.joined(separator: ", ")
    }
}
