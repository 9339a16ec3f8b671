internal import RaftJSON
package import Raft

/// A peer's view of itself and of the cluster, which it sends in reply to GetState.
///
/// The report starts with the peer's Raft state: its role, term, vote and log position. The other
/// fields describe its leader lease, its connectivity, the membership, its disk, the user's service
/// (``command``) and the key-value store (``store``). Clients collect the reports of all peers to
/// find the leader and to judge the cluster's health.
///
/// A report that is too long for its reply arrives in pieces (``LongReport``). The table at the end
/// of this file declares how each fact is sent, and how `raftctl state --json` prints it.
package struct StateReport: Hashable, Sendable {
    /// The Raft role of a peer, as it is reported to clients.
    package enum Role: String, Hashable, Sendable, CaseIterable {
        /// The peer is a follower.
        ///
        /// This includes a peer that is collecting pre-votes.
        case follower
        /// The peer has started an election, and is collecting votes.
        case candidate
        /// The peer is the leader.
        case leader
    }

    package enum StateMachineFault: String, Hashable, Sendable {
        case blocked, warming, snapshotFails
    }

    /// The id of the peer that sent this report.
    package var id: NodeID

    package var role: Role

    /// The peer's current term: "Latest term server has seen" (Figure 2 of the Raft paper).
    package var term: Term

    /// The leader of the peer's current term.
    ///
    /// It is `nil` if the peer does not know one.
    package var leader: NodeID?

    /// Whether this follower suspects its ``leader``, or has had no heartbeat from it for the
    /// minimum election timeout.
    ///
    /// Without a majority no later term begins, so the follower may name that leader for ever.
    package var hasLostLeader = false

    /// The peer's vote: "CandidateId that received vote in current term (or null if none)" (Figure
    /// 2 of the Raft paper).
    package var votedFor: NodeID?

    /// The peer's commit index: "Index of highest log entry known to be committed" (Figure 2 of the
    /// Raft paper).
    package var commitIndex: LogIndex

    /// The term and index of the last entry in the peer's log.
    package var lastLog: LogPosition

    /// The entry that a candidate needs for this peer's vote, if the peer has lost that entry.
    ///
    /// Such a peer cannot stand for election itself. The value is reported only while the peer has
    /// no leader to restore its log.
    package var lostEntry: LogPosition?

    /// The reason for the most recent change of leader, or `nil` if the peer does not know.
    ///
    /// This is usually the raw value of an `ElectionCause`, or an unknown value from a later
    /// release. While there is no leader, it may instead say why the last one was lost.
    package var cause: String?

    /// Whether the reason behind `cause` is that a leader could not reach a majority in time.
    package var hasLeaderGivenWay = false

    /// How much longer the client may rely on the peer's leader lease, in whole milliseconds.
    ///
    /// It is `nil` if the peer has no lease, or if the client did not ask for it.
    package var lease: Duration?

    /// Whether the peer held the leader lease when it replied.
    ///
    /// This is for display only, and clients must not rely on it.
    package var holdsLease: Bool {
        get { reportsLeaseHeld || lease != nil }
        set { reportsLeaseHeld = newValue }
    }

    private var reportsLeaseHeld = false

    /// The time until the peer starts an election unless it hears from a leader, in whole
    /// milliseconds.
    ///
    /// This is for display only, because every heartbeat resets the timer. It is `nil` if the peer
    /// is the leader.
    package var electionTimer: Duration?

    /// Whether the peer can be relied on to vote in the next election.
    ///
    /// A peer whose disk was replaced reports false until it has heard from the other peers. A
    /// follower that has lost its log reports false until it has caught up, because in the meantime
    /// it refuses some candidates. A report without this field counts as true.
    package var mayVote: Bool

    /// The peers that must reply before the reporting peer may vote.
    ///
    /// The list is empty if the peer may already vote.
    package var awaitedPeers: [NodeID] = []

    /// The peers whose ports the reporting peer found closed within the last few seconds.
    ///
    /// A host reports a closed port with an ICMP error. Linux sends this error at most once a
    /// second, so the client may never receive one and needs this list instead.
    package var refusingPeers: [NodeID] = []

    /// The members from which the reporting peer receives no datagrams.
    ///
    /// A silent member is listed only after a probe has gone unanswered. The exception is the
    /// leader, which is listed without a probe.
    package var silentMembers: [NodeID] = []

    /// The silent members that the peer is still probing to find out whether it can reach them.
    package var membersBeingProbed: [NodeID] = []

    /// The peers that appear silent because their datagrams keep being dropped as replays.
    ///
    /// This happens after a machine is reverted to a VM snapshot.
    package var replayingPeers: [NodeID] = []

    /// The followers whose round trips are too long to keep this leader's lease alive.
    package var distantFollowers: [NodeID] = []

    /// The shortest election timeout that is long enough for the round trips to the
    /// ``distantFollowers``.
    ///
    /// It is `nil` if there are no such followers, or if no allowed timeout is long enough.
    package var suggestedElectionTimeout: Duration?

    /// Whether a membership change is unfinished.
    ///
    /// This includes a change that the peer, as the leader, is waiting to begin.
    package var isChangingMembers = false

    /// The reason why the peer rejected the last reload of its configuration.
    ///
    /// It is `nil` if the reload was not rejected.
    package var reloadError: String?

    /// The settings that changed in the last reload but take effect only after a restart, as
    /// comma-separated JSON keys.
    package var restartKeys: String?

    /// The entry of `restartKeys` that stands for the service's options.
    ///
    /// The other entries are keys of the cluster file.
    package static let serviceRestartKey = "service"

    /// The entries of `restartKeys`.
    package var restartKeyList: [String] {
        restartKeys?.split { ", ".contains($0) }.map(String.init) ?? []
    }

    /// Whether `raftctl update` or `join` has changed the service since the peer started.
    package var isServiceOutdated: Bool { restartKeyList.contains(Self.serviceRestartKey) }

    /// The ids of the members according to the peer's membership record.
    ///
    /// The list is empty if the peer has no such record, and takes its members from the cluster
    /// file.
    package var members: [NodeID] = []

    /// The members that send from an address other than the one in this peer's cluster file.
    ///
    /// The leader comes first if it is among them.
    package var moved: [MovedPeer] = []

    /// The peers that reply with a different cluster id than the reporting peer's, which means that
    /// they belong to a separate cluster.
    package var peersWithOtherClusterID: [NodeID] = []

    /// A machine that sends datagrams under this cluster's name, but is not accepted as a member.
    ///
    /// It may belong to a second cluster. Its presence may also keep this peer from bootstrapping
    /// or recovering a cluster. The value is `nil` if the peer hears from no such machine.
    package var foreignPeer: ForeignPeer?

    /// The `bootstrap` setting in the peer's cluster file, which allows the peers to create or
    /// recover a cluster without an operator.
    package var mayBootstrap = true

    /// What keeps this peer from creating a cluster, although it has heard of none.
    package var bootstrapBlocker: BootstrapBlocker?

    /// The digest of the peer's cluster file.
    ///
    /// It is `nil` if the peer sends none, as one that was written by hand may do.
    package var configuration: ConfigurationDigest?

    /// The id of the key that the peer signs its datagrams with.
    ///
    /// It is `nil` if the cluster has no keys.
    package var key: String?

    /// Whether the peer has keys, but accepts unsigned datagrams too.
    package var acceptsUnsigned = false

    /// Whether the cluster has removed this peer, or has given its id to another machine.
    package var isRemoved = false

    package var isDrained = false
    package var isPaused = false

    /// Whether the peer's disk has no room for new log entries.
    package var isDiskFull = false

    /// Whether a write to the peer's disk has been blocked for several seconds.
    package var isDiskHung = false

    /// A problem with the peer's data files.
    ///
    /// It is `nil` if there is none.
    package var diskFault: DiskFault?

    /// The most serious problem with the application's state machine, for a peer that is embedded
    /// with the RaftPeer library.
    ///
    /// It is `nil` if there is none.
    package var stateMachineFault: StateMachineFault?

    /// The peer's progress in catching up with the leader's log.
    ///
    /// It is `nil` if the peer is not catching up.
    package var catchUp: CatchUpProgress?

    /// The peer's priority in elections.
    ///
    /// It is `nil` if no peer has a configured priority.
    package var priority: Int?

    /// The next failback, if this peer knows when it is due.
    package var failback: ExpectedFailback?

    /// The failbacks for which this peer knows no time, with the best successor first.
    ///
    /// A leader lists the preferred followers that may take over, and a follower only itself.
    package var blockedFailbacks: [BlockedFailback] = []

    /// The release of the peer's program.
    ///
    /// It is `nil` for a library's peer.
    package var version: String?

    /// The state of the user's service on this peer.
    ///
    /// It is `nil` if the peer has no service.
    package var command: CommandReport?

    /// A digest of the service's options, as the peer was started with them.
    ///
    /// It is `nil` if the peer is a witness, or was set up by hand.
    package var serviceDigest: String?

    /// Whether the peer's `--on-change` hook failed the last time that it ran.
    package var hasFailedHook = false

    /// Statistics about the peer's key-value store.
    ///
    /// They are `nil` while the log is empty.
    package var store: StoreReport?

    /// Whether the peer left out fields to make the reply fit.
    ///
    /// If so, nothing can be concluded from a missing field. Use a property such as ``lacksKey``
    /// instead of testing for `nil`.
    package var isShortened = false

    /// The whole report, if this one is shortened and the peer offers the rest.
    package var whole: LongReport?

    package var isLeader: Bool { role == .leader }

    package init(
        id: NodeID, role: Role, term: Term, leader: NodeID?, votedFor: NodeID?,
        commitIndex: LogIndex, lastLog: LogPosition, cause: String? = nil, lease: Duration? = nil,
        mayVote: Bool = true, configuration: ConfigurationDigest? = nil,
        key: String? = nil, command: CommandReport? = nil
    ) {
        self.id = id
        self.role = role
        self.term = term
        self.leader = leader
        self.votedFor = votedFor
        self.commitIndex = commitIndex
        self.lastLog = lastLog
        self.cause = cause
        self.lease = lease
        self.mayVote = mayVote
        self.configuration = configuration
        self.key = key
        self.command = command
    }
}

