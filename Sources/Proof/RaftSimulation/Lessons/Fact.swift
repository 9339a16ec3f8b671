internal import Raft

/// A condition that must hold in a recording for a lesson's sentence to be true.
struct Fact: Sendable {
    /// The fact in a fixed wording that names every peer and term.
    let words: String

    /// Returns when the fact is visible, at or before the scene; `nil` if it does not hold.
    let check: @Sendable (Scene) -> TrueTime?

    /// All of these facts hold.
    static func all(_ facts: [Fact]) -> Fact {
        Fact(words: facts.map(\.words).joined(separator: "; ")) { scene in
            facts.allSatisfy { $0.check(scene) != nil } ? scene.time : nil
        }
    }

    /// A fact about the state of a peer.
    private static func state(
        of peer: Int, _ words: String, _ isSo: @escaping @Sendable (Inspection) -> Bool
    ) -> Fact {
        Fact(words: "peer \(peer) \(words)") { scene in
            scene.state(of: peer).map { isSo($0.inspection) } == true ? scene.time : nil
        }
    }

    // MARK: Elections

    /// A peer is in this term, and leads, follows or stands for election.
    static func `is`(_ peer: Int, _ role: Inspection.RoleName, in term: UInt64) -> Fact {
        state(of: peer, "is a \(role) in term \(term)") {
            $0.role == role && $0.term.number == term
        }
    }

    /// A peer asks for votes or pre-votes, and has exactly these answers so far.
    static func votes(for peer: Int, by voters: [Int], against refusers: [Int] = []) -> Fact {
        let yes = voters.sorted()
        let no = refusers.sorted()
        let answers = yes.map { "yes of peer \($0)" } + no.map { "no of peer \($0)" }
        return state(of: peer, "has the " + answers.joined(separator: ", ")) {
            $0.votes?.granted.map { Int($0.number) } == yes
                && $0.votes?.refused.map { Int($0.number) } == no
        }
    }

    static func mayVote(_ peer: Int) -> Fact { state(of: peer, "may vote") { $0.mayVote } }

    static func follows(_ peer: Int, _ leader: Int) -> Fact {
        state(of: peer, "follows peer \(leader)") {
            $0.role == .follower && $0.leader == NodeID(UInt64(leader))
        }
    }

    static func someLeads(_ term: UInt64) -> Fact {
        Fact(words: "a peer leads term \(term)") { scene in
            scene.peers.compactMap { Fact.is($0, .leader, in: term).check(scene) }.first
        }
    }

    // MARK: Earlier events

    /// A peer has reported this, in the words of its log.
    static func said(_ peer: Int, _ line: String) -> Fact {
        Fact(words: "peer \(peer) \(line)") { scene in
            scene.last(of: peer) { $0.observations.contains { "\($0)".hasPrefix(line) } }?.time
        }
    }

    /// Two peers have reported the same kind of thing at nearly the same time.
    static func bothSaid(
        _ one: Int, _ other: Int, _ kind: Observation.Kind, within span: Duration
    ) -> Fact {
        Fact(words: "\(kind) at peer \(one) and at peer \(other), at most \(span) apart") { scene in
            guard let one = scene.last(of: one, where: { $0.says(kind) })?.time,
                let other = scene.last(of: other, where: { $0.says(kind) })?.time
            else { return nil }
            return abs(one - other) <= span.microseconds ? min(one, other) : nil
        }
    }

    /// The world has done this to a peer, or to the network.
    static func done(_ kind: Recording.Cause.Kind, to peer: Int? = nil) -> Fact {
        let subject = peer.map { "peer \($0)" } ?? "the network"
        return Fact(words: "\(kind) happened to \(subject)") { scene in
            scene.last(of: peer) { $0.cause.kind == kind }?.time
        }
    }

    /// The guard of a dead leader has told this peer to take over.
    static func guardOrders(of leader: Int, to peer: Int) -> Fact {
        Fact(words: "the guard of peer \(leader) orders peer \(peer) to take over") { scene in
            scene.last(of: leader) { $0.cause == .world(.willSent(to: NodeID(UInt64(peer)))) }?.time
        }
    }

    /// No datagram reaches a peer, or comes from it.
    static func isCutOff(_ peer: Int) -> Fact {
        Fact(words: "peer \(peer) is cut off") { scene in
            let last = scene.last(of: nil) { [.linksCut, .linksMended].contains($0.cause.kind) }
            guard case .world(.linksCut(let links))? = last?.cause else { return nil }
            let cut = links.count { $0.x + 1 == peer || $0.y + 1 == peer }
            return cut == 2 * (scene.peers.count - 1) ? last?.time : nil
        }
    }

    /// A peer has sent this many probes to another peer since the last one that was answered.
    static func unanswered(_ count: Int, from sender: Int, to receiver: Int) -> Fact {
        Fact(words: "peer \(sender) asked peer \(receiver) \(count) times") { scene in
            let questions = scene.recording.datagrams.filter {
                $0.sender + 1 == sender && $0.receiver + 1 == receiver
                    && $0.isOf("Probe") && $0.departure <= scene.time
            }
            let open = questions.reversed().prefix { $0.reading == nil }
            return open.count == count ? open.last?.departure : nil
        }
    }

