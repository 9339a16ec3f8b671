/// An event that can end a leadership in a healthy cluster.
///
/// A trial measures the time without a leader and the number of elections.
package enum Trial: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// All peers start for the first time.
    case firstStart = "first-start"
    /// The leader's process dies; its host refuses datagrams.
    case kill
    /// The leader's host loses power: nobody answers.
    case silence
    /// The leader's process dies and starts again 0.2 s later.
    case restart
    /// All processes die, and start again at once.
    case restartAll = "restart-all"
    /// The leader is asked to transfer its leadership.
    case transfer
    /// The leader is asked to transfer just after a follower's process has died.
    case transferAfterDeath = "transfer-after-death"
    /// The leader sees a higher term, of a peer that dies at once.
    case higherTerm = "higher-term"
    /// A majority gets forged refusals from a distant leader; the leader must stay.
    case forgedRefusals = "forged-refusals"
    /// One peer cannot hear the leader while the others restart in turn; the leader must stay.
    case restartBesideDeaf = "restart-beside-deaf"

    /// The peers reload their files in turn and rotate their key, if any; the leader must stay.
    case reload

    /// The leader can send but no longer receive.
    case deafLeader = "deaf-leader"

    package var description: String { rawValue }

    /// Whether a cluster of this many peers can come through it with a leader.
    package func applies(toPeers peers: Int) -> Bool {
        switch self {
        case .firstStart, .restart, .restartAll, .reload: true
        case .transfer, .forgedRefusals: peers > 1
        case .kill, .silence, .transferAfterDeath, .higherTerm, .restartBesideDeaf, .deafLeader:
            peers > 2
        }
    }
}
