package import Raft

// The journal and `raftctl history` describe an outage in the same words.
extension Outage {
    package var lengthInWords: String {
        switch bound {
        case nil: length.inWords
        case .atMost: "at most \(length.inWords)"
        case .atLeast: "at least \(length.inWords)"
        case .unknown: "unknown"
        }
    }

    /// Says why the service was down.
    ///
    /// `isLibrary` says that the peers are not called `raftd`.
    package func explanation(isLibrary: Bool = false, naming name: (NodeID) -> String) -> String {
        func describe(_ reason: Reason) -> String {
            reason.cause.description(
                on: reason.peer.map(name) ?? "several machines",
                of: isLibrary ? "the program" : "raftd")
        }
        // A leader's silence is no reason to blame it if the peer that missed it has restarted or
        // has lacked a majority. That peer may have been the one that was gone.
        if reason.cause == .silent, wereAllPeersDown { return "all peers were down" }
        if [.silent, .lease].contains(reason.cause), lackedMajority, let leader = reason.peer {
            return "the majority was lost while \(name(leader)) led"
        }
        var text = describe(reason)
        if isFromFailedCheck, reason.cause.isPlanned, reason.cause != .paused {
            text += ", after a failed health check"
        }
        if let laterFailure { text += "; then \(describe(laterFailure))" }
        if wereAllPeersDown { return text + "; all peers were down" }
        return lackedMajority ? text + "; no majority was left" : text
    }
}

extension Outage.Cause {
    fileprivate func description(on machine: String, of program: String) -> String {
        switch self {
        case .idle, .ended: "the service stopped on \(machine)"
        case .steppedDown: "\(machine) gave up the leadership"
        case .requested: "\(machine) handed over on request"
        case .drained: "\(machine) was drained"
        case .paused: "maintenance on \(machine), during raftctl pause"
        case .stopped: "\(program) was stopped or restarted on \(machine)"
        case .shutdown: "\(machine) was shut down or rebooted"
        case .removed: "\(machine) left the cluster"
        case .priority: "\(machine) handed over to a preferred machine"
        case .failed: "the service failed on \(machine)"
        case .start: "the service failed to start on \(machine)"
        case .check: "the health check failed on \(machine)"
        case .checkTimeout: "the health check timed out on \(machine)"
        case .address: "the address could not be kept on \(machine)"
        case .lostGuard: "raftd's guard process was killed on \(machine)"
        case .systemdSilent: "systemd did not answer on \(machine)"
        case .network: "the network failed on \(machine)"
        case .lease: "\(machine) could not reach a majority in time"
        case .died: "\(program) died on \(machine)"
        case .silent: "\(machine) stopped answering"
        }
    }
}
