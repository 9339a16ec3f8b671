#!/bin/sh
# Stands in for every program of the manual's risky blocks, under that program's name. See stand_ins.py.
#
# The working directory is the root of a machine, and files hold its state. Each call is added to the file $CALLS. The
# call that equals $FAILING fails without an effect, and the one that equals $FAILING_LATE fails after its effect.

program=${0##*/}
call="$program $*"

refuse() {
    echo "$call: $1" >&2
    exit 1
}

record_call() {
    printf '%s\n' "$call" >>"$CALLS"
    [ "$call" != "$FAILING" ] || exit 1
    [ "$call" != "$FAILING_LATE" ] || trap 'exit 1' EXIT
}

# Runs the real program, which must not touch anything outside this machine's directory.
real() {
    for word; do
        case $word in /* | *=/* | *..*) refuse "$word is outside the machine" ;; esac
    done
    "$REAL/$program" "$@"
}

# A fact, such as units/nginx.active, holds while its file exists.
turn_on() { for fact; do : >"$fact"; done; }
turn_off() { "$REAL/rm" -f "$@"; }

ssh() {
    # Without -n, the real ssh swallows any pasted lines that the shell has not read yet.
    if [ "$1" = -n ]; then shift; else input=$("$REAL/cat"); fi
    record_call
    cd "../$1" || exit
    shift
    [ ! -e down ] || refuse "no route to host"
    printf '%s\n' "$input" | CALLS=/dev/null FAILING='' FAILING_LATE='' sh -c "$*"
}

systemd_run() {
    while [ "${1#--}" != "$1" ]; do shift; done
    "$@"
}

systemctl() {
    for unit; do :; done
    case $1 in
    enable | disable) [ ! -e "lacks-$unit" ] || refuse "there is no such unit" ;;
    esac
    case $* in
    "enable --now "*) turn_on "units/$unit.enabled" "units/$unit.active" ;;
    "disable --now "*) turn_off "units/$unit.enabled" "units/$unit.active" ;;
    "start "*) turn_on "units/$unit.active" ;;
    "restart "*) turn_on "units/$unit.active" "units/$unit.restarted" ;;
    "stop "*) turn_off "units/$unit.active" ;;
    "reload raftd@"*) if is_valid "${unit#*@}"; then start_peer "${unit#*@}"; else refuse "the file is refused"; fi ;;
    "reset-failed "*) ;;
    daemon-reload) turn_on units/reloaded ;;
    *) refuse "the stand-in does not know this command" ;;
    esac
}

is_any_active() {
    for unit; do [ ! -e "units/$unit.active" ] || return 0; done
    return 1
}

# The unit of a keepalived whose package was removed starts without an error, but has no process.
runs_keepalived() { [ -e units/keepalived.active ] && [ ! -e keepalived-is-removed ]; }

# Reads a cluster's file into $settings, and fails if it is missing or has a typo.
is_valid() { [ -e "etc/raft/$1.json" ] && read -r settings <"etc/raft/$1.json" && [ "$settings" != typo ]; }

start_peer() {
    "$REAL/mkdir" -p "var/lib/raft/$1"
    echo "$settings" >"etc/raft/$1.json"
    echo "$settings" >"units/raftd@$1.settings"
    turn_on "units/raftd@$1.enabled" "units/raftd@$1.active"
}

init() {
    case $* in
    *--from-keepalived) turn_off units/keepalived.enabled units/keepalived.active ;;
    *) [ ! -e "etc/raft/$1.json" ] || refuse "this machine has the cluster already" ;;
    esac
    settings=$*
    start_peer "$1"
    echo "Next: raftctl invite $1 | ssh db2 raftctl join && raftctl invite $1 | ssh db3 raftctl join"
}

join() {
    read -r cluster settings
    [ -n "$cluster" ] || refuse "the invitation is empty"
    start_peer "$cluster"
    [ -e "../db3/etc/raft/$cluster.json" ] || echo "Next: raftctl invite $cluster | ssh db3 raftctl join"
}

leave() {
    data=var/lib/raft/$1
    case $* in *--to-keepalived*) ;; *) [ -e "etc/raft/$1.json" ] || refuse "this machine has no such cluster" ;; esac
    if [ "$2" = --undo ] && [ -e "one-of-several.$1" ] && [ -e "$data/log" ]; then
        refuse "this machine is one of several members"
    fi
    case $* in
    *--dry-run) return 0 ;;
    *--to-keepalived) turn_on units/keepalived.enabled units/keepalived.active ;;
    esac
    turn_off "units/raftd@$1.enabled" "units/raftd@$1.active"
    [ "$2" = --undo ] || return 0
    turn_off "etc/raft/$1.json" "etc/raft/$1.key" "units/raftd@$1.settings" "one-of-several.$1"
    if [ -e "$data/log" ]; then "$REAL/mkdir" -p "$data.undone/1" && "$REAL/mv" "$data"/* "$data.undone/1"; fi
}

raftctl() {
    cluster=web
    case $1 in
    --cluster) cluster=$2 && shift 2 ;;
    --config) shift 2 ;;
    esac
    case $1 in
    init | join | leave) "$@" ;;
    import) "$REAL/cp" "$2" "var/lib/raft/$cluster/log" ;;
    export) "$REAL/cp" rescue/log "$3" ;;
    update) echo "$*" >"etc/raft/$2.json" ;;
    keygen) echo "a new key" ;;
    pause) turn_on paused ;;
    resume) turn_off paused ;;
    *) turn_on "done/$cluster-$1" ;;
    esac
}

case $call in
# The two sides of a pipe run at the same time, so they count as one call. A join refuses an empty invitation.
"raftctl invite "*) is_valid "$2" && echo "$2 $settings" ;;
# A shell cannot see a failure in the background. The commands that ask this peer fail instead.
"raftd --config "*) exec "$REAL/sleep" 90 ;;
"ssh "*) ssh "$@" ;;
# These calls only ask a question, so their exit status is an answer and not a failure.
"systemctl is-active "*) is_any_active "$@" ;;
"sleep "* | "raftctl --version") ;;
"pidof keepalived") runs_keepalived ;;
*)
    record_call
    case $call in
    "raftctl "* | "systemctl "*) "$program" "$@" ;;
    "systemd-run "*) systemd_run "$@" ;;
    # A data directory is often a disk of its own.
    "mv ./var/lib/raft/web "*) refuse "a mount point cannot be moved" ;;
    "cp "* | "find "* | "ls "* | "mkdir "* | "mv "* | "rm "* | "sed "*) real "$@" ;;
    "leases init") [ -e units/raftd@dhcp.active ] && "$REAL/cat" var/lib/raft/dhcp/log ;;
    # A second migration would damage the data.
    "migrate "*) echo migrated >>done/migrate ;;
    *) turn_on "done/$program" ;;
    esac
    ;;
esac
