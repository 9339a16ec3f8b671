internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
package import RaftControlKit
internal import RaftGuard
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict

extension Command {
    /// The `raftctl join` command, which sets up or updates this machine from an invitation on
    /// standard input.
    ///
    /// After installing the files, the command waits briefly for the cluster, and prints what is
    /// left to do.
    package static let join = Command(
        syntax: CommandSyntax(
            "join", "set up this machine from an invitation, or update it",
            explanation: """
                Adds this machine to a cluster. It reads the output of raftctl invite from standard
                input, and checks that this machine can run the service. Then it writes the cluster
                file, the key and the drop-ins for systemd, and enables and starts raftd@NAME. The
                invitation contains a command that this machine will run, so accept one only from
                someone whom you would give a root shell.

                If this machine already has the cluster, join updates the files and reloads the
                peer. It lists the settings that it added and removed, and says whether they need a
                restart. With --json, it prints the fields changed and needsRestart.

                Finally, it says which machines you still have to invite, or why the cluster is
                stuck. The default --timeout for this is 10s.

                join changes nothing if the invitation is truncated, is older than the last one, or
                comes from another cluster with the same name, or if it disagrees with this
                machine's data about who or where the machine is. It also refuses a new health check
                that fails while the service runs here. It does not try a check that mentions a new
                floating address, a RAFT_ variable or raftctl.
                """,
            flags: [.untriedCheck, .dryRun], excluding: Flag.excludedFromJoinAndUpdate,
            examples: ["raftctl invite web | ssh db2 raftctl join"]
        )
    ) { baseContext in
        guard !StandardStream.isInputTerminal else {
            throw baseContext.arguments.usageError(
                "join reads an invitation from a pipe or a file: raftctl invite NAME | ssh MACHINE "
                    + "raftctl join")
        }
        let invitation = try Invitation(
            baseContext.readStandardInput(atMost: Invitation.maximumSize))
        var context = baseContext.withDefaultTimeout(.seconds(10))
        context.configurationPath = SetupPaths(name: invitation.name).clusterFile
        let view = try? context.makeClient().fetchClusterView(until: .now + .milliseconds(300))
        let (outcome, plan) = try context.install(invitation, view)
        if context.isDryRun {
            let lines = plan.dryRunLines(outcome.paths) + outcome.dryRunLines.map(\.printable)
            return try context.printSetupResult(outcome, lines + [CommandContext.endOfDryRun])
        }
        let outcomeLines = outcome.summaryLines.map(\.printable)
        if !context.isJSON { try context.console.write(lines: outcomeLines) }
        let unprintedLines = context.isJSON ? outcomeLines : []
        // A peer that still runs under its old address keeps the cluster from getting ready.
        guard !outcome.hasMoved || !outcome.needsRestart else {
            return try context.printSetupResult(outcome, unprintedLines)
        }
        let remainingSteps = try context.withFreshDeadline.waitForCluster(after: outcome).map(
            \.printable)
        let closingLines = remainingSteps.isEmpty ? [outcome.readyMessage] : remainingSteps
        return try context.printSetupResult(outcome, unprintedLines + closingLines)
    }
}

extension Installation {
    /// Throws if this machine's data and an invitation disagree about who or where the machine is.
    fileprivate func checkIdentity(against invitation: Invitation) throws {
        guard installedState.owner != nil else { return }
        let file = try invitation.files.configuration(at: paths)
        var check = try IdentityCheck(on: self, names: file.peers.map(\.address))
        check.isForInvitation = true
        try check.checkThatDataIsNoCopy(alsoAskingAt: file)
        try check.checkThatDataMatches(file)
    }
}

