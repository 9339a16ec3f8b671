internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

// These methods run a new health check in advance, in nearly the same environment as the peer
// would.
extension Installation {
    /// Gathers the inputs for deciding whether to test the service's health check before installing
    /// it.
    ///
    /// `report` is the state of this machine's peer, or `nil` if the peer has not answered.
    func gatherTrialInputs(
        for service: ServiceDefinition, _ report: StateReport?, _ arguments: ParsedArguments
    ) throws
        -> HealthCheckTrial
    {
        let new = service.options
        var trial = HealthCheckTrial(service: new, isWaived: arguments.has(.untriedCheck))
        guard new.check != nil else { return trial }
        let running = try peerProcessID().flatMap(ServiceDefinition.init)?.options
        trial.knownChecks = [configuredService?.options.check, running?.check].compactMap(\.self)
        trial.presentAddresses = (new.addresses + (running?.addresses ?? []))
            .filter(LocalNetwork().has).map(\.host)
        if !new.units.isEmpty {
            trial.canCheckPassHere = try new.units.allSatisfy {
                ["active", "reloading"].contains(try unitProperty("ActiveState", of: "\($0)"))
            }
        } else if new.command.isEmpty, !new.addresses.isEmpty {
            trial.canCheckPassHere = !trial.presentAddresses.isEmpty
        } else if let state = report?.command?.state, try peerProcess(running: new) != nil {
            trial.canCheckPassHere = state == .running || state == .failingCheck
        }
        return trial
    }

    /// Returns the process id of this machine's peer if it is running the given service, and `nil`
    /// otherwise.
    ///
    /// Two services match if they have the same program and the same systemd units.
    func peerProcess(running service: ServiceOptions) throws -> ProcessID? {
        guard let process = try peerProcessID(), let running = ServiceDefinition(process)?.options,
            running.command.first == service.command.first, running.units == service.units
        else { return nil }
        return process
    }

    /// Runs the service's health check, and returns a description of its failure or `nil` if it
    /// passes.
    ///
    /// The peer tolerates isolated failures, so the check gets up to three attempts.
    func runHealthCheck(
        of service: ServiceDefinition, id: NodeID, in file: ClusterConfiguration,
        _ report: StateReport?
    ) throws -> String? {
        let options = service.options
        guard let check = options.check else { return nil }
        let term = report.map { "\($0.term)" } ?? "1"
        let address = file.peer(id)?.address.description ?? ""
        var variables = [
            "RAFT_CLUSTER=\(file.cluster)", "RAFT_ID=\(id)", "RAFT_TERM=\(term)",
            "RAFT_LEADER_ADDRESS=\(address)",
        ]
        variables += FileUtilities.paths(matching: "/run/raft/\(paths.name)/*/\(term)")
            .map { "RAFT_SOCKET=\($0)" }
        let peer = try peerProcess(running: options).map { "\($0)" } ?? ""
        let limit = "\(options.checkPlan.timeout / .seconds(1))"
        let user = service.needsRoot ? "root" : "raft"
        // The peer's drop-in grants these capabilities if the service has floating addresses.
        let capabilities = options.addresses.isEmpty ? "" : ",+net_admin,+net_raw"
        let arguments = [
            "-c", Self.trialScript, "sh", peer, paths.peerUnit, limit, user, capabilities, "env",
        ]
        var failure: String?
        for _ in 0..<min(3, options.checkPlan.failures) {
            if failure != nil { Poll.sleep(for: .milliseconds(200)) }
            let run = try CompletedProgram(
                running: "sh", arguments + variables + ["/bin/sh", "-c", check])
            if run.hasSucceeded { return nil }
            let hasTimedOut = run.exit == .status(Self.timeoutStatus)
            failure =
                run.singleLineOutput + (hasTimedOut ? " (\(CommandReport.checkTimeoutAdvice))" : "")
        }
        return failure
    }

    /// The exit status of `trialScript` if it has killed a check that took too long.
    private static let timeoutStatus: CInt = 137

    /// A shell script that runs a health check under the same conditions as `raftd` would.
    ///
    /// The script copies the mounts, user, capabilities and environment of the running peer. If no
    /// peer is running this service, it takes them from the settings of the peer's systemd unit.
    /// The check's output goes to a file, because a child of the check could keep a pipe open.
    private static let trialScript = #"""
        peer=$1 unit=$2 limit=$3 user=$4 added=$5
        shift 5
        exec 2>/dev/null
        show() { systemctl show --value --property=$1 "$unit"; }
        rights() { show $1 | sed 's/ *cap_/,+/g'; }
        commas() { xargs | tr ' ' ,; }
        if [ -n "$peer" ]; then
            ids() { sed -n "s/^$1:\s*//p" /proc/$peer/status | commas; }
            uid=$(ids Uid) gid=$(ids Gid) groups=$(ids Groups)
            variables() { grep -zv '^NOTIFY_SOCKET=' /proc/$peer/environ; }
            enter() { timeout --signal=KILL "$limit" nsenter --target $peer --mount --wd "$@"; }
        else
            case $(show User) in '' | raft | root) ;; *) user=$(show User) ;; esac
            uid=$(id -u "$user") gid=$(id -g "$user")
            groups=$({
                id -G "$user"
                for name in $(show SupplementaryGroups); do getent group "$name" | cut -d: -f3; done
            } | commas)
            variables() {
                printf '%s\0' "PATH=$PATH" "USER=$user" "LOGNAME=$user" \
                    "HOME=$(getent passwd "$user" | cut -d: -f6)"
                systemctl show-environment | tr '\n' '\0'
                # systemctl quotes these for a shell.
                eval "set -- $(show Environment)"
                for variable; do printf '%s\0' "$variable"; done
                show EnvironmentFiles | sed 's/ (ignore_errors=.*//' | while read -r file; do
                    sed -nE 's/^\s*(\w+)\s*=\s*/\1=/; T; s/^(\w+=)(["'\''])(.*)\2\s*$/\1\3/; p' "$file"
                    echo
                done | grep . | tr '\n' '\0'
            }
            cd "$(show WorkingDirectory | sed 's/^!//; s,^$,/,')"
            enter() { timeout --signal=KILL "$limit" "$@"; }
            if [ "$(show PrivateTmp)$(show JoinsNamespaceOf)$(show BindPaths)" = yes ] && unshare -m true; then
                enter() {
                    timeout --signal=KILL "$limit" unshare -m sh -c \
                        'mount -t tmpfs tmpfs /tmp; mount -t tmpfs tmpfs /var/tmp; exec "$@"' sh "$@"
                }
            fi
        fi
        ambient=-all$(rights AmbientCapabilities),-net_admin,-net_raw
        bounding=-all$(rights CapabilityBoundingSet)$added
        output=$(mktemp /run/raftctl.XXXXXX)
        # xargs turns almost every status into 123, so the real one goes to descriptor 3.
        run='env -i "$@" 3>&-; code=$?; echo $code >&3; [ $code = 0 ]'
        code=$({ variables; printf '%s\0' "$@"; } |
            enter setpriv --no-new-privs --reuid=${uid%%,*} --regid=${gid%%,*} \
                --groups=${groups:-${gid%%,*}} --bounding-set=$bounding --inh-caps=$ambient \
                --ambient-caps=$ambient xargs -0 /bin/sh -c "$run" sh 3>&1 >$output 2>&1)
        status=$?
        [ $status = \#(timeoutStatus) ] && printf 'takes more than %s s' "$limit" || printf %s "fails${code:+ with status $code}"
        [ -s $output ] && printf ': ' && tail -c 500 $output
        rm $output
        exit $status
        """#
}
