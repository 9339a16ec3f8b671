#!/usr/bin/env bash
# Runs a cluster of raftd peers on this machine. `run-cluster.sh help` lists the commands.
#
# The script keeps its files in the directory .run, next to the script:
#
#   ID.log, ID.pid, data/  the log, the process id and the data directory of each peer
#   all.log                the peers' own log lines, in the order in which they were written
#   cluster-N.json         cluster.json as it was last applied, with exactly N peers
#   running.json           a link to the cluster-N.json of the running cluster
#   cluster.json           the link that the peers read; its path also identifies their processes
#   settings               everything else that is needed to restart a peer
#
# Only the commands start, demo, restart and resize read the checkout's cluster.json, so the other
# commands can still reach the peers after a bad edit. raftctl also uses the files in .run to find
# the cluster (see DevelopmentCluster.swift).
#
# The script parses no JSON. It leaves that to hidden commands of raftctl (see ScriptCommands.swift).

# Any shell must be able to read the lines up to `esac`.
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
# The process that serves the web page for `demo --page`.
page_pid=''
# The directory that contains raftd and raftctl.
bin=''
# The programs that the command needs. Only `play` adds one.
programs=(raftd raftctl)
# The service, which is the user's command that runs on the leader, and its working directory.
service=()
service_directory=$PWD
# The ids of the cluster's peers and, for each id, its port and its addresses in /proc/net/udp.
ids=()
declare -A ports=() sockets=()

usage() {
    cat <<EOF
usage: $script [start] [N] [-- COMMAND...]
           start the peers of cluster.json, or N peers (3 to 5), and run
           COMMAND on the leader only
       $script status, state   who leads, as each peer sees it
       $script kill ID         kill -9 a peer
       $script freeze ID       suspend a peer, as if it hung (SIGSTOP)
       $script thaw ID         let a frozen peer continue
       $script restart ID      stop a peer if it runs, and start it
       $script resize N        change the number of peers (3 to 5)
       $script pid ID          print the process id of a peer
       $script logs [-f] [ID]  print the logs; -f follows them
       $script stop            stop all peers
       $script demo [--page] [N] [-- COMMAND...]
           kill three leaders and freeze a fourth, and show how each one is
           replaced; --page shows it in a browser as well
       $script play [N] [--port PORT] [--listen ADDRESS]
           start another N peers (default 5) that you can break in a browser,
           and watch their votes and logs (default 127.0.0.1, port 7080)
       $script install [--prefix DIR]
           build a release, and install programs, manual pages, completions and
           systemd units (default /usr/local)
       $script uninstall [--prefix DIR]
           remove what install has put there
       $script package [FILE]
           make a Debian package, or an archive if FILE ends in .tar.gz or
           this machine has no dpkg

ID is the id of a peer, or the word "leader" or "follower".
restart and resize also apply your edits of cluster.json.
EOF
}

# Messages --------------------------------------------------------------------------------------

bold='' dim='' green='' red='' reset=''
if [[ -t 1 && -t 2 && -z ${NO_COLOR:-} && ${TERM:-dumb} != dumb ]]; then
    bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' reset=$'\e[0m'
fi

print_line() { printf '%s\n' "$*"; }

# Prints the remaining arguments as an error message, and exits with the status `$1`.
fail() {
    local status=$1
    shift
    printf '%s%s: %s%s\n' "$red" "${0##*/}" "$*" "$reset" >&2
    exit "$status"
}

# Prints an error about the command line, and exits with status 64.
usage_error() {
    # Make carriage returns visible. A calling script with Windows line endings adds one to its
    # arguments.
    local reason=${*//$'\r'/\\r}
    printf '%s%s: %s%s\n' "$red" "${0##*/}" "${reason//[[:cntrl:]]/?}" "$reset" >&2
    printf 'For help, run: %s help\n' "$script" >&2
    exit 64
}

# Prints a path as the user would type it: relative if possible, and quoted if necessary.
display_path() { printf '%q' "$(realpath --no-symlinks --relative-base="$PWD" -- "$1")"; }

# Prints the arguments with commas between them.
comma_separated() {
    local text
    printf -v text '%s, ' "$@"
    print_line "${text%, }"
}

# Succeeds if `$1` is one of the other arguments.
is_one_of() {
    local candidate
    for candidate in "${@:2}"; do
        if [[ $candidate == "$1" ]]; then return 0; fi
    done
    return 1
}

# Repeats a command until it succeeds. `$1` is the number of seconds after which to give up.
retry_for() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS <= deadline)) || return 1
        sleep 0.01
    done
}

