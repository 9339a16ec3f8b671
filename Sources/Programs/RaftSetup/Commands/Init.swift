internal import Raft
internal import RaftAuthentication
internal import RaftClient
package import RaftCommandLine
internal import RaftConfiguration
package import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

extension Flag {
    static let port = Flag("--port", .required("N"), "the UDP port of all peers (default 7001)")
    package static let witness = Flag(
        "--witness", .required("MACHINE"), "a machine that votes but never runs the service")
    static let prefer = Flag(
        "--prefer", .required("MACHINE"), "the machine that runs the service whenever it can")
    static let electionTimeout = Flag(
        "--election-timeout", .required("TIME"),
        "how long a leader can be silent before it is replaced, from 200ms to 3333ms (default 3s)")
    static let forceInit = Flag("--force", "continue even if other machines do not respond")

    /// The global flags that `init`, `invite` and `leave` do not accept.
    ///
    /// These commands identify the cluster by their NAME operand, and have no JSON output.
    static let excludedFromSetup = excludedFromJoinAndUpdate + [.json]
    /// The global flags that `join` and `update` do not accept, because these commands find the
    /// cluster's files by its name.
    static let excludedFromJoinAndUpdate: [Flag] = [.configuration, .cluster, .keyFile]
}

extension Command {
    /// The `raftctl init` command, which bootstraps a new cluster on this machine and starts its
    /// service.
    ///
    /// The command first undoes any earlier `init` that was interrupted. It then checks this
    /// machine, the other machines and the health check. Only after that does it build a
    /// `SetupPlan`, which the `SetupExecutor` carries out.
    package static let initialize = Command(
        syntax: CommandSyntax(
            "init", "create a cluster on this machine, and start its service",
            explanation: """
                Creates a cluster and starts its service. Run it once, as root, on one of the
                machines. Each MACHINE is a host name or an address, and the machines get the ids 1,
                2, 3 in the order that you list them.

                With only --floating-ip and --check-command, your server keeps running on every
                machine, and only the address moves. If you cannot install that server before the
                address exists, leave out the check, and add it later with raftctl update.

                init writes /etc/raft/NAME.json, a new key and the drop-ins for systemd, and then
                enables and starts raftd@NAME. A unit that you name with --unit is disabled, because
                the cluster starts it from now on, and is restarted if it is running. Once the
                service runs and has passed its health check, init prints the commands that add the
                other machines. By default it waits 60s, plus the time that the health check needs
                and that the unit takes to stop and start.

                With --everywhere, init runs those commands itself; see raftctl help update. It can then
                be repeated. With --from-keepalived, it also examines and stops keepalived on the
                other machines, and starts it there again if the takeover fails.

                With the default --election-timeout, the service keeps running if a machine or the
                network stalls for 2 s, and moves 3 s after a power cut. With 300ms it moves sooner,
                but even a short stall restarts it.

                The options that describe the service are those of raftd, with two different
                defaults. --on-exit defaults to resign. If the service is only a floating address
                with a health check, --check-on defaults to all, unless the check mentions that
                address.

                If init fails or is interrupted, it leaves the machine as it was. If a power cut
                interrupts it, run it again. To undo a successful init, run raftctl leave NAME
                --undo.

                init changes nothing and exits with 1 if this machine already has the cluster, or if
                another machine has the floating address. It does the same if another machine does
                not report the UDP port as closed, because the cluster may already exist there, and
                if the service runs here and fails the health check. It does not try a check that
                mentions a new floating address, a RAFT_ variable or raftctl.

                It also refuses a unit that would leave a container running, a gate or a script that
                would let another user become root, a second --check-command, and a check that finds
                raftd itself, as pgrep -f does.

                With --from-keepalived, init also stops and disables this machine's keepalived, and
                succeeds only when it has seen the cluster hold the addresses. Without
                --floating-ip, it takes all of keepalived's virtual addresses. It refuses, even with
                --force, while anything else would end with keepalived, such as a route or a notify
                script. Stop keepalived on the other machines first. After a failure, keepalived
                serves as before. With this option, init finishes even if its terminal hangs up, and
                succeeds if you repeat it.
                """,
            flags: ClusterFileEditor.flags + [
                .everywhere, .fromKeepalived, .forceInit, .untriedCheck, .dryRun,
            ]
                + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isRepeated: true)],
            trailingArguments: .init(
                "COMMAND ARG...", "the command to run on the leader, as the user raft"),
            excluding: Flag.excludedFromSetup,
            examples: [
                "raftctl init web db1 db2 db3 --floating-ip 10.0.1.99/24 --check-command 'curl -fsS localhost' --everywhere",
                "raftctl init web db1 db2 db3 --unit nginx --floating-ip 10.0.1.99/24",
                "raftctl init web db1 db2 db3 --check-command 'curl -fsS localhost' --from-keepalived",
                "raftctl init jobs db1 db2 --witness db3 --port 7002 -- /usr/bin/scheduler",
            ])
    ) { context in
        guard context.arguments.has(.everywhere) else {
            var initialization = try Initialization(context)
            return try initialization.run()
        }
        return try Rollout.run("init", in: context) { try $0.initialize() }
    }
}

