internal import Raft
internal import RaftClient
internal import RaftWire

/// The leader changes that one peer remembers, oldest first.
///
/// `LeaderTimeline` merges these lists from all peers.
struct ReportedLeaderChanges: Equatable {
    /// A leader change, with its times converted to this machine's clock.
    struct Change: Equatable {
        let term: Term
        /// The new leader, which is `nil` if the peer lost its leader.
        let leader: NodeID?
        let cause: String?
        let at: EventTime
        /// Whether the election really happened earlier than the time `at`.
        ///
        /// This is the case if the leader was already in office when the reporting peer started
        /// or woke from a freeze.
        var beganEarlier = false
        var hasLeaderGivenWay = false
    }

    let peer: NodeID
    let changes: [Change]
    var hasService = false
}

extension ReportedLeaderChanges {
    /// Reads the leader changes from a peer's paginated reply.
    ///
    /// Each change is dated by subtracting its age from the arrival time of its page.
    ///
    /// The last page may be missing. Any "leader lost" changes at the end of the list are then
    /// dropped, because the missing page could show that the same leader came back.
    init(of peer: NodeID, _ pages: [PeerQuery.ReceivedReply]) {
        var hasService = false
        var isComplete = true
        var changes = pages.flatMap { received -> [Change] in
            guard case .leaderChanges(let page) = received.reply else { return [] }
            isComplete = !page.hasMore
            if page.offersOutages { hasService = true }
            return page.changes.map { change in
                Change(
                    term: change.term, leader: change.leader, cause: change.cause,
                    at: EventTime(change.age, before: received.arrivalTime),
                    beganEarlier: change.beganEarlier,
                    hasLeaderGivenWay: change.hasLeaderGivenWay)
            }
        }
        if !isComplete {
            changes.removeLast(changes.reversed().prefix { $0.leader == nil }.count)
        }
        self.init(peer: peer, changes: changes, hasService: hasService)
    }
}
