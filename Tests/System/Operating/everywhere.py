#!/usr/bin/env python3
"""Takes a cluster through its life with `--everywhere`, on five machines with a real systemd, OpenSSH and nginx.

Each kind of step fails once, and rollouts are interrupted in every way. keepalived.py tries the options for keepalived.

usage: everywhere.py BIN DEB...    (as for start.py)

Skipped, with a message, if such machines cannot be made.
"""

import contextlib
import os
import shlex
import sys
from concurrent.futures import ThreadPoolExecutor

from hosts import Manual, run_parts
from ssh import ACCOUNT, provide_account
from start import ADDRESS, Client, Start, has_address, runs_nginx
from systemd import check, wait

INIT = (f"raftctl init web db1 db2 db3 --floating-ip {ADDRESS}/24 --check-command 'curl -fsS localhost' "
        "--check-timeout 10s --election-timeout 1s --everywhere")
LEAVE = "raftctl leave web --undo --everywhere"
SUDO = 'sudo SSH_AUTH_SOCK="$SSH_AUTH_SOCK" RAFT_SSH="ssh -l $USER"'
JOIN, RESTART = "raftctl join", "systemctl restart raftd@web"
CTRL_C = "\x03"

# This check passes only if no shell or unit file on the way has changed its text.
ODD_TEXT = 'two  spaces "quoted" $HOME `id` %n \\ ; # é *'
ODD_CHECK = f"curl -fsS localhost && [ $(printf %s '{ODD_TEXT}' | wc -c) = {len(ODD_TEXT.encode())} ]"

# Keeps a rollout at a known step until `release`.
HOLD = "touch /run/held; while [ -e /run/held ]; do sleep 0.1; done"

# A service that can start only where the file /srv/app exists.
APP = """\
[Service]
ExecStartPre=/usr/bin/test -e /srv/app
ExecStart=/usr/bin/sleep infinity
[Install]
WantedBy=multi-user.target
"""


class Everywhere(Start):
    @property
    def first(self):
        return self.hosts[0]

    def state(self):
        """Returns the clusters' files and the peers' processes on all machines."""
        script = "grep -s '' /etc/raft/*.json /etc/systemd/system/*.d/*; systemctl show -p InvocationID raftd@web"
        return [sorted(host.enter("sh", "-c", script).stdout.splitlines()) for host in self.hosts]

    def changes_nothing(self, line, status, *words, host=None):
        before = self.state()
        said = (host or self.first).type(line, status)
        check(all(word in said for word in words), f"{line} prints {words}: {said}")
        check(self.state() == before, f"{line} has changed something: {said}")

    def roll(self, options, members=3):
        """Types an update that has to succeed."""
        self.first.type(update(options))
        self.all_have(options if options.startswith("--") else "", members)

    def all_have(self, options, members=3):
        """Checks that the first `members` machines run a peer, all with the same options, which include these."""
        running = [host.name for host in self.hosts if is_active(host, "raftd@web")]
        check(running == [host.name for host in self.hosts[:members]], f"raftd runs on {running}")
        printed = {options_of(host) for host in self.hosts[:members]}
        check(len(printed) == 1 and shlex.join(shlex.split(options)) in min(printed), f"the options are {printed}")
        findings = self.first.enter("raftctl", "--cluster", "web", "--timeout", "30s", "check", "--json").stdout
        check("needsRestart" not in findings and "drained" not in findings.lower(), findings)
        self.first.type("raftctl --cluster web --timeout 60s wait --ready")
        self.client.hears(bool, "a machine answers the client")
        check(not self.watch.doubles, f"on two machines at once: {self.watch.doubles}")

    def is_undone(self, options):
        """Types an update that has to fail, and to leave every machine with the options that it had."""
        before = options_of(self.first)
        said = self.first.type(update(options), status=1)
        check("old ones again" in said and options_of(self.first) == before, said)
        self.all_have("")

    def lead_on_first(self):
        self.first.type("raftctl --timeout 60s transfer --to db1")

    @contextlib.contextmanager
    def killing(self, line):
        """Starts a rollout, and kills it at the end of the block."""
        line = f"sh -c {shlex.quote(f'echo $$ >/run/rollout.pid; exec {line}')}"
        self.first.begin(line)
        yield
        self.first.enter("kill", "-KILL", self.first.read("/run/rollout.pid").strip())
        self.first.result(line, status=137)


