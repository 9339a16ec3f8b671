#!/usr/bin/env python3
"""Tests the playground without a browser: what it refuses, what it serves, and that it leaves nothing behind.

usage: server.py BIN    (a directory with raftd, raftctl and raftplay)
"""

import os
import signal
import subprocess
import sys
from pathlib import Path

from playground import Playground

import samples  # isort: skip
from cluster import check, wait  # isort: skip


def the_manual_shows_what_it_prints(programs):
    with Playground(programs, "5") as play:
        samples.check_sample("Playground.md", "Start the playground", play.output)


def an_action_needs_the_token_and_the_own_origin(programs):
    with Playground(programs, "3") as play:
        before = [play.process_of(peer)[0] for peer in (1, 2, 3)]
        origin, bearer = play.origin, f"Bearer {play.token}"
        for headers, reason in (
            ({"Origin": origin}, "token"),
            ({"Origin": origin, "Authorization": "Bearer "}, "token"),
            ({"Origin": origin, "Authorization": bearer[:-1]}, "token"),
            ({"Origin": origin, "Authorization": bearer + "0"}, "token"),
            ({"Authorization": bearer}, "own page"),
            ({"Origin": "null", "Authorization": bearer}, "own page"),
            ({"Origin": "http://example.org", "Authorization": bearer}, "own page"),
            ({"Origin": origin + "0", "Authorization": bearer}, "own page"),
            ({"Origin": "http://127.0.0.1", "Authorization": bearer}, "own page"),
        ):
            for action in ("kill", "power-off", "freeze", "cut-off", "restore"):
                status, text = play.request("POST", f"/peers/1/{action}", **headers)
                check(status == 403 and reason in text, f"{action} with {headers}: {status} {text}")
        check(play.faults() == {}, "no peer has a fault")
        check([play.process_of(peer)[0] for peer in (1, 2, 3)] == before, "the peers keep their processes")
        check(play.token not in play.request("GET", "/")[1], "the page does not give the token away")
        check(play.act(1, "kill")[0] == 204 and play.faults() == {1: "kill"}, "the same request works with both")


def a_bad_request_gets_a_reason_and_changes_nothing(programs):
    with Playground(programs, "3") as play:
        allowed = {"Origin": play.origin, "Authorization": f"Bearer {play.token}"}
        play.act(2, "freeze")
        for method, path, headers, expected, reason in (
            ("GET", "/peers/1/kill", allowed, 405, "POST"),
            ("POST", "/", allowed, 405, "GET"),
            ("POST", "/peers/4/kill", allowed, 404, "from 1 to 3"),
            ("POST", "/peers/-1/kill", allowed, 404, "from 1 to 3"),
            ("POST", "/peers/1/kill/", allowed, 404, "/peers/ID/ACTION"),
            ("POST", "/peers/1/explode", allowed, 404, "kill, power-off, freeze, cut-off and restore"),
            ("POST", "/peers/1/restore", allowed, 409, "nothing to restore"),
            ("POST", "/peers/2/kill", allowed, 409, "Restore it first"),
            ("POST", "/peers/1/kill", allowed | {"Host": "example.org"}, 421, play.origin),
            ("GET", "/events", {"Host": "example.org"}, 421, play.origin),
            ("GET", "/nothing", {}, 404, "no such page"),
        ):
            status, text = play.request(method, path, **headers)
            check(status == expected and reason in text, f"{method} {path}: {status} {text}")
        check(play.faults() == {2: "freeze"}, play.faults())


def it_listens_only_on_the_loopback_address(programs):
    with Playground(programs, "3") as play:
        sockets = {os.path.basename(os.path.realpath(path)) for pid in [play.process.pid, *play.processes()]
                   for path in Path(f"/proc/{pid}/fd").iterdir()}
        rows = [line.split() for table in ("tcp", "udp", "tcp6", "udp6")
                for line in Path("/proc/net", table).read_text().splitlines()[1:]]
        hosts = {row[1].split(":")[0] for row in rows if f"socket:[{row[9]}]" in sockets}
        check(hosts == {"0100007F"}, f"the sockets are bound to {hosts}")


def it_serves_the_lessons_once_they_are_generated(programs):
    with Playground(programs, "3") as play:
        check('"hasLessons":false' in play.request("GET", "/")[1], "there are no lessons yet")
        (play.clone / "lessons").mkdir()
        (play.clone / "lessons/index.html").write_text("all lessons")
        (play.clone / "private.html").write_text("not a lesson")
        check('"hasLessons":true' in play.request("GET", "/")[1], "the page knows of the lessons")
        check(play.request("GET", "/lessons/index.html") == (200, "all lessons"), "the lessons are served")
        for path in ("/lessons/../private.html", "/lessons/..%2Fprivate.html", "/lessons/missing.html"):
            check(play.request("GET", path)[0] == 404, f"{path} is not served")


def no_peer_outlives_the_playground_not_even_a_frozen_one(programs):
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL):
        with Playground(programs) as play:
            wait(lambda: len(play.state()) == 5, "the default is five peers")
            for peer, action in ((1, "freeze"), (2, "cut-off"), (3, "kill"), (3, "restore")):
                check(play.act(peer, action)[0] == 204, f"{action} of peer {peer}")
            wait(lambda: play.process_of(1)[1] == "T", "peer 1 is frozen")
            play.process.send_signal(ending)
            status = play.process.wait(30)
            wait(lambda: not play.processes(), f"no peer and no guard is left after {ending.name}")
            if ending != signal.SIGKILL:
                check(status == 0 and not any((play.clone / "tmp").iterdir()), f"{ending.name} removes the data")


def a_peer_that_is_killed_from_a_terminal_can_be_restored(programs):
    with Playground(programs, "3") as play:
        os.kill(play.process_of(2)[0], signal.SIGKILL)
        wait(lambda: play.faults() == {2: "kill"}, "the playground notices the death")
        check(play.act(2, "restore")[0] == 204, "the peer is restored")
        wait(lambda: len(play.state()) == 3, "all peers answer")


def wrong_usage_is_refused(programs):
    for arguments in (["2"], ["6"], ["many"], ["3", "4"], ["--page"], ["--", "sleep", "1"]):
        play = Playground(programs, *arguments)
        with play.temporary:
            done = subprocess.run(play.command, capture_output=True, text=True, timeout=30, check=False)
        check(done.returncode == 64 and "run-cluster.sh help" in done.stderr, f"{arguments}: {done}")


def main():
    for test in (the_manual_shows_what_it_prints, an_action_needs_the_token_and_the_own_origin,
                 a_bad_request_gets_a_reason_and_changes_nothing,
                 it_listens_only_on_the_loopback_address, it_serves_the_lessons_once_they_are_generated,
                 no_peer_outlives_the_playground_not_even_a_frozen_one,
                 a_peer_that_is_killed_from_a_terminal_can_be_restored, wrong_usage_is_refused):
        test(sys.argv[1])
        print(test.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    main()
