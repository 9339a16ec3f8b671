internal import Raft
internal import RaftWire

/// Changes the members at random, as carelessly as the manual allows, and among faults.
///
/// Each change begins in a settled cluster. Files arrive late, by reload or restart, and go back.
/// Faults strike when a record passes. Then everything is healed, and the cluster must settle again.
struct MembersOperator: Sendable {
    var cluster: SimulatedCluster

    /// The machines that take part in the present change.
    var involved: [Int] = []

    /// The machines that are no members, and may return with their old files and disks.
    var retired: [Int] = []

    /// The hosts of the ids that have left.
    var formerHosts: [Int: Int] = [:]

    /// Whether faults strike in the present change, and how many more are aimed at its moments.
    var isRough = false, ambushes = 0

    /// Until when the present faults last at least.
    var roughUntil = TrueTime.zero

    private var agenda = EventQueue<Task>()
    private var lastHost = 200

    typealias Task = @Sendable (inout MembersOperator) -> Void

    init(_ settings: Settings) {
        cluster = SimulatedCluster(settings)
        cluster.isFaulty = false
        cluster.network.isFaulty = false
        cluster.keepsClients = true
    }

    var now: TrueTime { cluster.now }
    var wanted: SimulatedFile { cluster.file }
    var members: [Int] { cluster.machines(of: wanted) }
    var isSound: Bool { cluster.violations.isEmpty }

    var chance: SeededGenerator {
        get { cluster.chance.faults }
        set { cluster.chance.faults = newValue }
    }

    /// The member that leads the latest term, or else any member.
    var leader: Int {
        involved.filter { cluster.peers[$0].isLeading }
            .max { cluster.peers[$0].disk.state.term < cluster.peers[$1].disk.state.term }
            ?? members[0]
    }

    func id(of index: Int) -> Int { Int(cluster.peers[index].id.number) }

    mutating func newHost() -> Int {
        lastHost += 1
        return lastHost
    }

    mutating func pick<Element>(_ elements: some Collection<Element>) -> Element {
        cluster.chance.faults.pick(Array(elements))
    }

    mutating func shuffled(_ machines: [Int]) -> [Int] {
        machines.shuffled(using: &cluster.chance.faults)
    }

    // MARK: Time

    /// Does something after a number of milliseconds in this range, unless the change is over.
    mutating func soon(_ range: ClosedRange<Int64>, _ task: @escaping Task) {
        agenda.plan(
            task,
            at: now + chance.number(in: range.lowerBound * 1_000...range.upperBound * 1_000))
    }

    mutating func dropAgenda() { agenda = EventQueue() }

    /// Runs for a number of milliseconds in this range.
    mutating func pass(_ range: ClosedRange<Int64>) {
        let end = now + chance.number(in: range) * 1_000
        while isSound, now < end { step(until: end) }
    }

    /// Runs until a condition holds; false if it does not within this many milliseconds.
    @discardableResult
    mutating func pass(upTo limit: Int64, until isDone: (MembersOperator) -> Bool) -> Bool {
        let end = now + limit * 1_000
        while isSound, now < end {
            if isDone(self) { return true }
            pass(40...40)
        }
        return false
    }

    /// Runs event by event until a condition holds; false if it does not within this many milliseconds.
    @discardableResult
    mutating func step(upTo limit: Int64, until isDone: (MembersOperator) -> Bool) -> Bool {
        let end = now + limit * 1_000
        while isSound, now < end {
            if isDone(self) { return true }
            step(until: end)
        }
        return false
    }

    /// Runs one event; the datagrams of the last one leave after the faults that it has provoked.
    mutating func step(until end: TrueTime) {
        while let moment = cluster.openings.popLast() { if isRough { aim(at: moment) } }
        for flight in cluster.departures { cluster.dispatch(flight) }
        cluster.departures.removeAll(keepingCapacity: true)
        if let (_, task) = agenda.next(by: now) { return task(&self) }
        cluster.advance(orReach: min(end, agenda.nextTime ?? end))
    }

    // MARK: Changes

    /// Waits for the first record; then some operators forbid any further bootstrap.
    mutating func found() {
        involved = members
        settle()
        guard chance.oneIn(3) else { return }
        cluster.file.mayBootstrap = false
        settle()
    }

    mutating func makeRandomChange() {
        let kinds = ChangeKind.allCases.filter { $0.demands.members <= wanted.hosts.count }
        let kind = pick(kinds.flatMap { repeatElement($0, count: $0.demands.weight) })
        make(kind, isRough: !chance.oneIn(4)) { $0.carryOut(kind) }
    }

    /// Makes one change, and counts it when the cluster has settled again.
    mutating func make(_ kind: ChangeKind, isRough: Bool, _ change: (inout MembersOperator) -> Void)
    {
        let words = "sees a change: \(kind.rawValue)" + (isRough ? ", among faults" : "")
        cluster.record(.told(.members, words))
        involved = members
        self.isRough = isRough
        ambushes = 1 + chance.below(3)
        // While clients write, a machine that was cut off has an old log and wins no election.
        cluster.areClientsIdle = chance.oneIn(3)
        change(&self)
        cluster.areClientsIdle = false
        settle()
        rest()
        if isSound { cluster.statistics.changes[kind] += 1 }
    }

    /// Makes a file the wanted one, and brings it to the machines of both files, each in its time.
    ///
    /// A machine whose id the file gives to another one keeps its own file.
    mutating func roll(_ file: SimulatedFile) {
        let leavers = involved.filter { !file.lists(cluster.peers[$0].id) }
        want(file)
        let spread = pick([0, 100, 1_000] as [Int64])
        for index in members + leavers { soon(0...spread) { $0.bring(file, to: index) } }
    }

    /// Makes a file the wanted one, and sets up the machines that it lacks.
    mutating func want(_ file: SimulatedFile) {
        for (id, host) in wanted.hosts where file.hosts[id] == nil { formerHosts[id] = host }
        cluster.file = file
        for id in file.ids {
            let index = cluster.machine(id, in: file)
            if !involved.contains(index) { involved.append(index) }
        }
    }

    private mutating func bring(_ file: SimulatedFile, to index: Int) {
        let needsRestart = file.needsRestart(after: cluster.peers[index].firstFile)
        if isRough && chance.oneIn(6) || needsRestart && chance.oneIn(3) {
            cluster.crash(index, .process)
        }
        cluster.install(file, at: index)
        cluster.start(index)
    }

    /// Expects that nothing changes by itself, while machines that are no members stop or start.
    private mutating func rest() {
        let members = members
        retired = (retired + involved.filter { !retired.contains($0) }).filter {
            !members.contains($0)
        }
        while retired.count > 3 { cluster.powerOff(retired.removeFirst()) }
        for index in retired {
            if chance.oneIn(8), cluster.peers[index].disk.record != nil {
                cluster.start(index)
            } else if !chance.oneIn(4) {
                cluster.powerOff(index)
            }
        }
        let before = cluster.peers[members[0]].disk.record?.members.map(\.disk)
        let node = cluster.peers[leader].node
        let now = cluster.clock(leader)
        let hearsAll = node.vacancies.isEmpty && node.others.allSatisfy { node.hears($0, at: now) }
        pass(0...400)
        guard isSound, cluster.peers[members[0]].disk.record?.members.map(\.disk) != before else {
            return
        }
        // A change that was taken back may still replace a member that the leader does not hear yet.
        if hearsAll { cluster.report("the members change by themselves") } else { settle() }
    }
}
