import Raft
import RaftServer
import RaftWire

/// Changes the members at random, as carelessly as the manual allows, and among faults.
///
/// Files arrive late, by reload or restart, and go back. Machines that are gone return with their old
/// files and disks. Crashes and partitions strike when a peer saves a record.
final class Operator {
    let world: World
    private(set) var wanted: File
    private(set) var diary: [String] = []
    private var lastHost = 9
    private let hasKeys: Bool

    /// Counts the phases, so that an event of an earlier one does nothing.
    private var phase = 0

    init(seed: UInt64) {
        hasKeys = seed % 4 == 3
        world = World(seed: seed, hasKeys: hasKeys)
        wanted = file(1...world.number(1...5))
        world.start(wanted.keys.sorted(), with: wanted)
    }

    deinit { world.end() }

    /// Makes this many changes; returns the first failure, if any.
    func run(changes: Int) -> String? {
        guard world.settles(on: wanted) else { return failure("there is no first record") }
        for _ in 0..<changes {
            world.isWriting = !world.oneIn(4)
            if let problem = change() ?? world.checker.violations.first { return failure(problem) }
        }
        return nil
    }

    private func failure(_ problem: String) -> String {
        "\(problem)\n\(diary.suffix(6).joined(separator: "\n"))\n\(world.story)"
    }

    private func pick<Element>(_ elements: [Element]) -> Element {
        elements[world.number(0...elements.count - 1)]
    }

    private func machines(of file: File) -> [Machine] { file.values.sorted().map { world[$0] } }

    /// Does something in this phase, after up to this many milliseconds.
    private func soon(_ limit: Int, _ run: @escaping () -> Void) {
        let phase = phase
        world.after(.milliseconds(world.number(0...limit))) { if self.phase == phase { run() } }
    }

    private func change() -> String? {
        let old = wanted
        let kind = world.number(0...9)
        if kind == 0, old.count >= 3, !hasKeys { return recover() }
        if kind == 1, old.count >= 2 { world.wipe(pick(machines(of: old))) }
        if kind == 2, old.count >= 3 { replaceMachine() }
        if kind == 3 { move() }
        if kind > 3 { wanted = nextIDs() }
        // Newcomers that are a majority found a cluster if they cannot reach any member.
        let empty = wanted.keys.sorted().filter { id in
            world.install(old[id] == wanted[id] ? old : wanted, on: id).record == nil
        }
        let isFaulty = empty.count <= wanted.count / 2 && !world.oneIn(4)
        diary.append("at \(world.now): kind \(kind), \(old) to \(wanted), faults \(isFaulty)")
        // A fault of the last change may still cost a leader its lease, unless that was just renewed.
        let renewed = world.now + .milliseconds(150)
        let leader = world.leader.flatMap { $0.work?.until ?? .zero > renewed ? $0 : nil }
        let starts = world.checker.starts
        let involved = machines(of: wanted) + machines(of: old.filter { wanted[$0.key] == nil })
        roll(wanted, to: involved, mayRestart: isFaulty)
        if isFaulty { strike(involved) } else { world.run(for: .milliseconds(1_500)) }
        if kind > 3, isFaulty, world.oneIn(4), goBack(to: old, on: involved) { wanted = old }
        phase += 1
        (world.island, world.loss, world.onRecord) = ([], 0, { _ in })
        for machine in involved {
            world.reload(machine, with: wanted)
            world.start(machine)
        }
        guard world.settles(on: wanted, upTo: .seconds(20)) else { return "it does not settle" }
        if kind > 3, !isFaulty, let leader, wanted[leader.id] != nil, world.checker.starts != starts
        {
            return "the work was restarted without a fault"
        }
        return rest()
    }

    /// Expects that nothing changes by itself, and stops or starts some machines that are no members.
    private func rest() -> String? {
        for machine in world.machines
        where wanted[machine.id] != machine.host && machine.record != nil {
            if world.oneIn(6) {
                world.start(machine)
            } else if !world.oneIn(3) {
                world.crash(machine)
            }
        }
        let member = machines(of: wanted)[0]
        let before = member.record
        world.run(for: .milliseconds(world.number(0...800)))
        return member.record?.members == before?.members ? nil : "the members change by themselves"
    }

