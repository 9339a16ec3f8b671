#!/usr/bin/env python3
"""Runs the examples of the manual's page "Keep a standby warm": one language on each of three real peers.

usage: standby.py RAFTD RAFTCTL
"""

import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

import samples
from cluster import IDS, Cluster, check, wait
from store import example, lines, type_in

PYTHON = """
import time
print(os.environ["RAFT_ID"], lead(), flush=True)
time.sleep(1000)
"""

JAVA = """public class Service {
    public static void main(String[] arguments) throws Exception {
        System.out.println(System.getenv("RAFT_ID") + " " + Raft.lead());
        Thread.sleep(1000000);
    }
}

class Raft"""

COMMANDS = {1: ["./service.sh"], 2: [sys.executable, "service.py"], 3: ["java", "Service.java"]}


class Examples(Cluster):
    """Each command prints its peer's id and its token."""

    def launch(self):
        self.write("service.sh", example("Ask in a shell", "#!/bin/sh", "Standby.md"), 0o755)
        self.write("load-caches", "#!/bin/sh\nuntil [ -e warm ]; do sleep 0.05; done\n", 0o755)
        self.write("serve", '#!/bin/sh\necho "$RAFT_ID $2"\nexec sleep 1000\n', 0o755)
        self.write("service.py", example("Ask over HTTP", "import http", "Standby.md") + PYTHON)
        self.write("Service.java", example("Ask over HTTP", "import java", "Standby.md").replace("class Raft", JAVA))
        self.configure()
        for id in IDS:
            self.start_peer(id, "--standby", "--", *COMMANDS[id])

    def state(self, id):
        return json.loads(self.attempt(id, "state", "--json")[1])[id - 1]

    def serves(self, id):
        """Whether the last token that a command has printed is that of this peer's leadership."""
        state = self.state(id)
        return state.get("isLeader") and lines(self, "output")[-1:] == [f"{id} {state['term']}"]

    def take_over(self, id):
        """Moves the service to a peer as soon as its standby is ready."""
        if not self.serves(id) and self.state(id).get("command", {}).get("standby") == "ready":
            self.attempt(id, "transfer", "--to", str(id))
        return self.serves(id)


def show_every_state(cluster):
    """Peer 1 keeps warming until the table shows the three states of the manual's sample."""
    def table():
        printed = type_in(cluster, example("Turn standbys on", "raftctl state", "Standby.md").strip() + " || true")
        return all(f"{state} for" in printed for state in ("ready", "running", "warming")) and printed

    wait(lambda: cluster.take_over(2), "peer 2 leads", 60, 0.1)
    samples.check_sample("Standby.md", "Turn standbys on", wait(table, "one standby is ready", 60, 0.1))
    cluster.write("warm", "")


def main():
    raftd, raftctl = map(os.path.abspath, sys.argv[1:3])
    with tempfile.TemporaryDirectory() as directory:
        os.environ["PATH"] = ":".join([directory, os.path.dirname(raftctl), os.environ["PATH"]])
        with Examples(raftd, raftctl, "standby-test", directory=directory) as cluster:
            show_every_state(cluster)
            for id in IDS:
                wait(lambda id=id: cluster.take_over(id), f"the example of peer {id} gets its token", 60, 0.1)
            terms = [int(line.split()[1]) for line in lines(cluster, "output")]
            check(terms == sorted(terms), f"tokens never go down: {terms}")
    print("standby: the examples in shell, Python and Java get their tokens")
    return 0


if __name__ == "__main__":
    sys.exit(main())
