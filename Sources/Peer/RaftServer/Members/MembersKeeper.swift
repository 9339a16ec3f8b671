internal import Raft
internal import RaftWire

/// A peer's membership record, and what the other peers have said about theirs.
///
/// The file is the wish, and the record is the truth. Until a peer has a record, its cluster is
/// *fixed*: the file is the membership. "Why it is safe" has the rules.
struct MembersKeeper: Hashable, Sendable {
    /// The id of this peer's data directory; `nil` if it has none, and so stays fixed.
    let disk: UInt64?

    /// The newest record, which counts even before it is saved.
    var record: MembershipRecord?

    /// The record on the disk, and the one that is being written.
    var saved: MembershipRecord?
    var saving: MembershipRecord?

    /// When to try again after a save has failed.
    var nextSave: Instant?

    /// Whether this peer is new to its history, and silent until the record is saved.
    var isJoining = false

    var contacts: [NodeID: Contact] = [:]
    var founding = FoundingQuestions()

    /// What the members must carry before this leader may replace its own last record.
    var mark: Mark?

    /// A reloaded file with other ids, which takes effect when this peer has a record.
    var nextFile: ClusterFile?

    /// What a change waits for, while this peer leads.
    var wait: Wait?

    /// Since when this peer has heard no leader.
    var leaderlessSince: Instant?

    /// The request that began the last recovery, because a client repeats its requests.
    var recoveryRequest: UInt64?

    /// When to ask the other peers next; `nil` if there is nothing to ask.
    var nextRound: Instant?

    /// Until when each turn looks at the members; a settled cluster does not pay for them.
    private var busyUntil: Instant
    var seenTerm = Term.zero

    /// For how long a peer looks at the members after news: several heartbeats.
    private let attention: Duration

    /// Until when a peer that has started as the only member waits for the other peers of its file.
    var unsureUntil = Instant.zero

    struct Mark: Hashable {
        let version: MembershipRecord.Version
        let index: LogIndex
        let since: Instant

        /// Whether the leader is leaving, but keeps the service until the record is committed.
        var keepsLeading = false
    }

    struct Wait: Hashable {
        let reason: String

        /// When the log reports it; `nil` after that.
        var reportAt: Instant?
    }

    init(disk: UInt64?, record: MembershipRecord?, _ timing: Timing, at now: Instant) {
        attention = max(.seconds(1), timing.heartbeatInterval * 5)
        (self.disk, self.record, saved, busyUntil) = (disk, record, record, now + attention)
    }

    var isSaved: Bool { saved?.history == record?.history && saved?.version == record?.version }

    var standing: Standing? {
        guard let disk else { return nil }
        var standing = Standing(disk: disk, history: record?.history, version: record?.version)
        standing.isUnsaved = !isSaved
        return standing
    }

    /// Whether the record has another disk under this id.
    func isTwin(_ id: NodeID, disk: UInt64?) -> Bool {
        record?.members.contains { $0.id == id && $0.disk != disk } ?? false
    }

    /// Notes that something has happened that may call for a change.
    mutating func stir(at now: Instant) { busyUntil = now + attention }

    /// Whether this turn looks at the members.
    ///
    /// One does now and then without news, because a change may also wait for the log or for time.
    mutating func isDue(at now: Instant) -> Bool {
        if now > busyUntil + attention { busyUntil = now }
        return now <= busyUntil || nextRound != nil
    }

    /// The peers that have recently shown another history.
    func foreigners(at now: Instant) -> [NodeID] {
        contacts.filter { $0.value.isForeign(at: now) }.keys.sorted()
    }
}

/// What a peer has said about itself since its disk last changed.
struct Contact: Hashable, Sendable {
    /// Its file and its standing; `nil` from the earliest version.
    var file: ConfigurationDigest?

    var source: SocketAddress

    /// When it was last heard, and since when without a break.
    var heard: Instant
    var since: Instant

    /// The newest version that it had saved before it left the term of that version.
    var confirmed: MembershipRecord.Version?

    /// When it last answered a probe, and how.
    var probed: Probed?

    /// When it may be sent this peer's record, or asked for its own, again.
    var nextOffer = Instant.zero

    var incoming: Incoming?

    /// Until when it counts as a peer of another history, and whether this peer must yield to it.
    var foreignUntil = Instant.zero
    var isRival = false

    /// Until when it counts as a leader, of whatever history.
    var leadsUntil = Instant.zero

    struct Probed: Hashable {
        let reply: Probe.Reply
        let at: Instant
    }

    /// A record that arrives piece by piece.
    struct Incoming: Hashable {
        let history: UInt64?
        let version: MembershipRecord.Version?
        var pieces: JoinedPieces
    }

    /// How long one sign of another history counts: many rounds of questions.
    static let foreignSpan = Duration.seconds(3)

    init(at source: SocketAddress, _ now: Instant) {
        (self.source, heard, since) = (source, now, now)
    }

    var standing: Standing? { file?.standing }

    /// Notes a datagram that has no news, as nearly all have; false if this one may have some.
    mutating func hearsAgain(
        _ other: ConfigurationDigest?, at source: SocketAddress, _ now: Instant,
        _ patience: Duration
    ) -> Bool {
        guard source == self.source, now < heard + patience, var told = other?.standing,
            let known = standing, let other, file?.isSameFile(as: other) == true
        else { return false }
        if told.version == nil { (told.version, told.isUnsaved) = (known.version, known.isUnsaved) }
        guard told == known else { return false }
        heard = now
        return true
    }

    /// Notes a message of this peer's own history.
    mutating func note(_ message: Message, _ standing: Standing, at now: Instant) {
        foreignUntil = .zero
        if case .probeReply(let reply) = message { probed = .init(reply: reply, at: now) }
        if let version = standing.version, !standing.isUnsaved, message.term <= version.term {
            confirmed = max(version, confirmed ?? version)
        }
    }

    func isForeign(at now: Instant) -> Bool { now < foreignUntil }
}

/// The part of `cluster.json` that a reload applies.
package struct ClusterFile: Hashable, Sendable {
    package var peers: [ServerSettings.Peer]
    package var isProbing: Bool
    package var isPreempting: Bool

    package init(peers: [ServerSettings.Peer], isProbing: Bool, isPreempting: Bool) {
        (self.peers, self.isProbing, self.isPreempting) = (peers, isProbing, isPreempting)
    }
}
