internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

extension Flag {
    static let without = Flag(
        "--without", .required("FLAG"),
        "remove a flag, such as check-command or prefer, or the command; may be repeated")

    /// It has no effect, and lets a script give `update` the same words as `init`.
    fileprivate static let forceOfInit = Flag("--force", .none, "", isHidden: true)
}

extension Command {
    static let update = Command(
        syntax: CommandSyntax(
            "update", "change the machines, the timing or the service of a cluster",
            explanation: """
                Type this as root on one machine, with the words of init that are to change; the rest
                stays. With NAME alone, it prints the present words, and only renews a unit's gate that is
                out of date. MACHINEs are the whole list, and a machine keeps its id, even if it returns. A
                command replaces --unit, and the reverse.

                A new address must be free, and a new health check must pass if the service runs here.
                After a mistake, nothing has changed. It needs no majority.

                It writes this machine's files, reloads the peer, and prints whom to invite and what to
                restart. It restarts nothing. With --json, it prints changed and needsRestart.
                """,
            flags: Layout.flags + [.without, .untriedCheck, .dryRun, .forceOfInit]
                + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isOptional: true, isRepeated: true)],
            rest: .init("COMMAND ARG...", "run on the leader, as the user raft"),
            excluding: Flag.foreignToChange,
            examples: [
                "raftctl update web db1 db2 db3 db4 db5",
                "raftctl update web --floating-ip 10.0.1.98/24 --without check-command",
            ])
    ) { given in
        let arguments = given.arguments
        try arguments.checkRemovals()
        let machine = try Installation(
            arguments.instanceName(), for: "update", isDryRun: given.isDryRun)
        let old = try machine.sharedFiles()
        var context = given
        context.configurationPath = machine.paths.configuration
        let client = try context.connect()
        try client.followSignposts()
        let view = try client.view(until: context.waitingByDefault(.seconds(1)).restarted.deadline)
        let flags = Layout.flags + [.without] + ServiceOptions.flags
        if arguments.operands.count > 1 || arguments.rest != nil
            || flags.contains(where: arguments.has)
        {
            return try context.update(old, on: machine, view)
        }
        let words = ["raftctl update", machine.paths.name] + old.phrases
        return try context.renewOutdatedGates(on: machine, view, words.joined(separator: " "))
    }
}

extension CommandContext {
    /// An `update` without options, which also prints the present `command`.
    fileprivate func renewOutdatedGates(
        on machine: Installation, _ view: ClusterView, _ command: String
    ) throws -> ExitStatus {
        let file = try configuration()
        let facts = try machine.facts(cluster: file.cluster)
        let id = try machine.ownID(in: file, owner: facts.traces.owner)
        let units = try facts.gatedUnits.map { try GatedUnit($0, cluster: file.cluster) }
        let outdated = units.filter(\.hasOutdatedGate).map {
            CheckedSetup.Gate(unit: $0.gate.unit, text: $0.dropIn)
        }
        let plan = SetupPlan.renewing(outdated, on: facts)
        try SetupExecutor(machine: machine, context: self).run(plan)
        if !isJSON {
            for gate in outdated where !isDryRun {
                console.note("renewed the gate of \(gate.unit)")
            }
            for warning in units.compactMap(\.rootWarning) { console.note(warning.printable) }
        }
        var outcome = JoinOutcome(of: id, in: file, on: facts, view)
        outcome.isChanged = !outdated.isEmpty
        let preview = isDryRun ? plan.preview(facts.paths) + [Self.endOfDryRun] : []
        return try report(outcome, [command] + preview)
    }

    /// Tries a new health check if that is possible here, and returns what to say about it.
    private func tryCheck(
        of setup: CheckedSetup, after old: Service, on machine: Installation, _ view: ClusterView
    ) throws -> [String] {
        let service = setup.files.service
        let report = view.report(of: setup.id)
        var trial = try machine.trial(of: service, report, arguments)
        trial.knownChecks = [old.options.check].compactMap(\.self)
        let hasPeer =
            try report?.command != nil && machine.peerProcess(running: service.options) != nil
        trial.hasPeerEnvironment = hasPeer
        // With `--check-on all`, a follower can try the check too.
        trial.isServiceRunning =
            hasPeer && (trial.isServiceRunning || service.options.checkScope == .all)
        var lines: [String]
        switch trial.decision {
        case .notNew: return []
        case .skip(let reason):
            lines = ["The new health check is untried, because \(reason)."]
            if !trial.isWaived, !trial.isServiceRunning {
                lines.append(
                    CheckTrial.adviceForRefusal(
                        cluster: machine.paths.name, oldCheck: old.options.check))
            }
        case .run:
            if let failure = try machine.failureOfCheck(
                of: service, id: setup.id, in: configuration(), report)
            {
                throw CheckTrial.refusal(failure, remedy: "Correct --check-command")
            }
            lines = ["The new health check has passed."]
        }
        return lines + [service.checkInWords].compactMap(\.self)
    }