/// One run of `raftctl init`, divided into its stages.
struct Initialization {
    let request: InitRequest
    private let interruptions: InterruptionMonitor
    private var executor: SetupExecutor

    private var context: CommandContext { executor.context }
    private var installation: Installation { executor.installation }
    private var isFromKeepalived: Bool { context.arguments.has(.fromKeepalived) }
    private var isEverywhere: Bool { context.arguments.has(.everywhere) }

    init(_ baseContext: CommandContext, within rollout: Rollout? = nil) throws {
        var context = baseContext
        let arguments = context.arguments
        if arguments.has(.fromKeepalived) { context.console.outliveTerminal() }
        // A mistake in the arguments is reported before one of the machine, if it can be.
        let takesAllAddresses = arguments.has(.fromKeepalived) && !arguments.has(.floatingAddress)
        let complete = takesAllAddresses ? nil : try InitRequest(arguments)
        let installation = try Installation(
            arguments.instanceName(), for: "init", isDryRun: context.isDryRun)
        let keepalived = Keepalived(installation: installation)
        request = try complete ?? InitRequest(arguments, addresses: keepalived.addressesToTake())
        interruptions =
            try rollout?.interruptions
            ?? InterruptionMonitor(
                saying:
                    "\nraftctl: interrupted; init will undo its changes when its current step ends\n"
            )
        executor = SetupExecutor(
            installation: installation, context: context, interruptionMonitor: interruptions)
    }

    func ownID() throws -> NodeID { try installation.ownID(in: request.file, owner: nil) }

    /// Returns whether an earlier `init` has created this very cluster here, and throws if this machine
    /// has another one.
    func isRepeated() throws -> Bool {
        let state = installation.installedState
        guard !state.hasUnfinishedInit, let blocker = state.reasonToRefuseInit else { return false }
        let installed = (try? installation.readText(of: state.paths.clusterFile)) ?? ""
        let settings = [installed, request.clusterFileText].map {
            ClusterFileEditor($0).shellArguments
        }
        guard executor.hasCompleted(request), settings[0] == settings[1] else {
            throw CommandError(blocker)
        }
        return true
    }

    /// Runs the stages, and calls `clearTheWay` once only the other machines can still be an obstacle.
    mutating func run(clearTheWay: () throws -> Void = {}) throws -> ExitStatus {
        if let status = try undoUnfinishedInit() { return status }
        if isFromKeepalived {
            try examineKeepalived()
            if executor.hasCompleted(request) {
                try clearTheWay()
                return try executor.retireKeepalived(for: request)
            }
        }
        let setup = try checkThisMachine()
        try clearTheWay()
        // In a dry run, keepalived still runs on the other machines, and may hold the addresses there.
        let isWayClear = !(isFromKeepalived && isEverywhere && context.isDryRun)
        executor.reservation = try setup.reservePortAndProbeOtherMachines(
            isForced: request.isForced, probesAddresses: isWayClear)
        if isFromKeepalived, isWayClear {
            try executor.keepalived.confirmHoldsAny(of: setup.service.options.addresses)
        }
        printWarnings(of: setup)
        try tryHealthCheck(of: setup)
        return try createCluster(setup)
    }

