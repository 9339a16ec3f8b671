internal import Raft
internal import RaftWire

/// When a peer asks other machines what the algorithm does not ask.
///
/// In each turn, the server derives from its state which questions are open. So no step has to
/// remember to begin or to end one, and a peer without open questions sends and wakes for nothing.
struct QuestionSchedule: Hashable, Sendable {
    enum Topic: Hashable {
        /// Whether the others have the entries of this peer's damaged log.
        case logs
        /// Whether the path to a silent member works.
        case path(NodeID)
        /// Which disks and records the peers have.
        case records
        /// Whether new machines are about to found a second cluster.
        case founders
        /// Which of this peer's terms another peer remembers.
        case memory(NodeID)
    }

    /// An open question, and the pause before it is repeated.
    struct Question {
        let topic: Topic
        let pause: Duration

        /// Whether the pause also comes before the first time.
        var beginsWithPause = false
    }

    private struct Entry: Hashable {
        let topic: Topic
        let due: Instant
    }

    private var entries: [Entry] = []

    var deadline: Instant? { entries.isEmpty ? nil : entries.lazy.map(\.due).min() }

    /// Replaces the open questions, and returns those to ask now, in their order.
    mutating func takeDue(of open: [Question], at now: Instant) -> [Topic] {
        guard !open.isEmpty || !entries.isEmpty else { return [] }
        var asked: [Topic] = []
        entries = open.map { question in
            let latest = now + question.pause
            let due =
                entries.first { $0.topic == question.topic }?.due
                ?? (question.beginsWithPause ? latest : now)
            guard now >= due else { return Entry(topic: question.topic, due: min(due, latest)) }
            asked.append(question.topic)
            return Entry(topic: question.topic, due: latest)
        }
        return asked
    }
}

extension RaftServer {
    /// Asks the questions that are due.
    mutating func ask(_ turn: inout Turn) {
        for topic in schedule.takeDue(of: openQuestions(at: turn.now), at: turn.now) {
            switch topic {
            case .logs: askForLogs(&turn)
            case .path(let peer), .memory(let peer): probe(peer, &turn)
            case .records: askForRecords(&turn)
            case .founders: greetFounders(&turn)
            }
        }
    }

    private func openQuestions(at now: Instant) -> [QuestionSchedule.Question] {
        guard repair == nil else { return [.init(topic: .logs, pause: LogRepair.pause)] }
        var open: [QuestionSchedule.Question] = []
        for peer in paths.tried(at: now) {
            open.append(.init(topic: .path(peer), pause: PathTrials.pause))
        }
        if !knowsEveryMachine {
            // A failover is over before the first round.
            if let pause = recordsPause(at: now) {
                open.append(.init(topic: .records, pause: pause, beginsWithPause: true))
            }
            if let pause = greetingPause(at: now) {
                open.append(.init(topic: .founders, pause: pause))
            }
        }
        for peer in memory.peersToAsk(at: now) where !node.isAsking(peer) {
            open.append(.init(topic: .memory(peer), pause: MemoryKeeper.pause))
        }
        return open
    }

    mutating func probe(_ peer: NodeID, at endpoint: SocketAddress? = nil, _ turn: inout Turn) {
        let probe = Message.probe(Probe(term: node.durable.term))
        let envelope = Envelope(to: peer, sequence: node.sequence(at: turn.now), message: probe)
        send(envelope, to: endpoint, &turn)
    }
}
