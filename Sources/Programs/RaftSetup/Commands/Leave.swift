internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
package import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

extension Flag {
    fileprivate static let undo = Flag(
        "--undo", "also remove the cluster file and the key, and move the data aside")
    static let forceLeave = Flag(
        "--force",
        "with --undo, clear a clone or a machine that has missed its removal; after a recovery, "
            + "confirm that no former member can run the cluster again")
}

extension Command {
    /// The `raftctl leave` command, which stops and disables this machine's peer permanently.
    ///
    /// With `--undo`, it also removes the cluster's files. If this machine is the last member,
    /// `--undo` also turns the service's units back into ordinary systemd units.
    package static let leave = Command(
        syntax: CommandSyntax(
            "leave", "stop and disable this machine's peer",
            explanation: """
                Takes this machine out of service. It stops and disables raftd@NAME and the units of
                the service. If this machine is the leader, it hands over first. The cluster file,
                the key and the data stay, so the machine can join again. Unless this machine is the
                only member, each unit also keeps its gate, the drop-in that keeps it from starting
                here, and leave prints the command that frees it.

                The peer still counts as a member until you remove it from the cluster file on the
                other machines, and leave tells you how. In a cluster of two, change the files
                first, or the other peer loses its majority.

                Use --undo to go back to a machine without the cluster. On the only remaining
                member, it enables and starts the service's units again. On a machine that is no
                longer a member, it leaves them stopped, and removes each gate unless another unit
                would start the service. If this machine is still one of several members, or is a
                clone whose original still answers, it changes nothing and exits with 1. If no peer
                runs here, and the member's name or address leads to another machine, this may be a
                clone too. The units then stay stopped, and leave prints the command that starts
                them.

                With --undo --force, a clone or a machine that has missed its removal leaves although
                it counts as a member, and its units stay stopped. A member that reaches a majority
                still refuses.

                With --undo --everywhere, leave shrinks the cluster to this machine, and then removes
                it from all; see raftctl help update. If keepalived takes over here, it is then
                enabled on each other machine that has a keepalived.conf.

                With --to-keepalived, the only member first starts and enables keepalived, and
                removes the cluster only when keepalived holds every floating address. If it does
                not, raft serves as before. The command finishes even if its terminal hangs up, and
                you can repeat it after a success.
                """,
            flags: [.undo, .everywhere, .toKeepalived, .forceLeave, .dryRun],
            operands: [.init("NAME")],
            excluding: Flag.excludedFromSetup + [.timeout],
            examples: [
                "raftctl leave web", "raftctl leave web --undo --everywhere",
                "raftctl leave web --undo --to-keepalived",
            ])
    ) { baseContext in
        let isUndo = baseContext.arguments.has(.undo)
        for flag in [Flag.forceLeave, .toKeepalived, .everywhere]
        where baseContext.arguments.has(flag) && !isUndo {
            throw baseContext.arguments.usageError("\(flag.name) needs --undo")
        }
        if baseContext.arguments.has(.everywhere) {
            return try Rollout.run("leave", in: baseContext) { try $0.leave() }
        }
        var context = baseContext
        let isToKeepalived = context.arguments.has(.toKeepalived)
        if isToKeepalived { context.console.outliveTerminal() }
        let name = try baseContext.arguments.instanceName()
        let installation = try Installation(name, for: "leave", isDryRun: baseContext.isDryRun)
        let installedState = installation.installedState
        context.configurationPath = installation.paths.clusterFile
        let cluster = (try? context.loadConfiguration())?.cluster ?? name
        let hasClusterFiles =
            installedState.hasConfiguration || installedState.hasDropIn
            || installedState.note != nil
        guard hasClusterFiles || !installation.leaseGatedUnits(of: cluster).isEmpty else {
            if isToKeepalived, FileUtilities.exists(installation.paths.keepalivedMarker) {
                return try SetupExecutor(installation: installation, context: context)
                    .confirmEarlierLeaveToKeepalived()
            }
            throw CommandError("this machine has no cluster \(name)")
        }
        let view = try? context.makeClient().fetchClusterView(until: .now + .seconds(1))
        var executor = SetupExecutor(installation: installation, context: context, view: view)
        var identity = try IdentityCheck(on: installation)
        guard isUndo else {
            return try executor.leave(cluster, isCopy: identity.findOriginal() != nil)
        }
        if context.arguments.has(.forceLeave), !isToKeepalived, try identity.findOriginal() != nil {
            executor.mayBeCopy = true
            return try executor.leaveAndUndoSetup(cluster, possibleOriginal: identity.ownAddress)
        }
        try identity.checkThatDataIsNoCopy()
        executor.mayBeCopy = identity.ownAddressLeadingElsewhere != nil
        try context.checkUndoIsAllowed(on: installation, view, mayBeCopy: executor.mayBeCopy)
        // An original that listens only at 127.0.1.1 cannot answer its clone. Behind NAT, the address
        // leads elsewhere too, but there the peer runs.
        if let address = identity.ownAddressLeadingElsewhere,
            try installation.unitProperty("ActiveState") != "active"
        {
            guard !isToKeepalived else {
                throw CommandError(
                    "\(address.host) does not lead to this machine, so this may be a clone whose "
                        + "original still holds the addresses. If it is none, start "
                        + "\(installation.paths.peerUnit), and try again")
            }
            return try executor.leaveAndUndoSetup(cluster, possibleOriginal: address)
        }
        if let note = identity.noteAboutOriginal { try context.console.write(lines: [note]) }
        if isToKeepalived { return try executor.leaveToKeepalived(cluster) }
        let canRevertInit = installedState.note?.undoCommands != nil || installedState.record == nil
        if installedState.hasUnfinishedInit, canRevertInit {
            let plan = SetupPlan.undoingInit(
                on: try installation.readMachineFacts(cluster: name), data: .setAside)
            return try executor.run(plan, thenPrint: ["This machine is as it was before init."])
        }
        return try executor.leaveAndUndoSetup(cluster)
    }
}

