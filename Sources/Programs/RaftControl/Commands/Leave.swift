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
            flags: [.undo, .force, .dryRun], operands: [.init("NAME")],
            excluding: Flag.foreignToSetup + [.timeout],
            examples: ["raftctl leave web", "raftctl leave web --undo"])
    ) { given in
        let isUndo = given.arguments.has(.undo)
        if given.arguments.has(.force), !isUndo {
            throw given.arguments.mistake("--force needs --undo")
        }
        let name = try given.arguments.instanceName()
        let machine = try Installation(name, for: "leave", isDryRun: given.isDryRun)
        let traces = machine.traces
        var context = given
        context.configurationPath = machine.paths.configuration
        let cluster = (try? context.configuration())?.cluster ?? name
        guard
            traces.hasConfiguration || traces.hasDropIn || traces.note != nil
                || !machine.gatedUnits(of: cluster).isEmpty
        else { throw CommandError("this machine has no cluster \(name)") }
        let view = try? context.connect().view(until: .now + .seconds(1))
        let executor = SetupExecutor(machine: machine, context: context, view: view)
        guard isUndo else { return try executor.leave(cluster) }
        try context.expectUndoable(traces, view)
        if traces.isFounding, traces.note?.undo != nil || traces.record == nil {
            let plan = SetupPlan.undoingInit(on: try machine.facts(cluster: name), data: .setAside)
            return try executor.run(plan, thenSay: ["This machine is as it was before init."])
        }
        return try executor.leaveForPlainService(cluster)
    }
}

extension CommandContext {
    func expectUndoable(_ traces: Traces, _ view: ClusterView?) throws {
        if let objection = traces.objectionToUndo(view, isForced: arguments.has(.force)) {
            throw CommandError(objection)
        }
    }
}

extension SetupExecutor {
    fileprivate func run(_ plan: SetupPlan, thenSay lines: @autoclosure () -> [String]) throws
        -> ExitStatus
    {
        try run(plan)
        if context.isDryRun { return try context.reportDryRun(plan, machine.paths) }
        try context.console.write(lines: lines())
        return .done
    }

    fileprivate func leave(_ cluster: String) throws -> ExitStatus {
        let facts = try machine.facts(cluster: cluster)
        let generated = facts.gatedUnits.filter { facts.unitFiles[$0] == .generated }
        let disabled = facts.gatedUnits.filter { !generated.contains($0) }.map(\.description)
        let names = ([facts.paths.unit] + disabled).listed(with: "and")
        let lines =
            ["Stopped and disabled \(names). The files in /etc/raft and \(facts.paths.data) stay."]
            + generated.map(\.warningAboutGenerator)
        return try run(
            .leaving(on: facts), thenSay: lines + [machine.traces.adviceAfterLeaving(view)])
    }

    fileprivate func leaveForPlainService(_ cluster: String) throws -> ExitStatus {
        let traces = machine.traces
        let configured = machine.configuredService.flatMap { $0.words.isEmpty ? nil : $0 }
        let service = try (configured ?? Service(traces.note?.service ?? []).withRealNames).options
        let isLast = traces.members(view) == [traces.owner]
        let facts = try machine.facts(cluster: cluster, units: service.units)
        var lines = ["This machine no longer has the cluster \(facts.paths.name)."]
        for unit in service.units {
            switch (isLast, facts.unitFiles[unit] == .generated) {
            case (true, false): lines.append("\(unit) is enabled and started.")
            case (true, true): lines.append("\(unit) is started; its generator enables it.")
            case (false, false): lines.append("\(unit) stays stopped and disabled.")
            case (false, true): lines.append(unit.warningAboutGenerator)
            }
        }
        if isLast { lines += service.addresses.map { "The floating address \($0.host) is gone." } }
        return try run(
            .leavingForPlainService(isLast ? service.units : [], on: facts), thenSay: lines)
    }
}

extension UnitName {
    fileprivate var warningAboutGenerator: String {
        "\(self) is stopped, but systemctl cannot disable a generated unit. To keep it from "
            + "starting at the next boot, type: systemctl mask \(description.inShell)"
    }
}
