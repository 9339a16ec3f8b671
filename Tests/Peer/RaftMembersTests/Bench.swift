import Raft
import RaftAddress
import RaftMembers

/// A test bench with the `MembersPolicy` and the `RaftNode` of peer 1, whose membership record
/// lists peers 1 to 3.
///
/// There is no network, so the test plays the other peers.
struct Bench {
    var node: RaftNode
    var policy: MembersPolicy
    var file: ClusterFile
    var peersAtOldAddress: [NodeID] = []
    private(set) var now = Instant.zero + .seconds(100)
    private var generator = SplitMix64(seed: 1)

    /// Returns a cluster file in which peer 2, for example, is at `host2`, or at `host12` if it is
    /// listed in `moved`.
    static func file(_ ids: [UInt64], moved: [UInt64] = []) -> ClusterFile {
        let peers = ids.map { id in
            let host = moved.contains(id) ? id + 10 : id
            return ClusterFile.Peer(id: NodeID(id), address: "host\(host):1", endpoint: nil)
        }
        return ClusterFile(peers: peers, failover: .withoutProbing, isPreempting: false)
    }

    static func address(_ host: UInt64) -> SocketAddress { .init(.ipv4(UInt32(host)), port: 1) }

    /// Creates a member in term 5, or a peer with an empty disk.
    ///
    /// Each member's disk id equals its peer id.
    init(_ file: ClusterFile = file([1, 2, 3]), isEmpty: Bool = false, hasKeys: Bool = false) {
        let members = Self.file([1, 2, 3]).peers.map {
            MembershipRecord.Member($0.id, disk: $0.id.number, address: $0.address, priority: 1)
        }
        let record = MembershipRecord(clusterID: 7, version: .init(Term(4), 1), members: members)
        let voter = DurableState(term: Term(5), vote: nil, votingRights: .unlimited)
        self.file = file
        node = RaftNode(
            NodeID(1), disk: 1, file: file.membership, record: isEmpty ? nil : record,
            timing: Timing(isProbing: false),
            limits: ReplicationLimits(requestBytes: 526, entryBytes: 64),
            restoring: isEmpty ? .empty : voter, log: Log(), at: now, using: &generator)
        policy = MembersPolicy(for: node, hasKeys: hasKeys, at: now)
    }

    var context: PolicyContext {
        var context = PolicyContext(file, file.digest(with: node.timing), at: now)
        context.peersAtOldAddress = peersAtOldAddress
        return context
    }

    mutating func reconfigure(_ change: Reconfiguration) {
        _ = node.reconfigure(change, at: now, using: &generator)
    }

    mutating func vouch() { _ = node.handle(.firstRunVouched, at: now, using: &generator) }

    mutating func advanceClock(by duration: Duration) {
        now = now + duration
        policy.beginEventLoopIteration(at: now)
    }

    mutating func decide() -> [PolicyDecision] {
        policy.updateLeaderSearch(node, at: now)
        for next in policy.reconfigurations(for: node, file, at: now) { reconfigure(next) }
        return policy.decideActions(node, context, using: &generator)
    }

    mutating func recover(gone: [UInt64]) -> RecoveryRequestOutcome {
        policy.recoverOnOperatorRequest(
            gone: gone.map { NodeID($0) }, request: 9, node, context, using: &generator)
    }

    /// Delivers a message from a peer that has the same membership record as peer 1.
    ///
    /// By default, the sender has its original disk and the same cluster file as peer 1.
    mutating func receive(
        _ message: Message, from id: UInt64, disk: UInt64? = nil, file: ClusterFile? = nil
    ) {
        var digest = (file ?? self.file).digest(with: node.timing)
        digest.membershipHeader = node.membershipHeader
        digest.membershipHeader?.disk = disk ?? id
        guard let header = digest.membershipHeader else { preconditionFailure("no disk id") }
        _ = policy.updateContact(NodeID(id), with: digest, header, at: Self.address(id), node, now)
        policy.observeMessage(message, from: NodeID(id), header, node, now)
        save(
            node.receiveMessage(
                message, from: NodeID(id), digest.membershipHeader,
                sequence: node.sequenceNumber(at: now),
                at: now, using: &generator))
    }

    private mutating func save(_ output: consuming Output) {
        var change: DurableChange?
        _ = output.release { change = $0 }
        if let change { _ = node.handle(.persisted(change), at: now, using: &generator) }
    }

    /// Runs without a leader for up to a second, and returns the policy's first decisions.
    ///
    /// Each peer in `disks` keeps replying with the given disk id.
    mutating func runWithoutLeader(replyingDisks disks: [UInt64: UInt64]) -> [PolicyDecision] {
        let reply = Probe.Reply(
            term: Term(5), isLeader: false, isEmpty: false, lastLog: .zero, isLeaderless: true)
        var decisions: [PolicyDecision] = []
        for _ in 1...10 where decisions.isEmpty {
            for (id, disk) in disks { receive(.probeReply(reply), from: id, disk: disk) }
            decisions = decide()
            advanceClock(by: .milliseconds(100))
        }
        return decisions
    }

    /// Wins term 6 and leads for three seconds, during which each peer in `files` replies with the
    /// given cluster file.
    mutating func lead(_ files: [UInt64: ClusterFile]) {
        advanceClock(by: .seconds(1))
        _ = node.handle(.clockAdvanced, at: now, using: &generator)
        receive(.requestVoteReply(.init(term: Term(5), isGranted: true, isPreVote: true)), from: 2)
        receive(.requestVoteReply(.init(term: Term(6), isGranted: true)), from: 2)
        if let record = node.record { reconfigure(.write(record)) }
        if let record = node.record { reconfigure(.saved(record)) }
        let reply = AppendEntries.Reply(
            term: Term(6), isSuccess: true, isWilling: true, match: .zero)
        for _ in 1...30 {
            advanceClock(by: .milliseconds(100))
            for (id, file) in files { receive(.appendEntriesReply(reply), from: id, file: file) }
        }
    }
}
