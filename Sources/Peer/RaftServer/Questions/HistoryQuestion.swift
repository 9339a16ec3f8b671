internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A question to a silent address of the file, about the history of the machine there.
///
/// That machine may have another file, and then ignores this peer as a stranger. But every version
/// answers the GetState of a client, so the question is a client's.
struct HistoryQuestion: Hashable, Sendable {
    fileprivate let sequence: UInt64
    fileprivate let asked: Instant

    /// `nil` if the question is not signed.
    fileprivate var session: ClientSession?
}

extension RaftServer {
    /// Asks these machines for their state.
    ///
    /// An empty peer asks without a signature, because the cluster there may have other keys.
    mutating func askForHistories(at places: [Place], _ turn: inout Turn) {
        let (pause, now) = (node.isEmpty || !node.isMember ? Duration.zero : .seconds(1), turn.now)
        historyQuestions = historyQuestions.filter {
            now < $1.asked + MembersPolicy.sightingSpan
        }
        for (peer, endpoint) in places {
            let last = historyQuestions[endpoint]
            guard last.map({ now >= $0.asked + pause }) ?? true else { continue }
            var question = HistoryQuestion(
                sequence: last?.sequence ?? node.sequence(at: now), asked: now)
            guard var bytes = try? codec.encode(.query(.state, sequence: question.sequence)) else {
                continue
            }
            if let ring = trust.authenticator?.ring, !node.isEmpty {
                var session =
                    last?.session
                    ?? ClientSession(
                        with: peer.number, cluster: settings.cluster, ring: ring,
                        using: &turn.secrets)
                bytes += repeatElement(UInt8(ascii: " "), count: Authenticator.signatureBytes)
                bytes = session.sign(bytes)
                question.session = session
            }
            historyQuestions[endpoint] = question
            postAtOnce(bytes, to: endpoint, &turn)
        }
    }

    /// Takes a datagram if it answers such a question.
    mutating func takeAnswer(_ datagram: ArrivedDatagram, _ turn: inout Turn) -> Bool {
        guard !historyQuestions.isEmpty, DatagramCodec.isForClient(datagram.bytes),
            var question = historyQuestions[datagram.source],
            turn.now < question.asked + MembersPolicy.sightingSpan,
            question.session?.receive(datagram.bytes) ?? .reply == .reply,
            case .reply(.state(let report), let peer, question.sequence)? =
                try? codec.decode(datagram.bytes)
        else { return false }
        let standing = report.configuration?.standing
        let hasOtherFile = report.configuration.map { digest.difference(of: $0) != nil } ?? false
        guard standing?.history != nil || node.isEmpty && hasOtherFile && report.term > .zero else {
            return true
        }
        let isTrusted = !trust.hasKeys || question.session != nil
        if isTrusted || node.isEmpty {
            sight(peer, at: datagram.source, standing, isAnswer: isTrusted, &turn)
        }
        return true
    }
}
