#!/usr/bin/env python3
"""Tests the playground without a browser: what it refuses, what it serves, and that it leaves nothing behind.

usage: server.py BIN    (a directory with raftd, raftctl and raftplay)
"""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from playground import Playground

import samples  # isort: skip
from cluster import check, wait  # isort: skip

ACTIONS = [*[f"/peers/1/{action}" for action in ("kill", "power-off", "freeze", "cut-off", "restore")],
           *[f"/cluster/{action}" for action in ("write", "split", "heal", "split-vote")]]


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
            ({"Origin": "http://localhost.example.org", "Authorization": bearer}, "own page"),
            ({"Origin": "http://127.0.0.1.example.org", "Authorization": bearer}, "own page"),
            ({"Origin": "http://localhost:1@example.org", "Authorization": bearer}, "own page"),
            ({"Origin": "http://192.0.2.1", "Authorization": bearer}, "own page"),
        ):
            for path in ACTIONS:
                status, text = play.request("POST", path, **headers)
                check(status == 403 and reason in text and play.token not in text,
                      f"{path}, {headers}: {status} {text}")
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
            ("GET", "/", {"Host": "192.0.2.1:7080"}, 421, "forward"),
            ("GET", "/", {"Host": "localhost.example.org"}, 421, "forward"),
            ("GET", "/cluster/write", allowed, 405, "POST"),
            ("POST", "/cluster/explode", allowed, 404, "write, split, heal, split-vote"),
            ("POST", "/cluster/heal", allowed, 409, "not split"),
            ("POST", "/cluster/split", allowed, 409, "Restore a peer"),
            ("GET", "/nothing", {}, 404, "no such page"),
        ):
            status, text = play.request(method, path, **headers)
            check(status == expected and reason in text and play.token not in text, f"{method} {path}: {status} {text}")
        check(play.faults() == {2: "freeze"}, play.faults())


def it_works_through_a_forwarded_port(programs):
    with Playground(programs, "3") as play:
        for host, origin in (("localhost:18080", "localhost:18080"), ("[::1]:1", "[::1]:1"), ("127.0.0.2", "127.0.0.2"),
                             (f"127.0.0.1:{play.port}", "localhost:18080")):
            check(play.request("GET", "/", Host=host)[0] == 200, f"the page loads as {host}")
            for action in ("cut-off", "restore"):
                status, text = play.request("POST", f"/peers/1/{action}", Host=host, Origin=f"http://{origin}",
                                            Authorization=f"Bearer {play.token}")
                check(status == 204, f"{action} from {origin} to {host}: {text}")


def bound_hosts(play, protocol):
    """The addresses, in the notation of /proc/net, to which the playground and its peers have bound sockets."""
    sockets = {os.path.basename(os.path.realpath(path)) for pid in [play.process.pid, *play.processes()]
               for path in Path(f"/proc/{pid}/fd").iterdir()}
    rows = [line.split() for table in (protocol, f"{protocol}6")
            for line in Path("/proc/net", table).read_text().splitlines()[1:]]
    return {row[1].split(":")[0] for row in rows if f"socket:[{row[9]}]" in sockets}


def it_listens_only_on_the_loopback_address(programs):
    with Playground(programs, "3") as play:
        check(bound_hosts(play, "tcp") | bound_hosts(play, "udp") == {"0100007F"}, "all sockets are on 127.0.0.1")


def on_all_addresses_it_warns_and_even_reading_needs_the_token(programs):
    with Playground(programs, "3", "--listen", "0.0.0.0") as play:
        check("whoever has the link controls these peers" in play.output and play.host != "0.0.0.0", play.output)
        check(f"http://127.0.0.1:{play.port}/#{play.token}" in play.output, "there is a link for a published port")
        check(bound_hosts(play, "udp") == {"0100007F"}, "the peers and the relay stay on loopback")
        check(play.request("GET", "/")[0] == 200 and play.recent_records(), "the printed address works")
        for path in ("/events", "/election"):
            status, text = play.request("GET", path)
            check(status == 403 and "token" in text and play.token not in text, f"{path}: {status} {text}")
        for host, origin, expected in (("192.0.2.1:80", "192.0.2.1:81", 403), ("192.0.2.1:80", "192.0.2.2:80", 403),
                                       ("example.org", "example.org", 421), ("192.0.2.1:80", "192.0.2.1:80", 204)):
            status, text = play.request("POST", "/peers/1/freeze", Host=host, Origin=f"http://{origin}",
                                        Authorization=f"Bearer {play.token}")
            check(status == expected, f"from {origin} to {host}: {status} {text}")


def failure_of(programs, *arguments):
    """The exit status and the error message of a playground that does not start."""
    play = Playground(programs, *arguments)
    with play.temporary:
        done = subprocess.run(play.command, capture_output=True, text=True, timeout=30, check=False)
    return done.returncode, done.stderr


