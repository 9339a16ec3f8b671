#!/usr/bin/env python3
"""Three machines that resolve names as real machines do.

A machine's own name leads to 127.0.1.1, to another network or to another address family than on the other
machines. The name server is silent, or an address changes. The peers must still find each other, and the
programs on the leader's machine must find the leader.

usage: names.py RAFTD RAFTCTL

Skipped, with a message, if there are no network namespaces.
"""

import os
import re
import select
import signal
import socket
import subprocess
import sys
import time

from network import INSIDE, Network, command, run_inside, why_not
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, check, wait

PORT = 7001
# Runs a program with the machine's own /etc/hosts, resolver and name.
START = ('mount --bind "$1" /etc/hosts && mount --bind "$2" /etc/resolv.conf && hostname "$3" &&'
         ' shift 3 && exec "$@"')


def hosts(own, others="10.77.0.{}"):
    """The /etc/hosts of each machine, in which its own name has another address than on the other
    machines."""
    return {id: "127.0.0.1 localhost\n" + "".join(
        f"{(own if id == other else others).format(other)} db{other}\n" for other in IDS)
            for id in IDS}


class Machines(Cluster):
    """A peer on each machine, which knows the other peers by name."""

    def __init__(self, network, programs, hosts, *flags, address="db{}"):
        super().__init__(*programs, "names", flags, network=network,
                         addresses={id: f"{address.format(id)}:{PORT}" for id in IDS})
        self.write("resolv.conf", "nameserver 10.77.0.99\noptions timeout:5\n")
        for id in IDS:
            self.write(f"hosts-{id}", hosts[id])

    def prefix(self, id):
        return [*super().prefix(id), "unshare", "--uts", "sh", "-c", START, "sh", self.path(f"hosts-{id}"),
                self.path("resolv.conf"), f"db{id}"]

    def attempt(self, id, *arguments, **settings):
        """The output includes the error messages."""
        return super().attempt(id, *arguments, stderr=subprocess.STDOUT, **settings)

    def leader(self, words):
        """Waits until all peers agree on a leader, and returns it."""
        def agreed():
            status, output = self.attempt(1, "state")
            return status == 0 and "3 of 3 peers agree" in output and output
        found = wait(agreed, f"{words}: a leader\n" + "".join(map(self.log, IDS)), 15, 0.1)
        return int(re.search(r"^ *(\d+) +\S+ +leader\b", found, re.MULTILINE)[1])


class Single(Machines):
    """Machines of which only the first has a peer so far."""

    def launch(self):
        self.configure([1])
        self.start_peer(1)


