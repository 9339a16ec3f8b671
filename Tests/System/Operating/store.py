#!/usr/bin/env python3
"""Runs the examples of the manual's page "The store" on three real peers, and brings the store back
after a majority of the disks is lost.

usage: store.py RAFTD RAFTCTL
"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, ServedCluster, check, free_ports, wait

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../Sources/Manual.docc")

RESCUE = "Save the store of a peer that is left"

# Gives the test its socket, waits until the test has typed the other examples, and runs both
# scripts.
COMMAND = """
echo "$RAFT_SOCKET" >socket
until [ -e typed ]; do sleep 0.05; done
./slot & exec ./worker >>items
"""


def example(section, beginning, page="Store.md"):
    """The only block of a section that begins with this text; without a name, the text before all
    sections."""
    with open(os.path.join(MANUAL, page), encoding="utf-8") as file:
        text = file.read().split(f"# {section}\n" if section else "\n", 1)[1].split("\n## ")[0]
    found = [block for block in re.findall(r"^```\w*\n(.*?)^```$", text, re.M | re.S) if block.startswith(beginning)]
    check(len(found) == 1, f"{section}: {len(found)} blocks begin with {beginning}")
    return found[0]


def write_scripts(directory):
    """Writes the scripts, with shorter pauses, and with a report that only writes a line."""
    worker = example("Continue where the last run stopped", "#!/bin/sh").replace("sleep 1;", "sleep 0.05;")
    slot = example("Do something once per time slot", "#!/bin/sh").replace("sleep 10;", "sleep 0.05;")
    slot = slot.replace("/usr/local/bin/report", "./report")
    for name, text in {"worker": worker, "slot": slot, "report": '#!/bin/sh\necho "$1" >>reports\n'}.items():
        with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(file.name, 0o755)


def lines(cluster, name):
    return cluster.read(name).splitlines() if os.path.exists(cluster.path(name)) else []


def type_in(cluster, block, **environment):
    """Runs a block as if it was typed, and returns its output."""
    return subprocess.run(["sh", "-ec", block], cwd=cluster.directory, env=os.environ | environment, check=True,
                          stdout=subprocess.PIPE, text=True, timeout=60).stdout


def can_be_typed(cluster):
    """Runs the blocks for a shell, one after the other."""
    type_in(cluster, example("", "cursor="))
    socket = wait(lambda: lines(cluster, "socket"), "the command runs")[-1]
    read, write, listing = example("HTTP", "curl").splitlines()
    check(type_in(cluster, read, RAFT_SOCKET=socket) == "42", "HTTP reads what raftctl wrote")
    type_in(cluster, write.replace("42", "43"), RAFT_SOCKET=socket)
    type_in(cluster, "raftctl put 'my jobs/1' a")
    check("my jobs/1" in type_in(cluster, listing, RAFT_SOCKET=socket), "HTTP lists keys with a space")
    back_up, restore = example("Back up", "raftctl export").splitlines()
    type_in(cluster, f"{back_up}\nraftctl delete cursor\n{restore}")
    check(type_in(cluster, "raftctl get cursor") == "43", "the backup has what HTTP wrote")


def count_together(cluster):
    """Programs that count at the same moment lose nothing."""
    script = example("Change a value that others change too", "#!/bin/sh").replace("sleep 0.1", "sleep 0.01")
    cluster.write("count", script)
    counters = [subprocess.Popen(["sh", "-ec", "for _ in 1 2 3 4 5; do sh ./count; done"], cwd=cluster.directory,
                                 stderr=subprocess.DEVNULL) for _ in range(3)]
    for counter in counters:
        check(counter.wait(60) == 0, "a counter ends")
    check(type_in(cluster, "raftctl get count") == "15", "three programs have counted to 15")


def go_on_elsewhere(cluster):
    """After a failover, each item is handled at least once and in order, and each hour's report is made
    once."""
    cluster.write("typed", "")
    # A leader that dies between writing the hour and the report makes no report.
    wait(lambda: len(lines(cluster, "items")) > 5 and lines(cluster, "reports"), "both scripts work")
    cluster.kill(cluster.wait_for_leader())
    count = len(lines(cluster, "items"))
    wait(lambda: len(lines(cluster, "items")) > count + 5, "another peer goes on")
    found = [re.fullmatch(r"peer (\d) handles item (\d+)", line).groups() for line in lines(cluster, "items")]
    items = [int(item) for _, item in found]
    steps = {after - before for before, after in zip(items, items[1:])}
    check(items[0] == 44 and steps <= {0, 1} and len({peer for peer, _ in found}) == 2,
          f"each item follows the last one: {found}")
    reports = lines(cluster, "reports")
    check(reports and len(set(reports)) == len(reports), f"one report an hour: {reports}")


def rescue(cluster, id, after_copy=""):
    """Types a recipe that exports the store from a copy of a peer's directory."""
    port = str(free_ports(1, socket.SOCK_DGRAM)[0])
    file = json.loads(example(RESCUE, "{", "Maintenance.md").replace("7999", port))
    file["peers"][0]["id"] = id
    cluster.write("rescue.json", json.dumps(file | {"cluster": cluster.name}))
    block = example(RESCUE, "cp -a", "Maintenance.md").replace("/var/lib/raft/web", f"data-{id}")
    block = block.replace("\n", f"\n{after_copy}\n", 1)
    subprocess.run(["bash", "-emc", "trap 'kill %1' ERR\n" + block.replace("vouch 1", f"vouch {id}")],
                   cwd=cluster.directory, check=True, timeout=60, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def get_a_replaced_log_back(cluster):
    """Peer 1 goes on alone without the last change. Peer 2 has it, returns, and keeps a copy of its log."""
    cluster.control("members", "--wait", "--timeout", "30s")
    cluster.stop(1)
    cluster.control("put", "last", "change", "--timeout", "30s")
    for id in (2, 3):
        cluster.kill(id)
    cluster.configure([1])
    cluster.start_peer(1)
    wait(lambda: cluster.attempt(1, "recover", "--gone", "2,3", stderr=subprocess.DEVNULL)[0] == 0, "a recovery", 30, 0.2)
    cluster.control("put", "later", "change", "--timeout", "30s")
    cluster.configure([1, 2])
    cluster.peers[1].send_signal(signal.SIGHUP)
    cluster.start_peer(2)
    cluster.control("members", "--wait", "--timeout", "30s")
    check(cluster.path("data-2/log.replaced") in cluster.log(2), cluster.log(2))
    with open(os.path.join(MANUAL, "Troubleshooting.md"), encoding="utf-8") as file:
        rescue(cluster, 2, re.search(r"`(mv rescue/.*?)` after the `cp`", file.read())[1])
    keys = [json.loads(line)["key"] for line in lines(cluster, "store.jsonl")]
    check(keys == ["last"], f"the copy has {keys}")
    check(cluster.control("keys").split() == ["later"], "the cluster is not touched")


def lose_a_majority(cluster):
    """Two disks are gone: the store of the last one comes back, and the service goes on from there."""
    left = cluster.wait_for_leader()
    for id in set(IDS) - {left}:
        cluster.kill(id)
        shutil.rmtree(cluster.path(f"data-{id}"))
    cluster.stop(left)
    last = int(lines(cluster, "items")[-1].split()[-1])
    count = len(lines(cluster, "items"))
    rescue(cluster, left)
    shutil.rmtree(cluster.path(f"data-{left}"))
    cluster.configure(cluster="store-test-2")
    command, cluster.command = cluster.command, lambda id: []
    for id in IDS:
        cluster.start_peer(id)
    type_in(cluster, "raftctl import store.jsonl")
    cluster.command = command
    for id in IDS:
        cluster.peers[id].terminate()
        cluster.peers[id].wait(30)
        cluster.start_peer(id)
    wait(lambda: len(lines(cluster, "items")) > count, "the service runs again")
    check(int(lines(cluster, "items")[count].split()[-1]) in (last, last + 1), "it goes on after its last item")


def main():
    raftd, raftctl = map(os.path.abspath, sys.argv[1:3])
    os.environ["PATH"] = os.path.dirname(raftctl) + ":" + os.environ["PATH"]
    with tempfile.TemporaryDirectory() as directory:
        write_scripts(directory)
        with ServedCluster(directory, raftd, raftctl, "store-test", lambda id: ["sh", "-c", COMMAND]) as cluster:
            cluster.wait_for_leader()
            can_be_typed(cluster)
            count_together(cluster)
            go_on_elsewhere(cluster)
            lose_a_majority(cluster)
    with Cluster(raftd, raftctl, "store-test") as cluster:
        get_a_replaced_log_back(cluster)
    print("store: the examples of the manual work, and go on after a failover and after a lost majority")
    return 0


if __name__ == "__main__":
    sys.exit(main())
