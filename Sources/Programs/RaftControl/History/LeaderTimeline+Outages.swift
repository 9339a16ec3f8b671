internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftVerdict
internal import RaftWire

// Joins the recorded outages to the elections, by term.
extension LeaderTimeline {
    /// All outages, oldest first.
    var outages: [ListedOutage] {
        tenures.flatMap { [$0.outageBefore].compactMap(\.self) + $0.outages }
            + [leaderlessOutage].compactMap(\.self)
    }

    mutating func add(_ reported: MergedOutages, _ machines: MachineNames, _ clock: HistoryClock) {
        for entry in reported.entries {
            let index = restoreTenure(of: entry, clock)
            let outage = ListedOutage(
                entry.record, .over, isLibrary: reported.isLibrary, machines, clock)
            add(outage, toTenureAt: index)
        }
        if let record = reported.current {
            let outage = ListedOutage(
                record, reported.awaitsFirstCheck ? .unchecked : .down,
                isLibrary: reported.isLibrary, machines, clock)
            if let last = tenures.last, last.until == nil, !last.isOnlyRecorded {
                // A library's leader without work keeps no records. Under such a leader, only a
                // peer that is cut off reports an outage.
                if !reported.peersWithoutRecords.contains(last.leadership.leader) {
                    add(outage, toTenureAt: tenures.count - 1)
                }
            } else {
                leaderlessOutage = outage
                if let peer = reported.isolatedPeer {
                    leaderlessOutage?.markUnconfirmed(seenOn: machines.name(of: peer))
                }
            }
        }
        endRestoredTenures()
        markTenuresWithinOutages(of: reported.entries.map(\.record), clock)
    }

    private mutating func add(_ listed: ListedOutage, toTenureAt index: Int) {
        let tenure = tenures[index]
        if listed.outage.id.term < tenure.leadership.term, tenure.outageBefore == nil {
            tenures[index].outageBefore = listed
        } else {
            tenures[index].outages.append(listed)
        }
    }

    /// Returns the index of a record's tenure, and restores what the running peers do not know.
    private mutating func restoreTenure(of entry: MergedOutages.Entry, _ clock: HistoryClock)
        -> Int
    {
        let record = entry.record
        let leadership = LeaderAndTerm(leader: record.leader, term: record.term)
        let election = clock.time(of: record.electionDate)
        let index = tenures.firstIndex { $0.leadership.term >= record.term } ?? tenures.count
        if index == tenures.count || tenures[index].leadership != leadership {
            tenures.insert(
                Tenure(leadership: leadership, since: election, reportingPeers: []), at: index)
            tenures[index].isOnlyRecorded = true
        }
        var tenure = tenures[index]
        if tenure.beganEarlier || tenure.gap == nil { tenure.since = election }
        tenure.beganEarlier = false
        tenure.cause = tenure.cause ?? record.electionCause?.rawValue
        tenure.reportingPeers = Set(tenure.reportingPeers + entry.peers).sorted()
        tenure.recordedAddress = record.addresses[record.leader]
        tenure.recordedName = record.host(of: record.leader)?.printable
        tenures[index] = tenure
        return index
    }

    /// Ends a forgotten tenure with the outage that followed it, or else with the next election.
    private mutating func endRestoredTenures() {
        for index in tenures.indices {
            let tenure = tenures[index]
            let next = tenures.dropFirst(index + 1).first
            let outage = next == nil ? leaderlessOutage : next?.outageBefore
            let ends = [tenure.isOnlyRecorded ? outage?.since : tenure.until, next?.since]
            tenures[index].until = ends.compactMap(\.self).min().map { max($0, tenure.since) }
            if let next, next.beganEarlier, let end = tenures[index].until {
                tenures[index].endedEarlier = next.since - end < Self.minimumLowerBound
            }
        }
    }

    private mutating func markTenuresWithinOutages(
        of records: [OutageRecord], _ clock: HistoryClock
    ) {
        let listed = outages
        let current = listed.last { $0.state != .over }
        for index in tenures.indices where tenures[index].outageBefore == nil {
            let term = tenures[index].leadership.term
            let election = clock.date(of: tenures[index].since)
            let record = records.last {
                $0.outage.id.term < term
                    && (term < $0.term || ($0.repeats > 0 && election <= $0.endDate))
            }
            if let record {
                let enclosing = listed.last { $0.outage.id == record.outage.id }
                tenures[index].whyOfEnclosingOutage = enclosing?.why
            } else if let current, current.outage.id.term < term {
                tenures[index].whyOfEnclosingOutage = current.why
            }
        }
    }
}
