#!/usr/bin/env python3
"""Adds and removes peers as in the manual: a cluster of three grows to five and shrinks to three again,
one peer at a time, on real processes.

usage: peers.py RAFTD RAFTCTL

Terms must only increase, two commands must never run at a time, and raftctl must name peers with an old
file.
"""

import json
import os
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import Cluster, check, free_addresses, wait

# Under nohup the peers would ignore SIGHUP too, and would not reload their files.
signal.signal(signal.SIGHUP, signal.SIG_DFL)

# The command notes when it begins and ends, and in which term. One that is killed cannot note its end, but it loses
# its lock: so the lock shows whether two run at a time.
COMMAND = """
exec 9>>"$1.lock"
flock -n 9 || echo "two $RAFT_TERM $RAFT_ID" >>"$1"
trap 'echo "- $RAFT_TERM $RAFT_ID" >>"$1"; exit 0' TERM
echo "+ $RAFT_TERM $RAFT_ID" >>"$1"
while sleep 0.01; do :; done
"""


class Machines(Cluster):
    """Five machines, each with its own cluster.json; a peer runs on those that are in use."""

    def __init__(self, raftd, raftctl, **settings):
        super().__init__(raftd, raftctl, "operating-test", addresses=free_addresses(range(1, 6)), **settings)
        self.flags = ["--", "bash", "-c", COMMAND, "bash", self.path("log")]
        self.terms = [0]

    def home(self, id):
        return self.path(str(id))

    def close(self):
        """Kills the peers, because a leader that gets SIGTERM waits for a successor."""
        for id in self.peers:
            self.kill(id)
        super().close()

    def restart(self, id, ids, **settings):
        """Restarts a peer with another cluster.json."""
        self.configure(id, ids, **settings)
        self.stop(id)
        self.start_peer(id)

    def state(self, id):
        """The output of `raftctl state --json` on a machine."""
        return json.loads(self.attempt(id, "state", "--json")[1])

    def verdict(self, id):
        return self.attempt(id, "state")[1].splitlines()[-1]

    def leader(self, ids):
        """The leader, if all of these peers follow it and may vote, and its command runs."""
        state = self.state(ids[0])
        leaders = {peer.get("leader") for peer in state}
        if len(leaders) != 1 or None in leaders or len(state) != len(ids):
            return None
        if not all(peer.get("mayVote", True) for peer in state):
            return None
        if not any(peer["command"]["state"] == "running" for peer in state):
            return None
        self.terms.append(max(peer["term"] for peer in state))
        check(self.terms[-1] >= self.terms[-2], f"terms: {self.terms}")
        return leaders.pop()

    def leader_of(self, id):
        """Waits until a peer knows a leader, and returns that leader."""
        def leader():
            return next((peer.get("leader") for peer in self.state(id) if peer["id"] == id), None)
        return wait(leader, f"peer {id} knows a leader")

    def settle(self, ids):
        return wait(lambda: self.leader(ids), f"all of {ids} follow one leader, and its command runs")

    def change(self, before, after):
        """Follows the article's steps; returns how long the service needs after the last restart."""
        leader = self.settle(before)
        gone = [id for id in before if id not in after]
        for id in gone:
            if id == leader:
                self.control("transfer", on=id)
                leader = self.settle(before)
            self.stop(id)
        stay = [id for id in before if id in after and id != leader]
        for id in [*stay, leader]:
            self.restart(id, after)
        began = time.monotonic()
        for id in after:
            if id not in before:
                self.configure(id, after)
                self.start_peer(id)
        self.settle(after)
        return time.monotonic() - began


def never_two(path):
    """The log of the command: no two run at a time, and each begins in a later term unless the same leader has started
    it again."""
    last = (0, None)
    with open(path, encoding="ascii") as file:
        for line in file:
            sign, term, id = line.split()
            check(sign != "two", f"{id} begins in term {term} while another one runs")
            if sign == "+":
                check(int(term) > last[0] or (int(term), id) == last, f"term {term} after {last}")
                last = (int(term), id)


def main():
    with Machines(*sys.argv[1:3]) as machines:
        sets = [[1, 2, 3], [1, 2, 3, 4], [1, 2, 3, 4, 5], [2, 3, 4, 5], [3, 4, 5]]
        for before, after in zip(sets, sets[1:]):
            span = machines.change(before, after)
            print(f"{before} to {after}: the command runs {span * 1000:.0f} ms after the "
                  f"last restart, in term {machines.terms[-1]}")
        moves(machines, [3, 4, 5], 4)
        names_who_was_forgotten(machines)
        never_two(machines.path("log"))
    return 0


def moves(machines, ids, moved):
    """Gives a peer another address; it keeps its id and its data."""
    leader = machines.settle(ids)
    if leader == moved:
        machines.control("transfer", on=moved)
        leader = machines.settle(ids)
    machines.stop(moved)
    machines.addresses |= free_addresses([moved])
    machines.configure(moved, ids)
    for id in [one for one in ids if one not in (moved, leader)] + [leader]:
        machines.restart(id, ids)
        machines.leader_of(id)
    machines.start_peer(moved)
    machines.settle(ids)
    print(f"peer {moved} has another address, in term {machines.terms[-1]}")


def names_who_was_forgotten(machines):
    """A machine that comes back with an old file must not cause an election, and must be named."""
    machines.stop(5)
    machines.configure(5, [1, 2, 3, 4, 5])
    machines.start_peer(5)
    wait(lambda: "peer 5 has other ids" in machines.verdict(3), "the verdict names peer 5")
    state = machines.state(3)
    check(len({peer.get("leader") for peer in state if peer["id"] != 5}) == 1, f"{state}")
    print("a peer with the file of before is named:", machines.verdict(3))


if __name__ == "__main__":
    sys.exit(main())
