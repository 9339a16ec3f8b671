/// What a peer does when its service exits without having been asked to, or is stopped because its
/// health check keeps failing.
package enum ExitPolicy: String, Hashable, Sendable, CaseIterable {
    /// Restart the service after a backoff that grows from 100 ms to 10 s.
    case restart
    /// Hand the leadership over to a peer that is better suited to run the service.
    ///
    /// The failure makes this peer rank lower as a leader, and for a while the peer does not
    /// preempt another leader. If no peer is better suited, it keeps leading and restarts the
    /// service after a backoff.
    case resign
    /// Hand the leadership over to another peer, and exit `raftd` with the service's exit status.
    case exit
}
