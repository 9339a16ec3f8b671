/// An event that can end a leadership in an otherwise healthy cluster.
///
/// The simulator injects the event, and measures the time without a leader and the number of
/// elections.
package enum LeadershipTrial: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// All peers start for the first time.
    case firstStart = "first-start"
    /// The leader's daemon is killed, so its host refuses datagrams.
    case kill
    /// The leader's machine loses power, so datagrams to it get no response at all.
    case silence
    /// The leader's daemon is killed and starts again 0.2 s later.
    case restart
    /// All daemons are killed and immediately start again.
    case restartAll = "restart-all"
    /// The leader is asked to transfer its leadership.
    case transfer
    /// The leader is asked to transfer its leadership just after a follower's daemon has been
    /// killed.
    case transferAfterDeath = "transfer-after-death"
    /// The leader steps down because it sees a higher term, and the peer with that term dies
    /// immediately afterwards.
    case higherTerm = "higher-term"
    /// A majority of the peers get false "connection refused" errors, as if their distant leader
    /// had died.
    ///
    /// The leader must stay in office.
    case forgedRefusals = "forged-refusals"
    /// One follower cannot hear the leader while the other followers restart one after another.
    ///
    /// The leader must stay in office.
    case restartBesideDeaf = "restart-beside-deaf"

    /// The peers reload their files one after another, and rotate their key if they have one.
    ///
    /// The leader must stay in office, unless its lease is too short for the handshakes that follow
    /// the removal of a key.
    case reload

    /// The leader can send but no longer receive.
    case deafLeader = "deaf-leader"

    package var description: String { rawValue }

    /// Returns whether this trial is possible in a cluster of this size and can end with a leader.
    package func applies(toPeers peers: Int) -> Bool {
        switch self {
        case .firstStart, .restart, .restartAll, .reload: true
        case .transfer, .forgedRefusals: peers > 1
        case .kill, .silence, .transferAfterDeath, .higherTerm, .restartBesideDeaf, .deafLeader:
            peers > 2
        }
    }
}