def update(options):
    return f"raftctl update web {options} --everywhere"


def options_of(host):
    return shlex.join(shlex.split(host.enter("sh", "-c", "raftctl update web 2>/dev/null").stdout))


def is_active(host, unit):
    return host.enter("systemctl", "is-active", unit).returncode == 0


def boot(*hosts):
    for host in hosts:
        host.switch_on()
    for host in hosts:
        host.boot()
        host.type("systemctl start ssh")


@contextlib.contextmanager
def preceding(host, command, script):
    """Makes a machine run a shell script whenever it is about to run this command."""
    program, _, arguments = command.partition(" ")
    wrapper = f'#!/bin/sh\nif [ "$*" = "{arguments}" ]; then {script}; fi\nexec /usr/bin/{program} "$@"\n'
    host.write(f"/usr/local/bin/{program}", wrapper, 0o755)
    yield
    host.type(f"rm /usr/local/bin/{program}; hash -r")


def is_held(host):
    return os.path.exists(host.path("/run/held"))


def release(host):
    os.remove(host.path("/run/held"))


def install(site, numbers=(1, 2, 3)):
    site.install(*numbers)
    # The installation follows "Get started", whose samples start.py compares.
    site.manual = Manual(lambda *_: False)
    site.client = Client(ADDRESS, pause=0.1)
    site.watch.exclusive, site.watch.pause, site.watch.hosts = (has_address,), 0.1, list(site.hosts)


def install_five(site):
    install(site, (1, 2, 3, 4, 5))


def init_with_the_odd_check(site):
    """The later updates, and their undoing, have to keep the text of this check."""
    site.first.type(INIT.replace("'curl -fsS localhost'", shlex.quote(ODD_CHECK)))
    site.all_have(f"--check-command {shlex.quote(ODD_CHECK)}")


def init_checks_its_access_first(site):
    third = site.host("db3")
    for path, words in ("/root/.ssh/authorized_keys", "Permission denied"), ("/usr/bin/raftctl", "not found"):
        third.type(f"mv {path} /root/aside")
        site.changes_nothing(INIT, 1, "db3", words)
        third.type(f"mv /root/aside {path}")
    third.write("/usr/local/bin/raftctl", "#!/bin/sh\necho raftctl 0.9.0\n", 0o755)
    site.changes_nothing(INIT, 1, "db3", "0.9.0")
    third.type("rm /usr/local/bin/raftctl")
    site.changes_nothing(f"{INIT} --dry-run", 0, "db2", "db3")


def init_completes_after_a_failed_invitation(site):
    with preceding(site.host("db3"), JOIN, "echo No space left on device; exit 1"):
        said = site.first.type(INIT, status=1)
    check("No space left" in said and "db3" in said.partition("steps remain")[2], said)
    check(is_active(site.first, "raftd@web") and is_active(site.host("db2"), "raftd@web"), "init is not undone")
    site.first.type(INIT)
    site.all_have("--check-timeout 10s")
    site.changes_nothing(INIT, 0)


