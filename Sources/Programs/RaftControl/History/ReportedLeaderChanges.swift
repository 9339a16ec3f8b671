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
        /// When the new leader first started the service.
        ///
        /// It is `nil` unless the reporting peer is that leader and has started the service.
        var serviceStartTime: EventTime?
        /// Whether the election really happened earlier than the time `at`.
        ///
        /// This is the case if the leader was already in office when the reporting peer started.
        var beganEarlier = false
        var gaps: [ServiceDowntime] = []
        var hasLeaderGivenWay = false
        var handOverReason: LeaderChange.HandOverReason?
        var isAddressOnly = false

        /// The service outages under this leader, with absolute start and end times.
        var outages: [Outage] {
            gaps.map {
                Outage(
                    since: at + $0.from, until: $0.until.map { at + $0 }, cause: $0.cause,
                    isFromFailedCheck: $0.isFromFailedCheck, isAddressOnly: isAddressOnly)
            }
        }
    }

    let peer: NodeID
    let changes: [Change]
}

extension ReportedLeaderChanges {
    /// Reads the leader changes from a peer's paginated reply.
    ///
    /// Each change is dated by subtracting its age from the arrival time of its page.
    ///
    /// The last page may be missing. Any "leader lost" changes at the end of the list are then
    /// dropped, because the missing page could show that the same leader came back.
    init(of peer: NodeID, _ pages: [PeerQuery.ReceivedReply]) {
        var changes = pages.flatMap { received -> [Change] in
            guard case .leaderChanges(let page) = received.reply else { return [] }
            return page.changes.map { change in
                Change(
                    term: change.term, leader: change.leader, cause: change.cause,
                    at: EventTime(change.age, before: received.arrivalTime),
                    serviceStartTime: change.commandAge.map {
                        EventTime($0, before: received.arrivalTime)
                    },
                    beganEarlier: change.beganEarlier, gaps: change.downtimes,
                    hasLeaderGivenWay: change.hasLeaderGivenWay,
                    handOverReason: change.handOverReason, isAddressOnly: change.isAddressOnly)
            }
        }
        if pages.last?.reply.nextPage != nil {
            changes.removeLast(changes.reversed().prefix { $0.leader == nil }.count)
        }
        self.init(peer: peer, changes: changes)
    }
}
