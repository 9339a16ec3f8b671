internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources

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
                """,
            operands: [.init("NAME")], excluding: Flag.foreignToSetup + [.timeout],
            examples: ["raftctl leave web"])
    ) { context in
        let machine = try Installation(context.arguments.instanceName(), for: "leave")
        let (paths, before) = (machine.paths, machine.traces)
        let cluster = (try? ClusterConfiguration.load(paths.configuration))?.cluster ?? paths.name
        let units = machine.gatedUnits(of: cluster)
        guard before.hasConfiguration || before.hasDropIn || before.note != nil || !units.isEmpty
        else { throw CommandError("this machine has no cluster \(paths.name)") }
        try systemctl("disable", "--now", paths.unit)
        for unit in units {
            try machine.disable(unit)
            try machine.remove(dropIn: UnitGate(unit, cluster: cluster).dropInPath)
        }
        try machine.remove(dropIn: paths.dropIn)
        try systemctl("daemon-reload")
        let stopped = ([paths.unit] + units.map(\.description)).listed(with: "and")
        try context.console.write(lines: [
            "Stopped and disabled \(stopped). The files in /etc/raft and \(paths.data) stay.",
            machine.traces.adviceAfterLeaving,
        ])
        return .done
    }
}

extension Installation {
    /// Disables a unit, which would run beside the leader's without its gate, unless its package is gone.
    fileprivate func disable(_ unit: UnitName) throws {
        let state = try systemctl("show", "--value", "--property=LoadState", "\(unit)")
        guard !["not-found\n", "masked\n"].contains(where: state.hasSuffix) else { return }
        try systemctl("disable", "--now", "\(unit)")
    }
}
