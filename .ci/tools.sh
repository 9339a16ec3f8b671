# shellcheck shell=bash
# Installs the tools that the steps of .ci/steps need.

# Makes sure that a tool is here. `$1` is its name in the column NEEDS of .ci/steps, without the +.
provide() {
    case $1 in
    swift)
        has swift || fail "Swift 6.3 or later is needed: https://www.swift.org/install"
        swift --version
        # Builds are quicker with this library, but work without it.
        if can_install; then need libtcmalloc_minimal.so.4 libtcmalloc-minimal4; fi
        ;;
    python)
        need python3 python3
        # Most scripts also call these.
        need curl curl
        need flock util-linux
        need jq jq
        need ps procps
        ;;
    namespaces)
        ((EUID == 0)) || fail "only root can make network namespaces; run: sudo env \"PATH=\$PATH\" .ci/run ..."
        provide python
        need ip iproute2
        ;;
    systemd)
        provide namespaces
        need systemctl systemd
        ;;
    debs) download .build/debs nginx nginx-common redis-server redis-tools libjemalloc2 liblzf1 ;;
    dnsmasq-debs) download .build/dnsmasq-debs dnsmasq netbase runit-helper ;;
    docker-debs) download .build/docker-debs docker.io containerd runc ;;
    ansible) need ansible-playbook ansible-core --no-install-recommends ;;
    chromium) need chromium-headless-shell chromium-headless-shell ;;
    dnsmasq) need dnsmasq dnsmasq-base --no-install-recommends ;;
    eslint) need eslint eslint --no-install-recommends ;;
    java) need javac default-jdk-headless ;;
    nft) need nft nftables ;;
    node) need node nodejs ;;
    prometheus) need promtool prometheus ;;
    ruff) install_ruff ;;
    ssh) install_ssh ;;
    nc) need nc netcat-openbsd ;;
    busybox | gcc | haproxy | keepalived | lintian | shellcheck | spin | strace) need "$1" "$1" ;;
    *) fail ".ci/steps needs the tool $1, which .ci/tools.sh does not know" ;;
    esac
}

has() { command -v "$1" >/dev/null || [[ $(/sbin/ldconfig -p) == *$'\t'"$1 "* ]]; }

can_install() { ((EUID == 0)) && has apt-get; }

# Installs the package of a missing program or library, if that needs no password. Further arguments go to apt-get.
need() {
    local program=$1 package=$2
    if has "$program"; then return; fi
    can_install || fail "$program is needed: install the package $package"
    printf 'Installing %s.\n' "$package"
    [[ -n ${is_updated:-} ]] || apt-get update -qq
    is_updated=yes
    DEBIAN_FRONTEND=noninteractive apt-get install -qq -y "${@:3}" "$package" >/dev/null
    has "$program" || fail "$program is not in the package $package"
}

# Debian has no package of ruff, so a missing one comes from PyPI.
install_ruff() {
    if has ruff || [[ -x .build/ruff/bin/ruff ]]; then return; fi
    need pip python3-pip
    pip install --quiet --disable-pip-version-check --target .build/ruff ruff==0.17.8
}

# The tests start sshd on machines of their own. Debian's units do not start it here while this file exists.
install_ssh() {
    if ! has sshd && can_install; then
        mkdir -p /etc/ssh
        touch /etc/ssh/sshd_not_to_be_run
    fi
    need sshd openssh-server --no-install-recommends
    need sudo sudo
}

# Fetches packages that the tests install on machines of their own, so that no server starts here.
# `$1` is the directory for them.
download() {
    local directory=$1
    shift
    has apt-get || fail "apt-get is needed, to download the packages $*"
    rm -rf "$directory"
    mkdir -p "$directory"
    (cd "$directory" && { apt-get download -qq "$@" || { apt-get update -qq && apt-get download -qq "$@"; }; })
}
