package import Raft

/// The union of the outages that several peers have reported, whose dates are on one clock.
package struct MergedOutages {
    package struct Entry {
        package let record: OutageRecord
        package let peers: [NodeID]

        fileprivate init(_ copies: [(peer: NodeID, record: OutageRecord)]) {
            let all = copies.map(\.record)
            let latest = all.filter { copy in !all.contains { $0.supersedes(copy) } }
            // Each peer measures a power cut by its own clock, and the median outvotes a wrong one.
            // Of two lengths, only the longer one is sure to be an upper bound.
            let lengths = latest.compactMap(\.outage.knownLength).sorted()
            let length = lengths.isEmpty ? nil : lengths[lengths.count / 2]
            // A peer that was frozen dates its copy too late.
            let agreeing = latest.filter { $0.outage.knownLength == length }
            record = agreeing.sorted { $0.startDate < $1.startDate }[(agreeing.count - 1) / 2]
            peers = copies.map(\.peer)
        }
    }

    /// The finished outages, oldest first.
    package private(set) var entries: [Entry] = []
    package private(set) var current: OutageRecord?
    package private(set) var awaitsFirstCheck = false
    /// The peer that has reported `current`, if that peer may merely be cut off from the others.
    package private(set) var isolatedPeer: NodeID?
    package let peersWithoutRecords: [NodeID]
    package let isLibrary: Bool

    /// Merges the pages of the peers that have answered.
    ///
    /// Of the others, those that are `unreachable` may be running, unlike those whose port is `closed`.
    package init(
        _ pagesByPeer: [(peer: NodeID, pages: [OutagePage])], unreachable: Int = 0, closed: Int = 0
    ) {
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
        isLibrary = members.contains { $0.pages.first?.isLibrary == true }

        let firstPages = members.compactMap { peer, pages in pages.first.map { (peer, $0) } }
        guard let (peer, newest) = firstPages.max(by: { $0.1.time < $1.1.time }),
            let record = newest.current, copiesByID[record.outage.id] == nil
        else { return }
        current = record
        awaitsFirstCheck = newest.awaitsFirstCheck

        // If only peer 2 answers, peers 1 and 3 may run the service without it, unless their ports
        // are closed. Even that is too little for the claim that all peers were down, which peer 2
        // merely assumes after its start.
        let unseen = record.outage.wereAllPeersDown ? unreachable + closed : unreachable
        let majority = (pagesByPeer.count + unreachable + closed) / 2 + 1
        if unseen >= majority { isolatedPeer = peer }
    }
}
