#!/usr/bin/env bash
# Installs the programs, or makes packages of them: see usage below.
set -euo pipefail
export LC_ALL=C

here=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)
top=${here%/*}
me=${RAFT_COMMAND:-$0}

programs=(raftd raftctl raftsim)
shells=(bash zsh fish)
units=(raftd@.service raft-system-state.service raftctl-serve@.service raftctl-serve.service)
examples=(alerts.yml grafana-dashboard.json)
zsh_place=site-functions

# shellcheck source=.packaging/machine.sh
source "$here/machine.sh"

usage() {
    cat <<EOF
usage: $me install [--prefix DIR] [--from DIR]   programs, manual pages, completions,
                          systemd units, alerts and a dashboard (default prefix /usr/local)
       $me uninstall [--prefix DIR]              remove what install has put there
       $me package [--from DIR] [FILE]           make a Debian package, or an archive if
                          FILE ends in .tar.gz or this machine has no dpkg
       $me build                                 only build the programs
--from DIR uses the programs in DIR instead of building a new release.
EOF
}

say() { printf '%s\n' "$*"; }

refuse() {
    local status=$1
    shift
    printf '%s: %s\n' "${me##*/}" "$*" >&2
    exit "$status"
}

misused() {
    printf '%s: %s\n' "${me##*/}" "$*" >&2
    printf 'For help, run: %s help\n' "$me" >&2
    exit 64
}

# Sets `prefix`, `from` and `rest` to what the command line says.
take_arguments() {
    prefix='' from='' rest=()
    while (($# > 0)); do
        case $1 in
        --prefix | --from) (($# > 1)) || misused "$1 takes a directory" ;;&
        --prefix) prefix=$(realpath --no-symlinks -m -- "$2") && shift ;;
        --prefix=*) prefix=$(realpath --no-symlinks -m -- "${1#*=}") ;;
        --from) from=$(realpath -m -- "$2") && shift ;;
        --from=*) from=$(realpath -m -- "${1#*=}") ;;
        -h | --help) usage && exit 0 ;;
        -*) misused "there is no flag $1" ;;
        *) rest+=("$1") ;;
        esac
        shift
    done
}

