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
            flags: Layout.flags + [.without, .forceOfInit] + ServiceOptions.flags,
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
        let machine = try Installation(arguments.instanceName(), for: "update")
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
        var outcome = try machine.outcome(of: context.configuration(), view)
        outcome.isChanged = try context.renewOutdatedGates(on: machine)
        return try context.report(outcome, [words.joined(separator: " ")])
    }
}

extension CommandContext {
    /// Returns whether any gate was out of date.
    fileprivate func renewOutdatedGates(on machine: Installation) throws -> Bool {
        let cluster = try configuration().cluster
        let units = try machine.gatedUnits(of: cluster).map { try GatedUnit($0, cluster: cluster) }
        let outdated = units.filter(\.hasOutdatedGate)
        try machine.renewGates(of: outdated)
        if !isJSON {
            for unit in outdated { console.note("renewed the gate of \(unit.gate.unit)") }
            for warning in units.compactMap(\.rootWarning) { console.note(warning.printable) }
        }
        return !outdated.isEmpty
    }

    fileprivate func update(_ old: SharedFiles, on machine: Installation, _ view: ClusterView)
        throws -> ExitStatus
    {
        let (traces, before) = (machine.traces, try configuration())
        var (files, layout) = (old, Layout(old.configuration))
        layout.areOneMachine = { !$0.places.isDisjoint(with: $1.places) }
        files.configuration = try layout.text(after: arguments, traces.record) ?? old.configuration
        files.service = try old.service.changed(by: arguments)
        let plan = try machine.plan(files)
        let (file, service) = (plan.configuration, plan.files.service)
        let pending = try machine.outcome(of: before, view)
        if file.peers != before.peers, let mistake = file.file.mistake(after: traces.record) {
            throw CommandError(mistake)
        }
        if let path = try machine.overridingDropIn(),
            try Service(plan.line).withRealNames != plan.service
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
        try plan.expectSuitableUnits(besides: old.service.withRealNames.options.units)
        try plan.expectFreeAddresses(besides: old.service, view)
        let trial = try machine.tryCheck(
            of: service, after: old.service, view.report(of: pending.id))
        var note = traces.note ?? SetupNote()
        note.service = service.words
        let outcome = try machine.apply(plan, note, view)
        let isServiceNew = service != old.service.withRealNames || pending.isServiceOutdated
        let outdated = file.peers.filter { peer in
            let (report, runs) = (view.report(of: peer.id), peer.priority != 0)
            guard peer.id != outcome.id else { return outcome.needsRestart }
            return runs && isServiceNew || runs != (report?.priority != 0)
                || report?.restartKeys != nil
                || before.peer(peer.id)?.address != peer.address
        }
        let rollout = Rollout(
            name: machine.paths.name, own: outcome.id, view: view, file: file,
            outdated: outdated.map(\.id))
        var lines =
            ((outcome.isChanged ? outcome.differences : ["Nothing differs."]) + trial
            + outcome.warnings).map(\.printable)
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
            lines += ["Next, type:", ""] + rollout.commands.map { "  \($0)" }
        }
        return try report(outcome, lines)
    }
}

extension Installation.Plan {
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
        _ = try UDPSocket(boundTo: .wildcard(.ipv4, port: port))
        let setting = try text(of: "/proc/sys/net/ipv4/ip_unprivileged_port_start")
        let first = UInt16(setting.dropLast()) ?? 1_024
        let rights = try property("CapabilityBoundingSet").split(separator: " ")
        guard port < first, !rights.contains("cap_net_bind_service") else { return }
        throw CommandError("the peer may not use a port below \(first)", status: .badConfiguration)
    }

    /// Runs a new health check, which must pass if its service runs here, and returns what to say.
    func tryCheck(of service: Service, after old: Service, _ report: StateReport?)
        throws -> [String]
    {
        let new = service.options
        guard let check = new.check, check != old.options.check else { return [] }
        let scope = [service.checkInWords].compactMap(\.self)
        guard let report, let state = report.command?.state,
            new.checkScope == .all || [.running, .failingCheck].contains(state),
            let process = try process(), let running = Service(process)?.options,
            (running.command.first, running.units) == (new.command.first, new.units),
            !new.addresses.contains(where: { $0.isNamed(in: check) && !$0.isHere })
        else {
            return ["The new health check is untried, because its service does not run here."]
                + scope
        }
        let file = try ClusterConfiguration.load(paths.configuration)
        let variables =
            [
                "RAFT_CLUSTER=\(file.cluster)", "RAFT_ID=\(report.id)", "RAFT_TERM=\(report.term)",
                "RAFT_LEADER_ADDRESS=\(file.peer(report.id)?.address.description ?? "")",
            ]
            + WholeFile.paths(matching: "/run/raft/\(paths.name)/*/\(report.term)").map {
                "RAFT_SOCKET=\($0)"
            }
        let trial = try SystemProgram(
            "sh",
            [
                "-c", Self.trial, "sh", "\(process)", paths.unit,
                "\(new.checkPlan.timeout / .seconds(1))", "env",
            ]
                + variables + ["/bin/sh", "-c", check])
        guard trial.hasSucceeded else {
            throw CommandError("nothing was changed, because the new health check \(trial.summary)")
        }
        return ["The new health check has passed."] + scope
    }

    /// Runs a command with the mounts, the user, the rights and the environment of the peer.
    ///
    /// The output goes to a file, because a child of the command could keep a pipe open.
    private static let trial = #"""
        peer=$1 unit=$2 limit=$3 output=\#(drafts)/trial
        shift 3
        exec 2>/dev/null
        ids() { sed -n "s/^$1:\s*//p" /proc/$peer/status | xargs | tr ' ' ,; }
        rights() { systemctl show --value --property=$1 "$unit" | sed 's/ *cap_/,+/g'; }
        user=$(ids Uid) group=$(ids Gid) groups=$(ids Groups)
        ambient=-all$(rights AmbientCapabilities),-net_admin,-net_raw
        { grep -zv '^NOTIFY_SOCKET=' /proc/$peer/environ; printf '%s\0' "$@"; } |
            timeout --signal=KILL "$limit" nsenter --target $peer --mount --wd setpriv --no-new-privs \
                --reuid=${user%%,*} --regid=${group%%,*} --groups=${groups:-${group%%,*}} \
                --bounding-set=-all$(rights CapabilityBoundingSet) --inh-caps=$ambient \
                --ambient-caps=$ambient xargs -0 env -i >$output 2>&1
        status=$?
        [ $status = 137 ] && printf 'takes more than %s s' "$limit" || printf fails
        [ -s $output ] && printf ': ' && tail -c 500 $output
        rm $output
        exit $status
        """#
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
