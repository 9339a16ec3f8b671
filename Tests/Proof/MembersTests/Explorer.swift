import Raft
import RaftServer
import RaftWire

@testable import RaftSimulation

/// Explores a small membership change by injecting every fault in every state that the change
/// passes through.
///
/// If a run may have several faults, the explorer does the same for the states that follow a fault.
/// It checks that no confirmed command is lost, that two services never run at once, that any
/// majority can elect a leader, and that the change finishes.
///
/// The peers are real servers, with leases, and they change the members only if their cluster files
/// agree. A state does not include the clocks or the datagrams in flight, and only the first run
/// that reaches a state explores further from there.
struct Explorer {
    /// The membership change to explore: adding a peer, removing a peer, or replacing the leader's
    /// disk.
    enum Change: CaseIterable {
        case oneToTwo, followerLeavesTwo, leaderLeavesTwo, diskOfTwo, diskOfThree
    }

    enum Fault: Hashable {
        /// The machine loses power, and restarts either at once or after every lease has ended.
        case crash(host: Int, keepsWrite: Bool, isLong: Bool)
        /// For one second, the machine receives nothing, its datagrams are delayed, or its disk
        /// stalls.
        case deaf(host: Int), late(host: Int), stall(host: Int)
        /// All machines get their original cluster file back.
        case revertClusterFile
        /// All machines lose power, and only the given hosts restart.
        ///
        /// These hosts are a majority according to the newest membership record among them.
        case majority([Int])
    }

    /// A fault, and the number of events after which it is injected.
    typealias ScheduledFault = (events: Int, fault: Fault)

    let change: Change
    private(set) var runs = 0
    /// The number of runs that ended with only a majority of the machines restarting.
    private(set) var majorities = 0
    private var seen: Set<Int> = []

    var states: Int { seen.count }

    init(_ change: Change) { self.change = change }

    /// Tries all runs with at most the given number of faults, and returns a description of the
    /// first failure.
    mutating func explore(faults: Int) -> String? {
        var paths: [[ScheduledFault]] = [[]]
        for count in 0...faults {
            var next: [[ScheduledFault]] = []
            for path in paths {
                let run = Run(change)
                let failure = run.follow(path) { state in
                    guard count < faults, seen.insert(state()).inserted else { return }
                    next += run.faults.map { path + [(run.events, $0)] }
                }
                runs += 1
                if case .majority = path.last?.fault { majorities += 1 }
                if let failure { return "\(failure), after \(path)\n\(run.world.recentTrace)" }
            }
            paths = next
        }
        return nil
    }
}

/// A single run, which starts a cluster, changes its members and injects some faults.
private final class Run {
    let world = ClusterFixture(seed: 1)
    private(set) var events = 0
    private let originalFile: File
    private var targetFile: File

    /// The time at which the last fault ends.
    private var faultsEndTime = Instant.zero

    private static let longFaultDuration = Duration.seconds(1)

    init(_ change: Explorer.Change) {
        originalFile = file(change == .oneToTwo ? 1...1 : change == .diskOfThree ? 1...3 : 1...2)
        targetFile = originalFile
        world.start(originalFile.keys.sorted(), with: originalFile)
        _ = world.settles(on: originalFile)
        world.propose()
        world.run(for: .milliseconds(20))
        // Propose a command whenever the leader writes a membership record, so that an entry races
        // with each record.
        world.onRecord = { [unowned world] in if $0.isLeader { world.propose() } }
        let leader = world.leader?.id ?? 1
        switch change {
        case .oneToTwo: rollOut(file(1...2))
        case .followerLeavesTwo: rollOut(file([leader]))
        case .leaderLeavesTwo: rollOut(file([3 - leader]))
        case .diskOfTwo, .diskOfThree:
            world.wipe(world[leader])
            world.start(world[leader])
        }
    }

    deinit { world.end() }

    /// Gives every machine a cluster file, and starts the peers that the file adds.
    private func rollOut(_ file: File) {
        targetFile = file
        for machine in world.machines { world.reload(machine, with: file) }
        for id in file.keys.sorted() where id > world.machines.count {
            world.start([id], with: file)
        }
    }

