import Raft
import RaftJSON
import RaftPOSIX

/// Something that the viewer can do to the whole cluster.
///
/// The raw values appear in the paths of the HTTP actions and in the records that the page reads.
enum Experiment: String, CaseIterable {
    /// Sends a write to the leader.
    case write

    /// Puts the leader in a minority, and writes on both sides.
    case split

    /// Ends the split.
    case heal

    /// Cuts off the leader, and makes two followers tie in the next election.
    case splitVote = "split-vote"
}

/// Carries out the viewer's experiments, and records their state in the cluster's ``Timeline``.
///
/// The record has the `blockers` of the experiments that cannot work now, and the latest `write`,
/// `split` and `tie`.
final class Experiments {
    /// A split of the network, and the numbers of the writes on its two sides.
    private struct Split {
        let minority: [NodeID]
        let minorityWrite: UInt64
        var majorityWrite: UInt64?
        var isHealed = false
    }

    /// How long an experiment waits after an election, so that the viewer sees its next step apart.
    private static let stepDelay = Duration.seconds(1)

    /// How long a split vote waits for the followers to catch up.
    private static let catchUpTime = Duration.seconds(3)

    private let cluster: PlaygroundCluster
    private let writer: Writer
    private var split: Split? {
        didSet { writer.pinned = [split?.minorityWrite, split?.majorityWrite].compactMap(\.self) }
    }

    /// When a requested split vote must begin at the latest, or `nil` if none is waiting.
    private var splitVoteDeadline: Instant?

    /// The peers' faults at the start of a split vote, or `nil` once its old leader is back.
    private var faultsOfSplitVote: [Fault?]?

    /// The latest term with a leader, and when that leader was first seen.
    private var lastElection = (term: Term.zero, time: Instant.zero)

    private var lastRecord = (json: "", time: Instant.zero)

    init(on cluster: PlaygroundCluster) throws(SystemError) {
        self.cluster = cluster
        writer = try Writer(codec: cluster.codec)
    }

    /// The descriptor that the event loop must wait on.
    var descriptor: CInt { writer.descriptor }

    private var isSplit: Bool { split?.isHealed == false }

    private var healthyFollowers: [PlaygroundPeer] {
        cluster.peers.filter { $0.fault == nil && $0 !== cluster.leader }
    }

    // MARK: Starting

    /// Returns why an experiment cannot work now, or `nil` if it can.
    func blocker(of experiment: Experiment) -> String? {
        if experiment == .heal { return isSplit ? nil : "The network is not split." }
        if cluster.relay.tie?.isInProgress == true || splitVoteDeadline != nil {
            return "Wait until the split vote is over."
        }
        if experiment != .write {
            if isSplit { return "The network is split. Heal it first." }
            if faultsOfSplitVote != nil { return "Wait until the split vote is over." }
            if cluster.peers.count(where: { $0.fault == nil }) <= cluster.majority {
                return "This needs the leader and \(cluster.majority) other peers without a fault, "
                    + "who can elect the next leader. Restore a peer first."
            }
        }
        guard cluster.leader == nil else { return nil }
        return "This needs a leader that can be reached. Wait for an election, or restore a peer."
    }

    /// Starts an experiment that has no ``blocker(of:)``.
    func start(_ experiment: Experiment) throws {
        let leader = cluster.leader
        // Datagrams that were sent before the click must not be affected by it.
        try cluster.forwardDatagrams()
        switch (experiment, leader) {
        case (.heal, _): healNetwork()
        case (.write, let leader?): try writer.sendWrite(to: leader)
        case (.split, let leader?): try splitNetwork(isolating: leader)
        case (.splitVote, _): splitVoteDeadline = .now + Self.catchUpTime
        case (_, nil): return
        }
        try advance()
    }

