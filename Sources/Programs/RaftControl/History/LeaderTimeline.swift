internal import Raft
internal import RaftClient
internal import RaftWire

/// The changes of leader that the peers remember, merged.
struct LeaderTimeline: Equatable {
    /// How long one leader led one term.
    struct Tenure: Equatable {
        let leadership: Leadership
        /// When the first peer learned of it.
        var since: Instant
        /// Whether it began before ``since``, because every peer that remembers it started later.
        var beganEarlier = false
        /// When it ended, as far as a peer remembers.
        var until: Instant?
        /// Why the leader was elected, in one word.
        var cause: String?
        /// How long there was no leader before; `nil` if no peer remembers.
        var gap: Duration?
        /// When its guarded command was first started; `nil` if there is none, or if that is not
        /// known.
        var commandSince: Instant?
        /// When the service had ended before this tenure; see ``noteServiceEnd(after:by:)``.
        var serviceEnd: Instant?
        /// The peers that remember it.
        var witnesses: [NodeID]
    }

    /// The tenures, in the order of their terms.
    private(set) var tenures: [Tenure] = []

    /// Merges the histories of the peers; each begins at the peer's start, with the oldest change.
    init(_ histories: [PeerHistory]) {
        for history in histories {
            for change in history.changes { note(change, in: history) }
        }
        tenures.sort { $0.leadership.term < $1.leadership.term }
        for history in histories { noteEnds(in: history) }
        noteGaps()
    }

    private mutating func note(_ change: PeerHistory.Change, in history: PeerHistory) {
        guard let leader = change.leader else { return }
        let leadership = Leadership(leader: leader, term: change.term)
        guard let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            tenures.append(
                Tenure(
                    leadership: leadership, since: change.at, beganEarlier: change.beganEarlier,
                    cause: change.cause, commandSince: change.commandSince,
                    witnesses: [history.peer]))
            return
        }
        tenures[index].since = min(tenures[index].since, change.at)
        tenures[index].cause = tenures[index].cause ?? change.cause
        tenures[index].commandSince = tenures[index].commandSince ?? change.commandSince
        guard !tenures[index].witnesses.contains(history.peer) else { return }
        tenures[index].witnesses.append(history.peer)
        tenures[index].beganEarlier = tenures[index].beganEarlier && change.beganEarlier
    }

    /// Takes the ends of tenures from a peer's history.
    ///
    /// A change to no leader ends the tenure before it. But if the same leader comes back next, its
    /// tenure has not ended.
    private mutating func noteEnds(in history: PeerHistory) {
        var last: Leadership?
        var end: Instant?
        for change in history.changes {
            if let leader = change.leader {
                let leadership = Leadership(leader: leader, term: change.term)
                if leadership != last { noteEnd(of: last, at: end) }
                (last, end) = (leadership, nil)
            } else {
                end = end ?? change.at
            }
        }
        noteEnd(of: last, at: end)
    }

    private mutating func noteEnd(of leadership: Leadership?, at end: Instant?) {
        guard let end, let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            return
        }
        tenures[index].until = tenures[index].until.map { min($0, end) } ?? end
    }

    /// When the last leader was lost, as far as the peers remember; `nil` while there is a leader.
    var leaderlessSince: Instant? { tenures.last?.until }

    /// When the service ended, if there is no leader; `nil` if that is not known.
    private(set) var serviceEnd: Instant?

    /// Fills in the gaps between the tenures.
    ///
    /// A tenure ends when the next one begins, even if the old leader learned of its successor
    /// later.
    private mutating func noteGaps() {
        for index in tenures.indices.dropFirst() {
            let start = tenures[index].since
            noteServiceEnd(after: tenures[index - 1], by: start)
            tenures[index].serviceEnd = serviceEnd
            guard let end = tenures[index - 1].until else {
                tenures[index - 1].until = start
                continue
            }
            tenures[index - 1].until = min(end, start)
            tenures[index].gap = tenures[index].beganEarlier ? nil : max(.zero, start - end)
        }
        if let last = tenures.last { noteServiceEnd(after: last, by: last.until) }
    }

    /// Assumes that the service ends with the leader, unless the leader is known to have started
    /// none.
    ///
    /// If no peer remembers any start of a command, there may be no command at all.
    private mutating func noteServiceEnd(after tenure: Tenure, by limit: Instant?) {
        guard !tenure.hadNoService, tenures.contains(where: { $0.commandSince != nil }) else {
            return
        }
        serviceEnd = tenure.until.map { min($0, limit ?? $0) }
    }

    /// How long the service has been down, if there is no leader.
    func serviceGap(at now: Instant) -> Duration? {
        leaderlessSince == nil ? nil : serviceEnd.map { now - $0 }
    }
}

extension LeaderTimeline.Tenure {
    /// Whether it is certain that no command was started, which only the leader itself remembers.
    fileprivate var hadNoService: Bool {
        commandSince == nil && witnesses.contains(leadership.leader)
    }

    /// How long the service was down until the leader started the command, or until now if the
    /// leader has not started it yet.
    func serviceGap(at now: Instant) -> Duration? {
        guard let serviceEnd,
            let end = commandSince ?? (until == nil && hadNoService ? now : nil)
        else { return nil }
        return max(.zero, end - serviceEnd)
    }
}

/// The changes of leader that one peer remembers.
struct PeerHistory: Equatable {
    /// A change of leader, on the clock of this machine.
    struct Change: Equatable {
        let term: Term
        let leader: NodeID?
        let cause: String?
        let at: Instant
        var commandSince: Instant?
        var beganEarlier = false
    }

    let peer: NodeID
    let changes: [Change]

}

extension PeerHistory {
    /// Reads the pages of a peer's reply; ages count from the arrival of each page.
    ///
    /// If the last page is missing, it is not known whether the last leader that was lost came
    /// back. So the changes to no leader at the end are left out.
    init(of peer: NodeID, _ pages: [PeerQuery.Received]) {
        var changes = pages.flatMap { received -> [Change] in
            guard case .history(let page) = received.reply else { return [] }
            return page.changes.map { change in
                Change(
                    term: change.term, leader: change.leader, cause: change.cause,
                    at: received.at - change.age,
                    commandSince: change.commandAge.map { received.at - $0 },
                    beganEarlier: change.beganEarlier)
            }
        }
        if pages.last?.reply.nextPage != nil {
            changes.removeLast(changes.reversed().prefix { $0.leader == nil }.count)
        }
        self.init(peer: peer, changes: changes)
    }
}