extension CommandContext {
    /// Checks an invitation, installs its files, and starts or reloads this machine's peer.
    ///
    /// `view` is the state of the cluster beforehand. It is `nil` if the peers could not be
    /// queried, for example because this machine has no cluster file yet.
    fileprivate func install(_ invitation: Invitation, _ view: ClusterView?) throws
        -> (SetupOutcome, SetupPlan)
    {
        let installation = try Installation(invitation.name, for: "join", isDryRun: isDryRun)
        if let blocker = installation.installedState.reasonToReject(invitation) {
            throw CommandError(blocker)
        }
        try installation.checkIdentity(against: invitation)
        let setup = try installation.validateSetup(invitation.files)
        let untriedCheckNotice = try verifyNewHealthCheck(of: setup, on: installation, view)
        let facts = try installation.readMachineFacts(for: setup)
        let old = try? installation.readSharedFiles()
        var outcome = SetupOutcome(installing: setup, over: old, on: facts, view)
        // With `--check-on all`, a peer that starts now runs the check at once.
        if facts.peer != nil || setup.service.options.checkScope != .all {
            outcome.untriedCheckNotice = untriedCheckNotice
        }
        if facts.peer == nil { outcome.isChanged = true }
        let plan = SetupPlan.joining(invitation, setup, over: old, on: facts)
        try SetupExecutor(installation: installation, context: self).run(plan)
        return (outcome, plan)
    }

    /// Tries out a new health check from an invitation, and throws if the check fails.
    ///
    /// Nothing is run if this machine already knows the check. The trial is also skipped if it
    /// cannot work here, for example because the service does not run on this machine.
    ///
    /// - Returns: A line for the operator if the check is new and was not tried.
    private func verifyNewHealthCheck(
        of setup: ValidatedSetup, on installation: Installation, _ view: ClusterView?
    ) throws -> String? {
        guard setup.service.options.check != nil else { return nil }
        var report = view?.report(of: setup.id)
        // A busy leader may have missed the first, short query. Ask again, or the health check
        // would go untested.
        if report == nil, try installation.peerProcessID() != nil {
            let secondView = try? makeClient().fetchClusterView(
                awaiting: [setup.id], until: .now + .seconds(2))
            report = secondView?.report(of: setup.id)
        }
        switch try installation.gatherTrialInputs(for: setup.service, report, arguments).decision {
        case .notNew: return nil
        case .skip(let reason):
            return "The new health check is untried on this machine, because \(reason)."
        case .run: break
        }
        guard
            let failure = try installation.runHealthCheck(
                of: setup.service, id: setup.id, in: setup.configuration, report)
        else { return nil }
        var remedy =
            "Correct it on the inviting machine with raftctl update \(installation.paths.name) "
            + "--check-command COMMAND --everywhere"
        if report == nil {
            remedy += ". If the check works on the leader, repair or stop the service here instead"
        }
        throw HealthCheckTrial.failedTrialError(failure, remedy: remedy)
    }

    /// Prints the result of `join` or `update`, as text or as JSON.
    func printSetupResult(_ outcome: SetupOutcome, _ lines: [String]) throws -> ExitStatus {
        let json = JSONWriter.objectLine { json in
            json.write(outcome.isChanged, "changed")
            json.write(outcome.needsRestart, "needsRestart")
            json.write(texts: lines, "lines")
        }
        try write(json: json, lines: lines)
        return .done
    }

    /// Waits for the cluster to settle after a `join`, and returns lines that say what is still to
    /// be done.
    ///
    /// The result is empty if the cluster is ready.
    fileprivate func waitForCluster(after outcome: SetupOutcome) throws -> [String] {
        let client = try makeClient()
        func fetchProgress() throws -> JoinProgress {
            let status = try client.membersStatus(within: .milliseconds(500))
            return JoinProgress(cluster: outcome.paths.name, ownID: outcome.id, members: status)
        }
        var progress = try fetchProgress()
        let start = Instant.now
        // If all peers have the same ids in their files, the membership change finishes by itself
        // and is worth waiting for. Otherwise it probably needs the operator, so wait only briefly.
        while !progress.members.waitingFor.isEmpty, .now < deadline,
            progress.members.allPeersAgreeOnIDs || .now < start + progress.gracePeriod
        {
            Poll.sleep(for: .milliseconds(50))
            progress = try fetchProgress()
        }
        guard progress.members.waitingFor.isEmpty else { return progress.linesAboutMembers }
        let limit = max(min(deadline, .now + .seconds(2)), .now + .milliseconds(500))
        let view = try client.pollClusterHealth(
            until: limit, settlingTime: .seconds(1), isGood: \.withoutFormerMembers.verdict.isReady
        ).view
        return progress.readinessMessages(view.verdict)
    }
}
