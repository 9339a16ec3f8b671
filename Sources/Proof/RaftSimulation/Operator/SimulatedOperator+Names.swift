internal import Raft
internal import RaftServer
internal import RaftService

extension SimulatedOperator {
    /// How long the peers get to find each other, which covers the longest backoff between two
    /// lookups.
    private static let timeToLearnAddresses = Duration.seconds(8)

    /// Checks that a cluster with host names comes back from a power cut of all machines, although
    /// the name server is down or gives misleading answers.
    ///
    /// If no answer is right, the peers depend on their address books. With cluttered answers, they
    /// have lost those books, and have to try every address of each other.
    mutating func verifyClusterOutlivesNameServer() {
        guard hasNoViolations, settings.usesNames, settings.timingFitsLatency else { return }
        healAllPeers()
        cluster.run(for: Self.timeToLearnAddresses)
        let states: [SimulatedAddresses.NameServerState] = [.down, .loopback, .cluttered]
        let state = states.randomElement(using: &generator) ?? .down
        cluster.record(
            .custom(
                .trial,
                "cuts the power, and the name server \(state == .down ? "fails" : "misleads")"))
        cluster.network.addresses.nameServer = state
        for index in peers.indices {
            cluster.crashPeer(index, .host)
            if state == .cluttered { cluster.peers[index].disk.addressBook = AddressBook() }
        }
        healAllPeers()
        verifyPeersKnowEachOther()
    }

    /// Checks that any peer could ask any other for its vote, which the next failover may need.
    private mutating func verifyPeersKnowEachOther() {
        for index in peers.indices where hasNoViolations {
            for other in peers.indices where other != index {
                let endpoint = peers[index].server.peer.endpoint(of: peers[other].id, at: .zero)
                guard endpoint != cluster.network.addresses[other] else { continue }
                cluster.reportViolation("it has not found peer \(peers[other].id)", by: index)
            }
        }
    }
}
