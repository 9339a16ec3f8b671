import Raft
import RaftAuthentication
import RaftServer
import RaftWire

/// Machines that run the real server and its event loop, on a simulated network, disk and clock.
///
/// Unlike the peers of `raftsim`, they come and go, and each has a file of its own.
final class World {
    var random: SplitMix64
    var checker = Checker()
    private(set) var now = Instant(microseconds: 1_000_000)
    private(set) var machines: [Machine] = []

    /// The hosts that reach only each other.
    var island: Set<Int> = []

    /// How many of a hundred datagrams are lost, and how many are late or doubled.
    var loss = 0

    /// Whether a client proposes commands.
    var isWriting = false

    /// Called when a machine begins to save a record.
    var onRecord: (Machine) -> Void = { _ in }

    /// Drops the datagrams from one host to another for which it is true.
    var drops: (_ from: Int, _ to: Int, [UInt8]) -> Bool = { _, _, _ in false }

    private let keys: KeyRing?
    private var events: [(at: Instant, run: () -> Void)] = []
    private var ticket: UInt64 = 0

    init(seed: UInt64, hasKeys: Bool = false) {
        random = SplitMix64(seed: seed)
        keys = hasKeys ? KeyRing([Key(bytes: [UInt8](repeating: 7, count: Key.byteCount))]) : nil
        keepProposing()
    }

    /// Frees the events, which refer to this world.
    func end() { (events, onRecord, drops) = ([], { _ in }, { _, _, _ in false }) }

    // MARK: Time

    func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    func oneIn(_ count: Int) -> Bool { number(1...count) == 1 }

    func after(_ span: Duration, _ run: @escaping () -> Void) {
        let at = now + span
        // The latest event comes first, so that the next one is removed quickly.
        events.insert((at, run), at: events.lastIndex { $0.at > at }.map { $0 + 1 } ?? 0)
    }

    func run(for span: Duration) {
        let end = now + span
        while let next = events.last, next.at <= end { step() }
        now = end
    }

    /// Runs the next event.
    func step() {
        let next = events.removeLast()
        now = next.at
        next.run()
    }

    /// Runs until a condition holds; false if it does not in time.
    func run(upTo limit: Duration = .seconds(10), until isDone: () -> Bool) -> Bool {
        let end = now + limit
        while !isDone(), now < end { run(for: .milliseconds(10)) }
        return isDone()
    }

    // MARK: Machines

    /// The machine at a host.
    subscript(host: Int) -> Machine {
        guard let machine = machines.first(where: { $0.host == host }) else {
            preconditionFailure("there is no machine at host \(host)")
        }
        return machine
    }

    var running: [Machine] { machines.filter { $0.loop != nil } }

    /// The leader of the latest term.
    var leader: Machine? {
        machines.filter(\.isLeader).max { $0.directory.state.term < $1.directory.state.term }
    }

    /// Gives the machine of an id in a file that file, and makes the machine if there is none.
    @discardableResult
    func install(_ file: File, on id: Int) -> Machine {
        let host = file[id] ?? id
        if !machines.contains(where: { $0.host == host }) {
            machines.append(Machine(id, at: host, file))
        }
        reload(self[host], with: file)
        return self[host]
    }

    func reload(_ machine: Machine, with file: File) {
        machine.file = file
        let file = ClusterFile(peers: machine.peers, isProbing: true, isPreempting: false)
        give(machine, .peer(.configurationRead(ConfigurationChange(file: file))))
    }

    func start(_ ids: some Sequence<Int>, with file: File) {
        for id in ids { start(install(file, on: id)) }
    }