def an_account_with_sudo_sets_an_odd_check(site):
    provide_account(site.hosts)
    options = f"--check-command {shlex.quote(ODD_CHECK)}"
    site.first.write("/srv/typed", f"ssh-add -q key && {SUDO} {update(options)}\n")
    line, third = f"runuser -l {ACCOUNT} -c 'ssh-agent sh /srv/typed'", site.host("db3")
    third.type(f"mv /etc/sudoers.d/{ACCOUNT} /root")
    site.changes_nothing(line, 1, "db3", "sudo")
    third.type(f"mv /root/{ACCOUNT} /etc/sudoers.d")
    site.changes_nothing(f"{update(options)} --dry-run", 0, RESTART)
    site.first.type(line)
    site.all_have(options)
    site.changes_nothing(update(options), 0)


def a_paused_leader_is_left_alone(site):
    leader = site.settles()
    leader.type("raftctl pause")
    for line in update("--check-timeout 11s"), LEAVE:
        site.changes_nothing(line, 1, "resume")
    leader.type("raftctl resume")


def a_rollout_excludes_others_and_outlives_its_terminal(site):
    second = site.host("db2")
    with preceding(second, JOIN, HOLD):
        site.first.hang_up_during(update("--check-timeout 11s") + "\n", lambda: is_held(second))
        site.changes_nothing(update("--check-timeout 1s"), 1, "another rollout", host=second)
        release(second)
        wait(lambda: site.first.enter("pgrep", "-x", "raftctl").returncode, "the rollout ends", 120)
    site.all_have("--check-timeout 11s")


def a_rollout_completes_after_ctrl_c_and_a_kill(site):
    first, second, options = site.first, site.host("db2"), "--check-timeout 12s"
    with preceding(second, JOIN, HOLD), ThreadPoolExecutor() as pool:
        block = f"{update(options)} >/root/said 2>&1; echo status $? >>/root/said\n"
        typing = pool.submit(first.hang_up_during, block, lambda: is_held(second), CTRL_C)
        wait(lambda: "interrupted" in first.read("/root/said"), "raftctl acknowledges Ctrl-C", 60)
        release(second)
        typing.result()
    done, _, remaining = (said := first.read("/root/said")).partition("steps remain")
    check(RESTART not in done and RESTART in remaining and said.endswith("status 1\n"), said)
    check(options in options_of(second), "the step that was running is complete")
    with site.killing(update(options)):
        first.read_until(r"\bdrain", update(options))
    site.roll(options)


def an_update_completes_after_a_machine_has_died(site):
    third, options = site.host("db3"), "--check-timeout 13s"
    with preceding(third, RESTART, HOLD):
        site.first.begin(update(options))
        wait(lambda: is_held(third), "the rollout restarts the peer on db3", 120)
        third.cut_power()
        said = site.first.result(update(options), status=1)
        boot(third)
    check("db3" in said.partition("steps remain")[2] and options in options_of(site.first), said)
    site.roll(options)


def a_check_that_fails_on_one_spare_is_undone(site):
    site.lead_on_first()
    for host in site.hosts[:2]:
        host.write("/var/www/html/new", "")
    site.is_undone("--check-command 'curl -fsS localhost/new'")


def a_unit_that_fails_on_the_spares_is_undone(site):
    hosts = site.hosts[:3]
    site.lead_on_first()
    site.first.write("/srv/app", "")
    for host, command in zip(hosts, ("enable --now app", "enable app", "daemon-reload"), strict=True):
        host.write("/etc/systemd/system/app.service", APP)
        host.type(f"systemctl {command}")
    site.is_undone("--unit app")
    states = [(host.enter("systemctl", "is-enabled", "app").stdout.strip(), is_active(host, "app")) for host in hosts]
    check(states == [("enabled", True), ("enabled", False), ("disabled", False)], f"the unit's states are {states}")
    check(not any("raft" in host.type("systemctl cat app") for host in hosts), "the gates are gone")


def a_spare_that_was_broken_before_undoes_nothing(site):
    third = site.host("db3")
    site.lead_on_first()
    third.type("systemctl stop nginx")
    site.prints(site.first, "raftctl state", "the health check fails on db3")
    site.roll("--check-timeout 14s")
    third.type("systemctl start nginx")


