internal import Raft

/// A condition that must hold in a recorded run for a sentence of a `Lesson` to be true.
///
/// Assertions identify peers by their ids, which begin at 1.
struct LessonAssertion: Sendable {
    /// A description of the assertion in a fixed wording, which names every peer and term involved.
    let text: String

    /// Evaluates the assertion at one moment of a run.
    ///
    /// If the assertion holds, the result is the time of the evidence for it, such as the time at
    /// which a peer logged a message. The lesson's page keeps that time in view. If the assertion
    /// does not hold, the result is `nil`.
    let check: @Sendable (LessonScene) -> TrueTime?

    /// Asserts that all the given assertions hold.
    static func all(_ facts: [LessonAssertion]) -> LessonAssertion {
        LessonAssertion(text: facts.map(\.text).joined(separator: "; ")) { scene in
            facts.allSatisfy { $0.check(scene) != nil } ? scene.time : nil
        }
    }

    /// Asserts that a peer's current state satisfies a predicate.
    private static func peerStateMatches(
        of peer: Int, _ text: String, _ holds: @escaping @Sendable (NodeStateSummary) -> Bool
    ) -> LessonAssertion {
        LessonAssertion(text: "peer \(peer) \(text)") { scene in
            scene.state(of: peer).map { holds($0.inspection) } == true ? scene.time : nil
        }
    }

    // MARK: Elections

    /// Asserts that a peer has this role in this term.
    static func `is`(_ peer: Int, _ role: NodeStateSummary.RoleName, in term: UInt64)
        -> LessonAssertion
    {
        peerStateMatches(of: peer, "is a \(role) in term \(term)") {
            $0.role == role && $0.term.number == term
        }
    }

    /// Asserts that a peer is collecting votes or pre-votes, and has exactly these grants and
    /// refusals so far.
    static func votes(for peer: Int, by voters: [Int], against refusers: [Int] = [])
        -> LessonAssertion
    {
        let yes = voters.sorted()
        let no = refusers.sorted()
        let answers = yes.map { "yes of peer \($0)" } + no.map { "no of peer \($0)" }
        return peerStateMatches(of: peer, "has the " + answers.joined(separator: ", ")) {
            $0.votes?.granted.map { Int($0.number) } == yes
                && $0.votes?.refused.map { Int($0.number) } == no
        }
    }

    static func mayVote(_ peer: Int) -> LessonAssertion {
        peerStateMatches(of: peer, "may vote") { $0.mayVote }
    }

    static func follows(_ peer: Int, _ leader: Int) -> LessonAssertion {
        peerStateMatches(of: peer, "follows peer \(leader)") {
            $0.role == .follower && $0.leader == NodeID(UInt64(leader))
        }
    }

    static func anyPeerLeads(term: UInt64) -> LessonAssertion {
        LessonAssertion(text: "a peer leads term \(term)") { scene in
            scene.peers.compactMap { LessonAssertion.is($0, .leader, in: term).check(scene) }.first
        }
    }

    // MARK: Earlier events

    /// Asserts that a peer has logged a message that begins with `line`.
    static func logged(_ peer: Int, _ line: String) -> LessonAssertion {
        LessonAssertion(text: "peer \(peer) \(line)") { scene in
            scene.lastEvent(of: peer) { $0.observations.contains { "\($0)".hasPrefix(line) } }?.time
        }
    }

    /// Asserts that the latest election timeouts of two peers are at most `duration` apart.
    ///
    /// Only a simplified recording has timeout events.
    static func bothTimedOut(_ one: Int, _ other: Int, within duration: Duration) -> LessonAssertion
    {
        LessonAssertion(text: "peer \(one) and peer \(other) timed out at most \(duration) apart") {
            scene in
            guard let one = eventHappened(.timeout, to: one).check(scene),
                let other = eventHappened(.timeout, to: other).check(scene)
            else { return nil }
            return abs(one - other) <= duration.microseconds ? min(one, other) : nil
        }
    }