take_nothing() { ((${#rest[@]} == 0)) || misused "$command takes no argument, but got \"${rest[0]}\""; }

# Builds a release that needs nothing but glibc and the C++ runtime.
#
# Root lets the owner of the sources do it: Swift is often installed for one user, and what root builds there, only root
# can remove.
build() {
    local program owner built
    owner=$(stat -c %U -- "$top")
    if ((EUID == 0)) && [[ $owner != root ]] && id -- "$owner" >/dev/null 2>&1; then
        if [[ -d $top/.build ]]; then chown -R -h --from=root "$owner" "$top/.build"; fi
        runuser --login "$owner" --command "$(printf 'bash %q build' "$here/install.sh")" || exit
        return
    fi
    command -v swift >/dev/null ||
        refuse 69 "$(id -un) needs Swift 6.3 or later to build raftd: https://www.swift.org/install"
    # The programs are stripped later, so debug information would only slow the build.
    for program in "${programs[@]}"; do
        swift build --package-path "$top" -c release --static-swift-stdlib -debug-info-format none \
            --product "$program" >&2 || refuse 70 "$program could not be built; see above"
    done
    # Not every build system creates the link .build/release.
    built=$(swift build --package-path "$top" -c release --show-bin-path)
    if [[ -d $built && ! $built -ef $top/.build/release ]]; then ln -sfnr "$built" "$top/.build/release"; fi
}

# Fails unless the programs in directory `$1` start, which an older glibc or a mount with noexec can prevent.
try_programs() {
    local program
    for program in "${programs[@]}"; do
        "$1/$program" --version >/dev/null || refuse 69 "$1/$program cannot run on this machine; see above"
    done
}

# Sets `from` to the directory with the programs: those of an archive are beside this script.
find_programs() {
    local program
    if [[ -z $from && -x $here/raftd ]]; then from=$here; fi
    if [[ -z $from ]]; then
        build
        from=$top/.build/release
    fi
    for program in "${programs[@]}"; do
        [[ -x $from/$program ]] || refuse 66 "there is no program $from/$program"
    done
}

section_of() { if [[ $1 == raftd ]]; then printf 8; else printf 1; fi; }

# Where the completions of program `$2` for shell `$1` belong.
completion_path() {
    case $1 in
    bash) printf 'share/bash-completion/completions/%s' "$2" ;;
    zsh) printf 'share/zsh/%s/_%s' "$zsh_place" "$2" ;;
    fish)
        # fish looks below /usr/local only if XDG_DATA_DIRS says so, which a server does not set.
        if [[ $prefix == /usr/local ]]; then printf '../../etc/fish/completions/%s.fish' "$2"; else
            printf 'share/fish/vendor_completions.d/%s.fish' "$2"
        fi
        ;;
    esac
}

manual_path() { printf 'share/man/man%s/%s.%s' "$(section_of "$1")" "$1" "$(section_of "$1")"; }

# Where an example for Prometheus or Grafana comes from: in an archive, it is beside this script.
source_of() { if [[ -e $here/$1 ]]; then printf '%s' "$here/$1"; else printf '%s' "$top/Sources/Manual.docc/$1"; fi; }

# Every file that belongs to an installation, one a line, relative to its prefix.
installed() {
    local program shell unit
    for program in "${programs[@]}"; do
        printf 'bin/%s\n%s\n' "$program" "$(manual_path "$program")"
        for shell in "${shells[@]}"; do printf '%s\n' "$(completion_path "$shell" "$program")"; done
    done
    for unit in "${units[@]}"; do printf 'lib/systemd/system/%s\n' "$unit"; done
    printf 'share/raft/%s\n' "${examples[@]}"
}

# Writes what comes in to a file of the installation. The install of Ubuntu 26.04 cannot replace a file from a pipe.
put() {
    { install -D -m 644 /dev/null "$1" && cat >"$1"; } || refuse_place "${1%/*}"
}

refuse_place() {
    refuse 73 "$1 cannot be written to; choose another --prefix, or run:" \
        "sudo $me install --prefix $prefix --from $from"
}

# Puts everything below directory `$1`, to be run from the prefix.
install_below() {
    local program shell unit example
    for program in "${programs[@]}"; do
        install -D -m 755 "$from/$program" "$1/bin/$program" || refuse_place "$1"
        if command -v strip >/dev/null; then strip "$1/bin/$program"; fi
        "$from/$program" --man-page | put "$1/$(manual_path "$program")"
        for shell in "${shells[@]}"; do
            "$from/$program" --completions "$shell" | put "$1/$(completion_path "$shell" "$program")"
        done
    done
    for unit in "${units[@]}"; do
        sed "s|@PREFIX@|$prefix|" "$here/$unit" | put "$1/lib/systemd/system/$unit"
    done
    for example in "${examples[@]}"; do
        if [[ -e $(source_of "$example") ]]; then put "$1/share/raft/$example" <"$(source_of "$example")"; fi
    done
}

# systemd finds units below /usr and /usr/local by itself.
link_units() {
    local link
    if [[ $prefix == /usr || $prefix == /usr/local ]]; then return; fi
    link=(systemctl link "${units[@]/#/$prefix/lib/systemd/system/}")
    if has_systemd; then "${link[@]}"; else say "Next, as root: ${link[*]}"; fi
}

# sudo replaces PATH with its setting secure_path, which lacks /usr/local/bin on RHEL. `sudo -V` prints that setting
# only for root, and never asks for a password.
warn_of_sudo_path() {
    local secure_path directories directory
    secure_path=$(sudo -V 2>/dev/null | sed -n "s/^Value to override user's .PATH with: //p") || true
    if [[ -z $secure_path ]]; then return; fi
    IFS=: read -ra directories <<<"$secure_path"
    for directory in "${directories[@]}"; do
        if [[ $directory/raftctl -ef $prefix/bin/raftctl ]]; then return; fi
    done
    say "Warning: sudo does not search $prefix/bin. Type \"sudo $prefix/bin/raftctl\" instead"
    say "of \"sudo raftctl\", or run visudo and add that directory to secure_path."
}

is_package_installed() { [[ $(dpkg-query --show --showformat '${Status}' raft 2>/dev/null) == *' installed' ]]; }

# Fails if the peers run from another prefix, because they would not get the new programs.
refuse_to_miss_the_peers() {
    local others advice
    mapfile -t others < <(other_prefixes)
    ((${#others[@]} > 0)) || return 0
    advice="to upgrade it, run: $(printf '%q install --prefix %q' "$me" "${others[0]}")"
    if [[ -n $from ]]; then advice+=" --from $(printf '%q' "$from")"; fi
    if [[ ${others[0]} == /usr ]] && is_package_installed; then advice="upgrade the package raft with dpkg instead"; fi
    refuse 1 "systemd uses the installation in ${others[0]}, so one in $prefix would not reach the peers; $advice"
}

install_all() {
    take_nothing
    if [[ -z $prefix ]]; then
        prefix=/usr/local
        if has_systemd; then refuse_to_miss_the_peers; fi
    fi
    find_programs
    # Otherwise, programs that cannot run here would replace those that work.
    try_programs "$from"
    install_below "$prefix"
    try_programs "$prefix/bin"
    say "Installed in $prefix: ${programs[*]}."
    if has_systemd; then
        add_user
        [[ -d /etc/raft ]] || install -d -m 755 /etc/raft
        systemctl daemon-reload
        restart_servers
        warn_of_earlier
    fi
    link_units
    if has_systemd; then warn_of_disabled_peers; fi
    warn_of_sudo_path
    name_next_step
}

# Fails unless the prefix has an installation, or what an interrupted uninstall has left of one. A link does not count,
# because /usr/local/bin may have links to the programs of another prefix.
require_installation() {
    local file unit advice="name the --prefix that install was given"
    while read -r file; do
        if [[ -f $prefix/$file && ! -L $prefix/$file ]]; then return; fi
    done < <(installed)
    unit=$(readlink /etc/systemd/system/raftd@.service || true)
    if [[ $unit == */lib/systemd/system/raftd@.service ]]; then
        advice="to remove the installation that systemd uses, run: $(printf '%q' "$me") uninstall"
        advice+=" --prefix $(printf '%q' "${unit%/lib/systemd/system/*}")"
    elif is_package_installed; then
        advice="to remove the package, run: dpkg -r raft"
    fi
    refuse 66 "nothing is installed in $prefix; $advice"
}

# Whether systemd finds the units of the prefix. This looks at files, because only root can ask systemd without D-Bus.
is_known_to_systemd() {
    [[ -d /run/systemd/system ]] || return 1
    [[ $prefix == /usr || $prefix == /usr/local ]] ||
        [[ /etc/systemd/system/raftd@.service -ef $prefix/lib/systemd/system/raftd@.service ]]
}

uninstall_all() {
    take_nothing
    prefix=${prefix:-/usr/local}
    local file
    require_installation
    if has_systemd; then
        stop_units
        find /etc/systemd/system -maxdepth 1 -lname "$prefix/lib/systemd/system/raft*.service" -delete
    elif is_known_to_systemd; then
        # The owner of the prefix could delete the programs, but their peers would keep running.
        refuse 73 "systemd uses the installation in $prefix; run this as root"
    fi
    while read -r file; do
        rm -f -- "$prefix/$file" || refuse 73 "$prefix/$file cannot be removed; run this as root"
    done < <(installed)
    if has_systemd; then
        systemctl daemon-reload
        warn_of_gates
    fi
    say "Removed ${programs[*]} from $prefix; configurations and data directories are still there."
}

package() {
    [[ -e $here/package.sh ]] || refuse 69 "packages are made from the sources"
    # shellcheck source=.packaging/package.sh
    source "$here/package.sh"
    make_package
}

command=${1:-}
shift $(($# > 0))
take_arguments "$@"
case $command in
install) install_all ;;
uninstall) uninstall_all ;;
package) package ;;
build) take_nothing && build ;;
help | -h | --help) usage ;;
*) misused "there is no command $command" ;;
esac
