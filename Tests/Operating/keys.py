#!/usr/bin/env python3
"""Keys, used as in the manual, on real processes: switched on in a running cluster, and rotated; a peer
that was forgotten must be noticed.

usage: keys.py RAFTD RAFTCTL
"""

import os
import re
import signal
import sys

from peers import Machines

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, check, wait


class SignedMachines(Machines):
    """Machines with a key file each."""

    def put_keys(self, id, *keys):
        self.write(f"{id}/cluster.key", "".join(keys), 0o600)

    def reload(self, id, *keys):
        self.put_keys(id, *keys)
        self.peers[id].send_signal(signal.SIGHUP)

    def reconfigure(self, **settings):
        """Writes another cluster.json on every machine, and restarts the peers one at a time, the leader
        last."""
        leader = self.settle(IDS)
        for id in [one for one in IDS if one != leader] + [leader]:
            self.restart(id, IDS, **settings)
            self.settle(IDS)

    def keys(self):
        """The keys with which the peers sign."""
        return {peer.get("key") for peer in self.state(1)}

    def unauthenticated(self, id):
        text = self.control("metrics", "--here", str(id), on=id)
        return int(re.search(r'reason="unauthenticated"} (\d+)', text)[1])


def is_switched_on(machines):
    key = machines.control("keygen")
    check(machines.keys() == {None}, "nobody signs")
    for id in IDS:
        machines.put_keys(id, key)
    machines.reconfigure(keyFile="cluster.key", unsigned="accepted")
    check(len(machines.keys()) == 1 and None not in machines.keys(), "all sign")
    machines.reconfigure(keyFile="cluster.key")
    return key


def rotates(machines, old):
    """Adds a key, makes it the first, and removes the old one, each with a reload: leader and term must
    not change."""
    new = machines.control("keygen")
    (leader, term), (signer,) = (machines.settle(IDS), machines.terms[-1]), machines.keys()
    for keys in ((old, new), (new, old), (new,)):
        for id in IDS:
            machines.reload(id, *keys)
            check(machines.settle(IDS) == leader, "the leader stays")
    wait(lambda: len(machines.keys()) == 1 and signer not in machines.keys(), "the new key signs")
    check(machines.terms[-1] == term, f"the term stays {term}: {machines.terms}")
    return new


def notices_who_was_forgotten(machines, old):
    new = machines.control("keygen")
    leader = machines.settle(IDS)
    forgotten = leader % 3 + 1
    others = [id for id in IDS if id != forgotten]
    for keys in ((old, new), (new, old)):
        for id in others:
            machines.reload(id, *keys)
    before = machines.unauthenticated(forgotten)
    wait(lambda: machines.unauthenticated(forgotten) > before, "it refuses what it cannot verify")
    check(machines.leader_of(leader) == leader, "the others have their leader")
    machines.reload(forgotten, new, old)
    check(machines.settle(IDS) == leader, "it is back, and unseats nobody")


def main():
    with SignedMachines(*sys.argv[1:3]) as machines:
        key = is_switched_on(machines)
        print("keys: switched on in a running cluster")
        key = rotates(machines, key)
        print("keys: rotated; the leader and the term have stayed")
        notices_who_was_forgotten(machines, key)
        print("keys: a peer that was forgotten is noticed, and comes back")
    return 0


if __name__ == "__main__":
    sys.exit(main())
