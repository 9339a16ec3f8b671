package import Raft
package import RaftServer

/// Everything that a run is made from: the same settings give the same history, in every process.
package struct Settings: Hashable, Sendable {
    /// How many peers there are.
    package var peers: Int

    /// Where all chance comes from.
    package var seed: UInt64

    /// What goes wrong, and how often.
    package var mix: FaultMix

    /// How many times as often as the mix says faults strike: more elections in less time.
    package var pace = 1

    /// How long the peers wait for what.
    package var timing = Timing()

    /// The timings of single peers, by their index; those that are not named have ``timing``.
    ///
    /// Leases rely on the same timing everywhere, and are not looked at if any are named.
    package var timings: [Timing] = []

    /// What a datagram takes when nothing is wrong, in microseconds.
    package var latency: ClosedRange<Int64> = 50...250

    /// What a host needs to send or to take in one datagram, in microseconds.
    package var datagramCost: Int64 = 0

    /// Whether some pairs of peers are nearer to each other than ``latency`` says, each pair at a
    /// distance of its own.
    package var hasNeighbours = false

    /// How many of a hundred links are severed for the whole run, each direction by itself.
    ///
    /// A majority of the peers always hear each other.
    package var severedShare = 0

    /// What every flush to a disk takes, in microseconds; none if it is zero.
    package var flush: Int64 = 0

    /// What a flush of the term and the vote takes besides, in microseconds.
    ///
    /// A leader whose every flush took that long would miss its own heartbeats with each entry; this
    /// is for disks that are slow under a cluster in which nobody proposes much.
    package var voteFlush: Int64 = 0

    /// How long commands may be, in bytes; most have four.
    package var longestCommand = 4

    /// How often clients propose in a second, on average.
    package var proposalsPerSecond = 0

    /// The most commands that clients propose at the same instant.
    package var longestBurst = 1

    /// How many programs use the store, and how many microseconds they wait at least between two operations.
    ///
    /// Without them, the peers have a simpler state machine.
    package var storeClients = 0, clientPause: Int64 = 1_000

    /// How many bytes of entries there are at least before a snapshot takes their place; with none, one is
    /// taken after each entry.
    package var leastLogBytes = 1 << 20

    /// Whether the peers have a state machine: with one, a leader begins its term with an entry.
    package var hasStateMachine = true

    /// How many peers, the first ones, are of a version without the new fields of datagrams.
    package var oldPeers = 0

    /// How much each peer is wanted as a leader, by its index, and whether a leader gives way to one
    /// that is wanted more.
    ///
    /// They count where the mix has ``FaultKind/priority``.
    package var priorities: [Int] = [], isPreempting = false

    /// Whether every peer has a guard, which outlives it for a moment.
    package var hasGuards = false

    /// The command that runs on the leader, if there is one; it needs guards.
    package var command: CommandSettings?

    /// Whether the peers have a key, sign what they send, and believe only what is signed.
    package var hasKeys = false

    /// Whether the peers are configured by names, which are looked up.
    package var usesNames = false

    /// What the cluster goes through once all is well again.
    package var trial: Trial?

    /// Whether the clocks of the peers differ, and datagrams to a dead process may be refused.
    package var hasRoughEdges = true

    /// Whether the peers are started at moments that are seconds apart, rather than all at once;
    /// some perhaps not before the end of the faults.
    package var startsLate = false

    /// Whether the nodes draw no spans at all, for a story that can be told in advance.
    var leavesNothingToChance = false

    /// Whether everything is kept: the whole trace, and a recording.
    package var recordsDatagrams = false

    /// Whether the trace keeps all lines even without a recording, which needs far more memory.
    package var keepsWholeTrace = false

    package init(peers: Int, seed: UInt64) {
        precondition(peers > 0, "a cluster has at least one peer")
        self.peers = peers
        self.seed = seed
        mix = .none
    }

    /// How much the peer at this index is wanted as a leader.
    func priority(of index: Int) -> Int {
        guard mix[.priority] > 0, priorities.indices.contains(index) else {
            return Membership.defaultPriority
        }
        return priorities[index]
    }

    /// How many peers may lead: all but the witnesses.
    var candidates: Int { (0..<peers).count { priority(of: $0) > 0 } }

    /// The timing of the peer at this index.
    func timing(of index: Int) -> Timing {
        timings.indices.contains(index) ? timings[index] : timing
    }
}

extension NodeID {
    /// The id of the simulated peer at this index: ids count from 1, as `cluster.json` does.
    package init(at index: Int) { self.init(UInt64(index + 1)) }

    /// The index of the simulated peer with this id.
    var index: Int { Int(number) - 1 }
}
