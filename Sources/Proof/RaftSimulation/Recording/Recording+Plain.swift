internal import Raft

// A plain recording is meant for beginners, and contains only what Figure 2 of the Raft paper
// describes.
extension Recording {
    /// Returns a simplified copy of this recording that begins at `start` and omits probes,
    /// pre-votes and leases.
    ///
    /// No event is added or moved. A pre-vote remains visible only as the delay between a timeout
    /// and the election that follows it.
    func simplified(from start: TrueTime, showingTimers: Bool) -> Recording {
        let shown = datagrams.indices.filter {
            datagrams[$0].isPlain && datagrams[$0].departure > start
        }
        var plain = self
        plain.begin = start
        plain.isSimplified = true
        plain.events = peers.indices.map { peer in
            let last = events.last { $0.peer == peer && $0.time <= start && $0.state != nil }
            return Event(time: start, peer: peer, cause: .input(.beginning), state: last?.state)
        }
        var newIndices: [Int: Int] = [:]
        for (index, event) in events.enumerated() where event.time > start {
            guard
                let event = event.simplified(keepingDatagrams: shown, showingTimers: showingTimers)
            else { continue }
            newIndices[index] = plain.events.count
            plain.events.append(event)
        }
        for index in plain.events.indices {
            plain.events[index].state?.removeAdvancedDetails(keepingTimer: showingTimers)
        }
        plain.datagrams = shown.map { number in
            var datagram = datagrams[number]
            datagram.sendingEvent = datagram.sendingEvent.flatMap { newIndices[$0] }
            datagram.receivingEvent = datagram.receivingEvent.flatMap { newIndices[$0] }
            return datagram
        }
        return plain
    }
}

extension Recording.Event {
    private static let plainKinds: [Observation.Kind] = [
        .electionStarted, .voteGranted, .voteRefused, .electionLost, .leadershipWon,
        .leadershipLost, .following, .termAdvanced, .committed,
    ]

    /// Returns this event as it appears in a simplified recording.
    ///
    /// `shown` lists the indices of the datagrams that the simplified recording keeps. The result
    /// is `nil` if the event was caused by any other datagram.
    fileprivate func simplified(keepingDatagrams shown: [Int], showingTimers: Bool) -> Recording
        .Event?
    {
        var event = self
        event.observations.removeAll { !Self.plainKinds.contains($0.kind) }
        let showsPreVoteAsTimeout = hasObservation(.preVoteStarted) && showingTimers
        if hasObservation(.electionStarted) || showsPreVoteAsTimeout {
            event.cause = .input(.timeout)
        } else if case .datagram(let number) = cause {
            guard let index = shown.firstIndex(of: number) else { return nil }
            event.cause = .datagram(index)
        }
        return event
    }
}

extension Recording.RecordedPeerState {
    /// Removes the details that a beginner does not need: the lease, the pre-votes, and the
    /// election timer of a peer that is collecting votes.
    ///
    /// If `hasTimer` is false, the election timer is always removed.
    fileprivate mutating func removeAdvancedDetails(keepingTimer hasTimer: Bool) {
        if !hasTimer || votes != nil { electionDeadline = nil }
        if inspection.role != .candidate { votes = nil }
        lease = nil
    }
}

extension Recording.Datagram {
    /// Returns whether this datagram is a request or a reply of the RPC with this name.
    func isRPC(_ rpc: String) -> Bool { content.contains(#""rpc":"\#(rpc)""#) }

    fileprivate var isPlain: Bool {
        if isRPC("AppendEntries") { return true }
        return isRPC("RequestVote") && !content.contains(#""preVote":true"#)
    }
}
