#!/usr/bin/env python3
"""Three machines that resolve names as real machines do.

A machine's own name leads to 127.0.1.1, to another network or to another address family than on the other
machines. The name server is silent, or an address changes. The peers must still find each other, and the
programs on the leader's machine must find the leader.

usage: names.py RAFTD RAFTCTL

Skipped, with a message, if there are no network namespaces.
"""

import os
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
        return int(found.split(" leads term")[0].rsplit(" ", 1)[1])


def finds_itself(machines, words):
    """The programs must find the leader on its own machine, and on no other."""
    leader = machines.leader(words)
    for id in IDS:
        status, output = machines.attempt(id, "leader", "--here")
        check(status == (0 if id == leader else 1) and not output,
              f"{words}: leader --here on machine {id}, where {leader} leads: {status} {output}")
    status, output = machines.attempt(leader, "metrics", "--here")
    check(status == 0 and "raft_peer_reachable" in output, f"{words}: metrics --here: {output}")
    status, output = machines.attempt(leader, "transfer")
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
