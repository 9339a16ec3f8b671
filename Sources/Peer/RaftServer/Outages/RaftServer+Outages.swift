package import Raft
package import RaftWire

/// What a peer knows about the outages of the service, for `raftctl history`.
///
/// No election, hand-over or start reads any of this.
struct OutageHistory: Hashable, Sendable {
    var tracker: OutageTracker
    var log = OutageLog()
    var exchange = AvailabilityExchange()
    var file: HistoryFileState
    fileprivate var electionTime = Instant.zero
    fileprivate var awaitsFirstCheck = false
    /// The outages that this leader has ended in the current step.
    fileprivate var unannounced: [OutageRecord] = []

    init(of id: NodeID, restoring saved: SavedHistory?, at now: Instant) {
        tracker = OutageTracker(of: id, at: now)
        file = HistoryFileState(owner: saved?.owner, restored: saved)
        for record in saved?.records ?? [] { log.append(record) }
    }

    /// The finished outages, as this peer reports and saves them.
    var records: [OutageRecord] { log.records.map(file.correctingPowerCut) }
}

/// What the service's clients get from this peer's run.
package enum RunAvailability: Hashable, Sendable {
    case up(since: Instant)
    case down(Outage.Cause, since: Instant, isFromFailedCheck: Bool)
    /// The run is active, and its first check will show whether it is up.
    case unchecked
    /// A check has failed, but that is no outage yet.
    case doubtful
    /// A command without a health check has exited with 0.
    case resting
}

extension RaftServer {
    /// Whether the cluster has a service, or a library's peer has work.
    var tracksOutages: Bool {
        settings.hasCommand.map { $0 || lacksCommand } ?? (node.host.recentRuns != nil)
    }

    mutating func advanceOutageAsLeader(at now: Instant) {
        guard node.isLeader, tracksOutages else { return }
        if outages.tracker.time.term != node.durable.term { outages.electionTime = now }
        outages.tracker.lead(node, at: now)
    }

    mutating func beginOutageStep(at now: Instant) {
        guard tracksOutages else { return }
        advanceOutageAsLeader(at: now)
        guard !node.hasRecentLeaderContact(at: now) else { return }
        let heard = peers.peersHeard(since: now - node.timing.majoritySilence) + [node.id]
        if !node.membership.isQuorum(where: heard.contains) {
            outages.tracker.lastTimeWithoutMajority = now
        }
    }

    mutating func recordRun(_ availability: RunAvailability, in term: Term, at now: Instant) {
        leaderHistory.recordRun(availability, of: node.id, in: term)
        defer { outages.awaitsFirstCheck = availability == .unchecked }
        if outages.tracker.time.term != term { advanceOutageAsLeader(at: now) }
        guard outages.tracker.time.term == term else { return }
        switch availability {
        case .unchecked, .doubtful: break
        case .resting: outages.tracker.markResting()
        case .down(let cause, let start, let isFromFailedCheck):
            if outages.awaitsFirstCheck, cause.isPlanned { outages.tracker.markPossiblyUp() }
            outages.tracker.markDown(
                cause, since: start, isFromFailedCheck: isFromFailedCheck, on: node, at: now)
        case .up(let end):
            guard node.isLeader, let outage = outages.tracker.markUp(since: end) else { return }
            var record = OutageRecord(
                outage, endDate: wallClock.date(at: end), term: term, leader: node.id)
            record.electionDate = wallClock.date(at: outages.electionTime)
            record.electionCause = node.cause
            keepRecord(outages.log.folding(record))
            outages.unannounced.append(addingAddresses(to: record))
            outages.exchange.repeatUntil = now + AvailabilityExchange.repeatDuration
        }
    }

    mutating func keepRecord(_ record: OutageRecord) {
        let known = outages.log.records.last { $0.outage.id == record.outage.id }
        if let known, !record.supersedes(outages.file.correctingPowerCut(known)) { return }
        outages.log.append(addingAddresses(to: record))
        outages.file.hasUnsavedChange = true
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

    mutating func finishOutageStep(_ step: inout ServerStep) {
        guard tracksOutages else { return }
        if !outages.unannounced.isEmpty {
            step.log(outages.unannounced.map(LogLine.outageEnded))
            outages.unannounced = []
            // This leader may not live to send its next heartbeat.
            probeOtherMembers(&step)
        }
        sendUpdatesToBusyFollowers(&step)
        forgetOutagesOfOtherCluster(at: step.now)
        saveHistoryIfDue(&step)
    }

    func outagePage(at now: Instant) -> OutagePage {
        let last = outages.tracker.availability(at: now)
        var page = OutagePage(date: wallClock.date(at: now), time: last.time)
        page.records = outages.records.reversed()
        page.clusterID = node.record?.clusterID
        page.awaitsFirstCheck = node.isLeader && outages.awaitsFirstCheck
        var current = last.outage
        if !node.hasRecentLeaderContact(at: now) {
            current = outages.tracker.outageWithoutLeader(endedBy: nil, node.timing, at: now)
        } else if !node.isLeader, outages.exchange.confirmedTerm != last.time.term {
            current = nil
        }
        if let current, current.reason.cause != .idle {
            let record = OutageRecord(
                current, endDate: page.date, term: last.time.term, leader: last.leader)
            page.current = outages.file.correctingPowerCut(record)
        }
        return page
    }
}
