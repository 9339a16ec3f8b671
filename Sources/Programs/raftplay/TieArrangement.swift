import Raft
import RaftJSON
import RaftPOSIX

/// Makes two followers tie in an election, only by holding and dropping their datagrams.
///
/// Random timeouts and the pre-vote make a tie rare, so it has to be arranged. Suppose that peer 1
/// of five has led term 1, and has been cut off:
///
/// 1. Every granted pre-vote is held, until two peers would each have a majority of them. Say that
///    these are peers 2 and 3. One of them withdraws when it hears of the other, and asks again. So
///    each must have answered the other, and must have got its pre-votes again since then.
/// 2. Their pre-votes are released together, so both become candidates in term 2. Their requests for
///    votes are held until both have sent them.
/// 3. Peer 4 gets the request of peer 2 first, and peer 5 that of peer 3. Each candidate then has
///    two votes, and needs three.
///
/// With three peers, each candidate has only its own vote. If the number of other voters is odd, one
/// of them gets no request.
struct TieArrangement {
    /// The raw values appear in the records that the page reads.
    enum Phase: String {
        case holdingPreVotes, holdingRequests, countingVotes, tied

        /// The peers have not done what was expected, or not in time.
        case abandoned

        /// A peer's fault has changed.
        case disturbed
    }

    /// How long the arrangement may take, which is more than two election timeouts.
    private static let timeout = Duration.seconds(12)

    private(set) var phase = Phase.holdingPreVotes

    /// The leader that was cut off to cause the election.
    let oldLeader: NodeID

    /// The term of the tied election.
    let term: Term

    private let followers: [NodeID]
    private let majority: Int
    private let giveUpTime: Instant
    private var held: [PeerDatagram] = []

    /// The peers that have enough pre-votes, in the order in which they got them.
    private var candidates: [NodeID] = []

    /// The candidates that have answered the other candidate's pre-vote.
    ///
    /// A peer that hears of a competing pre-vote may withdraw its own and start again, but only
    /// once. The replies to its first attempt then no longer count.
    private var haveAnsweredCompetitor: Set<NodeID> = []

    /// For each of those candidates, the sequence number of its latest request since then.
    private var latestRequests: [NodeID: UInt64] = [:]

    /// For each voter whose reply has passed, whether it has granted its vote to each candidate.
    private var replies: [NodeID: [NodeID: Bool]] = [:]

    init(replacing oldLeader: NodeID, of term: Term, among followers: [NodeID], majority: Int) {
        self.oldLeader = oldLeader
        self.term = term.next
        self.followers = followers
        self.majority = majority
        giveUpTime = .now + Self.timeout
    }

    var isInProgress: Bool { ![.tied, .abandoned, .disturbed].contains(phase) }

    /// Stops interfering.
    ///
    /// ``releaseDatagrams(at:)`` then drops the held datagrams, which their senders will repeat.
    mutating func abandon(isDisturbed: Bool = false) {
        if isInProgress { phase = isDisturbed ? .disturbed : .abandoned }
    }

    /// The peers that are meant to vote for a candidate, beginning with the candidate itself.
    private func supporters(of candidate: NodeID) -> [NodeID] {
        let voters = followers.filter { !candidates.contains($0) }
        let half = voters.count / 2
        return [candidate]
            + (candidate == candidates[0] ? voters.prefix(half) : voters.suffix(half))
    }

    // MARK: Holding and dropping

    /// Takes a datagram that would arrive, and returns the datagrams to deliver or to drop now.
    mutating func intercept(_ datagram: PeerDatagram) -> [PeerDatagram] {
        guard isInProgress else { return [wouldBreakTie(datagram) ? datagram.dropped : datagram] }
        switch datagram.message {
        case .requestVote(let request) where request.isPreVote:
            return [interceptPreVoteRequest(datagram)]
        case .requestVoteReply(let reply) where reply.isPreVote && reply.isGranted:
            guard phase == .holdingPreVotes else { return [datagram.dropped] }
            if isBetweenCandidates(datagram) { haveAnsweredCompetitor.insert(datagram.sender) }
            return hold(datagram)
        case .requestVoteReply(let reply) where !reply.isPreVote && reply.term == term:
            countVote(of: datagram.sender, for: datagram.receiver, isGranted: reply.isGranted)
        case .requestVote(let request):
            guard request.term == term, phase != .holdingPreVotes,
                candidates.contains(datagram.sender)
            else { return abandon(because: datagram) }
            // A frozen peer would read the request later.
            guard followers.contains(datagram.receiver) else { return [datagram.dropped] }
            return phase == .countingVotes && mayArrive(datagram) ? [datagram] : hold(datagram)
        case .appendEntries: return abandon(because: datagram)
        default: break
        }
        return [datagram]
    }

    /// Returns whether a datagram is a late request to the voter that is meant to get none.
    private func wouldBreakTie(_ datagram: PeerDatagram) -> Bool {
        guard phase == .tied, case .requestVote(let request) = datagram.message else {
            return false
        }
        return !request.isPreVote && request.term == term && !mayArrive(datagram)
    }

