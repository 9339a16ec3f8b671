internal import Raft
internal import RaftWire

// A peer asks a silent address of its file about the history of the machine there.
//
// That machine may have another file, and then ignores this peer as a stranger. But every version
// answers the GetState of a client, so the question is a client's.
extension RaftServer {
    /// Asks these machines for their state.
    ///
    /// An empty peer asks without a signature, because the cluster there may have other keys.
    mutating func askForHistories(at places: [Place], _ turn: inout Turn) {
        let pause = node.isEmpty || !node.isMember ? Duration.zero : .seconds(1)
        let now = turn.now
        historyQuestions = historyQuestions.filter {
            now < $1.asked + MembersPolicy.sightingSpan
        }
        for (peer, endpoint) in places {
            let last = historyQuestions[endpoint]
            guard last.map({ now >= $0.asked + pause }) ?? true else { continue }
            historyQuestions[endpoint] = askForState(at: (peer, endpoint), after: last, &turn)
        }
    }

    /// Takes a datagram if it answers such a question.
    mutating func takeAnswer(_ datagram: ArrivedDatagram, _ turn: inout Turn) -> Bool {
        guard !historyQuestions.isEmpty, let question = historyQuestions[datagram.source],
            turn.now < question.asked + MembersPolicy.sightingSpan,
            let (peer, report) = question.answer(in: datagram, codec)
        else { return false }
        let standing = report.configuration?.standing
        let hasOtherFile = report.configuration.map { digest.difference(of: $0) != nil } ?? false
        guard standing?.history != nil || node.isEmpty && hasOtherFile && report.term > .zero else {
            return true
        }
        let isTrusted = !trust.hasKeys || question.isSigned
        if isTrusted || node.isEmpty {
            sight(peer, at: datagram.source, standing, isAnswer: isTrusted, &turn)
        }
        return true
    }
}
