package import Raft

/// What one peer knows about whether the service works on its machine.
///
/// The peer computes this value, and everybody else reads it. The other peers get its fitness,
/// by which they choose a successor. Clients get it in the peer's ``CommandReport``, and ask
/// ``isProven`` about the leader and ``takeover`` about a follower.
package struct ServiceHealth: Hashable, Sendable {
    /// A reason why a peer cannot run the service at present.
    ///
    /// The raw values appear in datagrams.
    package enum Blocker: String, Hashable, Sendable, CaseIterable {
        /// The machine cannot serve at the floating addresses.
        case network
        /// The previous run cannot be killed.
        case stuck
        /// The health check that runs on every peer (`--check-on all`) is failing.
        case check
        /// The program or unit is missing, or systemd does not answer.
        ///
        /// The peer notices when that has been repaired.
        case program
        /// The last start has failed, and only another start can show a repair.
        case start
    }

    /// The answer to the question whether a follower can take over the service.
    package enum Takeover: Hashable, Sendable {
        /// Nothing is known against this peer.
        case ready
        /// The peer's standby, state machine or first health check needs more time.
        case warming
        /// The last run has failed or left something behind, but the next one may work.
        case doubtful
        case unable(Blocker)
    }

    /// How long a run must last to be proven, if it has passed a health check.
    ///
    /// A broken service starts too, and fails only a moment later.
    package static let trialWithCheck = Duration.seconds(2)

    /// How long a run must last to be proven, if the service has no health check.
    package static let trialWithoutCheck = Duration.seconds(5)

    /// Whether the current run has shown that the service works here.
    package var isProven = false

    /// How long ago the proven run was last seen to work, sent in whole milliseconds.
    ///
    /// It is `nil` if the run counts as working right now: without a health check, or while a pause
    /// has turned the check off.
    package var timeSinceSeenWorking: Duration?

    /// The last failure on this peer, or `nil` if there was none or a later run has disproved it.
    package var failure: Fitness.ServiceFailure?

    /// Whether a run has failed here before it was proven, although the service then worked again
    /// on the machine that it came from.
    package var hasFailedTrial = false

    /// Whether this peer has given up the address because its check failed (`--check-on all`).
    ///
    /// A peer reports this only while it waits for a failback, which would try that server again.
    package var hasFailedAsLeader = false

    /// How many runs have failed on this peer since it started.
    ///
    /// A client compares two readings, because a poll can miss the moment of a failure.
    package var failedRuns: UInt64 = 0

    package var blocker: Blocker?
    package var readiness = Fitness.ServiceReadiness.cold

    /// Whether an earlier run has left a failed clean-up, or a process that cannot be killed.
    package var hasLeftovers = false

    /// The peer of each run that has failed since the last proven run on any machine.
    ///
    /// Only the leader reports this list.
    package var recentlyFailedPeers: [NodeID] = []

    /// Whether earlier runs may have failed without a trace, and no run is proven since.
    ///
    /// Under `--on-exit exit`, a peer forgets its failures, and only other members can remind it.
    package var mayHaveFailed = false

    package init() {}

    package var takeover: Takeover {
        if let blocker { return .unable(blocker) }
        if readiness == .warming { return .warming }
        return failure != nil || hasLeftovers ? .doubtful : .ready
    }

    /// Whether at least two runs in a row have failed, on any machines, and none is proven since.
    package var isFailingRepeatedly: Bool { !isProven && recentlyFailedPeers.count >= 2 }

    /// Returns the part of this value by which the peers rank each other.
    ///
    /// A peer without a failure ranks first, and an older failure ranks before a newer one. Suppose
    /// that the service fails on peer 1 in term 5 and on peer 2 in term 6. Peer 3 leads next, and if
    /// the service fails there too, it hands over to peer 1. Otherwise peers 1 and 2 could pass the
    /// service back and forth, and peer 3 would never get its turn.
    ///
    /// `lastPassingTerm` is the last term in which the check of `--check-on all` passed.
    package func fitness(lastPassingTerm: Term = .zero) -> Fitness {
        switch blocker {
        case .network: return .unableToRunService(.network)
        case .stuck: return .unableToRunService(.stuck)
        case .check: return .unableToRunService(.check, since: lastPassingTerm)
        case .program:
            // The peer still gets its turn, because the start may work after all.
            return Fitness(.warming, failure: failure ?? .init(.start))
        case .start, nil: return Fitness(readiness, failure: failure)
        }
    }
}

extension ServiceHealth: Report {
    static let blank = ServiceHealth()

    static let fields: [ReportField<Self>] = [
        fitnessFields,
        .init("proven", \.isProven),
        .init("seen", \.timeSinceSeenWorking),
        .init("failedTrial", \.hasFailedTrial),
        .init("failedAsLeader", \.hasFailedAsLeader),
        .init("failedRuns", \.failedRuns),
        .init("blocker", \.blocker),
        .init("leftovers", \.hasLeftovers),
        .init("failedOn", \.recentlyFailedPeers),
        .init("mayHaveFailed", \.mayHaveFailed),
    ]

    /// The readiness and the failure, in the fields that they have between peers.
    private static let fitnessFields = ReportField<Self>(
        read: { fields, health throws(WireError) in
            let fitness = try Fitness(fields)
            health.readiness = fitness.readiness
            health.failure = fitness.failure
        },
        write: { health, fields throws(WireError) in
            try Fitness(health.readiness, failure: health.failure).write(to: &fields)
        })
}

extension ServiceHealth.Blocker: FieldValue {
    /// Reads a blocker, which still blocks if only a later release knows it.
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.textIfPresent(key).map { Self(rawValue: $0) ?? .start }
    }
}
