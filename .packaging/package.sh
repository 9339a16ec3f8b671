# shellcheck shell=bash
# Part of install.sh: makes a Debian package, or an archive, of the programs.

# shellcheck disable=SC2154
changelog=$here/changelog

# The version of the programs; refuses one that the changelog does not begin with.
version_of_programs() {
    local version noted
    version=$("$from/raftd" --version | awk '{ print $NF; exit }')
    read -r _ noted _ <"$changelog"
    [[ $noted == "($version)" ]] ||
        refuse 65 "raftd has version $version, and $changelog begins with $noted"
    printf '%s' "$version"
}

# The newest glibc that the programs ask for.
glibc() {
    local program
    for program in "${programs[@]}"; do grep -aoE 'GLIBC_2\.[0-9]+' "$from/$program"; done |
        sort -Vu | tail -n 1 | sed 's/GLIBC_//'
}

# What the package does on its machine when it comes and goes.
maintainer_script() {
    printf '#!/bin/bash\nset -e\n'
    cat "$here/machine.sh"
    # shellcheck disable=SC2016
    case $1 in
    postinst)
        printf 'add_user\nif has_systemd; then systemctl daemon-reload; restart_servers; warn_of_disabled_peers; fi\n'
        printf 'warn_of_earlier\nname_next_step\n'
        ;;
    prerm) printf 'if [[ $1 == remove ]] && has_systemd; then stop_units; fi\n' ;;
    postrm) printf 'if has_systemd; then systemctl daemon-reload; fi\nif [[ $1 == remove ]]; then warn_of_gates; fi\n' ;;
    esac
}

copyright() {
    cat <<EOF
Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: raft

Files: *
Copyright: 2026 the authors of raft
License: Apache-2.0
Comment: The programs contain the runtime library of Swift, by Apple Inc. and the Swift project authors, under the
 same license with the Runtime Library Exception.

License: Apache-2.0
 On Debian systems, the license is in /usr/share/common-licenses/Apache-2.0.
EOF
}

make_debian_package() {
    local version=$1 file=$2 root=$3 maintainer part
    maintainer=$(git -C "$top" log -1 --format='%an <%ae>' 2>/dev/null || printf 'raft <root@localhost>')
    # shellcheck disable=SC2034
    prefix=/usr zsh_place=vendor-completions
    install_below "$root/usr"
    copyright | put "$root/usr/share/doc/raft/copyright"
    sed "s|@MAINTAINER@|$maintainer|" "$changelog" | put "$root/usr/share/doc/raft/changelog"
    find "$root/usr/share/man" "$root/usr/share/doc/raft/changelog" -type f -exec gzip -9n {} +
    install -d -m 755 "$root/DEBIAN" "$root/etc" "$root/etc/raft"
    cat >"$root/DEBIAN/control" <<EOF
Package: raft
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Section: admin
Priority: optional
Depends: libc6 (>= $(glibc)), libstdc++6, libgcc-s1, passwd
Installed-Size: $(du -sk "$root/usr" | cut -f 1)
Description: elect one leader among a few machines, and run a service there
 raftd elects one leader by the Raft algorithm over UDP. That machine, and no
 other one, runs a command or a systemd unit, and has a floating address. raftctl
 sets up a cluster and asks who leads, and raftsim simulates whole clusters.
EOF
    for part in postinst prerm postrm; do
        maintainer_script "$part" >"$root/DEBIAN/$part"
        chmod 755 "$root/DEBIAN/$part"
    done
    (cd "$root" && find usr -type f -exec md5sum {} +) >"$root/DEBIAN/md5sums"
    dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$file" >/dev/null
}

# The programs with this script, which installs them from there.
make_archive() {
    local file=$1 root=$2 name program unit example
    name=$(basename -- "$file" .tar.gz)
    mkdir "$root/$name"
    for program in "${programs[@]}"; do
        install -m 755 "$from/$program" "$root/$name/"
        if command -v strip >/dev/null; then strip "$root/$name/$program"; fi
    done
    install -m 755 "$here/install.sh" "$root/$name/"
    for unit in "${units[@]}"; do install -m 644 "$here/$unit" "$root/$name/"; done
    for example in "${examples[@]}"; do install -m 644 "$(source_of "$example")" "$root/$name/"; done
    install -m 644 "$here/machine.sh" "$top/LICENSE" "$root/$name/"
    tar --create --gzip --file "$file" --directory "$root" --owner=0 --group=0 --sort=name "$name"
}

has_dpkg() { command -v dpkg >/dev/null && command -v dpkg-deb >/dev/null; }

# Prints the file name for version `$1`: that of a Debian package, or that of an archive on a machine without dpkg.
default_file() {
    if has_dpkg; then
        say "raft_$1_$(dpkg --print-architecture).deb"
    else
        say "raft-$1-linux-$(uname -m).tar.gz"
    fi
}

make_package() {
    local version file root
    ((${#rest[@]} <= 1)) || misused "package takes one file, but got \"${rest[1]}\""
    file=${rest[0]:-}
    # Check this first, because the build takes minutes.
    if [[ -n $file && $file != *.tar.gz ]] && ! has_dpkg; then
        refuse 69 "a Debian package needs dpkg, which is not installed; for an archive, name a file that ends in .tar.gz"
    fi
    find_programs
    version=$(version_of_programs)
    file=${file:-$(default_file "$version")}
    root=$(mktemp -d)
    # shellcheck disable=SC2064
    trap "rm -rf -- '$root'" EXIT
    chmod 755 "$root"
    if [[ $file == *.tar.gz ]]; then make_archive "$file" "$root"; else
        make_debian_package "$version" "$file" "$root"
    fi
    say "$file"
}
