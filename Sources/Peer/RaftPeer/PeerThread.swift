internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// The host of a peer in the user's process: the peer's doors, and the mailbox of its tasks.
struct PeerThread<Machine: StateMachine>: Host, ~Copyable {
    typealias Composition = EmbeddedServer<Machine>

    private var doors: PeerDoors
    private let mailbox: Mailbox<Machine>
    private let log: (LogRecord) -> Void
    private var callers = Callers<Machine>()

    /// Whether the state machine has refused the leader's snapshot.
    private var hasLostMachine = false

    /// Runs a peer until it is asked to stop, frees its port and directory, and closes the mailbox.
    static func run(_ mailbox: Mailbox<Machine>, log: (@Sendable (String) -> Void)?) throws {
        var (machine, callers) = (Machine?.none, Callers<Machine>())
        defer {
            mailbox.close(with: machine)
            callers.end()
        }
        guard let files = mailbox.takeFiles() else { return }
        do {
            try run(files, mailbox, log, leaving: &machine, &callers)
        } catch {
            throw error as? PeerError ?? .failed("\(error)")
        }
    }

    private static func run(
        _ files: consuming PeerFiles, _ mailbox: Mailbox<Machine>,
        _ log: (@Sendable (String) -> Void)?, leaving machine: inout Machine?,
        _ callers: inout Callers<Machine>
    ) throws {
        guard
            let binding = try Binding.bind(
                files, patience: .zero, unless: { mailbox.isAskedToStop })
        else { return }
        var (settings, generator) = (files.settings, SystemGenerator())
        settings.timing.leaseNotice = LeaseOrder.notice
        var loop = EventLoop(
            EmbeddedServer(
                RaftServer(
                    settings, restoring: files.storage.state, log: files.storage.log,
                    snapshot: files.storage.snapshot, machine: mailbox.machine,
                    reaching: binding.place.family, at: .now, using: &generator)))
        guard loop.server.peer.machine != nil else {
            throw refusedSnapshot("in the data directory")
        }
        loop.add(.started(files.startup(at: binding)))
        let (id, level) = (files.id, files.configuration.logLevel ?? .info)
        var thread = PeerThread(doors: try files.open(with: binding), mailbox: mailbox) { record in
            guard let log, record.level <= level else { return }
            log("\(record.level.rawValue) peer \(id): \(record.message)")
        }
        defer {
            thread.callers.cancelWork()
            (machine, callers) = (loop.server.peer.machine, thread.callers)
            thread.doors.closeDisk()
        }
        _ = try thread.turn(&loop, using: &generator)
        if thread.hasLostMachine { throw refusedSnapshot("of the leader") }
    }

    private static func refusedSnapshot(_ origin: String) -> PeerError {
        .failed(
            "\(Machine.self) refuses the snapshot \(origin); run the same state machine on all peers, "
                + "and let it read the snapshots of its earlier versions")
    }

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        try doors.wait(for: [mailbox.descriptor], until: deadline)
    }

    mutating func nextFromNetwork() throws(HostFailure) -> ServerInput? {
        try doors.nextFromNetwork()
    }

    mutating func takeFromElsewhere(for server: Composition) throws(HostFailure) -> [Composition
        .Input]
    {
        defer { write(doors.takeRecords()) }
        var inputs = try doors.takeResults().map(Composition.input)
        guard doors.isReady(mailbox.descriptor) else { return inputs }
        for request in mailbox.takeRequests() {
            inputs += callers.take(request, with: server.peer.machine ?? mailbox.machine)
        }
        return inputs
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] { doors.send(datagrams) }

    mutating func save(_ change: DurableChange) throws(HostFailure) { try doors.save(change) }

    mutating func takeSaved() throws(HostFailure) -> WriteOutcome? { try doors.takeSaved() }

    mutating func perform(
        _ actions: Composition.Actions, of server: Composition
    ) -> [Composition.Input] {
        let results = doors.perform(actions.peer).map(Composition.input)
        guard let machine = server.peer.machine else {
            hasLostMachine = true
            return []
        }
        let node = server.peer.node
        mailbox.publish(
            PeerStatus(
                term: node.durable.term, leader: node.leader, isLeader: node.isLeader,
                isSnapshotTooLarge: server.peer.isSnapshotTooLarge))
        return results + callers.serve(actions, from: machine)
    }

    mutating func write(_ records: [LogRecord]) { records.forEach(log) }

    func isLast(_ actions: Composition.Actions) -> Bool { actions.hasStopped || hasLostMachine }
}
