internal import Raft
internal import RaftAuthentication
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftGuard
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

extension Flag {
    static let port = Flag("--port", .required("N"), "the UDP port of all peers (default 7001)")
    static let witness = Flag(
        "--witness", .required("MACHINE"), "a machine that votes, and never runs the service")
    static let prefer = Flag(
        "--prefer", .required("MACHINE"), "the machine that runs the service whenever it can")
    static let electionTimeout = Flag(
        "--election-timeout", .required("TIME"),
        "how long a leader can be silent before it is replaced, from 200ms to 3333ms (default 3s)")
    fileprivate static let force = Flag("--force", "go on although other machines are silent")

    /// The flags of `raftctl` that name a cluster in another way than NAME, or choose a format.
    static let foreignToSetup = foreignToChange + [.json]
    static let foreignToChange: [Flag] = [.configuration, .cluster, .keyFile]
}

extension Command {
    static let initialize = Command(
        syntax: CommandSyntax(
            "init", "found a cluster on this machine, and start its service",
            explanation: """
                Type this once, as root, on one of the machines. A MACHINE is a name or an address; their
                ids are 1, 2, 3 in this order. The other flags are those of raftd about the service, but
                --on-exit is resign unless you give it. For an address alone with a health check,
                --check-on is all, unless the check names that address.

                With the default --election-timeout, the service survives a pause of 2 s, of a machine
                or of the network, and moves 3 s after a power cut. With 300ms it moves sooner, but even
                a short pause restarts it.

                It writes /etc/raft/NAME.json, a new key and the drop-ins for systemd, and enables and
                starts raftd@NAME. A unit is disabled, and restarted if it runs. init returns when the
                service runs and has passed its check, and prints the next commands. The default
                --timeout is 60s, plus the times of the check and of the unit's stop and start.

                If it fails or is interrupted, it leaves the machine as it was. After a power cut, type
                it again. raftctl leave NAME --undo is the way back from an init that has succeeded.

                It changes nothing and exits with 1 if this machine has the cluster already, or if
                another machine has the floating address or does not refuse the port.
                """,
            flags: Layout.flags + [.force] + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isRepeated: true)],
            rest: .init("COMMAND ARG...", "run on the leader, as the user raft"),
            excluding: Flag.foreignToSetup,
            examples: [
                "raftctl init web db1 db2 db3 --unit nginx --floating-ip 10.0.1.99/24",
                "raftctl init jobs db1 db2 --witness db3 --port 7002 -- /usr/bin/scheduler",
            ])
    ) { context in
        let founding = try Founding(context.arguments)
        let machine = try Installation(founding.name, for: "init")
        let signals = try SignalPipe([.interrupt, .terminate, .hangUp])
        if machine.traces.isFounding { context.console.note("undoing an unfinished init") }
        try machine.undoInit { try machine.setDataAside(context.console) }
        if let objection = machine.traces.objectionToInit { throw CommandError(objection) }
        let (plan, id) = try founding.plan(on: machine)
        try plan.expectSuitableUnits()
        if let taken = plan.service.options.addresses.first(where: \.isLeasedHere) {
            throw CommandError(
                "this machine has \(taken.host) already, from another cluster or DHCP")
        }
        let reservation = try plan.askOthers(besides: id, isForced: context.arguments.has(.force))
        for warning in plan.doubts { context.console.note("warning: \(warning)") }
        try machine.attempt(plan, context.console) {
            try machine.write(
                keys: plan.files.keys ?? "", to: machine.paths.newKey,
                isForRoot: plan.service.needsRoot)
            try machine.found(
                with: founding.configuration(ofFounder: id), as: id, by: plan.line.program)
            try machine.install(plan)
            reservation.release()
            try signals.expectNone()
            try machine.restart(plan, context.console)
            try context.awaitService(plan, of: id, machine, signals)
        }
        for gate in machine.formerGates(after: plan) {
            context.console.note(
                "\(gate) blocks a unit that is not part of the service; remove the file")
        }
        try context.console.write(
            lines: [founding.timingInWords, founding.service.checkInWords, founding.move(from: id)]
                .compactMap(\.self))
        let subject = founding.service.words.isEmpty ? "leads" : "runs the service of"
        try context.console.write(
            lines: ["This machine \(subject) \(founding.name), as peer \(id). Next, type:", ""]
                + founding.nextSteps(after: id).map { "  \($0)" })
        return .done
    }
}

extension Founding {
    /// Checks this machine, and draws a key.
    fileprivate func plan(on machine: Installation) throws -> (Installation.Plan, NodeID) {
        let id = try machine.ownID(in: file, owner: nil)
        guard file.peer(id)?.priority != 0 else {
            throw CommandError("this machine is a witness; type init on one that runs the service")
        }
        let files = SharedFiles(
            configuration: configuration, keys: KeyFile.randomLine(), service: service)
        return (try machine.plan(files, file, running: service), id)
    }
}