    private func nextIDs() -> File {
        var next = wanted
        while next == wanted {
            let kept = pick(wanted.keys.sorted())
            next = wanted.filter { $0.key == kept }
            for id in 1...7 where id != kept && world.number(1...10) <= (wanted[id] == nil ? 3 : 7)
            {
                next[id] = wanted[id] ?? world.machines.last { $0.id == id }?.host ?? id
            }
        }
        return next
    }

    /// Puts a new machine under a member's id; the old one may return.
    private func replaceMachine() {
        let old = pick(machines(of: wanted))
        world.crash(old)
        wanted[old.id] = newHost()
    }

    /// Moves a member's disk to another address.
    private func move() {
        let machine = pick(machines(of: wanted))
        world.crash(machine)
        machine.host = newHost()
        wanted[machine.id] = machine.host
    }

    private func newHost() -> Int {
        lastHost += 1
        return lastHost
    }

    private func roll(_ file: File, to machines: [Machine], mayRestart: Bool) {
        for machine in machines {
            soon(1_500) { [world] in
                if mayRestart, world.oneIn(4) { world.crash(machine) }
                world.reload(machine, with: file)
                world.start(machine)
            }
        }
    }

    /// Returns to the old file, unless the two files have no member in common by then.
    private func goBack(to old: File, on machines: [Machine]) -> Bool {
        // A half of an even cluster may go on by itself, so two files must not name different halves.
        guard Set(old.keys).isSubset(of: wanted.keys) else { return false }
        diary.append("at \(world.now): back")
        phase += 1
        roll(old, to: machines, mayRestart: true)
        strike(machines)
        return true
    }

    private func strike(_ machines: [Machine]) {
        world.loss = pick([0, 0, 2, 15])
        let odds = pick([2, 5, 20])
        world.onRecord = { [unowned self] machine in
            guard world.oneIn(odds) else { return }
            soon(pick([0, 3, 120])) { [unowned self] in
                hit(world.oneIn(2) ? machine : world.leader ?? machine, among: machines)
            }
        }
        for _ in 0..<world.number(0...3) {
            soon(4_000) { [unowned self] in hit(pick(machines), among: machines) }
        }
        world.run(for: .milliseconds(world.number(1_000...5_500)))
    }

    private func hit(_ victim: Machine, among machines: [Machine]) {
        if world.oneIn(2) {
            world.crash(victim)
            soon(pick([10, 1_500])) { [world] in world.start(victim) }
        } else {
            world.island = Set([victim.host] + machines.filter { _ in world.oneIn(3) }.map(\.host))
            soon(2_000) { [world] in world.island = [] }
        }
    }

    /// Loses a majority, recovers, perhaps after an interruption, and lets the lost peers return.
    private func recover() -> String? {
        let all = machines(of: wanted).shuffled(using: &world.random)
        let lost = Array(all.prefix(world.number((all.count + 1) / 2...all.count - 1)))
        let isIsolated = world.oneIn(2)
        wanted = wanted.filter { id, _ in !lost.contains { $0.id == id } }
        diary.append("at \(world.now): recovers as \(wanted), lost peers isolated \(isIsolated)")
        if isIsolated { world.island = Set(lost.map(\.host)) } else { lost.forEach(world.crash) }
        world.run(for: .milliseconds(1_000))
        world.checker.apart = Set(lost.map(\.host))
        world.checker.allowLoss()
        let rest = machines(of: wanted)
        for machine in rest { world.reload(machine, with: wanted) }
        var interruptions = world.number(0...2)
        world.onRecord = { [unowned self] _ in
            guard interruptions > 0, world.oneIn(2) else { return }
            interruptions -= 1
            let victim = pick(rest)
            soon(400) { [world] in
                world.crash(victim)
                world.start(victim)
            }
        }
        for _ in 0..<10 where !world.settles(on: wanted, upTo: .seconds(1)) {
            world.ask(pick(rest), .recover(gone: lost.map { NodeID($0.id) }))
        }
        phase += 1
        (world.island, world.onRecord) = ([], { _ in })
        guard world.settles(on: wanted) else { return "it does not recover" }
        for machine in lost { world.start(machine) }
        let history = rest[0].record?.history
        func hasYielded(_ machine: Machine) -> Bool {
            machine.record?.history == history && machine.work?.until ?? .zero < world.now
        }
        guard world.run(until: { lost.allSatisfy(hasYielded) }) else {
            return "a lost peer goes on apart"
        }
        world.checker.apart = []
        return nil
    }
}
