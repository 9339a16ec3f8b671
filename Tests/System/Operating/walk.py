#!/usr/bin/env python3
"""Follows the manual from a cluster that is set up by hand to a lost majority, on four machines with a systemd
and a network each. It types every block that is marked as `sh`, except those of start.py.

usage: walk.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such machines cannot be made.
"""

import json
import os
import sys
import urllib.request

from hosts import Host, Manual, run_steps
from systemd import check, wait

CONFIG = "/etc/raft/cluster.json"
KEYS = "/etc/raft/cluster.key"

# The user's own program: it answers at its port for as long as it runs.
SCHEDULER = """\
#!/bin/sh
exec python3 -m http.server "$2"
"""


def serves(host):
    """Whether the service runs on a machine."""
    try:
        with urllib.request.urlopen(f"http://{host.address}/", timeout=1):
            return True
    except OSError:
        return False


class Walk:
    """The machines, and the article's steps on them."""

    def __init__(self, place, package):
        # several.py types its own section, and no Kubernetes runs here.
        self.manual = Manual(lambda page, title: page not in ("Start.md", "ComingFrom.md") and title not in (
            "Run a job once a night", "Run several services", "Kubernetes"))
        self.place, self.package = place, package
        self.file = json.loads(self.manual.block("Start the cluster", "json"))
        # The fourth machine is already switched on, but is only needed later.
        self.new = [Host(self.place, number) for number in (1, 2, 3, 4)]
        self.hosts = [self.empty_machine() for _ in (1, 2, 3)]

    def empty_machine(self):
        host = self.new.pop(0)
        host.boot()
        host.copy(self.package, "raft_1_all.deb")
        host.write("/usr/local/bin/scheduler", SCHEDULER, 0o755)
        host.write("/root/editor", "#!/bin/sh\ncp /root/edited \"$1\"\n", 0o755)
        return host

    # Typing.

    def type(self, section, holding, *hosts):
        """Types a block: each line on all of these machines before the next line."""
        for line in self.manual.commands(section, holding):
            for host in hosts or self.hosts:
                host.type(line)

    def type_in_turn(self, section, holding, hosts=()):
        """Types a block on one machine after the other, the leader last."""
        for host in self.leader_last(hosts or self.hosts):
            self.type(section, holding, host)

    def restart_in_turn(self, *first):
        """Restarts one machine after the other, the leader last, each after a block of its own."""
        for host in self.leader_last(self.hosts):
            if first:
                self.type(*first, host)
            self.type("Restart all peers", "systemctl restart", host)

    def edit_drop_in(self, text):
        for host in self.hosts:
            host.write("/root/edited", text)
        self.restart_in_turn("Run a service", "systemctl edit")

    def service(self):
        """The drop-in that runs a service on the leader."""
        return self.manual.block("Run a service", "ini")

    def put_file(self, *hosts):
        for host in hosts or self.hosts:
            host.write(CONFIG, json.dumps(self.file))

    # Checking the result.

    def leader(self):
        words = self.hosts[0].type("raftctl --timeout 10000 wait && raftctl leader").split()
        return next(host for host in self.hosts if f"{host.address}:7001" in words)

    def leader_last(self, hosts):
        leader = self.leader()
        return [host for host in hosts if host is not leader] + \
            [host for host in hosts if host is leader]

    def verdict(self):
        words = self.hosts[0].enter("raftctl", "state").stdout
        return words.splitlines()[-1] if words else ""

    def keys(self):
        state = self.hosts[0].enter("raftctl", "state", "--json").stdout
        return {peer.get("key") for peer in json.loads(state)}

    def settles(self):
        """Waits until all peers agree and the service runs on the leader, and only there."""
        count = len(self.file["peers"])
        agreed = f"; {count} of {count} peers agree; the cluster can lose 1 more peer"
        wait(lambda: agreed in self.verdict() and self.hosts[0].enter("raftctl", "check").returncode == 0, f"{agreed}: {self.verdict()}")
        leader = self.leader()
        wait(lambda: serves(leader), "the service runs on the leader")
        check([host for host in self.hosts if serves(host)] == [leader], "and nowhere else")
        return leader


# The walk ----------------------------------------------------------------------------------------

def install(walk):
    walk.type("Install a package", "dpkg")
    walk.put_file()
    walk.type("Start the cluster", "--check")
    wait(lambda: "3 of 3 peers agree" in walk.verdict(), "all have found each other")
    walk.type("Start the cluster", "raftctl check")
    walk.edit_drop_in(walk.service())
    walk.settles()


