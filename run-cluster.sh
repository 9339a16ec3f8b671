#!/usr/bin/env bash
# Runs a cluster of raftd peers on this machine. `run-cluster.sh help` lists the commands.
#
# The script keeps its files in the directory .run, next to the script:
#
#   ID.log, ID.pid, data/  the log, the process id and the data directory of each peer
#   cluster-N.json         cluster.json as it was last applied, with exactly N peers
#   running.json           a link to the cluster-N.json of the running cluster
#   cluster.json           the link that the peers read; its path also identifies their processes
#   settings               everything else that is needed to restart a peer
#
# Only the commands start, demo, restart and resize read the checkout's cluster.json, so the other
# commands can still reach the peers after a bad edit. raftctl also uses the files in .run to find
# the cluster (see DevelopmentCluster.swift).
set -euo pipefail
shopt -s nullglob
user_locale=${LC_ALL:-}
export LC_ALL=C

checkout=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)
run_dir=$checkout/.run
script=$0
# The process that serves the web page for `demo --page`.
page_pid=''
# The directory that contains raftd and raftctl.
bin=''
# The programs that the command needs. Only `play` adds one.
programs=(raftd raftctl)
# The service, which is the user's command that runs on the leader, and its working directory.
service=()
service_directory=$PWD
# The ids of the cluster's peers, and the address of each id.
ids=()
declare -A addresses=()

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
       $script play [N]
           start another N peers (default 5) that you can kill, freeze and cut
           off in a browser, and watch their votes
       $script install [--prefix DIR]
           build a release, and install programs, manual pages, completions and
           systemd units (default /usr/local)
       $script uninstall [--prefix DIR]
           remove what install has put there
       $script package [FILE]
           make a Debian package or, if FILE ends in .tar.gz, an archive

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
    printf '%s%s: %s%s\n' "$red" "${script##*/}" "$*" "$reset" >&2
    exit "$status"
}

