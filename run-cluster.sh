#!/usr/bin/env bash
# Runs a cluster of raftd peers on this machine. `run-cluster.sh help` lists the commands.
#
# This file starts, breaks and stops a cluster. The other jobs are in Sources/Programs/run-cluster.
# Their functions return results in variables: for example, `require_peer` sets `peer`.
# shellcheck source-path=SCRIPTDIR/Sources/Programs/run-cluster

# Hand over to bash if another shell runs this file. Any shell must be able to read up to `esac`.
case ${BASH_VERSION:-none} in
none | [0-3].* | 4.[0-3].*)
    if [ -z "${BASH_VERSION:-}" ] && command -v bash >/dev/null; then exec bash -- "$0" "$@"; fi
    echo "run-cluster.sh: needs bash 4.4 or later, but found ${BASH_VERSION:-none}" >&2
    exit 69
    ;;
esac
# Under the name sh, bash starts in its POSIX mode.
set -euo pipefail +o posix
shopt -s nullglob
user_locale=${LC_ALL:-}
export LC_ALL=C
# The script reads the errors of raftctl, so the trace of `bash -x` needs a descriptor of its own.
if [[ $- == *x* && -z ${BASH_XTRACEFD:-} ]]; then exec 7>&2 && BASH_XTRACEFD=7; fi

