#!/usr/bin/env python3
"""Renames, moves and clones machines with a real systemd, which get their names from a real dnsmasq.

usage: moves.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such machines cannot be made.
"""

import json
import re
import subprocess
import sys
import time

from hosts import Host, Manual, read, run_steps
from start import ADDRESS, Start, has_address
from systemd import check, wait

MOVE = "Change a name or an address"
NAME_SERVER = "10.0.1.1"

# The file in /run shows whether the service has started since the boot. A clone's journal has the original's starts.
UNIT = """\
[Service]
ExecStart=sh -c 'touch /run/app-started; exec sleep infinity'
[Install]
WantedBy=multi-user.target
"""


class DNSHost(Host):
    """A machine that has to ask the name server for every name, even for its own."""

    def configure_names(self):
        self.write("/etc/hosts", "127.0.0.1\tlocalhost\n")
        self.enter("rm", "-f", "/etc/resolv.conf")
        self.write("/etc/resolv.conf", f"nameserver {NAME_SERVER}\n")

    def rename(self, name):
        self.name = name
        self.type(f"hostname {name}; hostname >/etc/hostname")

    def lookup(self, name):
        return {line.split()[0] for line in self.enter("getent", "ahostsv4", name).stdout.splitlines()}


class Moves(Start):
    def __init__(self, place, package):
        super().__init__(place, package)
        self.watch.pause = 0.02
        self.manual = Manual(lambda _, title: title == MOVE)
        self.dnsmasq, self.founders_image = None, None
        self.hosts = [DNSHost(place, number) for number in (1, 2, 3)]
        self.first, self.second, self.third = self.hosts

    def host(self, name):
        found = [host for host in self.hosts if name in (host.name, host.address)]
        check(found, f"no machine has the name or address {name}")
        return found[0]

    def serve_names(self, *further_records):
        """Starts dnsmasq afresh, with the machines' current names and addresses."""
        self.stop_name_server()
        records = [*(f"{host.name},{host.address}" for host in self.hosts), *further_records]
        self.dnsmasq = subprocess.Popen(
            ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-hosts", "--no-resolv", "--local=/#/",
             "--bind-interfaces", f"--listen-address={NAME_SERVER}", "--log-facility=/dev/null",
             *(f"--host-record={record}" for record in records)], stderr=subprocess.DEVNULL)
        wait(lambda: self.first.lookup(self.first.name), "dnsmasq answers")

    def stop_name_server(self):
        if self.dnsmasq:
            self.dnsmasq.terminate()
            self.dnsmasq.wait()
        self.dnsmasq = None

    def settles(self):
        """Waits until the cluster can lose any machine, and returns the only one that serves."""
        def serving():
            leader = self.hosts[int(self.first.type("raftctl --timeout 30s wait --ready").split()[0]) - 1]
            holders = [[host for host in self.hosts if has(host)] for has in (service_processes, has_address)]
            return holders == [[leader]] * 2 and leader
        leader = wait(serving, "only the leader has the service and the address", 60)
        check(not self.watch.doubles, f"on two machines at once: {self.watch.doubles}")
        return leader

    def lead_on_first(self):
        if self.settles() is not self.first:
            self.type_line(self.first, "raftctl transfer --to db1")
        check(self.settles() is self.first, "db1 leads")

    def term(self):
        return max(peer.get("term", 0) for peer in json.loads(self.first.enter("raftctl", "state", "--json").stdout))

    def is_intact(self, names):
        """Checks on each machine that peers 1, 2 and 3 answer under these names, and that the store has its key."""
        self.settles()
        for host in self.hosts:
            said = host.type("raftctl --timeout 30s state")
            rows = re.findall(r"^\W*(\d+) +(\S+):7001 +(?:leader|follower)\b", said, re.MULTILINE)
            check(rows == list(zip("123", names, strict=True)), f"{host.name} does not see {names}: {said}")
            check(host.type("raftctl --timeout 30s get cursor").strip() == "42", f"{host.name} reads the key")

    def boot_clone(self, image, name, number):
        """Boots a copy of the disk of the machine `name`, at the address 10.0.1.1N."""
        clone = DNSHost(self.place, number, image)
        clone.name = name
        clone.boot()
        self.watch.hosts.append(clone)
        return clone


def service_processes(host):
    return read(f"{host.process.group}/system.slice/app.service/cgroup.procs").split()


def identity(host):
    """The file that says which peer and which disk a data directory is."""
    return host.type("find /var/lib/raft/web -name identity -exec cat {} + | grep .")


def refuses(host, line):
    """Checks that a line exits with 1 and changes nothing, and returns its output."""
    def files():
        return host.type("find /etc/raft /etc/systemd/system -printf '%p %T@\\n'; ls /var/lib/raft")
    before = files()
    said = host.type(line, status=1)
    check(files() == before, f"{host.name}: {line} has changed files: {said}")
    return said


