# shellcheck shell=bash
# What an installation changes on its machine besides files of its own: the user of the peers, and what systemd runs.
# The maintainers' scripts of the Debian package contain this file.

# Where the programs are.
prefix=${prefix:-/usr}

has_systemd() { [[ -d /run/systemd/system ]] && ((EUID == 0)); }

# The peers run as this user, who cannot log in.
add_user() {
    local nologin
    nologin=$(command -v nologin || printf /usr/sbin/nologin)
    getent group raft >/dev/null || groupadd --system raft
    if ! getent passwd raft >/dev/null; then
        useradd --system --gid raft --no-create-home --home-dir /nonexistent --shell "$nologin" raft
    elif [[ $(getent passwd raft) == *:/bin/sh ]]; then
        usermod --shell "$nologin" raft
    fi
}

# Says how to go on, unless this machine has a cluster.
name_next_step() {
    if compgen -G '/etc/raft/*.json' >/dev/null; then return; fi
    printf '%s\n' "Next, as root on one machine (see raftctl help init):" \
        "  raftctl init NAME MACHINE MACHINE MACHINE --floating-ip ADDRESS --check-command COMMAND"
}

# Names the peers that a removal has disabled. An installation does not enable them, because they may have been replaced.
warn_of_disabled_peers() {
    local path name
    for path in /etc/raft/*.json; do
        name=$(basename -- "$path" .json)
        [[ -e /var/lib/raft/$name/identity ]] || continue
        # A machine that has left keeps its files, but not the drop-in.
        if [[ -e /etc/raft/$name.setup && ! -e /etc/systemd/system/raftd@$name.service.d/50-raftctl.conf ]]; then continue; fi
        if systemctl is-enabled --quiet "raftd@$name" || systemctl is-active --quiet "raftd@$name"; then continue; fi
        printf 'Warning: the peer raftd@%s is still disabled. If this machine is a member, run:\n' "$name"
        printf '  systemctl enable --now %q\n' "raftd@$name"
    done
}

# Whether a peer is set up to open the gate with this drop-in. raftctl leave removes the peer's drop-in.
has_peer_for_gate() {
    local cluster
    cluster=$(basename -- "$1" .conf)
    cluster=${cluster#raft-}
    grep -qsF -- "/run/raft/$cluster/" /etc/systemd/system/raftd@*.service.d/*.conf ||
        grep -qsE -- 'raftd .*--unit' /etc/systemd/system/*.service ||
        grep -qsF -- --unit "/etc/systemd/system/raftd@$cluster.service.d"/*.conf
}

# Names the gates that stay: without them, a unit that is enabled would run on every machine.
warn_of_gates() {
    local path unit start
    for path in /etc/systemd/system/*.service.d/raft-*.conf; do
        [[ -e $path ]] || continue
        unit=$(basename -- "${path%.d/*}")
        printf 'Warning: %s cannot start while its gate %s stays. ' "$unit" "$path"
        if ! has_peer_for_gate "$path"; then
            printf 'This machine has left the cluster. To remove the gate without starting a second copy, run:\n'
            # systemd cannot mask a unit whose own file is where the mask belongs.
            if [[ -f ${path%.d/*} ]]; then printf '  mv %q %q\n' "${path%.d/*}" "${path%.d/*}.unused"; fi
            printf '  systemctl mask %q && rm %q && systemctl daemon-reload\n' "$unit" "$path"
        fi
        # init and join have disabled the unit. A generated one, such as Podman's, cannot be enabled and needs no link.
        start='enable --now'
        if [[ $(systemctl is-enabled -- "$unit" 2>/dev/null) == generated ]]; then start=start; fi
        printf 'To run it without raftd, now and after a boot, run on one machine only:\n'
        printf '  rm %q && systemctl daemon-reload && systemctl %s %q\n' "$path" "$start" "$unit"
    done
}

# The units of this installation that systemd runs or would start, one a line.
known_units() {
    local unit path own
    own=$(realpath -m -- "$prefix/lib/systemd/system")
    {
        systemctl list-units --plain --no-legend --full 'raftd@*' 'raftctl-serve[@.]*'
        find /etc/systemd/system -path '*.wants/*' \( -name 'raftd@*' -o -name 'raftctl-serve[@.]*' \) -printf '%f\n'
    } | awk '{ print $1 }' | sort -u | while read -r unit; do
        path=$(systemctl show --value --property=FragmentPath "$unit")
        if [[ $(realpath -m -- "$path") == "$own"/* ]]; then printf '%s\n' "$unit"; fi
    done
}

# Stops and disables the units of this installation, and no others.
stop_units() {
    local units
    mapfile -t units < <(known_units)
    ((${#units[@]} > 0)) || return 0
    systemctl disable --now --quiet "${units[@]}"
    printf 'Stopped %s.\n' "${units[*]}"
}

# Restarts the running units of raftctl serve, so that they use the new program. A restart of raftd can stop the
# service, so that is left to the operator.
restart_servers() {
    local unit
    for unit in $(known_units); do
        if [[ $unit != raftctl-serve*.service ]] || ! systemctl is-active --quiet -- "$unit"; then continue; fi
        if systemctl try-restart -- "$unit"; then printf 'Restarted %s.\n' "$unit"; else
            printf 'Warning: %s could not be restarted. To see why, run: journalctl -u %q\n' "$unit" "$unit"
        fi
    done
}

# The prefixes of other installations whose raftd a peer would still start, one a line. The drop-in of raftctl names
# the program too, so a unit in a new prefix does not replace it.
other_prefixes() {
    local program
    { grep -hso '^ExecStart=/[^ ]*/bin/raftd' /etc/systemd/system/raftd@{.service,*.service.d/50-raftctl.conf} || true; } |
        cut -d= -f2- | sort -u | while read -r program; do
        if [[ ! -e $program || ${program%/*} -ef $prefix/bin ]]; then continue; fi
        # A link into this prefix follows an upgrade, whereas an installation replaces a link out of it.
        if [[ -L $program && $program -ef $prefix/bin/raftd ]]; then continue; fi
        printf '%s\n' "${program%/bin/raftd}"
    done
}

# Warns of what an earlier installation has left: what is used in place of this one, and votes that no unit finds.
warn_of_earlier() {
    local path name unit=/etc/systemd/system/raftd@.service
    if [[ -e $unit && $(realpath -- "$unit") == "$unit" ]]; then
        printf 'Warning: systemd uses %s, not the unit of this version.\n' "$unit"
    fi
    for path in $(other_prefixes); do
        printf 'Warning: systemd starts %s, not the raftd of this version.\n' "$path/bin/raftd"
    done
    for path in /usr/local/bin/{raftd,raftctl,raftsim}; do
        [[ $prefix != /usr/local && -e $path && ! $path -ef $prefix/bin/${path##*/} ]] || continue
        printf 'Warning: the shell finds %s before %s.\n' "$path" "$prefix/bin/${path##*/}"
    done
    for path in /var/lib/raft/*/identity; do
        name=$(basename -- "${path%/identity}")
        [[ -e $path && ! -e /etc/raft/$name.json ]] || continue
        printf 'Warning: %s has the votes of a peer, but there is no /etc/raft/%s.json. %s\n' \
            "$(realpath -- "${path%/identity}")" "$name" \
            "If the peer is to run as raftd@NAME, first move that directory to /var/lib/raft/NAME."
    done
}
