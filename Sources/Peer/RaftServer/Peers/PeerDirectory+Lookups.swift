internal import Raft

// A peer that is configured by host name uses the addresses from the last DNS lookup. While the
// peer does not answer, its name is looked up repeatedly, because its addresses may have changed.
// If a lookup fails, the peer keeps its old addresses until they turn up for another peer.
extension PeerDirectory {
    /// Returns when the next DNS lookup is due, or `nil` if none is scheduled.
    func deadline(hasLeader: Bool) -> Instant? {
        var deadline: Instant?
        for index in entries.indices {
            deadline =
                entries[index].lookupDeadline(hasLeader: hasLeader)?.orEarlier(deadline) ?? deadline
        }
        return deadline
    }

    /// Makes a lookup of a peer's host name due at once, because the peer may have moved to another
    /// machine.
    mutating func lookUpAgain(_ id: NodeID, at now: Instant) {
        self[id]?.lookups.reschedule(after: .zero, from: now)
    }

    /// Asks the host process to start the DNS lookups that are due.
    mutating func startLookups(hasLeader: Bool, _ step: inout ServerStep) {
        let now = step.now
        let due = entries.filter {
            $0.lookupDeadline(hasLeader: hasLeader).map { now >= $0 } ?? false
        }.map(\.id)
        for id in due {
            self[id]?.lookups.beginLookup()
            self[id]?.switchToAlternateName()
            step.output.actions.lookups.append(id)
            step.output.actions.names[id] = address(of: id)
        }
    }

    /// Stores the result of a DNS lookup, and returns whether the peer's addresses have changed.
    ///
    /// `endpoints` must not contain a floating address. An empty result changes nothing.
    ///
    /// An address can belong to only one peer. Suppose that the lookup for peer 2 returns an
    /// address that peer 3 has in the directory. Normally peer 2 gets the address, because peer 3
    /// may be gone and its address reused. But if peer 3 was just heard, it keeps the address,
    /// because the name server's answer for peer 2 may be out of date.
    mutating func storeLookupResult(_ id: NodeID, endpoints: [SocketAddress], at now: Instant)
        -> Bool
    {
        guard let index = endLookup(of: id, at: now) else { return false }
        let others = entries.indices.filter { $0 != index }
        let taken = others.filter { entries[$0].areAddressesSafeFromReassignment(at: now) }
            .flatMap { entries[$0].endpoints }
        let own = endpoints.filter { !taken.contains($0) }
        guard !own.isEmpty else { return false }
        for other in others {
            entries[other].setEndpoints(entries[other].endpoints.filter { !own.contains($0) })
        }
        if entries[index].outdatedFileEntry.map({ $0.endpoint == nil }) == true,
            Set(entries[index].endpoints) != Set(own)
        {
            entries[index].alternateEndpoints = entries[index].endpoints
        }
        if !entries[index].endpoints.isEmpty,
            !own.contains(where: entries[index].endpoints.contains)
        {
            entries[index].hasUnconfirmedAddress = true
        }
        let isNew =
            entries[index].usesRememberedAddress || Set(entries[index].endpoints) != Set(own)
        entries[index].setEndpoints(own)
        entries[index].usesRememberedAddress = false
        entries[index].isNameResolved = true
        return isNew
    }

    /// Records that a DNS lookup has failed, and returns whether that is worth a warning.
    ///
    /// That is the case if the member has no address, or only a remembered one. Further failures in
    /// a row get no warning.
    mutating func recordLookupFailure(of id: NodeID, at now: Instant) -> Bool {
        guard let index = endLookup(of: id, at: now) else { return false }
        let entry = entries[index]
        entries[index].isNameResolved = false
        return (entry.endpoints.isEmpty || entry.usesRememberedAddress)
            && entry.isNameResolved != false && !entry.isFormerMember
    }

    private mutating func endLookup(of id: NodeID, at now: Instant) -> Int? {
        // During the lookup, a reload or a new membership record may have replaced the host name
        // with an IP address. The result of the lookup must not overwrite that address.
        guard let index = index(of: id), entries[index].needsLookup else { return nil }
        entries[index].lookups.endLookup(at: now)
        return index
    }
}

extension PeerDirectory.Entry {
    /// Replaces the peer's addresses, but keeps sending to the one that is known to work.
    fileprivate mutating func setEndpoints(_ new: [SocketAddress]) {
        guard isFirstEndpointProven || lastAnswer != nil, let first = endpoints.first,
            new.contains(first)
        else {
            endpoints = new
            isFirstEndpointProven = false
            lastAnswer = nil
            return
        }
        endpoints = [first] + new.filter { $0 != first }
    }

    /// Makes the address from which the peer has just been heard the one to send to, and returns
    /// whether it is that disk's first answer from there.
    ///
    /// An address that still works is kept. Otherwise two peers whose datagrams cross could change
    /// their addresses with every heartbeat.
    ///
    /// `isMember` says whether the sender has the member's disk. A sender with another disk cannot
    /// draw the datagrams away from a proven address. Suppose that db3 was replaced, and that its
    /// name still resolves to both machines. If the leader followed the old machine while the new
    /// one reboots, the old machine would catch up and get the vote back.
    mutating func prefer(_ source: SocketAddress, _ answer: PeerDirectory.Answer, isMember: Bool)
        -> Bool
    {
        guard let index = endpoints.firstIndex(where: { $0.host == source.host }) else {
            return false
        }
        if index != 0 {
            let isWorking =
                lastAnswer.map { answer.time < $0.time + PeerDirectory.silenceTimeout } ?? false
            guard !isWorking, isMember || !isFirstEndpointProven else { return false }
            endpoints.swapAt(0, index)
        }
        defer { lastAnswer = answer }
        if isMember { isFirstEndpointProven = true }
        return index != 0 || lastAnswer == nil || lastAnswer?.disk != answer.disk
    }

    mutating func postponeLookup(at now: Instant) {
        // A remembered address is used only until a lookup succeeds.
        guard !endpoints.isEmpty, !usesRememberedAddress else { return }
        lookups.reschedule(after: PeerDirectory.silenceTimeout, from: now)
    }

    /// Returns whether this peer's addresses are protected from being reassigned to another peer.
    ///
    /// They are protected if they are configured as IP addresses, or if the peer was just heard.
    fileprivate func areAddressesSafeFromReassignment(at now: Instant) -> Bool {
        guard needsLookup else { return true }
        return lastHeardTime.map { now < $0 + PeerDirectory.silenceTimeout } ?? false
    }

    /// Alternates the DNS lookups between the two names of a peer that has moved and does not
    /// answer.
    ///
    /// One name comes from the membership record, and the other from the cluster file.
    fileprivate mutating func switchToAlternateName() {
        guard let other = outdatedFileEntry, other.endpoint == nil, !lookups.isUrgent else {
            return
        }
        outdatedFileEntry = ClusterFile.Peer(id: id, address: address, endpoint: nil)
        address = other.address
        lastAnswer = nil
    }

    fileprivate func lookupDeadline(hasLeader: Bool) -> Instant? {
        guard needsLookup else { return nil }
        // The name of a former member is looked up once, and not retried.
        guard !isFormerMember || lookups.isUrgent else { return nil }
        return lookups.deadline(hasLeader: hasLeader)
    }
}
