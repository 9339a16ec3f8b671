internal import Raft

/// A simulation driver that makes random membership changes amid faults, as carelessly as the
/// manual allows.
///
/// `raftsim --changes` uses this driver instead of `SimulatedOperator`. It calls
/// `bootstrapCluster()` once, and then `makeRandomChange()` for each change. A change has four
/// phases:
///
/// 1. The cluster is settled, which means that all members have adopted the same cluster file and
///    the service works.
/// 2. The scenario for one `MembershipChangeKind` runs. New cluster files reach the machines at
///    different times, by a reload or a restart, and are sometimes reverted. Three out of four
///    changes also get faults, mostly at the moment when a peer adopts a membership record.
/// 3. All faults are healed, and the cluster must settle on `targetFile`.
/// 4. The cluster is left alone for a moment, and its members must not change by themselves.
///
/// To inject a fault at exactly the right moment, the driver dispatches the peers' datagrams itself
/// in `runNextEvent(dueBy:)`. A scenario must therefore let time pass through the methods of this
/// type, and not through those of `cluster`.
///
/// Methods identify a machine by its index in `cluster.peers`, which is unrelated to its peer id.
struct MembershipChangeOperator: Sendable {
    var cluster: SimulatedCluster

    /// The indices of the machines that take part in the current membership change.
    var involvedMachines: [Int] = []

    /// The indices of the machines that are no longer members, but may start again with their old
    /// cluster files and disks.
    var retiredMachines: [Int] = []

    /// The host on which each removed peer last ran, by peer id.
    var formerHosts: [Int: Int] = [:]

    /// Whether random faults are injected during the current membership change.
    var injectsFaults = false

    /// The number of targeted faults that the current membership change may still get.
    ///
    /// A targeted fault strikes at a vulnerable moment, such as just before a machine saves a new
    /// membership record.
    var remainingTargetedFaults = 0

    /// The earliest time at which the current faults may be healed.
    var earliestHealingTime = TrueTime.zero

    private var scheduledActions = EventQueue<ScheduledAction>()
    private var lastHost = 200

    typealias ScheduledAction = @Sendable (inout MembershipChangeOperator) -> Void

    init(_ settings: Settings) {
        cluster = SimulatedCluster(settings)
        cluster.isFaulty = false
        cluster.network.isFaulty = false
        cluster.runsClientsWithoutFaults = true
    }

    var now: TrueTime { cluster.now }
    /// The cluster file that the operator wants all machines to use.
    var targetFile: SimulatedClusterFile { cluster.file }
    /// The indices of the machines that the target cluster file lists.
    var members: [Int] { cluster.machines(of: targetFile) }
    var hasNoViolations: Bool { cluster.violations.isEmpty }

    var generator: SeededGenerator {
        get { cluster.generators.faults }
        set { cluster.generators.faults = newValue }
    }

    /// The machine index of the current leader, or of the first member if there is no leader.
    ///
    /// Only `involvedMachines` are considered. If several of them lead, the one with the highest
    /// term counts.
    var leader: Int {
        involvedMachines.filter { cluster.peers[$0].isLeading }
            .max { cluster.peers[$0].disk.state.term < cluster.peers[$1].disk.state.term }
            ?? members[0]
    }

    func peerID(ofMachine index: Int) -> Int { Int(cluster.peers[index].id.number) }

    mutating func allocateHostNumber() -> Int {
        lastHost += 1
        return lastHost
    }

    mutating func pick<Element>(_ elements: some Collection<Element>) -> Element {
        cluster.generators.faults.pick(Array(elements))
    }

    mutating func shuffled(_ machines: [Int]) -> [Int] {
        machines.shuffled(using: &cluster.generators.faults)
    }

    // MARK: Time

    /// Schedules an action after a random number of milliseconds in this range.
    ///
    /// The action is cancelled if the membership change ends or is reverted first.
    mutating func scheduleAction(
        afterMilliseconds range: ClosedRange<Int64>, _ action: @escaping ScheduledAction
    ) {
        scheduledActions.schedule(
            action,
            at: now + generator.number(in: range.lowerBound * 1_000...range.upperBound * 1_000))
    }

    mutating func cancelScheduledActions() { scheduledActions = EventQueue() }

    /// Runs the cluster for a random number of milliseconds in this range.
    mutating func runCluster(forMilliseconds range: ClosedRange<Int64>) {
        let end = now + generator.number(in: range) * 1_000
        while hasNoViolations, now < end { runNextEvent(dueBy: end) }
    }

    /// Runs the cluster until a condition holds, checking the condition every 40 ms.
    ///
    /// The result is `false` if a violation is found or `limit` milliseconds pass first.
    @discardableResult
    mutating func runCluster(
        withinMilliseconds limit: Int64, until isDone: (MembershipChangeOperator) -> Bool
    )
        -> Bool
    {
        let end = now + limit * 1_000
        while hasNoViolations, now < end {
            if isDone(self) { return true }
            runCluster(forMilliseconds: 40...40)
        }
        return false
    }

    /// Runs the cluster until a condition holds, checking the condition after every event.
    ///
    /// The result is `false` if a violation is found or `limit` milliseconds pass first.
    @discardableResult
    mutating func runEventByEvent(
        withinMilliseconds limit: Int64, until isDone: (MembershipChangeOperator) -> Bool
    ) -> Bool {
        let end = now + limit * 1_000
        while hasNoViolations, now < end {
            if isDone(self) { return true }
            runNextEvent(dueBy: end)
        }
        return false
    }

