#!/usr/bin/env python3
"""Three peers on a host each, and an attacker on a fourth, who hears everything and can forge everything.

If the cluster has keys, no term and no leader may change, and a failover must take as long as without the
attacker.

usage: attack.py [--long] RAFTD RAFTCTL

Skipped, with a message, if there are no network namespaces. The long form also shows the effect of each
forgery on a cluster without keys, and sends floods, for which it needs a release build.
"""

import itertools
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from attacker import PORT, Attacker, forgeries, reflected
from network import INSIDE, Network, run_inside, why_not
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, check, wait

WAYS = list(itertools.permutations(IDS, 2))
OBSERVER, ATTACKER = 50, 66

# The guarded command. All its processes hold a lock, so that a survivor would be noticed.
COMMAND = """
exec 9>>"$1.lock"
flock --nonblock 9 || echo "two at a time"
echo "$RAFT_TERM"
while sleep 0.05; do :; done
"""


class Hosts(Cluster):
    """A cluster with a peer on each of three hosts, and an observer on a fourth."""

    def __init__(self, network, directory, programs, name, key=None, prefix="10.77.0."):
        self.ips = {id: f"{prefix}{id}" for id in IDS}
        family, form = (socket.AF_INET6, "[{}]:{}") if ":" in prefix else (socket.AF_INET, "{}:{}")
        super().__init__(*programs, name, directory=os.path.join(directory, name), network=network,
                         addresses={id: form.format(ip, PORT) for id, ip in self.ips.items()})
        self.flags = ["--", "bash", "-c", COMMAND, "bash", self.path("command")]
        self.observer = network.socket(OBSERVER, family, socket.SOCK_DGRAM)
        self.sequence = 0
        if key:
            self.settings["keyFile"] = "cluster.key"
            self.write("cluster.key", key, 0o600)

    def close(self):
        super().close()
        self.observer.close()

    def said_by_commands(self):
        return self.read("output").splitlines()

    def ask(self, ids=IDS, seconds=0.05):
        """The state that each of these peers reports, by its id."""
        self.sequence += 1
        question = json.dumps({"v": 1, "cluster": self.name, "seq": self.sequence,
                               "rpc": "GetState", "args": {}}).encode().ljust(512)
        for id in ids:
            self.observer.sendto(question, (self.ips[id], PORT))
        end, found = time.monotonic() + seconds, {}
        while len(found) < len(ids) and time.monotonic() < end:
            self.observer.settimeout(max(0.001, end - time.monotonic()))
            try:
                answer = json.loads(self.observer.recv(2048))
            except (TimeoutError, OSError):
                continue
            if answer["seq"] == self.sequence:
                found[answer["from"]] = answer["reply"]
        return found

    def leadership(self, ids=IDS):
        """The leader and the term, if all of these peers agree on them."""
        found = self.ask(ids)
        seen = {(one["leader"], one["term"]) for one in found.values()}
        if len(found) < len(ids) or len(seen) > 1:
            return None
        leader, term = seen.pop()
        return (leader, term) if leader in ids and found[leader]["isLeader"] else None

    def settle(self, after=0, seconds=10):
        """Waits until the peers agree on a leader that holds its lease, and all peers may vote."""
        def settled():
            leadership = self.leadership()
            if not leadership or leadership[1] <= after:
                return None
            found = self.ask()
            holds = found.get(leadership[0], {}).get("holdsLease", False)
            return leadership if holds and all(
                one.get("mayVote", True) for one in found.values()) else None
        return wait(settled, f"one leader above term {after}", seconds)

    def expect(self, leadership, words):
        """Checks that nothing has changed: any election would have raised the term."""
        check(self.settle() == leadership, f"{words}: {leadership} has become {self.ask()}")

    def failover(self):
        """Pulls the leader's cable, and returns how long the others need to agree on another leader."""
        leader, term = self.settle()
        others = [id for id in IDS if id != leader]
        self.network.cut(leader)
        begin = time.monotonic()
        next, later = wait(lambda: self.leadership(others), "another leader", pause=0.002)
        span = time.monotonic() - begin
        check(next != leader and later > term, f"{next} leads {later} after {leader} led {term}")
        self.network.mend(leader)
        self.expect((next, later), "the one that was cut off is back")
        return span


def is_not_forged(hosts, attacker):
    leadership = hosts.settle()
    wait(lambda: all(len(attacker.signatures(*way, 5)) == 5 for way in WAYS), "signatures are heard")
    for name, message in forgeries(*leadership).items():
        for sender, receiver in WAYS:
            for signature in [b"", *attacker.signatures(sender, receiver, 5)]:
                attacker.say(sender, receiver, signature=signature, **message(sender))
        hosts.expect(leadership, name)
    print(f"{len(forgeries(1, 1))} forgeries by each in each's name, also with stolen signatures:"
          f" peer {leadership[0]} leads term {leadership[1]}")


