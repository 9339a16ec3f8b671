internal import Raft
internal import RaftWire

/// How the files on the disk differ from those in use, as the last reload has shown.
struct Reloads: Hashable, Sendable {
    fileprivate var fileRefusal: String?
    var areKeysRefused = false

    /// The keys of the file that take effect only after a restart.
    fileprivate(set) var restartKeys: [String] = []

    /// Whether this peer has to restart to run a new service; until then, `preempt` is suspended.
    ///
    /// Suppose that one update changes the service and prefers peer 2. If leader 1 handed over at
    /// once, peer 2 would start the old service, and move it twice more for its own restart. Instead
    /// the leader restarts last, and then hands over to the highest priority anyway.
    var isServiceOutdated: Bool { restartKeys.contains("service") }

    /// A reloaded file with other ids, which takes effect when this peer has a record.
    fileprivate var nextFile: ClusterFile?

    /// A reload that gives a member's address away, and when it shows whether that member still runs.
    fileprivate(set) var held: Held?

    /// The machines of a refused file that keeps no member; they must learn that this cluster exists.
    var unwanted: PeerDirectory?

    /// Until when the machines of a file that keeps no address are greeted at a quick pace.
    fileprivate(set) var hurriesUntil = Instant.zero

    struct Held: Hashable {
        let change: ConfigurationChange

        /// The members whose addresses the file gives to other ids.
        let displaced: [NodeID]
        let until: Instant
    }

    /// Why the reload was refused, short enough for a reply; `nil` if it was not.
    ///
    /// Anybody may ask for this, so it says nothing about the content of the key file.
    var refusal: String? {
        fileRefusal?.cut(to: 240) ?? (areKeysRefused ? "the key file is bad; see its log" : nil)
    }
}

extension RaftServer {
    /// Applies a reloaded file, unless it cannot be right.
    mutating func reload(_ change: ConfigurationChange, _ turn: inout Turn) {
        turn.output.actions.logLevel = change.logLevel
        guard let file = change.file else { return accept(change, &turn) }
        reloads.nextFile = nil
        reloads.unwanted = nil
        reloads.held = nil
        let displaced =
            file == settings.file
            ? [] : members.displacements(by: file, node, address: address).map(\.owner)
        guard !displaced.isEmpty, !displaced.contains(node.id) else {
            return apply(file, of: change, &turn)
        }
        // Only probes show whether they run: a follower is silent, and another may just have stopped.
        reloads.held = .init(
            change: change, displaced: displaced, until: turn.now + node.patience * 3 / 2)
    }

    /// Applies or refuses a reload that has waited for a member to fall silent.
    mutating func endHeldReload(_ turn: inout Turn) {
        guard let held = reloads.held, let file = held.change.file, turn.now >= held.until
        else { return }
        reloads.held = nil
        apply(file, of: held.change, &turn)
    }

    private mutating func apply(
        _ file: ClusterFile, of change: ConfigurationChange, _ turn: inout Turn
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
        switch members.outcome(of: file, node, address: address, at: turn.now) {
        case .applied: use(file, &turn)
        case .postponed:
            reloads.nextFile = file
            change.file = nil
            if !change.restartKeys.contains("peers") { change.restartKeys.append("peers") }
            settings.mayBootstrap = file.mayBootstrap
        case .refused(let mistake, let keepsNoMember):
            if keepsNoMember {
                let unknown = file.peers.filter { !peers.ids.contains($0.id) && $0.id != node.id }
                reloads.unwanted = PeerDirectory(unknown, family: peers.family, at: turn.now)
            }
            return refuseReload(because: mistake, &turn)
        }
        followOrders(&turn)
        accept(change, &turn)
    }

    /// Where this peer looks for a member at present, itself included.
    private func address(of id: NodeID) -> String? {
        id == node.id ? settings.address(of: id) : peers.address(of: id)
    }

    private mutating func accept(_ change: ConfigurationChange, _ turn: inout Turn) {
        reloads.fileRefusal = nil
        reloads.restartKeys = change.restartKeys
        turn.note(.configurationRead(change))
    }

    mutating func refuseReload(because reason: String, _ turn: inout Turn) {
        reloads.fileRefusal = reason
        turn.note(.configurationRefused(reason))
    }

    /// Applies a file that has waited for the first record, and so needs no restart after all.
    mutating func useNextFile(_ turn: inout Turn) {
        guard let file = reloads.nextFile.take() else { return }
        let own = file.peers.first { $0.id == node.id }?.address
        if own == nil || own == settings.address(of: node.id) {
            reloads.restartKeys.removeAll { $0 == "peers" }
        }
        use(file, &turn)
    }

    private mutating func use(_ file: ClusterFile, _ turn: inout Turn) {
        if file.isProbing != settings.timing.isProbing { step(.probing(file.isProbing), &turn) }
        settings.file = file
        digest = settings.digest
        updateDirectory(&turn)
        step(.file(file.membership), &turn)
    }
}