    func examineKeepalived() throws {
        try executor.keepalived.confirmCanBeReplaced(by: request.service, context.console)
    }

    /// Undoes an earlier `init` that was interrupted, if there is one.
    ///
    /// - Returns: The exit status of a dry run, which cannot go on because it has undone nothing.
    private func undoUnfinishedInit() throws -> ExitStatus? {
        guard installation.installedState.hasUnfinishedInit else { return nil }
        let facts = try installation.readMachineFacts(cluster: request.name)
        let undo = SetupPlan.undoingInit(on: facts, data: .setAside)
        if !context.isDryRun { context.console.printNotice("undoing an unfinished init") }
        try executor.run(undo)
        guard context.isDryRun else { return nil }
        try request.makeValidatedSetup(on: installation).rejectUnsupportedUnits()
        try installation.rejectScriptsThatExposeRoot(in: request.service)
        context.console.printNotice(
            "init would first undo an unfinished init, and then begin again")
        return try context.reportDryRun(undo, installation.paths)
    }

    /// Throws if this machine cannot run the cluster and its service, or could not do so safely.
    private func checkThisMachine() throws -> ValidatedSetup {
        if let blocker = installation.installedState.reasonToRefuseInit {
            throw CommandError(blocker)
        }
        let setup = try request.makeValidatedSetup(on: installation)
        let addresses = setup.service.options.addresses
        try setup.rejectUnsupportedUnits()
        try setup.rejectCheckThatFindsPeer(installation.paths)
        try installation.rejectScriptsThatExposeRoot(in: setup.files.service)
        try setup.checkThatNoName(resolvesTo: addresses)
        try setup.checkThatNoNameIsMulticast()
        if let taken = addresses.first(where: LocalNetwork().hasWithLifetime) {
            throw CommandError(
                "this machine has \(taken.host) already, from another cluster or DHCP")
        }
        return setup
    }

    private func printWarnings(of setup: ValidatedSetup) {
        let addresses = setup.service.options.addresses
        let expected = isFromKeepalived ? addresses.map(\.takeoverWarning) : []
        for warning in setup.warnings where !expected.contains(warning) {
            context.console.printNotice("warning: \(warning)")
        }
    }

    /// Throws if the service runs here and fails its new health check.
    private func tryHealthCheck(of setup: ValidatedSetup) throws {
        var trial = try installation.gatherTrialInputs(for: setup.service, nil, context.arguments)
        // Test the health check even if a leftover drop-in already contains it, because that does
        // not prove that it works.
        trial.knownChecks = []
        switch trial.decision {
        case .notNew: break
        // No running service is at stake, and the peer tries the check in a moment.
        case .skip where setup.service.kind == .address && !trial.isWaived: break
        case .skip(let reason):
            context.console.printNotice(
                "the health check is untried, because \(reason); if it does not pass once this "
                    + "machine \(setup.service.kind.keeps), init undoes its changes")
        case .run:
            let failure = try installation.runHealthCheck(
                of: setup.service, id: setup.id, in: setup.configuration, nil)
            try interruptions.throwIfInterrupted()
            if let failure {
                throw HealthCheckTrial.failedTrialError(
                    failure, remedy: "Correct --check-command",
                    ifTooEarly: setup.service.adviceAfterFailedCheck(cluster: request.name))
            }
        }
    }

    /// Builds the plan and carries it out, or only prints it in a dry run.
    private func createCluster(_ setup: ValidatedSetup) throws -> ExitStatus {
        let addresses = setup.service.options.addresses
        var facts = try installation.readMachineFacts(for: setup)
        if isFromKeepalived { facts.keepalived = try executor.keepalived.readFacts(for: addresses) }
        let plan = SetupPlan.initializingCluster(request, setup, on: facts)
        try interruptions.throwIfInterrupted()
        try executor.run(plan)
        if context.isDryRun { return try context.reportDryRun(plan, installation.paths) }
        printWarningsAfterStart(of: setup, on: facts)
        try printSummary(ownID: setup.id)
        return .done
    }