    func start(_ machine: Machine, logDamage: String? = nil) {
        guard machine.loop == nil, machine.file[machine.id] != nil || machine.record != nil else {
            return
        }
        let id = machine.directory.id ?? UInt64.random(in: Standing.numbers, using: &random)
        machine.directory.id = machine.isEarlierVersion ? nil : id
        if logDamage != nil { (machine.directory.log, machine.directory.snapshot) = (Log(), nil) }
        let saved = machine.directory
        var settings = ServerSettings(
            cluster: "test", id: NodeID(machine.id),
            peers: [machine.peer(machine.id, at: machine.host)],
            keys: keys.map { KeySettings($0) })
        (settings.peers, settings.disk, settings.record) = (machine.peers, saved.id, machine.record)
        (settings.memory, settings.promiseSpan) = (saved.memory, saved.promiseSpan)
        (settings.leastLogBytes, settings.appliedBytesPerTurn) = (2_000, 1_000)
        settings.logDamage = logDamage
        settings.timing.leaseNotice = LeaseOrder.notice
        let server = RaftServer(
            settings, restoring: saved.state, log: saved.log, snapshot: saved.snapshot,
            machine: Journal(), at: now, using: &random)
        machine.loop = EventLoop(EmbeddedServer(server))
        machine.loop?.add(.started(Startup(at: endpoint(machine.host))))
        give(machine, .workWaits)
    }

    /// Cuts the power; the work counts as running until its lease ends.
    func crash(_ machine: Machine) {
        crash(machine, keepsWrite: machine.writing != nil && oneIn(2))
    }

    func crash(_ machine: Machine, keepsWrite: Bool) {
        if let change = machine.writing, keepsWrite { machine.directory.save(change) }
        (machine.loop, machine.writing, machine.wakeAt) = (nil, nil, nil)
        machine.life += 1
    }

    func wipe(_ machine: Machine) {
        crash(machine)
        machine.directory = Machine.Directory()
    }

    /// Asks a peer as a client on its machine would; keys are not supported.
    func ask(_ machine: Machine, _ query: Query) {
        ticket += 1
        let bytes =
            (try? DatagramCodec(cluster: "test").encode(.query(query, sequence: ticket))) ?? []
        give(machine, .peer(.datagram(ArrivedDatagram(bytes, from: .loopback(.ipv4, port: 9)))))
    }

    func deliver(_ bytes: [UInt8], from host: Int, to machine: Machine) {
        give(machine, .peer(.datagram(ArrivedDatagram(bytes, from: endpoint(host)))))
    }

    private func keepProposing() {
        if isWriting { propose() }
        after(.milliseconds(number(1...200))) { self.keepProposing() }
    }

    /// Proposes a command to every leader.
    func propose() {
        for machine in machines where machine.isLeader {
            ticket += 1
            let command =
                Array("\(ticket)".utf8) + (oneIn(20) ? [UInt8](repeating: 1, count: 900) : [])
            checker.noteProposal(ticket)
            give(machine, .command(command, ticket: ticket))
        }
    }

    // MARK: The shell of a peer

    /// Runs something later, unless the process has ended by then.
    private func later(_ machine: Machine, _ span: Duration, _ run: @escaping () -> Void) {
        let life = machine.life
        after(span) { if machine.life == life { run() } }
    }

    private func give(_ machine: Machine, _ input: Machine.Peer.Input) {
        machine.loop?.add([input])
        turn(machine)
    }

    private func turn(_ machine: Machine) {
        while let effect = machine.loop?.next(at: now, using: &random) {
            switch effect {
            case .step(_, let output):
                machine.lines += output.log.filter { $0.level <= .info }
                for datagram in output.requests { send(datagram, from: machine) }
                checker.note(output.log, of: machine, at: now)
            case .perform(let actions): perform(actions, of: machine)
            case .save(let change):
                machine.writing = change
                later(machine, flushTime(of: machine)) {
                    machine.directory.save(change)
                    machine.writing = nil
                    machine.loop?.endWrite(.saved(.zero), at: self.now)
                    self.turn(machine)
                }
            }
        }
        guard let deadline = machine.loop?.deadline,
            deadline < machine.wakeAt ?? deadline + .seconds(1)
        else { return }
        machine.wakeAt = deadline
        later(machine, max(.microseconds(10), deadline - now)) {
            guard machine.wakeAt == deadline else { return }
            machine.wakeAt = nil
            self.turn(machine)
        }
    }

