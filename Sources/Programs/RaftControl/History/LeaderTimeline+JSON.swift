internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftJSON

extension LeaderTimeline {
    /// Returns the output of `raftctl history --json`, which is an array with an object for each
    /// leader's tenure.
    func historyJSON(
        of configuration: ClusterConfiguration, at now: Instant, clock: (EventTime) -> String
    ) -> String {
        JSONWriter.multilineArray(tenures) { tenure, json in
            let leader = tenure.leadership.leader
            json.write(tenure.leadership.term.number, "term")
            json.write(leader.number, "leader")
            json.write(
                tenure.recordedAddress ?? configuration.peer(leader)?.address.description, "address"
            )
            if let name = tenure.recordedName { json.write(name, "machine") }
            json.write(clock(tenure.since), "since")
            if tenure.beganEarlier { json.write(true, "beganEarlier") }
            if tenure.endedEarlier { json.write(true, "endedEarlier") }
            json.write(milliseconds: tenure.leadershipDuration(at: now), "ledMilliseconds")
            json.write(tenure.until != nil, "isOver")
            json.write(milliseconds: tenure.gap, "nobodyBeforeMilliseconds")
            if let bound = tenure.gapBound { json.write(bound.rawValue, "nobodyBeforeIs") }
            tenure.outageBefore?.writeAsGapBefore(to: &json, clock: clock)
            if tenure.isWithinOutage { json.write(true, "withinOutage") }
            json.write(tenure.cause, "cause")
            if tenure.hasLeaderGivenWay { json.write(true, "gaveWay") }
            json.write(tenure.reportingPeers.map(\.number), "rememberedBy")
            if tenure.outageBefore != nil || tenure.hasLeaderGivenWay || tenure.isWithinOutage {
                json.write(tenure.outageBefore?.why ?? tenure.electionInWords, "why")
            }
            guard !tenure.outages.isEmpty else { return }
            json.writeList(of: tenure.outages, "gaps") { $0.write(to: &$1, clock: clock) }
        }
    }

    /// Returns the periods that the live page marks, which without a service are those without a
    /// leader.
    func outagesJSON(at now: Instant, clock: (EventTime) -> String) -> String {
        if hasService {
            return JSONWriter.multilineArray(outages) { outage, json in
                outage.write(to: &json, clock: clock)
                json.write(StatusTone.bad.rawValue, "tone")
            }
        }
        let gaps = tenures.indices.compactMap { index -> (EventTime, EventTime?, DurationBound?)? in
            let next = tenures.dropFirst(index + 1).first
            guard let end = tenures[index].until, next.map({ $0.gap ?? .zero > .zero }) ?? true
            else { return nil }
            return (end, next?.since, tenures[index].endBound)
        }
        return JSONWriter.multilineArray(gaps) { gap, json in
            let (since, until, bound) = gap
            json.write(clock(since), "since")
            json.write(milliseconds: (until ?? EventTime(now)) - since, "milliseconds")
            if let bound { json.write(bound.rawValue, "is") }
            json.write(until != nil, "isOver")
            json.writeNull("cause")
            json.writeNull("why")
            json.write(StatusTone.bad.rawValue, "tone")
        }
    }
}
