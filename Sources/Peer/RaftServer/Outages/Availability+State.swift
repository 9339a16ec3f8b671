internal import RaftWire

// What a leader's statement means.
extension Availability {
    /// On the wire, `notDue` and `unexplained` are outages with the causes `idle` and `ended`.
    enum State: Equatable {
        case up
        /// Nobody misses the service, as in a new cluster.
        case notDue
        /// This leader's run has ended, and its guard may still say why, as after the cleanup.
        case unexplained
        case down
    }

    var state: State {
        guard let outage else { return .up }
        if !outage.isDue { return .notDue }
        return outage.reason.cause == .ended && outage.id.term == time.term ? .unexplained : .down
    }

    /// Whether the outage itself explains why its leader is no longer heard.
    var hasAnnouncedDeparture: Bool {
        guard let reason = outage?.reason, reason.peer == leader else { return false }
        return [.stopped, .shutdown, .lease, .network, .steppedDown].contains(reason.cause)
    }

    var isFromLastWill: Bool { outage?.reason.cause == .died && outage?.id == time }

    var outageIfLeaderIsLost: Outage {
        outage ?? Outage(.init(.silent, on: leader), id: time, bound: .atMost)
    }

    /// A leader hands over without an outage only while its command rests.
    var outageAfterHandOver: Outage { outage ?? Outage(.init(.idle, on: leader), id: time) }
}

extension Outage {
    /// Whether the service should be running, so that this period is worth a record.
    var isDue: Bool { reason.cause != .idle }

    /// Marks the length as an upper bound, because the end of the outage was not measured.
    ///
    /// That makes a lower bound unknown, unless it can lack only the time in which a lease ran out.
    mutating func markAsUpperBound() {
        if bound == .atLeast, reason.cause.isLossOfContact {
            length += Self.longestLease
            bound = nil
        }
        markLength(as: .atMost)
    }

    /// No lease is as long as the shortest election timeout, which has this limit.
    private static let longestLease = Duration.milliseconds(3_333)
}

extension Outage.Cause {
    /// Whether the leader may have lost its clients at the same time as the other peers.
    var isLossOfContact: Bool { self == .lease || self == .network }
}
