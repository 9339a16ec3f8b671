internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

extension Flag {
    static let fromKeepalived = Flag(
        "--from-keepalived", "take over the addresses of this machine's keepalived")
    static let toKeepalived = Flag(
        "--to-keepalived", "with --undo, hand the floating addresses to this machine's keepalived")
}

// The parts of `init` and `leave` that only `--from-keepalived` and `--to-keepalived` need.
extension SetupExecutor {
    var keepalived: Keepalived { Keepalived(installation: installation) }

    /// Whether an earlier command has completed the cluster that `request` describes.
    func hasCompleted(_ request: InitRequest) -> Bool {
        let file = try? ClusterConfiguration.load(installation.paths.clusterFile)
        return installation.installedState.incompleteSetupProblem == nil
            && file?.peers.map(\.address) == request.file.peers.map(\.address)
            && installation.configuredService == request.service.resolvingUnitAliases
    }

    /// Runs `init --from-keepalived` for a cluster that exists, which leaves only keepalived to
    /// stop.
    func retireKeepalived(for request: InitRequest) throws -> ExitStatus {
        let addresses = request.service.options.addresses
        var facts = try installation.readMachineFacts(cluster: request.name)
        facts.keepalived = try keepalived.readFacts(for: addresses)
        return try run(
            .retiringKeepalived(for: request.service, on: facts),
            thenPrint: [request.keepalivedSummary])
    }

    /// Runs `leave --undo --to-keepalived` on a machine that still has some of the cluster's files.
    func leaveToKeepalived(_ cluster: String) throws -> ExitStatus {
        let state = installation.installedState
        let name = state.paths.name
        if state.hasUnfinishedInit, let problem = state.incompleteSetupProblem {
            throw CommandError("\(problem), or undo it with raftctl leave \(name) --undo")
        }
        // An interrupted `leave` that has removed the cluster file has already started the units.
        let isOnlyMember = state.isOnlyMember(consulting: view)
        guard isOnlyMember || !state.hasConfiguration else {
            throw CommandError(
                "this machine is no member of \(name), so another one may hold the addresses; run "
                    + "raftctl leave \(name) --undo here, and add --to-keepalived on the only member"
            )
        }
        let service = try installation.serviceToRestore().options
        guard !service.addresses.isEmpty else {
            throw CommandError("\(name) has no floating address that keepalived could take")
        }
        try keepalived.rejectStrayProcesses()
        let units = isOnlyMember ? service.units : []
        var facts = try installation.readMachineFacts(cluster: cluster, units: units)
        facts.keepalived = try keepalived.readFacts(for: [])
        // An interrupted `leave` may have removed a gate, without which the peer could not return.
        for unit in units where state.hasDropIn {
            let path = facts.gateDropInPath(of: unit)
            guard facts.files[path] == nil else { continue }
            facts.files[path] = .init(text: try GatedUnit(unit, cluster: cluster).dropIn)
        }
        // While the peer was stopped, another keepalived may have become MASTER.
        if facts.peer == nil, let conflict = try AddressProbe(service.addresses).findConflict() {
            throw CommandError(
                "another machine (\(conflict.hardwareAddress)) has \(conflict.address.host); stop "
                    + "its keepalived, and try again")
        }
        // Ctrl-C must not end the command while neither program holds the addresses.
        context.console.signals?.catchInterruptions()
        return try run(
            .leavingToKeepalived(service.addresses, units: units, on: facts),
            thenPrint: facts.linesAfterUndo(of: units, isLastMember: true) + [
                "keepalived has taken over \(service.addresses.hostList), and is enabled."
            ])
    }

    /// Answers a `leave --undo --to-keepalived` that is repeated after its success.
    ///
    /// Another machine's keepalived may rightly hold the addresses by now.
    func confirmEarlierLeaveToKeepalived() throws -> ExitStatus {
        let facts = try keepalived.readFacts(for: [])
        let gone = "no longer has the cluster \(installation.paths.name)"
        guard facts.isRunning, facts.isEnabled else {
            throw CommandError(
                "this machine \(gone), but keepalived is stopped or disabled; run: systemctl enable "
                    + "--now keepalived")
        }
        return try run(
            SetupPlan(steps: []),
            thenPrint: ["This machine \(gone), and keepalived has taken over."])
    }