extension CommandContext {
    /// Throws if it is unsafe to run `leave --undo` on this machine, for example because the
    /// cluster has other members.
    func checkUndoIsAllowed(on installation: Installation, _ view: ClusterView?, mayBeCopy: Bool)
        throws
    {
        let state = installation.installedState
        if let blocker = state.reasonToRefuseUndo(
            view, isForced: arguments.has(.forceLeave), mayBeCopy: mayBeCopy)
        {
            throw CommandError(blocker)
        }
    }
}

extension SetupExecutor {
    /// Runs a plain `leave`, which stops and disables the peer and the service's units, but keeps
    /// the files and the data.
    ///
    /// `isCopy` says that this machine's peer answers from another machine.
    fileprivate func leave(_ cluster: String, isCopy: Bool) throws -> ExitStatus {
        let facts = try installation.readMachineFacts(cluster: cluster)
        let generated = facts.gatedUnits.filter { facts.unitFileKinds[$0] == .generated }
        let disabled = facts.gatedUnits.filter { !generated.contains($0) }.map(\.description)
        let names = ([facts.paths.peerUnit] + disabled).joinedAsList(with: "and")
        let lines =
            [
                "Stopped and disabled \(names). The files in /etc/raft and \(facts.paths.dataDirectory) stay."
            ]
            + generated.map { "Stopped \($0)." }
        var advice: String {
            isCopy
                ? "Another machine runs this peer, so the other machines need nothing."
                : installation.installedState.adviceAfterLeaving(view)
        }
        let isOnlyMember = !isCopy && installation.installedState.isOnlyMember(consulting: view)
        return try run(
            .leaving(isOnlyMember: isOnlyMember, on: facts),
            thenPrint: lines + [advice] + (isOnlyMember ? [] : linesAboutKeptGates(on: facts)))
    }

