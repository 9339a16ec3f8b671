internal import Raft
internal import RaftWire

/// When a peer adds an `AvailabilityUpdate` to its messages.
///
/// A heartbeat without one means that the service is up, so a healthy cluster sends nothing extra.
struct AvailabilityExchange: Hashable, Sendable {
    /// Until when a leader sends updates with its latest record, even if the service is up.
    var repeatUntil = Instant.zero
    var lastSendTimes: [NodeID: Instant] = [:]
    /// The last term whose leader has sent an update, which a leader of 0.9.0 never does.
    var confirmedTerm = Term.zero

    static let repeatDuration = Duration.seconds(2)
}

extension RaftServer {
    private func hasUpdateForFollowers(at now: Instant) -> Bool {
        node.isLeader && (!outages.tracker.isUp || now < outages.exchange.repeatUntil)
    }

    /// Returns the update that goes with a message, if any.
    mutating func availabilityUpdate(for envelope: Envelope, at now: Instant) -> AvailabilityUpdate?
    {
        guard tracksOutages else { return nil }
        let availability = outages.tracker.availability(at: now)
        let isDue: Bool =
            switch envelope.message {
            case .appendEntries(let request): request.isEmpty && hasUpdateForFollowers(at: now)
            // A follower's update asks for the leader's.
            case .appendEntriesReply:
                outages.exchange.confirmedTerm != node.durable.term
                    || availability.age > AvailabilityExchange.repeatDuration
            case .probe, .probeReply: hasUpdateForFollowers(at: now) || node.leader == nil
            case .requestVote, .requestVoteReply, .timeoutNow: true
            case .timeoutNowReply: false
            }
        guard isDue else { return nil }
        outages.exchange.lastSendTimes[envelope.to] = now
        var update = AvailabilityUpdate(availability, date: wallClock.date(at: now))
        if node.isLeader, now < outages.exchange.repeatUntil {
            update.latestRecord = outages.log.records.last
            update.latestRecord?.addresses = [:]
        }
        return update
    }

    /// Sends the update in a probe to each follower whose heartbeats are full of entries.
    mutating func sendUpdatesToBusyFollowers(_ step: inout ServerStep) {
        guard hasUpdateForFollowers(at: step.now) else { return }
        for peer in node.others {
            let last = outages.exchange.lastSendTimes[peer] ?? .zero
            if step.now - last > node.timing.heartbeatInterval * 2 { sendProbe(to: peer, &step) }
        }
    }

    /// Learns from a message whether the service is up, before the Raft node handles it.
    mutating func receiveAvailability(
        _ update: AvailabilityUpdate?, with message: Message, from peer: NodeID, sequence: UInt64,
        at now: Instant
    ) {
        guard tracksOutages else { return }
        if case .timeoutNow(let request) = message, request.isLeaderDead {
            return outages.tracker.markDead(peer, in: request.term)
        }
        if let update {
            outages.exchange.repeatUntil = now + AvailabilityExchange.repeatDuration
            if update.availability.leader == peer,
                update.availability.time.term >= node.durable.term
            {
                outages.exchange.confirmedTerm = update.availability.time.term
            }
            if let record = update.latestRecord {
                keepRecord(record.redated(by: wallClock.date(at: now) - update.date))
            }
        }
        guard
            let heard = update?.availability
                ?? availability(impliedBy: message, from: peer, sequence),
            !node.isLeader || heard.time.term > node.durable.term
        else { return }
        if case .appendEntries(let request) = message, request.term >= node.durable.term,
            request.term < outages.tracker.time.term
        {
            // The terms have gone back, because the disks were restored from a copy.
            return outages.tracker.replace(with: heard, at: now)
        }
        outages.tracker.merge(heard, at: now)
    }

    private func availability(impliedBy message: Message, from leader: NodeID, _ sequence: UInt64)
        -> Availability?
    {
        func unmeasured(_ cause: Outage.Cause, _ bound: Outage.Bound, in term: Term) -> Availability
        {
            let time = LeaderTime(term, sequence: sequence)
            let outage = Outage(.init(cause, on: leader), id: time, bound: bound)
            return Availability(outage, from: leader, at: time)
        }
        switch message {
        // Under an earlier release, the service may have been down for any time before.
        case .timeoutNow(let request) where !request.isLeaderDead:
            return unmeasured(.steppedDown, .atLeast, in: request.term)
        case .appendEntries(let request) where request.term != outages.exchange.confirmedTerm:
            return unmeasured(.silent, .unknown, in: request.term)
        case .appendEntries(let request) where request.isEmpty || outages.tracker.isUp:
            return Availability(nil, from: leader, at: LeaderTime(request.term, sequence: sequence))
        default: return nil
        }
    }
}
