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
    # The real ssh swallows any pasted lines that the shell has not read yet.
    input=$("$REAL/cat")
    record_call
    cd "../$1" || exit
    shift
    printf '%s\n' "$input" | CALLS=/dev/null FAILING='' FAILING_LATE='' sh -c "$*"
}

systemd_run() {
    while [ "${1#--}" != "$1" ]; do shift; done
    "$@"
}

systemctl() {
    for unit; do :; done
    case $* in
    "enable --now "*) turn_on "units/$unit.enabled" "units/$unit.active" ;;
    "start "*) turn_on "units/$unit.active" ;;
    "restart "*) turn_on "units/$unit.active" "units/$unit.restarted" ;;
    "stop "*) turn_off "units/$unit.active" ;;
    daemon-reload) turn_on units/reloaded ;;
    *) refuse "the stand-in does not know this command" ;;
    esac
}

is_any_active() {
    for unit; do [ ! -e "units/$unit.active" ] || return 0; done
    return 1
}

join() {
    read -r cluster settings
    [ -n "$cluster" ] || refuse "the invitation is empty"
    echo "$settings" >"etc/raft/$cluster.json"
}

leave() {
    data=var/lib/raft/$1
    [ -e "etc/raft/$1.json" ] || refuse "this machine has no such cluster"
    [ ! -e "one-of-several.$1" ] || refuse "this machine is one of several members"
    turn_off "units/raftd@$1.enabled" "units/raftd@$1.active"
    [ "$2" = --undo ] || return 0
    turn_off "etc/raft/$1.json" "etc/raft/$1.key"
    "$REAL/mv" "$data" "$data.undone"
}

raftctl() {
    cluster=web
    case $1 in
    --cluster) cluster=$2 && shift 2 ;;
    --config) shift 2 ;;
    esac
    case $1 in
    join | leave) "$@" ;;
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
"raftctl invite "*) read -r settings <"etc/raft/$2.json" && echo "$2 $settings" ;;
# A shell cannot see a failure in the background. The commands that ask this peer fail instead.
"raftd --config "*) exec "$REAL/sleep" 90 ;;
"ssh "*) ssh "$@" ;;
# These calls only ask a question, so their exit status is an answer and not a failure.
"systemctl is-active "*) is_any_active "$@" ;;
"sleep "*) ;;
*)
    record_call
    case $call in
    "raftctl "* | "systemctl "*) "$program" "$@" ;;
    "systemd-run "*) systemd_run "$@" ;;
    # A data directory is often a disk of its own.
    "mv ./var/lib/raft/web "*) refuse "a mount point cannot be moved" ;;
    "cp "* | "mkdir "* | "mv "* | "rm "* | "sed "*) real "$@" ;;
    "leases init") [ -e units/raftd@dhcp.active ] && "$REAL/cat" var/lib/raft/dhcp/log ;;
    # A second migration would damage the data.
    "migrate "*) echo migrated >>done/migrate ;;
    *) turn_on "done/$program" ;;
    esac
    ;;
esac