# The programs ----------------------------------------------------------------------------------

# Exits unless all of the given programs are installed.
require_programs() {
    local program missing=()
    for program in "$@"; do command -v "$program" >/dev/null || missing+=("$program"); done
    ((${#missing[@]} == 0)) || fail 69 "install these missing programs first: ${missing[*]}"
}

# Succeeds if the directory `$1` has the programs, and no source file is newer than the file `$2`.
# Without `$2`, the sources are compared with each program. The documentation in Sources is
# ignored, because it is not part of the programs.
is_built() {
    local bin=$1 stamp=${2:-} program since newer
    for program in "${programs[@]}"; do
        since=${stamp:-$bin/$program}
        [[ -x $bin/$program && -e $since ]] || return 1
        newer=$(find "$checkout/Package.swift" "$checkout/Sources" -name '*.docc' -prune -o \
            -type f ! -name '*.md' -newer "$since" -print -quit)
        [[ -z $newer ]] || return 1
    done
}

# Copies its input without a remark that the compiler makes for every module. A filter that reads
# lines would hide the progress, whose line ends only when it is erased.
hide_remarks() {
    local character held='' remark='remark: Incremental'
    while IFS= read -rN 1 character; do
        held+=$character
        if [[ $held == "$remark" ]]; then read -r && held=''; fi
        if [[ $remark != "$held"* ]]; then printf %s "$held" && held=''; fi
    done
}

# Builds the targets `$1`, and shows the progress and the errors.
#
# SwiftPM gives the compiler another flag if standard output is a terminal. So script(1) lends it
# one, or the user's next `swift test` would compile every module again.
compile() {
    local -x RAFT_ONLY=$1
    local build=(swift build --package-path "$checkout")
    if [[ ! -t 1 ]]; then
        "${build[@]}" | hide_remarks >&2
    elif SHELL=$BASH script -qec true /dev/null </dev/null &>/dev/null; then
        # script turns Ctrl-C into SIGTERM, but SwiftPM ends its compilers only after SIGINT. Under
        # swiftly, SwiftPM is a child of `swift`, and may have its own process group. So the signal goes
        # to the terminal's foreground group (field 8 of stat), as that of a real Ctrl-C does.
        # shellcheck disable=SC2016 # The shell under script expands these variables.
        local interrupt='trap "" INT; read -ra stat </proc/$$/stat; kill -INT -- "-${stat[7]}"; wait'
        SHELL=$BASH COLUMNS=${COLUMNS:-80} script -qefc "trap ${interrupt@Q} TERM; ${build[*]@Q} & wait \$!" \
            /dev/null </dev/null 2>/dev/null | hide_remarks
    else
        "${build[@]}"
    fi
}

# Sets `bin` to a directory with up-to-date programs. If there is none, builds the programs in debug
# mode, which compiles faster.
build() {
    local targets output names='raftd and raftctl' stamp=$run_dir/built
    if [[ $command == play ]]; then
        names='the playground'
        # A plain build leaves raftplay out, so its timestamp says nothing about raftplay.
        stamp=$run_dir/built-playground
    fi
    bin=$checkout/.build/release
    if is_built "$bin"; then return; fi
    bin=$checkout/.build/debug
    if is_built "$bin" "$stamp"; then return; fi
    command -v swift >/dev/null ||
        fail 69 "needs Swift 6.3 or later to build raftd: https://www.swift.org/install"
    require_own_files "$run_dir" -maxdepth 0
    if [[ -x $bin/raftd ]]; then
        print_line "${dim}Building $names, if anything has changed.$reset" >&2
    else
        print_line "${dim}Building $names; the first time takes a minute or two.$reset" >&2
    fi
    # Create the timestamp file before the build, so that an edit during the build counts as newer.
    touch "$run_dir/building.$$"
    trap 'rm -f "$run_dir/building.$$"; echo >&2; exit 130' INT
    targets=$(IFS=, && print_line "${programs[*]}")
    if ! compile "$targets"; then
        rm "$run_dir/building.$$"
        fail 70 "$names could not be built; see above"
    fi
    # The README relies on the link .build/debug, which not every build system creates.
    output=$(RAFT_ONLY=$targets swift build --package-path "$checkout" --show-bin-path 2>/dev/null) || true
    if [[ -d $output && ! $output -ef $bin ]]; then ln -sfnr "$output" "$bin"; fi
    mv "$run_dir/building.$$" "$stamp"
}

# Builds only if raftctl is missing, so that `status` does not start a rebuild after an edit.
require_raftctl() { [[ -x $bin/raftctl ]] || build; }

# Runs raftctl as a user in the checkout would, so that the script and the user see the same
# cluster.
run_raftctl() (
    cd -- "$checkout"
    unset RAFT_CONFIG RAFT_CLUSTER
    exec "$bin/raftctl" "$@"
)

# Runs a hidden command of raftctl, and sets `answer` to its output. Exits if the command fails.
ask_raftctl() {
    answer=$(run_raftctl run-cluster --script "$script" "$@" 2>&1) || fail $? "${answer#raftctl: }"
}

# The configuration -----------------------------------------------------------------------------

# Sets `file_checksum` from cluster.json.
read_checksum() {
    local file=$checkout/cluster.json
    [[ -e $file ]] || fail 78 "$(display_path "$file") is missing; git can restore it"
    [[ -f $file && -r $file ]] || fail 78 "$(display_path "$file") cannot be read"
    file_checksum=$(cksum <"$file")
}

# Sets `key_file`, `ids`, `ports`, `sockets` and `size` from a hidden command of raftctl.
load_peers() {
    local id port addresses
    ask_raftctl "$@"
    ids=()
    {
        IFS= read -r key_file
        while read -r id port addresses; do
            ids+=("$id")
            ports[$id]=$port
            sockets[$id]=$addresses
        done
    } <<<"$answer"
    printf -v key_file '%b' "$key_file"
    size=${#ids[@]}
}

load_running_peers() { load_peers peers --config .run/running.json; }

# Saves cluster.json with `$1` peers, or with its own if `$1` is empty. The peers read the result at
# their next start or SIGHUP. Further arguments are passed to raftctl.
apply_cluster_file() {
    ask_raftctl apply --config cluster.json ${1:+--size "$1"} "${@:2}"
    ln -sfn "${answer% *}" "$run_dir/running.json"
    ln -sfn "${answer#* }" "$run_dir/cluster.json"
    applied_checksum=$file_checksum
    load_running_peers
}

save_settings() {
    printf '%s\0' "$bin" "$data" "$applied_checksum" "$service_directory" "${service[@]}" \
        >"$run_dir/settings"
}

# Loads the settings of the cluster that was started and has not been stopped, and sets `ids` to its
# members. Exits if there is no such cluster. This needs neither raftctl nor cluster.json.
require_cluster() {
    local settings
    if [[ ! -r $run_dir/running.json || ! -r $run_dir/settings ]]; then
        [[ -n $(running_ids) ]] || fail 1 "no cluster is running; $script starts one"
        require_own_peers
        fail 1 "peers are running, but their files in $(display_path "$run_dir") are gone; $script stop stops them"
    fi
    mapfile -d '' -t settings <"$run_dir/settings"
    bin=${bin:-${settings[0]}}
    data=${settings[1]}
    applied_checksum=${settings[2]}
    service_directory=${settings[3]}
    service=("${settings[@]:4}")
    { read -ra ids <"$data/members"; } 2>/dev/null || true
}

# The processes ---------------------------------------------------------------------------------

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
            cd -- "$service_directory"
            LC_ALL=$user_locale PATH=$bin:$PATH exec setsid "$bin/raftd" \
                --config "$run_dir/cluster.json" --id "$id" --data-dir "$data/$id" \
                --log-copy "$run_dir/all.log" ${key_file:+--key-file "$key_file"} \
                ${service[0]+--} "${service[@]}"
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
    local id pid
    for id in "$@"; do
        if pid=$(pid_of "$id"); then
            kill -TERM "$pid" 2>/dev/null || true
            # A frozen process handles SIGTERM only when it runs again.
            resume_session "$pid"
        fi
    done
    for id in "$@"; do
        if ! retry_for 2 has_exited "$id"; then
            print_line "${dim}Waiting up to 15 s for peer $id to stop; its service may need the time.$reset" >&2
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
    local id pid
    for id in $(running_ids); do
        if pid=$(pid_of "$id"); then kill -HUP "$pid"; fi
    done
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

# Creates .run, and exits unless this user may write to the files that `find` lists for the arguments.
require_own_files() {
    local file
    mkdir -p "$run_dir" || fail 73 "$run_dir cannot be created"
    file=$(find -H "$@" ! -type l ! -writable -print -quit 2>/dev/null || true)
    [[ -z $file ]] ||
        fail 77 "cannot write to $(display_path "$file"), which belongs to $(stat -c %U "$file"); use sudo," \
            "or take the files over with: sudo chown -R $(id -un) $(display_path "$run_dir")"
}

# Takes the lock that keeps two runs of this script from changing the cluster at once. Exits if the
# other run does not release it within 3 s.
lock() {
    require_own_peers
    require_own_files "$run_dir" "$run_dir"/{lock,*.pid,*.frozen} -maxdepth 0
    exec 9>>"$run_dir/lock"
    flock -w 3 9 || fail 75 "$(<"$run_dir/lock") is still running; wait for it, or interrupt it"
    printf '%s %s (process %d)\n' "$script" "$command" $$ >"$run_dir/lock"
}

# Queries to the peers ----------------------------------------------------------------------------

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
    pid=$(pid_of "$peer") || fail 1 "peer $peer is not running; $script restart $peer starts it"
}

# Sets `peer` and `pid` to those of the running peer that `$1` names.
require_running_peer() {
    require_cluster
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

# The commands ------------------------------------------------------------------------------------

fail_if_running() {
    [[ -z $(running_ids) ]] ||
        fail 1 "a cluster is already running; $script status shows it, and $script stop stops it"
}

# Stops all peers, and sets `stopped` to their ids.
stop_cluster() {
    mapfile -t stopped < <(running_ids)
    stop_peers "${stopped[@]}"
    rm -f "$run_dir/running.json" "$run_dir"/*.pid "$run_dir"/*.frozen
}

# Stops everything that the script has started. It runs as the EXIT trap.
clean_up() {
    trap '' INT TERM HUP PIPE
    if [[ -n $page_pid ]]; then kill "$page_pid" 2>/dev/null || true; fi
    stop_cluster || true
}

record_members() {
    mkdir -p "$data"
    print_line "${ids[*]}" >"$data/members"
}

# Starts `$1` peers, or those of cluster.json if `$1` is empty, and waits for a leader. The peers
# are stopped when the script exits, unless the caller clears the EXIT trap. Further arguments are
# passed to `apply_cluster_file`.
start_cluster() {
    fail_if_running
    require_own_files "$run_dir"
    read_checksum
    build
    lock
    fail_if_running
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    trap 'exit 129' HUP
    trap 'exit 141' PIPE
    apply_cluster_file "$@"
    rm -f "$run_dir"/*.log "$run_dir"/*.pid "$run_dir"/*.frozen
    ask_raftctl data --config .run/running.json
    data=$checkout/$answer
    # Otherwise, the time since the last run would appear as an outage.
    rm -f "$data"/*/history
    record_members
    save_settings
    start_peers "${ids[@]}"
    await_leader --timeout 15s || fail 1 "no leader after 15 s; $script logs says why"
    # If the previous cluster was resized, its data still lists the members after that resize, so
    # wait for the membership to change back.
    run_raftctl members --wait --timeout 5s >/dev/null 2>&1 || true
    await_agreement
    await_service
}

start() {
    start_cluster "$1"
    trap - EXIT
    local raftctl
    raftctl=$(display_path "$bin/raftctl")
    # The shell would take a path such as a=b/raftctl for an assignment.
    if [[ $raftctl == [[:alpha:]_]*=* ]]; then raftctl=./$raftctl; fi
    if [[ ! . -ef $checkout || -n ${RAFT_CONFIG:-} ]]; then
        raftctl+=" --config $(display_path "$run_dir/running.json")"
    fi
    run_raftctl state
    cat <<EOF

${bold}Next:$reset
  $raftctl state
  $script kill leader
  $script restart $leader
  $script resize $((size == 5 ? 3 : 5))
  $script logs
  $script play    # break a cluster in your browser
  $script stop
EOF
}

status() {
    local id
    require_cluster
    [[ -n $(running_ids) ]] || fail 1 "no peer is running any more; $script starts a cluster"
    require_raftctl
    for id in $(frozen_ids); do
        print_line "${dim}Peer $id is frozen; $script thaw $id lets it continue.$reset" >&2
    done
    run_raftctl state
}

stop() {
    lock
    stop_cluster
    case ${#stopped[@]} in
    0) print_line "No cluster is running." ;;
    1) print_line "Stopped 1 peer." ;;
    *) print_line "Stopped ${#stopped[@]} peers." ;;
    esac
}

kill_peer() {
    lock
    require_running_peer "$1"
    kill -KILL "$pid"
    retry_for 5 has_exited "$peer" || fail 1 "process $pid does not end"
    rm -f "$run_dir/$peer.frozen"
    print_line "Killed peer $peer (process $pid)."
}

freeze() {
    lock
    require_running_peer "$1"
    if is_frozen "$peer"; then
        print_line "Peer $peer is already frozen (process $pid)."
        return
    fi
    kill -STOP "$pid"
    # A frozen peer cannot report its role, so save how the user named it for "thaw leader".
    print_line "$1" >"$run_dir/$peer.frozen"
    retry_for 5 is_frozen "$peer" || fail 1 "process $pid does not freeze"
    print_line "Froze peer $peer (process $pid); $script thaw $peer lets it continue."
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

thaw() {
    lock
    case $1 in
    leader | follower) require_frozen_peer "$1" ;;
    *) peer=$1 ;;
    esac
    require_running_peer "$peer"
    if is_frozen "$peer"; then
        resume_session "$pid"
        print_line "Thawed peer $peer (process $pid)."
    else
        print_line "Peer $peer is not frozen."
    fi
    rm -f "$run_dir/$peer.frozen"
}

# Makes all running peers reload cluster.json if it has been edited, so that they have the same
# configuration as a restarted peer. Exits if the edit needs more than a reload.
apply_edits() {
    read_checksum
    [[ $file_checksum != "$applied_checksum" ]] || return 0
    load_peers plan --config cluster.json
    apply_cluster_file "$size"
    save_settings
    reload_peers
    print_line "The peers reload the edited $(display_path "$checkout/cluster.json")."
}

# Builds the programs and takes the lock, for a command that starts peers of the running cluster.
prepare_change() {
    require_own_peers
    require_own_files "$run_dir"
    require_cluster
    build
    lock
    require_cluster
}

restart() {
    prepare_change
    # If the id was just added to cluster.json, `apply_edits` exits and explains how to add the
    # peer.
    apply_edits
    load_running_peers
    require_peer "$1"
    is_one_of "$peer" "${ids[@]}" ||
        fail 1 "peer $peer is leaving the cluster; $script resize $size completes that"
    save_settings
    stop_peers "$peer"
    start_peers "$peer"
    require_process
    print_line "Peer $peer runs (process $pid)."
}

# Changes the members as the manual describes: writes the new cluster file, reloads the running
# peers, and starts the new ones.
resize() {
    local id members joining=() leaving=()
    prepare_change
    [[ -n $(running_ids) ]] || fail 1 "no peer is running any more; $script $1 starts a cluster of $1"
    read_checksum
    load_peers plan --config cluster.json --size "$1"
    for id in $(frozen_ids); do
        resume_session "$(pid_of "$id")"
        rm -f "$run_dir/$id.frozen"
        print_line "Thawed peer $id, so that it takes part in the change."
    done
    await_leader --timeout 5s ||
        fail 1 "only a leader can change the members, and there is none; $script status says why"
    # Ask the cluster for its members, because an earlier resize may have failed.
    ask_raftctl members
    read -ra members <<<"$answer"
    for id in "${ids[@]}"; do
        if ! is_one_of "$id" "${members[@]}" && has_exited "$id"; then joining+=("$id"); fi
    done
    require_free_ports "${joining[@]}"
    apply_cluster_file "$1"
    save_settings
    reload_peers
    start_peers "${joining[@]}"
    run_raftctl members --wait --timeout 15s ||
        fail 1 "the members have not changed yet; fix the above, and run $script resize $size again"
    record_members
    for id in $(running_ids); do
        if ! is_one_of "$id" "${ids[@]}"; then leaving+=("$id"); fi
    done
    stop_peers "${leaving[@]}"
    for id in "${leaving[@]}"; do print_line "Stopped peer $id, which is no longer a member."; done
}

# Prints the given log files in chronological order. Within a millisecond, the order is that of
# all.log, where each cause is above its effect. Neither key ever decreases within a file, so each
# file keeps its order, and a line of the service stays after the line that precedes it.
merge_logs() {
    ALL_LOG=$run_dir/all.log awk '
        BEGIN { while ((getline line <ENVIRON["ALL_LOG"]) > 0) positions[line, ++copies[line]] = ++count }
        FNR == 1 { time = ""; position = 0 }
        /^[0-9-]+T[0-9:.]+Z [a-z]+ peer [0-9]+: / {
            if ($1 > time) time = $1
            found = positions[$0, ++seen[$0]]
            if (found > position) position = found
        }
        { print time "\t" position "\t" $0 }' "$@" | sort -s -t $'\t' -k 1,1 -k 2,2n | cut -f 3-
}

logs() {
    local files=("$run_dir"/[0-9]*.log) peer=$1
    [[ -r $run_dir || ! -e $run_dir ]] || require_own_files "$run_dir"
    ((${#files[@]} > 0)) || fail 1 "no cluster has been started yet; $script starts one"
    if [[ $peer == leader || $peer == follower ]]; then require_running_peer "$peer"; fi
    if [[ -n $peer ]]; then
        files=("$run_dir/$peer.log")
        [[ -e ${files[0]} ]] || usage_error "there is no log of a peer $peer"
    fi
    if is_one_of -f "${options[@]}"; then
        exec tail -q -n +1 -F "${files[@]}" 2>/dev/null
    fi
    merge_logs "${files[@]}"
}

# The demo --------------------------------------------------------------------------------------

# Runs round `$1` of the demo. Sends the signal `$2`, which is KILL or STOP, to the leader at a
# random moment between two heartbeats. Then reports the election, and brings the old leader back.
fail_over() {
    local old=$leader pid action='kill -9' cause gap
    if [[ $2 == STOP ]]; then action='freeze (kill -STOP)'; fi
    pid=$(pid_of "$old") || fail 1 "peer $old has exited unexpectedly; see $script logs"
    print_line "${bold}$1.$reset $action peer $old, the leader of term $term (process $pid)"
    sleep "0.$((RANDOM % 900 + 100))"
    kill "-$2" "$pid"
    await_leader --timeout 15s --term-after "$term" --not "$old" ||
        fail 1 "no new leader after 15 s; see $script logs"
    ask_raftctl election
    { read -r leader term && read -r cause && read -r gap; } <<<"$answer"
    print_line "   $cause"
    print_line "   no leader for $green$gap$reset, then the others agree: peer $leader leads term $term"
    await_service
    if ((${#service[@]} > 0)); then print_line "   peer $leader has started the service$service_status_text"; fi
    if [[ $2 == STOP ]]; then kill -CONT "$pid"; else start_peers "$old"; fi
    await_agreement
    if [[ $leader == "$old" ]]; then
        print_line "   peer $old is back and leads again"
    else
        print_line "   peer $old is back and follows peer $leader"
    fi
}

# Serves the live page until the script exits, and prints its URL.
serve_page() {
    local url
    exec 8< <(exec "$bin/raftctl" run-cluster page --config "$run_dir/running.json" \
        --listen 127.0.0.1:0 </dev/null 9>&-)
    page_pid=$!
    read -r -t 10 -u 8 url || fail 1 "the page cannot be served"
    print_line "${bold}Open $url$reset and watch."
}

# Waits for Enter on a terminal, and otherwise for one second.
await_viewer() {
    if [[ -t 0 ]]; then
        read -rp "Press Enter to $1. "
    else
        sleep 1
    fi
}

demo() {
    local round=0 signal
    start_cluster "$1" --demo
    print_line "Peer $leader leads term $term of a cluster of $size."
    print_line "${dim}Probing is off, so a silent leader is noticed only by an election timeout.$reset"
    if is_one_of --page "${options[@]}"; then
        serve_page
        await_viewer "kill the leader"
    fi
    for signal in KILL KILL KILL STOP; do
        round=$((round + 1))
        if [[ -n $page_pid ]] && ((round > 1)); then sleep 3; fi
        fail_over "$round" "$signal"
    done
    print_line "${bold}Killed three leaders and froze one; the others elected a new one each time.$reset"
    if [[ -n $page_pid ]]; then await_viewer "stop"; fi
}

# The playground --------------------------------------------------------------------------------

# Replaces this script with raftplay, which starts its own peers and stops them when it ends.
play() {
    programs+=(raftplay)
    build
    exec "$bin/raftplay" --peers "${1:-5}" --lessons "$checkout/lessons" "${options[@]}"
}

# The command line ------------------------------------------------------------------------------

# Sets `command`, `options`, `operands` and `service`. Options may appear anywhere before "--".
parse_arguments() {
    command=''
    options=()
    operands=()
    while (($# > 0)); do
        case $1 in
        --)
            [[ -n ${2:-} ]] || usage_error "a command must follow --"
            service=("${@:2}")
            break
            ;;
        --prefix | --from)
            options+=("${@:1:2}")
            shift $(($# > 1))
            ;;
        --port | --listen)
            [[ ${2:-} == [!-]* ]] || usage_error "$1 needs a value"
            options+=("$1=$2")
            shift
            ;;
        [0-9]* | -[0-9]*) operands+=("$1") ;;
        -*) options+=("$1") ;;
        *) if [[ -z $command ]]; then command=$1; else operands+=("$1"); fi ;;
        esac
        shift
    done
    command=${command:-start}
}

# Exits if the user gave an option that is not among the arguments of this function, or gave a
# service to a command that does not start one.
allow_options() {
    local option
    for option in "${options[@]}"; do
        [[ $option != --port=* && $option != --listen=* ]] || option=${option%%=*}
        is_one_of "$option" "$@" || usage_error "$command has no option $option"
    done
    if ((${#service[@]} > 0)) && ! is_one_of "$command" start demo; then
        usage_error "only start and demo take a command after --"
    fi
}

expect_optional_size() {
    [[ $operand =~ ^(-?[0-9]|$) && ${#operands[@]} -le 1 ]] ||
        usage_error "$command takes one number; write -- before a command"
    [[ $operand =~ ^[3-5]?$ ]] || usage_error "N is from 3 to 5, not $operand"
}

expect_id() {
    [[ ${operands[*]} =~ ^([0-9]+|leader|follower)$ ]] ||
        usage_error "$command takes the id of a peer, or the word \"leader\" or \"follower\""
}

expect_no_operand() {
    ((${#operands[@]} == 0)) || usage_error "$command takes no argument, but got \"$operand\""
}

parse_arguments "$@"
operand=${operands[0]:-}
if is_one_of "$command" install uninstall package; then
    # The installer checks its own options.
    allow_options "${options[@]}"
    require_programs awk find grep sed
    RAFT_COMMAND=$script exec "$BASH" "$checkout/.packaging/install.sh" "$command" "${operands[@]}" "${options[@]}"
fi
if is_one_of -h "${options[@]}" || is_one_of --help "${options[@]}"; then command=help; fi
[[ $command == help ]] || require_programs awk find flock grep sed setsid
case $command in
start)
    expect_optional_size
    allow_options
    start "$operand"
    ;;
demo)
    expect_optional_size
    allow_options --page
    demo "$operand"
    ;;
play)
    allow_options --port --listen
    [[ ${operands[*]} =~ ^[3-5]?$ ]] || usage_error "play takes a number from 3 to 5"
    play "$operand"
    ;;
status | state | stop)
    expect_no_operand
    allow_options
    if [[ $command == stop ]]; then stop; else status; fi
    ;;
kill | freeze | thaw | restart | pid)
    allow_options
    expect_id
    case $command in
    kill) kill_peer "$operand" ;;
    freeze) freeze "$operand" ;;
    thaw) thaw "$operand" ;;
    restart) restart "$operand" ;;
    pid)
        require_running_peer "$operand"
        print_line "$pid"
        ;;
    esac
    ;;
resize)
    allow_options
    [[ ${operands[*]} =~ ^[3-5]$ ]] || usage_error "resize takes a number from 3 to 5"
    resize "$operand"
    ;;
logs)
    allow_options -f
    if ((${#operands[@]} > 0)); then expect_id; fi
    logs "$operand"
    ;;
help) usage ;;
*)
    if [[ ${1:-} == [0-9]* ]]; then usage_error "start takes one number; write -- before a command"; fi
    usage_error "there is no command $command"
    ;;
esac
