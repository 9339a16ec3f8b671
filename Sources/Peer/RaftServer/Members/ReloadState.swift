internal import Raft
internal import RaftWire

/// The result of the last configuration reload: what was refused, and what has not taken effect
/// yet.
struct ReloadState: Hashable, Sendable {
    fileprivate var fileRefusal: String?
    var areKeysRefused = false

    /// The changed keys of the cluster file that take effect only after a restart.
    fileprivate(set) var restartKeys: [String] = []

    /// Whether a reload has changed the service's configuration, which takes effect only after this
    /// peer restarts.
    ///
    /// Until then, the leader does not hand over to a peer of higher priority, even if `preempt` is
    /// set.
    ///
    /// Suppose that one update changes the service and also gives peer 2 the highest priority. If
    /// leader 1 handed over at once, peer 2 would start the old service. Peer 2 would then have to
    /// restart, which moves the service away and back again. Instead, peer 1 keeps leading and
    /// restarts last. Its shutdown hands over to peer 2 anyway.
    var isServiceOutdated: Bool { restartKeys.contains(StateReport.serviceRestartKey) }

    /// A reloaded cluster file that cannot be applied yet.
    ///
    /// The file changes the peer ids, and such a change must wait until this peer has a membership
    /// record.
    fileprivate var postponedFile: ClusterFile?

    /// A reload that is on hold while this peer checks whether a member is still running.
    ///
    /// The check is needed when the new cluster file assigns that member's address to a different
    /// peer id.
    fileprivate(set) var awaitingProbes: ReloadAwaitingProbes?

    /// The machines listed in a refused cluster file.
    ///
    /// The value is set only if the file was refused because it contains none of the current
    /// members.
    ///
    /// This peer probes those machines, so that they learn that the cluster exists and do not
    /// bootstrap a second one.
    var peersOfRefusedFile: PeerDirectory?

    /// Until this time, new machines are probed every 20 ms instead of every 100 ms.
    ///
    /// Fast probing begins when a reload replaces every address in the cluster file. The new
    /// machines could then elect a leader of their own at once, so they must learn of this cluster
    /// quickly.
    fileprivate(set) var fastProbingEnd = Instant.zero

    struct ReloadAwaitingProbes: Hashable {
        let change: ConfigurationChange

        /// The members that would lose their addresses to other ids under the new cluster file.
        let displaced: [NodeID]
        let until: Instant
    }

    /// Why the last reload was refused, cut to `Limits.reportedTextBytes`.
    ///
    /// The value is `nil` if the reload was accepted.
    ///
    /// Anybody can query this text, so it reveals nothing about the contents of the key file.
    var refusal: String? {
        fileRefusal?.truncated(toBytes: Limits.reportedTextBytes)
            ?? (areKeysRefused ? "the key file is bad; see its journal" : nil)
    }
}

extension RaftServer {
    /// Whether the last reload has refused neither file, or `nil` while that is still undecided.
    package var isReloadAccepted: Bool? {
        reloadState.awaitingProbes == nil ? reloadState.refusal == nil : nil
    }

    /// Applies, postpones or refuses a reloaded configuration.
    mutating func reload(_ change: ConfigurationChange, _ step: inout ServerStep) {
        step.output.actions.logLevel = change.logLevel
        guard let file = change.file else { return acceptReload(change, &step) }
        reloadState.postponedFile = nil
        reloadState.peersOfRefusedFile = nil
        reloadState.awaitingProbes = nil
        let displaced =
            file == settings.file
            ? [] : membersPolicy.reassignedAddresses(by: file, node, address: address).map(\.owner)
        guard !displaced.isEmpty, !displaced.contains(node.id) else {
            return applyReloadedClusterFile(file, of: change, &step)
        }
        // Wait for probes to show whether the displaced members are running. Past traffic does not
        // show that: followers do not talk to each other, and a member that was heard recently may
        // just have stopped.
        reloadState.awaitingProbes = .init(
            change: change, displaced: displaced, until: step.now + node.contactTimeout * 3 / 2)
    }

    /// Applies or refuses a reload that was put on hold, once its waiting time is over.
    ///
    /// A reload is put on hold if it assigns a member's address to a different peer id. During the
    /// wait, probes show whether that member is still running.
    mutating func finishReloadAfterProbing(_ step: inout ServerStep) {
        guard let pending = reloadState.awaitingProbes, let file = pending.change.file,
            step.now >= pending.until
        else { return }
        reloadState.awaitingProbes = nil
        applyReloadedClusterFile(file, of: pending.change, &step)
    }

    private mutating func applyReloadedClusterFile(
        _ file: ClusterFile, of change: ConfigurationChange, _ step: inout ServerStep
    ) {
        var change = change
        guard file != settings.file else {
            change.file = nil
            return acceptReload(change, &step)
        }
        let isAllNew = !file.peers.contains { new in
            settings.peers.contains { $0.address == new.address }
        }
        reloadState.fastProbingEnd = isAllNew ? step.now + .seconds(600) : .zero
        switch membersPolicy.reloadOutcome(of: file, node, address: address, at: step.now) {
        case .applied: switchToFile(file, &step)
        case .postponed:
            reloadState.postponedFile = file
            change.file = nil
            if !change.restartKeys.contains("peers") { change.restartKeys.append("peers") }
            settings.mayBootstrap = file.mayBootstrap
            settings.bootstrapConditions = file.bootstrapConditions
        case .refused(let reason, let keepsNoMember):
            if keepsNoMember {
                let unknown = file.peers.filter { !peers.ids.contains($0.id) && $0.id != node.id }
                reloadState.peersOfRefusedFile = PeerDirectory(
                    unknown, family: peers.family, at: step.now)
            }
            return refuseReload(because: reason, &step)
        }
        syncNodeWithPolicy(&step)
        acceptReload(change, &step)
    }

    /// Returns the address that this peer currently uses for a member, which may be this peer
    /// itself.
    private func address(of id: NodeID) -> String? {
        id == node.id ? settings.address(of: id) : peers.address(of: id)
    }

    private mutating func acceptReload(_ change: ConfigurationChange, _ step: inout ServerStep) {
        reloadState.fileRefusal = nil
        reloadState.restartKeys = change.restartKeys
        step.log(.configurationReloaded(change))
    }

    mutating func refuseReload(because reason: String, _ step: inout ServerStep) {
        reloadState.fileRefusal = reason
        step.log(.configurationRefused(reason))
    }

    /// Applies the postponed cluster file, if there is one, now that this peer has a membership
    /// record.
    ///
    /// While the file was postponed, its list of peers was reported as needing a restart. That
    /// report is withdrawn, unless the file changes this peer's own address.
    mutating func applyPostponedClusterFile(_ step: inout ServerStep) {
        guard let file = reloadState.postponedFile.take() else { return }
        let own = file.peers.first { $0.id == node.id }?.address
        if own == nil || own == settings.address(of: node.id) {
            reloadState.restartKeys.removeAll { $0 == "peers" }
        }
        switchToFile(file, &step)
    }

    private mutating func switchToFile(_ file: ClusterFile, _ step: inout ServerStep) {
        if file.failover != settings.timing.failover { stepNode(.failover(file.failover), &step) }
        settings.file = file
        digest = settings.digest
        rebuildPeerDirectory(&step)
        stepNode(.file(file.membership), &step)
    }
}
