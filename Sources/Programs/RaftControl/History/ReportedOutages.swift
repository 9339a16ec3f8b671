internal import Raft
internal import RaftClient
internal import RaftPOSIX
internal import RaftWire

/// The union of the outages that the peers have recorded, dated by this machine's wall clock.
struct ReportedOutages {
    struct Entry {
        let record: OutageRecord
        let peers: [NodeID]

        /// Takes the median date, because a peer that was frozen dates its copy too late.
        fileprivate init(_ copies: [(peer: NodeID, record: OutageRecord)]) {
            let all = copies.map(\.record)
            let latest = all.filter { copy in !all.contains { $0.supersedes(copy) } }
            record = latest.sorted { $0.startDate < $1.startDate }[(latest.count - 1) / 2]
            peers = copies.map(\.peer)
        }
    }

    /// The finished outages, oldest first.
    private(set) var entries: [Entry] = []
    private(set) var current: OutageRecord?
    private(set) var awaitsFirstCheck = false
    let peersWithoutRecords: [NodeID]

    init(_ replies: [(peer: NodeID, pages: [PeerQuery.ReceivedReply])], _ clock: HistoryClock) {
        let pagesByPeer = replies.map { peer, pages in
            (peer: peer, pages: pages.compactMap { OutagePage($0, clock) })
        }
        // A machine that was set up again may answer for another cluster with the same name.
        let ids = pagesByPeer.compactMap { $0.pages.first?.clusterID }
        let clusterID = ids.max { one, other in ids.count { $0 == one } < ids.count { $0 == other }
        }
        let members = pagesByPeer.filter { ($0.pages.first?.clusterID ?? clusterID) == clusterID }

        let copies = members.flatMap { peer, pages in
            pages.flatMap(\.records).map { (peer: peer, record: $0) }
        }
        let copiesByID = Dictionary(grouping: copies, by: \.record.outage.id)
        entries = copiesByID.sorted { $0.key < $1.key }.map { Entry($0.value) }
        peersWithoutRecords = pagesByPeer.filter(\.pages.isEmpty).map(\.peer)

        guard let newest = members.compactMap(\.pages.first).max(by: { $0.time < $1.time }),
            let record = newest.current, copiesByID[record.outage.id] == nil
        else { return }
        current = record
        awaitsFirstCheck = newest.awaitsFirstCheck
    }
}

extension OutagePage {
    fileprivate init?(_ received: PeerQuery.ReceivedReply, _ clock: HistoryClock) {
        guard case .outages(let page) = received.reply else { return nil }
        let offset = clock.date(of: EventTime(received.arrivalTime)) - page.date
        self = page
        current = page.current?.redated(by: offset)
        // If a record lies in its peer's future, that peer's clock has not been set since the boot.
        records = page.records.map { $0.startDate > page.date ? $0 : $0.redated(by: offset) }
    }
}

/// One reading of this machine's two clocks, so that a date comes out exactly as it went in.
struct HistoryClock {
    var now = Instant.now
    var date = WallClock.date

    func time(of other: Duration) -> EventTime { EventTime(date - other, before: now) }
    func date(of time: EventTime) -> Duration { date - (now - time) }
    func timestamp(of time: EventTime) -> String { WallClock.timestamp(of: date(of: time)) }
}
