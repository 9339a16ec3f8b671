internal import Raft

// Assertions about the durations that the lessons mention, all of which are in milliseconds.
extension LessonAssertion {
    private static func timingAssertion(
        _ text: String, _ holds: @escaping @Sendable (LessonScene) -> Bool
    ) -> LessonAssertion {
        LessonAssertion(text: text) { holds($0) ? $0.time : nil }
    }

    static func electionTimeouts(between shortest: Int64, and longest: Int64) -> LessonAssertion {
        timingAssertion("election timeouts are between \(shortest) and \(longest) ms") { scene in
            let timeout = scene.recording.timing.electionTimeout
            return timeout.lowerBound.milliseconds == shortest
                && timeout.upperBound.milliseconds == longest
        }
    }

    static func heartbeats(every interval: Int64) -> LessonAssertion {
        timingAssertion("a leader sends a heartbeat every \(interval) ms") {
            $0.recording.timing.heartbeatInterval.milliseconds == interval
        }
    }

    /// Asserts that the election timer of `peer` expires before the timers of all `others`.
    static func timer(of peer: Int, endsBefore others: [Int]) -> LessonAssertion {
        let names = others.map { "peer \($0)" }.joined(separator: ", ")
        return timingAssertion("the timer of peer \(peer) ends before that of \(names)") { scene in
            guard let end = scene.state(of: peer)?.electionDeadline else { return false }
            return others.allSatisfy { other in
                let otherEnd = scene.state(of: other)?.electionDeadline ?? .zero
                return otherEnd > end
            }
        }
    }

    /// Asserts that one of `peers` is timing out well ahead of all other peers.
    ///
    /// No other peer's election timer may expire within the given number of milliseconds. Only a
    /// simplified recording has timeout events.
    static func onePeerTimesOut(among peers: [Int], aheadBy duration: Int64) -> LessonAssertion {
        timingAssertion("one peer times out \(duration) ms or more before any other peer") {
            scene in
            guard let first = scene.peer, peers.contains(first),
                scene.event.cause.kind == .timeout
            else { return false }
            return scene.peers.filter { $0 != first }.allSatisfy { other in
                let deadline = scene.state(of: other)?.electionDeadline ?? .never
                return deadline >= scene.time + duration * 1_000
            }
        }
    }

    /// Asserts that a peer's election timer expires in the given number of milliseconds, with a
    /// tolerance of 20 percent.
    static func electionTimer(of peer: Int, expiresIn duration: Int64) -> LessonAssertion {
        timingAssertion("the turn of peer \(peer) is in about \(duration) ms") { scene in
            guard let end = scene.state(of: peer)?.electionDeadline else { return false }
            return abs(end - scene.time - duration * 1_000) <= duration * 200
        }
    }

    /// Asserts that a peer won its last election the given number of milliseconds ago.
    static func wonElection(_ peer: Int, millisecondsAgo duration: Int64) -> LessonAssertion {
        timingAssertion("peer \(peer) won its election \(duration) ms ago") { scene in
            let win = scene.lastEvent(of: peer) { $0.hasObservation(.leadershipWon) }
            return win.map { (scene.time - $0.time) / 1_000 } == duration
        }
    }

    /// Asserts that a peer's last lease ends exactly `duration` milliseconds after the peer sent a
    /// heartbeat.
    static func lease(of peer: Int, lasts duration: Int64) -> LessonAssertion {
        timingAssertion("the lease of peer \(peer) lasts for \(duration) ms from a heartbeat") {
            scene in
            scene.recording.datagrams.contains {
                $0.sender + 1 == peer && $0.isRPC("AppendEntries")
                    && $0.departure + duration * 1_000 == scene.leaseEnd(of: peer)
            }
        }
    }
}