extension RPC {
    static let getState = RPC(
        "GetState", Reply.state, isPrivileged: false
    ) { fields throws(WireError) in
        guard try !fields.flagIfPresent("lease", else: true) else { return .lease }
        return try fields.flagIfPresent("paths") ? .paths : .state
    }
}

extension StateReport: Report, ReplyBody {
    var claimedSender: NodeID? { id }

    static let blank = StateReport(
        id: NodeID(1), role: .follower, term: .zero, leader: nil, votedFor: nil, commitIndex: .zero,
        lastLog: .zero)

    static let fields: [ReportField<Self>] = [
        .init("id", \.id, .required, json: .never),
        .init("role", \.role, .required),
        .init("term", \.term, .required),
        isLeaderField,
        .init("leader", \.leader, .required),
        .init("votedFor", \.votedFor, .required),
        .init("commitIndex", \.commitIndex, .required),
        .init("lastLog", \.lastLog, .required),
        .init("cause", \.cause, json: .always),
        .init("gaveWay", \.hasLeaderGivenWay),
        .init("leaderLost", \.hasLostLeader, json: .never),
        .init("lost", \.lostEntry, json: .never),
        .init("lease", \.lease),
        nullLeaseField,
        .init("holdsLease", \.reportsLeaseHeld, json: .never),
        .printed("holdsLease") { $0.holdsLease },
        .init("electionTimer", \.electionTimer),
        .init("mayVote", \.mayVote, .always),
        .init("awaitedPeers", \.awaitedPeers),
        .init("refusingPeers", \.refusingPeers, json: .never),
        .init("unheard", \.silentMembers),
        .init("untried", \.membersBeingProbed, json: .never),
        .init("replayed", \.replayingPeers),
        .init("distant", \.distantFollowers),
        .init("fittingTimeout", \.suggestedElectionTimeout),
        .init("changing", \.isChangingMembers, json: .never),
        .init("reloadRefused", \.reloadError),
        .init("restartKeys", \.restartKeys),
        .init("members", \.members),
        .init("moved", \.moved, json: .never),
        .init("otherHistory", \.peersWithOtherClusterID),
        .init("stranger", \.foreignPeer),
        .init("bootstrap", \.mayBootstrap),
        .init("bootstrapBlocker", \.bootstrapBlocker),
        .init("configuration", \.configuration),
        .init("key", \.key),
        .init("acceptsUnsigned", \.acceptsUnsigned),
        .init("drained", \.isDrained),
        .init("removed", \.isRemoved),
        .init("paused", \.isPaused),
        .init("diskFull", \.isDiskFull),
        .init("diskHung", \.isDiskHung),
        .init("diskFault", \.diskFault),
        .init("stateMachine", \.stateMachineFault),
        .init("priority", \.priority),
        .init("version", \.version),
        .init("command", \.command),
        .init("store", \.store),
        .init("catchUp", \.catchUp),
        .init("failback", \.failback, json: .never),
        .init("failbackBlockers", \.blockedFailbacks),
        .init("svc", \.serviceDigest, json: .named("serviceDigest")),
        .init("hookFailed", \.hasFailedHook),
        .init("shortened", \.isShortened),
        .init("whole", \.whole, json: .never),
    ]

