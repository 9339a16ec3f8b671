# shellcheck shell=bash
# Finds the processes of the peers and their ports, and sends them signals.

# Prints the id and the pid of each running peer. This works even if the files in .run are gone.
peer_processes() {
    local path arguments
    for path in $(grep -lsxzF -- "$run_dir/cluster.json" /proc/[0-9]*/cmdline || true); do
        { mapfile -d '' -t arguments <"$path"; } 2>/dev/null || continue
        if [[ ${arguments[0]:-} == */raftd && ${arguments[*]:1:3} == "--config $run_dir/cluster.json --id" ]]; then
            print_line "${arguments[4]} ${path//[^0-9]/}"
        fi
    done
}

# Prints the ids of the running peers.
running_ids() { peer_processes | cut -d ' ' -f 1 | sort -nu; }

# Prints the pid of the running peer `$1`, or fails if there is none.
pid_of() { peer_processes | awk -v id="$1" '$1 == id && !found++ { print $2 } END { exit !found }'; }

has_exited() { ! pid_of "$1" >/dev/null; }

is_frozen() {
    local pid
    pid=$(pid_of "$1") && grep -qs '^State:.T' "/proc/$pid/status"
}

# Prints the ids of the frozen peers.
frozen_ids() {
    local id
    for id in $(running_ids); do
        if is_frozen "$id"; then print_line "$id"; fi
    done
}

# Sends SIGCONT to the raftd process `$1` and to every stopped process in its session. Somebody may
# also have stopped the service, or the guard process that supervises the service.
resume_session() {
    local path
    kill -CONT "$1" 2>/dev/null || true
    for path in $(grep -lsE "\) T [0-9]+ [0-9]+ $1 " /proc/[0-9]*/stat || true); do
        kill -CONT "${path//[^0-9]/}" 2>/dev/null || true
    done
}

# Prints the inode of a socket that is bound to the address of the peer `$1`, if there is one.
socket_at() {
    awk -v addresses=" ${sockets[$1]} " 'index(addresses, " " $2 " ") { print $10; exit }' \
        /proc/net/udp /proc/net/udp6 2>/dev/null || true
}

is_port_free() { [[ -z $(socket_at "$1") ]]; }

# Exits if a process holds the port of one of the given peers. It waits for a moment, because the
# guard process of a killed peer keeps the port until it has told the other peers.
require_free_ports() {
    local id descriptor pid arguments holder='a process that this user cannot inspect'
    for id in "$@"; do
        if retry_for 1 is_port_free "$id"; then continue; fi
        descriptor=$(find /proc/[0-9]*/fd -lname "socket:\[$(socket_at "$id")\]" -print -quit 2>/dev/null || true)
        if [[ $descriptor =~ ^/proc/([0-9]+)/ ]]; then
            pid=${BASH_REMATCH[1]}
            arguments=$(tr '\0\n' '  ' 2>/dev/null <"/proc/$pid/cmdline" || true)
            holder="process $pid (${arguments:0:70})"
        fi
        fail 71 "port ${ports[$id]} is taken by $holder; stop that first, or change the addresses in" \
            "$(display_path "$checkout/cluster.json")"
    done
}

# Asks the given peers to stop, and kills those that have not stopped after 15 s. The limit is that
# long because a service may take 10 s to stop. Exits if a peer survives, and keeps its files.
stop_peers() {
    local id pid pids=()
    for id in "$@"; do
        if pid=$(pid_of "$id"); then pids+=("$pid"); fi
    done
    # Hold the peers until each has its SIGTERM. Otherwise, the leader could hand over to a peer
    # that has not got the signal yet, and that peer would start the service.
    kill -STOP "${pids[@]}" 2>/dev/null || true
    kill -TERM "${pids[@]}" 2>/dev/null || true
    kill -CONT "${pids[@]}" 2>/dev/null || true
    for pid in "${pids[@]}"; do resume_session "$pid"; done
    for id in "$@"; do
        if ! retry_for 2 has_exited "$id"; then
            print_line "${dim}Waiting up to 15 s for peer $id to hand over and stop.$reset" >&2
            if ! retry_for 13 has_exited "$id" && pid=$(pid_of "$id"); then
                kill -KILL "$pid" 2>/dev/null || true
                retry_for 5 has_exited "$id" || fail 1 "peer $id (process $pid) does not end"
            fi
        fi
        rm -f "$run_dir/$id.pid" "$run_dir/$id.frozen"
    done
}

# Sends SIGHUP to the running peers, which then read their configuration again.
reload_peers() {
    local id pid pids=()
    for id in $(running_ids); do
        if pid=$(pid_of "$id"); then pids+=("$pid"); fi
    done
    if ((${#pids[@]} > 0)); then kill -HUP "${pids[@]}"; fi
}

# Exits if this user may not send signals to a running peer, as after a start with sudo.
require_own_peers() {
    local id pid owner
    while read -r id pid; do
        if ! kill -0 "$pid" 2>/dev/null && owner=$(stat -c %U "/proc/$pid" 2>/dev/null); then
            fail 77 "peer $id (process $pid) belongs to $owner; run this command as that user, or with sudo"
        fi
    done < <(peer_processes)
}

fail_if_running() {
    [[ -z $(running_ids) ]] ||
        fail 1 "a cluster is already running; $script status shows it, and $script stop stops it"
}

# Sets `peer` to the peer that was frozen under the name `$1`, which is "leader" or "follower". If
# there is none, picks the only peer that was frozen by its id or without this script.
require_frozen_peer() {
    local id role all candidates=()
    mapfile -t all < <(frozen_ids)
    ((${#all[@]} > 0)) || fail 1 "no peer is frozen"
    for id in "${all[@]}"; do
        role=$(cat "$run_dir/$id.frozen" 2>/dev/null || true)
        case $role in
        "$1")
            peer=$id
            return
            ;;
        leader | follower) ;;
        *) candidates+=("$id") ;;
        esac
    done
    ((${#candidates[@]} == 1)) ||
        fail 1 "no peer was frozen as the $1; name a frozen peer: $(comma_separated "${all[@]}")"
    peer=${candidates[0]}
}
