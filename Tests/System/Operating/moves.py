#!/usr/bin/env python3
"""Renames, moves and clones machines with a real systemd, which get their names from a real dnsmasq.

usage: moves.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such machines cannot be made.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import time

from hosts import Host, Manual, boot_alike, call, read, run_steps
from ssh import provide_ssh
from start import ADDRESS, Start, has_address
from systemd import check, wait

MOVE = "Change a name or an address"
CLEAR = "Clear a former member"
NAMES = ["db1", "db2", "db3"]

# The file in /run shows whether the service has started since the boot. A clone's journal has the original's starts.
UNIT = """\
[Service]
ExecStart=sh -c 'touch /run/app-started; exec sleep infinity'
[Install]
WantedBy=multi-user.target
"""


class DNSHost(Host):
    """A machine that has Debian's line for its own name, and asks its router for all other names."""

    has_debian_line = True
    awaits_lease = False

    @property
    def router(self):
        return self.address.rpartition(".")[0] + ".1"

    def configure_names(self):
        own = f"127.0.1.1\t{self.name}\n" if self.has_debian_line else ""
        self.write("/etc/hosts", "127.0.0.1\tlocalhost\n" + own)
        self.enter("rm", "-f", "/etc/resolv.conf")
        self.write("/etc/resolv.conf", f"nameserver {self.router}\n")

    def set_address(self, address):
        if self.awaits_lease:
            self.ip("link", "set", "eth0", "up")
        else:
            super().set_address(address)

    def get_lease(self):
        wait(lambda: "state UP" in self.enter("ip", "link", "show", "eth0").stdout, "the link is up")
        self.awaits_lease = False
        self.set_address(self.address)

    def rename(self, name):
        self.name = name
        self.type(f"hostname {name}; hostname >/etc/hostname")
        self.configure_names()

    def peer_unit(self, name):
        return self.type(f"systemctl show -P {name} raftd@web").strip()

    def lookup(self, name):
        return {line.split()[0] for line in self.enter("getent", "ahostsv4", name).stdout.splitlines()}


class Moves(Start):
    def __init__(self, place, package):
        super().__init__(place, package)
        self.manual = Manual(lambda _, title: title in (MOVE, CLEAR))
        self.dnsmasq, self.founders_image = None, None
        self.hosts = boot_alike(place, (1, 2, 3), lambda host: host.install(package), DNSHost)
        self.first, self.second, self.third = self.hosts

    def host(self, name):
        found = [host for host in self.hosts if name in (host.name, host.address)]
        check(found, f"no machine has the name or address {name}")
        return found[0]

    def serve_names(self, *further_records, **other_addresses):
        """Starts dnsmasq again, with the machines' current names, and their own addresses or the given ones."""
        self.stop_name_server()
        addresses = {host.name: host.address for host in self.hosts} | other_addresses
        records = [*(f"{name},{address}" for name, address in addresses.items()), *further_records]
        self.dnsmasq = subprocess.Popen(
            ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-hosts", "--no-resolv", "--local=/#/",
             "--bind-interfaces", f"--listen-address={self.first.router}", "--log-facility=/dev/null",
             *(f"--host-record={record}" for record in records)], stderr=subprocess.DEVNULL)
        wait(lambda: self.first.lookup(self.second.name), "dnsmasq answers")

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

    def boot_clone(self, image, name, number, awaits_lease=False):
        """Boots a copy of the disk of the machine `name`, at the address 10.0.1.1N."""
        clone = DNSHost(self.place, number, image)
        clone.name, clone.awaits_lease = name, awaits_lease
        clone.boot()
        self.watch.hosts.append(clone)
        return clone

    @contextlib.contextmanager
    def without_debian_line(self):
        """Makes each machine ask the name server even for its own name."""
        def configure(has_line):
            for host in self.hosts:
                host.has_debian_line = has_line
                host.configure_names()
        configure(False)
        yield
        configure(True)

    def reboot_all(self):
        for host in self.hosts:
            host.cut_power()
        for host in self.hosts:
            host.switch_on()
        for host in self.hosts:
            host.boot()


@contextlib.contextmanager
def unplugged(*hosts):
    """Cuts machines off, without their noticing that the link is down."""
    for host in hosts:
        call("ip", "link", "set", host.port, "nomaster")
    yield
    for host in hosts:
        call("ip", "link", "set", host.port, "master", "net")


def service_processes(host):
    return read(f"{host.process.group}/system.slice/app.service/cgroup.procs").split()


def never_ran_the_service(clone):
    check(not service_processes(clone), "the clone runs the service")
    clone.type("test -e /run/app-started", status=1)


def is_refused(clone):
    """Checks that the peer of a clone exits, and that systemd does not start it again."""
    wait(lambda: clone.peer_unit("ActiveState") == "failed", "the clone's peer stops for good", 60)
    check(clone.peer_unit("ExecMainStatus") == "78", clone.log())
    wait(lambda: "systemctl start raftd@web" in clone.log(), "the journal says how to go on")
    never_ran_the_service(clone)


