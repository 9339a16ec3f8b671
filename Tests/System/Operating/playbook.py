#!/usr/bin/env python3
"""Runs the manual's ansible.yml from a workstation, against machines with a real systemd, OpenSSH and nginx.

Ansible logs in with an ordinary account that may use sudo.

usage: playbook.py BIN DEB...    (as for start.py)

Skipped, with a message, if such machines cannot be made.
"""

import json
import os
import re
import sys
import time

from everywhere import options_of
from hosts import Host, Manual, read, run_steps, samples
from ssh import ACCOUNT, provide_account, provide_ssh
from start import ADDRESS, PACKAGE, Client, Start, has_address
from systemd import check

CHECK = "--check-command 'curl -fsS localhost'"
NEW_CHECK = "--check-command 'curl -fsS localhost/name'"
PATIENT = "--check-timeout 10s"

# Pipelining and a known interpreter save most of the logins.
SETTINGS = f"""\
[defaults]
inventory = inventory
remote_user = {ACCOUNT}
private_key_file = /home/{ACCOUNT}/key
interpreter_python = /usr/bin/python3
timeout = 60
[connection]
pipelining = true
"""


class Site(Start):
    def add(self, *numbers):
        """Boots machines that have the packages, and the account for Ansible."""
        self.install(*numbers)
        provide_account([self.host(f"db{number}") for number in numbers])
        self.watch.hosts = list(self.hosts)

    def play(self, options, *arguments, status=0):
        """Runs the playbook for all machines, with these options in place of its health check. Returns the output."""
        playbook = read(samples.MANUAL / "ansible.yml")
        check(playbook.count(CHECK) == 1, f"the playbook has {CHECK}")
        self.workstation.write("/root/ansible.yml", playbook.replace(CHECK, options))
        self.workstation.write("/root/inventory", "[web]\n" + "".join(f"{host.name}\n" for host in self.hosts))
        # A connection of an earlier run may lead to a machine that is gone.
        variables = f"LC_ALL=C.UTF-8 ANSIBLE_NOCOLOR=1 ANSIBLE_SSH_CONTROL_PATH_DIR=/tmp/{time.monotonic_ns()}"
        said = self.workstation.type(f"{variables} ansible-playbook -v {' '.join(arguments)} ansible.yml", status)
        if key := self.hosts[-1].read("/etc/raft/web.key").strip():
            logs = [host.enter("journalctl", "--no-pager").stdout for host in self.hosts]
            check(not any(key in text for text in [said, *logs]), "the key stays secret")
        return said

    def state(self, host):
        """Returns the cluster's files and the peer's process on a machine."""
        files = "/etc/raft/web.json /etc/raft/web.key /etc/systemd/system/raftd@*.d/*"
        script = f"grep -s '' {files}; systemctl show -p InvocationID raftd@web"
        return sorted(host.enter("sh", "-c", script).stdout.splitlines())

    def changes_nothing(self, options, *arguments):
        """Runs the playbook, which has to leave every machine as it is. Returns the machines that it calls changed."""
        before = list(map(self.state, self.hosts))
        said = self.play(options, *arguments)
        after = list(map(self.state, self.hosts))
        check(after == before, f"{said}\nthe playbook has changed {before} to {after}")
        return changed(said)

    def all_have(self, options):
        """Checks that all machines are members that run with the same options, and returns those."""
        printed = {options_of(host) for host in self.hosts}
        check(len(printed) == 1 and options in min(printed), f"the options are {printed}")
        leader = self.settles()
        self.prints(leader, "raftctl state", f"{len(self.hosts)} of {len(self.hosts)} peers agree")
        for host in self.hosts:
            said = host.type("raftctl update web --json")
            check(not json.loads(said)["needsRestart"], f"{host.name} runs with old options: {said}")
        return min(printed)


def changed(said):
    """The machines that have changes in Ansible's summary."""
    return re.findall(r"^(db\d) +: ok=\d+ +changed=[1-9]", said, re.MULTILINE)