def drain(walk):
    leader = walk.settles()
    walk.type("Work on a machine", "raftctl drain", leader)
    check(walk.leader() is not leader, "it hands over")
    walk.type("Work on a machine", "raftctl undrain", leader)
    walk.settles()


def switch_keys_on(walk):
    first, *others = walk.hosts
    walk.type("Switch keys on", "keygen", first)
    key = first.type(f"cat {KEYS}")
    for host in others:
        host.write(KEYS, key)
    walk.type("Switch keys on", "chown")
    for unsigned in ("accepted", "refused"):
        walk.file.update(keyFile=os.path.basename(KEYS), unsigned=unsigned)
        walk.put_file()
        walk.restart_in_turn()
        walk.settles()


def rotate_the_key(walk):
    leader = walk.settles()
    old = walk.hosts[0].type(f"cat {KEYS}")
    new = walk.hosts[0].type("raftctl keygen")
    before = walk.keys()
    for text in (old + new, new + old, new):
        for host in walk.hosts:
            host.write(KEYS, text)
        walk.type("Rotate a key", "reload")
    wait(lambda: len(walk.keys()) == 1 and not walk.keys() & before, "all sign with the new key")
    check(walk.settles() is leader, "the leader stays")


def replace_a_disk(walk):
    follower = walk.leader_last(walk.hosts)[0]
    walk.type("Replace a disk", "rm -r", follower)
    walk.settles()


def move_a_peer(walk):
    moved, *others = walk.leader_last(walk.hosts)
    leader = walk.leader()
    walk.file["peers"][moved.number - 1]["address"] = "10.0.1.20:7001"
    walk.put_file()
    walk.type("Add or remove a peer", "reload", *others)
    moved.set_address("10.0.1.20")
    moved.type("systemctl restart raftd@cluster")
    check(walk.settles() is leader, "the leader stays")


def grow(walk):
    leader = walk.leader()
    new = walk.empty_machine()
    new.write(KEYS, walk.hosts[0].type(f"cat {KEYS}"))
    walk.file["peers"].append({"id": 4, "address": f"{new.address}:7001"})
    walk.put_file()
    walk.type("Add or remove a peer", "reload")
    walk.type("Install a package", "dpkg", new)
    walk.put_file(new)
    new.write("/root/edited", walk.service())
    walk.type("Switch keys on", "chown", new)
    walk.type("Run a service", "systemctl edit", new)
    walk.type("Start the cluster", "--check", new)
    walk.hosts.append(new)
    walk.type("Add or remove a peer", "--wait", new)
    check(walk.settles() is leader, "the leader stays")


def shrink(walk):
    *_, gone = walk.hosts
    walk.file["peers"].pop()
    walk.put_file()
    walk.type("Add or remove a peer", "reload")
    walk.type("Add or remove a peer", "--wait", walk.hosts[0])
    gone.type("systemctl disable --now raftd@cluster")
    walk.hosts.remove(gone)
    walk.settles()


def prefer_a_peer(walk):
    leader = walk.settles()
    walk.file["peers"][0]["priority"] = 2
    walk.put_file()
    walk.type("Change the configuration", "reload")
    wait(lambda: "PRIORITY" in leader.enter("raftctl", "state").stdout, "the peers have the priority")
    check(walk.settles() is leader, "the leader stays")


def upgrade(walk):
    walk.restart_in_turn("Upgrade", "dpkg")
    walk.settles()


def change_the_timing(walk):
    walk.file["electionTimeoutMilliseconds"] = [400, 800]
    walk.put_file()
    walk.type_in_turn("Change the timing", "systemctl restart")
    walk.settles()


def lose_a_majority(walk):
    left, *lost = sorted(walk.hosts, key=lambda host: host.number)
    for host in lost:
        host.cut_power()
    walk.hosts = [left]
    wait(lambda: "only 1 of 3 peers answers" in walk.verdict(), "nobody leads")
    wait(lambda: not serves(left), "no service without a majority")
    walk.file["peers"] = [peer for peer in walk.file["peers"] if peer["id"] == left.number]
    walk.put_file()
    walk.type("Recover from a lost majority", "reload")
    walk.type("Recover from a lost majority", "--gone")
    wait(lambda: "1 of 1 peer agrees" in walk.verdict() and serves(left), "it runs again")


STEPS = [install, drain, change_the_timing, switch_keys_on,
         rotate_the_key, replace_a_disk, move_a_peer, grow, shrink, prefer_a_peer, upgrade, lose_a_majority]


if __name__ == "__main__":
    sys.exit(run_steps(Walk, STEPS))
