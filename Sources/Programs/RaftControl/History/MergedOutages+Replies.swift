internal import Raft
internal import RaftClient
internal import RaftPOSIX
internal import RaftWire

extension MergedOutages {
    /// Merges the peers' replies, and dates them by this machine's wall clock.
    ///
    /// `missing` says why each of the other peers has not replied.
    init(
        _ replies: [(peer: NodeID, pages: [PeerQuery.ReceivedReply])],
        missing: [UnreachableReason?] = [], _ clock: HistoryClock
    ) {
        let closed = missing.count { $0 == .refused }
        self.init(
            replies.map { ($0.peer, $0.pages.compactMap { OutagePage($0, clock) }) },
            unreachable: missing.count - closed, closed: closed)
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
