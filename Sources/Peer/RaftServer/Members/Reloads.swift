internal import Raft
internal import RaftWire

/// The result of the last configuration reload: what was refused, and what has not taken effect
/// yet.
struct Reloads: Hashable, Sendable {
    fileprivate var fileRefusal: String?
    var areKeysRefused = false

    /// The changed keys of the cluster file that take effect only after a restart.
    fileprivate(set) var restartKeys: [String] = []

    /// Whether the configured service has changed, so that this peer must restart to run the new
    /// one.
    ///
    /// Until the restart, the `preempt` setting is ignored.
    ///
    /// Suppose that one update changes the service and also gives peer 2 the highest priority. If
    /// leader 1 handed over at once, peer 2 would start the old service, and its own restart would
    /// move the service twice more. Instead, the leader restarts last, and then hands over to the
    /// peer with the highest priority anyway.
    var isServiceOutdated: Bool { restartKeys.contains("service") }

    /// A reloaded cluster file with different peer ids, which cannot take effect until this peer
    /// has a membership record.
    fileprivate var nextFile: ClusterFile?

    /// A reload that gives a member's address to another id, and that waits until probes have shown
    /// whether the member is still running.
    fileprivate(set) var held: Held?

    /// The machines listed in a cluster file that was refused because it keeps none of the members.
    ///
    /// This peer probes them, so that they learn that the cluster exists and do not bootstrap a
    /// second one.
    var unwanted: PeerDirectory?

    /// Until when new machines are probed every 20 ms instead of every 100 ms.
    ///
    /// This applies after a reload that replaces every address, because those machines could elect
    /// a leader of their own at once.
    fileprivate(set) var hurriesUntil = Instant.zero

    struct Held: Hashable {
        let change: ConfigurationChange

        /// The members whose addresses the new cluster file gives to other ids.
        let displaced: [NodeID]
        let until: Instant
    }

    /// Why the last reload was refused, shortened to fit into a reply.
    ///
    /// The value is `nil` if the reload was accepted.
    ///
    /// Anybody can query this text, so it reveals nothing about the contents of the key file.
    var refusal: String? {
        fileRefusal?.cut(to: 240) ?? (areKeysRefused ? "the key file is bad; see its log" : nil)
    }
}

extension RaftServer {
    /// Handles a reloaded configuration by applying it, postponing it, or refusing it if the
    /// cluster file cannot be right.
    mutating func reload(_ change: ConfigurationChange, _ turn: inout ServerStep) {
        turn.output.actions.logLevel = change.logLevel
        guard let file = change.file else { return accept(change, &turn) }
        reloads.nextFile = nil
        reloads.unwanted = nil
        reloads.held = nil
        let displaced =
            file == settings.file
            ? [] : members.reassignedAddresses(by: file, node, address: address).map(\.owner)
        guard !displaced.isEmpty, !displaced.contains(node.id) else {
            return apply(file, of: change, &turn)
        }
        // Wait for probes to show whether the displaced members are running. Past traffic does not
        // show that: followers do not talk to each other, and a member that was heard recently may
        // just have stopped.
        reloads.held = .init(
            change: change, displaced: displaced, until: turn.now + node.contactTimeout * 3 / 2)
    }

    /// Applies or refuses a reload that gives a member's address to another id, once probes have
    /// had time to show whether that member is still running.
    mutating func endHeldReload(_ turn: inout ServerStep) {
        guard let held = reloads.held, let file = held.change.file, turn.now >= held.until
        else { return }
        reloads.held = nil
        apply(file, of: held.change, &turn)
    }

    private mutating func apply(
        _ file: ClusterFile, of change: ConfigurationChange, _ turn: inout ServerStep
    ) {
        var change = change
        guard file != settings.file else {
            change.file = nil
            return accept(change, &turn)
        }
        let isAllNew = !file.peers.contains { new in
            settings.peers.contains { $0.address == new.address }
        }
        reloads.hurriesUntil = isAllNew ? turn.now + .seconds(600) : .zero
        switch members.reloadOutcome(of: file, node, address: address, at: turn.now) {
        case .applied: use(file, &turn)
        case .postponed:
            reloads.nextFile = file
            change.file = nil
            if !change.restartKeys.contains("peers") { change.restartKeys.append("peers") }
            settings.mayBootstrap = file.mayBootstrap
        case .refused(let reason, let keepsNoMember):
            if keepsNoMember {
                let unknown = file.peers.filter { !peers.ids.contains($0.id) && $0.id != node.id }
                reloads.unwanted = PeerDirectory(unknown, family: peers.family, at: turn.now)
            }
            return refuseReload(because: reason, &turn)
        }
        followOrders(&turn)
        accept(change, &turn)
    }

    /// Returns the address that this peer currently uses for a member, which may be this peer
    /// itself.
    private func address(of id: NodeID) -> String? {
        id == node.id ? settings.address(of: id) : peers.address(of: id)
    }

    private mutating func accept(_ change: ConfigurationChange, _ turn: inout ServerStep) {
        reloads.fileRefusal = nil
        reloads.restartKeys = change.restartKeys
        turn.log(.configurationRead(change))
    }

    mutating func refuseReload(because reason: String, _ turn: inout ServerStep) {
        reloads.fileRefusal = reason
        turn.log(.configurationRefused(reason))
    }

    /// Applies a cluster file that was postponed until this peer had a membership record.
    ///
    /// The changed list of peers then no longer requires a restart, unless this peer's own address
    /// has changed.
    mutating func useNextFile(_ turn: inout ServerStep) {
        guard let file = reloads.nextFile.take() else { return }
        let own = file.peers.first { $0.id == node.id }?.address
        if own == nil || own == settings.address(of: node.id) {
            reloads.restartKeys.removeAll { $0 == "peers" }
        }
        use(file, &turn)
    }

    private mutating func use(_ file: ClusterFile, _ turn: inout ServerStep) {
        if file.isProbing != settings.timing.isProbing { step(.probing(file.isProbing), &turn) }
        settings.file = file
        digest = settings.digest
        updateDirectory(&turn)
        step(.file(file.membership), &turn)
    }
}
