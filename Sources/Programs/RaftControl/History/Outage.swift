internal import RaftJSON
internal import Raft
internal import RaftWire

/// A time without the service; in a cluster without a command, the leader is the service.
struct Outage: Equatable {
    let since: Instant
    /// `nil` if the service has not come back.
    var until: Instant?
    var bound: LeaderTimeline.Bound?
    /// `nil` if the service ended with its leader.
    var cause: ServiceGap.Cause?

    func length(at now: Instant) -> Duration { (until ?? now) - since }

    func write(to json: inout JSONWriter, at now: Instant, clock: (Instant) -> String) {
        json.write(clock(since), "since")
        json.write(milliseconds: length(at: now), "milliseconds")
        if let bound { json.write(bound.rawValue, "is") }
        json.write(until != nil, "isOver")
        json.write(cause?.rawValue, "cause")
        json.write(cause?.inWords, "why")
    }
}

extension LeaderTimeline {
    /// All known outages, oldest first; one that spans several leaders counts once.
    var outages: [Outage] {
        parts.sorted { $0.since < $1.since }.reduce(into: []) { all, next in
            let leastRun = next.cause == .failed ? ServiceGap.leastRun : .zero
            guard let last = all.last else { return all.append(next) }
            guard let end = last.until else { return }
            guard next.since <= end + leastRun else { return all.append(next) }
            all[all.count - 1].until = next.until.map { max($0, end) }
        }
    }

    /// The outages under each leader and after it, which may overlap.
    private var parts: [Outage] {
        tenures.indices.flatMap { index in
            let old = tenures[index]
            let next = tenures[(index + 1)...].first { !hasCommand || !$0.hadNoService }
            guard var last = old.lastOutage, next?.beganEarlier != true else { return old.restarts }
            last.until = next.map { $0.commandSince ?? $0.since }
            return old.restarts + (last.until.map { $0 > last.since } ?? true ? [last] : [])
        }
    }
}
