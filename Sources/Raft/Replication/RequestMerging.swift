/// Decides how many consecutive requests to a follower are merged into one of several datagrams.
///
/// A merged request is cheaper for both peers. But one lost datagram loses all of it, and its single
/// reply comes too late to show that a queue is building up. So a loss halves the limit, a queue
/// ends the merging, and deliveries slowly raise the limit again. At a loss of 1 %, about ten
/// requests are merged.
///
/// The congestion window counts each merged request, so merging never puts more bytes on a link.
struct RequestMerging: Hashable, Sendable {
    private var credit = Self.highestLimit * Self.deliveriesPerRequest

    /// The highest limit, at which a request takes less than a heartbeat interval at 2 Mbit/s.
    ///
    /// A follower that gets only pieces does not hear its leader.
    private static let highestLimit = 32
    private static let deliveriesPerRequest = 12

    var limit: Int { max(1, credit / Self.deliveriesPerRequest) }

    mutating func recordDeliveries(_ count: Int) {
        credit = min(credit + max(0, count), Self.highestLimit * Self.deliveriesPerRequest)
    }

    mutating func recordLoss() { credit /= 2 }

    /// Records that a reply was late, or has not come at all.
    mutating func recordQueue() { credit = 0 }
}