    /// Runs the next event or scheduled action, or advances the time to `end` if nothing is due by
    /// then.
    ///
    /// The datagrams of the previous event are still held back when this method begins. It first
    /// injects any faults that the previous event has triggered, and then sends those datagrams.
    /// That way, the faults affect them.
    mutating func runNextEvent(dueBy end: TrueTime) {
        while let opportunity = cluster.faultOpportunities.popLast() {
            if injectsFaults { handleFaultOpportunity(opportunity) }
        }
        for packet in cluster.pendingPackets { cluster.dispatch(packet) }
        cluster.pendingPackets.removeAll(keepingCapacity: true)
        if let (_, action) = scheduledActions.popNext(dueBy: now) { return action(&self) }
        cluster.runNextAction(orAdvanceTo: min(end, scheduledActions.nextTime ?? end))
    }

    // MARK: Changes

    mutating func makeRandomChange() {
        let kinds = MembershipChangeKind.allCases.filter {
            $0.selectionRule.members <= targetFile.hosts.count
        }
        let kind = pick(kinds.flatMap { repeatElement($0, count: $0.selectionRule.weight) })
        performChange(kind, injectsFaults: !generator.oneIn(4)) { $0.runScenario(for: kind) }
    }

    /// Runs one membership change, waits for the cluster to settle again, and counts the change in
    /// the statistics.
    mutating func performChange(
        _ kind: MembershipChangeKind, injectsFaults: Bool,
        _ change: (inout MembershipChangeOperator) -> Void
    ) {
        let text = "sees a change: \(kind.rawValue)" + (injectsFaults ? ", among faults" : "")
        cluster.record(.custom(.members, text))
        involvedMachines = members
        self.injectsFaults = injectsFaults
        remainingTargetedFaults = 1 + generator.number(below: 3)
        // While clients keep writing, a machine that was cut off has an outdated log and cannot win
        // an election. Some changes therefore run without clients.
        cluster.areClientsIdle = generator.oneIn(3)
        change(&self)
        cluster.areClientsIdle = false
        healAndSettle()
        verifyMembersStayUnchanged()
        if hasNoViolations { cluster.statistics.changes[kind] += 1 }
    }

    /// Makes `file` the target cluster file, and delivers it to each machine after a random delay.
    ///
    /// Machines that the file removes get it too. A machine that is being replaced under the same
    /// peer id keeps its old file.
    mutating func rollOut(_ file: SimulatedClusterFile) {
        let leavers = involvedMachines.filter { !file.lists(cluster.peers[$0].id) }
        setTargetFile(file)
        let spread = pick([0, 100, 1_000] as [Int64])
        for index in members + leavers {
            scheduleAction(afterMilliseconds: 0...spread) { $0.deliverFile(file, to: index) }
        }
    }

    /// Makes `file` the target cluster file, and creates any listed machines that do not exist yet.
    mutating func setTargetFile(_ file: SimulatedClusterFile) {
        for (id, host) in targetFile.hosts where file.hosts[id] == nil { formerHosts[id] = host }
        cluster.file = file
        for id in file.ids {
            let index = cluster.findOrAddMachine(id, in: file)
            if !involvedMachines.contains(index) { involvedMachines.append(index) }
        }
    }

    /// Installs a cluster file on a machine, whose daemon either reloads the file or starts with
    /// it.
    private mutating func deliverFile(_ file: SimulatedClusterFile, to index: Int) {
        let needsRestart = file.needsRestart(after: cluster.peers[index].fileAtStart)
        var restarts = injectsFaults && generator.oneIn(6)
        if !restarts, needsRestart { restarts = generator.oneIn(3) }
        if restarts { cluster.crashPeer(index, .process) }
        cluster.install(file, at: index)
        cluster.startDaemon(index)
    }

    /// Starts and stops former members at random, and checks that this does not change the members
    /// of the cluster.
    private mutating func verifyMembersStayUnchanged() {
        let members = members
        retiredMachines =
            (retiredMachines + involvedMachines.filter { !retiredMachines.contains($0) }).filter {
                !members.contains($0)
            }
        while retiredMachines.count > 3 { cluster.powerOff(retiredMachines.removeFirst()) }
        for index in retiredMachines {
            if generator.oneIn(8), cluster.peers[index].disk.record != nil {
                cluster.startDaemon(index)
            } else if !generator.oneIn(4) {
                cluster.powerOff(index)
            }
        }
        let before = cluster.peers[members[0]].disk.record?.members.map(\.disk)
        let node = cluster.peers[leader].node
        let now = cluster.localTime(of: leader)
        let hearsAll =
            node.vacancies.isEmpty
            && node.others.allSatisfy { node.isFollowerLive($0, at: now) }
        runCluster(forMilliseconds: 0...400)
        guard hasNoViolations, cluster.peers[members[0]].disk.record?.members.map(\.disk) != before
        else {
            return
        }
        // After a reverted change, the leader may still replace a member that it has not heard from
        // yet.
        if hearsAll {
            cluster.reportViolation("the members change by themselves")
        } else {
            healAndSettle()
        }
    }
}
