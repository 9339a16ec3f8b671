#!/usr/bin/env python3
"""Compares the samples of "Run a service" and "How a failover works" with what a real cluster prints.

usage: service.py RAFTD RAFTCTL

It also covers the sections of "Run several services" that are about a second cluster. several.py has the others.
The hosts are network namespaces, so that they have the manual's names and one of them can be cut off.
Skipped, with a message, if there are no network namespaces.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from network import INSIDE, Network, command, run_inside, why_not

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

import samples
from cluster import IDS, Cluster, check, wait

HOOK = "Run something on every change of leader"

# A test breaks the service, its health check or its cleanup by creating a file in the cluster's directory.
SCHEDULER = "#!/bin/sh\nwhile [ ! -e crashing ]; do sleep 0.1; done\nexit 1\n"
HEALTH_CHECK = '[ ! -e "sick-$RAFT_ID" ] || exit 7'
CLEANUP = "[ ! -e stuck ]"


def block(page, section, language):
    """Returns the first block in this language in a section of a page."""
    return next(text for title, name, text in samples.blocks(samples.MANUAL / page)
                if (title, name) == (section, language))


class Web(Cluster):
    """The cluster `web` on db1, db2 and db3, with the timing that `raftctl init` writes."""

    def __init__(self, programs, network):
        hook = block("Service.md", HOOK, "").split("'")[1]
        flags = ["--on-exit", "resign", "--check-command", HEALTH_CHECK, "--cleanup", CLEANUP, "--on-change", hook,
                 "--", "scheduler"]
        super().__init__(*programs, "web", flags, network=network, addresses={id: f"db{id}:7001" for id in IDS},
                         electionTimeoutMilliseconds=[3000, 4500])

    def launch(self):
        self.write("bin/scheduler", SCHEDULER, 0o755)
        os.symlink(self.raftctl, self.path("bin/raftctl"))
        os.environ["PATH"] = self.path("bin") + os.pathsep + os.environ["PATH"]
        os.symlink(self.path("cluster.json"), "/etc/raft/web.json")
        super().launch()

    def run(self, line, on=2):
        """Runs a shell command on a host, in a directory without a cluster.json, and returns its output."""
        return subprocess.run([*self.prefix(on), "sh", "-c", line], cwd="/", stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=90, check=False).stdout

    def move_to_db1(self):
        """Returns when the service runs on db1 and has passed its health check."""
        def has_moved():
            # Without signing keys, a leader accepts a transfer only from its own host.
            for id in (2, 3):
                self.run("raftctl transfer --to db1", on=id)
            return "runs on db1" in self.run("raftctl wait --ready")
        wait(has_moved, "the service runs on db1", 120, pause=0.1)

    def expect(self, page, section, output=None):
        """Waits until a sample matches what `output` returns, by default the output of the section's command."""
        output = output or (lambda: self.run(block(page, section, "sh")))
        sample = samples.sample(page, section)
        try:
            wait(lambda: not samples.differences(sample, output()), section, pause=0.1)
        except AssertionError:
            samples.check_sample(page, section, output())

    def prints(self, line, words):
        """Waits until a shell command prints these words."""
        wait(lambda: words in self.run(line), f"{line} prints {words!r}", pause=0.1)


def shows_where_the_service_runs(web):
    web.prints("raftctl state", "web runs on db1; 3 of 3 peers agree; the cluster can lose 1 more peer")


def fails_over_when_the_leader_is_cut_off(web):
    # On a busy machine, a follower's election timeout can come before its probes, which gives another reason.
    for _ in range(3):
        earlier = web.log(1).count("lease not renewed")
        web.network.cut(1)
        wait(lambda earlier=earlier: web.log(1).count("lease not renewed") > earlier, "db1 stops its service")
        wait(lambda: re.search("runs on db[23]", web.run("raftctl state")), "another host takes over", pause=0.1)
        web.network.mend(1)
        if ": silent" in web.read("output"):
            break
        web.move_to_db1()
    web.prints("raftctl history", "db1 stopped answering")
    web.expect("Service.md", HOOK, lambda: web.read("output"))


def hands_over_although_the_cleanup_fails(web):
    web.write("stuck", "")
    page, section = "Failover.md", "You move the service"
    samples.check_sample(page, section, web.run(block(page, section, "sh"), on=1))
    web.prints("raftctl check", "the cleanup on db1 exited with status 1, and is being retried")
    os.remove(web.path("stuck"))


def moves_a_service_that_fails_its_check(web):
    web.write("sick-1", "")
    wait(lambda: "its check failed); hands over the leadership" in web.log(1), "db1 hands over")
    check("the check of scheduler exited with status 7, 3 times in a row" in web.log(1), web.log(1))
    os.remove(web.path("sick-1"))


def needs_a_name_with_two_clusters(web):
    # Each cluster has the priorities that --prefer writes. The second one does not have to run.
    jobs = Path("/etc/raft/jobs.json")
    for name, port, preferred, path in (("web", 7001, 1, Path(web.path("cluster.json"))), ("jobs", 7002, 2, jobs)):
        peers = [{"id": id, "address": f"db{id}:{port}", "priority": 2 if id == preferred else 1} for id in IDS]
        path.write_text(json.dumps({"cluster": name, **web.settings, "peers": peers}), encoding="utf-8")
    web.prints("raftctl state", "choose a cluster with --cluster jobs or --cluster web or --all")
    web.prints("raftctl state --cluster web", "web runs on db1")
    web.prints("raftctl check --all", "the priorities let 2 of 2 services pile up")
    check(web.run("raftctl metrics --here 2>/dev/null") == "", "there are no metrics without --all")
    check("raft_term{" in web.run("raftctl metrics --all --here"), "there are metrics with --all")
    jobs.unlink()
    web.configure()


def reports_a_crash_loop(web):
    web.write("crashing", "")
    web.prints("raftctl check", "no other peer can start the service, because it fails on")


def make_private_etc(directory):
    """Gives this mount namespace the hosts' names and an empty /etc/raft, without changing the real /etc."""
    command("mount", "-t", "tmpfs", "tmpfs", directory)
    for name in ("upper", "work"):
        os.mkdir(os.path.join(directory, name))
    command("mount", "-t", "overlay", "overlay", "-o",
            f"lowerdir=/etc,upperdir={directory}/upper,workdir={directory}/work", "/etc")
    os.makedirs("/etc/raft", exist_ok=True)
    command("mount", "-t", "tmpfs", "tmpfs", "/etc/raft")
    Path("/etc/hosts").write_text("".join(f"10.77.0.{id} db{id}\n" for id in IDS), encoding="ascii")


def inside(*programs):
    network = Network()
    for id in IDS:
        network.add(id)
    # Network has mounted a private /run, which disappears with the namespace.
    make_private_etc(tempfile.mkdtemp(dir="/run"))
    with Web(programs, network) as web:
        for test in (shows_where_the_service_runs, fails_over_when_the_leader_is_cut_off,
                     hands_over_although_the_cleanup_fails, moves_a_service_that_fails_its_check,
                     needs_a_name_with_two_clusters, reports_a_crash_loop):
            web.move_to_db1()
            test(web)
            print(f"service: {test.__name__.replace('_', ' ')}")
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
