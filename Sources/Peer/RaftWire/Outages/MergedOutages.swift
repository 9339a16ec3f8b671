package import Raft

/// The union of the outages that several peers have reported, whose dates are on one clock.
package struct MergedOutages {
    package struct Entry {
        package let record: OutageRecord
        package let peers: [NodeID]

        /// Takes the median date, because a peer that was frozen dates its copy too late.
        fileprivate init(_ copies: [(peer: NodeID, record: OutageRecord)]) {
            let all = copies.map(\.record)
            let latest = all.filter { copy in !all.contains { $0.supersedes(copy) } }
            record = latest.sorted { $0.startDate < $1.startDate }[(latest.count - 1) / 2]
            peers = copies.map(\.peer)
        }
    }

    /// The finished outages, oldest first.
    package private(set) var entries: [Entry] = []
    package private(set) var current: OutageRecord?
    package private(set) var awaitsFirstCheck = false
    package let peersWithoutRecords: [NodeID]

    package init(_ pagesByPeer: [(peer: NodeID, pages: [OutagePage])]) {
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
