internal import Raft

/// Schedules a peer's repeated queries to other machines, which are not part of the Raft algorithm.
///
/// In each full step, the server works out from its current state which queries are open. No code
/// therefore has to remember to start or cancel a query, and a peer without open queries neither
/// sends anything nor wakes up.
struct QuerySchedule: Hashable, Sendable {
    /// What a query is meant to find out.
    enum Topic: Hashable {
        /// Whether the other peers have the entries of this peer's damaged log.
        case logs
        /// Whether a member that has not been heard recently is reachable.
        case path(NodeID)
        /// At which of their addresses the silent members answer.
        case addresses
        /// Which disk ids and membership records the other peers have.
        case records
        /// Whether new machines are about to bootstrap a second cluster.
        case newMachines
        /// The latest term in which another peer remembers hearing from this peer.
        case rememberedTerm(NodeID)
    }

    /// A query that still needs an answer, and the interval at which it is repeated.
    struct OpenQuery {
        let topic: Topic
        let interval: Duration

        /// Whether to wait for one interval before sending the query for the first time.
        var delaysFirstAttempt = false
    }

    private struct NextAttempt: Hashable {
        let topic: Topic
        let due: Instant
    }

    private var nextAttempts: [NextAttempt] = []

    var deadline: Instant? { nextAttempts.isEmpty ? nil : nextAttempts.lazy.map(\.due).min() }

    /// Returns the topics of the queries that are due now, and schedules their next attempt.
    ///
    /// `open` replaces the previous list of open queries, and determines the order of the result.
    mutating func takeDueTopics(of open: [OpenQuery], at now: Instant) -> [Topic] {
        guard !open.isEmpty || !nextAttempts.isEmpty else { return [] }
        var dueTopics: [Topic] = []
        nextAttempts = open.map { query in
            let latest = now + query.interval
            let due =
                nextAttempts.first { $0.topic == query.topic }?.due
                ?? (query.delaysFirstAttempt ? latest : now)
            guard now >= due else { return NextAttempt(topic: query.topic, due: min(due, latest)) }
            dueTopics.append(query.topic)
            return NextAttempt(topic: query.topic, due: latest)
        }
        return dueTopics
    }
}

extension RaftServer {
    mutating func sendDueQueries(_ step: inout ServerStep) {
        for topic in querySchedule.takeDueTopics(of: openQueries(at: step.now), at: step.now) {
            switch topic {
            case .logs: queryPeerLogs(&step)
            case .path(let peer), .rememberedTerm(let peer): sendProbe(to: peer, &step)
            case .addresses: probeMemberAddresses(&step)
            case .records: queryMembershipRecords(&step)
            case .newMachines: announceClusterToNewMachines(&step)
            }
        }
    }

    private func openQueries(at now: Instant) -> [QuerySchedule.OpenQuery] {
        guard repair == nil else { return [.init(topic: .logs, interval: LogRepair.probeInterval)] }
        var open: [QuerySchedule.OpenQuery] = []
        for peer in connectivityChecks.peersToProbe(at: now) {
            open.append(.init(topic: .path(peer), interval: ConnectivityChecks.probeInterval))
        }
        if !memberAddressesToProbe(at: now).isEmpty {
            open.append(
                .init(
                    topic: .addresses, interval: PeerDirectory.addressProbeInterval,
                    delaysFirstAttempt: true))
        }
        if !knowsEveryMachine {
            // Delay the first round, so that an ordinary failover is over before any query is sent.
            if let interval = membershipQueryInterval(at: now) {
                open.append(.init(topic: .records, interval: interval, delaysFirstAttempt: true))
            }
            if let interval = announcementInterval(at: now) {
                open.append(.init(topic: .newMachines, interval: interval))
            }
        }
        for peer in memoryTracker.peersToProbe(at: now) where !node.awaitsProbeReply(from: peer) {
            open.append(
                .init(topic: .rememberedTerm(peer), interval: ClusterMemoryTracker.saveDelay))
        }
        return open
    }

    mutating func sendProbe(
        to peer: NodeID, at endpoint: SocketAddress? = nil, _ step: inout ServerStep
    ) {
        let probe = Message.probe(Probe(term: node.durable.term))
        let envelope = Envelope(
            to: peer, sequence: node.sequenceNumber(at: step.now), message: probe)
        sendMessage(envelope, to: endpoint, &step)
    }
}
