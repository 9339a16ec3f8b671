#!/usr/bin/env python3
"""Changes the members of real clusters in network namespaces, while their service counts in the store.

usage: members.py RAFTD RAFTCTL [CHANGES [ROUNDS]]

It plays the tasks of the manual ROUNDS times (default 1), and prints how long they took. Then it makes CHANGES random
changes among kills (default 2), half of them with keys. Skipped, with a message, if there are no network namespaces.
"""

import fcntl
import http.client
import itertools
import json
import os
import random
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import time

from network import INSIDE, Network, run_inside, why_not

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import Cluster, check, wait
from store import lines

HOSTS = range(1, 8)


def serve():
    """The service: holds a lock that all hosts share, and counts. It notes each confirmed count and its wait."""
    def ask(method, body=None):
        store.request(method, "/store/count", body)
        response = store.getresponse()
        return response.status, response.read()

    with open("lock", "w", encoding="ascii") as lock, open("notes", "a", 1, encoding="ascii") as notes:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            notes.write("collision 0 0\n")
        notes.write(f"start {os.environ['RAFT_TERM']} {os.environ['RAFT_ID']}\n")
        store = http.client.HTTPConnection("raft")
        store.sock = socket.socket(socket.AF_UNIX)
        store.sock.connect(os.environ["RAFT_SOCKET"])
        status, body = ask("GET")
        if status not in (200, 404):
            return
        first = int(body) if status == 200 else 0
        notes.write(f"read {first} 0\n")
        for count in itertools.count(first + 1):
            began = time.monotonic()
            if ask("PUT", str(count))[0] >= 300:
                return
            notes.write(f"count {count} {int((time.monotonic() - began) * 1e6)}\n")
            time.sleep(0.01)


class Stage(Cluster):
    """Three peers at first. All hosts share cluster.json, which a peer reads only when it is reloaded."""

    def __init__(self, programs, network, *, has_keys=False, flags=(), command=True):
        service = ["--", sys.executable, "-S", os.path.abspath(__file__), "--serve"] if command else []
        super().__init__(*programs, "members", [*flags, *service], network=network,
                         addresses={id: f"10.77.0.{id}:7001" for id in HOSTS},
                         **({"keyFile": "keys"} if has_keys else {}))
        self.write("keys", "5a" * 32 + "\n", 0o600)
        self.ids = [1, 2, 3]

    def __exit__(self, kind=None, *_):
        for id in self.peers if kind else []:
            print(f"the last lines of peer {id}:\n{self.log(id)[-1500:]}")
        super().__exit__()

    def running(self):
        return [id for id, peer in self.peers.items() if peer.poll() is None]

    def start_peer(self, id, *flags):
        """Returns when the peer listens, because SIGHUP would end it before."""
        starts = "".join(lines(self, f"log-{id}")).count("listens at")
        super().start_peer(id, *flags)
        wait(lambda: self.log(id).count("listens at") > starts, f"peer {id} listens", pause=0.001)

    def reload(self, id):
        self.peers[id].send_signal(signal.SIGHUP)

    def change(self, ids):
        """Writes the file, and reloads and starts the peers in a random order."""
        self.ids = sorted(ids)
        self.configure(self.ids)
        running = self.running()
        everybody = sorted({*running, *ids})
        for id in random.sample(everybody, len(everybody)):
            (self.reload if id in running else self.start_peer)(id)

    def settle(self):
        status, output = self.attempt(self.ids[0], "members", "--wait", "--timeout", "30s", "--json")
        check(status == 0 and json.loads(output)["members"] == self.ids, f"the members become {self.ids}: {output}")

    def notes(self, kind=None):
        found = [line.split() for line in lines(self, "notes")]
        return [(word, int(one), int(other)) for word, one, other in found if kind in (None, word)]

    def counts_on(self):
        before = len(self.notes("count"))
        wait(lambda: len(self.notes("count")) > before, "the service counts", pause=0.002)

    def wipe(self, id):
        self.kill(id)
        shutil.rmtree(self.path(f"data-{id}"))

    def check_history(self):
        """A read sees the last confirmed count, or the one that a killed service had sent."""
        check(not self.notes("collision"), "two services never run")
        known = 0
        for word, number, _ in self.notes():
            check(word == "start" or number in (known, known + 1), f"{word} {number} follows {known}")
            known = known if word == "start" else number
        tokens = [start[1:] for start in self.notes("start")]
        check(all(one == other or one[0] < other[0] for one, other in itertools.pairwise(tokens)),
              f"tokens never go down, and no two peers get the same one: {tokens}")


def grow_and_shrink(programs, network):
    """Returns how long three peers with a full store take to become five, and the longest wait of a change."""
    with Stage(programs, network) as stage:
        stage.settle()
        stage.write("full.jsonl", "".join(
            json.dumps({"key": f"k{number}", "value": "x" * 65_536}) + "\n" for number in range(62)))
        stage.control("import", stage.path("full.jsonl"))
        stage.counts_on()
        starts, counts = len(stage.notes("start")), len(stage.notes("count"))
        stage.change(range(1, 6))
        began = time.monotonic()
        stage.settle()
        span, longest = time.monotonic() - began, max(note[2] for note in stage.notes("count")[counts - 1:])
        check(len(stage.notes("start")) == starts, "the service runs on")
        leader = stage.notes("start")[-1][2]
        stage.change([id for id in stage.ids if id != leader])
        stage.settle()
        wait(lambda: "this peer was removed" in stage.log(leader), "the old leader knows that it was removed")
        stage.counts_on()
        check(len(stage.notes("start")) == starts + 1, "a leader that leaves hands over once")
        stage.stop(leader)
        stage.start_peer(leader)
        wait(lambda: stage.log(leader).count("this peer was removed") == 2, "it says so after a restart")
        stage.configure([leader])
        stage.control("get", "count", on=stage.ids[0])
        stage.control("undrain", str(stage.ids[0]), on=stage.ids[0])
        stage.check_history()
    return {"three peers become five": span, "the longest wait of a change meanwhile": longest / 1e6}