    /// Asserts that an event of this kind has happened to a peer or, if `peer` is `nil`, to the
    /// network.
    static func eventHappened(_ kind: Recording.EventCause.EventKind, to peer: Int? = nil)
        -> LessonAssertion
    {
        let subject = peer.map { "peer \($0)" } ?? "the network"
        return LessonAssertion(text: "\(kind) happened to \(subject)") { scene in
            scene.lastEvent(of: peer) { $0.cause.kind == kind }?.time
        }
    }

    /// Asserts that the guard process of a dead leader has ordered `peer` to take over.
    static func guardOrderedTakeOver(of leader: Int, to peer: Int) -> LessonAssertion {
        LessonAssertion(text: "the guard of peer \(leader) orders peer \(peer) to take over") {
            scene in
            scene.lastEvent(of: leader) {
                $0.cause == .world(.lastWillSent(to: NodeID(UInt64(peer))))
            }?.time
        }
    }

    /// Asserts that all links to and from a peer are cut.
    static func isCutOff(_ peer: Int) -> LessonAssertion {
        LessonAssertion(text: "peer \(peer) is cut off") { scene in
            let last = scene.lastEvent(of: nil) {
                [.linksCut, .linksMended].contains($0.cause.kind)
            }
            guard case .world(.linksCut(let links))? = last?.cause else { return nil }
            let cut = links.count { $0.x + 1 == peer || $0.y + 1 == peer }
            return cut == 2 * (scene.peers.count - 1) ? last?.time : nil
        }
    }

    /// Asserts that the last `count` probes from `sender` were never read by `receiver`.
    ///
    /// Any probe just before those must have been read, so the count is exact.
    static func unansweredProbes(_ count: Int, from sender: Int, to receiver: Int)
        -> LessonAssertion
    {
        LessonAssertion(text: "peer \(sender) asked peer \(receiver) \(count) times") { scene in
            let probes = scene.recording.datagrams.filter {
                $0.sender + 1 == sender && $0.receiver + 1 == receiver
                    && $0.isRPC("Probe") && $0.departure <= scene.time
            }
            let unread = probes.reversed().prefix { $0.receivingEvent == nil }
            return unread.count == count ? unread.last?.departure : nil
        }
    }

    /// Asserts that a peer's last saved membership record lists these ids.
    ///
    /// `ids` has the format of the trace, such as `1, 2, 3`.
    static func savedMembers(of peer: Int, _ ids: String) -> LessonAssertion {
        let saving = "saves the members: "
        return LessonAssertion(text: "peer \(peer) \(saving)\(ids)") { scene in
            let last = scene.lastEvent(of: peer) { event in
                if case .world(.custom(.members, let words)) = event.cause {
                    words.hasPrefix(saving)
                } else {
                    false
                }
            }
            return last?.cause == .world(.custom(.members, saving + ids)) ? last?.time : nil
        }
    }

    // MARK: The lease and the service

    static func holdsLease(_ peer: Int) -> LessonAssertion {
        LessonAssertion(text: "peer \(peer) holds the lease") { scene in
            scene.state(of: peer)?.lease?.contains(scene.time) == true
                ? scene.time : nil
        }
    }

    /// Asserts that a peer has held a lease, and that its last lease has expired.
    static func leaseEnded(of peer: Int) -> LessonAssertion {
        LessonAssertion(text: "the lease of peer \(peer) has ended") { scene in
            scene.leaseEnd(of: peer).flatMap { $0 <= scene.time ? $0 : nil }
        }
    }

    /// Asserts that a peer's last lease has not expired yet, even if the peer has died or stepped
    /// down since.
    static func leaseUnexpired(of peer: Int) -> LessonAssertion {
        LessonAssertion(text: "the last lease of peer \(peer) has not run out") { scene in
            scene.leaseEnd(of: peer).flatMap { $0 > scene.time ? scene.time : nil }
        }
    }