def identity(host):
    """The file that says which peer and which disk a data directory is."""
    return host.type("find /var/lib/raft/web -name identity -exec cat {} + | grep .")


def refuses(host, line, status=1):
    """Checks that a line fails and changes nothing, and returns its output."""
    def files():
        return host.type("find /etc/raft /etc/systemd/system -printf '%p %T@\\n'; ls /var/lib/raft")
    before = files()
    said = host.type(line, status)
    check(files() == before, f"{host.name}: {line} has changed files: {said}")
    return said


def create_a_cluster_of_one(site):
    for host in site.hosts:
        host.rename(host.name)
        host.write("/etc/systemd/system/app.service", UNIT)
    provide_ssh(site.hosts)
    site.serve_names()
    site.first.type(f"raftctl init web db1 --unit app --floating-ip {ADDRESS}/24 --election-timeout 700ms")
    site.watch.hosts.append(site.first)
    site.first.type("raftctl --timeout 30s put cursor 42")


def undo_on_a_renamed_clone_starts_nothing(site):
    """The original listens only at 127.0.1.1, so it cannot answer its clone."""
    image = site.first.take_image()
    call("sed", "-i", "s/db1/copy/", f"{image}/upper/etc/hosts", f"{image}/upper/etc/hostname")
    clone = site.boot_clone(image, "copy", 4)
    said = clone.type("raftctl leave web --undo")
    never_ran_the_service(clone)
    clone.type("systemctl is-enabled app", status=1)
    clone.type(said.strip().rpartition("run: ")[2])
    clone.type("systemctl is-enabled app && systemctl is-active app")
    clone.cut_power()


def undo_gives_the_service_back_while_no_name_resolves(site):
    image = site.first.take_image()
    call("sed", "-i", "/db1/d", f"{image}/upper/etc/hosts")
    trial = site.boot_clone(image, "trial", 4, awaits_lease=True)
    trial.type("raftctl leave web --undo && systemctl is-enabled app && systemctl is-active app")
    trial.cut_power()


def grow_the_cluster(site):
    said = site.first.type("raftctl update web db1 db2 db3")
    wait(lambda: site.first.address in site.first.read("/var/lib/raft/web/addresses"), "db1 remembers its address")
    site.founders_image = site.first.take_image()
    site.run_printed_commands(said)
    site.is_intact(NAMES)


def a_name_resolves_to_the_floating_address(site):
    leader = site.settles()
    with site.without_debian_line():
        site.serve_names(f"{leader.name},{ADDRESS}")
        check(leader.lookup(leader.name) == {leader.address, ADDRESS}, "the name has both addresses")
        leader.type(
            f"raftd --check --config /etc/raft/web.json --data-dir /var/lib/raft/web --floating-ip {ADDRESS}/24")
        leader.type("raftctl update web --check-command true --dry-run")
        site.is_intact(NAMES)


def a_name_resolves_to_loopback(site):
    site.lead_on_first()
    site.serve_names(db1="127.0.1.1")
    check(site.second.lookup("db1") == {"127.0.1.1"}, "the name server passes on Debian's line")
    site.second.type("systemctl restart raftd@web")
    site.is_intact(NAMES)
    site.serve_names()


def all_boot_without_the_name_server(site):
    site.stop_name_server()
    with site.without_debian_line():
        site.reboot_all()
        check(not any(host.lookup(host.name) for host in site.hosts), "names do not resolve")
        site.is_intact(NAMES)
    site.serve_names()
    # A peer listens at 127.0.1.1 only if the line was there at its start.
    for host in site.hosts:
        host.type("systemctl restart raftd@web")


def open_firewall(host):
    """Closes the peers' port, and opens it with the manual's rule, which has to admit a clone's question."""
    page = read(os.path.join(os.path.dirname(__file__), "../../../Sources/Manual.docc/Security.md"))
    host.type("nft 'add table inet filter; add chain inet filter input { type filter hook input priority 0; }'")
    host.type(re.search("`(nft [^`]*)`", page)[1])
    host.type("nft add rule inet filter input udp dport 7001 drop")


def refuse_a_clone_that_gets_its_address_late(site):
    site.lead_on_first()
    open_firewall(site.third)
    clone = site.boot_clone(site.third.take_image(), "db3", 4, awaits_lease=True)
    wait(lambda: clone.peer_unit("ActiveState") == "active", "the clone's peer starts without a network")
    clone.get_lease()
    is_refused(clone)
    clone.type("systemctl start raftd@web", status=1)
    is_refused(clone)
    site.third.type("raftctl check && nft delete table inet filter")

    # A switch may block the link for a while after the machine has its address.
    with unplugged(clone):
        clone.type("systemctl start raftd@web")
    site.serve_names(db3=clone.address)
    site.second.type("systemctl restart raftd@web")
    is_refused(clone)
    clone.cut_power()
    site.serve_names()
    site.is_intact(NAMES)


def a_new_address_behind_a_name_needs_no_command(site):
    site.lead_on_first()
    process = site.third.peer_unit("MainPID")
    site.third.set_address("10.0.1.23")
    site.serve_names()
    site.is_intact(NAMES)
    check(site.third.peer_unit("MainPID") == process, "the peer keeps running")


