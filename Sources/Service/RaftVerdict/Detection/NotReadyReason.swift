/// The reason why a peer is not ready, in the sense of a rolling restart.
///
/// A peer is ready if the cluster can rely on it while another peer is stopped.
///
/// The reason appears in the finding `notReady`, in the response to `/ready`, and in the errors of
/// `raftctl drain`. The cases are in the order in which they are checked, and only the first that
/// applies is reported.
///
/// The reasons up to `missingLogEntries` keep a peer from counting toward the majority that commits
/// entries. The later reasons matter only if the leader is lost.
enum NotReadyReason {
    /// The peer did not reply to the client.
    case unreachable
    /// The peer's release is too old to use the cluster's membership record.
    case noDiskID
    /// The peer's disk is full, hung, read-only or otherwise unwritable.
    case diskNotWritable
    /// The peer must not vote yet, for example because its disk was replaced.
    case notAllowedToVote
    /// There is no agreed leader, or the peer does not name the agreed leader and its term.
    case notFollowingAgreedLeader
    /// The leader drops the peer's datagrams as replays, which suggests that the peer was reverted
    /// to a VM snapshot.
    case revertedToSnapshot
    /// The peer and the leader do not receive each other's datagrams, in at least one direction.
    case pathToLeaderCut
    /// The peer's round trips are too long to keep the leader's lease alive, and the cluster has no
    /// peer to spare.
    case tooFarFromLeader
    /// The peer does not have all the entries that the leader has committed.
    case missingLogEntries
    /// The peer cannot reach another follower, and the followers could not form a majority without
    /// the leader.
    case pathToFollowerCut
    /// The peer's state machine is blocked, or still has a backlog of commands to apply.
    case stateMachineBehind
    /// The peer's standby, which is a copy of the service that is started ahead of time, cannot
    /// take over yet.
    case standbyWarming
    /// The peer's standby keeps failing before it is ready to take over.
    ///
    /// A standby is a copy of the service that is started ahead of time.
    case standbyFailing

    /// A short clause that states the reason, such as "it may not vote yet".
    var sentence: String {
        switch self {
        case .unreachable: "it does not answer"
        case .noDiskID: "it sends no disk id"
        case .diskNotWritable: "its disk takes no writes"
        case .notAllowedToVote: "it may not vote yet"
        case .notFollowingAgreedLeader: "it does not follow an agreed leader"
        case .revertedToSnapshot: "it may have been reverted to a snapshot"
        case .pathToLeaderCut: "its path to the leader is cut"
        case .tooFarFromLeader: "it is too far from the leader"
        case .missingLogEntries: "it lacks entries of the Raft log"
        case .pathToFollowerCut: "its path to another follower is cut"
        case .stateMachineBehind: "its state machine is behind"
        case .standbyWarming: "its standby is warming"
        case .standbyFailing: "its standby keeps failing"
        }
    }
}
