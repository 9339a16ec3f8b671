import Raft
import RaftServer
import RaftWire

@testable import RaftSimulation

/// Strikes a small change of the members with every fault in every state that it passes, and the
/// states that follow with every fault again.
///
/// The peers are real servers, with leases and file votes. A state leaves out the clocks and the
/// datagrams in flight, and only the first run that reaches it goes on from there.
struct Explorer {
    enum Change: CaseIterable {
        case oneToTwo, followerLeavesTwo, leaderLeavesTwo, diskOfTwo, diskOfThree
    }

    enum Fault: Hashable {
        /// The machine loses power. It returns at once, or after every lease has ended.
        case crash(host: Int, keepsWrite: Bool, isLong: Bool)
        /// The machine hears nothing, its datagrams are late, or its disk stalls; each lasts 1 s.
        case deaf(host: Int), late(host: Int), stall(host: Int)
        /// All machines get their first file again.
        case goBack
        /// The power fails everywhere, and only these hosts return: a majority of their newest record.
        case majority([Int])
    }

    /// A fault after this many events.
    typealias Strike = (events: Int, fault: Fault)

    let change: Change
    private(set) var (runs, majorities) = (0, 0)
    private var seen: Set<Int> = []

    var states: Int { seen.count }

    init(_ change: Change) { self.change = change }

    /// Tries all histories with up to this many faults; returns the first failure, if any.
    mutating func explore(faults: Int) -> String? {
        var paths: [[Strike]] = [[]]
        for count in 0...faults {
            var next: [[Strike]] = []
            for path in paths {
                let run = Run(change)
                let failure = run.follow(path) { state in
                    guard count < faults, seen.insert(state()).inserted else { return }
                    next += run.faults.map { path + [(run.events, $0)] }
                }
                runs += 1
                if case .majority = path.last?.fault { majorities += 1 }
                if let failure { return "\(failure), after \(path)\n\(run.world.story)" }
            }
            paths = next
        }
        return nil
    }
}

/// One history: a settled cluster, a change, and some faults.
private final class Run {
    let world = Stage(seed: 1)
    private(set) var events = 0
    private let first: File
    private var wanted: File

    /// When the last fault is over.
    private var calmFrom = Instant.zero

    private static let long = Duration.seconds(1)

    init(_ change: Explorer.Change) {
        first = file(change == .oneToTwo ? 1...1 : change == .diskOfThree ? 1...3 : 1...2)
        wanted = first
        world.start(first.keys.sorted(), with: first)
        _ = world.settles(on: first)
        world.propose()
        world.run(for: .milliseconds(20))
        // So an entry races with each record.
        world.onRecord = { [unowned world] in if $0.isLeader { world.propose() } }
        let leader = world.leader?.id ?? 1
        switch change {
        case .oneToTwo: roll(file(1...2))
        case .followerLeavesTwo: roll(file([leader]))
        case .leaderLeavesTwo: roll(file([3 - leader]))
        case .diskOfTwo, .diskOfThree:
            world.wipe(world[leader])
            world.start(world[leader])
        }
    }

    deinit { world.end() }

    private func roll(_ file: File) {
        wanted = file
        for machine in world.machines { world.reload(machine, with: file) }
        for id in file.keys.sorted() where id > world.machines.count {
            world.start([id], with: file)
        }
    }

    /// Runs with these faults until the change is done, and shows each state after the last fault.
    func follow(_ path: [Explorer.Strike], visit: (_ state: () -> Int) -> Void) -> String? {
        for strike in path {
            while events < strike.events { step() }
            inflict(strike.fault)
        }
        if case .majority = path.last?.fault {
            guard world.run(until: { world.leader != nil }) else {
                return "a majority has no leader"
            }
            return world.violations.first
        }
        let limit = world.now + .seconds(20)
        while world.now < calmFrom || !world.hasSettled(on: wanted) {
            guard world.now < limit else { return "it does not settle" }
            visit { state }
            step()
        }
        // The checker compares the journal of this command with all that were confirmed.
        let confirmed = world.confirmedCount
        world.isWriting = true
        guard world.run(until: { world.confirmedCount > confirmed }) else {
            return "it confirms no command"
        }
        return world.violations.first
    }

    private func step() {
        world.step()
        events += 1
    }

    // MARK: Faults

    /// The faults that can strike now.
    var faults: [Explorer.Fault] {
        var faults: [Explorer.Fault] = wanted == first ? [] : [.goBack]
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
        return newest?.membership().isQuorum { id in
            group.contains {
                NodeID($0.id) == id && newest?.hasVoter(id, disk: $0.directory.id) == true
            }
        } ?? false
    }

    private func inflict(_ fault: Explorer.Fault) {
        var duration = Self.long
        switch fault {
        case .crash(let host, let keepsWrite, let isLong):
            if !isLong { duration = .milliseconds(1) }
            world.crash(world[host], keepsWrite: keepsWrite)
            restart(world[host], after: duration)
        case .deaf(let host): world[host].deafUntil = world.now + duration
        case .late(let host): world[host].lateUntil = world.now + duration
        case .stall(let host): world[host].stalledUntil = world.now + duration
        case .goBack: roll(first)
        case .majority(let hosts):
            for machine in world.machines { world.crash(machine, keepsWrite: false) }
            for host in hosts { restart(world[host], after: .zero) }
        }
        calmFrom = max(calmFrom, world.now + duration)
        world.propose()
    }

    /// Starts a machine later, unless it has crashed again by then.
    private func restart(_ machine: Host, after duration: Duration) {
        let incarnation = machine.peer.incarnation
        world.after(duration) { [unowned world] in
            if machine.peer.incarnation == incarnation { world.start(machine) }
        }
    }

    // MARK: States

    /// A hash of everything that tells states apart; logs count only as whole or not.
    private var state: Int {
        var hasher = Hasher()
        let newest = world.machines.map { $0.node?.log.last ?? $0.directory.log.last }.max()
        hasher.combine(wanted == first)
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