    /// Returns the lines that say which units have kept their gates, and how to free them.
    private func linesAboutKeptGates(on facts: MachineFacts) -> [String] {
        guard !facts.gatedUnits.isEmpty else { return [] }
        // A unit that is no longer part of the service can have a gate too, and must not be started.
        let noted = try? ServiceDefinition(installation.installedState.note?.serviceArguments ?? [])
        let units = (noted?.resolvingUnitAliases.options.units ?? []).filter {
            facts.gatedUnits.contains($0) && facts.unitFileKinds[$0] != .unavailable
        }
        let names = facts.gatedUnits.map(\.description).joinedAsList(with: "and")
        return [
            "So that the service cannot run twice, \(names) cannot start here. Once no other "
                + "machine runs the service, you can free it with:",
            "  \(commandToRestore(units, on: facts))",
        ]
    }

    /// Runs `leave --undo`, which removes the cluster from this machine.
    ///
    /// If this machine is the last member, the service's units are enabled and started as ordinary
    /// systemd units. Otherwise they stay stopped, because the remaining members still run the
    /// service, and it must not run twice. They also stay stopped if this machine may be a copy of
    /// the last member, which would then be at `possibleOriginal`.
    fileprivate func leaveAndUndoSetup(_ cluster: String, possibleOriginal: PeerAddress? = nil)
        throws -> ExitStatus
    {
        let installedState = installation.installedState
        let serviceArguments = try installation.serviceToRestore().options
        let isOnlyMember = installedState.isOnlyMember(consulting: view)
        let isLastMember = isOnlyMember && possibleOriginal == nil
        let facts = try installation.readMachineFacts(
            cluster: cluster, units: serviceArguments.units)
        var lines = facts.linesAfterUndo(of: serviceArguments.units, isLastMember: isLastMember)
        if isLastMember {
            lines += serviceArguments.addresses.map { "The floating address \($0.host) is gone." }
        }
        var advice: [String] {
            guard isOnlyMember, let host = possibleOriginal?.host, !serviceArguments.units.isEmpty
            else { return [] }
            return [
                "\(host) does not lead to this machine, so this may be a clone whose original still "
                    + "runs the service. If no other machine runs it, run: "
                    + commandToRestore(serviceArguments.units, on: facts)
            ]
        }
        return try run(
            .leavingAndRestoringUnits(
                serviceArguments.units, isLastMember: isLastMember, on: facts),
            thenPrint: lines + advice)
    }

    /// Returns a command line that enables and starts units that `leave` has stopped.
    ///
    /// It first removes any gate that `leave` has kept.
    private func commandToRestore(_ units: [UnitName], on facts: MachineFacts) -> String {
        let gates = facts.gatedUnits.map(facts.gateDropInPath).filter { FileUtilities.exists($0) }
        var commands = gates.map { "rm \($0.shellQuoted)" }
        if !gates.isEmpty { commands.append("systemctl daemon-reload") }
        for unit in units {
            let verb = facts.unitFileKinds[unit] == .generated ? "start" : "enable --now"
            commands.append("systemctl \(verb) \(unit.description.shellQuoted)")
        }
        return commands.joined(separator: " && ")
    }
}

extension MachineFacts {
    /// Returns the lines that say what `leave --undo` has done with the cluster and its units.
    func linesAfterUndo(of units: [UnitName], isLastMember: Bool) -> [String] {
        var lines = ["This machine no longer has the cluster \(paths.name)."]
        for unit in units {
            switch (isLastMember, unitFileKinds[unit] == .generated) {
            case (true, false): lines.append("\(unit) is enabled and started.")
            case (true, true): lines.append("\(unit) is started; its generator enables it.")
            case (false, false): lines.append("\(unit) stays stopped and disabled.")
            case (false, true): lines.append("\(unit) stays stopped.")
            }
        }
        return lines + serverUnits.map { "\($0) is stopped and disabled." }
    }
}
