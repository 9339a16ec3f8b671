internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The questions of a fixed peer to the peers that it has never heard, about their history.
///
/// Such a peer may have an older file, and then ignores this one as a stranger. But every version
/// answers the GetState of a client, so the question is a client's.
struct FoundingQuestions: Hashable, Sendable {
    fileprivate struct Question: Hashable {
        let sequence: UInt64
        let asked: Instant

        /// `nil` without keys.
        var session: ClientSession?
    }

    fileprivate var questions: [NodeID: Question] = [:]

    /// The peers that have a history, and until when their answers count.
    fileprivate var elders: [NodeID: Instant] = [:]

    /// Whether this peer must not found a cluster, or go on with one that it has founded.
    func isHeld(at now: Instant) -> Bool { elders.values.contains { now < $0 } }

    func elders(at now: Instant) -> [NodeID] { elders.filter { now < $0.value }.keys.sorted() }
}

extension RaftServer {
    /// The peers of a fixed cluster that have never answered this one.
    var unheardPeers: [NodeID] {
        guard members.record == nil else { return [] }
        return node.others.filter { peer in
            peers.lastContact(of: peer) == nil && memory.memory.latestTerm(of: peer) == nil
        }
    }

    mutating func askBeforeFounding(_ unheard: [NodeID], _ turn: inout Turn) {
        let pause = node.durable.isEmpty ? Duration.zero : .seconds(1)
        for peer in unheard {
            let last = members.founding.questions[peer]
            guard last.map({ turn.now >= $0.asked + pause }) ?? true,
                let endpoint = peers.endpoint(of: peer, at: turn.now)
            else { continue }
            var question = FoundingQuestions.Question(
                sequence: last?.sequence ?? node.sequence(at: turn.now), asked: turn.now,
                session: last?.session)
            guard var bytes = try? codec.encode(.query(.state, sequence: question.sequence)) else {
                continue
            }
            if let ring = trust.authenticator?.ring {
                var session =
                    question.session
                    ?? ClientSession(
                        with: peer.number, cluster: settings.cluster, ring: ring,
                        using: &turn.secrets)
                bytes += repeatElement(UInt8(ascii: " "), count: Authenticator.signatureBytes)
                bytes = session.sign(bytes)
                question.session = session
            }
            members.founding.questions[peer] = question
            postAtOnce(bytes, to: endpoint, &turn)
        }
    }

    /// Takes a datagram if it answers such a question.
    mutating func takeFoundingReply(_ bytes: [UInt8], from peer: NodeID, _ turn: inout Turn) -> Bool
    {
        guard var question = members.founding.questions[peer] else { return false }
        guard turn.now < question.asked + Contact.foreignSpan else {
            members.founding.questions[peer] = nil
            return false
        }
        guard question.session?.receive(bytes) ?? .reply == .reply,
            case .reply(.state(let report), peer, question.sequence)? = try? codec.decode(bytes)
        else { return false }
        let hasOtherFile = report.configuration.map { digest.difference(of: $0) != nil } ?? false
        guard
            report.configuration?.standing?.history != nil
                || node.durable.isEmpty && hasOtherFile && report.term > .zero
        else { return true }
        if !members.founding.elders(at: turn.now).contains(peer) {
            turn.note(hasEntries ? .otherHistory(peer, yields: true) : .awaitsElder(peer))
        }
        members.founding.elders[peer] = turn.now + Contact.foreignSpan
        members.stir(at: turn.now)
        return true
    }
}