    private func printWarningsAfterStart(of setup: ValidatedSetup, on facts: MachineFacts) {
        // A unit that was stopped before shows only now where its processes run.
        let escapes = setup.units.compactMap {
            try? InstalledUnit($0).escapedProcessWarning(cleanup: setup.service.options.cleanup)
        }
        for warning in escapes where !setup.warnings.contains(warning) {
            context.console.printNotice("warning: \(warning)")
        }
        for gate in facts.obsoleteGateDropInPaths(after: setup) {
            context.console.printNotice(
                "\(gate) blocks a unit that is not part of the service; remove the file")
        }
    }

    /// Describes the new cluster, and prints the commands that add the other machines.
    private func printSummary(ownID id: NodeID) throws {
        try context.console.write(
            lines: [
                request.timingSummary, request.service.healthCheckScopeNotice,
                request.preferredMachineNotice(ownID: id),
                isFromKeepalived ? request.keepalivedSummary : nil,
            ]
            .compactMap(\.self))
        guard !isEverywhere else { return }
        let subject =
            request.service.raftdArguments.isEmpty ? "leads" : "\(request.service.kind.keeps) of"
        try context.console.write(
            lines: ["This machine \(subject) \(request.name), as peer \(id). Next, run:", ""]
                + request.nextCommands(ownID: id).map { "  \($0.line)" })
    }
}

extension InitRequest {
    /// Generates the cluster's key, and checks that this machine can run the first peer and the
    /// service.
    fileprivate func makeValidatedSetup(on installation: Installation) throws -> ValidatedSetup {
        let id = try installation.ownID(in: file, owner: nil)
        guard file.peer(id)?.priority != 0 else {
            throw CommandError(
                "this machine is a witness; run init on one that \(service.kind.keeps)")
        }
        let files = SharedClusterFiles(
            clusterFileText: clusterFileText, keyFileText: KeyFile.randomKeyLine(), service: service
        )
        return try installation.validateSetup(files, file, as: id, running: service)
    }
}

extension ValidatedSetup {
    /// Makes sure that no other machine already runs this cluster or has one of its floating
    /// addresses.
    ///
    /// The method probes the cluster's port on each other machine. The port must be closed, which
    /// shows that no peer runs there. Unless `isForced` is true, it probes again at least 600 ms
    /// after the first probe began.
    ///
    /// The second probe guards against a race with an `init` that is already running on another
    /// machine, say db2. That `init` releases its port for a moment, just before its peer binds the
    /// port. A single probe at that moment would find the port closed, and both machines would
    /// bootstrap a cluster.
    ///
    /// - Returns: A reservation that holds this machine's port until its peer starts.
    fileprivate func reservePortAndProbeOtherMachines(isForced: Bool, probesAddresses: Bool) throws
        -> PortReservation
    {
        let reservation = PortReservation(configuration.peers[0].address.port)
        let secondProbeTime = Instant.now + .milliseconds(600)
        try checkPortIsClosedOnOtherMachines(isForced: isForced)
        if probesAddresses,
            let conflict = try AddressProbe(service.options.addresses).findConflict()
        {
            throw CommandError(
                "another machine has \(conflict.address.host) already: \(conflict.hardwareAddress)")
        }
        _ = try Poll.wait(for: [], until: secondProbeTime)
        if !isForced { try checkPortIsClosedOnOtherMachines(isForced: false) }
        return reservation
    }

    /// Probes the cluster's port on the other machines, and throws unless each replies that the
    /// port is closed.
    ///
    /// If `isForced` is true, a machine that does not respond at all is accepted too.
    private func checkPortIsClosedOnOtherMachines(isForced: Bool) throws {
        guard configuration.peers.count > 1 else { return }
        let client = try ClusterClient(configuration)
        // Linux sends this machine only one ICMP "port unreachable" a second. A local peer that
        // keeps calling a missing member would receive all of them, so retry much more often than a
        // peer does.
        var query = client.makeQuery(
            .state, RetryPolicy(retries: [.milliseconds(3)], pollInterval: nil))
        query.restrict(
            toPeersAt: configuration.peers.indices.filter { configuration.peers[$0].id != id })
        try client.runQuery(&query, until: .now + .milliseconds(3_500))
        let others = query.makeClusterView(of: configuration, at: .now).peers.filter { $0.id != id }
        if let blocker = InitRequest.existingClusterError(among: others, isForced: isForced) {
            throw CommandError(blocker)
        }
    }
}