def empty_a_disk(programs, network):
    with Stage(programs, network, command=False) as stage:
        stage.settle()
        id = json.loads(stage.control("wait", "--json"))["id"] % 3 + 1
        stage.wipe(id)
        began = time.monotonic()
        Cluster.start_peer(stage, id)
        stage.settle()
        check(any("with a new disk" in stage.log(one) for one in stage.ids), "members waits for a peer that starts")
        wait(lambda: json.loads(stage.attempt(id, "state", "--json")[1])[id - 1].get("mayVote"), "it votes again")
        return {"an emptied peer votes again": time.monotonic() - began}


def recover(programs, network):
    with Stage(programs, network) as stage:
        stage.settle()
        stage.control("wait", "--timeout", "30s")
        stage.attempt(1, "transfer", "--to", "1")
        stage.counts_on()
        for id in (2, 3):
            stage.kill(id)
        stage.change([1])
        refused = stage.attempt(1, "recover", "--gone", "2", stderr=subprocess.DEVNULL)
        check(refused[0] == 1, "--gone must name all others")
        began = time.monotonic()
        stage.control("recover", "--gone", "2,3")
        stage.counts_on()
        span = time.monotonic() - began
        check(stage.notes("start")[-1][1] > 1_000_000, "the token is far higher")
        stage.change([1, 2, 3])
        stage.settle()
        stage.check_history()
    return {"from recover until the service runs": span}


def follow_a_link(programs, network):
    """With --watch-config, a file counts that is replaced as Kubernetes does it, and serve follows."""
    def served():
        with stage.network.socket(1) as connection:
            connection.connect(("127.0.0.1", 7080))
            connection.sendall(b"GET /state HTTP/1.0\r\n\r\n")
            return [peer["id"] for peer in json.loads(connection.makefile().read().split("\n\n", 1)[1])]

    with Stage(programs, network, flags=["--watch-config"], command=False) as stage:
        stage.settle()
        server = stage.start(*stage.prefix(1), stage.raftctl, "serve", "--json", "--listen", "127.0.0.1:7080",
                             stdout=subprocess.PIPE)
        server.stdout.readline()
        for ids in ([1, 2], [1]):
            stage.write(f"{len(ids)}/cluster.json", stage.file(ids))
            os.symlink(f"{len(ids)}/cluster.json", stage.path("link"))
            os.replace(stage.path("link"), stage.path("cluster.json"))
            stage.ids = ids
            stage.settle()
            wait(lambda: served() == stage.ids, "raftctl serve follows the file", pause=0.1)
        for count, text in enumerate(["{", "[1"], 1):
            stage.write("1/next", text)
            os.replace(stage.path("1/next"), stage.path("1/cluster.json"))
            wait(lambda count=count: stage.log(1).count("configuration refused") == count, "each mistake is logged")
    return {}


def change_at_random(programs, network, count, has_keys):
    with Stage(programs, network, has_keys=has_keys) as stage:
        stage.settle()
        for _ in range(count):
            old, kept = stage.ids, random.choice(stage.ids)
            if len(old) > 2 and random.random() < 0.3:
                stage.wipe(kept)
                stage.start_peer(kept)
                stage.settle()
            stage.change({kept, *random.sample(HOSTS, random.randint(0, 7))})
            for _ in range(random.randint(0, 2)):
                time.sleep(random.uniform(0, 1.2))
                victim = random.choice(sorted({*old, *stage.ids}))
                # Newcomers that are a majority would found a cluster while no member is in reach.
                if len(old) > 1 or victim != kept:
                    stage.kill(victim)
                    stage.start_peer(victim)
            stage.settle()
            stage.counts_on()
            for id in set(stage.running()) - set(stage.ids):
                (stage.wipe if random.random() < 0.5 else stage.stop)(id)
        stage.check_history()
        print(f"members: {count} random changes {'with' if has_keys else 'without'} keys: "
              f"{len(stage.notes('count'))} counts in order, by {len(stage.notes('start'))} services, one at a time")


def inside(raftd, raftctl, changes=2, rounds=1):
    random.seed(int(changes))
    network, spans = Network(), {}
    for host in HOSTS:
        network.add(host)
    for task in [grow_and_shrink, empty_a_disk, recover, follow_a_link] * int(rounds):
        for title, span in task((raftd, raftctl), network).items():
            spans.setdefault(title, []).append(span * 1000)
    for title, found in spans.items():
        print(f"members: {title}: {statistics.median(found):.0f} ms ({min(found):.0f} to {max(found):.0f})")
    for has_keys in (False, True):
        change_at_random((raftd, raftctl), network, int(changes) // 2, has_keys)
    return 0


def main():
    if "--serve" in sys.argv:
        return serve()
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:-1])
    if reason := why_not():
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