    private func splitNetwork(isolating leader: PlaygroundPeer) throws {
        // The leader keeps its nearest neighbours in the picture, if the majority can spare any.
        // It prefers those towards the nearer edge, so that one wall can separate the two sides.
        let isInUpperHalf = leader.id.number * 2 <= cluster.peers.count
        func distance(_ peer: PlaygroundPeer) -> Int {
            abs(Int(peer.id.number) - Int(leader.id.number))
        }
        let fromNearerEdge = isInUpperHalf ? healthyFollowers : healthyFollowers.reversed()
        let followers = fromNearerEdge.sorted { distance($0) < distance($1) }
        let minority = [leader] + followers.dropLast(cluster.majority)
        for peer in minority { peer.isInMinority = true }
        split = Split(
            minority: minority.map(\.id).sorted(), minorityWrite: try writer.sendWrite(to: leader))
    }

    private func healNetwork() {
        for peer in cluster.peers { peer.isInMinority = false }
        split?.isHealed = true
    }

    /// Begins a requested split vote once the logs are equal, because a peer with an older log could
    /// not tie.
    private func arrangeTieIfDue() throws(SystemError) {
        guard let deadline = splitVoteDeadline else { return }
        let ends = cluster.peers.filter { $0.fault == nil }.map { cluster.logs[$0.id].last }
        guard Set(ends).count == 1 || Instant.now >= deadline else { return }
        splitVoteDeadline = nil
        guard blocker(of: .splitVote) == nil, let leader = cluster.leader else { return }
        let followers = healthyFollowers.map(\.id)
        try cluster.setFault(.cutOff, of: leader)
        cluster.relay.tie = TieArrangement(
            replacing: leader.id, of: cluster.timeline.leaderTerm, among: followers,
            majority: cluster.majority)
        faultsOfSplitVote = cluster.peers.map(\.fault)
    }

    // MARK: Continuing

    /// Takes the steps that are due, and records what has changed.
    func advance() throws {
        try writer.advance(cluster.logs, of: cluster.peers)
        if cluster.timeline.leaderTerm > lastElection.term {
            lastElection = (cluster.timeline.leaderTerm, .now)
        }
        try arrangeTieIfDue()
        let settledLeader = Instant.now - lastElection.time >= Self.stepDelay ? cluster.leader : nil
        if isSplit, split?.majorityWrite == nil, let settledLeader, !settledLeader.isInMinority {
            split?.majorityWrite = try writer.sendWrite(to: settledLeader)
        }
        try finishSplitVote(hasNewLeader: settledLeader != nil)
        recordIfNew()
    }

    /// Connects the old leader again once a split vote is over, or a fault has disturbed it.
    private func finishSplitVote(hasNewLeader: Bool) throws(SystemError) {
        guard let faults = faultsOfSplitVote, let tie = cluster.relay.tie else { return }
        let isDisturbed = faults != cluster.peers.map(\.fault)
        guard hasNewLeader || isDisturbed || tie.phase == .abandoned else { return }
        cluster.relay.tie?.abandon(isDisturbed: isDisturbed)
        faultsOfSplitVote = nil
        for peer in cluster.peers where peer.id == tie.oldLeader && peer.fault == .cutOff {
            try cluster.setFault(nil, of: peer)
        }
    }

    // MARK: The record

    private func recordIfNew() {
        let blockers = Experiment.allCases.map { (experiment: $0, reason: blocker(of: $0)) }
        let writeFields = { [self] (json: inout JSONWriter) in
            json.writeObject("blockers") { json in
                for blocker in blockers { json.write(blocker.reason, blocker.experiment.rawValue) }
            }
            writeProgress(to: &json)
        }
        let json = JSONWriter.objectLine(writeFields)
        let isOld = Instant.now - lastRecord.time >= PlaygroundCluster.repeatInterval
        guard json != lastRecord.json || isOld else { return }
        lastRecord = (json, .now)
        cluster.timeline.addExperiments(writeFields)
    }

    private func writeProgress(to json: inout JSONWriter) {
        writer.latestWrite?.write(to: &json, "write")
        cluster.relay.tie?.write(to: &json, "tie")
        guard let split else { return }
        json.writeObject("split") { json in
            json.write(split.minority.map(\.number), "minority")
            json.write(split.isHealed, "isHealed")
            writer[split.minorityWrite]?.write(to: &json, "minorityWrite")
            writer[split.majorityWrite]?.write(to: &json, "majorityWrite")
        }
    }
}