    /// Asserts that the service runs only on this peer's machine, and was started there with this
    /// fencing token.
    ///
    /// A service on a frozen machine does not count as running.
    static func serviceRuns(on peer: Int, token: UInt64) -> LessonAssertion {
        LessonAssertion(
            text: "the service runs on peer \(peer) with token \(token), the term \(token)"
        ) {
            scene in
            let hosts = scene.peers.filter { host in
                let last = scene.lastEvent(of: host) {
                    [.paused, .resumed].contains($0.cause.kind)
                }
                return scene.state(of: host)?.runsCommand == true && last?.cause.kind != .paused
            }
            let start = scene.lastEvent(of: peer) {
                $0.cause == .world(.commandStarted(Term(token)))
            }
            return hosts == [peer] && start != nil ? scene.time : nil
        }
    }

    static func token(_ token: UInt64, isOlderThanTermOf peer: Int) -> LessonAssertion {
        peerStateMatches(of: peer, "leads a later term than token \(token)") {
            $0.role == .leader && $0.term.number > token
        }
    }

    /// Asserts that the service has ended on this peer's machine, and has not started there again.
    static func serviceEnded(on peer: Int) -> LessonAssertion {
        LessonAssertion(text: "the service has ended on peer \(peer)") { scene in
            let last = scene.lastEvent(of: peer) { $0.cause.kind == .command }
            return last?.cause == .world(.commandEnded) ? last?.time : nil
        }
    }

    /// Asserts that a store write with this fencing token has travelled from `sender` to
    /// `receiver`.
    static func writeArrived(withToken token: UInt64, from sender: Int, to receiver: Int)
        -> LessonAssertion
    {
        LessonAssertion(text: "peer \(sender) sent peer \(receiver) a write with token \(token)") {
            scene in
            scene.arrivedDatagrams(from: sender, to: receiver).last {
                $0.isRPC("Put") && $0.content.contains(#""args":{"term":\#(token),"#)
            }?.departure
        }
    }

    /// Asserts that `sender` has refused a store write because of its fencing token, and that the
    /// refusal has reached `receiver`.
    static func writeRefused(from sender: Int, to receiver: Int) -> LessonAssertion {
        LessonAssertion(text: "peer \(sender) told peer \(receiver) that its write is refused") {
            scene in
            scene.arrivedDatagrams(from: sender, to: receiver).last {
                $0.isRPC("Put") && $0.content.contains(#""error":"fenced""#)
            }?.departure
        }
    }

    // MARK: The log

    /// Asserts that a peer's store has this content, such as `x=1, y=2`, or is empty if `content`
    /// is `nil`.
    static func storeContents(of peer: Int, _ content: String?) -> LessonAssertion {
        LessonAssertion(text: "the store of peer \(peer) has \(content ?? "nothing")") { scene in
            scene.state(of: peer)?.store == content ? scene.time : nil
        }
    }

    /// Asserts that a peer has received at least `count` recent AppendEntries requests from the
    /// leader.
    ///
    /// A request is recent if it was sent in the last `duration` milliseconds.
    static func receivedHeartbeats(
        _ count: Int, from leader: Int, by peer: Int, within duration: Int64
    ) -> LessonAssertion {
        LessonAssertion(text: "peer \(peer) has heard peer \(leader) \(count) times") { scene in
            let calls = scene.arrivedDatagrams(from: leader, to: peer).filter {
                $0.isRPC("AppendEntries") && scene.time - $0.departure <= duration * 1_000
            }
            return calls.count >= count ? calls.first?.departure : nil
        }
    }

    /// Asserts that the entries in a peer's log have exactly these terms, and that its commit index
    /// is `committed`.
    static func logTerms(of peer: Int, _ terms: [UInt64], committed: UInt64) -> LessonAssertion {
        let entries = terms.map { "term \($0)" }.joined(separator: ", ")
        return peerStateMatches(
            of: peer, "has entries of \(entries), and \(committed) are committed"
        ) {
            $0.entryTerms.map(\.number) == terms && $0.commit.number == committed
        }
    }
}