    /// Prints `"lease": null` for a peer without a lease.
    ///
    /// A leader whose lease the client has not asked for gets no such field.
    private static let nullLeaseField = ReportField<Self>(
        read: { _, _ in },
        write: { report, fields in
            if fields.isPrinting, !report.holdsLease { fields.json.writeNull("lease") }
        })

    /// The field `isLeader`, which repeats the role and must agree with it.
    private static let isLeaderField = ReportField<Self>(
        read: { fields, report throws(WireError) in
            guard try fields.flag("isLeader") == report.isLeader else {
                throw fields.malformedError("isLeader")
            }
        }, write: { report, fields in fields.write(report.isLeader, "isLeader") })
}

extension StateReport.Role: FieldValue {}
extension StateReport.StateMachineFault: FieldValue {}
extension DiskFault: FieldValue {}
extension BootstrapBlocker: FieldValue {}

extension ConfigurationDigest: FieldValue {
    static func read(from fields: FieldReader, _: String) throws(WireError) -> Self? {
        try fields.configurationDigest()
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        guard fields.isPrinting else { return try fields.writeIfPresent(self) }
        fields.write("\(safety)-\(layout)", key)
    }
}

extension CatchUpProgress: WireObject, FieldValue {
    init(_ fields: FieldReader) throws(WireError) {
        if let missing: UInt64 = try fields.numberIfPresent("entries") {
            self = .entries(missing: missing)
        } else {
            self = .snapshot(
                received: try fields.number("received"), of: try fields.number("bytes"))
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        switch self {
        case .entries(let missing): try fields.write(missing, "entries")
        case .snapshot(let received, let bytes):
            try fields.write(received, "received")
            try fields.write(bytes, "bytes")
        }
    }
}
