#!/usr/bin/env python3
"""The ways to install and to upgrade, on a machine with a real systemd.

Each installation must start its own units, and its removal must not touch anything else.

usage: install.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such a machine cannot be made.
"""

import glob
import os
import pwd
import shutil
import sys

from systemd import CONFIG, call, check, enabled, main, show, wait, write

BUILT = "/srv/built"


def install(*arguments, script="/test/install.sh", status=0):
    return call("bash", script, *arguments, status=status)


def leads(prefix="/usr"):
    call(f"{prefix}/bin/raftctl", "--config", CONFIG, "--timeout", "10000", "wait", "--here", "1")


def is_installed_anywhere():
    """Installs without a package: systemd finds the units, and they end with the installation."""
    call("dpkg-deb", "-x", "/test/raft.deb", "/srv/package")
    shutil.copytree("/srv/package/usr/bin", BUILT)
    for prefix in "/usr/local", "/opt/raft":
        install("install", "--from", BUILT, "--prefix", prefix)
        check(pwd.getpwnam("raft").pw_shell.endswith("/nologin"), "nobody logs in as raft")
        call("systemctl", "enable", "--now", "raftd@test")
        leads(prefix)
        path = os.path.realpath(show("FragmentPath"))
        check(path == f"{prefix}/lib/systemd/system/raftd@.service", f"its unit: {path}")
        call("systemctl", "enable", "raftd@idle")
        said = install("uninstall", "--prefix", prefix)
        check("Stopped raftd@idle.service raftd@test.service." in said, said)
        check(not enabled(), f"still enabled: {enabled()}")
        check(show("ActiveState") == "inactive", "it is stopped before it is removed")
        left = [os.path.join(place, name) for top in (prefix, "/etc/systemd", "/etc/fish")
                for place, _, names in os.walk(top) for name in names if "raft" in name]
        check(not left, f"left: {left}")


def uninstall_refuses_to_leave_the_peer_running():
    """The prefix belongs to a user, and the programs are linked into /usr/local/bin, as the manual advises."""
    install("install", "--from", BUILT, "--prefix", "/opt/raft")
    call("sh", "-c", "ln -s /opt/raft/bin/raft* /usr/local/bin && chown -R nobody /opt/raft")
    said = install("install", "--from", BUILT, "--prefix", "/opt/raft")
    check("the shell finds" not in said, said)
    call("systemctl", "start", "raftd@test")
    shutil.copytree("/test", "/srv/archive")
    call("chmod", "-R", "a+rX", "/srv/archive")
    said = call("runuser", "-u", "nobody", "--", "bash", "/srv/archive/install.sh", "uninstall", "--prefix",
                "/opt/raft", status=73)
    check("run this as root" in said, said)
    said = install("uninstall", status=66)
    check("nothing is installed in /usr/local" in said and "Removed" not in said, said)
    leads("/usr/local")
    call("bash", "-c", said.partition("run: ")[2])
    check(show("ActiveState") == "inactive" and not os.listdir("/opt/raft/bin"), "the advice removes the installation")
    call("sh", "-c", "rm /usr/local/bin/raft*")


def an_upgrade_does_not_miss_the_prefix_of_the_peers():
    """First the unit's link leads to the prefix, and then only a drop-in of raftctl."""
    install("install", "--from", BUILT, "--prefix", "/opt/raft")
    call("sh", "-c", "ln -s /opt/raft/bin/raft* /usr/local/bin")
    said = install("install", "--from", BUILT, status=1)
    check("Installed in /opt/raft" in call("bash", "-c", "bash " + said.partition("run: ")[2]), said)
    call("sh", "-c", "rm /usr/local/bin/raft*")
    call("find", "/etc/systemd/system", "-lname", "/opt/raft/*", "-delete")
    drop_in = "/etc/systemd/system/raftd@test.service.d/50-raftctl.conf"
    write(drop_in, "[Service]\nExecStart=\nExecStart=/opt/raft/bin/raftd\n")
    said = install("install", "--from", BUILT, status=1)
    check("--prefix /opt/raft" in said and not os.path.exists("/usr/local/bin/raftd"), said)
    said = install("install", "--from", BUILT, "--prefix", "/usr/local")
    check("Warning: systemd starts /opt/raft/bin/raftd" in said, said)
    shutil.rmtree(os.path.dirname(drop_in))
    install("uninstall")
    install("uninstall", "--prefix", "/opt/raft")


