/// What a peer does when its service exits without having been asked to.
package enum ExitPolicy: String, Hashable, Sendable, CaseIterable {
    /// Restart the service after a backoff that grows from 100 ms to 10 s.
    case restart
    /// Hand the leadership over to another peer, and avoid leading for a while.
    case resign
    /// Hand the leadership over to another peer, and exit `raftd` with the service's exit status.
    case exit
}
