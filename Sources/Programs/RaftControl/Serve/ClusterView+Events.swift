internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

// The data of the server-sent events that the live page receives.

extension ClusterConfiguration {
    /// A JSON object with the settings that the live page needs, under the same keys as in
    /// `cluster.json`.
    var settingsEventJSON: String {
        JSONWriter.objectLine { json in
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
    /// The JSON data of the `verdict` event, which summarizes the cluster's health for the live
    /// page.
    ///
    /// It contains the summary line of `raftctl check` and its colour, the leader and its term, and
    /// whether the leader holds the lease.
    var verdictEventJSON: String {
        JSONWriter.objectLine { json in
            let agreedLeader = agreement.agreedLeader
            let verdict = verdict
            json.write(verdict.summaryWithCause, "text")
            json.write(verdict.colour.tone.rawValue, "tone")
            json.write(agreedLeader?.leader.number, "leader")
            json.write(agreedLeader?.term.number, "term")
            json.write(leaderReport?.holdsLease == true, "holdsLease")
        }
    }

    /// A JSON array with the milliseconds that remain on each peer's election timer, in the order
    /// of the cluster file.
    var timersEventJSON: String {
        let timers = peers.map { $0.report?.electionTimer.map { "\($0.milliseconds)" } ?? "null" }
        return "[\(timers.joined(separator: ","))]"
    }

    /// This view without the values that change constantly, so that comparing two views reveals
    /// only real changes.
    ///
    /// It omits the election timers, the connectivity checks in progress, how long the service has
    /// been in its state, and the times until its next start and the next failback.
    var withoutTimers: ClusterView {
        withModifiedReports {
            $0.command?.timeInState = .zero
            $0.command?.timeUntilRestart = nil
            $0.electionTimer = nil
            $0.failback = nil
            $0.membersBeingProbed = []
        }
    }

    /// This view without the values that change with every new log entry.
    var withoutLogProgress: ClusterView {
        withModifiedReports {
            $0.commitIndex = .zero
            $0.lastLog = .zero
            $0.store = nil
        }
    }
}
