/// How well a peer's service would work if the peer led, as the peer's owner judges it.
///
/// Elections, hand-overs and preemption prefer the better ``rank``. Only a lack of network keeps a
/// peer from leading, so that a wrong health check cannot leave a cluster without a leader.
package struct Fitness: Hashable, Sendable {
    /// How soon the service would work; the soonest comes first.
    package enum Readiness: Hashable, Sendable, Comparable {
        /// The peer's standby waits for the lease or works under it, or its server passes its check.
        case ready
        /// The service would have to start, or the peer does not say.
        case cold
        /// The service cannot take over yet.
        case warming
    }

    /// Why a peer is failing; the names are those on the wire.
    package enum Reason: String, Hashable, Sendable {
        /// The last run of the service has failed.
        case run
        /// The service could not be started.
        case start
        /// The check that every peer runs fails on this machine.
        case check
        /// Nothing can end the last run, so no other one starts.
        case stuck
        /// The peer has no service, although another member has one.
        case noService
        /// The machine cannot serve at the floating addresses.
        case network
        /// A drained peer stands for election as the last resort.
        case drained
    }

    /// A failure is dated by its term, because the clocks of two peers cannot be compared.
    package struct Failure: Hashable, Sendable {
        package let reason: Reason
        package let term: Term

        package init(_ reason: Reason, in term: Term = .zero) {
            self.reason = reason
            self.term = term
        }
    }

    /// The place in the order of the peers: the best first, and an older failure before a newer one.
    package enum Rank: Hashable, Sendable, Comparable {
        case sound(Readiness)
        /// Only leading can show whether the service works again.
        case failed(Term)
        /// The service is known not to work at present.
        case failing(Term)
        case last
    }

    package var readiness: Readiness
    package var failure: Failure?

    /// Whether the pause after a failure still lasts, so that the peer does not preempt.
    package var hasFailedLately = false

    package init(_ readiness: Readiness = .cold, failure: Failure? = nil) {
        self.readiness = readiness
        self.failure = failure
    }

    /// A peer that cannot serve at present; an earlier version reads only that it is warming.
    package static func unable(_ reason: Reason, since term: Term = .zero) -> Fitness {
        Fitness(.warming, failure: Failure(reason, in: term))
    }

    package var reason: Reason? { failure?.reason }

    package var rank: Rank {
        guard let failure else { return .sound(readiness) }
        return switch failure.reason {
        case .run, .start: .failed(failure.term)
        case .check: .failing(failure.term)
        case .stuck, .noService, .network, .drained: .last
        }
    }
}