# Prints an error about the command line, and exits with status 64.
usage_error() {
    # Make carriage returns visible. A calling script with Windows line endings adds one to its
    # arguments.
    local reason=${*//$'\r'/\\r}
    printf '%s%s: %s%s\n' "$red" "${script##*/}" "${reason//[[:cntrl:]]/?}" "$reset" >&2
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

# The programs ----------------------------------------------------------------------------------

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

# Copies a build's output from standard input to standard output. On a terminal, it also shows the
# latest build step in a single line, which it erases at the end.
show_progress() {
    local line
    if [[ ! -t 2 || ${TERM:-dumb} == dumb ]]; then
        cat
        return
    fi
    while IFS= read -r line; do
        print_line "$line"
        if [[ $line == \[[0-9]* ]]; then printf '\r\e[K%s' "${line:0:70}" >&2; fi
    done
    printf '\r\e[K' >&2
}

# Runs a build, and prints its output only if it fails. After a successful build, the compiler's
# remarks would only confuse the user.
run_quietly() {
    local output
    if ! output=$("$@" 2>&1 | show_progress); then
        print_line "$output"
        return 1
    fi
}

# Sets `bin` to a directory with up-to-date programs. If there is none, builds the programs in debug
# mode, which compiles faster.
build() {
    local targets names='raftd and raftctl' stamp=$run_dir/built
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
    if [[ -x $bin/raftd ]]; then
        print_line "${dim}Building $names, if anything has changed.$reset" >&2
    else
        print_line "${dim}Building $names; the first time takes a minute or two.$reset" >&2
    fi
    # Create the timestamp file before the build, so that an edit during the build counts as newer.
    touch "$run_dir/building.$$"
    targets=$(IFS=, && print_line "${programs[*]}")
    if ! run_quietly env RAFT_ONLY="$targets" swift build --package-path "$checkout" >&2; then
        rm "$run_dir/building.$$"
        fail 70 "$names could not be built; see above"
    fi
    mv "$run_dir/building.$$" "$stamp"
}

# Builds only if raftctl is missing, so that `status` does not start a rebuild after an edit.
require_raftctl() { [[ -x $bin/raftctl ]] || build; }

# Runs raftctl as a user in the checkout would, so that the script and the user see the same
# cluster.
run_raftctl() { env --chdir="$checkout" --unset=RAFT_CONFIG "$bin/raftctl" "$@"; }

# JSON ------------------------------------------------------------------------------------------

# Sets the array `items` to the members of a JSON object or the elements of a JSON array, without
# the white space between their tokens. It does not validate the JSON, because raftctl does that.
split_json() {
    local rest=$1 token item='' depth=0
    local next_token='"([^"\\]|\\.)*"|[][{}:,]|[-+.[:alnum:]]+'
    items=()
    while [[ $rest =~ $next_token ]]; do
        token=${BASH_REMATCH[0]}
        rest=${rest#*"$token"}
        if [[ $token == [\]\}] ]]; then depth=$((depth - 1)); fi
        if ((depth > 1)) || [[ $depth == 1 && $token != , ]]; then
            item+=$token
        elif [[ -n $item ]]; then
            items+=("$item")
            item=''
        fi
        if [[ $token == [\[\{] ]]; then depth=$((depth + 1)); fi
    done
}

# Prints the value of the member `$1` of the JSON object `$2`, without quotation marks. Prints
# nothing if the member is missing or null.
json_value() {
    local items member value
    split_json "$2"
    for member in "${items[@]}"; do
        if [[ $member == "\"$1\":"* && $member != "\"$1\":null" ]]; then
            value=${member#*:}
            value=${value#\"}
            print_line "${value%\"}"
            return 0
        fi
    done
}

# The configuration -----------------------------------------------------------------------------

# Prints the id and the address of each peer of a configuration, one peer per line.
peers_in() {
    local items entry
    split_json "$(json_value peers "$1")"
    for entry in "${items[@]}"; do
        print_line "$(json_value id "$entry") $(json_value address "$entry")"
    done
}

# Succeeds if the host `$1` is this machine. Also succeeds if no tool can list the machine's
# addresses, because raftd will then report a wrong address itself.
is_local() {
    local host=${1//[][]/} local_addresses address
    if [[ $host =~ ^(127\.[0-9.]+|::1|localhost)$ ]]; then return 0; fi
    local_addresses=$(ip -o address 2>/dev/null || hostname -I 2>/dev/null) || return 0
    for address in "${host%\%*}" $(getent ahosts "$host" | cut -d ' ' -f 1); do
        if [[ $address =~ ^127\.[0-9.]+$ || " ${local_addresses//\// } " == *" $address "* ]]; then return 0; fi
    done
    return 1
}

# Sets `file_text` and `file_checksum` from cluster.json. Exits if a peer is on another machine.
read_cluster_file() {
    local file=$checkout/cluster.json id address
    [[ -e $file ]] || fail 78 "$(display_path "$file") is missing; git can restore it"
    [[ -f $file && -r $file ]] || fail 78 "$(display_path "$file") cannot be read"
    file_checksum=$(cksum <"$file")
    # raftd also accepts UTF-16, because some Windows editors save files in that encoding.
    case $(od -An -tx1 -N2 "$file") in
    ' ff fe' | ' fe ff') file_text=$(iconv -f UTF-16 -t UTF-8 "$file" || true) ;;
    *) file_text=$(tr -d '\0' <"$file") ;;
    esac
    while read -r id address; do
        if [[ $address =~ ^(.+):[0-9]+$ ]] && ! is_local "${BASH_REMATCH[1]}"; then
            fail 78 "peer $id in $(display_path "$file") is at $address, which is not on this machine." \
                "This script starts all peers here, so give them addresses such as 127.0.0.1:7001"
        fi
    done < <(peers_in "$file_text")
}

# Sets `file_size` to the number of peers in cluster.json. Exits if the file cannot be used.
check_cluster_file() {
    local file=$checkout/cluster.json output status=0
    # If the cluster file or its key file has an error, raftctl describes it and exits with 78.
    output=$(run_raftctl --config cluster.json --timeout 1ms leader 2>&1) || status=$?
    if ((status == 78)); then
        output=${output#raftctl: }
        fail 78 "${output%; name another file*}"
    fi
    file_size=$(peers_in "$file_text" | wc -l)
    ((file_size >= 3 && file_size <= 5)) ||
        fail 78 "$(display_path "$file") must list 3 to 5 peers for this script, but lists $file_size"
}

# Prints the `peers` entries for a cluster of `$1` peers, one per line. The first entries come from
# cluster.json. If the file has too few, the others get the ids and ports after its highest ones.
derive_peers() {
    local items count id address highest_id=0 highest_port=0 host
    split_json "$(json_value peers "$file_text")"
    printf '%s\n' "${items[@]:0:$1}"
    while read -r id address; do
        host=${address%:*}
        if ((id > highest_id)); then highest_id=$id; fi
        if ((10#${address##*:} > highest_port)); then highest_port=$((10#${address##*:})); fi
    done < <(peers_in "$file_text")
    for ((count = 1; count <= $1 - file_size; count++)); do
        printf '{"id":%d,"address":"%s:%d"}\n' $((highest_id + count)) "$host" $((highest_port + count))
    done
}

# Prints a version of cluster.json that lists exactly `$1` peers, to be saved in .run. A cluster of
# five must be configured with five peers, or they would compute the wrong majority.
derive_configuration() {
    local items member directory=${checkout//\\/\\\\}
    directory=${directory//\"/\\\"}
    print_line '{'
    split_json "$file_text"
    for member in "${items[@]}"; do
        case $member in
        '"peers":'*) continue ;;
        '"probing":'*) if [[ $command == demo ]]; then continue; fi ;;
        '"keyFile":"'[!/]*) member="\"keyFile\":\"$directory/${member#*:\"}" ;;
        esac
        print_line "  $member,"
    done
    # The demo shows an election timeout. With probing, the followers would notice a frozen leader
    # before that timeout.
    if [[ $command == demo ]]; then print_line '  "probing":false,'; fi
    print_line '  "peers":['
    derive_peers "$1" | sed 's/^/    /; $!s/$/,/'
    print_line '  ]'
    print_line '}'
}

# Saves the derived configuration `$1`, which the peers read at their next start or SIGHUP.
write_configuration() {
    local name key target
    name=cluster-$(peers_in "$1" | wc -l).json
    print_line "$1" >"$run_dir/$name.new"
    mv "$run_dir/$name.new" "$run_dir/$name"
    ln -sfn "$name" "$run_dir/running.json"
    load_configuration
    key=$(json_value keyFile "$file_text")
    if ((size == file_size)) && [[ $command != demo ]]; then
        # Let the peers read cluster.json itself, so that the user can edit it and send SIGHUP.
        target=../cluster.json
    elif [[ $key == [!/]* ]]; then
        # Keep the path of the key file relative. Otherwise the path would change in a resize, and
        # the peers would mistake it for a new key file.
        target=relative-key.json
        {
            print_line "{\"keyFile\":\"$key\","
            sed '1d; /^  "keyFile":/d' "$run_dir/$name"
        } >"$run_dir/$target"
    else
        target=$name
    fi
    ln -sfn "$target" "$run_dir/cluster.json"
    applied_checksum=$file_checksum
}

# Sets `configuration`, `ids`, `addresses` and `size` to those of the running cluster.
load_configuration() {
    local id address
    configuration=$(<"$run_dir/running.json")
    ids=()
    while read -r id address; do
        ids+=("$id")
        addresses[$id]=$address
    done < <(peers_in "$configuration")
    size=${#ids[@]}
}

save_settings() {
    printf '%s\0' "$bin" "$data" "$applied_checksum" "$service_directory" "${service[@]}" \
        >"$run_dir/settings"
}

load_settings() {
    local settings
    mapfile -d '' -t settings <"$run_dir/settings"
    bin=${bin:-${settings[0]}}
    data=${settings[1]}
    applied_checksum=${settings[2]}
    service_directory=${settings[3]}
    service=("${settings[@]:4}")
}

# Loads the configuration and the settings of the cluster that was started and has not been stopped.
# Exits if there is no such cluster.
require_cluster() {
    if [[ -r $run_dir/running.json && -r $run_dir/settings ]]; then
        load_configuration
        load_settings
    elif [[ -n $(running_ids) ]]; then
        fail 1 "peers are running, but their files in $(display_path "$run_dir") are gone; $script stop stops them"
    else
        fail 1 "no cluster is running; $script starts one"
    fi
}

# Prints the setting `$1` of the configuration `$2`, or its default value.
setting() {
    local value
    value=$(json_value "$1" "$2")
    case $1 in
    heartbeatMilliseconds) print_line "${value:-100}" ;;
    electionTimeoutMilliseconds) print_line "${value:-[300,600]}" ;;
    *) print_line "$value" ;;
    esac
}

# Exits unless the running cluster can change to the derived configuration `$1` without a stop.
check_change() {
    local key shared file advice="To apply that, run $script stop and then $script"
    file=$(display_path "$checkout/cluster.json")
    for key in cluster heartbeatMilliseconds electionTimeoutMilliseconds keyFile; do
        [[ $(setting "$key" "$1") == "$(setting "$key" "$configuration")" ]] ||
            fail 78 "\"$key\" has changed in $file, and all peers must agree on it. $advice"
    done
    # Peers may either join or leave in one change, and the remaining peers must keep their
    # addresses.
    shared=$({ peers_in "$1" && peers_in "$configuration"; } | sort | uniq -d | wc -l)
    ((shared == size || shared == $(peers_in "$1" | wc -l))) ||
        fail 78 "the ids or addresses in $file differ from those of the running peers. $advice"
}

# The processes ---------------------------------------------------------------------------------

# Prints the peer id of the process `$1`. Fails if the process is not one of this script's peers.
peer_of_process() {
    local arguments
    { mapfile -d '' -t arguments <"/proc/$1/cmdline"; } 2>/dev/null || return 1
    [[ ${arguments[0]:-} == */raftd && ${arguments[*]:1:3} == "--config $run_dir/cluster.json --id" ]] ||
        return 1
    print_line "${arguments[4]}"
}

# Prints the id and the pid of each running peer. This works even if the files in .run are gone.
peer_processes() {
    local path pid id
    for path in $(grep -lsxzF -- "$run_dir/cluster.json" /proc/[0-9]*/cmdline || true); do
        pid=${path//[^0-9]/}
        if id=$(peer_of_process "$pid"); then print_line "$id $pid"; fi
    done
}

# Prints the ids of the running peers.
running_ids() { peer_processes | cut -d ' ' -f 1 | sort -nu; }

# Prints the pid of the running peer `$1`. Searches all processes if the pid file is wrong or
# missing.
pid_of() {
    local pid=''
    { read -r pid <"$run_dir/$1.pid"; } 2>/dev/null || true
    if [[ ! $pid =~ ^[0-9]+$ || $(peer_of_process "$pid") != "$1" ]]; then
        pid=$(peer_processes | awk -v id="$1" '$1 == id && !found++ { print $2 }')
    fi
    # The status must be explicit. In a trap, a bare `return` gives the status from before the trap.
    [[ -n $pid ]] || return 1
    print_line "$pid"
}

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
    local id key keys=()
    local -A child=()
    # Pass the key file explicitly. raftd would resolve a relative path from the directory of the
    # link in .run, and not from that of cluster.json.
    key=$(json_value keyFile "$configuration")
    if [[ -n $key ]]; then keys=(--key-file "$(LC_ALL=C.UTF-8 printf '%b' "${key//\\\"/\"}")"); fi
    for id in "$@"; do
        setsid env --chdir="$service_directory" LC_ALL="$user_locale" PATH="$bin:$PATH" \
            "$bin/raftd" --config "$run_dir/cluster.json" --id "$id" --data-dir "$data/$id" "${keys[@]}" \
            ${service[0]+--} "${service[@]}" \
            >>"$run_dir/$id.log" 2>&1 </dev/null 9>&- &
        child[$id]=$!
        disown $!
        printf '%s\n' $! >"$run_dir/$id.pid"
    done
    for id in "$@"; do
        until is_listening "${child[$id]}" "$id"; do
            kill -0 "${child[$id]}" 2>/dev/null || report_failed_start "$id"
            sleep 0.01
        done
    done
}

# Succeeds if the process `$1` has bound the socket of the peer `$2`.
is_listening() {
    local inode
    for inode in $(sockets_at "${addresses[$2]}"); do
        if [[ -n $(find "/proc/$1/fd" -lname "socket:\[$inode\]" 2>/dev/null) ]]; then return; fi
    done
    return 1
}

# Exits if a process has already bound the port of the address `$1`.
fail_if_port_taken() {
    local holder
    holder=$(describe_port_holder "$1")
    [[ -z $holder ]] ||
        fail 71 "port ${1##*:} is taken by $holder; stop that first, or change the addresses in" \
            "$(display_path "$checkout/cluster.json")"
}

# Prints why the peer `$1` did not start, and exits with the matching status.
report_failed_start() {
    local line
    fail_if_port_taken "${addresses[$1]}"
    line=$(tail -n 1 "$run_dir/$1.log")
    fail 1 "peer $1 did not start: ${line#raftd: }"
}

# Prints the inodes of the sockets bound to an address's UDP port, one per line. For an IPv4
# address, only sockets bound to that address or to the wildcard count.
sockets_at() {
    local host=${1%:*} hex_address='' part
    if [[ $host =~ ^[0-9.]+$ ]]; then
        for part in ${host//./ }; do hex_address=$(printf '%02X' "$part")$hex_address; done
    fi
    awk -v port=":$(printf '%04X' "${1##*:}")" -v hex_address="$hex_address" '
        substr($2, length($2) - 4) != port { next }
        { at = substr($2, 1, length($2) - 5) }
        hex_address == "" || at == hex_address || at ~ /^0+$/ { print $10 }' \
        /proc/net/udp /proc/net/udp6 2>/dev/null
}

# Describes the process that holds an address's UDP port; prints nothing if the port is free.
describe_port_holder() {
    local inode descriptor pid command
    read -r inode < <(sockets_at "$1") || return 0
    descriptor=$(find /proc/[0-9]*/fd -lname "socket:\[$inode\]" -print -quit 2>/dev/null || true)
    pid=${descriptor#/proc/}
    pid=${pid%%/*}
    if [[ -z $pid ]]; then
        printf 'a process of another user'
        return
    fi
    command=$(tr '\0\n' '  ' 2>/dev/null <"/proc/$pid/cmdline" || true)
    printf 'process %s (%s)' "$pid" "${command:0:70}"
}

# Waits until the process of the peer `$1` has exited. Fails after `$2` seconds.
await_exit() {
    local deadline=$(($(now_in_milliseconds) + $2 * 1000))
    while pid_of "$1" >/dev/null; do
        (($(now_in_milliseconds) < deadline)) || return 1
        sleep 0.01
    done
}

now_in_milliseconds() { print_line $((${EPOCHREALTIME/[.,]/} / 1000)); }

# Asks the given peers to stop, and kills those that have not stopped after 15 s. The limit is that
# long because a service may take 10 s to stop.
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
        if ! await_exit "$id" 2; then
            print_line "${dim}Waiting up to 15 s for peer $id to stop; its service may need the time.$reset" >&2
            if ! await_exit "$id" 13 && pid=$(pid_of "$id"); then
                kill -KILL "$pid" 2>/dev/null || true
                await_exit "$id" 1 || true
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

# Takes the lock that keeps two runs of this script from changing the cluster at once. Exits if the
# other run does not release it within 3 s.
lock() {
    mkdir -p "$run_dir" || fail 73 "$run_dir cannot be created"
    exec 9>>"$run_dir/lock"
    flock -w 3 9 || fail 75 "$(<"$run_dir/lock") is still running; wait for it, or interrupt it"
    printf '%s %s (process %d)\n' "$script" "$command" $$ >"$run_dir/lock"
}

# Queries to the peers ----------------------------------------------------------------------------

# Waits for a leader that a majority agrees on, and sets `leader` and `term`. The arguments are
# passed to `raftctl wait`.
await_leader() {
    local output status=0
    output=$(run_raftctl wait --json "$@" 2>&1) || status=$?
    # Status 78 is a configuration error, such as a missing key file. It does not mean that there is
    # no leader.
    if ((status == 78)); then fail 78 "${output#raftctl: }"; fi
    ((status == 0)) || return 1
    output=$(grep '^{' <<<"$output")
    leader=$(json_value id "$output")
    term=$(json_value term "$output")
}

# Prints the id of a peer that reports that it is a follower.
find_follower() {
    local items report
    split_json "$(run_raftctl state --json 2>/dev/null)"
    for report in "${items[@]}"; do
        if [[ $(json_value role "$report") == follower ]]; then
            json_value id "$report"
            return 0
        fi
    done
    return 1
}

# Sets `peer` to the id of a peer of the running cluster. `$1` is an id, "leader" or "follower".
require_peer() {
    local alive
    require_cluster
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
        peer=$(find_follower) || fail 1 "no follower answers; $script status says why"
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

# Waits until all peers follow the same leader, and sets `leader` and `term`.
await_agreement() {
    local deadline=$((SECONDS + 15))
    until await_leader && (($(run_raftctl state --json | grep -cE "\"leader\":${leader}[,}]") == size)); do
        ((SECONDS < deadline)) ||
            fail 1 "the peers do not agree on a leader after 15 s; $script logs says why"
        sleep 0.02
    done
}

# Waits until the leader has started the service. Without a service, waits until the leader holds
# the lease, which is its time-limited right to run one. Exits if the service cannot be started, and
# sets `service_status_text` if the service has already exited.
await_service() {
    service_status_text=''
    if ((${#service[@]} == 0)); then
        run_raftctl --timeout 5000 wait --here "$leader" >/dev/null || true
        return
    fi
    local deadline=$((SECONDS + 15)) report
    while true; do
        report=$(run_raftctl state --json || true)
        case $report in
        *'"state":"cannot-start"'*)
            fail 69 "$(sed -n 's/.*\(cannot start .*\); retrying.*/\1/p;T;q' "$run_dir/$leader.log")"
            ;;
        *'"state":"running"'*) return ;;
        *'"state":"backing-off"'*)
            service_status_text=", which has exited; see $script logs"
            return
            ;;
        esac
        ((SECONDS < deadline)) || fail 1 "peer $leader does not start the service; see $script logs"
        sleep 0.02
    done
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

# Succeeds if the peers in `ids` can continue with the data in the directory `$1`. They can if they
# are the last members of that data, with peers either added or removed. For example, data of the
# members 1, 2 and 3 can be used by peers 1 to 5, but not by peers 2, 3 and 4.
can_use_data() {
    local members id shared=0
    [[ -e $1/members ]] || return 0
    read -ra members <"$1/members"
    for id in "${ids[@]}"; do
        if is_one_of "$id" "${members[@]}"; then shared=$((shared + 1)); fi
    done
    ((shared == size || shared == ${#members[@]}))
}

record_members() {
    mkdir -p "$data"
    print_line "${ids[*]}" >"$data/members"
}

# Sets `data` to the cluster's data directory. A cluster keeps its data from one start to the next.
# The data includes the membership, so peers with other ids get a directory of their own.
choose_data_directory() {
    local first number=1
    first=$run_dir/data/$(json_value cluster "$configuration")-$size
    data=$first
    until can_use_data "$data"; do
        number=$((number + 1))
        data=$first.$number
    done
    record_members
}

# Starts `$1` peers, or those of cluster.json if `$1` is empty, and waits for a leader. The peers
# are stopped when the script exits, unless the caller clears the EXIT trap.
start_cluster() {
    fail_if_running
    read_cluster_file
    mkdir -p "$run_dir" || fail 73 "$run_dir cannot be created"
    build
    lock
    fail_if_running
    check_cluster_file
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    trap 'exit 129' HUP
    trap 'exit 141' PIPE
    rm -f "$run_dir"/*.log "$run_dir"/*.pid "$run_dir"/*.frozen
    write_configuration "$(derive_configuration "${1:-$file_size}")"
    choose_data_directory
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
  $script play    (break a cluster in your browser)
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

print_pid() {
    require_peer "$1"
    require_process
    print_line "$pid"
}

kill_peer() {
    lock
    require_peer "$1"
    require_process
    kill -KILL "$pid"
    await_exit "$peer" 5 || fail 1 "process $pid does not end"
    rm -f "$run_dir/$peer.frozen"
    print_line "Killed peer $peer (process $pid)."
}

freeze() {
    lock
    require_peer "$1"
    require_process
    if is_frozen "$peer"; then
        print_line "Peer $peer is already frozen (process $pid)."
        return
    fi
    kill -STOP "$pid"
    # A frozen peer cannot report its role, so save how the user named it for "thaw leader".
    print_line "$1" >"$run_dir/$peer.frozen"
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
    *) require_peer "$1" ;;
    esac
    require_process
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
    local derived
    read_cluster_file
    [[ $file_checksum != "$applied_checksum" ]] || return 0
    check_cluster_file
    if [[ $run_dir/cluster.json -ef $checkout/cluster.json ]] && ((file_size != size)); then
        fail 78 "$(display_path "$checkout/cluster.json") now lists $file_size peers, and the cluster has" \
            "$size. To apply that, run $script resize $file_size"
    fi
    derived=$(derive_configuration "$size")
    check_change "$derived"
    write_configuration "$derived"
    reload_peers
    print_line "The peers reload the edited $(display_path "$checkout/cluster.json")."
}

restart() {
    require_cluster
    build
    lock
    # If the id was just added to cluster.json, `apply_edits` exits and explains how to add the
    # peer.
    if ! is_one_of "$1" leader follower "${ids[@]}"; then apply_edits; fi
    require_peer "$1"
    is_one_of "$peer" "${ids[@]}" ||
        fail 1 "peer $peer is leaving the cluster; $script resize $size completes that"
    apply_edits
    save_settings
    stop_peers "$peer"
    start_peers "$peer"
    print_line "Peer $peer runs (process $(pid_of "$peer"))."
}

# Changes the members as the manual describes: writes the new cluster file, reloads the running
# peers, and starts the new ones.
resize() {
    local derived id address members joining=() leaving=()
    require_cluster
    build
    lock
    require_cluster
    [[ -n $(running_ids) ]] || fail 1 "no peer is running any more; $script $1 starts a cluster of $1"
    read_cluster_file
    check_cluster_file
    derived=$(derive_configuration "$1")
    check_change "$derived"
    for id in $(frozen_ids); do
        resume_session "$(pid_of "$id")"
        rm -f "$run_dir/$id.frozen"
        print_line "Thawed peer $id, so that it takes part in the change."
    done
    await_leader --timeout 5s ||
        fail 1 "only a leader can change the members, and there is none; $script status says why"
    # Ask the cluster for its members, because `ids` may include peers from an earlier resize that
    # failed.
    read -ra members < <(json_value members "$(run_raftctl members --json)" | tr '[],' '   ')
    while read -r id address; do
        if ! is_one_of "$id" "${members[@]}" && ! pid_of "$id" >/dev/null; then
            fail_if_port_taken "$address"
            joining+=("$id")
        fi
    done < <(peers_in "$derived")
    write_configuration "$derived"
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

# Prints the given log files in chronological order. A line that the service wrote has no timestamp,
# so it stays after the line that precedes it in its file.
merge_logs() {
    awk 'FNR == 1 { time = "" }
        /^[0-9][0-9][0-9][0-9]-[0-9-]+T[0-9:.]+Z / { time = $1 }
        { print time "\t" $0 }' "$@" | sort -s -t $'\t' -k 1,1 | cut -f 2-
}

logs() {
    local files=("$run_dir"/[0-9]*.log) peer=$1
    ((${#files[@]} > 0)) || fail 1 "no cluster has been started yet; $script starts one"
    if [[ $peer == leader || $peer == follower ]]; then require_peer "$peer"; fi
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

# Prints the entry of `raftctl history` about the leader of a term.
history_of_term() {
    local items entry
    split_json "$(run_raftctl history --json)"
    for entry in "${items[@]}"; do
        if [[ $(json_value term "$entry") == "$1" ]]; then print_line "$entry"; fi
    done
}

# Prints how the peers found out that they needed a leader, given an entry of `raftctl history`.
describe_cause() {
    local cause
    cause=$(json_value cause "$1")
    case $cause in
    # Probing is off, so only the leader's guard process can have reported that the leader died.
    refused) print_line "its guard process saw it die and sent TimeoutNow, so nobody had to time out" ;;
    timeout) print_line "nobody told the others: they heard no heartbeat for an election timeout" ;;
    *) print_line "raftctl history gives the cause of the election as \"${cause:-unknown}\"" ;;
    esac
}

# Prints how long there was no leader, given an entry of `raftctl history`.
describe_gap() {
    local gap bound=''
    gap=$(json_value nobodyBeforeMilliseconds "$1")
    case $(json_value nobodyBeforeIs "$1") in
    atMost) bound='at most ' ;;
    atLeast) bound='at least ' ;;
    esac
    if [[ -n $gap ]]; then
        print_line "no leader for $green$bound$gap ms$reset"
    else
        print_line "no leader for an unknown time"
    fi
}

# Runs round `$1` of the demo. Sends the signal `$2`, which is KILL or STOP, to the leader at a
# random moment between two heartbeats. Then reports the election, and brings the old leader back.
fail_over() {
    local old=$leader pid action='kill -9' entry
    if [[ $2 == STOP ]]; then action='freeze (kill -STOP)'; fi
    pid=$(pid_of "$old") || fail 1 "peer $old has exited unexpectedly; see $script logs"
    print_line "${bold}$1.$reset $action peer $old, the leader of term $term (process $pid)"
    sleep "0.$((RANDOM % 900 + 100))"
    kill "-$2" "$pid"
    await_leader --timeout 15s --term-after "$term" --not "$old" ||
        fail 1 "no new leader after 15 s; see $script logs"
    entry=$(history_of_term "$term")
    print_line "   $(describe_cause "$entry")"
    print_line "   $(describe_gap "$entry"), then the others agree: peer $leader leads term $term"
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
    local deadline=$((SECONDS + 10)) url=''
    : >"$run_dir/page"
    "$bin/raftctl" serve --json --config "$run_dir/running.json" --listen 127.0.0.1:0 \
        >"$run_dir/page" 2>&1 </dev/null 9>&- &
    page_pid=$!
    until [[ -n $url ]]; do
        if ! kill -0 "$page_pid" 2>/dev/null || ((SECONDS >= deadline)); then
            fail 1 "there is no page: $(tail -n 1 "$run_dir/page")"
        fi
        sleep 0.01
        url=$(json_value url "$(grep '^{' "$run_dir/page" || true)")
    done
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
    start_cluster "$1"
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
    mkdir -p "$run_dir" || fail 73 "$run_dir cannot be made"
    programs+=(raftplay)
    build
    exec "$bin/raftplay" --peers "${1:-5}" --lessons "$checkout/lessons"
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
    RAFT_COMMAND=$script exec "$checkout/.packaging/install.sh" "$command" "${operands[@]}" "${options[@]}"
fi
if is_one_of -h "${options[@]}" || is_one_of --help "${options[@]}"; then command=help; fi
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
    allow_options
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
    pid) print_pid "$operand" ;;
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
