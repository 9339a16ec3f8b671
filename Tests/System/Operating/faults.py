#!/usr/bin/env python3
"""Strikes three hosts with standbys with every kind of fault in turn. Two commands must never believe that they lead.

usage: faults.py RAFTD RAFTCTL [COUNT]

By default, each kind strikes once. Skipped, with a message, if there are no network namespaces.
"""

import itertools
import json
import os
import random
import shutil
import signal
import sys
import time

from network import INSIDE, Network, run_inside, why_not

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, check, wait
from store import lines

# From its answer until its end, the command holds a lock that all hosts share. It ignores SIGTERM.
COMMAND = """
trap '' TERM
exec 9>>lock
term=$(raftctl lead) || exit
flock -n 9 || echo "$term $RAFT_ID" >>collisions
echo "$term $RAFT_ID $$ $PPID" >>runs
exec sleep 1000
"""


class Stage(Cluster):
    """Each fault strikes the peer whose command leads, waits for a successor, and mends the peer."""

    def runs(self):
        """The token, the peer, the process and the guard of each command that was answered."""
        return [tuple(map(int, line.split())) for line in lines(self, "runs")]

    def commands(self):
        return {peer["id"]: peer.get("command", {}) for peer in json.loads(self.attempt(1, "state", "--json")[1])}

    def is_warm(self):
        """Whether the last command that was answered runs, and both other peers are ready."""
        commands, runs = self.commands(), self.runs()
        ready = [id for id in IDS if commands[id].get("standby") == "ready"]
        return runs and commands[runs[-1][1]].get("pid") == runs[-1][2] and len(ready) == 2

    def strike(self, fault):
        wait(self.is_warm, "one command leads, and two are ready", pause=0.05)
        time.sleep(random.uniform(0, 0.1))
        count = len(self.runs())
        mend = fault(self, *self.runs()[-1][1:])
        wait(lambda: len(self.runs()) > count, f"a successor after {fault.__name__}")
        if mend:
            mend()

    def restart(self, id):
        self.peers[id].wait(30)
        self.start_peer(id)


def kill_raftd(stage, id, *_):
    stage.kill(id)
    return lambda: stage.restart(id)


def stop_raftd(stage, id, *_):
    stage.peers[id].terminate()
    return lambda: stage.restart(id)


def freeze_raftd(stage, id, *_):
    stage.peers[id].send_signal(signal.SIGSTOP)
    return lambda: stage.peers[id].send_signal(signal.SIGCONT)


def kill_guard(_stage, _id, _process, guard):
    os.kill(guard, signal.SIGKILL)


def kill_command(_stage, _id, process, _guard):
    os.kill(process, signal.SIGKILL)


def cut(stage, id, *_):
    stage.network.cut(id)
    return lambda: stage.network.mend(id)


def freeze_command_and_cut(stage, id, process, _guard):
    os.kill(process, signal.SIGSTOP)
    return cut(stage, id)


def freeze_standby_and_kill_raftd(stage, id, *_):
    """The frozen standby may be answered before its guard notices the signal. It then leads once it is thawed."""
    frozen = stage.commands()[id % 3 + 1]["pid"]
    os.kill(frozen, signal.SIGSTOP)
    mend = kill_raftd(stage, id)
    time.sleep(0.4)
    os.kill(frozen, signal.SIGCONT)
    return mend


def transfer(stage, id, *_):
    stage.attempt(id, "transfer")


def drain(stage, id, *_):
    stage.attempt(id, "drain", str(id))
    return lambda: stage.control("undrain", str(id), on=id)


def empty_a_follower(stage, id, *_):
    """The standby of a peer with a new disk starts once, and runs on while the peer gets its vote."""
    other = id % 3 + 1
    stage.kill(other)
    shutil.rmtree(stage.path(f"data-{other}"))
    starts = stage.log(other).count("as a standby")
    stage.start_peer(other)
    wait(stage.is_warm, "the new disk has its vote", pause=0.05)
    check(stage.log(other).count("as a standby") == starts + 1, "the standby is started once")
    transfer(stage, id)


FAULTS = [kill_raftd, stop_raftd, freeze_raftd, kill_guard, kill_command, cut, freeze_command_and_cut,
          freeze_standby_and_kill_raftd, transfer, drain, empty_a_follower]


def inside(raftd, raftctl, count=None):
    os.environ["PATH"] = os.path.dirname(os.path.abspath(raftctl)) + ":" + os.environ["PATH"]
    network = Network()
    for host in IDS:
        network.add(host)
    flags = ["--standby", "--grace", "100ms", "--", "sh", "-c", COMMAND]
    with Stage(raftd, raftctl, "faults", flags, network=network,
               addresses={id: f"10.77.0.{id}:7001" for id in IDS}) as stage:
        try:
            for fault in itertools.islice(itertools.cycle(FAULTS), int(count or len(FAULTS))):
                stage.strike(fault)
                check(not lines(stage, "collisions"), f"two commands lead after {fault.__name__}")
            tokens = [run[:2] for run in stage.runs()]
            check(all(one == other or one[0] < other[0] for one, other in itertools.pairwise(tokens)),
                  f"tokens never go down, and no two peers get the same one: {tokens}")
        except AssertionError:
            for id in IDS:
                print(f"the last lines of peer {id}:\n{stage.log(id)[-1500:]}")
            raise
    print(f"faults: after {count or len(FAULTS)} faults, {len(tokens)} commands have led, and never two at once")
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:-1])
    if reason := why_not():
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
