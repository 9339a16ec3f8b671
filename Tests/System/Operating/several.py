#!/usr/bin/env python3
"""Follows "Run several services" of the manual: five services on three hosts, and a reboot of one host.

usage: several.py RAFTD RAFTCTL

Skipped, with a message, if there are no network namespaces.
"""

import contextlib
import http.client
import json
import os
import re
import subprocess
import sys
import tempfile

from network import INSIDE, Network, command, run_inside, why_not

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../Kit"))

import samples
from cluster import IDS, Cluster, check, wait

PAGE, SPREAD, REBOOT = "SeveralServices.md", "Spread the services over the machines", "Reboot a machine"
ROWS = re.findall(r"^\| `(\w+)\.json` \| (\d+) \| (\d) \| (\d) \| (\d) \|$",
                  (samples.MANUAL / PAGE).read_text(encoding="utf-8"), re.MULTILINE)
STATE, CHECK, DRAIN, UNDRAIN = [text.strip() for title, language, text in samples.blocks(samples.MANUAL / PAGE)
                                if title in (SPREAD, REBOOT) and language == "sh"]
FITS = "✓ names, ports and priorities fit together"


class Service(Cluster):
    """A row of the manual's table. Each start of its command appends the peer's id to the file "output"."""

    def __init__(self, programs, network, row):
        name, port, *self.priorities = row
        # The long timeout keeps a busy test machine from moving a service.
        super().__init__(*programs, name, ["--", "sh", "-c", "echo $RAFT_ID; exec sleep 1000"], network=network,
                         addresses={id: f"db{id}:{port}" for id in IDS}, electionTimeoutMilliseconds=[1000, 2000])

    def entry(self, id):
        return super().entry(id) | {"priority": int(self.priorities[id - 1])}

    def starts(self):
        return [int(word) for word in self.read("output").split()]

    def settle(self):
        """Moves the service to its first choice, which may have started too late for the election."""
        first = self.priorities.index("3") + 1
        wait(self.starts, f"{self.name} runs")
        if self.starts()[-1] != first:
            wait(lambda: self.attempt(self.starts()[-1], "transfer", "--to", str(first))[0] == 0, "a transfer")
        wait(lambda: self.starts()[-1] == first, f"{self.name} runs on db{first}")