    /// Keeps everyone but the other candidate from making a candidate withdraw.
    private mutating func interceptPreVoteRequest(_ request: PeerDatagram) -> PeerDatagram {
        guard candidates.count == 2, candidates.contains(request.receiver) else { return request }
        guard phase == .holdingPreVotes, isBetweenCandidates(request) else {
            return request.dropped
        }
        if haveAnsweredCompetitor.contains(request.sender) {
            latestRequests[request.sender] = request.sequence
        }
        return request
    }

    private func isBetweenCandidates(_ datagram: PeerDatagram) -> Bool {
        candidates.contains(datagram.sender) && candidates.contains(datagram.receiver)
    }

    private mutating func abandon(because datagram: PeerDatagram) -> [PeerDatagram] {
        abandon()
        return [datagram]
    }

    /// Holds a datagram, and drops the earlier one between the same two peers.
    private mutating func hold(_ datagram: PeerDatagram) -> [PeerDatagram] {
        let earlier = held.firstIndex {
            $0.sender == datagram.sender && $0.receiver == datagram.receiver
        }
        let replaced = earlier.map { [held.remove(at: $0).dropped] } ?? []
        held.append(datagram)
        return replaced
    }

    /// Returns whether a request for a vote can no longer break the tie.
    ///
    /// Delivering two requests in the right order is not enough, because a peer may read them from
    /// different sockets. So all other requests wait until each voter has replied to its own
    /// candidate. An earlier refusal could also make a candidate give up before it has its votes.
    private func mayArrive(_ request: PeerDatagram) -> Bool {
        if supporters(of: request.sender).contains(request.receiver) { return true }
        let voters = candidates.flatMap { supporters(of: $0).dropFirst() }
        return voters.allSatisfy { replies[$0] != nil }
            && (voters + candidates).contains(request.receiver)
    }

    private mutating func countVote(of voter: NodeID, for candidate: NodeID, isGranted: Bool) {
        guard phase == .countingVotes else { return }
        replies[voter, default: [:]][candidate] = isGranted
        guard isGranted == supporters(of: candidate).contains(voter) else { return abandon() }
        let hasAllReplies = candidates.flatMap(supporters).allSatisfy { voter in
            candidates.allSatisfy { $0 == voter || replies[voter]?[$0] != nil }
        }
        if hasAllReplies { phase = .tied }
    }

    // MARK: Releasing

    /// Returns the held datagrams that are due.
    mutating func releaseDatagrams(at now: Instant) -> [PeerDatagram] {
        if now >= giveUpTime { abandon() }
        switch phase {
        case .holdingPreVotes: return releasePreVotes()
        case .holdingRequests: return releaseRequests()
        case .countingVotes: return takeHeldDatagrams(where: mayArrive)
        case .tied, .abandoned, .disturbed: return takeHeldDatagrams().map(\.dropped)
        }
    }

    private mutating func releasePreVotes() -> [PeerDatagram] {
        for peer in followers where candidates.count < 2 && !candidates.contains(peer) {
            if holdsEnoughPreVotes(for: peer, since: 0) { candidates.append(peer) }
        }
        guard latestRequests.count == 2,
            latestRequests.allSatisfy({ holdsEnoughPreVotes(for: $0.key, since: $0.value) })
        else { return [] }
        candidates.sort()
        phase = .holdingRequests
        return takeHeldDatagrams().map { candidates.contains($0.receiver) ? $0 : $0.dropped }
    }

    /// Returns whether a majority has granted a peer's requests with this or a later sequence number.
    private func holdsEnoughPreVotes(for peer: NodeID, since sequence: UInt64) -> Bool {
        1 + held.count { $0.receiver == peer && $0.sequence >= sequence } >= majority
    }

    private mutating func releaseRequests() -> [PeerDatagram] {
        // Each candidate asks every other follower.
        guard held.count == 2 * (followers.count - 1) else { return [] }
        phase = .countingVotes
        return takeHeldDatagrams(where: mayArrive)
    }

    private mutating func takeHeldDatagrams(where isDue: (PeerDatagram) -> Bool = { _ in true })
        -> [PeerDatagram]
    {
        var due = held.filter(isDue)
        held.removeAll(where: isDue)
        for index in due.indices { due[index].wasHeld = true }
        return due
    }

    // MARK: The record

    func write(to json: inout JSONWriter, _ key: String) {
        json.writeObject(key) { json in
            json.write(phase.rawValue, "phase")
            json.write(oldLeader.number, "oldLeader")
            json.write(term.number, "term")
            guard phase == .tied else { return }
            json.write(candidates.map(\.number), "candidates")
            json.write(UInt64(supporters(of: candidates[0]).count), "votes")
        }
    }
}

extension PeerDatagram {
    fileprivate var dropped: PeerDatagram {
        var copy = self
        copy.loss = .tie
        return copy
    }
}
