internal import RaftCommandLine
internal import RaftJSON
internal import RaftResources

extension Flag {
    static let untriedCheck = Flag(
        "--untried-check",
        "accept a new health check without trying it, for example one for the next version")
}

/// Decides whether a new health check is tried before anything changes.
///
/// A check with a typo would stop a healthy service on one machine after the other. But a failure
/// proves something only if the service runs here, and if the check has all that it needs.
struct CheckTrial {
    enum Decision: Equatable {
        /// There is no check, or this machine has it already.
        case notNew
        case run

        /// The reason completes the sentence "The new health check is untried, because".
        case skip(reason: String)
    }

    /// The new service.
    let service: ServiceOptions

    /// The checks of the installed service and of the running peer.
    var knownChecks: [String] = []

    /// Whether the operator has given `--untried-check`.
    var isWaived = false
    var isServiceRunning = false

    /// The hosts of the floating addresses that this machine has.
    var presentAddresses: [String] = []

    /// Whether the check is sure to get the real `RAFT_` variables and a peer that answers.
    var hasPeerEnvironment = false

    var decision: Decision {
        guard let check = service.check, !knownChecks.contains(check) else { return .notNew }
        guard !isWaived else { return .skip(reason: "of \(Flag.untriedCheck.name)") }
        guard isServiceRunning else { return .skip(reason: "its service does not run here") }
        for address in service.addresses
        where address.isNamed(in: check) && !presentAddresses.contains(address.host) {
            return .skip(reason: "this machine does not have \(address.host) yet")
        }
        if !hasPeerEnvironment, check.contains(text: "RAFT_") || check.contains(text: "raftctl") {
            return .skip(reason: "it needs the cluster")
        }
        return .run
    }

    /// The error for a check that has failed, such as with "fails: connection refused".
    static func refusal(_ failure: String, remedy: String) -> CommandError {
        CommandError(
            "nothing was changed, because the new health check \(failure). \(remedy). If it cannot "
                + "pass yet, as a check for the next version, add \(Flag.untriedCheck.name)")
    }

    /// What `update` says if it has left the trial to the leader's `join`.
    static func adviceForRefusal(cluster: String, oldCheck: String?) -> String {
        let revert = oldCheck.map { "--check-command \($0.inShell)" } ?? "--without check-command"
        return "The leader's join tries it if it can. If that join refuses it, skip the remaining "
            + "commands, and correct it here: raftctl update \(cluster) --check-command COMMAND. "
            + "To go back instead: raftctl update \(cluster) \(revert)"
    }
}