def grow_to_five_with_a_witness_and_change_the_timing(site):
    site.roll("db1 db2 db3 db4 db5 --witness db5", members=5)
    site.roll("--election-timeout 1500ms", members=5)
    check("--witness db5" in options_of(site.host("db5")), "db5 is a witness")


def a_second_cluster_comes_and_goes(site):
    second, before = site.host("db2"), site.state()
    second.type("raftctl init jobs db2 db3 db4 --port 7002 --election-timeout 1s --everywhere -- sleep infinity")
    check(all(is_active(host, "raftd@jobs") for host in site.hosts[1:4]), "the second cluster runs")
    site.host("db3").type("raftctl leave jobs --undo --everywhere")
    check(site.state() == before, "only the first cluster is left, and it has not been touched")


def remove_a_machine_that_is_down(site):
    fifth = site.host("db5")
    fifth.cut_power()
    said = site.first.type(update("db1 db2 db3"), status=1)
    check("db5" in said and "raftctl leave web" in said, said)
    boot(fifth)
    site.host("db2").type("raftctl leave web --undo --force", status=1)
    fifth.type("raftctl leave web --undo --force")
    check(not fifth.type("find /etc/raft -name 'web*'").strip(), "db5 is cleared")
    site.all_have("")


def only_a_person_recovers(site):
    lost = site.hosts[1:3]
    for host in lost:
        host.cut_power()
    site.prints(site.first, "raftctl state", "only 1 of 3 peers answers")
    said = site.first.type(update("db1"), status=1)
    check("recover --gone db2,db3" in said, said)
    site.first.type("raftctl --timeout 3s wait", status=1)
    boot(*lost)
    site.roll("db1 db2 db3")


def run_nginx_only_once(site):
    site.roll("--unit nginx")
    site.watch.hosts, site.watch.exclusive = site.hosts[:3], (has_address, runs_nginx)
    site.changes_nothing(update("--without unit"), 1, "Go back to moving only the address")


def leave_completes_after_a_kill(site):
    members, third = site.hosts[:3], site.host("db3")
    site.changes_nothing(f"{LEAVE} --dry-run", 0, "db2", "db3")
    # By then, the cluster has shrunk, and its file no longer names db3.
    with preceding(third, "raftctl leave web --undo --force", HOLD), site.killing(LEAVE):
        wait(lambda: is_held(third), "the rollout reaches db3", 120)
    # The step of the killed rollout goes on while the next one begins.
    release(third)
    site.first.type(LEAVE)
    for host in members:
        left = host.type("find /etc/raft /etc/systemd/system -name '*web*'").strip()
        check(not left and not is_active(host, "raftd@web") and not has_address(host), f"{host.name} keeps {left}")
    check(list(filter(runs_nginx, members)) == [site.first] and not site.watch.doubles, "nginx runs only on db1")
    site.changes_nothing(LEAVE, 0)


PARTS = {
    "interruptions": [
        install, init_checks_its_access_first, init_completes_after_a_failed_invitation,
        an_account_with_sudo_sets_an_odd_check, a_paused_leader_is_left_alone,
        a_rollout_excludes_others_and_outlives_its_terminal, a_rollout_completes_after_ctrl_c_and_a_kill,
        an_update_completes_after_a_machine_has_died],
    "failures": [
        install, init_with_the_odd_check, a_check_that_fails_on_one_spare_is_undone,
        a_unit_that_fails_on_the_spares_is_undone, a_spare_that_was_broken_before_undoes_nothing,
        only_a_person_recovers],
    "members": [
        install_five, init_with_the_odd_check, grow_to_five_with_a_witness_and_change_the_timing,
        a_second_cluster_comes_and_goes, remove_a_machine_that_is_down, run_nginx_only_once,
        leave_completes_after_a_kill],
}

if __name__ == "__main__":
    sys.exit(run_parts(Everywhere, PARTS))