    /// The newest record on a peer's disk has these members.
    static func members(of peer: Int, _ ids: String) -> Fact {
        let saving = "saves the members: "
        return Fact(words: "peer \(peer) \(saving)\(ids)") { scene in
            let last = scene.last(of: peer) { event in
                if case .world(.told(.members, let words)) = event.cause {
                    words.hasPrefix(saving)
                } else {
                    false
                }
            }
            return last?.cause == .world(.told(.members, saving + ids)) ? last?.time : nil
        }
    }

    // MARK: The lease and the service

    static func lease(of peer: Int) -> Fact {
        Fact(words: "peer \(peer) holds the lease") { scene in
            scene.state(of: peer)?.lease?.contains(scene.time) == true
                ? scene.time : nil
        }
    }

    /// A peer held the lease, and holds it no longer.
    static func leaseEnded(of peer: Int) -> Fact {
        Fact(words: "the lease of peer \(peer) has ended") { scene in
            scene.leaseEnd(of: peer).flatMap { $0 <= scene.time ? $0 : nil }
        }
    }

    /// The last lease of a peer has not run out, whatever has become of the peer.
    static func leaseRuns(of peer: Int) -> Fact {
        Fact(words: "the last lease of peer \(peer) has not run out") { scene in
            scene.leaseEnd(of: peer).flatMap { $0 > scene.time ? scene.time : nil }
        }
    }

    /// The service runs beside this peer, and nowhere else; on a frozen machine nothing runs.
    static func service(on peer: Int, token: UInt64) -> Fact {
        Fact(words: "the service runs on peer \(peer) with token \(token), the term \(token)") {
            scene in
            let hosts = scene.peers.filter { host in
                let last = scene.last(of: host) { [.paused, .resumed].contains($0.cause.kind) }
                return scene.state(of: host)?.runsCommand == true && last?.cause.kind != .paused
            }
            let start = scene.last(of: peer) { $0.cause == .world(.commandStarted(Term(token))) }
            return hosts == [peer] && start != nil ? scene.time : nil
        }
    }

    static func token(_ token: UInt64, isOlderThanTermOf peer: Int) -> Fact {
        state(of: peer, "leads a later term than token \(token)") {
            $0.role == .leader && $0.term.number > token
        }
    }

    /// The service ended beside this peer, and has not begun again there.
    static func serviceEnded(on peer: Int) -> Fact {
        Fact(words: "the service has ended on peer \(peer)") { scene in
            let last = scene.last(of: peer) { $0.cause.kind == .command }
            return last?.cause == .world(.commandEnded) ? last?.time : nil
        }
    }

    /// A write with this token has left a peer, and has reached another one.
    static func write(withToken token: UInt64, from sender: Int, to receiver: Int) -> Fact {
        Fact(words: "peer \(sender) sent peer \(receiver) a write with token \(token)") { scene in
            scene.arrived(from: sender, to: receiver).last {
                $0.isOf("Put") && $0.content.contains(#""args":{"term":\#(token),"#)
            }?.departure
        }
    }

    /// The store's refusal of a write has reached the peer that sent it.
    static func refusal(from sender: Int, to receiver: Int) -> Fact {
        Fact(words: "peer \(sender) told peer \(receiver) that its write is refused") { scene in
            scene.arrived(from: sender, to: receiver).last {
                $0.isOf("Put") && $0.content.contains(#""error":"fenced""#)
            }?.departure
        }
    }

    // MARK: The log

    /// A peer has applied entries that give its store this content; `nil` for an empty store.
    static func store(of peer: Int, _ content: String?) -> Fact {
        Fact(words: "the store of peer \(peer) has \(content ?? "nothing")") { scene in
            scene.state(of: peer)?.store == content ? scene.time : nil
        }
    }

    /// This many AppendEntries of a leader have reached a peer in the last milliseconds, or more.
    static func heard(_ count: Int, from leader: Int, by peer: Int, within span: Int64) -> Fact {
        Fact(words: "peer \(peer) has heard peer \(leader) \(count) times") { scene in
            let calls = scene.arrived(from: leader, to: peer).filter {
                $0.isOf("AppendEntries") && scene.time - $0.departure <= span * 1_000
            }
            return calls.count >= count ? calls.first?.departure : nil
        }
    }

    /// A peer's log has entries of these terms, and this many are committed.
    static func log(of peer: Int, _ terms: [UInt64], committed: UInt64) -> Fact {
        let entries = terms.map { "term \($0)" }.joined(separator: ", ")
        return state(of: peer, "has entries of \(entries), and \(committed) are committed") {
            $0.entryTerms.map(\.number) == terms && $0.commit.number == committed
        }
    }
}
