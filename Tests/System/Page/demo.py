#!/usr/bin/env python3
"""Runs `run-cluster.sh demo --page` as a user does.

The page must show a leader, its failure and the next leader: after three kills, and after a freeze, which only an
election timeout reveals. At the end, no process may be left.

usage: demo.py RAFTD RAFTCTL

The test runs a copy of the script with free ports. It watches the page's event stream and, if there is a
Chromium, the page itself.
"""

import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from browser import Browser, find_browser
from cluster import IDS, check, copy_script, free_ports, wait


def copy(directory, raftd, raftctl):
    """Copies the script and its programs into a directory."""
    copy_script(directory)
    programs = os.path.join(directory, ".build/release")
    os.makedirs(programs)
    with open(os.path.join(directory, "Package.swift"), "w", encoding="ascii"):
        pass
    for program in (raftd, raftctl):
        shutil.copy(program, programs)
    with open(os.path.join(directory, "cluster.json"), "w", encoding="ascii") as file:
        json.dump({"cluster": "demo-test", "probing": False, "peers": [
            {"id": id, "address": f"127.0.0.1:{port}"}
            for id, port in zip(IDS, free_ports(3, socket.SOCK_DGRAM))]}, file)


class Events(threading.Thread):
    """The events for the page, until the server ends."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        self.connection.request("GET", "/events")
        self.response = self.connection.getresponse()
        self.leaders, self.silent = [], set()
        self.start()

    def run(self):
        name = text = ""
        try:
            for line in self.response:
                line = line.decode().rstrip("\n")
                if line.startswith("event: "):
                    name, text = line[7:], ""
                elif line.startswith("data: "):
                    text += line[6:]
                elif not line and name == "state":
                    self.take(json.loads(text))
                    name = ""
        except (OSError, http.client.HTTPException, ValueError):
            pass

    def take(self, state):
        self.silent |= {peer["id"] for peer in state if not peer["reachable"]}
        for peer in state:
            found = (peer.get("term"), peer["id"])
            if peer.get("isLeader") and found not in self.leaders:
                self.leaders.append(found)


class Demo:
    """The running script, and its output."""

    def __init__(self, directory):
        self.process = subprocess.Popen(
            ["bash", "run-cluster.sh", "demo", "3", "--page"], cwd=directory, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.lines = []

    def until(self, pattern):
        """Waits for a line with this pattern, and returns the match."""
        for line in self.process.stdout:
            self.lines.append(line)
            found = re.search(pattern, line)
            if found:
                return found
        raise AssertionError(f"it never says {pattern}:\n{''.join(self.lines)}")


def watches(demo, events, browser):
    """The page must show each failure that the script reports, and the next leader."""
    announced = []
    for count, action in enumerate(["kill -9"] * 3 + [r"freeze \(kill -STOP\)"]):
        failed = int(demo.until(action + r" peer (\d+), the leader of term \d+")[1])
        cause = demo.until(".+")[0]
        gap, leader, term = demo.until(r"no leader for (.*), then .*agree: peer (\d+) leads term (\d+)").groups()
        leader = int(leader)
        term = int(term)
        if action == "kill -9":
            announced.append("guard process" in cause and re.fullmatch(r"\d+ ms", gap))
        else:
            check("election timeout" in cause and re.fullmatch(r"at most \d+ ms", gap),
                  f"only a timeout reveals a freeze: {cause}, {gap}")
        wait(lambda: (term, leader) in events.leaders, f"the stream has peer {leader} lead term {term}")
        if browser:
            browser.wait(f"player.recording.lives[{IDS.index(leader)}].some((event) => event.says.some("
                         f"(line) => line.text.startsWith('leads term {term},')))")
        check(failed != leader, f"peer {failed} has failed and leads")
        print(f"{count + 1}: peer {failed} fails, and the page shows peer {leader} in term {term}")
    # The demo pauses before its last round, and ends too soon after it for a look at the headline.
    if browser:
        browser.wait(f"document.getElementById('headline').innerText.startsWith('Peer {leader} leads')")
    # On a busy machine, an election timeout may overtake a guard now and then.
    check(any(announced), f"a guard announces a kill:\n{''.join(demo.lines)}")
    return demo.until(r"Killed three leaders and froze one")


def processes(directory):
    """The processes whose program is in a directory."""
    found = []
    for name in os.listdir("/proc"):
        if name.isdigit():
            try:
                program = os.readlink(f"/proc/{name}/exe")
            except OSError:
                continue
            if program.startswith(directory + "/"):
                found.append(int(name))
    return found


def main():
    directory = os.path.realpath(tempfile.mkdtemp(prefix="demo-test-"))
    browser = Browser() if find_browser() else None
    demo = None
    try:
        copy(directory, *sys.argv[1:3])
        configuration = Path(directory, "cluster.json")
        original = configuration.read_bytes()
        demo = Demo(directory)
        first = int(demo.until(r"Peer (\d+) leads term \d+ of a cluster of 3")[1])
        port = int(demo.until(r"Open http://127\.0\.0\.1:(\d+)/ and watch")[1])
        events = Events(port)
        if browser:
            browser.open(f"http://127.0.0.1:{port}/")
        wait(lambda: events.leaders, "the stream has a leader")
        check(events.leaders[0][1] == first, f"peer {first} leads, not {events.leaders}")
        # A store that is in use adds nested objects to the peers' state.
        subprocess.run([sys.argv[2], "--config", os.path.join(directory, "cluster.json"), "--timeout", "10000",
                        "put", "a", "1"], check=True)
        watches(demo, events, browser)
        terms = [term for term, _ in events.leaders]
        check(terms == sorted(set(terms)) and len(terms) >= 5, f"five leaders: {events.leaders}")
        demo.process.stdout.read()
        check(demo.process.wait(60) == 0, f"it ends well:\n{''.join(demo.lines)}")
        events.join(20)
        check(not events.is_alive(), "the stream ends with the demo")
        if browser:
            browser.wait("document.getElementById('headline').innerText.startsWith('Cannot tell: no connection')")
        wait(lambda: not processes(directory), "nothing is left running")
        check(configuration.read_bytes() == original, "cluster.json is unchanged")
        print("the demo ends, and nothing is left")
    finally:
        if demo and demo.process.poll() is None:
            demo.process.terminate()
            demo.process.wait()
        if browser:
            browser.close()
        shutil.rmtree(directory, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
