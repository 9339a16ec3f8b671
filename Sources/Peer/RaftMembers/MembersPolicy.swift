package import Raft

/// Decides what a peer wants of its members: when to record, change or recover them, and when to
/// hold back because another cluster may exist.
///
/// The node decides what is safe, so a mistake here cannot give one term two leaders. But founding
/// and recovering begin a history, and only the policy can keep a second one from arising.
///
/// The owner notes what it hears. After its inputs, and at the ``deadline``, it calls ``watch(_:at:)``,
/// gives the node the ``orders(for:_:at:)``, and carries out what ``decide(_:_:using:)`` returns.
package struct MembersPolicy: Hashable, Sendable {
    package internal(set) var contacts: [NodeID: Contact] = [:]

    /// The contacts that have shown another history.
    var foreigners: [NodeID: Foreigner] = [:]

    var sightings = Sightings<Rumour>()

    /// This peer's time without a leader; `nil` while it hears one.
    var search: Search?

    /// What a change waits for, while this peer leads.
    var wait: Wait?

    /// Whether this leader, if it is leaving, keeps the service until a successor can take over;
    /// `nil` until it has written a record.
    var keepsLeading: Bool?

    /// Until when a peer that has started as the only member waits for the other peers of its file.
    let unsureUntil: Instant

    /// The request that began the last recovery, because a client repeats its requests.
    var recoveryRequest: UInt64?

    /// Whether the log has said that `"bootstrap": false` makes this peer wait, since its last leader
    /// or record.
    var hasReportedRestraint = false

    /// When the policy next decides something by time alone; `nil` if it never does.
    package private(set) var deadline: Instant?

    /// How long one sign of another history counts: many rounds of questions.
    package static let sightingSpan = Duration.seconds(3)

    struct Search: Hashable {
        let since: Instant

        /// Since when the peer has listened without a pause, and until when at least.
        var listeningSince, lastTurn: Instant

        /// Whether the peer asks nobody, because neither its record nor its file has it.
        var isIdle = false

        /// Whether the search has lasted for several elections.
        var isLong = false

        /// The longest time between two turns of a running peer; twice as long, and it was paused.
        static let turn = Duration.milliseconds(250)
    }

    struct Wait: Hashable {
        let reason: String

        /// When the log reports it; `nil` after that.
        var reportAt: Instant?
    }

    /// The policy of a node that has just started.
    package init(for node: RaftNode, at now: Instant) {
        let isAlone = node.record?.ids == [node.id] && !node.learners.isEmpty
        unsureUntil = isAlone ? now + node.patience : .zero
    }

    /// What a change of the members waits for, while this peer leads.
    package var waitingFor: String? { wait?.reason }

    /// Whether the members are changing, or this peer leads and a change waits.
    package func isChanging(_ node: RaftNode) -> Bool {
        wait != nil || node.record?.isChanging == true
    }

    var isLeaderless: Bool { search != nil }

    /// Whether the node's disk has no place among the members, and no leader gives it the log.
    ///
    /// A newcomer has no place either, so it gets the time of several elections to hear a leader.
    package func isDismissed(_ node: RaftNode) -> Bool {
        search?.isLong == true && node.record?.counts(node.id, disk: node.disk) == false
    }

    /// Whether to keep a copy of the node's log before its record is saved.
    ///
    /// The recovery did without this log, which may be the last copy of a confirmed change.
    package func setsLogAside(_ node: RaftNode) -> Bool {
        node.awaitsRecordSave && node.record?.ancestors.isEmpty == false && node.log.last != .zero
    }

    // MARK: Inputs

    /// Notes that the peer runs; call this before the inputs of a turn.
    ///
    /// A process that was paused has heard nothing, and the datagrams that wait for it are old.
    package mutating func beginTurn(at now: Instant) {
        guard let last = search?.lastTurn else { return }
        if now > last + Search.turn * 2 { search?.listeningSince = now }
        search?.lastTurn = now
    }

    /// Notes whether the node hears a leader.
    package mutating func watch(_ node: RaftNode, at now: Instant) {
        if !node.hasOwnRecord { keepsLeading = nil }
        guard node.isLeaderless(at: now) else {
            return (search, hasReportedRestraint) = (nil, false)
        }
        var search = search ?? Search(since: now, listeningSince: now, lastTurn: now)
        search.isLong = now >= search.since + node.patience * 3
        self.search = search
    }

    /// Notes that the node uses another record.
    package mutating func noteRecord(of node: RaftNode, after old: MembershipRecord?) {
        hasReportedRestraint = false
        // A successor that the change has just admitted has not said yet whether it would lead.
        keepsLeading = node.hasOwnRecord ? node.record?.version.number != old?.version.number : nil
        guard node.record?.history != old?.history else { return }
        sightings = Sightings()
        foreigners = [:]
        if old == nil { search = nil }
    }

    // MARK: Outputs

    /// The orders that bring the node in line with this policy; nearly always none.
    package func orders(for node: RaftNode, _ file: ClusterFile, at now: Instant)
        -> [Reconfiguration]
    {
        var orders: [Reconfiguration] = []
        let isBarred = isBarred(node, at: now)
        if isBarred != node.isBarred { orders.append(.barred(isBarred)) }
        if !file.mayBootstrap {
            // If the operator has vouched for a peer, it bootstraps without that permission.
            if node.mayBootstrap || node.isBootstrapping { orders.append(.bootstrap(false)) }
        } else if node.mayBootstrap == isBarred, Phase(of: node) == .founding {
            orders.append(.bootstrap(!isBarred))
        }
        guard node.disk != nil else { return orders }
        // A leaving peer may stand if its file has gone back, or if no peer that stays was elected.
        let leads = keepsLeading ?? (file.lists(node.id) || search?.isLong == true)
        if leads != node.leadsWhileLeaving { orders.append(.leadsWhileLeaving(leads)) }
        return orders
    }

    /// Whether ``decide(_:_:using:)`` has nothing to do: this peer hears a leader, or leads the
    /// members that its file has.
    package func isAtRest(_ node: RaftNode, _ file: ClusterFile, _ digest: ConfigurationDigest)
        -> Bool
    {
        guard search == nil, wait == nil, deadline == nil, !node.isBarred else { return false }
        return !node.isLeader || Phase(of: node) == .member && isAsWished(node, file, digest)
    }

    /// The next steps; the generator draws the id of a new history.
    package mutating func decide(
        _ node: RaftNode, _ circumstances: Circumstances,
        using generator: inout some RandomNumberGenerator
    ) -> [Decision] {
        defer { deadline = nextDeadline(of: node, circumstances.file, at: circumstances.now) }
        let leads = node.isLeader && node.storage == .writable
        if !leads { wait = nil }
        noteSearch(of: node, circumstances.file, at: circumstances.now)
        switch Phase(of: node) {
        case .founding:
            let waits = !circumstances.file.mayBootstrap && hasListened(node, at: circumstances.now)
            return waits ? reportRestraint(.awaitsCluster) : []
        case .fixed:
            guard leads, hasDiskOfEveryPeer(node, at: circumstances.now) else { return [] }
            let outlook = Outlook(self, node, circumstances)
            return [.write(outlook.firstRecord(of: circumstances.file.peers, using: &generator))]
        case .member where leads && isAsWished(node, circumstances.file, circumstances.digest):
            wait = nil
            return []
        case .member where leads: return follow(Outlook(self, node, circumstances).nextChange())
        case .changing where leads, .recovering where leads:
            return follow(Outlook(self, node, circumstances).endOfChange())
        case .joining, .member, .changing, .recovering, .removed:
            return recoverUnattended(node, circumstances, using: &generator)
        }
    }

    /// Nobody speaks to a removed peer, so silence means nothing before it asks.
    mutating func noteSearch(of node: RaftNode, _ file: ClusterFile, at now: Instant) {
        guard let wasIdle = search?.isIdle else { return }
        let isIdle = node.hasRecord && !isSearching(node, file)
        if wasIdle, !isIdle { search?.listeningSince = now }
        search?.isIdle = isIdle
    }

    mutating func reportRestraint(_ news: News) -> [Decision] {
        defer { hasReportedRestraint = true }
        return hasReportedRestraint ? [] : [.report(news)]
    }

    /// Whether this peer has been without a leader for long enough to have heard any living member.
    package func hasListened(_ node: RaftNode, at now: Instant) -> Bool {
        search.map { now >= $0.listeningSince + node.patience } ?? false
    }

    /// Whether this peer has no leader, and belongs to the members or to its file.
    func isSearching(_ node: RaftNode, _ file: ClusterFile) -> Bool {
        search != nil && node.hasRecord && (node.isMember || file.lists(node.id))
    }

    /// A leader's waits for its followers need no deadline here, because it has its heartbeats.
    private func nextDeadline(of node: RaftNode, _ file: ClusterFile, at now: Instant) -> Instant? {
        var deadline = wait?.reportAt
        func consider(_ instant: Instant?) {
            if let instant, instant > now { deadline = instant.orEarlier(deadline) }
        }
        if node.isBarred { consider(endOfBar(at: now)) }
        guard let search else { return deadline }
        consider(search.since + node.patience * 3)
        let isListening = isSearching(node, file) || !hasListened(node, at: now)
        if isListening { consider(search.lastTurn + Search.turn) }
        consider(search.listeningSince + node.patience)
        return deadline
    }
}
