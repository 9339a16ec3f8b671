internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftServer

/// All inputs of a run: the same settings give the same history, in every process.
package struct Settings: Hashable, Sendable {
    package var peers: Int

    /// The source of all randomness.
    package var seed: UInt64

    /// The kinds of faults and their frequencies.
    package var mix = FaultMix.none

    /// A multiplier for the mix's fault rate, to get more elections in less time.
    package var pace = 1

    var timing = Timing()

    /// Per-peer timings, by index; peers without an entry use ``timing``.
    ///
    /// Leases rely on the same timing everywhere, so they are checked only if this is empty.
    var timings: [Timing] = []

    /// The one-way latency without faults, in microseconds.
    var latency: ClosedRange<Int64> = 50...250

    /// The time that a host needs to send or receive one datagram, in microseconds.
    var datagramCost: Int64 = 0

    /// The time that a process needs for each step; `nil` if it needs none.
    var stepCost: StepCost?

    /// The bandwidth and the queue that each host has for sending; `nil` for no limit.
    var uplink: Uplink?

    /// Whether some pairs of peers are nearer to each other than ``latency`` says, each pair at a
    /// distance of its own.
    var hasNeighbours = false

    /// The percentage of links severed for the whole run; each direction counts separately.
    ///
    /// A majority of the peers always hear each other.
    var severedShare = 0

    /// The longest time until a busy process notices a datagram, a client or the end of a write, in
    /// microseconds; everything that has come by then goes into one step.
    var wakeDelay: Int64 = 0

    /// The duration of each disk flush, in microseconds.
    var flush: Int64 = 0

    /// The extra time for flushing the term and the vote, in microseconds.
    ///
    /// This models slow disks in a cluster with few proposals. If every flush took that long, the
    /// leader would miss heartbeats with each entry.
    var voteFlush: Int64 = 0

    /// How long commands may be, in bytes; most have four.
    var longestCommand = 4

    /// How often clients propose in a second, on average.
    var proposalsPerSecond = 0

    /// The most commands that clients propose at the same instant.
    var longestBurst = 1

    /// The number of store clients, and their minimum pause between operations in microseconds.
    ///
    /// Without them, the peers have a simpler state machine.
    package var storeClients = 0, clientPause: Int64 = 1_000

    /// The minimum log size before a snapshot, in bytes; 0 takes a snapshot after each entry.
    var leastLogBytes = 1 << 20

    /// The most bytes to apply in one turn; a larger snapshot is decoded beside the loop.
    var appliedBytesPerTurn = 1 << 16

    /// Whether the peers have a state machine: with one, a leader begins its term with an entry.
    var hasStateMachine = true

    /// How many of the first peers run an old version that lacks the newer datagram fields.
    var oldPeers = 0

    /// Each peer's priority, by index, and whether a leader yields to a higher priority.
    ///
    /// Both apply only if the mix has ``FaultKind/priority``.
    var priorities: [Int] = [], isPreempting = false

    /// Whether every peer has a guard, which outlives it for a moment.
    var hasGuards = false

    /// The command that runs on the leader, if there is one; it needs guards.
    var command: CommandSettings?

    /// How many of the first peers run without `--standby`, although the command has it.
    var coldPeers = 0

    /// The indices of the machines that lack the command.
    var commandless: Set<Int> = []

    /// Whether the disks have ids, so that the peers record their members; otherwise they stay fixed.
    package var recordsMembers = true

    /// Whether machines come and go, and their files differ; a driver must dispatch their datagrams.
    var changesMachines = false

    /// How many of the last peers are in no file, and do not run, until a script adds them.
    var newcomers = 0

    /// Whether the peers sign their datagrams and accept only signed ones.
    var hasKeys = false

    /// Whether the peers are configured by names, which are looked up.
    var usesNames = false

    /// The trial to run after the cluster is healed.
    var trial: Trial?

    /// Whether the peers' clocks have random readings and rates, drawn again after a power loss.
    var hasSkewedClocks = true

    /// Whether the peers start seconds apart; some might not start until the faults end.
    var startsLate = false

    /// Whether the nodes' timeouts are fixed instead of random, so that a script is predictable.
    var leavesNothingToChance = false

    /// Whether everything is kept: the whole trace, and a recording.
    package var recordsDatagrams = false

    /// Whether the trace keeps all lines even without a recording, which needs far more memory.
    package var keepsWholeTrace = false

    package init(peers: Int, seed: UInt64) {
        precondition(peers > 0, "a cluster has at least one peer")
        self.peers = peers
        self.seed = seed
    }

    var isStandby: Bool { command?.isStandby == true }

    var checksMachines: Bool { command?.checkScope == .all }

    var preempts: Bool { mix[.priority] > 0 && isPreempting }

    /// The file of all first machines, with the timing of one of them or with the usual one.
    func file(of index: Int?) -> SimulatedFile {
        var file = SimulatedFile(ids: 1...peers)
        file.usesNames = usesNames
        file.keys = hasKeys ? .required : .none
        file.timing = index.map(timing(of:)) ?? timing
        for index in 0..<peers where priority(of: index) != Membership.defaultPriority {
            file.priorities[index + 1] = priority(of: index)
        }
        return file
    }

    func priority(of index: Int) -> Int {
        guard mix[.priority] > 0, priorities.indices.contains(index) else {
            return Membership.defaultPriority
        }
        return priorities[index]
    }

    /// The command of a peer; an old version knows no standby.
    func command(of index: Int) -> CommandSettings? {
        var command = commandless.contains(index) ? nil : command
        if index < max(coldPeers, oldPeers) { command?.isStandby = false }
        return command
    }

    func guardPlan(at timing: Timing) -> GuardPlan {
        command?.adapted(to: timing).plan ?? GuardPlan()
    }

    func timing(of index: Int) -> Timing {
        timings.indices.contains(index) ? timings[index] : timing
    }
}

extension CommandSettings {
    /// The same command with the plan of a peer that has this timing, and perhaps with an address.
    func adapted(to timing: Timing, addressFor service: GuardPlan.Service? = nil) -> Self {
        let plan = GuardPlan(
            hasCleanup: plan.hasCleanup, check: plan.check, grace: plan.grace,
            stopsMainFirst: plan.stopsMainFirst, service: service ?? plan.service,
            holdsAddress: plan.holdsAddress || service != nil,
            electionTimeout: timing.electionTimeout.lowerBound)
        var command = Self(name: name, exitPolicy: exitPolicy, plan: plan, isStandby: isStandby)
        command.checkScope = checkScope
        command.addresses = plan.holdsAddress ? ["10.0.1.99"] : []
        return command
    }
}

extension NodeID {
    /// The number of the machine at this index, which is also the id of each first machine.
    init(at index: Int) { self.init(UInt64(index + 1)) }

    /// The index of the first machine with this id.
    var index: Int { Int(number) - 1 }
}
