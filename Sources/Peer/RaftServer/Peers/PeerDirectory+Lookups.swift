internal import Raft

// A peer that is configured by name has the addresses from the last look-up. While a peer is silent,
// its name is looked up again and again, because addresses change. If a look-up fails, the peer keeps
// its addresses until another peer has them.
extension PeerDirectory {
    /// When the next look-up is due.
    func deadline(isLed: Bool) -> Instant? {
        var deadline: Instant?
        for index in entries.indices {
            deadline = entries[index].dueAt(isLed: isLed)?.orEarlier(deadline) ?? deadline
        }
        return deadline
    }

    /// Looks a name up at once, because the peer may have moved to another machine.
    mutating func lookUpAgain(_ id: NodeID, at now: Instant) {
        self[id]?.lookups.pause(for: .zero, from: now)
    }

    /// Orders the look-ups that are due.
    mutating func startLookups(isLed: Bool, _ turn: inout Turn) {
        let now = turn.now
        let due = entries.filter { $0.dueAt(isLed: isLed).map { now >= $0 } ?? false }.map(\.id)
        for id in due {
            self[id]?.lookups.begin()
            self[id]?.tryOtherName()
            turn.output.actions.lookups.append(id)
            turn.output.actions.names[id] = address(of: id)
        }
    }

    /// Notes the addresses of a name, and returns whether they are new; an empty list changes
    /// nothing.
    ///
    /// An address belongs to one peer: the one whose look-up had it last, because a host that is
    /// gone leaves its address to another one. But a peer that is heard keeps its addresses,
    /// because a name server may still have them for a host that is gone.
    mutating func resolve(_ id: NodeID, to endpoints: [SocketAddress], at now: Instant) -> Bool {
        guard let index = endLookup(of: id, at: now) else { return false }
        let others = entries.indices.filter { $0 != index }
        let taken = others.filter { entries[$0].keepsAddresses(at: now) }
            .flatMap { entries[$0].endpoints }
        let own = endpoints.filter { !taken.contains($0) }
        guard !own.isEmpty else { return false }
        for other in others { entries[other].endpoints.removeAll(where: own.contains) }
        if entries[index].outdated.map({ $0.endpoint == nil }) == true,
            entries[index].endpoints != own
        {
            entries[index].spare = entries[index].endpoints
        }
        if !entries[index].endpoints.isEmpty,
            !own.contains(where: entries[index].endpoints.contains)
        {
            entries[index].isRenamed = true
        }
        defer { entries[index].endpoints = own }
        return entries[index].endpoints != own
    }

    /// Notes that a look-up has failed, and returns whether the peer has no address at all.
    mutating func failLookup(of id: NodeID, at now: Instant) -> Bool {
        endLookup(of: id, at: now).map { entries[$0].endpoints.isEmpty && !entries[$0].isFormer }
            ?? false
    }

    private mutating func endLookup(of id: NodeID, at now: Instant) -> Int? {
        // A reload or a record may have replaced the name by an address, which no look-up corrects.
        guard let index = index(of: id), entries[index].isName else { return nil }
        entries[index].lookups.end(at: now)
        return index
    }
}

extension PeerDirectory.Entry {
    mutating func postponeLookup(at now: Instant) {
        if !endpoints.isEmpty { lookups.pause(for: PeerDirectory.patience, from: now) }
    }

    /// Whether its addresses are configured, or it was just heard.
    fileprivate func keepsAddresses(at now: Instant) -> Bool {
        !isName || heard.map { now < $0 + PeerDirectory.patience } ?? false
    }

    /// Turns from the record's address to the file's name or back, because the peer is silent.
    fileprivate mutating func tryOtherName() {
        guard let other = outdated, other.endpoint == nil, !lookups.isUrgent else { return }
        outdated = ClusterFile.Peer(id: id, address: address, endpoint: nil)
        address = other.address
    }

    fileprivate func dueAt(isLed: Bool) -> Instant? {
        isName && (!isFormer || lookups.isUrgent) ? lookups.deadline(isLed: isLed) : nil
    }
}