    fileprivate func update(_ old: SharedFiles, on machine: Installation, _ view: ClusterView)
        throws -> ExitStatus
    {
        let traces = machine.traces
        let before = try configuration()
        var files = old
        var layout = Layout(old.configuration)
        layout.areOneMachine = { !$0.places.isDisjoint(with: $1.places) }
        files.configuration = try layout.text(after: arguments, traces.record) ?? old.configuration
        files.service = try old.service.changed(by: arguments)
        let setup = try machine.check(files)
        let file = setup.configuration
        let service = setup.files.service
        let facts = try machine.facts(for: setup)
        let formerID = try machine.ownID(in: before, owner: traces.owner)
        let pending = JoinOutcome(of: formerID, in: before, on: facts, view)
        if file.peers != before.peers, let mistake = file.file.mistake(after: traces.record) {
            throw CommandError(mistake)
        }
        if let path = facts.overridingDropIn,
            try Service(setup.line).withRealNames != setup.service
        {
            throw CommandError(
                "\(path) overrides the service; rename it to 10-local.conf, and type this again")
        }
        // The check takes a busy port for that of the running peer.
        if let port = file.peer(pending.id)?.address.port,
            let used = before.peer(pending.id)?.address.port,
            port != used, !pending.restartKeys.contains("peers")
        {
            try machine.expectUsable(port)
        }
        try setup.expectSuitableUnits(besides: old.service.withRealNames.options.units)
        try setup.expectFreeAddresses(besides: old.service, view)
        let trial = try tryCheck(of: setup, after: old.service, on: machine, view)
        let outcome = JoinOutcome(installing: setup, over: old, on: facts, view)
        let plan = SetupPlan.updating(to: setup, on: facts)
        try SetupExecutor(machine: machine, context: self).run(plan)
        let isServiceNew = service != old.service.withRealNames || pending.isServiceOutdated
        let outdated = file.peers.filter { peer in
            let report = view.report(of: peer.id)
            let runs = peer.priority != 0
            guard peer.id != outcome.id else { return outcome.needsRestart }
            return runs && isServiceNew || runs != (report?.priority != 0)
                || report?.restartKeys != nil
                || before.peer(peer.id)?.address != peer.address
        }
        let rollout = Rollout(
            name: machine.paths.name, own: outcome.id, view: view, file: file,
            outdated: outdated.map(\.id), isCheckWaived: arguments.has(.untriedCheck))
        var lines =
            ((outcome.isChanged ? outcome.differences : ["Nothing differs."]) + trial
            + (isDryRun ? outcome.warningsOfChecks : outcome.warnings)).map(\.printable)
        if isDryRun { lines += plan.preview(machine.paths) }
        if !outcome.hasReloaded {
            lines.append("The peer is stopped here; type systemctl start raftd@\(rollout.name)")
        }
        lines += rollout.silent.map {
            "\($0) does not answer, so a restart can cost the majority. When it is back, invite it."
        }
        if !rollout.lost.isEmpty {
            lines.append(
                "There is no majority. Recover only if the silent machines are off, or the service runs twice."
            )
        }
        if outcome.isChanged || outcome.needsRestart || view.hasOtherMembers {
            lines += [isDryRun ? "You would then type:" : "Next, type:", ""]
            lines += rollout.commands.map { "  \($0)" }
        }
        if isDryRun { lines.append(Self.endOfDryRun) }
        return try report(outcome, lines)
    }
}

extension CheckedSetup {
    /// Until their restart, the peers can hold an address that the files no longer have.
    fileprivate func expectFreeAddresses(besides old: Service, _ view: ClusterView) throws {
        let own =
            old.options.addresses.map(\.host)
            + view.reports.compactMap(\.command?.addresses).flatMap {
                $0.split(separator: " ").map(String.init)
            }
        // A witness can be in another network.
        for address in files.service.options.addresses
        where !own.contains(address.host) && (service == files.service || address.problem == nil) {
            guard
                let holder = address.isHere
                    ? "this machine" : try address.otherHolder().map({ "another machine (\($0))" })
            else { continue }
            throw CommandError("\(holder) has \(address.host) already")
        }
    }
}

extension Installation {
    /// Refuses a port that is busy, or that root can bind but the peer cannot.
    fileprivate func expectUsable(_ port: UInt16) throws {
        do throws(SystemError) {
            _ = try UDPSocket(boundTo: .wildcard(.ipv4, port: port))
        } catch {
            guard error.number == .addressInUse else { throw error }
            throw CommandError("\(error); choose another port with --port")
        }
        let setting = try text(of: "/proc/sys/net/ipv4/ip_unprivileged_port_start")
        let first = UInt16(setting.dropLast()) ?? 1_024
        let rights = try property("CapabilityBoundingSet").split(separator: " ")
        guard port < first, !rights.contains("cap_net_bind_service") else { return }
        throw CommandError("the peer may not use a port below \(first)", status: .badConfiguration)
    }
}

extension PeerAddress {
    /// The addresses of the host; all of this machine count as one, because its name can be 127.0.1.1.
    fileprivate var places: Set<String> {
        let own = (try? SocketAddress.ownAddresses()) ?? []
        return Set(
            ((try? resolve(host: host, port: port)) ?? []).map {
                $0.isLocal(among: own) ? "" : $0.hostText
            })
    }
}

extension ParsedArguments {
    /// The words of `--without`, each without its dashes.
    var removals: [String] { values(.without).map { String($0.drop { $0 == "-" }) } }

    func removes(_ flag: Flag) -> Bool { removals.contains { "--\($0)" == flag.name } }

    /// Only `--witness` can be removed and given, because it adds to the present witnesses.
    func checkRemovals() throws(UsageError) {
        for name in removals where name != "witness" {
            let flag = (Layout.flags + ServiceOptions.flags).first { $0.name == "--\(name)" }
            guard flag != nil || name == "command" else {
                throw refusal(
                    .without, "a flag of init, such as check-command, or the word command", name)
            }
            if flag.map(has) ?? (rest != nil) { throw mistake("\(name) is both given and removed") }
        }
    }
}