    /// Waits until a peer holds the floating addresses and runs the service.
    ///
    /// keepalived removes the addresses when it stops, and this machine's peer learns of that only
    /// a moment later. So the kernel has to confirm its report.
    func awaitClusterAddresses(_ addresses: [FloatingAddress]) throws {
        var context = context
        context.configurationPath = installation.paths.clusterFile
        let client = try context.makeClient()
        let own = installation.installedState.owner
        func isHolder(_ peer: PeerView, in view: ClusterView) -> Bool {
            guard let command = view.report(of: peer.id)?.command, command.holdsAddresses,
                command.state == .running || command.state == .failingCheck
            else { return false }
            return peer.id != own || addresses.allSatisfy(LocalNetwork().hasWithLifetime)
        }
        func hasHolder(_ view: ClusterView) -> Bool {
            view.peers.contains { isHolder($0, in: view) }
        }
        let deadline = Instant.now + Keepalived.startTimeout
        while true {
            let view = try client.fetchClusterView(until: .now + .seconds(1)) { hasHolder($0) }
            try interruptionMonitor?.throwIfInterrupted()
            if hasHolder(view) { return }
            let unit = installation.paths.peerUnit
            guard try installation.peerProcessID() != nil else {
                throw CommandError("\(unit) does not run; start it, and try again")
            }
            guard .now < deadline else {
                throw CommandError(
                    "the cluster does not hold \(addresses.hostList); see journalctl -u \(unit)")
            }
            Poll.sleep(for: .milliseconds(100))
        }
    }
}

extension Keepalived {
    /// The floating addresses of all clusters whose peer runs on this machine.
    private static var addressesOfRunningPeers: [FloatingAddress] {
        ProcessID.allInThisNetwork.compactMap(ServiceDefinition.init).flatMap(\.options.addresses)
    }

    /// Throws if keepalived does anything that would end with it, and warns of minor losses.
    func confirmCanBeReplaced(by service: ServiceDefinition, _ console: Console) throws {
        try confirmCanBeRetired()
        guard let report = try requireReportIfRunning() else { return }
        let losses = KeepalivedLosses(
            report: report, service: service.options,
            servedAddresses: Self.addressesOfRunningPeers,
            clusterExists: installation.installedState.hasConfiguration)
        if let refusal = losses.refusal { throw refusal }
        for setting in losses.minorLosses {
            console.printNotice("warning: \(setting) ends with keepalived")
        }
    }

    /// Returns the addresses for an `init --from-keepalived` that names none.
    func addressesToTake() throws -> [FloatingAddress] {
        // An earlier run of the same command may have stopped keepalived.
        let state = installation.installedState
        if state.hasConfiguration || state.hasUnfinishedInit {
            let earlier = try installation.serviceToRestore().options.addresses
            if !earlier.isEmpty { return earlier }
        }
        try rejectStrayProcesses()
        guard let report = try requireReportIfRunning() else {
            throw CommandError(
                "keepalived does not run here, so its addresses are unknown; start it, or name "
                    + "them with --floating-ip")
        }
        let served = Set(Self.addressesOfRunningPeers.map(\.address))
        let addresses = report.addresses.map(\.floating).filter { !served.contains($0.address) }
        guard !addresses.isEmpty else {
            throw CommandError(
                "keepalived has no virtual address that a new cluster could take; check "
                    + "keepalived.conf, or run init without --from-keepalived")
        }
        return addresses.distinct
    }
}

extension InitRequest {
    /// The line with which `init --from-keepalived` reports its success.
    var keepalivedSummary: String {
        "raft has taken over \(service.options.addresses.hostList), and keepalived is stopped and "
            + "disabled."
    }
}
