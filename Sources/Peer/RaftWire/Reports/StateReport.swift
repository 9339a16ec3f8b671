package import Raft

/// A peer's view of the cluster: the reply to GetState.
package struct StateReport: Hashable, Sendable {
    /// The role of a peer, as it appears to others.
    package enum Role: String, Hashable, Sendable, CaseIterable {
        /// The peer follows, or asks for pre-votes.
        case follower
        /// The peer asks for votes.
        case candidate
        /// The peer leads.
        case leader
    }

    package enum StateMachineFault: String, Hashable, Sendable {
        case blocked, warming, snapshotFails
    }

    /// The peer that answers.
    package var id: NodeID

    package var role: Role

    /// "Latest term server has seen" (Figure 2).
    package var term: Term

    /// The leader of that term, as far as the peer knows.
    package var leader: NodeID?

    /// "CandidateId that received vote in current term (or null if none)" (Figure 2).
    package var votedFor: NodeID?

    /// "Index of highest log entry known to be committed" (Figure 2).
    package var commitIndex: LogIndex

    /// The end of its log.
    package var lastLog: LogPosition

    /// Why the leader was elected; `nil` if the peer does not know.
    ///
    /// This is the raw value of an `ElectionCause`, or a word from a later version.
    package var cause: String?

    /// How long the peer's lease will last, in whole milliseconds.
    ///
    /// `nil` if there is no lease, or if the client did not ask for it.
    package var lease: Duration?

    /// Whether the peer holds a lease; for display only, because no client may rely on it.
    package var holdsLease: Bool {
        get { saysLeaseHeld || lease != nil }
        set { saysLeaseHeld = newValue }
    }

    private var saysLeaseHeld = false

    /// The time until the peer stands for election if it hears nothing, in whole milliseconds.
    ///
    /// This is for display, because every heartbeat resets the timer. `nil` from a leader, and from
    /// an earlier version.
    package var electionTimer: Duration?

    /// Whether the peer may vote; `nil` from an earlier version.
    ///
    /// A peer whose disk was replaced may not vote until it has heard from the others. A follower that
    /// has lost its log says no until it has those entries again, because it demands them of a candidate.
    package var mayVote: Bool?

    /// The peers that must answer before this one may vote; empty if it may, and from an earlier
    /// version.
    package var awaitedPeers: [NodeID] = []

    /// The peers whose hosts refused a datagram within the last seconds, because no process listens
    /// there.
    ///
    /// Linux reports a refusal at most once a second, so another client may not hear of it.
    package var refusingPeers: [NodeID] = []

    /// The members from which no datagram arrives: its leader, or those whose paths it has tried.
    package var unheard: [NodeID] = []

    /// The members whose paths the peer is still trying.
    package var untried: [NodeID] = []

    /// The silent peers whose datagrams keep arriving, but count as replayed.
    package var replayed: [NodeID] = []

    /// The followers whose round trips are too long to keep this leader's lease alive.
    package var distant: [NodeID] = []

    /// The shortest election timeout that fits those round trips; `nil` if none does.
    package var fittingTimeout: Duration?

    /// Whether the peer's members are changing, or it leads and a change waits.
    package var isChanging = false

    /// Why the peer has refused its last reload; empty if the reply had no room for the reason.
    package var refusal: String?

    /// The keys of its reloaded file that take effect only after a restart, with commas.
    package var restartKeys: String?

    /// The members as the peer knows them; empty while its file is its membership.
    package var members: [NodeID] = []

    /// The members whose disks the peer hears at other addresses than its file has, the leader first.
    package var moved: [MovedPeer] = []

    /// The peers that answer with another history than this one's.
    package var otherHistory: [NodeID] = []

    /// A machine that holds up a founding or a recovery, or has another history.
    package var stranger: Stranger?

    /// The key `bootstrap` of the peer's file.
    package var mayBootstrap = true

    /// The digest of the peer's configuration; `nil` from an earlier version.
    package var configuration: ConfigurationDigest?

    /// The name of the key with which the peer signs; `nil` if the cluster has no keys.
    package var key: String?

    package var isDrained = false
    package var isPaused = false

    /// Whether the peer's disk has no room for new log entries.
    package var isDiskFull = false

    /// Whether the peer has been waiting for a write to its disk for seconds.
    package var isDiskHung = false

    /// The trouble with the peer's files; `nil` if there is none, and from an earlier version.
    package var diskFault: DiskFault?

    /// The worst trouble with the state machine of a RaftPeer.
    package var stateMachine: StateMachineFault?

    /// How far the peer is while it catches up with its leader; `nil` from an earlier version.
    package var catchUp: CatchUp?

    /// The peer's priority; `nil` if no peer has a configured one, and from an earlier version.
    package var priority: Int?

    /// The version of the peer's program; `nil` from version 0.1.0, and if the reply had no room
    /// for it.
    package var version: String?

    /// The state of the guarded command; `nil` if there is none.
    package var command: CommandReport?

    /// The state of the service's data; `nil` while the log is empty.
    package var store: StoreReport?

    /// Whether the reply had no room for some fields, so that a missing one says nothing.
    package var isShortened = false

    package var isLeader: Bool { role == .leader }

    package init(
        id: NodeID, role: Role, term: Term, leader: NodeID?, votedFor: NodeID?,
        commitIndex: LogIndex, lastLog: LogPosition, cause: String? = nil, lease: Duration? = nil,
        mayVote: Bool? = nil, configuration: ConfigurationDigest? = nil,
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
        "GetState", Reply.state, changesSomething: false
    ) { fields throws(WireError) in
        guard try !fields.flagIfPresent("lease", else: true) else { return .lease }
        return try fields.flagIfPresent("paths") ? .paths : .state
    }
}