def install_fails_where_no_program_can_run():
    call("mount", "--mkdir", "-t", "tmpfs", "-o", "noexec", "tmpfs", "/opt/noexec")
    said = install("install", "--from", BUILT, "--prefix", "/opt/noexec", status=69)
    check("/opt/noexec/bin/raftd cannot run" in said and "Installed" not in said, said)
    call("umount", "/opt/noexec")


def restarts_only_the_running_server(upgrade, prefix, server, stopped):
    """Checks that `upgrade` moves the unit `server` to the new program, and leaves `stopped` and the peer alone."""
    call("systemctl", "enable", stopped)
    call("systemctl", "start", "raftd@test", server)
    peer = show("MainPID")
    upgrade()
    program = os.readlink(f"/proc/{show('MainPID', server)}/exe")
    check(program == f"{prefix}/bin/raftctl", f"{server} runs {program}")
    check(show("ActiveState", stopped) == "inactive", f"{stopped} stays stopped")
    check(show("MainPID") == peer, "raftd is not restarted")
    call("systemctl", "disable", "--now", server, stopped)


def a_second_installation_restarts_raftctl_serve():
    def install_again():
        install("install", "--from", BUILT)
    install_again()
    restarts_only_the_running_server(install_again, "/usr/local", "raftctl-serve@test", stopped="raftctl-serve")
    install("uninstall")


def is_installed_where_the_group_exists_without_its_user():
    call("userdel", "raft")
    call("groupadd", "--force", "raft")
    install("install", "--from", BUILT)
    check(call("id", "-gn", "raft").strip() == "raft", "the user has that group")
    install("uninstall")


def is_built_by_the_owner_of_the_sources():
    """Swift is installed for a single user, who runs the installation with sudo."""
    call("useradd", "--create-home", "--shell", "/bin/bash", "alice")
    write("/home/alice/.profile", "PATH=$HOME/swift:$PATH\n")
    write("/home/alice/swift/swift", f"#!/bin/sh\ncd ~/raft && mkdir -p .build && ln -sfn {BUILT} .build/release\n")
    os.chmod("/home/alice/swift/swift", 0o755)
    for name in ("install.sh", "machine.sh", "raftd@.service", "raft-system-state.service", "raftctl-serve@.service",
                 "raftctl-serve.service"):
        os.makedirs("/home/alice/raft/.packaging", exist_ok=True)
        shutil.copy(f"/test/{name}", "/home/alice/raft/.packaging")
    os.makedirs("/home/alice/raft/.build/left-by-root")
    call("chown", "-R", "alice:", "/home/alice/raft")
    call("chown", "-R", "root:", "/home/alice/raft/.build")
    script = "/home/alice/raft/.packaging/install.sh"
    install("install", script=script)
    call("/usr/local/bin/raftd", "--version")
    owners = {os.lstat(path).st_uid for path in glob.glob("/home/alice/raft/.build/*")}
    check(owners == {pwd.getpwnam("alice").pw_uid}, f"owners of what was built: {owners}")
    install("uninstall", script=script)


def is_upgraded_from_a_unit_of_ones_own():
    """Version 0.1.0 had no package: its manual showed a unit whose instance was the peer's id."""
    install("install", "--from", BUILT)
    write("/etc/systemd/system/raftd@.service", f"""\
[Service]
Type=notify
ExecStart=/usr/local/bin/raftd --config {CONFIG} --id %i --data-dir ${{STATE_DIRECTORY}}
StateDirectory=raft/%i
DynamicUser=yes
[Install]
WantedBy=multi-user.target
""")
    call("systemctl", "daemon-reload")
    call("systemctl", "enable", "--now", "raftd@1")
    leads("/usr/local")
    call("rm", "-f", "/var/lib/man-db/auto-update")
    said = call("dpkg", "-i", "/test/raft.deb")
    for words in ("systemd uses /etc/systemd/system/raftd@.service, not the unit of this version",
                  "the shell finds /usr/local/bin/raftd before /usr/bin/raftd",
                  "/var/lib/private/raft/1 has the votes of a peer, but there is no /etc/raft/1.json"):
        check(f"Warning: {words}." in said, f"{words}: {said}")