/// Keeps the port silent until the peer starts, so that an `init` on another machine gets no refusal.
private final class PortReservation {
    private var socket: UDPSocket?

    init(_ port: UInt16) {
        socket = try? UDPSocket(boundTo: .wildcard(.ipv6, port: port))
        if socket == nil { socket = try? UDPSocket(boundTo: .wildcard(.ipv4, port: port)) }
    }

    func release() { socket = nil }
}

extension Installation.Plan {
    /// Makes sure that no other machine has this cluster or its addresses.
    ///
    /// It asks twice, because another `init` leaves its port for a moment before its peer takes it.
    fileprivate func askOthers(besides id: NodeID, isForced: Bool) throws -> PortReservation {
        let reservation = PortReservation(configuration.peers[0].address.port)
        let second = Instant.now + .milliseconds(600)
        try expectRefusals(besides: id, isForced: isForced)
        for address in service.options.addresses {
            guard let holder = try address.otherHolder() else { continue }
            throw CommandError("another machine has \(address.address.hostText) already: \(holder)")
        }
        _ = try Poll.wait(for: [], until: second)
        if !isForced { try expectRefusals(besides: id, isForced: false) }
        return reservation
    }

    private func expectRefusals(besides id: NodeID, isForced: Bool) throws {
        guard configuration.peers.count > 1 else { return }
        let client = try ClusterClient(configuration)
        // Linux sends this machine one refusal a second, and a peer here that misses a member would get
        // them all. So ask much more often than a peer does.
        var query = client.query(.state, RetryPolicy(retries: [.milliseconds(3)], repetition: nil))
        query.limit(to: configuration.peers.indices.filter { configuration.peers[$0].id != id })
        try client.run(&query, until: .now + .milliseconds(3_500))
        let others = query.view(of: configuration, at: .now).peers.filter { $0.id != id }
        if let objection = Founding.objection(after: others, isForced: isForced) {
            throw CommandError(objection)
        }
    }
}

extension Installation {
    /// Runs the steps that change this machine, and undoes them if one fails.
    fileprivate func attempt(_ plan: Plan, _ console: Console, _ steps: () throws -> Void) throws {
        let (data, words) = ([paths.data, "\(paths.data)/*"], plan.service.words)
        let found = data.flatMap(WholeFile.paths)
        try write(SetupNote(unfinished: .founding, service: words, undo: restoration(before: plan)))
        do {
            try steps()
            try write(SetupNote(histories: traces.histories, service: words))
        } catch {
            console.note("\(error)")
            console.note("undoing init, which waits for the service")
            try undoInit {
                for path in data.flatMap(WholeFile.paths) where !found.contains(path) {
                    try shell("rm -rf \(path.inShell)")
                }
            }
            throw CommandError(
                "this machine is as it was; you can type init again", status: ExitStatus(error))
        }
    }
}

extension SignalPipe {
    fileprivate borrowing func expectNone() throws {
        if next() != nil { throw CommandError("init was interrupted") }
    }
}

extension CommandContext {
    /// Waits until the service runs on this machine, and has passed its check.
    fileprivate func awaitService(
        _ plan: Installation.Plan, of id: NodeID, _ machine: Installation,
        _ signals: borrowing SignalPipe
    ) throws {
        let (options, began) = (plan.service.options, WallClock.millisecondsSince1970 / 1_000)
        let check = options.checkPlan
        var context = waitingByDefault(
            .seconds(60) + check.grace + (check.interval + check.timeout) * check.failures
        ).restarted
        context.configurationPath = machine.paths.configuration
        let client = try context.connect()
        let goal = options.check == nil ? "start" : "start and pass its health check"
        if !plan.service.words.isEmpty { console.note("waiting for the service to \(goal)") }
        var (start, report) = (FirstStart.pending, StateReport?.none)
        while start == .pending, .now < context.deadline {
            Poll.pause(for: .milliseconds(100))
            let view = try client.view(until: .now + .seconds(1)) { $0.report(of: id) != nil }
            report = view.report(of: id)
            start = report.map(FirstStart.init) ?? .pending
            try signals.expectNone()
            // systemd limits a stop and a start by the unit's own times.
            for unit in plan.units where !arguments.has(.timeout) && context.elapsed > .seconds(10)
            {
                if try systemctl("show", "--value", "--property=Job", "\(unit)") != "\n" {
                    context = context.restarted
                }
            }
        }
        if case .failed(let reason) = start {
            // Once the service has ended, only the log has the check's output.
            let log = "journalctl --sync; journalctl -o cat -u \(machine.paths.unit) -S @\(began)"
            let line = try? shell("\(log) | tac | grep -om 1 'the check of .* in a row.*'")
            throw CommandError(line ?? "the service \(reason); see journalctl -e")
        }
        guard start == .pending else { return }
        console.note("the time is up after \(context.timeout.inWords)")
        // During the grace, the peer logs no failure.
        _ = try machine.tryCheck(of: plan.service, after: Service([]), report)
        throw CommandError("the service did not \(goal); see journalctl -e")
    }
}
