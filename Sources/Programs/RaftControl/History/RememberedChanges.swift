internal import Raft
internal import RaftClient
internal import RaftWire

/// The changes of leader that one peer remembers.
struct RememberedChanges: Equatable {
    /// A change of leader, on the clock of this machine.
    struct Change: Equatable {
        let term: Term
        let leader: NodeID?
        let cause: String?
        let at: Instant
        var commandSince: Instant?
        var beganEarlier = false
        var gaps: [ServiceGap] = []

        var outages: [Outage] {
            gaps.map {
                Outage(since: at + $0.from, until: $0.until.map { at + $0 }, cause: $0.cause)
            }
        }
    }

    let peer: NodeID
    let changes: [Change]
}

extension RememberedChanges {
    /// Reads the pages of a peer's reply; ages count from the arrival of each page.
    ///
    /// If the last page is missing, it is not known whether the last leader that was lost came
    /// back. So the changes to no leader at the end are left out.
    init(of peer: NodeID, _ pages: [PeerQuery.Received]) {
        var changes = pages.flatMap { received -> [Change] in
            guard case .leaderChanges(let page) = received.reply else { return [] }
            return page.changes.map { change in
                Change(
                    term: change.term, leader: change.leader, cause: change.cause,
                    at: received.at - change.age,
                    commandSince: change.commandAge.map { received.at - $0 },
                    beganEarlier: change.beganEarlier, gaps: change.gaps)
            }
        }
        if pages.last?.reply.nextPage != nil {
            changes.removeLast(changes.reversed().prefix { $0.leader == nil }.count)
        }
        self.init(peer: peer, changes: changes)
    }
}
