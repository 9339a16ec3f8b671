internal import Raft

// A recording for beginners: only what Figure 2 of the paper has.
extension Recording {
    /// The same run from a moment on, without probes, pre-votes and leases.
    ///
    /// Nothing is added or moved. A pre-vote remains as the pause between a timeout and its election.
    func plain(from start: TrueTime, hasTimers: Bool) -> Recording {
        let shown = datagrams.indices.filter {
            datagrams[$0].isPlain && datagrams[$0].departure > start
        }
        var plain = self
        plain.begin = start
        plain.isPlain = true
        plain.events = peers.indices.map { peer in
            let last = events.last { $0.peer == peer && $0.time <= start && $0.state != nil }
            return Event(time: start, peer: peer, cause: .input(.beginning), state: last?.state)
        }
        var places: [Int: Int] = [:]
        for (place, event) in events.enumerated() where event.time > start {
            guard let event = event.plain(reading: shown, hasTimers: hasTimers) else { continue }
            places[place] = plain.events.count
            plain.events.append(event)
        }
        for place in plain.events.indices { plain.events[place].state?.simplify(hasTimers) }
        plain.datagrams = shown.map { number in
            var datagram = datagrams[number]
            datagram.cause = datagram.cause.flatMap { places[$0] }
            datagram.reading = datagram.reading.flatMap { places[$0] }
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

    /// The event in a recording that has only these datagrams; `nil` if it is left out.
    fileprivate func plain(reading shown: [Int], hasTimers: Bool) -> Recording.Event? {
        var event = self
        event.observations.removeAll { !Self.plainKinds.contains($0.kind) }
        if says(.electionStarted) || says(.preVoteStarted) && hasTimers {
            event.cause = .input(.timeout)
        } else if case .datagram(let number) = cause {
            guard let place = shown.firstIndex(of: number) else { return nil }
            event.cause = .datagram(place)
        }
        return event
    }
}

extension Recording.State {
    /// Drops the lease, the pre-votes, and the timer of a peer that is asking for votes.
    fileprivate mutating func simplify(_ hasTimer: Bool) {
        if !hasTimer || votes != nil { electionDeadline = nil }
        if inspection.role != .candidate { votes = nil }
        lease = nil
    }
}

extension Recording.Datagram {
    /// Whether it is a call of this name, or its reply.
    func isOf(_ rpc: String) -> Bool { content.contains(#""rpc":"\#(rpc)""#) }

    fileprivate var isPlain: Bool {
        isOf("AppendEntries") || isOf("RequestVote") && !content.contains(#""preVote":true"#)
    }
}
