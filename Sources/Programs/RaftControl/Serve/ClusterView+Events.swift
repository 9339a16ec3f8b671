internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

// The content of the events that the page gets.

extension ClusterConfiguration {
    /// The settings that the page needs, under their names in `cluster.json`.
    var settings: String {
        JSONWriter.line { json in
            json.write(cluster, "cluster")
            json.write(milliseconds: timing.heartbeatInterval, "heartbeatMilliseconds")
            let timeout = timing.electionTimeout
            json.write(
                [timeout.lowerBound, timeout.upperBound].map { UInt64($0.milliseconds) },
                "electionTimeoutMilliseconds")
        }
    }
}

extension ClusterView {
    /// The last line of `raftctl check`, its tone, the leader and the lease.
    var toldVerdict: String {
        JSONWriter.line { json in
            let leadership = agreement.leadership
            let verdict = verdict
            json.write(verdict.summaryWithCause, "text")
            json.write(verdict.colour.tone.rawValue, "tone")
            json.write(leadership?.leader.number, "leader")
            json.write(leadership?.term.number, "term")
            json.write(leaderReport?.holdsLease == true, "holdsLease")
        }
    }

    /// The time that is left of each peer's election timer, in milliseconds, in the order of the
    /// file.
    var timers: String {
        let timers = peers.map { $0.report?.electionTimer.map { "\($0.milliseconds)" } ?? "null" }
        return "[\(timers.joined(separator: ","))]"
    }

    /// The view without values that change all the time: the election timers, and how long a
    /// command has been in its state or has to wait for its next start.
    var withoutSpans: ClusterView {
        changingReports {
            $0.command?.since = .zero
            $0.command?.nextTry = nil
            ($0.electionTimer, $0.untried) = (nil, [])
        }
    }

    /// The view without values that change with every entry of the log.
    var withoutLog: ClusterView {
        changingReports {
            $0.commitIndex = .zero
            $0.lastLog = .zero
            $0.store = nil
        }
    }
}
