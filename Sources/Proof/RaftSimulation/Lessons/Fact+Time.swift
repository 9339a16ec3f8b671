internal import Raft

// The figures that lessons name, all in milliseconds.
extension Fact {
    private static func figure(
        _ words: String, _ isSo: @escaping @Sendable (Scene) -> Bool
    ) -> Fact {
        Fact(words: words) { isSo($0) ? $0.time : nil }
    }

    static func timeouts(_ shortest: Int64, _ longest: Int64) -> Fact {
        figure("election timeouts are between \(shortest) and \(longest) ms") { scene in
            let timeout = scene.recording.timing.electionTimeout
            return (timeout.lowerBound.milliseconds, timeout.upperBound.milliseconds)
                == (shortest, longest)
        }
    }

    static func heartbeats(every interval: Int64) -> Fact {
        figure("a leader sends a heartbeat every \(interval) ms") {
            $0.recording.timing.heartbeatInterval.milliseconds == interval
        }
    }

    /// The election timer of a peer ends before those of these others.
    static func timer(of peer: Int, endsBefore others: [Int]) -> Fact {
        let names = others.map { "peer \($0)" }.joined(separator: ", ")
        return figure("the timer of peer \(peer) ends before that of \(names)") { scene in
            guard let end = scene.state(of: peer)?.electionDeadline else { return false }
            return others.allSatisfy { (scene.state(of: $0)?.electionDeadline ?? .zero) > end }
        }
    }

    /// One of these peers asks for pre-votes, and no other peer's timer ends within this span.
    static func oneAsks(of peers: [Int], by span: Int64) -> Fact {
        figure("one candidate asks again, \(span) ms or more before any other peer") { scene in
            guard let first = scene.peer, peers.contains(first), scene.event.says(.preVoteStarted)
            else { return false }
            return scene.peers.filter { $0 != first }.allSatisfy {
                (scene.state(of: $0)?.electionDeadline ?? .never) >= scene.time + span * 1_000
            }
        }
    }

    /// The turn of a peer comes about so much later, give or take a fifth.
    static func turn(of peer: Int, isIn span: Int64) -> Fact {
        figure("the turn of peer \(peer) is in about \(span) ms") { scene in
            guard let end = scene.state(of: peer)?.electionDeadline else { return false }
            return abs(end - scene.time - span * 1_000) <= span * 200
        }
    }

    /// A peer won its election so long ago.
    static func won(_ peer: Int, ago span: Int64) -> Fact {
        figure("peer \(peer) won its election \(span) ms ago") { scene in
            let win = scene.last(of: peer) { $0.says(.leadershipWon) }
            return win.map { (scene.time - $0.time) / 1_000 } == span
        }
    }

    /// The last lease of a peer ends so long after one of its heartbeats.
    static func lease(of peer: Int, lasts span: Int64) -> Fact {
        figure("the lease of peer \(peer) lasts for \(span) ms from a heartbeat") { scene in
            scene.recording.datagrams.contains {
                $0.sender + 1 == peer && $0.isOf("AppendEntries")
                    && $0.departure + span * 1_000 == scene.leaseEnd(of: peer)
            }
        }
    }

    /// The network was cut so long ago, give or take a heartbeat.
    static func cut(ago span: Int64) -> Fact {
        figure("the network was cut about \(span) ms ago") { scene in
            guard let cut = scene.last(of: nil, where: { $0.cause.kind == .linksCut }) else {
                return false
            }
            let heartbeat = scene.recording.timing.heartbeatInterval.microseconds
            return abs(scene.time - cut.time - span * 1_000) <= heartbeat
        }
    }
}
