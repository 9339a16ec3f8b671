package import Raft
package import RaftWire

// Feeds the `OutageHistory` with the peer's steps, runs and messages.
extension RaftServer {
    /// Whether the cluster has a service, or a library's peer has work.
    var tracksOutages: Bool {
        settings.hasCommand.map { $0 || lacksCommand } ?? (node.host.recentRuns != nil)
    }

    mutating func advanceOutageAsLeader(at now: Instant) {
        if node.isLeader, tracksOutages { outages.advanceAsLeader(node, at: now) }
    }

    mutating func beginOutageStep(at now: Instant) {
        guard tracksOutages else { return }
        advanceOutageAsLeader(at: now)
        guard !node.hasRecentLeaderContact(at: now) else { return }
        let heard = peers.peersHeard(since: now - node.timing.majoritySilence) + [node.id]
        if !node.membership.isQuorum(where: heard.contains) { outages.markWithoutMajority(at: now) }
    }

    mutating func finishOutageStep(_ step: inout ServerStep) {
        guard tracksOutages else { return }
        let ended = outages.takeUnannouncedRecords()
        if !ended.isEmpty {
            step.log(ended.map { .outageEnded($0, isLibrary: settings.isLibrary) })
            // This leader may not live to send its next heartbeat.
            probeOtherMembers(&step)
        }
        for peer in outages.followersMissingUpdate(of: node, at: step.now) {
            sendProbe(to: peer, &step)
        }
        outages.updateOwner(from: node, at: step.now)
        if let history = outages.takeDueSave(on: node, wallClock, at: step.now) {
            step.output.actions.history = history
        }
    }

    mutating func recordRun(_ availability: RunAvailability, in term: Term, at now: Instant) {
        if !outages.isTracking(term) { advanceOutageAsLeader(at: now) }
        guard let record = outages.recordRun(availability, in: term, on: node, wallClock, at: now)
        else { return }
        outages.addOwn(addingAddresses(to: record), at: now)
    }

    /// Returns the update that goes with a message, if any.
    mutating func availabilityUpdate(for envelope: Envelope, at now: Instant) -> AvailabilityUpdate?
    { tracksOutages ? outages.update(for: envelope, from: node, wallClock, at: now) : nil }

    /// Learns from a message whether the service is up, before the Raft node handles it.
    mutating func receiveAvailability(
        _ update: AvailabilityUpdate?, with message: Message, from peer: NodeID, sequence: UInt64,
        at now: Instant
    ) {
        guard tracksOutages else { return }
        if case .timeoutNow(let request) = message, request.isLeaderDead {
            return outages.markDead(peer, in: request.term)
        }
        if let update, let record = update.latestRecord {
            let clockDifference = wallClock.date(at: now) - update.date
            outages.keep(addingAddresses(to: record.redated(by: clockDifference)), at: now)
        }
        outages.receive(
            update?.availability, with: message, from: peer, sequence: sequence, on: node, at: now)
    }

    mutating func setWallClock(to date: Duration, at now: Instant) {
        let jump = date - wallClock.date(at: now)
        let isFirstReading = wallClock.date == .zero
        wallClock = WallClockReading(date: date, readTime: now)
        guard isFirstReading || abs(jump.milliseconds) > 1_000 else { return }
        outages.updateOwner(from: node, at: now)
        outages.setWallClock(to: date, by: jump, at: now)
    }

    func outagePage(at now: Instant) -> OutagePage {
        var page = outages.page(of: node, date: wallClock.date(at: now), at: now)
        page.isLibrary = settings.isLibrary
        return page
    }

    /// Returns what the file `history` should contain, or `nil` if this process has learned nothing.
    package func historyToSave(at now: Instant) -> SavedHistory? {
        tracksOutages ? outages.fileContents(wallClock, at: now) : nil
    }

    private func addingAddresses(to record: OutageRecord) -> OutageRecord {
        // Peers that share a host are known by their ids.
        let hosts = Set(settings.peers.map { $0.address.split(separator: ":").dropLast() })
        guard hosts.count == settings.peers.count else { return record }
        var record = record
        for peer in record.namedPeers where record.addresses[peer] == nil {
            guard let address = settings.address(of: peer) ?? node.record?[peer]?.address,
                address.utf8.count <= OutageRecord.maximumAddressBytes
            else { continue }
            record.addresses[peer] = address
        }
        return record
    }
}
