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

import samples
from cluster import IDS, Cluster, ServedCluster, check, free_ports, wait

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../Sources/Manual.docc")

RESCUE = "Rescue the store from a surviving peer"

# Gives the test its socket, waits until the test has typed the other examples, and runs the
# script.
COMMAND = """
echo "$RAFT_SOCKET" >socket
until [ -e typed ]; do sleep 0.05; done
exec ./worker >>items
"""


def example(section, beginning, page="Store.md"):
    """The only block of a section that begins with this text, and is not a sample of output."""
    with open(os.path.join(MANUAL, page), encoding="utf-8") as file:
        text = file.read().split(f"# {section}\n", 1)[1].split("\n## ")[0]
    blocks = re.findall(r"^```(\w*)\n(.*?)^```$", text, re.M | re.S)
    found = [block for language, block in blocks if language != "text" and block.startswith(beginning)]
    check(len(found) == 1, f"{section}: {len(found)} blocks begin with {beginning}")
    return found[0]


def write_script(directory):
    """Writes the script, with shorter pauses."""
    with open(os.path.join(directory, "worker"), "w", encoding="utf-8") as file:
        file.write(example("Continue where the last run stopped", "#!/bin/sh").replace("sleep 1;", "sleep 0.05;"))
    os.chmod(file.name, 0o755)


def lines(cluster, name):
    return cluster.read(name).splitlines() if os.path.exists(cluster.path(name)) else []


def type_in(cluster, block, **environment):
    """Runs a block as if it was typed, and returns its output."""
    return subprocess.run(["sh", "-ec", block], cwd=cluster.directory, env=os.environ | environment, check=True,
                          stdout=subprocess.PIPE, text=True, timeout=60).stdout


def run_and_compare(cluster, section, beginning, holding="", *, page="Store.md", **environment):
    """Runs a block, and compares its output and errors with the section's sample that contains `holding`."""
    done = subprocess.run(["sh", "-ec", example(section, beginning, page)], cwd=cluster.directory,
                          env=os.environ | environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=60)
    check(done.returncode == 0, f"{section}: status {done.returncode} after {done.stdout}")
    samples.check_sample(page, section, done.stdout, holding)
    return done.stdout


def use_the_commands(cluster):
    """Writes and reads a key, with and without a condition."""
    check(run_and_compare(cluster, "The store", "raftctl put") == "42", "get prints what put wrote")
    section = "Change a value that others change too"
    revision = json.loads(run_and_compare(cluster, section, "raftctl get", '"value"'))["revision"]
    first, second = example(section, "raftctl put").replace("revision 1", f"revision {revision}").splitlines()
    samples.check_sample("Store.md", section, type_in(cluster, f"{first}\n{second} 2>&1 || [ $? = 1 ]"), "raftctl:")
    check(type_in(cluster, "raftctl get cursor") == "43", "only the first conditional put has an effect")
    run_and_compare(cluster, "Ask from a script", "raftctl leader", page="Clients.md")


def use_http(cluster):
    """Runs the examples with curl on the socket of the service."""
    socket = wait(lambda: lines(cluster, "socket"), "the command runs")[-1]
    curl = 'curl -sf --unix-socket "$RAFT_SOCKET" http://raft/store'
    run_and_compare(cluster, "HTTP", f"{curl}/cursor", "ETag", RAFT_SOCKET=socket)
    check(type_in(cluster, "raftctl get cursor") == "42", "raftctl reads what HTTP wrote")
    run_and_compare(cluster, "HTTP", f"{curl}/my", '"keys"', RAFT_SOCKET=socket)
    run_and_compare(cluster, "Change several keys at once", curl, RAFT_SOCKET=socket)
    check(type_in(cluster, "raftctl keys").split() == ["cursor", "owner"], "the transaction has made both changes")


def back_up_and_restore(cluster):
    """Deleted keys come back from a backup: first all of them, then only those with a prefix."""
    type_in(cluster, "raftctl put jobs/mail done")
    run_and_compare(cluster, "Back up", "raftctl export")
    type_in(cluster, "raftctl delete cursor")
    run_and_compare(cluster, "Restore a backup", "raftctl import")
    check(type_in(cluster, "raftctl get cursor") == "42", "the backup has what HTTP wrote")
    if not shutil.which("jq"):
        print("skipped: there is no jq here")
        return
    type_in(cluster, "raftctl delete jobs/mail; raftctl delete owner")
    run_and_compare(cluster, "Restore only some keys", "jq")
    check(type_in(cluster, "raftctl keys").split() == ["cursor", "jobs/mail"], "only the chosen key is back")


def find_a_misspelled_setting(cluster):
    """Checks the example file of "Configuration" with a typing error in it."""
    cluster.write("web.json", example("Settings", "{", "Configuration.md").replace("preempt", "preemt"))
    command = example("Check the file", "raftd --check", "Configuration.md").replace("/etc/raft/", "")
    printed = type_in(cluster, f"! {command.strip()} 2>&1")
    samples.check_sample("Configuration.md", "Check the file", printed.replace("web.json", "/etc/raft/web.json"))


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
    """After a failover, each item is handled at least once and in order."""
    cluster.write("typed", "")
    wait(lambda: len(lines(cluster, "items")) > 5, "the script works")
    cluster.kill(cluster.wait_for_leader())
    count = len(lines(cluster, "items"))
    wait(lambda: len(lines(cluster, "items")) > count + 5, "another peer goes on")
    found = [re.fullmatch(r"peer (\d) handles item (\d+)", line).groups() for line in lines(cluster, "items")]
    items = [int(item) for _, item in found]
    steps = {after - before for before, after in zip(items, items[1:])}
    check(items[0] == 43 and steps <= {0, 1} and len({peer for peer, _ in found}) == 2,
          f"each item follows the last one: {found}")
    samples.check_sample("Store.md", "Continue where the last run stopped", cluster.read("items"))


def rescue(cluster, id, after_copy=""):
    """Types a recipe that exports the store from a copy of a peer's directory."""
    port = str(free_ports(1, socket.SOCK_DGRAM)[0])
    file = json.loads(example(RESCUE, "{", "Recovery.md").replace("7999", port))
    file["peers"][0]["id"] = id
    cluster.write("rescue.json", json.dumps(file | {"cluster": cluster.name}))
    block = example(RESCUE, "mkdir rescue", "Recovery.md").replace("/var/lib/raft/web", f"data-{id}")
    block = block.replace("(\n", f"{after_copy} (\n", 1)
    subprocess.run(["bash", "-c", block.replace("vouch 1", f"vouch {id}")],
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
    with open(os.path.join(MANUAL, "Recovery.md"), encoding="utf-8") as file:
        rescue(cluster, 2, re.search(r"`(mv rescue/.*?)`\s+before the opening", file.read())[1])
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
        write_script(directory)
        with ServedCluster(directory, raftd, raftctl, "store-test", lambda id: ["sh", "-c", COMMAND]) as cluster:
            cluster.wait_for_leader()
            use_the_commands(cluster)
            use_http(cluster)
            back_up_and_restore(cluster)
            find_a_misspelled_setting(cluster)
            count_together(cluster)
            go_on_elsewhere(cluster)
            lose_a_majority(cluster)
    with Cluster(raftd, raftctl, "store-test") as cluster:
        get_a_replaced_log_back(cluster)
    print("store: the examples of the manual work, and go on after a failover and after a lost majority")
    return 0


if __name__ == "__main__":
    sys.exit(main())
