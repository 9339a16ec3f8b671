internal import Raft
internal import RaftGuard
internal import RaftWire

// Compares the peers' records with what has really happened.
extension NightOfIncidents {
    mutating func verifyRecord(
        of incident: Incident, on host: Int, ignoring earlier: Set<LeaderTime>
    ) {
        let records = run.peers.indices.map { index in
            run.fetchOutages(from: index).filter { !earlier.contains($0.outage.id) }
        }
        guard run.hasNoViolations else { return }
        let outages = records.joined().map(\.outage)
        // When the clocks are set, each peer corrects its own copy.
        let count =
            incident.clockLag != nil ? Set(outages.map(\.id)).count : Set(outages).count
        guard gaps.count == 1, count == 1 else {
            return run.cluster.reportViolation(
                "\(incident) has caused \(gaps.count) outages and \(count) different records")
        }
        for outage in outages where run.hasNoViolations {
            verify(outage, among: records, of: incident, on: host)
        }
    }

    private mutating func verify(
        _ outage: Outage, among records: [[OutageRecord]], of incident: Incident, on host: Int
    ) {
        let gap = gaps[0]
        // A frozen peer reads the record late, which is why `raftctl` shows the median of the dates.
        let punctual = records.indices.filter { incident != .freeze || $0 != host }
        let length = Duration.microseconds(gap.upperBound - gap.lowerBound)
        let problem: String? =
            if !hasTrueCause(outage, incident, on: host) {
                "has the wrong cause"
            } else if !hasTrueLength(outage, incident, length) {
                "has the wrong length"
            } else if records.count(where: { !$0.isEmpty }) < run.quorum {
                "has reached only a minority"
            } else if !haveTrueDates(records, on: punctual, endingAt: gap.upperBound) {
                "has the wrong date"
            } else {
                nil
            }
        guard let problem else { return }
        let text = outage.lengthInWords + ", " + outage.explanation { "peer \($0)" }
        run.cluster.reportViolation(
            "the record of its \(incident) of \(length.milliseconds) ms \(problem): \(text)",
            by: host)
    }

    private func hasTrueCause(_ outage: Outage, _ incident: Incident, on host: Int) -> Bool {
        // After a cut, the followers may elect a leader before the old one can give its reason.
        let causes = incident == .cutNetwork ? [incident.cause, .silent] : [incident.cause]
        guard causes.contains(outage.reason.cause), outage.reason.peer == run.peers[host].id,
            outage.laterFailure == nil
        else { return false }
        switch incident {
        case _ where incident.isBlackout: return outage.wereAllPeersDown
        case .lostMajority, .cutNetwork:
            // The cause already names the majority. Only a long absence must be called a loss.
            // After a cut, the record begins later than the client's outage.
            let recovery = Duration.microseconds(gaps[0].upperBound - repairTime)
            let cut = Duration.microseconds(repairTime - gaps[0].lowerBound)
            let absence = min(cut, outage.length - recovery)
            let limit = max(outage.length / 2, run.settings.timing.electionTimeout.upperBound)
            let wasBrief = absence < limit + .seconds(1)
            return (outage.lackedMajority || wasBrief) && !outage.wereAllPeersDown
        default:
            // A cluster of one has no peer to spare, and a cluster of two has no vote to spare.
            if outage.wereAllPeersDown { return run.peers.count == 1 }
            return !outage.lackedMajority || run.peers.count == 2
        }
    }

    private func hasTrueLength(_ outage: Outage, _ incident: Incident, _ length: Duration) -> Bool {
        // Reports and datagrams take time, and clocks drift.
        let margin = Duration.milliseconds(30) + length / 200
        var shortest = length - margin
        var longest = length + margin
        // Only the next check notices that a running service has begun or ceased to work.
        if incident == .failingCheck { shortest -= checkInterval }
        if incident == .failingCheck || hasServiceWarmedUp { longest += checkInterval }
        // A service that is repaired before the first check of a run counts as up from its start.
        if incident == .failingCheck, gaps[0].upperBound == repairTime { shortest -= checkInterval }
        switch outage.bound {
        case nil: break
        case .atMost where incident.isBlackout: longest += .seconds(60)
        case .atMost where incident.silencesLeader: longest += run.settings.timing.heartbeatInterval
        case .atMost where incident == .cutNetwork:
            longest += run.settings.timing.heartbeatInterval * 2
        // The leader cannot tell these two apart, and counts from the end of its lease.
        case .atLeast where incident == .lostMajority: break
        case .atLeast where incident == .cutNetwork:
            shortest -= run.settings.timing.electionTimeout.lowerBound
        case .atMost where outage.wereAllPeersDown: break
        // Without a check, nobody knows whether a run that has crashed early had served at all.
        case .atLeast where incident == .crashedService && run.cluster.guardPlan.check == nil: break
        case .atMost, .atLeast, .unknown: return false
        }
        return (shortest...longest).contains(outage.length)
    }

    /// Returns whether each of these peers has dated its record by its own wall clock.
    private func haveTrueDates(_ records: [[OutageRecord]], on peers: [Int], endingAt end: TrueTime)
        -> Bool
    {
        // A peer does not correct a date for a clock that is within a second of its own.
        let margin = checkInterval + .milliseconds(1_200)
        return peers.allSatisfy { index in
            let date = run.cluster.wallClockDate(of: index) - .microseconds(run.now - end)
            return records[index].allSatisfy {
                (date - margin...date + margin).contains($0.endDate)
            }
        }
    }

    private var checkInterval: Duration { run.cluster.guardPlan.check?.interval ?? .zero }

    private var hasServiceWarmedUp: Bool {
        guard let host = run.serviceHost, case .warmsUp = run.peers[host].defect else {
            return false
        }
        return true
    }
}

extension SimulatedOperator {
    /// Asks a peer for its finished outages, and returns them with the oldest first.
    mutating func fetchOutages(from index: Int) -> [OutageRecord] {
        fetchOutagePages(from: index).flatMap(\.records).reversed()
    }

    /// Returns the lengths and causes that `raftctl history` shows if only these peers answer.
    mutating func fetchMergedOutages(from answering: [Int]? = nil) -> MergedOutages {
        let answering = answering ?? Array(peers.indices)
        let pages = answering.map { (peers[$0].id, fetchOutagePages(from: $0)) }
        return MergedOutages(pages, unreachable: peers.count - answering.count)
    }

    private mutating func fetchOutagePages(from index: Int) -> [OutagePage] {
        var pages: [OutagePage] = []
        var next: UInt64? = 0
        while let count = next,
            case .outages(let page)? = request(.outages(after: count), from: index, isLossy: false)
        {
            pages.append(page)
            next = page.next
        }
        return pages
    }
}
