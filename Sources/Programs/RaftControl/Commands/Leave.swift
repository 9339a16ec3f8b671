internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources

extension Flag {
    fileprivate static let undo = Flag(
        "--undo", "also remove the file and the key, and set the data aside")
    fileprivate static let force = Flag(
        "--force", "with --undo after a recover: the lost machines have left or were wiped")
}

extension Command {
    static let leave = Command(
        syntax: CommandSyntax(
            "leave", "stop this machine's peer for good",
            explanation: """
                Stops and disables raftd@NAME and the units of its service, and removes the drop-ins of
                init and join. A leader hands over first. The file, the key and the data stay, so the
                machine can join again.

                The peer is a member until the files of the other machines omit it; leave says what they
                need. In a cluster of two, change the files first, or the other peer has no majority.

                With --undo, the only member enables and starts the units again, and a removed peer leaves
                them stopped. One of several members changes nothing, and exits with 1.
                """,
            flags: [.undo, .force], operands: [.init("NAME")],
            excluding: Flag.foreignToSetup + [.timeout],
            examples: ["raftctl leave web", "raftctl leave web --undo"])
    ) { given in
        let isUndo = given.arguments.has(.undo)
        if given.arguments.has(.force), !isUndo {
            throw given.arguments.mistake("--force needs --undo")
        }
        let machine = try Installation(given.arguments.instanceName(), for: "leave")
        let (paths, before) = (machine.paths, machine.traces)
        var context = given
        context.configurationPath = paths.configuration
        let cluster = (try? context.configuration())?.cluster ?? paths.name
        let units = machine.gatedUnits(of: cluster)
        guard before.hasConfiguration || before.hasDropIn || before.note != nil || !units.isEmpty
        else { throw CommandError("this machine has no cluster \(paths.name)") }
        let view = try? context.connect().view(until: .now + .seconds(1))
        if isUndo { try context.expectUndoable(before, view) }
        // Without the drop-ins, only the note knows the service.
        var note = before.note ?? SetupNote()
        if let service = try? Service(machine.startLine()), !service.words.isEmpty {
            note.service = service.withRealNames.words
            try? machine.write(note)
        }
        if isUndo, before.isFounding, note.undo != nil || before.record == nil {
            try machine.undoInit { try machine.setDataAside(given.console) }
            try context.console.write(lines: ["This machine is as it was before init."])
        } else if isUndo {
            try context.undo(
                Service(note.service).withRealNames.options, of: cluster, machine, view)
        } else {
            if !units.isEmpty { context.console.note("waiting for the service to stop") }
            try machine.uninstall(cluster) { _ in false }
            let stopped = ([paths.unit] + units.map(\.description)).listed(with: "and")
            try context.console.write(lines: [
                "Stopped and disabled \(stopped). The files in /etc/raft and \(paths.data) stay.",
                machine.traces.adviceAfterLeaving(view),
            ])
        }
        return .done
    }
}

extension CommandContext {
    fileprivate func expectUndoable(_ traces: Traces, _ view: ClusterView?) throws {
        if let objection = traces.objectionToUndo(view, isForced: arguments.has(.force)) {
            throw CommandError(objection)
        }
    }

    fileprivate func undo(
        _ service: ServiceOptions, of cluster: String, _ machine: Installation, _ view: ClusterView?
    ) throws {
        let (paths, isLast) = (
            machine.paths, machine.traces.members(view) == [machine.traces.owner]
        )
        let units = isLast ? service.units.map(\.description) : []
        let commands =
            try units.map { "systemctl enable \($0.inShell)" }
            + machine.starting(units + machine.running(with: units))
        if !units.isEmpty { console.note("waiting for the service to stop and to start") }
        try systemctl("stop", paths.unit)
        // Another machine can have joined during the stop.
        try expectUndoable(machine.traces, view)
        try machine.uninstall(cluster) { units.contains("\($0)") }
        let isKeyShared = WholeFile.paths(matching: "\(paths.configuration.directory)/*.json")
            .contains {
                $0 != paths.configuration
                    && (try? ClusterConfiguration.load($0))?.keyFile == paths.newKey
            }
        try machine.finishUndo(commands, removing: isKeyShared ? [] : [paths.newKey]) {
            try machine.setDataAside(console)
        }
        try console.write(
            lines: ["This machine no longer has the cluster \(paths.name)."]
                + service.units.map {
                    "\($0) \(isLast ? "is enabled and started" : "stays stopped and disabled")."
                }
                + (isLast ? service.addresses : []).map {
                    "The floating address \($0.host) is gone."
                })
    }
}