checkout=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)
run_dir=$checkout/.run
# The command that runs this script, as the user can paste it from a message.
printf -v script '%q' "$0"
if [[ $0 != */* && -f $0 ]]; then script=./$script; fi
if [[ -f $0 && ! -x $0 ]]; then script="bash $script"; fi
# The directory that contains raftd and raftctl.
bin=''
# The programs that the command needs. Only `play` adds one.
programs=(raftd raftctl)
# The service, which is the user's command that runs on the leader, and its working directory.
service=()
service_directory=$PWD

parts=$checkout/Sources/Programs/run-cluster
if [[ ! -d $parts ]]; then
    echo "run-cluster.sh: $parts is missing; run the script in its checkout, or link to it there" >&2
    exit 69
fi
source "$parts/helpers.sh"
source "$parts/arguments.sh"
source "$parts/build.sh"
source "$parts/configuration.sh"
source "$parts/processes.sh"
source "$parts/queries.sh"
source "$parts/logs.sh"
source "$parts/cut.sh"
source "$parts/resize.sh"
source "$parts/demo.sh"

# Start -----------------------------------------------------------------------------------------

start() {
    start_cluster "$1"
    trap - EXIT
    run_raftctl state
    cat <<EOF

${bold}Next:$reset
  $(raftctl_command) state
  $script kill leader
  $script restart $leader
  $script resize $((size == 5 ? 3 : 5))
  $script logs
  $script play    # break a cluster in your browser
  $script stop    # keeps the peers' data; reset deletes it
EOF
}

# Starts `$1` peers, or those of cluster.json if `$1` is empty, and waits for a leader. The peers
# are stopped when the script exits, unless the caller clears the EXIT trap.
start_cluster() {
    fail_if_running
    require_own_files "$run_dir"
    read_checksum
    build
    lock
    # The build holds no lock, so another run may have started a cluster in the meantime.
    fail_if_running
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    trap 'exit 129' HUP
    trap 'exit 141' PIPE
    rm -f "$cut_file"
    apply_cluster_file "$1"
    rm -f "$run_dir"/*.log "$run_dir"/*.pid "$run_dir"/*.frozen
    prepare_data
    record_members
    save_settings
    start_peers "${ids[@]}"
    (ask_raftctl first-leader --timeout 15s) || {
        local status=$?
        # The remedy may need running peers, as when all were drained before the last stop.
        if ((status == 1)); then trap - EXIT; fi
        exit "$status"
    }
    # If the previous cluster was resized, its data still lists the members after that resize, so
    # wait for the membership to change back.
    run_raftctl members --wait --timeout 5s >/dev/null 2>&1 || true
    await_agreement
    await_service
}

# Sets `data` to the directory for the peers' data. A cluster continues with that of its last run,
# but the demo starts from nothing, because an old drain or pause could keep it from working.
prepare_data() {
    if [[ $command == demo ]]; then
        data=$run_dir/data/demo
        rm -rf "$data"
        return
    fi
    ask_raftctl data --config .run/running.json
    data=$checkout/$answer
    # Otherwise, the time since the last run would appear as an outage.
    rm -f "$data"/*/history
}

# Starts the peers with the given ids, and waits until they listen. Exits if one fails to start.
# Each peer gets its own session, so that the terminal's input and signals reach only this script.
# `bin` is added to PATH, so that the service can find raftctl.
start_peers() {
    local id
    local -A child=()
    require_free_ports "$@"
    for id in "$@"; do
        # Pass the key file explicitly. raftd would resolve a relative path from the directory of
        # the link in .run, and not from that of cluster.json.
        (
            if ((${#service[@]} > 0)); then cd -- "$service_directory"; fi
            LC_ALL=$user_locale PATH=$bin:$PATH exec setsid "$bin/raftd" \
                --config "$run_dir/cluster.json" --id "$id" --data-dir "$data/$id" \
                --log-copy "$run_dir/all.log" --cut-file "$cut_file" \
                ${key_file:+--key-file "$key_file"} ${service[0]+--} "${service[@]}"
        ) >>"$run_dir/$id.log" 2>&1 </dev/null 7>&- 9>&- &
        child[$id]=$!
        disown $!
        printf '%s\n' $! >"$run_dir/$id.pid"
    done
    for id in "$@"; do
        while is_port_free "$id"; do
            kill -0 "${child[$id]}" 2>/dev/null ||
                fail 1 "peer $id did not start: $(sed -n '$s/^\(raftd: \)\?//p' "$run_dir/$id.log")"
            sleep 0.01
        done
    done
}

status() {
    local id
    load_cluster
    require_raftctl
    for id in $(frozen_ids); do
        print_line "${dim}Peer $id is frozen; $script thaw $id lets it continue.$reset" >&2
    done
    if [[ -e $cut_file ]]; then print_line "$dim$(describe_cut)$reset" >&2; fi
    run_raftctl state
}

# Break and repair ------------------------------------------------------------------------------

kill_peers() {
    local peer
    signal_peers KILL "$@"
    for peer in "${signalled[@]}"; do
        retry_for 5 has_exited "$peer" || fail 1 "process ${process_of[$peer]} does not end"
        rm -f "$run_dir/$peer.frozen"
        print_line "Killed peer $peer (process ${process_of[$peer]})."
    done
    fail_if_missed
}

freeze() {
    local peer already_frozen
    mapfile -t already_frozen < <(frozen_ids)
    signal_peers STOP "$@"
    for peer in "${signalled[@]}"; do
        if is_one_of "$peer" "${already_frozen[@]}"; then
            print_line "Peer $peer is already frozen (process ${process_of[$peer]})."
            continue
        fi
        # A frozen peer cannot report its role, so save how the user named it for "thaw leader".
        print_line "${name_of[$peer]}" >"$run_dir/$peer.frozen"
        retry_for 5 is_frozen "$peer" || fail 1 "process ${process_of[$peer]} does not freeze"
        print_line "Froze peer $peer (process ${process_of[$peer]}); $script thaw $peer lets it continue."
    done
    fail_if_missed
}

# The peers that got the last signal, each with its process id and the user's name for it, and those
# that were named but were not running.
signalled=() missed=()
declare -A process_of=() name_of=()

# Sends the signal `$1` to the peers that the other arguments name. All names are resolved first,
# or "leader" could mean the successor of a peer that this command has just killed.
signal_peers() {
    local name
    lock
    load_cluster
    for name in "${@:2}"; do
        require_peer "$name"
        if [[ -n ${name_of[$peer]:-} ]]; then continue; fi
        name_of[$peer]=$name
        if pid=$(pid_of "$peer"); then
            signalled+=("$peer")
            process_of[$peer]=$pid
        else
            missed+=("$peer")
        fi
    done
    if ((${#signalled[@]} > 0)); then kill "-$1" "${process_of[@]}"; fi
}

fail_if_missed() {
    ((${#missed[@]} == 0)) || fail_as_not_running "${missed[@]}"
}

thaw() {
    local name status=0
    lock
    # A peer that is dead must not keep the others frozen.
    for name in "$@"; do (thaw_peer "$name") || status=$?; done
    return "$status"
}

thaw_peer() {
    case $1 in
    leader | follower) require_frozen_peer "$1" ;;
    *) peer=$1 ;;
    esac
    require_running_peer "$peer"
    if is_frozen "$peer"; then
        resume_session "$pid"
        print_line "Thawed peer $peer (process $pid)."
    else
        print_line "Peer $peer is not frozen; if it does not answer, run $script restart $peer"
    fi
    rm -f "$run_dir/$peer.frozen"
}

restart() {
    local name peers=() leaving=()
    prepare_change
    # If an id was just added to cluster.json, `apply_edits` exits and explains how to add the peer.
    apply_edits "$@"
    load_running_peers
    for name in "$@"; do
        require_peer "$name"
        if ! is_one_of "$peer" "${ids[@]}"; then
            leaving+=("$peer")
        elif ! is_one_of "$peer" "${peers[@]}"; then
            peers+=("$peer")
        fi
    done
    save_settings
    stop_peers "${peers[@]}"
    start_peers "${peers[@]}"
    for peer in "${peers[@]}"; do
        require_process
        print_line "Peer $peer runs (process $pid)."
    done
    ((${#leaving[@]} == 0)) ||
        fail 1 "peer ${leaving[0]} is leaving the cluster; $script resize $size completes that"
}

# Builds the programs and takes the lock, for a command that starts peers of the running cluster.
prepare_change() {
    require_own_peers
    require_own_files "$run_dir"
    load_cluster
    build
    lock
    # The build holds no lock, so another run may have changed or stopped the cluster in the meantime.
    load_cluster
}

# Stop ------------------------------------------------------------------------------------------

stop() {
    lock
    stop_cluster
    case ${#stopped[@]} in
    0) print_line "No cluster is running." ;;
    1) print_line "Stopped 1 peer." ;;
    *) print_line "Stopped ${#stopped[@]} peers." ;;
    esac
}

# Stops the peers, and deletes the data of every cluster that this script has started.
reset_cluster() {
    require_own_peers
    require_own_files "$run_dir"
    stop
    if [[ ! -e $run_dir/data ]]; then
        print_line "There is no data to delete."
        return
    fi
    rm -rf "$run_dir/data"
    print_line "Deleted the peers' data; $script starts a new cluster."
}

# Stops all peers, and sets `stopped` to their ids.
stop_cluster() {
    mapfile -t stopped < <(running_ids)
    stop_peers "${stopped[@]}"
    rm -f "$run_dir/running.json" "$cut_file" "$run_dir"/*.pid "$run_dir"/*.frozen
}

# Stops everything that the script has started. It runs as the EXIT trap.
clean_up() {
    trap '' INT TERM HUP PIPE
    if [[ -n $page_pid ]]; then kill "$page_pid" 2>/dev/null || true; fi
    stop_cluster || true
}

main "$@"