def restarted(said):
    """The machines on which Ansible has restarted the peer, in that order."""
    return re.findall(r'^changed: \[(db\d)\] => .*"name": "raftd@web"', said, re.MULTILINE)


def install(site):
    site.watch.exclusive = (has_address,)
    site.manual = Manual(lambda _, title: title == PACKAGE)
    site.add(1, 2, 3)
    site.client = Client(ADDRESS, pause=0.1)
    site.workstation = Host(site.place, 5)
    site.workstation.boot()
    check(os.path.exists(site.workstation.path("/usr/bin/ansible-playbook")), "install the package ansible-core")
    provide_ssh([site.workstation])
    provide_account([site.workstation])
    site.workstation.write("/root/ansible.cfg", SETTINGS)


def check_mode_creates_no_cluster(site):
    names = site.changes_nothing(f"{CHECK} {PATIENT}", "--check")
    check(names == ["db1"], f"check mode announces changes on {names}")


def the_first_run_creates_the_cluster(site):
    said = site.play(f"{CHECK} {PATIENT}")
    check(changed(said) == ["db1", "db2", "db3"] and not restarted(said), said)
    site.all_have(CHECK)


def the_second_run_changes_nothing(site):
    names = site.changes_nothing(f"{CHECK} {PATIENT}")
    check(not names, f"Ansible reports changes on {names}")


def the_leader_refuses_a_failing_check_before_a_follower_gets_it(site):
    """The check passes on db1, where the playbook runs `update`, so only `join` can refuse it."""
    site.host("db1").write("/var/www/html/only-on-db1", "")
    others = [site.lead_on("db3"), site.host("db2")]
    before = list(map(site.state, others))
    said = site.play(f"--check-command 'curl -fsS localhost/only-on-db1' {PATIENT}", status=2)
    check(re.search(r"^fatal: \[db3\].*404", said, re.MULTILINE) and not restarted(said), said)
    check(list(map(site.state, others)) == before, f"db2 or db3 has changed: {said}")


def new_options_reach_every_machine_and_the_leader_restarts_last(site):
    site.lead_on("db2")
    said = site.play(f"{NEW_CHECK} {PATIENT} --grace 7s")
    check(restarted(said) == ["db1", "db3", "db2"], f"the order of the restarts is {restarted(said)}")
    check("--grace 7s" in site.all_have(NEW_CHECK), "the machines have the new flag")


def check_mode_announces_a_new_machine_and_a_removed_flag(site):
    site.add(4)
    names = site.changes_nothing(f"{NEW_CHECK} {PATIENT} --without grace", "--check")
    check("db1" in names, f"check mode announces changes on {names}")


def a_new_machine_joins_and_a_flag_is_removed(site):
    site.play(f"{NEW_CHECK} {PATIENT} --without grace")
    check("--grace" not in site.all_have(NEW_CHECK), "the machines have lost the flag")


def a_replaced_machine_joins_although_it_is_the_first(site):
    key = site.host("db2").read("/etc/raft/web.key")
    site.hosts.pop(0).cut_power()
    site.add(1)
    said = site.play(f"{NEW_CHECK} {PATIENT} --without grace")
    check(changed(said) == ["db1"], said)
    check(site.host("db1").read("/etc/raft/web.key") == key, "db1 has the key of the existing cluster")
    site.all_have(NEW_CHECK)


STEPS = [install, check_mode_creates_no_cluster, the_first_run_creates_the_cluster, the_second_run_changes_nothing,
         the_leader_refuses_a_failing_check_before_a_follower_gets_it,
         new_options_reach_every_machine_and_the_leader_restarts_last,
         check_mode_announces_a_new_machine_and_a_removed_flag, a_new_machine_joins_and_a_flag_is_removed,
         a_replaced_machine_joins_although_it_is_the_first]

if __name__ == "__main__":
    sys.exit(run_steps(Site, STEPS))