def rename_a_machine(site):
    site.lead_on_first()
    term, before = site.term(), identity(site.third)
    site.third.rename("web3")
    site.serve_names()
    check(not site.first.lookup("db3"), "the old name is gone")
    [command] = site.manual.commands(MOVE)
    said = refuses(site.first, "raftctl update web db1 db2 web3")
    check(command.removesuffix(" --everywhere") in said, said)
    site.type(site.first, MOVE)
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


def announce_a_move_in_advance(site):
    moved = site.second
    site.first.type(f"raftctl update web --move {moved.address}=typo")
    said = site.first.type("raftctl update web --move typo=10.0.1.32")
    check("Nothing has moved" in said and "twice" not in said, said)
    site.first.type("systemctl restart raftd@web")
    with unplugged(site.third):
        moved.type("raftctl --timeout 30s put moved not-yet")
    moved.set_address("10.0.1.32")
    site.serve_names()
    site.run_printed_commands(said)
    site.is_intact(["db1", moved.address, "web3"])


def warn_of_a_move_without_a_majority(site):
    host, old = site.second, site.second.address
    host.set_address("10.0.7.12")
    for user in ("root", "nobody"):
        said = host.type(f"runuser -u {user} -- raftctl state", status=1)
        check("--move" in said and "firewall" not in said, said)
    move = f"raftctl update web --move {old}=10.0.1.42 --dry-run"
    with unplugged(site.third):
        warning = site.first.type(move).partition("You would then run:")[0]
    check("service can run twice" in warning and "raftctl recover" in warning, warning)
    wait(lambda: "twice" not in site.first.type(move), "there is no warning with a majority", 60)
    host.set_address(old)
    site.is_intact(["db1", old, "web3"])


def refuse_a_move_to_a_wrong_address(site):
    for address in (ADDRESS, "0.0.0.0", "localhost"):
        said = refuses(site.first, f"raftctl update web --move web3={address}", status=78)
        check("clone" not in said, said)


def refuse_a_move_to_a_clone(site):
    clone = site.boot_clone(site.third.take_image(), "web3", 4)
    for host in (clone, site.first):
        said = refuses(host, f"raftctl update web --move web3={clone.address}")
        check("clone" in said and "raftctl leave web" in said, said)
    site.type(clone, CLEAR)
    check(not clone.type("find /etc/raft -name '*web*'").strip(), "the clone has no files of the cluster")
    never_ran_the_service(clone)
    site.is_intact(["db1", site.second.address, "web3"])
    clone.cut_power()


def refuse_an_undo_on_a_clone(site):
    """The clone's data says that it is the only member, on which `leave --undo` would start the service."""
    clone = site.boot_clone(site.founders_image, "db1", 5, awaits_lease=True)
    wait(lambda: "no network address yet" in clone.log(), "the clone does not elect itself", 60)
    clone.get_lease()
    is_refused(clone)
    said = refuses(clone, "raftctl leave web --undo")
    commands = re.search(r"clone.*: (raftctl leave .*)", said)
    check(commands, f"leave does not say how to clear a clone: {said}")
    never_ran_the_service(clone)
    said = clone.type(commands[1])
    check(not clone.type("find /etc/raft /etc/systemd/system -name '*web*'").strip(), f"files are left: {said}")
    clone.type("systemctl is-enabled app", status=1)
    never_ran_the_service(clone)
    site.is_intact(["db1", site.second.address, "web3"])


def move_all_names_to_a_new_network(site):
    site.run_printed_commands(site.first.type(f"raftctl update web --move {site.second.address}=db2"))
    call("ip", "address", "add", "10.0.7.1/24", "dev", "net")
    for host in site.hosts:
        host.set_address(f"10.0.7.1{host.number}")
        host.configure_names()
    site.serve_names()
    site.reboot_all()

    def all_answer():
        peers = json.loads(site.first.enter("sh", "-c", "raftctl state --json 2>/dev/null").stdout)
        return all(peer.get("term") for peer in peers)
    wait(all_answer, "the peers listen in the new network", 60)
    site.run_printed_commands(site.first.type("raftctl update web --floating-ip 10.0.7.99/24"))
    wait(lambda: site.first.enter("raftctl", "check").returncode == 0, "the cluster is healthy", 60)


STEPS = [create_a_cluster_of_one, undo_on_a_renamed_clone_starts_nothing,
         undo_gives_the_service_back_while_no_name_resolves, grow_the_cluster,
         a_name_resolves_to_the_floating_address, a_name_resolves_to_loopback, all_boot_without_the_name_server,
         refuse_a_clone_that_gets_its_address_late, a_new_address_behind_a_name_needs_no_command, rename_a_machine,
         replace_a_name_by_its_address, move_to_another_address, announce_a_move_in_advance,
         warn_of_a_move_without_a_majority, refuse_a_move_to_a_wrong_address, refuse_a_move_to_a_clone,
         refuse_an_undo_on_a_clone, move_all_names_to_a_new_network]

if __name__ == "__main__":
    sys.exit(run_steps(Moves, STEPS))
