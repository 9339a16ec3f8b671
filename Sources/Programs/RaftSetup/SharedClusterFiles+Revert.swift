internal import RaftCommandLine
internal import RaftResources

extension SharedClusterFiles {
    /// Returns the arguments with which `raftctl update` turns these files back into `old`, quoted
    /// for a shell.
    ///
    /// `update` keeps the options that are left out, so an added option needs `--without`.
    func argumentsToRevert(to old: SharedClusterFiles) -> [String] {
        let moves = old.moves(since: self)
        let movedBack = applying(moves)
        let isMoveEnough = movedBack.machineArguments == old.machineArguments
        var arguments = isMoveEnough ? moves.map(\.shellArgument) : old.machineArguments
        // The command comes last, because everything after `--` belongs to it.
        for flag in (ClusterFileEditor.flags + ServiceOptions.flags).map(\.name) + ["--"] {
            let earlier = old.arguments(for: flag)
            guard earlier != movedBack.arguments(for: flag) else { continue }
            // Unlike the other flags, `--witness` adds to its earlier values.
            if earlier.isEmpty || flag == Flag.witness.name {
                arguments.append("--without \(flag == "--" ? "command" : flag.dropFirst(2))")
            }
            arguments += earlier
        }
        return arguments
    }

    private var machineArguments: [String] { shellArguments.filter { !$0.hasPrefix("--") } }

    private func arguments(for flag: String) -> [String] {
        shellArguments.filter { $0 == flag || $0.hasPrefix(flag + " ") }
    }
}

extension SharedClusterFiles {
    /// Returns these files with the service that this machine's peer runs, if it runs one.
    ///
    /// The installed service may come from an update that was never rolled out. After two health
    /// checks with a typo, for example, the way back must not lead to the first typo.
    func withRunningService(on facts: MachineFacts) -> SharedClusterFiles {
        guard let running = facts.peer?.service, !running.raftdArguments.isEmpty else {
            return self
        }
        var files = self
        files.service = running
        return files
    }
}
