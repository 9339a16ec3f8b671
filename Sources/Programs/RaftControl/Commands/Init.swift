internal import Raft
internal import RaftAuthentication
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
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
                starts raftd@NAME. It returns when the service runs (default --timeout 60s), and prints
                the next commands. If it is interrupted or the service fails, type it again. A unit that
                runs already is stopped for some seconds, while the new peer listens for other members.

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
        let traces = machine.traces
        if let objection = traces.objectionToInit { throw CommandError(objection) }
        let (plan, id) = try founding.plan(on: machine, traces)
        if !traces.isFounding,
            let taken = plan.service.options.addresses.first(where: \.isLeasedHere)
        {
            throw CommandError(
                "this machine has \(taken.host) already, from another cluster or DHCP")
        }
        let reservation = try plan.askOthers(besides: id, isForced: context.arguments.has(.force))
        if !traces.isFounding { for doubt in plan.doubts { context.console.note(doubt) } }
        var note = SetupNote(unfinished: .founding, service: plan.service.words)
        try machine.write(note)
        try machine.write(
            keys: plan.files.keys ?? "", to: machine.paths.newKey, isForRoot: plan.service.needsRoot
        )
        if traces.record == nil {
            try machine.found(
                with: founding.configuration(ofFounder: id), as: id, by: plan.line.program)
        }
        try machine.install(plan)
        reservation.release()
        try machine.restart()
        try context.waitingByDefault(.seconds(60)).restarted.awaitService(of: id, machine.paths)
        (note.unfinished, note.histories) = (nil, machine.traces.histories)
        try machine.write(note)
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
    /// Checks this machine; an unfinished `init` keeps its key.
    fileprivate func plan(on machine: Installation, _ traces: Traces) throws
        -> (Installation.Plan, NodeID)
    {
        let id = try machine.ownID(in: file, owner: nil)
        guard file.peer(id)?.priority != 0 else {
            throw CommandError("this machine is a witness; type init on one that runs the service")
        }
        let keys =
            traces.hasNewKey ? try machine.text(of: machine.paths.newKey) : KeyFile.randomLine()
        let files = SharedFiles(configuration: configuration, keys: keys, service: service)
        return (try machine.plan(files, file, running: service), id)
    }
}

/// Keeps the port silent until the peer starts, so that an `init` on another machine gets no refusal.
private final class PortReservation {
    private var socket: UDPSocket?

    /// Takes the port, unless the peer of an unfinished `init` has it.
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

extension CommandContext {
    /// Waits until the service runs on this machine.
    fileprivate func awaitService(of id: NodeID, _ paths: SetupPaths) throws {
        var context = self
        context.configurationPath = paths.configuration
        let client = try context.connect()
        var start = FirstStart.pending
        while start == .pending, .now < deadline {
            Poll.pause(for: .milliseconds(50))
            let limit = min(deadline, .now + .seconds(1))
            let view = try client.view(until: limit) { $0.report(of: id) != nil }
            start = view.report(of: id).map(FirstStart.init) ?? .pending
        }
        let trouble: String
        switch start {
        case .done: return
        case .pending: trouble = "does not run after \(timeout.inWords)"
        case .failed(let reason): trouble = reason
        }
        throw CommandError(
            "the service \(trouble); see journalctl -e, and then type this again, or raftctl leave "
                + paths.name)
    }
}
