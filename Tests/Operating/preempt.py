#!/usr/bin/env python3
"""Priorities on real processes: the peer with the highest priority leads, dies and comes back.

With "preempt", it gets the leadership back, but only after it has been up for 30 s. Without, it does not.
This test is not among the end-to-end tests, because those run one after the other and cannot overlap the wait.

usage: preempt.py RAFTD RAFTCTL
"""

import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, check, wait

FAVOURITE = 3
# How long the favourite has to be up, in seconds.
DELAY = 30
# With these timeouts, a machine that hangs for a moment causes no election, which the favourite
# would win.
PATIENCE = {"electionTimeoutMilliseconds": [2000, 4000], "probing": False}


class Preference(Cluster):
    """Three peers, one of which has a higher priority."""

    def __init__(self, raftd, raftctl, **settings):
        super().__init__(raftd, raftctl, "preempt-test", ["--", "sleep", "1d"], **settings)
        self.term = 0

    def entry(self, id):
        return super().entry(id) | ({"priority": 5} if id == FAVOURITE else {})

    def close(self):
        """Kills the peers, because a leader that gets SIGTERM waits for a successor."""
        for id in self.peers:
            self.kill(id)

    def state(self):
        return json.loads(self.attempt(1, "state", "--json")[1])

    def leader(self):
        """The leader, if all peers follow it and may vote, and its command runs."""
        state = self.state()
        if not (all(peer.get("mayVote") and peer["leader"] == state[0].get("leader") for peer in state)
                and any(peer["command"]["state"] == "running" for peer in state)):
            return None
        before, self.term = self.term, max(peer["term"] for peer in state)
        check(self.term >= before, f"term {self.term} after {before}")
        return state[0]["leader"]

    def settle(self):
        return wait(self.leader, "all peers follow one leader, and its command runs")

    def leads(self):
        return self.settle() == FAVOURITE

    def die_and_come_back(self):
        """The favourite leads, dies and starts again; returns the time of that start."""
        leader = self.settle()
        if leader != FAVOURITE:
            # The other two started before it, so one of them may have been elected.
            self.control("transfer", "--to", str(FAVOURITE), on=leader)
        wait(self.leads, "the peer of the highest priority leads")
        self.kill(FAVOURITE)
        others = [id for id in IDS if id != FAVOURITE]
        wait(lambda: self.state()[0].get("leader") in others, "another one leads")
        back = time.monotonic()
        self.start_peer(FAVOURITE)
        check(not self.leads(), "who comes back does not lead at once")
        return back


def main():
    with (Preference(*sys.argv[1:3], preempt=True, **PATIENCE) as preempting,
          Preference(*sys.argv[1:3], preempt=False, **PATIENCE) as staying):
        back = preempting.die_and_come_back()
        staying.die_and_come_back()
        wait(preempting.leads, "it is handed back", seconds=3 * DELAY, pause=0.2)
        span = time.monotonic() - back
        check(span >= DELAY, f"it has been up for {span:.1f} s only")
        check(not staying.leads(), "without preempt it is not handed back")
        print(f"with preempt the leadership is handed back {span:.1f} s after the peer has come back; "
              "without, it stays")
    return 0


if __name__ == "__main__":
    sys.exit(main())