class Site:
    """The three hosts, and the directory that stands for their /etc/raft."""

    def __init__(self, raftctl, network, directory):
        self.raftctl, self.network, self.directory = os.path.abspath(raftctl), network, directory

    def type(self, host, line):
        """Runs a line of the manual on a host, where `reboot` only says that it would."""
        script = (f'raftctl() {{ "{self.raftctl}" "$@" --config "{self.directory}"; }}\n'
                  f"reboot() {{ echo rebooting; }}\n{line}")
        done = subprocess.run([*self.network.prefix(host), "sh", "-c", script], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
        return done.returncode, done.stdout

    def get(self, host, path):
        connection = http.client.HTTPConnection("localhost")
        with self.network.socket(host) as connection.sock:
            connection.sock.settimeout(20)
            connection.sock.connect(("127.0.0.1", 7080))
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def is_well(self):
        return self.type(1, CHECK)[0] == 0


def shows_what_runs_where(site, _):
    shown = samples.sample(PAGE, SPREAD)
    wait(lambda: site.type(2, STATE) == (0, shown), "the table is the manual's", pause=0.1)
    state = json.loads(site.type(2, f"{STATE} --json")[1])
    check({name: len(peers) for name, peers in state.items()} == {row[0]: 3 for row in ROWS}, state)
    wait(site.is_well, "the check passes", pause=0.1)
    text = site.type(1, CHECK)[1]
    check(FITS in text, text)


def accepts_the_top_rows_of_the_table(site, services):
    for count in range(2, len(services)):
        with tempfile.TemporaryDirectory() as directory:
            for one in services[:count]:
                os.symlink(one.path("cluster.json"), os.path.join(directory, f"{one.name}.json"))
            text = Site(site.raftctl, site.network, directory).type(1, CHECK)[1]
        check(FITS in text, text)


def serves_all(site, services):
    server = services[0].start(*site.network.prefix(1), site.raftctl, "serve", "--all", "--config", site.directory,
                               "--timeout", "5s", stdout=subprocess.PIPE)
    server.stdout.readline()
    for path, status in (("/leader/beat", 200), ("/leader/index", 503), ("/health/index", 200), ("/ready/index", 200),
                         ("/cluster/mail/", 200), ("/leader/other", 404), ("/leader", 404)):
        check(site.get(1, path)[0] == status, f"{path} is {status}")
    start, metrics = site.get(1, "/")[1], site.get(1, "/metrics")[1]
    for one in services:
        row = next(line for line in start.splitlines() if f'href="cluster/{one.name}/"' in line)
        cells = re.findall(r'class="doing">(\w+)', row)
        check(cells == ["running" if id == one.starts()[-1] else "idle" for id in (1, 2, 3)], row)
        check(f"{one.name} runs on db{one.starts()[-1]} for " in row, row)
        check(metrics.count(f'raft_term{{cluster="{one.name}"') == 3, f"the metrics of {one.name}")
    check(metrics.count("# TYPE raft_term ") == 1, "each metric is declared once")
    own = site.type(1, "raftctl metrics --all --here --timeout 5s")[1]
    check(own.count("raft_term{") == len(services), own[-1000:])


def moves_each_service_at_most_once(site, services):
    before = [len(one.starts()) for one in services]
    status, text = site.type(1, DRAIN)
    check(status == 0 and text.endswith("rebooting\n"), text)
    check(all(f"{one.name}: db1 is drained; db" in text for one in services), text)
    for one in services:
        one.stop(1)
    for one in services:
        one.start_peer(1)
    wait(lambda: site.type(1, "raftctl state --all")[1].count("  drained  ") == len(services), "db1 stays drained",
         pause=0.1)
    status, text = site.type(1, UNDRAIN)
    check(status == 0, "db1 is undrained")
    check(all(f"{one.name}: db1 may lead" in text for one in services), text)
    wait(site.is_well, "the check passes", pause=0.1)
    # The check passes while a new leader still waits for its lease.
    wait(lambda: services[0].starts()[before[0]:] and services[3].starts()[before[3]:], "the moved services run")
    moves = [one.starts()[count:] for one, count in zip(services, before)]
    check(moves == [[3], [], [], [2], []], f"the moves: {moves}")


def refuses_a_reboot_that_costs_a_majority(site, services):
    services[1].stop(3)
    status, text = site.type(1, DRAIN)
    problems = [line for line in text.splitlines() if line.startswith("raftctl: ")]
    check(status == 1 and "rebooting" not in text and len(problems) == 1, text)
    check(problems[0].startswith("raftctl: billing: db1 is drained, but the cluster has no majority"), text)


def inside(*programs):
    network = Network()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        with open(os.path.join(directory, "hosts"), "w", encoding="ascii") as hosts:
            for id in IDS:
                network.add(id)
                hosts.write(f"10.77.0.{id} db{id}\n")
            hosts.write("127.0.0.1 localhost\n")
        command("mount", "--bind", hosts.name, "/etc/hosts")
        services = [stack.enter_context(Service(programs, network, row)) for row in ROWS]
        for one in services:
            os.symlink(one.path("cluster.json"), os.path.join(directory, f"{one.name}.json"))
            one.settle()
        for test in (shows_what_runs_where, accepts_the_top_rows_of_the_table, serves_all,
                     moves_each_service_at_most_once, refuses_a_reboot_that_costs_a_majority):
            test(Site(programs[1], network, directory), services)
            print(f"several services: {test.__name__.replace('_', ' ')}")
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:3])
    if reason := why_not():
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
