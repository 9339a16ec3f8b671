internal import RaftJSON
internal import Raft
internal import RaftWire

/// A period during which the service did not run.
///
/// In a cluster without a service, it is a period without a leader.
struct Outage: Equatable {
    let since: EventTime
    /// When the service started again.
    ///
    /// It is `nil` if the service has not come back.
    var until: EventTime?
    /// Whether the outage's length is only an upper or a lower bound.
    ///
    /// It is `nil` if the length is exact.
    var bound: LeaderTimeline.DurationBound?
    /// Why the service stopped while its peer was still the leader.
    ///
    /// It is `nil` if the service ended because the leader was lost.
    var cause: ServiceDowntime.Cause?
    /// Whether the outage is counted from the first failed health check, and not from the stop.
    var isFromFailedCheck = false
    var isAddressOnly = false

    var causeInWords: String? {
        switch cause {
        case nil: nil
        case .failed where isAddressOnly:
            isFromFailedCheck ? "the health check failed" : "the address could not be kept"
        case .failed: "the service failed"
        case .lease:
            isAddressOnly
                ? "a lapsed lease removed the address" : "a lapsed lease ended the service"
        case .stopped: isAddressOnly ? "raftd removed the address" : "raftd stopped the service"
        case .lostGuard: "raftd's guard process was killed"
        case .systemdSilent: "systemd did not answer"
        }
    }

    func length(at now: Instant) -> Duration { (until ?? EventTime(now)) - since }

    func write(to json: inout JSONWriter, at now: Instant, clock: (EventTime) -> String) {
        json.write(clock(since), "since")
        json.write(milliseconds: length(at: now), "milliseconds")
        if let bound { json.write(bound.rawValue, "is") }
        json.write(until != nil, "isOver")
        json.write(cause?.rawValue, "cause")
        json.write(causeInWords, "why")
        if isFromFailedCheck { json.write(true, "fromFailedCheck") }
    }
}

extension LeaderTimeline {
    /// All known outages of the service, oldest first.
    ///
    /// An outage that lasts through several leaders appears only once.
    var outages: [Outage] {
        unmergedOutages.sorted { $0.since < $1.since }.reduce(into: []) { all, next in
            let isFailure = next.cause?.isFailure == true
            let minimumUptime = isFailure ? ServiceDowntime.minimumUptime : .zero
            guard let last = all.last else { return all.append(next) }
            guard let end = last.until else { return }
            guard next.since <= end + minimumUptime else { return all.append(next) }
            all[all.count - 1].until = next.until.map { max($0, end) }
        }
    }

    /// The outages during and after each tenure, before overlapping ones are merged.
    private var unmergedOutages: [Outage] {
        tenures.indices.flatMap { index in
            let old = tenures[index]
            let next = tenures[(index + 1)...].first { !hasService || !$0.hadNoService }
            guard var last = old.lastOutage, next?.beganEarlier != true else {
                return old.outagesWithinTenure
            }
            last.until = next.map { $0.serviceStartTime ?? $0.since }
            let hasDuration = last.until.map { $0 > last.since } ?? true
            return old.outagesWithinTenure + (hasDuration ? [last] : [])
        }
    }
}
