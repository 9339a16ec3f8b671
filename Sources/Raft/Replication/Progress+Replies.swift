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
    /// A follower may be silent for `gap` without a break in ``steadySince``; `last` is the
    /// leader's last entry.
    mutating func note(
        _ reply: AppendEntries.Reply, sentAt sent: Instant, at now: Instant, within gap: Duration,
        _ last: LogIndex
    ) {
        noteRoundTrip(now - sent, sentAt: sent)
        noteContact(sent, reply.isWilling, within: gap)
        if reply.hasFailedLately { steadySince = nil }
        isAhead = reply.isAhead
        let before = match
        defer {
            if match != before { resendAt = nil }
            if case .replicate(let ends, _) = flow, !ends.isEmpty { scheduleResending(at: now) }
        }
        if let received = reply.received {
            noteReceived(received, sentAt: sent, at: now)
        } else if let match = reply.match {
            noteMatch(min(match, last), sentAt: sent)
        } else if reply.isSuccess {
            noteSuccess(sentAt: sent)
        } else {
            noteRefusal(reply.conflict, sentAt: sent)
        }
    }

    /// Learns from the newest reply that the follower is alive, and whether it would lead.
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
            next = max(match, request.last).next
            flow = .replicate(ends: match < request.last ? [request.last] : [], since: sent)
        case .replicate(let ends, let since) where sent >= since:
            match = max(match, index)
            next = max(next, match.next)
            window = min(window + 1, Self.longestWindow)
            flow = .replicate(ends: ends.filter { $0 > index }, since: since)
        case .snapshot(let transfer):
            guard index >= transfer.snapshot.last.index else { return }
            (match, next) = (transfer.snapshot.last.index, transfer.snapshot.last.index.next)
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
            window = max(1, window / 2)
        case .probe, .replicate, .snapshot: return
        }
        next = max(LogIndex(1), min(previous, conflict ?? previous))
        match = min(match, next.previous)
        flow = .probe(nil)
    }

    /// Notes how many bytes of the snapshot the follower has, and sends lost pieces again.
    private mutating func noteReceived(_ bytes: Int, sentAt sent: Instant, at now: Instant) {
        guard case .snapshot(var transfer) = flow, sent >= transfer.since,
            bytes <= transfer.snapshot.data.count
        else { return }
        if bytes > transfer.received {
            transfer.received = bytes
            transfer.sent = max(transfer.sent, bytes)
            window = min(window + 1, Self.longestWindow)
        } else if bytes < transfer.sent {
            (transfer.received, transfer.sent, transfer.since) = (bytes, bytes, now)
            window = max(1, window / 2)
        }
        flow = .snapshot(transfer)
    }
}
