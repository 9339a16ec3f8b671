internal import Raft

/// A condition that must hold in a recording for a lesson's sentence to be true.
struct Fact: Sendable {
    /// The fact in a fixed wording that names every peer and term.
    let words: String

    /// Returns when the fact is visible, at or before the scene; `nil` if it does not hold.
    let check: @Sendable (Scene) -> TrueTime?

    /// A fact about the state of a peer.
    private init(
        _ peer: Int, _ words: String, _ isSo: @escaping @Sendable (Recording.State) -> Bool
    ) {
        self.words = "peer \(peer) \(words)"
        check = { scene in
            scene.state(of: peer).map(isSo) == true ? scene.event.time : nil
        }
    }

    private init(_ words: String, _ check: @escaping @Sendable (Scene) -> TrueTime?) {
        (self.words, self.check) = (words, check)
    }

    // MARK: Elections

    /// A peer is in this term, and leads, follows or stands for election.
    static func `is`(_ peer: Int, _ standing: Inspection.Standing, in term: UInt64) -> Fact {
        Fact(peer, "is a \(standing) in term \(term)") {
            $0.inspection.standing == standing && $0.inspection.term.number == term
        }
    }

    /// A peer asks for votes or pre-votes, and has those of these peers so far.
    static func votes(for peer: Int, by voters: [Int]) -> Fact {
        Fact(peer, "has votes of " + voters.map { "peer \($0)" }.joined(separator: ", ")) {
            $0.inspection.votes?.granted.map { Int($0.number) } == voters
        }
    }

    static func mayVote(_ peer: Int) -> Fact { Fact(peer, "may vote") { $0.inspection.mayVote } }

    static func follows(_ peer: Int, _ leader: Int) -> Fact {
        Fact(peer, "follows peer \(leader)") {
            $0.inspection.standing == .follower
                && $0.inspection.leader == NodeID(UInt64(leader))
        }
    }

    /// One of the peers leads this term.
    static func someLeads(_ term: UInt64) -> Fact {
        Fact("a peer leads term \(term)") { scene in
            let facts = scene.recording.peers.map { Fact.is(Int($0.number), .leader, in: term) }
            return facts.lazy.compactMap { $0.check(scene) }.first
        }
    }

    // MARK: Earlier events

    /// A peer has reported this, in the words of its log.
    static func said(_ peer: Int, _ line: String) -> Fact {
        Fact("peer \(peer) \(line)") { scene in
            scene.history.first { scene in
                scene.peer == peer
                    && scene.event.observations.contains { "\($0)".hasPrefix(line) }
            }?.event.time
        }
    }

    /// Two peers have reported the same kind of thing at nearly the same time.
    static func bothSaid(
        _ one: Int, _ other: Int, _ kind: Observation.Kind, within span: Duration
    ) -> Fact {
        Fact("\(kind) at peer \(one) and at peer \(other), at most \(span) apart") { scene in
            let times = [one, other].compactMap { peer in
                scene.history.first(where: Moment.says(peer, kind).matches)?.event.time
            }
            guard times.count == 2, let first = times.min(), let last = times.max() else {
                return nil
            }
            return last <= first + span.microseconds ? first : nil
        }
    }

    /// The world has done this to a peer, or to the network.
    static func done(_ kind: Recording.Cause.Kind, to peer: Int? = nil) -> Fact {
        let subject = peer.map { "peer \($0)" } ?? "the network"
        return Fact("\(kind) happened to \(subject)") { scene in
            scene.history.first(where: Moment.world(kind, to: peer).matches)?.event.time
        }
    }

    /// The guard of a dead leader has told this peer to take over.
    static func guardOrders(of leader: Int, to peer: Int) -> Fact {
        Fact("the guard of peer \(leader) orders peer \(peer) to take over") { scene in
            scene.history.first {
                $0.peer == leader
                    && $0.event.cause == .world(.willSent(to: NodeID(UInt64(peer))))
            }?.event.time
        }
    }