def tells_of_votes_that_were_left_elsewhere():
    call("systemctl", "disable", "--now", "raftd@1")
    check_peer = ("raftd", "--check", "--config", CONFIG, "--data-dir", "/var/lib/raft/test")
    words = "! /var/lib/private/raft/1 is a data directory of peer 1"
    check(words in call(*check_peer), call(*check_peer))
    install("uninstall")
    os.remove("/etc/systemd/system/raftd@.service")
    call("systemctl", "daemon-reload")
    shutil.rmtree("/var/lib/raft/test")
    os.rename("/var/lib/private/raft/1", "/var/lib/raft/test")
    os.remove("/var/lib/raft/1")
    for command in check_peer, check_peer[:4]:
        check("is a data directory of" not in call(*command), "it is where the unit finds it")
    call("systemctl", "enable", "--now", "raftd@test")
    leads()
    state = call("raftctl", "--config", CONFIG, "state", "--json")
    check('"term":1,' not in state, f"the term goes on: {state}")


def tells_what_the_unit_cannot_read():
    def warns(*flags):
        said = call("raftd", "--check", *flags, "--data-dir", "/var/lib/raft/test")
        return "the unit cannot read it" in said
    check(not warns("--config", CONFIG), "all is well")
    os.chmod(CONFIG, 0o600)
    check(warns("--config", CONFIG), "a file that only root can read")
    os.chmod(CONFIG, 0o644)
    for place in "/root", "/tmp":
        shutil.copy(CONFIG, f"{place}/test.json")
        check(warns("--config", f"{place}/test.json"), f"a file in {place}")
    key = "/etc/raft/test.key"
    write(key, call("raftctl", "keygen"))
    os.chmod(key, 0o600)
    check(warns("--config", CONFIG, "--key-file", key), "a key that only root can read")
    call("chown", "root:raft", key)
    os.chmod(key, 0o640)
    check(not warns("--config", CONFIG, "--key-file", key), "a key for the group raft")


def an_upgrade_restarts_raftctl_serve():
    for server, stopped in ("raftctl-serve@test", "raftctl-serve"), ("raftctl-serve", "raftctl-serve@test"):
        restarts_only_the_running_server(lambda: call("dpkg", "-i", "/test/raft.deb"), "/usr", server, stopped)


def leaves_other_units_alone():
    """Removing the package must not touch units that only have a similar name."""
    write("/etc/systemd/system/raftd@own.service",
          "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "enable", "--now", "raftd@own")
    check("run: dpkg -r raft" in install("uninstall", status=66), "install.sh does not claim to remove the package")
    call("dpkg", "-r", "raft")
    check(show("ActiveState", "raftd@own") == "active", "the unit of somebody else runs")
    check([os.path.basename(path) for path in enabled()] == ["raftd@own.service"], f"enabled: {enabled()}")
    wait(lambda: show("ActiveState") == "inactive", "the package's own unit is stopped")


TESTS = [is_installed_anywhere, uninstall_refuses_to_leave_the_peer_running,
         an_upgrade_does_not_miss_the_prefix_of_the_peers, install_fails_where_no_program_can_run,
         a_second_installation_restarts_raftctl_serve,
         is_installed_where_the_group_exists_without_its_user, is_built_by_the_owner_of_the_sources,
         is_upgraded_from_a_unit_of_ones_own, tells_of_votes_that_were_left_elsewhere,
         tells_what_the_unit_cannot_read, an_upgrade_restarts_raftctl_serve, leaves_other_units_alone]

if __name__ == "__main__":
    sys.exit(main(TESTS))
