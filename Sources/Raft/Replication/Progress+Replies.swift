extension Progress {
    /// Notes a round trip; thousands of replies a second must not hide a slow one.
    private mutating func noteRoundTrip(_ span: Duration, sentAt sent: Instant) {
        let heartbeat = Duration.milliseconds(100)
        let elapsed = answered.map { min(max(sent - $0, .zero), heartbeat) } ?? .zero
        let slowest = (roundTrip ?? .zero).microseconds
        let fading = slowest * elapsed.microseconds / (32 * heartbeat.microseconds)
        roundTrip = max(span, .microseconds(slowest - fading))
    }

    /// Notes a reply to a request that was sent at `sent`.
    ///
    /// `last` is the leader's last entry. `linkQueue` is the longest queue that the data for any
    /// follower causes, in microseconds.
    mutating func note(
        _ reply: AppendEntries.Reply, sentAt sent: Instant, at now: Instant, _ last: LogIndex,
        linkQueue: Int64, _ timing: Timing
    ) {
        let isQuiet = window.isQuiet(inFlight: inFlight, at: now)
        window.note(roundTrip: now - sent - reply.held, queueOfOthers: isQuiet ? linkQueue : nil)
        noteRoundTrip(now - sent, sentAt: sent)
        noteContact(sent, reply.isWilling, within: timing.electionTimeout.lowerBound)
        if answered == sent { fitness = reply.fitness }
        if reply.hasFailedLately { steadySince = nil }
        if fitness.readiness == .warming { steadySince = nil }
        isAhead = reply.isAhead
        let before = match
        let awaited = inFlight
        defer {
            if match != before { resendAt = nil }
            if match > before { lastProgress = now }
            if case .replicate(let ends, _) = flow, !ends.isEmpty { scheduleResending(at: now) }
        }
        if let received = reply.received {
            guard case .snapshot(var transfer) = flow else { return }
            let isLost = transfer.note(received: received, sentAt: sent, at: now)
            flow = .snapshot(transfer)
            guard !isLost else { return window.noteLoss() }
            window.noteDelivered(awaited - inFlight, of: awaited, timing)
        } else if let match = reply.match {
            noteMatch(min(match, last), sentAt: sent)
            window.noteDelivered(awaited - inFlight, of: awaited, timing)
        } else if reply.isSuccess {
            noteSuccess(sentAt: sent)
        } else {
            noteRefusal(reply.conflict, sentAt: sent)
        }
    }

    /// Learns from the newest reply that the follower is alive, and whether it would lead.
    ///
    /// It may be silent for `gap` without a break in ``steadySince``.
    private mutating func noteContact(_ sent: Instant, _ isWilling: Bool, within gap: Duration) {
        guard sent >= answered ?? sent else { return }
        let isBroken = sent >= (answered ?? .zero) + gap
        if isBroken || !isWilling { steadySince = nil }
        if isWilling { steadySince = steadySince ?? sent }
        self.isWilling = isWilling
        answered = sent
    }

    /// "Update nextIndex and matchIndex for follower" (Figure 2, Leaders).
    private mutating func noteMatch(_ index: LogIndex, sentAt sent: Instant) {
        switch flow {
        case .probe(let request?) where sent >= request.since:
            match = max(match, index)
            // A later heartbeat has arrived, so the entries are most likely lost.
            if sent > request.since, match < request.last, request.isLong {
                return flow = .probe(nil)
            }
            next = max(match, request.last).next
            flow = .replicate(ends: match < request.last ? [request.last] : [], since: sent)
        case .replicate(let ends, let since) where sent >= since:
            match = max(match, index)
            next = max(next, match.next)
            flow = .replicate(ends: ends.filter { $0 > index }, since: since)
        case .snapshot(let transfer):
            guard index >= transfer.snapshot.last.index else { return }
            match = transfer.snapshot.last.index
            next = transfer.snapshot.last.index.next
            flow = .replicate(ends: [], since: sent)
        case .probe, .replicate: break
        }
    }

    /// Notes a success of a follower of an earlier version, which does not say what it has: only
    /// the reply to the last request shows that.
    private mutating func noteSuccess(sentAt sent: Instant) {
        switch flow {
        case .probe(let request?) where sent >= request.since:
            guard sent > request.since || !request.isAmbiguous else { return }
            guard sent == request.since || !request.isLong else { return flow = .probe(nil) }
            match = max(match, request.last)
            next = request.last.next
            flow = .probe(nil)
        case .probe, .snapshot: break
        case .replicate:
            next = match.next
            flow = .probe(nil)
        }
    }

    /// "If AppendEntries fails because of log inconsistency: decrement nextIndex and retry (§5.3)"
    /// (Figure 2, Leaders).
    ///
    /// The same happens after a datagram was lost. The follower's hint skips many entries, so
    /// the leader may send some entries again that match.
    private mutating func noteRefusal(_ conflict: LogIndex?, sentAt sent: Instant) {
        let previous: LogIndex
        switch flow {
        case .probe(let request?) where sent >= request.since: previous = request.previous
        case .replicate(_, let since) where sent >= since:
            previous = next.previous
            window.noteLoss()
        case .probe, .replicate, .snapshot: return
        }
        next = max(LogIndex(1), min(previous, conflict ?? previous))
        match = min(match, next.previous)
        flow = .probe(nil)
    }
}