    /// No datagram reaches a peer, or comes from it.
    static func isCutOff(_ peer: Int) -> Fact {
        Fact("peer \(peer) is cut off") { scene in
            let last = scene.history.first {
                [.linksCut, .linksMended].contains($0.event.cause.kind)
            }
            guard case .world(.linksCut(let links))? = last?.event.cause else { return nil }
            let cut = links.count { link in
                [link.sender, link.receiver].contains {
                    scene.recording.peers[$0].number == UInt64(peer)
                }
            }
            return cut == 2 * (scene.recording.peers.count - 1) ? last?.event.time : nil
        }
    }

    /// A peer has sent this many probes to another peer since the last one that was answered.
    static func unanswered(_ count: Int, from sender: Int, to receiver: Int) -> Fact {
        Fact("peer \(sender) asked peer \(receiver) \(count) times") { scene in
            let ids = scene.recording.peers.map { Int($0.number) }
            let questions = scene.recording.datagrams.filter {
                ids[$0.sender] == sender && ids[$0.receiver] == receiver && $0.content.isProbe
                    && $0.departure <= scene.event.time
            }
            let open = questions.reversed().prefix { $0.reading == nil }
            return open.count == count ? open.last?.departure : nil
        }
    }

    // MARK: The lease and the service

    /// A peer holds the lease.
    static func lease(of peer: Int) -> Fact {
        Fact("peer \(peer) holds the lease") { scene in
            scene.lease(of: peer)?.contains(scene.event.time) == true ? scene.event.time : nil
        }
    }

    /// A peer held the lease, and holds it no longer.
    static func leaseEnded(of peer: Int) -> Fact {
        Fact("the lease of peer \(peer) has ended") { scene in
            let last = scene.history.lazy.filter { $0.peer == peer }
                .compactMap { $0.event.state?.lease }.first { _ in true }
            return last.flatMap { $0.upperBound <= scene.event.time ? $0.upperBound : nil }
        }
    }

    /// The service runs beside this peer, and nowhere else; on a frozen machine nothing runs.
    static func service(on peer: Int, token: UInt64) -> Fact {
        Fact("the service runs on peer \(peer) with token \(token), the term \(token)") { scene in
            let hosts = scene.recording.peers.map { Int($0.number) }.filter {
                scene.state(of: $0)?.runsCommand == true && !scene.isFrozen($0)
            }
            let start = scene.history.first { scene in
                scene.peer == peer && scene.event.cause == .world(.commandStarted(Term(token)))
            }
            return hosts == [peer] && start != nil ? scene.event.time : nil
        }
    }

    /// A token is older than the term of a leader.
    static func token(_ token: UInt64, isOlderThanTermOf peer: Int) -> Fact {
        Fact(peer, "leads a later term than token \(token)") {
            $0.inspection.standing == .leader && $0.inspection.term.number > token
        }
    }

    /// The service ended beside this peer, and has not begun again there.
    static func serviceEnded(on peer: Int) -> Fact {
        Fact("the service has ended on peer \(peer)") { scene in
            let last = scene.history.first {
                $0.peer == peer && $0.event.cause.kind == .command
            }
            return last?.event.cause == .world(.commandEnded) ? last?.event.time : nil
        }
    }

    // MARK: The log

    /// A peer's log has entries of these terms, and this many are committed.
    static func log(of peer: Int, _ terms: [UInt64], committed: UInt64) -> Fact {
        let entries = terms.map { "term \($0)" }.joined(separator: ", ")
        return Fact(peer, "has entries of \(entries), and \(committed) are committed") {
            $0.inspection.entryTerms.map(\.number) == terms
                && $0.inspection.commit.number == committed
        }
    }
}

extension Scene {
    fileprivate func isFrozen(_ peer: Int) -> Bool {
        let kinds: [Recording.Cause.Kind] = [.paused, .resumed]
        let last = history.first { $0.peer == peer && kinds.contains($0.event.cause.kind) }
        return last?.event.cause.kind == .paused
    }

    fileprivate func lease(of peer: Int) -> Range<TrueTime>? { state(of: peer)?.lease }
}

extension Recording.Datagram.Content {
    fileprivate var isProbe: Bool {
        if case .message(let text) = self { text.contains(#""rpc":"Probe""#) } else { false }
    }
}