def it_prefers_port_7080_and_a_busy_port_option_is_an_error(programs):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", 7080))
            is_free = True
        except OSError:
            is_free = False
    with Playground(programs, "3", default_port=True) as first, Playground(programs, "3", default_port=True) as second:
        check((first.port == "7080") == is_free and second.port != "7080", f"ports {first.port} and {second.port}")
        status, message = failure_of(programs, "--port", second.port)
        check(status == 71 and f"port {second.port} is in use" in message, f"{status}: {message}")
    status, message = failure_of(programs, "--listen", "192.0.2.1")
    check(status == 71 and "not an address of this machine" in message, f"{status}: {message}")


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


def status_after_repeated_signals(process):
    while process.poll() is None:
        process.send_signal(signal.SIGTERM)
        time.sleep(0.0001)
    return process.returncode


def a_repeated_signal_does_not_change_an_exit_status(programs):
    with Playground(programs, "3") as play:
        play.raftctl("put", "x", "1")
        for command in ["watch", "get x --watch", "serve --listen 127.0.0.1:0"] * 5:
            with subprocess.Popen(play.raftctl_command(*command.split()), stdout=subprocess.PIPE) as process:
                process.stdout.readline()
                check(status_after_repeated_signals(process) == 0, f"raftctl {command}: {process.returncode}")
        check(status_after_repeated_signals(play.process) == 0, f"the playground: {play.process.returncode}")


def a_peer_that_is_killed_from_a_terminal_can_be_restored(programs):
    with Playground(programs, "3") as play:
        os.kill(play.process_of(2)[0], signal.SIGKILL)
        wait(lambda: play.faults() == {2: "kill"}, "the playground notices the death")
        check(play.act(2, "restore")[0] == 204, "the peer is restored")
        wait(lambda: len(play.state()) == 3, "all peers answer")


def the_system_cannot_give_a_peers_port_to_another_socket(programs):
    with Playground(programs, "3") as play:
        for peer in (1, 2, 3):
            words = Path(f"/proc/{play.process_of(peer)[0]}/cmdline").read_text(encoding="utf-8").split("\0")
            port = int(words[words.index("--listen") + 1].rpartition(":")[2])
            check(port < 32768, f"the port {port} of peer {peer} is below those that Linux assigns")


def the_terminal_shows_a_peers_error_but_none_for_a_split(programs):
    with tempfile.NamedTemporaryFile() as errors, Playground(programs, "3", stderr=errors) as play:
        wait(lambda: play.post("/cluster/split")[0] < 300, "the network is split")
        old = next(peer for peer, state in play.own_states().items() if state["isLeader"])
        wait(lambda: play.own_states().get(old, {}).get("role") == "follower", "the old leader steps down")
        play.act(old, "power-off")
        next(play.clone.glob("tmp/*/cluster.json")).write_text("{")
        play.act(old, "restore")
        lines = wait(Path(errors.name).read_text, "an error is printed").splitlines()
        check(len(lines) == 1 and lines[0].startswith(f"raftplay: peer {old}: ") and "cluster.json" in lines[0], lines)


def wrong_usage_is_refused(programs):
    for arguments in (["2"], ["6"], ["many"], ["3", "4"], ["--page"], ["--", "sleep", "1"], ["--port"], ["--listen"]):
        status, message = failure_of(programs, *arguments)
        check(status == 64 and "run-cluster.sh help" in message, f"{arguments}: {status} {message}")
    for option, value in (("--port", "65536"), ("--port", "http"), ("--listen", "db1"), ("--listen", "0.0.0.0:80")):
        status, message = failure_of(programs, option, value)
        check(status == 64 and option in message and value in message, f"{option} {value}: {status} {message}")


def main():
    for test in (the_manual_shows_what_it_prints, an_action_needs_the_token_and_the_own_origin,
                 a_bad_request_gets_a_reason_and_changes_nothing,
                 it_works_through_a_forwarded_port, on_all_addresses_it_warns_and_even_reading_needs_the_token,
                 it_prefers_port_7080_and_a_busy_port_option_is_an_error,
                 it_listens_only_on_the_loopback_address, it_serves_the_lessons_once_they_are_generated,
                 no_peer_outlives_the_playground_not_even_a_frozen_one,
                 a_repeated_signal_does_not_change_an_exit_status,
                 the_system_cannot_give_a_peers_port_to_another_socket,
                 the_terminal_shows_a_peers_error_but_none_for_a_split,
                 a_peer_that_is_killed_from_a_terminal_can_be_restored, wrong_usage_is_refused):
        test(sys.argv[1])
        print(test.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    main()