def is_not_replayed(hosts, attacker, words):
    leadership = hosts.settle()
    tape = list(attacker.tape)
    for change in (lambda heard: heard, reflected):
        attacker.play(tape, changed=change)
        hosts.expect(leadership, f"all that was heard, {words}")
    print(f"{len(tape)} datagrams played back and reflected {words}: peer {leadership[0]} leads"
          f" term {leadership[1]}")


def play_back(attacker, leader, seconds):
    """Replays the leader's last messages to its followers."""
    ends = [(attacker.addresses[leader], attacker.addresses[id]) for id in IDS]
    tape = [heard for heard in list(attacker.tape) if (heard.source, heard.target) in ends]
    attacker.play(tape[-60:], seconds)


def forge_heartbeats(attacker, leader, term, seconds):
    """Sends twenty forged heartbeats a second to each follower."""
    message = forgeries(leader, term)["a heartbeat"](leader)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for id in IDS:
            if id != leader:
                attacker.say(leader, id, **message)
        time.sleep(0.05)


def failover_under(hosts, attack, *arguments):
    """A failover during an attack."""
    thread = threading.Thread(target=attack, args=arguments)
    thread.start()
    try:
        return hosts.failover()
    finally:
        thread.join()


def is_replaced_as_ever(hosts, attacker, rounds):
    quiet, attacked, forged = [], [], []
    for _ in range(rounds):
        time.sleep(1)
        quiet.append(hosts.failover())
        time.sleep(1)
        leader, term = hosts.settle()
        attacked.append(failover_under(hosts, play_back, attacker, leader, 1.5))
        time.sleep(1)
        leader, term = hosts.settle()
        forged.append(failover_under(hosts, forge_heartbeats, attacker, leader, term, 1.5))
    medians = [statistics.median(spans) * 1000 for spans in (quiet, attacked, forged)]
    print(f"a host that falls silent is replaced in {medians[0]:.0f} ms, in {medians[1]:.0f} ms while"
          f" its datagrams are played back, in {medians[2]:.0f} ms while its heartbeats are forged")
    # Without signatures, no leader would be elected before the last of these datagrams.
    check(max(medians) < 1200, f"{quiet} {attacked} {forged}")


def survives_refusals(hosts, attacker, seconds):
    leadership = hosts.settle()
    begin, count = time.monotonic(), 0
    while time.monotonic() < begin + seconds:
        for way in WAYS:
            attacker.refuse(*way)
            count += 1
        time.sleep(0.005)
    hosts.expect(leadership, "forged refusals")
    print(f"{count / seconds:.0f} forged ICMP \"port unreachable\" a second for {seconds} s:"
          f" peer {leadership[0]} leads term {leadership[1]}")


