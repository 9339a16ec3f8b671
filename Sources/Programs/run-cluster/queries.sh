# shellcheck shell=bash
# Asks the peers who leads, and waits for them to agree.
#
# The script parses no JSON. It leaves that to hidden commands of raftctl (see ScriptCommands.swift).

# Prints the command with which the user runs raftctl on this cluster.
raftctl_command() {
    local raftctl
    raftctl=$(display_path "$bin/raftctl")
    # The shell would take a path such as a=b/raftctl for an assignment.
    if [[ $raftctl == [[:alpha:]_]*=* ]]; then raftctl=./$raftctl; fi
    if [[ ! . -ef $checkout || -n ${RAFT_CONFIG:-} ]]; then
        raftctl+=" --config $(display_path "$run_dir/running.json")"
    fi
    print_line "$raftctl"
}

# Runs raftctl as a user in the checkout would, so that the script and the user see the same
# cluster.
run_raftctl() (
    # The advice of raftctl has to work in the user's directory.
    [[ . -ef $checkout && -x run-cluster.sh ]] || export RAFT_COMMAND=$script
    RAFT_CONTROL_COMMAND=$(raftctl_command)
    export RAFT_CONTROL_COMMAND
    unset RAFT_CONFIG RAFT_CLUSTER
    cd -- "$checkout"
    exec "$bin/raftctl" "$@"
)

# Runs a hidden command of raftctl, and sets `answer` to its output. Exits if the command fails.
ask_raftctl() {
    answer=$(run_raftctl run-cluster --script "$script" "$@" 2>&1) || fail $? "${answer#raftctl: }"
}

# Waits for a leader that a majority agrees on, and sets `leader`. The arguments are passed to
# `raftctl wait`.
await_leader() {
    local output status=0
    output=$(run_raftctl wait "$@" 2>&1) || status=$?
    # Status 78 is a configuration error, such as a missing key file. It does not mean that there is
    # no leader.
    if ((status == 78)); then fail 78 "${output#raftctl: }"; fi
    ((status == 0)) || return 1
    # The last line is the leader's id and address.
    read -r leader _ <<<"${output##*$'\n'}"
}

# Sets `peer` to the id of a peer of the running cluster. `$1` is an id, "leader" or "follower".
require_peer() {
    local alive
    mapfile -t alive < <(running_ids)
    case $1 in
    leader)
        require_raftctl
        # An election may be under way, for example just after another kill.
        await_leader --timeout 2s || fail 1 "there is no leader; $script status says why"
        peer=$leader
        ;;
    follower)
        require_raftctl
        ask_raftctl follower
        peer=$answer
        ;;
    *)
        is_one_of "$1" "${ids[@]}" "${alive[@]}" ||
            usage_error "there is no peer $1; this cluster has $(comma_separated "${ids[@]}")"
        peer=$1
        ;;
    esac
}

# Sets `pid` to the process id of `peer`. Exits if the peer is not running.
require_process() {
    pid=$(pid_of "$peer") || fail_as_not_running "$peer"
}

fail_as_not_running() {
    if (($# == 1)); then fail 1 "peer $1 is not running; $script restart $1 starts it"; fi
    fail 1 "peers $(comma_separated "$@") are not running; $script restart $* starts them"
}

# Sets `peer` and `pid` to those of the running peer that `$1` names.
require_running_peer() {
    load_cluster
    require_peer "$1"
    require_process
}

# Waits until all peers follow the same leader, and sets `leader` and `term`.
await_agreement() {
    ask_raftctl agreement --timeout 15s
    read -r leader term <<<"$answer"
}

# Waits until the leader has started the service. Without a service, waits until the leader holds
# the lease, which is its time-limited right to run one. Exits if the service cannot be started, and
# sets `service_status_text` if the service has already exited.
await_service() {
    local state reason
    service_status_text=''
    ask_raftctl service --timeout 15s
    read -r leader state reason <<<"$answer"
    case $state in
    cannot-start) fail 69 "cannot start ${service[0]}: $reason" ;;
    backing-off) service_status_text=", which has exited; see $script logs" ;;
    esac
}