extension StateReport: Report {
    var claimedSender: NodeID? { id }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            id: try fields.number("id"), role: try fields.name("role"),
            term: try fields.number("term"), leader: try fields.numberOrNull("leader"),
            votedFor: try fields.numberOrNull("votedFor"),
            commitIndex: try fields.number("commitIndex"),
            lastLog: try fields.position("lastLogTerm", "lastLogIndex"),
            cause: try fields.textIfPresent("cause"),
            lease: try fields.millisecondsIfPresent("lease"),
            mayVote: try fields.contains("mayVote") ? fields.flag("mayVote") : nil,
            configuration: try fields.configuration(),
            key: try fields.textIfPresent("key"),
            command: try fields.contains("command")
                ? CommandReport(fields.object("command")) : nil)
        saysLeaseHeld = try fields.flagIfPresent("holdsLease")
        electionTimer = try fields.millisecondsIfPresent("electionTimer")
        isDrained = try fields.flagIfPresent("drained")
        isPaused = try fields.flagIfPresent("paused")
        isDiskFull = try fields.flagIfPresent("diskFull")
        isDiskHung = try fields.flagIfPresent("diskHung")
        diskFault = try fields.textIfPresent("diskFault").flatMap(DiskFault.init)
        stateMachine = try fields.textIfPresent("stateMachine").flatMap(StateMachineFault.init)
        let priority: UInt64? = try fields.numberIfPresent("priority")
        self.priority = priority.map { Int(clamping: $0) }
        awaitedPeers = try fields.numbers("awaitedPeers")
        refusingPeers = try fields.numbers("refusingPeers")
        (unheard, untried) = (try fields.numbers("unheard"), try fields.numbers("untried"))
        replayed = try fields.numbers("replayed")
        distant = try fields.numbers("distant")
        fittingTimeout = try fields.millisecondsIfPresent("fittingTimeout")
        isChanging = try fields.flagIfPresent("changing")
        refusal = try fields.textIfPresent("reloadRefused")
        restartKeys = try fields.textIfPresent("restartKeys")
        members = try fields.numbers("members")
        moved = try fields.movedPeers()
        otherHistory = try fields.numbers("otherHistory")
        stranger = try fields.stranger()
        mayBootstrap = try fields.flagIfPresent("bootstrap", else: true)
        version = try fields.textIfPresent("version")
        store = try fields.contains("store") ? StoreReport(fields.object("store")) : nil
        catchUp = try fields.contains("catchUp") ? CatchUp(fields.object("catchUp")) : nil
        isShortened = try fields.flagIfPresent("shortened")
        let isLeader = try fields.flag("isLeader")
        guard isLeader == self.isLeader else { throw fields.malformed("isLeader") }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(id, "id")
        fields.write(role.rawValue, "role")
        try fields.write(term, "term")
        fields.write(isLeader, "isLeader")
        try fields.writeOrNull(leader, "leader")
        try fields.writeOrNull(votedFor, "votedFor")
        try fields.write(commitIndex, "commitIndex")
        try fields.write(lastLog, "lastLogTerm", "lastLogIndex")
        fields.writeIfPresent(cause, "cause")
        try fields.writeIfPresent(lease, "lease")
        fields.writeIfSet(saysLeaseHeld, "holdsLease")
        try fields.writeIfPresent(electionTimer, "electionTimer")
        if let mayVote { fields.write(mayVote, "mayVote") }
        fields.write(numbers: awaitedPeers, "awaitedPeers")
        fields.write(numbers: refusingPeers, "refusingPeers")
        fields.write(numbers: unheard, "unheard")
        fields.write(numbers: untried, "untried")
        fields.write(numbers: replayed, "replayed")
        fields.write(numbers: distant, "distant")
        try fields.writeIfPresent(fittingTimeout, "fittingTimeout")
        fields.writeIfSet(isChanging, "changing")
        fields.writeIfPresent(refusal, "reloadRefused")
        fields.writeIfPresent(restartKeys, "restartKeys")
        fields.write(numbers: members, "members")
        fields.write(moved: moved)
        fields.write(numbers: otherHistory, "otherHistory")
        try fields.writeIfPresent(stranger)
        if !mayBootstrap { fields.write(false, "bootstrap") }
        try fields.writeIfPresent(configuration)
        fields.writeIfPresent(key, "key")
        fields.writeIfSet(isDrained, "drained")
        fields.writeIfSet(isPaused, "paused")
        fields.writeIfSet(isDiskFull, "diskFull")
        fields.writeIfSet(isDiskHung, "diskHung")
        fields.writeIfPresent(diskFault?.rawValue, "diskFault")
        fields.writeIfPresent(stateMachine?.rawValue, "stateMachine")
        try fields.writeIfPresent(priority.map { UInt64($0) }, "priority")
        fields.writeIfPresent(version, "version")
        if let command { try fields.write(command, "command") }
        if let store { try fields.write(store, "store") }
        if let catchUp { try fields.write(catchUp, "catchUp") }
        fields.writeIfSet(isShortened, "shortened")
    }
}

extension CatchUp: WireObject {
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
