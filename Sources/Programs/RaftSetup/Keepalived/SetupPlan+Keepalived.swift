internal import RaftControlKit
internal import RaftResources
internal import RaftVerdict

// In both directions, the old program serves for as long as it can, and the last word belongs to
// the addresses that the machine has after that program has let go.
extension SetupPlan {
    // MARK: From keepalived

    /// Returns the steps that stop keepalived before the first peer starts, if the two cannot run
    /// side by side.
    ///
    /// With `use_vmac`, the address would be on two interfaces. With a unit, keepalived's scripts
    /// would react to the restart of that unit, or start it themselves.
    static func stepsToStopKeepalivedEarly(for service: ServiceDefinition, on facts: MachineFacts)
        -> [SetupStep]
    {
        guard let keepalived = facts.keepalived, keepalived.isRunning,
            keepalived.usesOwnInterface || service.kind != .address
        else { return [] }
        return [.stop(Keepalived.unit), .confirmKeepalivedHasEnded]
    }

    /// Returns the steps that stop and disable keepalived once the cluster serves.
    static func stepsToRetireKeepalived(for service: ServiceDefinition, on facts: MachineFacts)
        -> [SetupStep]
    {
        guard let keepalived = facts.keepalived else { return [] }
        let isRetired = !keepalived.isRunning && !keepalived.isEnabled
        return (isRetired ? [] : disableSteps(for: Keepalived.unit, kind: keepalived.unitFileKind))
            + [.confirmKeepalivedHasEnded, .awaitClusterAddresses(service.options.addresses)]
    }

    /// Returns the shell commands with which the undo of `init` brings keepalived back.
    ///
    /// keepalived may track a unit, and the unit may listen at keepalived's address. So the units
    /// get a try here, and the caller starts them again afterwards.
    static func commandsToRestoreKeepalived(on facts: MachineFacts) -> [String] {
        guard let keepalived = facts.keepalived else { return [] }
        let enabling = keepalived.isEnabled ? ["systemctl enable \(Keepalived.unit)"] : []
        guard keepalived.isRunning else { return enabling }
        let hosts = facts.addresses.compactMap { FloatingAddress($0.cidr)?.host }
        func wait(for hosts: [String], upTo limit: Duration) -> String {
            "timeout \(limit.components.seconds) sh -c 'for host; do "
                + "until ip address show to $host | grep -q .; do sleep 0.1; done; done' "
                + "sh \(hosts.joined(separator: " "))"
        }
        // With `no_track`, a keepalived that still runs does not notice that an address is gone.
        let restart =
            "! systemctl is-active --quiet \(Keepalived.unit) || "
            + "\(wait(for: hosts, upTo: .seconds(2))) || systemctl restart \(Keepalived.unit)"
        let waits = hosts.map { host in
            wait(for: [host], upTo: Keepalived.startTimeout)
                + " || { echo keepalived has not added \(host) again; false; }"
        }
        return facts.runningUnits.map { "\(startCommand(for: $0)) || true" }
            + [restart, startCommand(for: Keepalived.unit)] + enabling + waits
    }

    /// Returns the plan of `raftctl init --from-keepalived` for a cluster that an earlier command
    /// has completed.
    ///
    /// keepalived stops only if that cluster serves, and a failure leaves the cluster alone.
    static func retiringKeepalived(for service: ServiceDefinition, on facts: MachineFacts)
        -> SetupPlan
    {
        var undo: [SetupStep] = []
        if facts.keepalived?.isRunning == true { undo.append(.start(Keepalived.unit)) }
        if facts.keepalived?.isEnabled == true { undo.append(.enable(Keepalived.unit)) }
        return SetupPlan(
            steps: [.awaitClusterAddresses(service.options.addresses)]
                + stepsToRetireKeepalived(for: service, on: facts),
            undo: .revert(undo, outcome: "keepalived and \(facts.paths.name) are as they were"))
    }

    // MARK: To keepalived

    /// Returns the plan of `raftctl leave --undo --to-keepalived`.
    ///
    /// Nothing of the cluster is lost before keepalived holds the addresses, so that a failure can
    /// start the peer again. The units start before that moment and again after it, because
    /// keepalived may track them, and they may listen at its addresses.
    static func leavingToKeepalived(
        _ addresses: [FloatingAddress], units: [UnitName], on facts: MachineFacts
    ) -> SetupPlan {
        let keepalived = facts.keepalived ?? Keepalived.Facts()
        guard keepalived.unitFileKind != .unavailable else {
            return SetupPlan(steps: [.refuse(Keepalived.missingUnitProblem)])
        }
        var preparation: [SetupStep] = [.announce("waiting for keepalived to become MASTER")]
        if !keepalived.isRunning { preparation.append(.start(Keepalived.unit)) }
        // Without a peer there is no service to protect, and none that keepalived could track.
        preparation.append(.awaitKeepalivedReadiness(addresses, mustBeMaster: facts.peer != nil))
        if !keepalived.isEnabled { preparation.append(.enable(Keepalived.unit)) }

        let gates = units.map(facts.gateDropInPath)
        var handOver = gates.map(SetupStep.removeDropIn) + (gates.isEmpty ? [] : [.reloadSystemd])
        handOver += units.map { .tryToStart("\($0)") }
        handOver.append(
            .awaitKeepalivedAddresses(addresses, mayBeSlow: !units.isEmpty || facts.peer == nil))
        handOver += units.map { .start("\($0)") }

        var removal = leavingAndRestoringUnits(
            units, isLastMember: true, afterStop: handOver + [.commit], on: facts
        ).steps
        // The last step removes the note, after which only this file tells of the cluster.
        removal.insert(.write(facts.paths.keepalivedMarker, text: ""), at: removal.count - 1)
        return SetupPlan(
            steps: preparation + removal,
            undo: returningToRaft(addresses, gates: gates, keepalived, on: facts))
    }

    /// Returns the undo of `leavingToKeepalived`, whose steps do no harm if the plan has failed
    /// early.
    private static func returningToRaft(
        _ addresses: [FloatingAddress], gates: [String], _ keepalived: Keepalived.Facts,
        on facts: MachineFacts
    ) -> UndoStrategy {
        var steps: [SetupStep] = keepalived.isRunning ? [] : [.stop(Keepalived.unit)]
        steps += gates.map { .restore($0, facts.files[$0]) }
        if !gates.isEmpty { steps.append(.reloadSystemd) }
        let hasPeer = facts.peer != nil || facts.installedState.hasDropIn
        if hasPeer { steps.append(.start(facts.paths.peerUnit)) }
        if !keepalived.isEnabled {
            // A keepalived that was running before must not be stopped.
            steps += disableSteps(for: Keepalived.unit, kind: keepalived.unitFileKind)
                .filter { $0 != .stop(Keepalived.unit) }
        }
        if hasPeer { steps.append(.awaitClusterAddresses(addresses)) }
        return .revert(
            steps, outcome: hasPeer ? "raft serves as before" : "this machine is as it was")
    }
}

extension SetupPaths {
    /// An empty file that lets a repeated `leave --to-keepalived` tell its own success from a
    /// mistyped name.
    var keepalivedMarker: String { "\(dataDirectory).undone/to-keepalived" }
}