def create_the_cluster(site):
    for host in site.hosts:
        host.boot()
        host.rename(host.name)
        host.copy(site.package, "raft.deb")
        host.write("/etc/systemd/system/app.service", UNIT)
        host.begin("dpkg -i raft.deb")
    for host in site.hosts:
        host.result("dpkg")
    site.serve_names()
    site.first.type(f"raftctl init web db1 --unit app --floating-ip {ADDRESS}/24 --election-timeout 700ms")
    site.watch.hosts.append(site.first)
    site.first.type("raftctl --timeout 30s put cursor 42")
    site.founders_image = site.first.take_image()
    site.run_printed_commands(site.first.type("raftctl update web db1 db2 db3"))
    site.is_intact(["db1", "db2", "db3"])


def a_name_resolves_to_the_floating_address(site):
    leader = site.settles()
    site.serve_names(f"{leader.name},{ADDRESS}")
    check(leader.lookup(leader.name) == {leader.address, ADDRESS}, "the name has both addresses")
    leader.type(f"raftd --check --config /etc/raft/web.json --data-dir /var/lib/raft/web --floating-ip {ADDRESS}/24")
    leader.type("raftctl update web --check-command true --dry-run")
    site.is_intact(["db1", "db2", "db3"])


def all_boot_without_the_name_server(site):
    site.stop_name_server()
    for host in site.hosts:
        host.cut_power()
    for host in site.hosts:
        host.switch_on()
    for host in site.hosts:
        host.boot()
        check(not host.lookup(host.name), "names do not resolve")
    site.is_intact(["db1", "db2", "db3"])
    site.serve_names()


def rename_a_machine(site):
    site.lead_on_first()
    term, before = site.term(), identity(site.third)
    site.third.rename("web3")
    site.serve_names()
    check(not site.first.lookup("db3"), "the old name is gone")
    [command] = site.manual.commands(MOVE)
    said = refuses(site.first, "raftctl update web db1 db2 web3")
    check(command in said, said)
    site.run_printed_commands(site.type(site.first, MOVE))
    site.is_intact(["db1", "db2", "web3"])
    check(identity(site.third) == before, "web3 keeps the data directory of db3")
    check(site.term() >= term > 0, f"the term was {term}, and has not fallen")


def replace_a_name_by_its_address(site):
    site.run_printed_commands(site.first.type(f"raftctl update web --move db2={site.second.address}"))
    site.is_intact(["db1", site.second.address, "web3"])


def waits_quietly(host):
    """Checks that a peer without its address fails to start, and keeps trying at a low rate."""
    def restarts():
        return int(host.type("systemctl show -P NRestarts raftd@web"))

    def pauses():
        before = restarts()
        time.sleep(3)
        return restarts() == before
    host.type("systemctl restart raftd@web", status=1)
    # Without a backoff, there would be four attempts in every second, for ever.
    wait(pauses, "the attempts slow down", 60)
    count = restarts()
    wait(lambda: restarts() > count, "the peer tries again", 60)


def move_to_another_address(site):
    site.lead_on_first()
    moved, old = site.second, site.second.address
    processes, before = service_processes(site.first), identity(moved)
    moved.cut_power()
    moved.address = "10.0.1.22"
    moved.switch_on()
    moved.boot()
    site.serve_names()
    waits_quietly(moved)
    site.run_printed_commands(site.first.type(f"raftctl update web --move {old}={moved.address}"))
    site.is_intact(["db1", moved.address, "web3"])
    check(identity(moved) == before, "the machine keeps its data directory")
    check(service_processes(site.first) == processes, "the service keeps its process")


def never_ran_the_service(clone):
    check(not service_processes(clone), "the clone runs the service")
    clone.type("test -e /run/app-started", status=1)


def refuse_a_move_to_a_clone(site):
    clone = site.boot_clone(site.third.take_image(), "web3", 4)
    for host in (clone, site.first):
        said = refuses(host, f"raftctl update web --move web3={clone.address}")
        check("clone" in said and "raftctl leave web" in said, said)
    never_ran_the_service(clone)
    site.is_intact(["db1", site.second.address, "web3"])
    clone.cut_power()


def refuse_an_undo_on_a_clone(site):
    """The clone's data says that it is the only member, on which `leave --undo` would start the service."""
    clone = site.boot_clone(site.founders_image, "db1", 5)
    said = refuses(clone, "raftctl leave web --undo")
    commands = re.search(r"clone.*: (raftctl leave .*)", said)
    check(commands, f"leave does not say how to clear a clone: {said}")
    never_ran_the_service(clone)
    said = clone.type(commands[1])
    check(not clone.type("find /etc/raft /etc/systemd/system -name '*web*'").strip(), f"files are left: {said}")
    clone.type("systemctl is-enabled app", status=1)
    never_ran_the_service(clone)
    site.is_intact(["db1", site.second.address, "web3"])


STEPS = [create_the_cluster, a_name_resolves_to_the_floating_address, all_boot_without_the_name_server,
         rename_a_machine, replace_a_name_by_its_address, move_to_another_address, refuse_a_move_to_a_clone,
         refuse_an_undo_on_a_clone]

if __name__ == "__main__":
    sys.exit(run_steps(Moves, STEPS))