    /// Injects the given faults, runs until the change has finished, and returns a description of
    /// any failure.
    ///
    /// It calls `visit` for each state after the last fault.
    func follow(_ path: [Explorer.ScheduledFault], visit: (_ state: () -> Int) -> Void) -> String? {
        for scheduled in path {
            while events < scheduled.events { step() }
            inject(scheduled.fault)
        }
        if case .majority = path.last?.fault {
            guard world.run(until: { world.leader != nil }) else {
                return "a majority has no leader"
            }
            return world.violations.first
        }
        let limit = world.now + .seconds(20)
        while world.now < faultsEndTime || !world.hasSettled(on: targetFile) {
            guard world.now < limit else { return "the cluster does not settle" }
            visit { state }
            step()
        }
        // Write one more command, because the checker then compares its journal with all commands
        // that were confirmed before.
        let confirmed = world.confirmedCount
        world.isWriting = true
        guard world.run(until: { world.confirmedCount > confirmed }) else {
            return "the cluster confirms no command"
        }
        return world.violations.first
    }

    private func step() {
        world.step()
        events += 1
    }

    // MARK: Faults

    /// The faults that can be injected in the current state.
    var faults: [Explorer.Fault] {
        var faults: [Explorer.Fault] = targetFile == originalFile ? [] : [.revertClusterFile]
        for machine in world.running {
            let host = machine.host
            for keepsWrite in machine.peer.writeInProgress == nil ? [false] : [false, true] {
                faults += [false, true].map {
                    .crash(host: host, keepsWrite: keepsWrite, isLong: $0)
                }
            }
            faults += [.deaf(host: host), .late(host: host), .stall(host: host)]
        }
        let groups = world.machines.reduce([[Host]()]) { groups, machine in
            groups + groups.map { $0 + [machine] }
        }
        return faults + groups.filter(isMajority).map { .majority($0.map(\.host)) }
    }

    private func isMajority(_ group: [Host]) -> Bool {
        let newest = group.compactMap(\.record).max {
            ($0.ancestors.count, $0.version) < ($1.ancestors.count, $1.version)
        }
        return newest?.votingMembership().isQuorum { id in
            group.contains {
                NodeID($0.id) == id && newest?.hasVoter(id, disk: $0.directory.id) == true
            }
        } ?? false
    }

    private func inject(_ fault: Explorer.Fault) {
        var duration = Self.longFaultDuration
        switch fault {
        case .crash(let host, let keepsWrite, let isLong):
            if !isLong { duration = .milliseconds(1) }
            world.crash(world[host], keepsWrite: keepsWrite)
            restart(world[host], after: duration)
        case .deaf(let host): world[host].deafUntil = world.now + duration
        case .late(let host): world[host].lateUntil = world.now + duration
        case .stall(let host): world[host].stalledUntil = world.now + duration
        case .revertClusterFile: rollOut(originalFile)
        case .majority(let hosts):
            for machine in world.machines { world.crash(machine, keepsWrite: false) }
            for host in hosts { restart(world[host], after: .zero) }
        }
        faultsEndTime = max(faultsEndTime, world.now + duration)
        world.propose()
    }

    /// Starts a machine after a delay, unless the machine has crashed again by then.
    private func restart(_ machine: Host, after duration: Duration) {
        let incarnation = machine.peer.incarnation
        world.after(duration) { [unowned world] in
            if machine.peer.incarnation == incarnation { world.start(machine) }
        }
    }

    // MARK: States

    /// A hash of everything that distinguishes one state from another.
    ///
    /// Of a log, the hash includes only whether it is up to date.
    private var state: Int {
        var hasher = Hasher()
        let newest = world.machines.map { $0.node?.log.last ?? $0.directory.log.last }.max()
        hasher.combine(targetFile == originalFile)
        for machine in world.machines {
            let node = machine.node
            let disk = machine.directory
            let record = machine.record
            hasher.combine([node?.durable, disk.state])
            hasher.combine(node?.leader)
            hasher.combine(node?.membership)
            hasher.combine(record?.version)
            hasher.combine(record?.phase)
            hasher.combine([
                node?.log.last == newest, disk.log.last == newest, machine.isWorking,
                world.now < machine.deafUntil, world.now < machine.lateUntil,
                world.now < machine.stalledUntil,
            ])
        }
        return hasher.finalize()
    }
}