def survives_floods(hosts, attacker, seconds):
    """Sends floods in each peer's name to each other peer, which may only cost processor time."""
    def memory():
        sizes = []
        for process in hosts.peers.values():
            with open(f"/proc/{process.pid}/statm", encoding="ascii") as file:
                sizes.append(int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // 1024)
        return max(sizes)

    probe = {"rpc": "Probe", "args": {"term": 1}}
    floods = {
        "unsigned": lambda way: attacker.message(*way, **probe),
        "with stolen signatures": lambda way: attacker.message(
            *way, signature=attacker.signatures(*way, 1)[0], **probe),
        "played back": lambda way: attacker.last(*way),
    }
    for name, datagram in floods.items():
        leadership, before = hosts.settle(), memory()
        runs = len(hosts.said_by_commands())
        rate = attacker.flood({way: datagram(way) for way in WAYS}, seconds)
        hosts.expect(leadership, f"a flood of what is {name}")
        runs = len(hosts.said_by_commands()) - runs
        print(f"{rate:.0f} datagrams a second in each peer's name, {name}, for {seconds} s: peer"
              f" {leadership[0]} leads term {leadership[1]}; {memory() - before} KiB more at most,"
              f" the command was started again {runs} times")
        check(memory() < before + 4096, "a flood fills the memory")


def with_keys(network, directory, programs, key, is_long):
    with Hosts(network, directory, programs, "signed", key) as hosts:
        attacker = Attacker(network, ATTACKER, "signed", hosts.ips)
        is_not_forged(hosts, attacker)
        is_not_replayed(hosts, attacker, "at once")
        survives_refusals(hosts, attacker, 3)
        if is_long:
            survives_floods(hosts, attacker, 10)
        is_replaced_as_ever(hosts, attacker, 20 if is_long else 3)
        is_not_replayed(hosts, attacker, "after leaders were cut off")
        dead, term = hosts.settle()
        hosts.kill(dead)
        others = [id for id in IDS if id != dead]
        wait(lambda: (hosts.leadership(others) or (0, 0))[1] > term, "the next leader")
        attacker.play(list(attacker.tape))
        check(wait(lambda: hosts.leadership(others), "the next leader")[1] == term + 1,
              f"term {term} before, and then {hosts.ask(others)}")
        hosts.start_peer(dead)
        is_not_replayed(hosts, attacker, "after the leader had died")
        for id in IDS:
            hosts.kill(id)
        player = threading.Thread(target=attacker.play, args=(list(attacker.tape),))
        player.start()
        for id in IDS:
            hosts.start_peer(id)
        player.join()
        check(hosts.settle()[1] < term + 10, f"terms have run away: {hosts.ask()}")
        is_not_replayed(hosts, attacker, "after all were restarted")
    terms = hosts.said_by_commands()
    check(terms and all(one.isdecimal() for one in terms)
          and terms == sorted(terms, key=int), f"the commands: {terms}")
    print("the guarded command never ran twice at a time, and its terms only went up")


def without_keys(network, directory, programs, is_long):
    """The same forgeries without keys, to show that they work there."""
    effective = []
    with Hosts(network, directory, programs, "unsigned") as hosts:
        attacker = Attacker(network, ATTACKER, "unsigned", hosts.ips)
        if is_long:
            leader, term = hosts.settle()
            span = failover_under(hosts, forge_heartbeats, attacker, leader, term, 4)
            check(span > 3, f"forged heartbeats keep nobody loyal: {span}")
            print(f"without keys, a host that falls silent is replaced in {span * 1000:.0f} ms, for its"
                  " heartbeats are forged for 4 s")
        names = list(forgeries(1, 1)) if is_long else ["an order to take over",
                                                       "a heartbeat of the next term"]
        # A cluster never recovers from the highest term, so those forgeries come last.
        for name in sorted(names, key=lambda name: "highest" in name):
            leadership = hosts.settle()
            leader, term = leadership
            follower = leader % 3 + 1
            message = forgeries(leader, term)[name]
            for sender, receiver in ((leader, follower), (follower, leader)):
                attacker.say(sender, receiver, **message(sender))
            time.sleep(0.2)
            after = hosts.ask()
            effect = "no effect"
            if any(one["term"] != term or one["leader"] != leader for one in after.values()):
                effective.append(name)
                effect = "another term, or another leader"
            print(f"without keys, {name}: {effect}")
            if max(one["term"] for one in after.values()) > 2 ** 52:
                print("without keys: now nobody leads, for good")
                break
        for id in IDS:
            hosts.kill(id)
    if "two at a time" in hosts.said_by_commands():
        print("without keys: two commands ran at a time")
    for name in ("an order to take over", "a heartbeat of the next term"):
        check(name in effective, f"{name} has no effect: the attacker is not heard")


def steers_from_elsewhere(network, directory, programs):
    """Sends Transfer requests from another host, with a loopback address or the peer's own as their
    source."""
    with Hosts(network, directory, programs, "six", prefix="fd77::") as hosts:
        attacker = Attacker(network, ATTACKER, "six", hosts.ips)
        leadership = hosts.settle()
        leader = leadership[0]
        for source in (hosts.ips[leader], "::ffff:127.0.0.1", "::1", "fd77::42"):
            for port in (PORT, 40_000):
                question = json.dumps({"v": 1, "cluster": "six", "seq": 1, "rpc": "Transfer",
                                       "args": {}}).encode().ljust(512)
                attacker.send(None, leader, question, source=source, source_port=port)
                attacker.send(None, leader, question, source=source, source_port=port)
            time.sleep(0.1)
            hosts.expect(leadership, f"a Transfer from {source}")
        print("no Transfer over IPv6 is obeyed from another host")


def main():
    programs = [os.path.abspath(one) for one in sys.argv[1:] if not one.startswith("--")]
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        return 0
    if INSIDE not in sys.argv:
        return run_inside()
    is_long = "--long" in sys.argv
    key = subprocess.run([programs[1], "keygen"], check=True, stdout=subprocess.PIPE, text=True).stdout
    network = Network()
    for host in [*IDS, OBSERVER, ATTACKER]:
        network.add(host)
    with tempfile.TemporaryDirectory(dir="/run") as directory:
        with_keys(network, directory, programs, key, is_long)
        steers_from_elsewhere(network, directory, programs)
        without_keys(network, directory, programs, is_long)
    return 0


if __name__ == "__main__":
    sys.exit(main())
