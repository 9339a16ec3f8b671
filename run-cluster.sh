#!/usr/bin/env bash
# Runs a cluster of raftd peers on this machine: see usage below, or run-cluster.sh help.
#
# Its files are in .run beside this script:
#
#   ID.log, ID.pid, data/  the log, the process id and the data directory of each peer
#   cluster-N.json         cluster.json as it was last applied, with exactly N peers
#   running.json           a link to the cluster-N.json of the running cluster
#   cluster.json           the link that the peers read, which also identifies their processes
#   settings               what else is needed to restart a peer
#
# Only start, demo, restart and resize read the checkout's cluster.json, so a bad edit never puts
# the peers out of reach. raftctl finds the cluster by these files too: see ScriptCluster.swift.
set -euo pipefail
shopt -s nullglob
given_locale=${LC_ALL:-}
export LC_ALL=C

top=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)
run=$top/.run
me=$0
page=''
# The directory with the programs.
bin=''
# The command that runs on the leader, and the directory in which it runs.
service=()
service_directory=$PWD
# The ids of the cluster's peers, and the address of each id.
ids=()
declare -A addresses=()

usage() {
    cat <<EOF
usage: $me [start] [N] [-- COMMAND...]
           start the peers of cluster.json, or N peers (3 to 5), and run
           COMMAND on the leader only
       $me status, state   who leads, as each peer sees it
       $me kill ID         kill -9 a peer
       $me freeze ID       suspend a peer, as if it hung (SIGSTOP)
       $me thaw ID         let a frozen peer continue
       $me restart ID      stop a peer if it runs, and start it
       $me resize N        change the number of peers (3 to 5)
       $me pid ID          print the process id of a peer
       $me logs [-f] [ID]  print the logs; -f follows them
       $me stop            stop all peers
       $me demo [--page] [N] [-- COMMAND...]
           kill three leaders and freeze a fourth, and show how each one is
           replaced; --page shows it in a browser as well
       $me install [--prefix DIR]
           build a release, and install programs, manual pages, completions and
           systemd units (default /usr/local)
       $me uninstall [--prefix DIR]
           remove what install has put there
       $me package [FILE]
           make a Debian package or, if FILE ends in .tar.gz, an archive

ID is the id of a peer, or the word "leader" or "follower".
restart and resize also apply your edits of cluster.json.
EOF
}

# Messages --------------------------------------------------------------------------------------