    private func flushTime(of machine: Machine) -> Duration {
        .microseconds(number(200...(loss > 0 && oneIn(20) ? 150_000 : 3_000)))
            + max(.zero, machine.stalledUntil - now)
    }

    private func perform(_ actions: Machine.Peer.Actions, of machine: Machine) {
        for datagram in actions.peer.datagrams { send(datagram, from: machine) }
        if let memory = actions.peer.memory { machine.directory.memory = memory }
        for job in actions.peer.snapshotJobs {
            later(machine, flushTime(of: machine)) { self.give(machine, .peer(job.run())) }
        }
        for id in actions.peer.lookups {
            let host = actions.peer.names[id]?.split { $0 == "." || $0 == ":" }.dropLast().last
            machine.loop?.add(.resolved(id, [endpoint(host.flatMap { Int($0) } ?? 0)]))
        }
        if let record = actions.peer.record {
            later(machine, .zero) { self.onRecord(machine) }
            later(machine, flushTime(of: machine)) {
                if !machine.isFull { machine.directory.record = record }
                self.give(machine, .peer(.recordSaved(failure: machine.isFull ? "full" : nil)))
            }
        }
        checker.note(actions, of: machine, among: machines, at: now)
        for case .cancel(let instant) in actions.orders where instant <= now {
            later(machine, .milliseconds(1)) {
                machine.work = nil
                machine.loop?.add([.workEnded])
                self.give(machine, .workWaits)
            }
        }
    }

    private func send(_ datagram: OutgoingDatagram, from sender: Machine) {
        guard case .ipv4(let bits) = datagram.destination.host else { return }
        let (source, host) = (sender.host, Int(bits & 0xFF))
        guard !datagram.destination.isLoopback, island.contains(source) == island.contains(host),
            number(1...100) > loss, !drops(source, host, datagram.bytes)
        else { return }
        let isLate = number(1...100) <= loss
        for delay in [number(100...1_000)] + (isLate ? [number(1_000...400_000)] : []) {
            after(.microseconds(delay) + max(.zero, sender.lateUntil - now)) {
                guard let receiver = self.machines.first(where: { $0.host == host }),
                    self.now >= receiver.deafUntil
                else { return }
                self.deliver(datagram.bytes, from: source, to: receiver)
            }
        }
    }
}

extension World {
    /// Whether the peers of a file have saved the same settled record of exactly themselves, may vote,
    /// and have a leader that works.
    func hasSettled(on file: File) -> Bool {
        let members = file.values.map { self[$0] }
        guard let bytes = members[0].directory.record,
            members.allSatisfy({ $0.directory.record == bytes }),
            let record = members[0].record, record.phase == .settled,
            record.ids == file.keys.sorted().map(NodeID.init)
        else { return false }
        return members.contains { $0.isLeader && $0.work?.term == $0.directory.state.term }
            && members.allSatisfy { machine in
                machine.server?.state(at: now).mayVote == true
                    && record[NodeID(machine.id)]?.address == "\(endpoint(machine.host))"
            }
    }

    func settles(on file: File, upTo limit: Duration = .seconds(10)) -> Bool {
        run(upTo: limit) { hasSettled(on: file) }
    }

    /// The state and the last lines of each machine, for a failure.
    var story: String {
        machines.map { machine in
            let record = machine.directory.record.map { String(decoding: $0, as: UTF8.self) }
            return
                "peer \(machine.id) at \(machine.host), \(machine.loop == nil ? "down" : "up"), disk "
                + "\(machine.directory.id ?? 0), file \(machine.file.sorted { $0 < $1 }.map { "\($0)@\($1)" }), "
                + "term \(machine.directory.state.term), \(machine.directory.log.last)\n  \(record ?? "fixed")\n"
                + machine.lines.suffix(8).map { "    \($0.message)\n" }.joined()
        }.joined()
    }
}
