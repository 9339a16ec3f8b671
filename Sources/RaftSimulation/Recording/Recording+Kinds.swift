internal import Raft

extension Recording.Cause {
    /// The kind of a cause, by the name that the page uses.
    package enum Kind: String, Hashable, Sendable, CaseIterable {
        case datagram, clock, transfer, proposal, told
        case started, killed, lostPower, paused, resumed, wiped, diskFailed
        case linkFault, partition, linksCut, linksMended
        case forgedRefusal, willSent
        case written, fenced
        case command, guardFault, stopRequest, move, configuration, healing, trial
    }

    package var kind: Kind {
        switch self {
        case .datagram: .datagram
        case .clock: .clock
        case .transferRequested: .transfer
        case .proposal: .proposal
        case .told: .told
        case .world(let event): event.account.kind
        }
    }
}

extension Observation {
    /// The `reason` field of the log record, if any.
    var reason: String? {
        for case .text(let word) in fields.filter({ $0.name == "reason" }).map(\.value) {
            return word
        }
        return nil
    }
}