def grows(machines):
    """A single peer listens only at 127.0.1.1, until a reload names other machines."""
    machines.control("put", "a", "1", "--timeout", "15s")
    machines.configure()
    machines.peers[1].send_signal(signal.SIGHUP)
    wait(lambda: "listens at 10.77.0.1:" in machines.log(1), "it listens where the others reach it", 10)
    for id in (2, 3):
        machines.start_peer(id)
    machines.control("members", "--wait", "--timeout", "30s")
    check(machines.control("get", "a", on=2).strip() == "1", "the newcomers have the store")
    check(machines.read("output") == "started\n", "the service has run throughout")
    # The will names a successor only after a new member has answered entries or a heartbeat.
    machines.control("put", "a", "2", "--timeout", "15s")
    # The guard has the socket of the start, and must send the will from the new address.
    kind = (socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
    with machines.network.socket(2, *kind) as second, machines.network.socket(3, *kind) as third:
        machines.kill(1)
        end, packets = time.monotonic() + 10, []
        while not any(b"TimeoutNow" in packet for packet in packets):
            check(time.monotonic() < end, "the will reaches a successor")
            packets = [wire.recv(2_048) for wire in select.select([second, third], [], [], 1)[0]]
    print("a single peer grows: it listens at another address, and its service goes on")


def remembers_members(machines):
    """A peer starts with a file of itself alone and without its log, while the record has all three."""
    machines.control("put", "a", "1", "--timeout", "15s")
    machines.control("members", "--wait", "--timeout", "30s")
    machines.stop(1)
    os.remove(machines.path("data-1/log"))
    machines.configure([1])
    machines.start_peer(1)
    wait(lambda: "sets the damaged Raft log aside" in machines.log(1) or machines.peers[1].poll(), "a repair", 15)
    check(machines.peers[1].poll() is None, machines.log(1))
    print("a file that omits the members: the peer reaches them, and gets a new log")


def keeps_its_id(machines):
    """Without --id, outdated names end raftd only with the status after which the unit starts it again."""
    def run(data, names, *flags):
        machines.write("hosts-2", "".join(f"10.77.0.{host} db{id}\n" for id, host in zip(IDS, names)))
        done = subprocess.run(
            [*machines.prefix(2), machines.raftd, "--config", machines.path("cluster.json"), "--data-dir",
             machines.path(data), *flags], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=30, check=False)
        return done.returncode, done.stdout

    def expect(status, words, found):
        check(found[0] == status and words in found[1], f"{status} and {words}: {found}")

    machines.leader("outdated names")
    machines.stop(2)
    expect(71, "belongs to peer 2 at db2:7001, but", run("data-2", (1, 3, 2)))
    expect(71, "2, 3; a name may be outdated", run("new", (1, 2, 2)))
    check("peer 2 of 3" in run("data-2", (1, 2, 2), "--check")[1], "the directory decides between two names")
    machines.addresses = {id: f"10.77.0.{id % 3 + 1}:{PORT}" for id in IDS}
    machines.configure()
    expect(78, "has peer 1 on this machine; a peer keeps its id", run("data-2", IDS))
    expect(78, "a peer keeps its id", run("data-2", IDS, "--id", "1"))
    print("outdated names: the unit tries again, but not with a renumbered file")


def finds_itself(machines, words):
    """The programs must find the leader on its own machine, and on no other."""
    leader = machines.leader(words)
    for id in IDS:
        status, output = machines.attempt(id, "leader", "--here")
        check(status == (0 if id == leader else 1) and not output,
              f"{words}: leader --here on machine {id}, where {leader} leads: {status} {output}")
    status, output = machines.attempt(leader, "metrics", "--here")
    check(status == 0 and "raft_peer_reachable" in output, f"{words}: metrics --here: {output}")
    status, output = machines.attempt(leader, "transfer", "--timeout", "15s")
    check(status == 0, f"{words}: transfer: {output}")
    print(f"{words}: the peers meet, and the leader is found on its machine")


def moves(network, machines):
    """A machine gets another address, and its name follows."""
    leader = machines.leader("a new address")
    moved = leader % 3 + 1
    for words in (f"delete 10.77.0.{moved}/24", f"add 10.77.0.{moved + 10}/24"):
        command("ip", "-netns", f"host{moved}", "address", *words.split(), "dev", "eth0")
    for id in IDS:
        text = hosts("10.77.0.{}")[id].replace(f"10.77.0.{moved} ", f"10.77.0.{moved + 10} ")
        machines.write(f"hosts-{id}", text)
    began = time.monotonic()
    machines.leader("after a new address")
    check("this machine has another address" in machines.log(moved), machines.log(moved))
    print(f"a new address: the peer is back after {time.monotonic() - began:.1f} s")
    for words in (f"delete 10.77.0.{moved + 10}/24", f"add 10.77.0.{moved}/24"):
        command("ip", "-netns", f"host{moved}", "address", *words.split(), "dev", "eth0")


def survives_silent_name_server(machines):
    """A machine needs the name server even for its own name, and the name server is silent."""
    leader = machines.leader("a silent name server")
    machines.write(f"hosts-{leader}", "127.0.0.1 localhost\n")
    status, output = machines.attempt(leader, "leader", "--here")
    check(status == 0, f"a job is skipped on the leader: {output}")
    status, output = machines.attempt(leader, "metrics", "--here")
    check(status == 0, f"a liveness probe fails: {output}")
    output = machines.attempt(leader, "state")[1]
    check("was not resolved within 0.5 s" in output, f"the reason is told: {output}")
    print("a silent name server: the leader is found on its machine")


def tells_refusals(machines):
    """After a peer was stopped, every call must report that."""
    leader = machines.leader("a peer that is stopped")
    stopped = leader % 3 + 1
    machines.kill(stopped)
    time.sleep(2)
    outputs = [machines.attempt(leader, "state")[1] for _ in range(10)]
    told = sum("connection refused" in output for output in outputs)
    check(told == 10, f"told in {told} of 10 calls: {outputs}")
    print("a peer that is stopped: every call says so")


def asks_only_here(machines):
    """Two dead peers are on this machine, and a peer of another machine must not answer for them."""
    machines.leader("two peers on one machine")
    machines.addresses |= {1: f"10.77.0.1:{PORT + 1}", 2: f"10.77.0.1:{PORT + 2}"}
    machines.configure()
    status, output = machines.attempt(1, "metrics", "--here")
    check(status == 1, f"a liveness probe succeeds with status {status}: {output}")
    print("two peers on one machine: only these are asked")


def inside(*programs):
    network = Network()
    for id in IDS:
        network.add(id)
    usual = hosts("10.77.0.{}")
    with Machines(network, programs, hosts("127.0.1.1")) as machines:
        finds_itself(machines, "the own name is 127.0.1.1")
        remembers_members(machines)
    with Single(network, programs, hosts("127.0.1.1"), "--", "sh", "-c", "echo started; exec sleep 600") as machines:
        grows(machines)
    with Machines(network, programs, usual) as machines:
        keeps_its_id(machines)
    with Machines(network, programs, hosts("fd77::{}")) as machines:
        finds_itself(machines, "the own name has another family")
    for listen in ("0.0.0.0", "[::]"):
        with Machines(network, programs, usual, "--listen", f"{listen}:{PORT}",
                      address="10.77.0.{}") as machines:
            finds_itself(machines, f"--listen {listen}")
    with Machines(network, programs, usual) as machines:
        survives_silent_name_server(machines)
    with Machines(network, programs, usual) as machines:
        tells_refusals(machines)
    with Machines(network, programs, usual, address="10.77.0.{}") as machines:
        asks_only_here(machines)
    with Machines(network, programs, usual) as machines:
        moves(network, machines)
    for id in IDS:
        command("ip", "-netns", f"host{id}", "address", "add", f"10.78.0.{id}/24", "dev", "eth0")
    with Machines(network, programs, hosts("10.77.0.{}", "10.78.0.{}")) as machines:
        finds_itself(machines, "two networks")
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:3])
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