bold='' dim='' green='' red='' plain=''
if [[ -t 1 && -t 2 && -z ${NO_COLOR:-} && ${TERM:-dumb} != dumb ]]; then
    bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' plain=$'\e[0m'
fi

say() { printf '%s\n' "$*"; }

# Prints the reason and the remedy, and exits with status `$1`.
refuse() {
    local status=$1
    shift
    printf '%s%s: %s%s\n' "$red" "${me##*/}" "$*" "$plain" >&2
    exit "$status"
}

misused() {
    # A script with Windows line endings adds a carriage return to its arguments.
    local reason=${*//$'\r'/\\r}
    printf '%s%s: %s%s\n' "$red" "${me##*/}" "${reason//[[:cntrl:]]/?}" "$plain" >&2
    printf 'For help, run: %s help\n' "$me" >&2
    exit 64
}

# Prints a path as you would type it: relative if possible, quoted if necessary.
typed() { printf '%q' "$(realpath --no-symlinks --relative-base="$PWD" -- "$1")"; }

# Prints the arguments with commas between them.
comma_separated() {
    local text
    printf -v text '%s, ' "$@"
    say "${text%, }"
}

# Whether `$1` is one of the other arguments.
is_among() {
    local candidate
    for candidate in "${@:2}"; do
        if [[ $candidate == "$1" ]]; then return 0; fi
    done
    return 1
}

# The programs ----------------------------------------------------------------------------------

# Whether both programs exist and no source is newer than `$2` (by default, than either program).
# The documentation in Sources is no part of the programs.
is_built() {
    local bin=$1 stamp=${2:-} since newer
    [[ -x $bin/raftd && -x $bin/raftctl ]] || return 1
    for since in "${stamp:-$bin/raftd}" "${stamp:-$bin/raftctl}"; do
        [[ -e $since ]] || return 1
        newer=$(find "$top/Package.swift" "$top/Sources" -name '*.docc' -prune -o \
            -type f ! -name '*.md' -newer "$since" -print -quit)
        [[ -z $newer ]] || return 1
    done
}

# Copies a build's output. On a terminal, it also shows the latest step in one line, which it erases
# at the end.
show_progress() {
    local line
    if [[ ! -t 2 || ${TERM:-dumb} == dumb ]]; then
        cat
        return
    fi
    while IFS= read -r line; do
        say "$line"
        if [[ $line == \[[0-9]* ]]; then printf '\r\e[K%s' "${line:0:70}" >&2; fi
    done
    printf '\r\e[K' >&2
}

# Runs a build, and prints its output only if it fails. The compiler's remarks would only confuse.
quietly() {
    local output
    if ! output=$("$@" 2>&1 | show_progress); then
        say "$output"
        return 1
    fi
}

# Finds the programs, or builds them in debug mode, which compiles faster.
build() {
    bin=$top/.build/release
    if is_built "$bin"; then return; fi
    bin=$top/.build/debug
    if is_built "$bin" "$run/built"; then return; fi
    command -v swift >/dev/null ||
        refuse 69 "needs Swift 6.3 or later to build raftd: https://www.swift.org/install"
    if [[ -x $bin/raftd ]]; then
        say "${dim}Building raftd and raftctl, unless they are up to date.$plain" >&2
    else
        say "${dim}Building raftd and raftctl; the first time takes a minute or two.$plain" >&2
    fi
    # The stamp has the time at which the build began, so an edit during the build counts as newer.
    touch "$run/building.$$"
    if ! quietly env RAFT_ONLY=raftd,raftctl swift build --package-path "$top" >&2; then
        rm "$run/building.$$"
        refuse 70 "raftd and raftctl could not be built; see above"
    fi
    mv "$run/building.$$" "$run/built"
}

# Builds only if raftctl is gone, so that `status` does not start a rebuild after an edit.
need_raftctl() { [[ -x $bin/raftctl ]] || build; }

# Runs raftctl as a user in the checkout would, so that both see the same cluster.
ctl() { env --chdir="$top" --unset=RAFT_CONFIG "$bin/raftctl" "$@"; }

# JSON ------------------------------------------------------------------------------------------

# Sets the array `items` to the members of a JSON object or the elements of a list, without the
# white space between their tokens. It does not look for mistakes: raftctl does that.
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

# Prints the member `$1` of the JSON object `$2`, without quotation marks; nothing if it is null.
json_value() {
    local items member value
    split_json "$2"
    for member in "${items[@]}"; do
        if [[ $member == "\"$1\":"* && $member != "\"$1\":null" ]]; then
            value=${member#*:}
            value=${value#\"}
            say "${value%\"}"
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
        say "$(json_value id "$entry") $(json_value address "$entry")"
    done
}

# Whether a host is this machine. If no tool lists the machine's addresses, raftd will find out.
is_local() {
    local host=${1//[][]/} own address
    if [[ $host =~ ^(127\.[0-9.]+|::1|localhost)$ ]]; then return 0; fi
    own=$(ip -o address 2>/dev/null || hostname -I 2>/dev/null) || return 0
    for address in "${host%\%*}" $(getent ahosts "$host" | cut -d ' ' -f 1); do
        if [[ $address =~ ^127\.[0-9.]+$ || " ${own//\// } " == *" $address "* ]]; then return 0; fi
    done
    return 1
}

# Sets `file_text` and `file_checksum` from cluster.json; exits if a peer is on another machine.
read_file() {
    local file=$top/cluster.json id address
    [[ -e $file ]] || refuse 78 "$(typed "$file") is missing; git can restore it"
    [[ -f $file && -r $file ]] || refuse 78 "$(typed "$file") cannot be read"
    file_checksum=$(cksum <"$file")
    # raftd also accepts UTF-16, in which some Windows editors save.
    case $(od -An -tx1 -N2 "$file") in
    ' ff fe' | ' fe ff') file_text=$(iconv -f UTF-16 -t UTF-8 "$file" || true) ;;
    *) file_text=$(tr -d '\0' <"$file") ;;
    esac
    while read -r id address; do
        if [[ $address =~ ^(.+):[0-9]+$ ]] && ! is_local "${BASH_REMATCH[1]}"; then
            refuse 78 "peer $id in $(typed "$file") is at $address, which is not on this machine." \
                "This script starts all peers here, so give them addresses such as 127.0.0.1:7001"
        fi
    done < <(peers_in "$file_text")
}

# Sets `file_size` to the number of peers in cluster.json; exits if the file cannot be used.
check_file() {
    local file=$top/cluster.json answer status=0
    # raftctl exits with 78 for a mistake in the file or its key file, and describes the mistake.
    answer=$(ctl --config cluster.json --timeout 1ms leader 2>&1) || status=$?
    if ((status == 78)); then
        answer=${answer#raftctl: }
        refuse 78 "${answer%; name another file*}"
    fi
    file_size=$(peers_in "$file_text" | wc -l)
    ((file_size >= 3 && file_size <= 5)) ||
        refuse 78 "$(typed "$file") must list 3 to 5 peers for this script, but lists $file_size"
}

# Prints the `peers` of cluster.json for a cluster of `$1`, one per line: the first ones of the
# file, and then new ones on the ports after the highest one.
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

# Prints cluster.json for a cluster of `$1` peers, as a file in .run. A cluster of five has to be
# configured as five, or its majority would be wrong.
derive() {
    local items member directory=${top//\\/\\\\}
    directory=${directory//\"/\\\"}
    say '{'
    split_json "$file_text"
    for member in "${items[@]}"; do
        case $member in
        '"peers":'*) continue ;;
        '"probing":'*) if [[ $command == demo ]]; then continue; fi ;;
        '"keyFile":"'[!/]*) member="\"keyFile\":\"$directory/${member#*:\"}" ;;
        esac
        say "  $member,"
    done
    # With probing, the followers would notice a frozen leader before their election timeout.
    if [[ $command == demo ]]; then say '  "probing":false,'; fi
    say '  "peers":['
    derive_peers "$1" | sed 's/^/    /; $!s/$/,/'
    say '  ]'
    say '}'
}

# Makes a derived configuration the one that the peers read at their next start or SIGHUP.
write_configuration() {
    local name key target
    name=cluster-$(peers_in "$1" | wc -l).json
    say "$1" >"$run/$name.new"
    mv "$run/$name.new" "$run/$name"
    ln -sfn "$name" "$run/running.json"
    load_configuration
    key=$(json_value keyFile "$file_text")
    if ((size == file_size)) && [[ $command != demo ]]; then
        # The peers read cluster.json itself, so that an edit and SIGHUP reload them.
        target=../cluster.json
    elif [[ $key == [!/]* ]]; then
        # The peers keep the relative path, or after a resize they would take it for a new key file.
        target=relative-key.json
        {
            say "{\"keyFile\":\"$key\","
            sed '1d; /^  "keyFile":/d' "$run/$name"
        } >"$run/$target"
    else
        target=$name
    fi
    ln -sfn "$target" "$run/cluster.json"
    applied_checksum=$file_checksum
}

# Sets `configuration`, `ids`, `addresses` and `size` to those of the running cluster.
load_configuration() {
    local id address
    configuration=$(<"$run/running.json")
    ids=()
    while read -r id address; do
        ids+=("$id")
        addresses[$id]=$address
    done < <(peers_in "$configuration")
    size=${#ids[@]}
}

save_settings() {
    printf '%s\0' "$bin" "$data" "$applied_checksum" "$service_directory" "${service[@]}" \
        >"$run/settings"
}

load_settings() {
    local settings
    mapfile -d '' -t settings <"$run/settings"
    bin=${bin:-${settings[0]}}
    data=${settings[1]}
    applied_checksum=${settings[2]}
    service_directory=${settings[3]}
    service=("${settings[@]:4}")
}

# Loads the cluster that was started and not stopped since; exits if there is none.
need_cluster() {
    if [[ -r $run/running.json && -r $run/settings ]]; then
        load_configuration
        load_settings
    elif [[ -n $(running) ]]; then
        refuse 1 "peers are running, but their files in $(typed "$run") are gone; $me stop stops them"
    else
        refuse 1 "no cluster is running; $me starts one"
    fi
}

# Prints a setting of a configuration, or its default.
setting() {
    local value
    value=$(json_value "$1" "$2")
    case $1 in
    heartbeatMilliseconds) say "${value:-100}" ;;
    electionTimeoutMilliseconds) say "${value:-[300,600]}" ;;
    *) say "$value" ;;
    esac
}

# Exits unless the running cluster can change to the derived configuration `$1` without a stop.
check_change() {
    local key shared file advice="To apply that, run $me stop and then $me"
    file=$(typed "$top/cluster.json")
    for key in cluster heartbeatMilliseconds electionTimeoutMilliseconds keyFile; do
        [[ $(setting "$key" "$1") == "$(setting "$key" "$configuration")" ]] ||
            refuse 78 "\"$key\" has changed in $file, and all peers must agree on it. $advice"
    done
    # Peers may join or leave, but not both at once, and the others keep their addresses.
    shared=$({ peers_in "$1" && peers_in "$configuration"; } | sort | uniq -d | wc -l)
    ((shared == size || shared == $(peers_in "$1" | wc -l))) ||
        refuse 78 "the ids or addresses in $file differ from those of the running peers. $advice"
}

# The processes ---------------------------------------------------------------------------------

# Prints the id of the peer that process `$1` is; fails for any other process.
peer_of_process() {
    local arguments
    { mapfile -d '' -t arguments <"/proc/$1/cmdline"; } 2>/dev/null || return 1
    [[ ${arguments[0]:-} == */raftd && ${arguments[*]:1:3} == "--config $run/cluster.json --id" ]] ||
        return 1
    say "${arguments[4]}"
}

# Prints the id and the pid of each running peer. It needs none of the files in .run.
peer_processes() {
    local path pid id
    for path in $(grep -lsxzF -- "$run/cluster.json" /proc/[0-9]*/cmdline || true); do
        pid=${path//[^0-9]/}
        if id=$(peer_of_process "$pid"); then say "$id $pid"; fi
    done
}

# Prints the ids of the running peers.
running() { peer_processes | cut -d ' ' -f 1 | sort -nu; }

# Prints the pid of a running peer. Searches all processes if the pid file is wrong or missing.
pid_of() {
    local pid=''
    { read -r pid <"$run/$1.pid"; } 2>/dev/null || true
    if [[ ! $pid =~ ^[0-9]+$ || $(peer_of_process "$pid") != "$1" ]]; then
        pid=$(peer_processes | awk -v id="$1" '$1 == id && !found++ { print $2 }')
    fi
    # A bare return in a trap would give the status from before the trap.
    [[ -n $pid ]] || return 1
    say "$pid"
}

is_frozen() {
    local pid
    pid=$(pid_of "$1") && grep -qs '^State:.T' "/proc/$pid/status"
}

# Prints the ids of the frozen peers.
frozen() {
    local id
    for id in $(running); do
        if is_frozen "$id"; then say "$id"; fi
    done
}

# Sends SIGCONT to the stopped processes in the session of raftd `$1`: to raftd itself, and to its
# guard and its service if somebody has stopped those too.
resume_session() {
    local path
    kill -CONT "$1" 2>/dev/null || true
    for path in $(grep -lsE "\) T [0-9]+ [0-9]+ $1 " /proc/[0-9]*/stat || true); do
        kill -CONT "${path//[^0-9]/}" 2>/dev/null || true
    done
}

# Starts peers and waits until they listen; exits if one fails to start. Each peer gets its own
# session, so that the terminal's input and signals reach only this script. The service finds
# raftctl in its PATH.
launch() {
    local id key keys=()
    local -A child=()
    # raftd would look for a relative key file beside the link, not beside cluster.json.
    key=$(json_value keyFile "$configuration")
    if [[ -n $key ]]; then keys=(--key-file "$(LC_ALL=C.UTF-8 printf '%b' "${key//\\\"/\"}")"); fi
    for id in "$@"; do
        setsid env --chdir="$service_directory" LC_ALL="$given_locale" PATH="$bin:$PATH" \
            "$bin/raftd" --config "$run/cluster.json" --id "$id" --data-dir "$data/$id" "${keys[@]}" \
            ${service[0]+--} "${service[@]}" \
            >>"$run/$id.log" 2>&1 </dev/null 9>&- &
        child[$id]=$!
        disown $!
        printf '%s\n' $! >"$run/$id.pid"
    done
    for id in "$@"; do
        until listens "${child[$id]}" "$id"; do
            kill -0 "${child[$id]}" 2>/dev/null || explain "$id"
            sleep 0.01
        done
    done
}

# Whether a process has the socket of a peer.
listens() {
    local inode
    for inode in $(sockets_at "${addresses[$2]}"); do
        if [[ -n $(find "/proc/$1/fd" -lname "socket:\[$inode\]" 2>/dev/null) ]]; then return; fi
    done
    return 1
}

# Exits if another process has the port of an address.
refuse_if_taken() {
    local holder
    holder=$(holder_of "$1")
    [[ -z $holder ]] ||
        refuse 71 "port ${1##*:} is taken by $holder; stop that first, or change the addresses in" \
            "$(typed "$top/cluster.json")"
}

# Prints why a peer did not start, and exits with the matching status.
explain() {
    local line
    refuse_if_taken "${addresses[$1]}"
    line=$(tail -n 1 "$run/$1.log")
    refuse 1 "peer $1 did not start: ${line#raftd: }"
}

# Prints the inodes of the sockets bound to an address's UDP port, one per line. For an IPv4
# address, only sockets bound to that address or to the wildcard count.
sockets_at() {
    local host=${1%:*} place='' part
    if [[ $host =~ ^[0-9.]+$ ]]; then
        for part in ${host//./ }; do place=$(printf '%02X' "$part")$place; done
    fi
    awk -v port=":$(printf '%04X' "${1##*:}")" -v place="$place" '
        substr($2, length($2) - 4) != port { next }
        { at = substr($2, 1, length($2) - 5) }
        place == "" || at == place || at ~ /^0+$/ { print $10 }' \
        /proc/net/udp /proc/net/udp6 2>/dev/null
}

# Describes the process that holds an address's UDP port; prints nothing if the port is free.
holder_of() {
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

# Waits until a peer's process is gone; fails after `$2` seconds.
await_exit() {
    local deadline=$(($(milliseconds) + $2 * 1000))
    while pid_of "$1" >/dev/null; do
        (($(milliseconds) < deadline)) || return 1
        sleep 0.01
    done
}

milliseconds() { say $((${EPOCHREALTIME/[.,]/} / 1000)); }

# Asks these peers to stop, and kills those that do not within 15 s: a service may take 10 s.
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
            say "${dim}Waiting up to 15 s for peer $id to stop; its service may need the time.$plain" >&2
            if ! await_exit "$id" 13 && pid=$(pid_of "$id"); then
                kill -KILL "$pid" 2>/dev/null || true
                await_exit "$id" 1 || true
            fi
        fi
        rm -f "$run/$id.pid" "$run/$id.frozen"
    done
}

# Sends SIGHUP to the running peers, which then read their configuration again.
reload_peers() {
    local id pid
    for id in $(running); do
        if pid=$(pid_of "$id"); then kill -HUP "$pid"; fi
    done
}

# Takes the script's lock; exits if another command does not release it soon.
lock() {
    mkdir -p "$run" || refuse 73 "$run cannot be made"
    exec 9>>"$run/lock"
    flock -w 3 9 || refuse 75 "$(<"$run/lock") is still running; wait for it, or interrupt it"
    printf '%s %s (process %d)\n' "$me" "$command" $$ >"$run/lock"
}

# What the peers say ------------------------------------------------------------------------------

# Sets `leader` and `term` to those that a majority agrees on. The arguments go to `raftctl wait`.
await_leader() {
    local answer status=0
    answer=$(ctl wait --json "$@" 2>&1) || status=$?
    # For example, the key file is gone. That says nothing about the leader.
    if ((status == 78)); then refuse 78 "${answer#raftctl: }"; fi
    ((status == 0)) || return 1
    answer=$(grep '^{' <<<"$answer")
    leader=$(json_value id "$answer")
    term=$(json_value term "$answer")
}

# Prints the id of a peer that says that it is a follower.
find_follower() {
    local items report
    split_json "$(ctl state --json 2>/dev/null)"
    for report in "${items[@]}"; do
        if [[ $(json_value role "$report") == follower ]]; then
            json_value id "$report"
            return 0
        fi
    done
    return 1
}

# Sets `peer` to the id of a peer of the running cluster; `$1` is an id, "leader" or "follower".
need_peer() {
    local alive
    need_cluster
    mapfile -t alive < <(running)
    case $1 in
    leader)
        need_raftctl
        # An election may be under way, for example just after another kill.
        await_leader --timeout 2s || refuse 1 "there is no leader; $me status says why"
        peer=$leader
        ;;
    follower)
        need_raftctl
        peer=$(find_follower) || refuse 1 "no follower answers; $me status says why"
        ;;
    *)
        is_among "$1" "${ids[@]}" "${alive[@]}" ||
            misused "there is no peer $1; this cluster has $(comma_separated "${ids[@]}")"
        peer=$1
        ;;
    esac
}

# Sets `pid` to the process of `peer`; exits if the peer is not running.
need_process() {
    pid=$(pid_of "$peer") || refuse 1 "peer $peer is not running; $me restart $peer starts it"
}

# Waits until all peers follow the same leader, and sets `leader` and `term`.
await_agreement() {
    local deadline=$((SECONDS + 15))
    until await_leader && (($(ctl state --json | grep -cE "\"leader\":${leader}[,}]") == size)); do
        ((SECONDS < deadline)) ||
            refuse 1 "the peers do not agree on a leader after 15 s; $me logs says why"
        sleep 0.02
    done
}

# Waits until the leader has started the service, or holds the lease if there is no service.
# Exits if the service cannot be started, and sets `service_remark` if it has exited already.
await_service() {
    service_remark=''
    if ((${#service[@]} == 0)); then
        ctl --timeout 5000 wait --here "$leader" >/dev/null || true
        return
    fi
    local deadline=$((SECONDS + 15)) report
    while true; do
        report=$(ctl state --json || true)
        case $report in
        *'"state":"cannot-start"'*)
            refuse 69 "$(sed -n 's/.*\(cannot start .*\); retrying.*/\1/p;T;q' "$run/$leader.log")"
            ;;
        *'"state":"running"'*) return ;;
        *'"state":"backing-off"'*)
            service_remark=", which has exited; see $me logs"
            return
            ;;
        esac
        ((SECONDS < deadline)) || refuse 1 "peer $leader does not start the service; see $me logs"
        sleep 0.02
    done
}

# The commands ------------------------------------------------------------------------------------

refuse_if_running() {
    [[ -z $(running) ]] ||
        refuse 1 "a cluster is already running; $me status shows it, and $me stop stops it"
}

# Stops all peers, and sets `stopped` to their ids.
stop_cluster() {
    mapfile -t stopped < <(running)
    stop_peers "${stopped[@]}"
    rm -f "$run/running.json" "$run"/*.pid "$run"/*.frozen
}

# Stops everything that the script started, however the script exits.
clean_up() {
    trap '' INT TERM HUP PIPE
    if [[ -n $page ]]; then kill "$page" 2>/dev/null || true; fi
    stop_cluster || true
}

# Whether the peers in `ids` can continue with the data in directory `$1`: they are its last
# members, only with more or fewer peers.
can_use_data() {
    local members id shared=0
    [[ -e $1/members ]] || return 0
    read -ra members <"$1/members"
    for id in "${ids[@]}"; do
        if is_among "$id" "${members[@]}"; then shared=$((shared + 1)); fi
    done
    ((shared == size || shared == ${#members[@]}))
}

record_members() {
    mkdir -p "$data"
    say "${ids[*]}" >"$data/members"
}

# Sets `data`. A cluster keeps its data from one start to the next, but the data remembers the
# members, so peers with other ids get a directory of their own.
choose_data_directory() {
    local first number=1
    first=$run/data/$(json_value cluster "$configuration")-$size
    data=$first
    until can_use_data "$data"; do
        number=$((number + 1))
        data=$first.$number
    done
    record_members
}

# Starts `$1` peers, or those of cluster.json, and waits for a leader. The peers are stopped when
# the script exits, unless the caller clears the EXIT trap.
start_all() {
    refuse_if_running
    read_file
    mkdir -p "$run" || refuse 73 "$run cannot be made"
    build
    lock
    refuse_if_running
    check_file
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    trap 'exit 129' HUP
    trap 'exit 141' PIPE
    rm -f "$run"/*.log "$run"/*.pid "$run"/*.frozen
    write_configuration "$(derive "${1:-$file_size}")"
    choose_data_directory
    save_settings
    launch "${ids[@]}"
    await_leader --timeout 15s || refuse 1 "no leader after 15 s; $me logs says why"
    # If the last run was resized, its data still has the members of that size.
    ctl members --wait --timeout 5s >/dev/null 2>&1 || true
    await_agreement
    await_service
}

start() {
    start_all "$1"
    trap - EXIT
    local raftctl
    raftctl=$(typed "$bin/raftctl")
    if [[ ! . -ef $top || -n ${RAFT_CONFIG:-} ]]; then
        raftctl+=" --config $(typed "$run/running.json")"
    fi
    ctl state
    cat <<EOF

${bold}Next:$plain
  $raftctl state
  $me kill leader
  $me restart $leader
  $me resize $((size == 5 ? 3 : 5))
  $me logs
  $me stop
EOF
}

status() {
    local id
    need_cluster
    [[ -n $(running) ]] || refuse 1 "no peer is running any more; $me starts a cluster"
    need_raftctl
    for id in $(frozen); do
        say "${dim}Peer $id is frozen; $me thaw $id lets it continue.$plain" >&2
    done
    ctl state
}

stop() {
    lock
    stop_cluster
    case ${#stopped[@]} in
    0) say "No cluster is running." ;;
    1) say "Stopped 1 peer." ;;
    *) say "Stopped ${#stopped[@]} peers." ;;
    esac
}

print_pid() {
    need_peer "$1"
    need_process
    say "$pid"
}

kill_peer() {
    lock
    need_peer "$1"
    need_process
    kill -KILL "$pid"
    await_exit "$peer" 5 || refuse 1 "process $pid does not end"
    rm -f "$run/$peer.frozen"
    say "Killed peer $peer (process $pid)."
}

freeze() {
    lock
    need_peer "$1"
    need_process
    if is_frozen "$peer"; then
        say "Peer $peer is already frozen (process $pid)."
        return
    fi
    kill -STOP "$pid"
    # A frozen peer cannot tell its role, which "thaw leader" needs.
    say "$1" >"$run/$peer.frozen"
    say "Froze peer $peer (process $pid); $me thaw $peer lets it continue."
}

# Sets `peer` to the peer that was frozen as "leader" or "follower", or else to the only one that
# was frozen by its id or by hand.
need_frozen_peer() {
    local id role all candidates=()
    mapfile -t all < <(frozen)
    ((${#all[@]} > 0)) || refuse 1 "no peer is frozen"
    for id in "${all[@]}"; do
        role=$(cat "$run/$id.frozen" 2>/dev/null || true)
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
        refuse 1 "no peer was frozen as the $1; name a frozen peer: $(comma_separated "${all[@]}")"
    peer=${candidates[0]}
}

thaw() {
    lock
    case $1 in
    leader | follower) need_frozen_peer "$1" ;;
    *) need_peer "$1" ;;
    esac
    need_process
    if is_frozen "$peer"; then
        resume_session "$pid"
        say "Thawed peer $peer (process $pid)."
    else
        say "Peer $peer is not frozen."
    fi
    rm -f "$run/$peer.frozen"
}

# Gives an edited cluster.json to all running peers, so that they do not differ from a restarted
# one. Exits if that needs more than a reload.
apply_edits() {
    local derived
    read_file
    [[ $file_checksum != "$applied_checksum" ]] || return 0
    check_file
    if [[ $run/cluster.json -ef $top/cluster.json ]] && ((file_size != size)); then
        refuse 78 "$(typed "$top/cluster.json") now lists $file_size peers, and the cluster has" \
            "$size. To apply that, run $me resize $file_size"
    fi
    derived=$(derive "$size")
    check_change "$derived"
    write_configuration "$derived"
    reload_peers
    say "The peers reload the edited $(typed "$top/cluster.json")."
}

restart() {
    need_cluster
    build
    lock
    # If the id is new in cluster.json, this explains how to add the peer.
    if ! is_among "$1" leader follower "${ids[@]}"; then apply_edits; fi
    need_peer "$1"
    is_among "$peer" "${ids[@]}" ||
        refuse 1 "peer $peer is leaving the cluster; $me resize $size completes that"
    apply_edits
    save_settings
    stop_peers "$peer"
    launch "$peer"
    say "Peer $peer runs (process $(pid_of "$peer"))."
}

# Changes the members as the manual says: the new file, a reload, and a start of the new peers.
resize() {
    local derived id address members joining=() leaving=()
    need_cluster
    build
    lock
    need_cluster
    [[ -n $(running) ]] || refuse 1 "no peer is running any more; $me $1 starts a cluster of $1"
    read_file
    check_file
    derived=$(derive "$1")
    check_change "$derived"
    for id in $(frozen); do
        resume_session "$(pid_of "$id")"
        rm -f "$run/$id.frozen"
        say "Thawed peer $id, so that it takes part in the change."
    done
    await_leader --timeout 5s ||
        refuse 1 "only a leader can change the members, and there is none; $me status says why"
    # `ids` is no substitute for the members: it has the peers of an earlier resize that failed.
    read -ra members < <(json_value members "$(ctl members --json)" | tr '[],' '   ')
    while read -r id address; do
        if ! is_among "$id" "${members[@]}" && ! pid_of "$id" >/dev/null; then
            refuse_if_taken "$address"
            joining+=("$id")
        fi
    done < <(peers_in "$derived")
    write_configuration "$derived"
    save_settings
    reload_peers
    launch "${joining[@]}"
    ctl members --wait --timeout 15s ||
        refuse 1 "the members have not changed yet; fix the above, and run $me resize $size again"
    record_members
    for id in $(running); do
        if ! is_among "$id" "${ids[@]}"; then leaving+=("$id"); fi
    done
    stop_peers "${leaving[@]}"
    for id in "${leaving[@]}"; do say "Stopped peer $id, which is no longer a member."; done
}

# Prints logs in the order of time. A line of the service has no time, so it follows the line
# before it.
merge() {
    awk 'FNR == 1 { time = "" }
        /^[0-9][0-9][0-9][0-9]-[0-9-]+T[0-9:.]+Z / { time = $1 }
        { print time "\t" $0 }' "$@" | sort -s -t $'\t' -k 1,1 | cut -f 2-
}

logs() {
    local files=("$run"/[0-9]*.log) peer=$1
    ((${#files[@]} > 0)) || refuse 1 "no cluster has been started yet; $me starts one"
    if [[ $peer == leader || $peer == follower ]]; then need_peer "$peer"; fi
    if [[ -n $peer ]]; then
        files=("$run/$peer.log")
        [[ -e ${files[0]} ]] || misused "there is no log of a peer $peer"
    fi
    if is_among -f "${options[@]}"; then
        exec tail -q -n +1 -F "${files[@]}" 2>/dev/null
    fi
    merge "${files[@]}"
}

# The demo --------------------------------------------------------------------------------------

# Prints the entry of `raftctl history` about the leader of a term.
history_of_term() {
    local items entry
    split_json "$(ctl history --json)"
    for entry in "${items[@]}"; do
        if [[ $(json_value term "$entry") == "$1" ]]; then say "$entry"; fi
    done
}

# Prints how the peers found out that they needed a leader, given an entry of `raftctl history`.
describe_cause() {
    local cause
    cause=$(json_value cause "$1")
    case $cause in
    # Probing is off, so only the guard can have reported the death.
    refused) say "its guard process saw it die and sent TimeoutNow, so nobody had to time out" ;;
    timeout) say "nobody told the others: they heard no heartbeat for an election timeout" ;;
    *) say "raftctl history gives the cause of the election as \"${cause:-unknown}\"" ;;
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
        say "no leader for $green$bound$gap ms$plain"
    else
        say "no leader for an unknown time"
    fi
}

# Round `$1` of the demo: sends the signal `$2`, KILL or STOP, to the leader at a random moment
# between two heartbeats, reports the election, and brings the peer back.
fail_over() {
    local old=$leader pid action='kill -9' entry
    if [[ $2 == STOP ]]; then action='freeze (kill -STOP)'; fi
    pid=$(pid_of "$old") || refuse 1 "peer $old has exited unexpectedly; see $me logs"
    say "${bold}$1.$plain $action peer $old, the leader of term $term (process $pid)"
    sleep "0.$((RANDOM % 900 + 100))"
    kill "-$2" "$pid"
    await_leader --timeout 15s --term-after "$term" --not "$old" ||
        refuse 1 "no new leader after 15 s; see $me logs"
    entry=$(history_of_term "$term")
    say "   $(describe_cause "$entry")"
    say "   $(describe_gap "$entry"), then the others agree: peer $leader leads term $term"
    await_service
    if ((${#service[@]} > 0)); then say "   peer $leader has started the service$service_remark"; fi
    if [[ $2 == STOP ]]; then kill -CONT "$pid"; else launch "$old"; fi
    await_agreement
    if [[ $leader == "$old" ]]; then
        say "   peer $old is back and leads again"
    else
        say "   peer $old is back and follows peer $leader"
    fi
}

# Serves the live page until the script exits, and prints its URL.
serve_page() {
    local deadline=$((SECONDS + 10)) url=''
    : >"$run/page"
    "$bin/raftctl" serve --json --config "$run/running.json" --listen 127.0.0.1:0 \
        >"$run/page" 2>&1 </dev/null 9>&- &
    page=$!
    until [[ -n $url ]]; do
        if ! kill -0 "$page" 2>/dev/null || ((SECONDS >= deadline)); then
            refuse 1 "there is no page: $(tail -n 1 "$run/page")"
        fi
        sleep 0.01
        url=$(json_value url "$(grep '^{' "$run/page" || true)")
    done
    say "${bold}Open $url$plain and watch."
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
    start_all "$1"
    say "Peer $leader leads term $term of a cluster of $size."
    say "${dim}Probing is off, so a silent leader is noticed only by an election timeout.$plain"
    if is_among --page "${options[@]}"; then
        serve_page
        await_viewer "kill the leader"
    fi
    for signal in KILL KILL KILL STOP; do
        round=$((round + 1))
        if [[ -n $page ]] && ((round > 1)); then sleep 3; fi
        fail_over "$round" "$signal"
    done
    say "${bold}Killed three leaders and froze one; the others elected a new one each time.$plain"
    if [[ -n $page ]]; then await_viewer "stop"; fi
}

# The command line ------------------------------------------------------------------------------

# Sets `command`, `options`, `operands` and `service`. Options may stand anywhere before "--".
parse_arguments() {
    command=''
    options=()
    operands=()
    while (($# > 0)); do
        case $1 in
        --)
            [[ -n ${2:-} ]] || misused "a command must follow --"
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

# Exits if there is an option other than the arguments, or a service for a command that starts none.
allow_options() {
    local option
    for option in "${options[@]}"; do
        is_among "$option" "$@" || misused "$command has no option $option"
    done
    if ((${#service[@]} > 0)) && ! is_among "$command" start demo; then
        misused "only start and demo take a command after --"
    fi
}

expect_optional_size() {
    [[ $operand =~ ^(-?[0-9]|$) && ${#operands[@]} -le 1 ]] ||
        misused "$command takes one number; write -- before a command"
    [[ $operand =~ ^[3-5]?$ ]] || misused "N is from 3 to 5, not $operand"
}

expect_id() {
    [[ ${operands[*]} =~ ^([0-9]+|leader|follower)$ ]] ||
        misused "$command takes the id of a peer, or the word \"leader\" or \"follower\""
}

expect_no_operand() {
    ((${#operands[@]} == 0)) || misused "$command takes no argument, but got \"$operand\""
}

parse_arguments "$@"
operand=${operands[0]:-}
if is_among "$command" install uninstall package; then
    # The installer checks its own options.
    allow_options "${options[@]}"
    RAFT_COMMAND=$me exec "$top/.packaging/install.sh" "$command" "${operands[@]}" "${options[@]}"
fi
if is_among -h "${options[@]}" || is_among --help "${options[@]}"; then command=help; fi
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
    [[ ${operands[*]} =~ ^[3-5]$ ]] || misused "resize takes a number from 3 to 5"
    resize "$operand"
    ;;
logs)
    allow_options -f
    if ((${#operands[@]} > 0)); then expect_id; fi
    logs "$operand"
    ;;
help) usage ;;
*)
    if [[ ${1:-} == [0-9]* ]]; then misused "start takes one number; write -- before a command"; fi
    misused "there is no command $command"
    ;;
esac
