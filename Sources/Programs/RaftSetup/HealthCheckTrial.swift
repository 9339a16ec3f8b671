internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict

extension Flag {
    static let untriedCheck = Flag(
        "--untried-check",
        "accept a new health check without trying it, for example one for the next version")
}

/// Decides whether a setup command should test a new health check before installing it.
///
/// A check with a typo would stop a healthy service on one machine after another, so it is run once
/// as a trial. However, even a correct check fails if the service is not running here, or if the
/// check needs something that this machine lacks. In those cases the trial is skipped.
///
/// `Installation.gatherTrialInputs` creates this value, and `Installation.runHealthCheck` runs the
/// check.
struct HealthCheckTrial {
    /// Whether to try the health check now.
    enum Decision: Equatable {
        /// There is nothing to try, because the service has no health check or this machine already
        /// uses the same check.
        case notNew
        /// The check is new, and has to pass before anything is changed.
        case run

        /// The check is new, but is accepted without a trial.
        ///
        /// `reason` is shown to the operator, after words such as "The new health check is
        /// untried, because".
        case skip(reason: String)
    }

    /// The options of the service that is about to be installed.
    let service: ServiceOptions

    /// The health check commands that are already in use on this machine, and therefore need no
    /// trial.
    ///
    /// For `join`, these are the installed check and the check of the running peer. `update` counts
    /// only the installed check, and `init` counts none.
    var knownChecks: [String] = []

    /// Whether the operator has skipped the trial with `--untried-check`.
    var isWaived = false
    /// Whether a correct health check would pass on this machine, which normally means that the
    /// service runs here.
    ///
    /// `update` also requires `hasPeerEnvironment`. It accepts a follower if every machine runs the
    /// check (`--check-on all`).
    var canCheckPassHere = false

    /// The floating addresses that are currently assigned to this machine, without their prefix
    /// lengths.
    var presentAddresses: [String] = []

    /// Whether this machine's peer is running and is configured with the same service, as the
    /// leader or as a follower.
    ///
    /// Some health checks depend on that peer, because they read its `RAFT_` environment variables
    /// or call `raftctl`. Only `update` sets this property, so the other commands never try such a
    /// check.
    var hasPeerEnvironment = false

    var decision: Decision {
        guard let check = service.check, !knownChecks.contains(check) else { return .notNew }
        guard !isWaived else { return .skip(reason: "of \(Flag.untriedCheck.name)") }
        guard canCheckPassHere else {
            // If only an address moves, the user's server may well be running.
            let isOnlyAddress = service.units.isEmpty && service.command.isEmpty
            return .skip(
                reason: isOnlyAddress
                    ? "this machine does not hold the floating address"
                    : "its service does not run here")
        }
        for address in service.addresses
        where address.isMentioned(in: check) && !presentAddresses.contains(address.host) {
            return .skip(reason: "this machine does not have \(address.host) yet")
        }
        let needsCluster = check.contains(text: "RAFT_") || check.contains(text: "raftctl")
        if needsCluster, !hasPeerEnvironment { return .skip(reason: "it needs the cluster") }
        return .run
    }

    /// Returns the error for a new health check that has failed its trial run.
    ///
    /// `failure` completes a sentence that begins with "the new health check", such as "fails with
    /// status 7: connection refused".
    static func failedTrialError(
        _ failure: String, remedy: String, ifTooEarly advice: String? = nil
    ) -> CommandError {
        let waiver =
            "If it cannot pass yet, for example because it is for the next version, add "
            + Flag.untriedCheck.name
        return CommandError(
            "nothing was changed on this machine, because the new health check \(failure). "
                + "\(remedy). \(advice ?? waiver)")
    }

    /// The advice that `raftctl update` prints if it cannot test a new health check on this machine.
    static let adviceForDeferredTrial =
        "The leader's join tries the check if it can. If it refuses the check, the commands below "
        + "stop there. Then restart nothing, and run update here again with a corrected check."
}

extension ServiceDefinition {
    /// Returns the advice of `init` after a failed check, if only the address moves.
    ///
    /// `--untried-check` would not help, because `init` still waits for the check to pass.
    func adviceAfterFailedCheck(cluster: String) -> String? {
        guard kind == .address, let check = options.check else { return nil }
        let settings = options.addresses.map {
            "net.\($0.address.family == .ipv6 ? "ipv6" : "ipv4").ip_nonlocal_bind=1"
        }
        return "The check runs as the user raft, without your shell's environment, so it may lack "
            + "a right, a file or a variable that you have. "
            + "If instead your server binds the floating address, set the sysctl "
            + "\(settings.distinct.joined(separator: " and ")) on every machine, with sysctl -w "
            + "and in /etc/sysctl.d/raft.conf, and restart the server. "
            + "If it still cannot run before the address exists, run init without "
            + "--check-command and --check-on. Once the server runs on every machine, run: "
            + "raftctl update \(cluster) --check-command \(check.quotedForPasting)"
    }
}
