#!/usr/bin/env python3
"""Peers whose names cannot be resolved at first.

A real `raftctl serve` must find them without a restart as soon as their names are known: this machine's
peer for health checks, and all peers for the state. If the name server is silent, `raftctl check` must
report that for the one name, and that the other peers answer.

usage: names.py RAFTCTL

The names are in a hosts file that only this test and its children see. Skipped, with a message, if there
are no namespaces.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time

from asks import CLUSTER, Peer

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, SILENT, check, get, wait

INSIDE = "--inside"
NAMESPACES = ["unshare", "--user", "--map-root-user", "--mount", "--net"]


def name(id):
    return f"peer{id}.raft.test"


class FarPeer(Peer):
    """A peer that is 50 ms away."""

    def answer(self, rpc):
        time.sleep(0.05)
        return super().answer(rpc)


class Server:
    """A server that finds this machine's peer by itself."""

    def __init__(self, raftctl, directory):
        self.process = subprocess.Popen(
            [raftctl, "serve", "--json", "--listen", "127.0.0.1:0"], cwd=directory,
            **SILENT | {"stdout": subprocess.PIPE})
        url = json.loads(self.process.stdout.readline())["url"]
        self.port = int(url.rstrip("/").rsplit(":", 1)[1])

    def health(self):
        response, body = get(self.port, "/health")
        return response.status, json.loads(body)

    def state(self):
        return json.loads(get(self.port, "/state")[1])

    def close(self):
        self.process.terminate()
        check(self.process.wait(20) == 0, "the server ends with status 0")


def becomes_known(health, state, hosts):
    """One server is only asked for its health, and the other only for the state: neither may depend on the
    other question."""
    status, body = health.health()
    check(status == 503 and body["reason"] == "no peer has an address of this machine", f"{body}")
    found = state.state()
    check([peer["reachable"] for peer in found] == [False] * 3, f"nobody is known: {found}")
    check(all("known" in peer["reason"] or "name" in peer["reason"] for peer in found), f"{found}")

    with open(hosts, "w", encoding="ascii") as file:
        file.writelines(f"127.0.0.1 {name(id)}\n" for id in IDS)
    began = time.monotonic()
    wait(lambda: health.health()[0] == 200, "a peer of this machine is found", pause=0.1)
    first = time.monotonic() - began
    wait(lambda: all(peer["reachable"] for peer in state.state()), "all are reached", pause=0.1)
    print(f"names that become known: health after {first:.1f} s, the state after"
          f" {time.monotonic() - began:.1f} s")


def hangs(raftctl, directory):
    """A name without an answer takes all the time that there is; the peers must still get their own time
    after that."""
    with open(os.path.join(directory, "hanging.json"), "w", encoding="ascii") as file:
        addresses = [FarPeer(1).address, FarPeer(2).address, "nowhere.raft.test:7001"]
        json.dump({"cluster": CLUSTER, "peers": [
            {"id": id, "address": address} for id, address in zip(IDS, addresses)]}, file)
    silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    silent.bind(("127.0.0.1", 53))
    run = subprocess.run(
        [raftctl, "check", "--config", "hanging.json"], cwd=directory, capture_output=True, text=True,
        check=False)
    silent.close()
    check(run.returncode == 1, f"a peer is missing: status {run.returncode}")
    lines = [line for line in run.stdout.splitlines() if " peer " in line]
    check([" answers" in line for line in lines[:3]] == [True, True, False], run.stdout)
    print("a name server that is silent: the other peers are said to answer")


def inside(raftctl):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as directory:
        def write(file, text):
            path = os.path.join(directory, file)
            with open(path, "w", encoding="ascii") as opened:
                opened.write(text)
            return path

        hosts = write("hosts", "127.0.0.1 localhost\n")
        switch = write("nsswitch.conf", "hosts: files\n")
        resolver = write("resolv.conf", "nameserver 127.0.0.1\n")
        for path, there in ((hosts, "/etc/hosts"), (switch, "/etc/nsswitch.conf"),
                            (resolver, "/etc/resolv.conf")):
            subprocess.run(["mount", "--bind", path, there], check=True)
        write("cluster.json", json.dumps({"cluster": CLUSTER, "peers": [
            {"id": id, "address": f"{name(id)}:{Peer(id).address.rsplit(':', 1)[1]}"}
            for id in IDS]}))
        servers = [Server(raftctl, directory) for _ in range(2)]
        try:
            becomes_known(*servers, hosts)
        finally:
            for server in servers:
                server.close()
        write("nsswitch.conf", "hosts: files dns\n")
        hangs(raftctl, directory)
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(os.path.abspath(sys.argv[1]))
    if subprocess.run([*NAMESPACES, "true"], check=False, **SILENT).returncode != 0:
        print("skipped: there can be no namespaces here")
        return 0
    return subprocess.run([*NAMESPACES, sys.executable, "-u", *sys.argv, INSIDE],
                          check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
