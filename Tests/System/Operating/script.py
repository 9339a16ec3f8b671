#!/usr/bin/env python3
"""Tests run-cluster.sh with three to five peers, an edited cluster.json and frozen peers.

usage: script.py RAFTD RAFTCTL

Each test runs a copy of the script with free ports, beside programs that are already built.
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
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

import samples  # noqa: E402, RUF100
from cluster import check, copy_script, wait  # noqa: E402, RUF100

# The findings of `raftctl check` that a wrong file causes. A busy machine may cause others.
CONFIGURATION_FAULTS = {
    "awaitsReload", "badFile", "membersChanging", "needsRestart", "noLeader", "noMajority", "otherAddress",
    "otherLayout", "otherMembers", "otherTiming", "reloadRefused", "removed", "unreachable"}

# The tests mostly wait for their peers.
TESTS_AT_ONCE = 3

# Runs a command as a user who owns nothing.
NOBODY = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]


def five_free_ports():
    """Consecutive UDP ports, because the script puts further peers on the ports after the last one.

    Each process has a range of its own, below the ports that the system hands out. Otherwise another test or a raftctl
    could take the port of a peer that is down.
    """
    lowest = 10_000 + os.getpid() % 400 * 50
    for first in range(lowest, lowest + 50, 5):
        with suppress(OSError), ExitStack() as sockets:
            for port in range(first, first + 5):
                sockets.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)).bind(("127.0.0.1", port))
            return list(range(first, first + 5))
    raise AssertionError(f"the 50 UDP ports from {lowest} on are taken")


class Checkout:
    """A directory with the script, finished programs and a cluster.json of three peers."""

    def __init__(self, directory, programs):
        self.directory = Path(directory).resolve()
        self.programs = self.directory / ".build/release"
        self.programs.mkdir(parents=True)
        (self.directory / "Sources").mkdir()
        (self.directory / "Package.swift").touch()
        for program in programs:
            shutil.copy(program, self.programs)
        copy_script(self.directory)
        self.file = self.directory / "cluster.json"
        self.peers = [{"address": f"127.0.0.1:{port}", "id": id} for id, port in enumerate(five_free_ports(), 1)]
        self.write()

    def write(self, size=3, **settings):
        """Writes cluster.json, with its keys in an unusual order and a comment that looks like peers."""
        comment = {"peers": [{"id": 9, "address": 'a ] } " ,'}]}
        content = {"_old": comment, "peers": self.peers[:size], "cluster": "test"} | settings
        self.file.write_text(json.dumps(content, indent=2))

    def run(self, *arguments, status=0, directory=".", **variables):
        """Checks the exit status unless that is None, and returns the output."""
        environment = {name: value for name, value in os.environ.items() if name != "RAFT_CONFIG"}
        done = subprocess.run(
            list(map(str, arguments)), cwd=self.directory / directory, env=environment | variables, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
        check(status in (None, done.returncode), f"{arguments} exits with {done.returncode}:\n{done.stdout}")
        return done.stdout

    def script(self, *arguments, **options):
        return self.run(self.directory / "run-cluster.sh", *arguments, **options)

    def raftctl(self, *arguments, **options):
        return self.run(self.programs / "raftctl", *arguments, **options)

    def state(self, *arguments, **options):
        return json.loads(self.raftctl("state", "--json", *arguments, status=None, **options))

    def pid(self, peer):
        return int(self.script("pid", peer))

    def digests(self):
        """The digests of the configurations that the peers have loaded."""
        return {peer.get("configuration") for peer in self.state()}

    def await_healthy(self, size):
        """Waits until a plain raftctl sees this many peers, which agree with it on the configuration."""
        deadline = time.monotonic() + 30
        while True:
            findings = json.loads(self.raftctl("check", "--json", status=None))["findings"]
            faults = [finding for finding in findings if finding["code"] in CONFIGURATION_FAULTS]
            peers = self.state()
            if not faults and [peer["reachable"] for peer in peers] == [True] * size:
                return
            check(time.monotonic() < deadline, f"raftctl does not see {size} healthy peers:\n{faults}\n{peers}")
            time.sleep(0.1)

    def processes(self):
        """The peers and their guards."""
        found = []
        for link in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if (link / "exe").readlink() == self.programs / "raftd":
                    found.append(int(link.name))
        return found


def is_frozen(pid):
    return "State:\tT" in Path(f"/proc/{pid}/status").read_text()


def plain_raftctl_sees_the_cluster_until_it_is_stopped(checkout):
    checkout.script(5)
    checkout.await_healthy(5)
    check(len(checkout.state(directory="Sources")) == 5, "a subdirectory belongs to the checkout")
    check(len(checkout.state("--config", ".run/cluster-5.json")) == 5, "the derived file can be named")
    for peer in (1, 2, 3, 4):
        checkout.script("kill", peer)
    check([peer["reachable"] for peer in checkout.state()] == [False] * 4 + [True], "peer 5 is shown")
    check(len(checkout.state("--config", "cluster.json")) == 3, "--config wins")
    check(len(checkout.state(RAFT_CONFIG="cluster.json")) == 3, "RAFT_CONFIG wins")
    checkout.script("kill", 5)
    # After a reboot, a pid file may name any process.
    (checkout.directory / ".run/5.pid").write_text(f"{os.getpid()}\n")
    check(len(checkout.state()) == 5, "the dead peers are shown")
    command = [checkout.programs / "raftd", "--config", checkout.file, "--id", "2", "--data-dir", "by-hand"]
    with subprocess.Popen(command, cwd=checkout.directory, stderr=subprocess.DEVNULL) as by_hand:
        try:
            wait(lambda: [peer["reachable"] for peer in checkout.state()] == [False, True, False],
                 "files that were left behind do not hide a peer that was started by hand")
        finally:
            by_hand.kill()
    checkout.script("stop")
    check(len(checkout.state()) == 3, "cluster.json counts again")


def a_file_of_five_peers_starts_five_or_fewer(checkout):
    checkout.write(5)
    checkout.script()
    checkout.await_healthy(5)
    checkout.script("resize", 4)
    checkout.await_healthy(4)
    check(checkout.script("stop") == "Stopped 4 peers.\n", "peer 5 has left")
    checkout.script(3)
    checkout.await_healthy(3)


def a_resized_cluster_starts_again_with_its_data_under_its_new_size(checkout):
    checkout.script(4)
    checkout.script("stop")
    checkout.script(3)
    checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    checkout.script("resize", 4)
    checkout.script("stop")
    checkout.script(4)
    check(checkout.raftctl("get", "colour", "--timeout", "10s") == "blue", "the cluster that ran last continues")


def a_failed_resize_can_be_repeated(checkout):
    checkout.script()
    obstacle = checkout.directory / ".run/data/test-3/4"
    obstacle.touch()
    check("peer 4 did not start" in checkout.script("resize", 4, status=1), "a file is no data directory")
    obstacle.unlink()
    checkout.script("resize", 4)
    checkout.await_healthy(4)


def the_store_survives_the_loss_of_one_data_directory(checkout):
    checkout.script()
    checkout.raftctl("put", "a", "1", "--timeout", "10s")
    checkout.script("stop")
    shutil.rmtree(checkout.directory / ".run/data/test-3/2")
    checkout.script()
    check(checkout.raftctl("get", "a", "--timeout", "10s") == "1", "the other peers keep their data")


def the_first_peers_start_again_after_resizes_have_replaced_them(checkout):
    checkout.script()
    checkout.script("resize", 5)
    checkout.write(peers=checkout.peers[2:])
    checkout.script("resize", 3)
    checkout.script("stop")
    checkout.write()
    checkout.script()
    checkout.await_healthy(3)


def state_advises_a_command_of_the_script(checkout):
    checkout.script()
    checkout.script("kill", 2)
    wait(lambda: "run ./run-cluster.sh restart 2\n" in checkout.raftctl("state", status=None), "the advice")
    check("run ../run-cluster.sh restart 2\n" in checkout.raftctl("state", status=None, directory="Sources"), "its path")
    checkout.write(4)
    check("resize 4" in checkout.script("restart", 4, status=78), "a new peer needs a resize")


def advice_runs_as_pasted_from_any_directory(checkout):
    def follow(state, pattern, directory):
        advice = wait(lambda: re.search(pattern, checkout.run(*state, status=None, directory=directory)),
                      f"{state} advises", 30)[1]
        checkout.run("bash", "-c", advice, directory=directory)

    checkout.script(4)
    raftctl, script = checkout.programs / "raftctl", checkout.directory / "run-cluster.sh"
    relative = Path(checkout.directory.name, ".run/running.json")
    for state, directory in (([".build/release/raftctl", "state"], "."), ([script, "status"], "."),
                             ([script, "status"], "/"), ([raftctl, "--config", relative, "state"], ".."),
                             ([raftctl, "--config", checkout.directory / ".run/running.json", "state"], "/")):
        checkout.raftctl("drain", 2, "--timeout", "10s")
        follow(state, r"run (.*undrain 2.*)", directory)
        checkout.script("kill", 3)
        follow(state, r"run (.*restart 3)", directory)
        checkout.await_healthy(4)
        check("drained" not in checkout.raftctl("state", status=None), f"the advice of {state} has worked")
    checkout.script("kill", 2, 3)
    follow([raftctl, "recover"], r"run (.*)", ".")
    checkout.await_healthy(4)
    checkout.script("kill", 1, 2, 3)
    follow([raftctl, "recover", "--gone", "2,3"], r"run (\S+ restart 1 2 3)", ".")
    checkout.await_healthy(4)


def the_advice_ends_a_pause_and_the_drains_that_outlast_a_stop(checkout):
    def follow(word):
        advice = wait(lambda: re.search(rf"(?:run|use) ([^,\n]*{word}.*)", checkout.script("status", status=None)),
                      f"the advice has {word}", 30)
        checkout.run("bash", "-c", advice[1])

    checkout.script(3, "--", "sleep", "1d")
    checkout.raftctl("pause", "--timeout", "10s")
    follow("resume")
    drain_all(checkout, 3)
    checkout.script("stop")
    check("are drained: run " in checkout.script(status=1), "the start says why it fails, and keeps the peers")
    follow("undrain")
    checkout.raftctl("wait", "--timeout", "10s")


def drain_all(checkout, size):
    for peer in range(1, size + 1):
        checkout.raftctl("drain", peer, status=None)


def a_start_with_another_size_names_the_drains_that_keep_it_from_a_leader(checkout):
    for first, last in ((3, 5), (5, 3)):
        checkout.script(first)
        checkout.script("resize", last)
        drain_all(checkout, last)
        checkout.script("stop")
        refusal = checkout.script(first, status=1)
        checkout.run("bash", "-c", re.search(r"are drained: run (.*)", refusal)[1])
        checkout.await_healthy(first)
        checkout.script("reset")


def reset_deletes_the_data_of_every_size_and_nothing_else(checkout):
    check(checkout.script("reset").endswith("There is no data to delete.\n"), "there is nothing to do")
    kept = [checkout.directory / name for name in (".run/key", "lessons/index.html", "data/1/state")]
    for file in kept:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(checkout.raftctl("keygen"))
        file.chmod(0o600)
    checkout.write(keyFile=".run/key")
    for size in (3, 5):
        checkout.script("stop")
        checkout.script(size)
        checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    (checkout.directory / ".run/data/link").symlink_to(checkout.directory / "data")
    checkout.script("freeze", 1)
    check(checkout.script("reset").startswith("Stopped 5 peers.\n"), "the peers are stopped")
    check(all(file.exists() for file in kept), "the key, the lessons and other data are kept")
    for size in (3, 5):
        checkout.script(size)
        check(checkout.raftctl("keys", "--timeout", "10s") == "", f"the store of {size} peers is empty")
        checkout.script("stop")


def the_demo_neither_uses_nor_changes_the_data_of_start(checkout):
    checkout.script()
    checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    for peer in (2, 3):
        checkout.raftctl("drain", peer, "--timeout", "10s")
    checkout.script("stop")
    check('set "fastFailover": false' in checkout.script("demo"), "the demo ends with the other kind of failover")
    checkout.script()
    check(checkout.raftctl("get", "colour", "--timeout", "10s") == "blue", "the key is still there")


def resizes_keep_the_setting_and_raise_no_false_alarm(checkout):
    checkout.write(fastFailover=False)
    checkout.script()
    for size in (5, 4, 3, 5):
        checkout.script("resize", size)
    # The warnings are held back for 3 s.
    time.sleep(4)
    logs = checkout.script("logs")
    check(not re.search("you can stop it|another cluster.json|use an odd number", logs), logs)
    check('"fastFailover": false' in checkout.raftctl("check", status=None), "the derived file has the setting")


def without_the_fast_failover_wait_outlasts_the_timeout_and_history_knows_the_start(checkout):
    checkout.write(fastFailover=False)
    checkout.script(3, "--", "sleep", "1d")
    checkout.script("stop")
    checkout.script(3, "--", "sleep", "1d")
    checkout.script("kill", "leader")
    checkout.raftctl("wait", "--timeout", "10s")
    # Only a terminal gets the table of outages.
    history = ["script", "-qec", "stty cols 120; .build/release/raftctl history", "/dev/null"]
    wait(lambda: "DOWN FOR" in checkout.run(*history), "the outage is recorded")
    check("the cluster started" in checkout.run(*history), checkout.run(*history))
    refusal = checkout.raftctl("wait", "--term-after", 1000, status=1)
    check("no new leader within 1.7 s" in refusal, refusal)


def advised_commands(text):
    return re.findall(r"run (\S*run-cluster\.sh(?: restart| thaw)?(?: \d)*)", text)


def the_advice_brings_back_dead_and_frozen_peers_with_their_data_command_and_logs(checkout):
    checkout.script(3, "--", "sleep", "1d")
    checkout.script("resize", 5)
    checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    for dead, frozen, advice in (((1, 2, 3, 4, 5), (), ["restart 1 2 3 4 5"]), ((), (2,), ["thaw 2"]),
                                 ((1, 3), (2, 4, 5), ["restart 1 3", "thaw 2 4 5"])):
        for command, peers in (("freeze", frozen), ("kill", dead)):
            for peer in peers:
                checkout.script(command, peer)
        commands = [f"./run-cluster.sh {words}" for words in advice]
        wait(lambda wanted=commands: advised_commands(checkout.raftctl("state", status=None)) == wanted, commands)
        status = checkout.run("../run-cluster.sh", "status", status=None, directory="Sources")
        check(advised_commands(status) == [f".{command}" for command in commands], status)
        for failing in (["wait"], ["get", "colour", "--timeout", "1s"]) if dead else ():
            error = checkout.raftctl(*failing, status=None)
            check(advised_commands(error) == commands, error)
        checkout.run("bash", "-ec", "\n".join(commands))
        checkout.await_healthy(5)
        check(checkout.raftctl("get", "colour", "--timeout", "10s") == "blue", "the key is still there")
    wait(lambda: "test runs on" in checkout.raftctl("state", status=None), "the command runs again")
    check(checkout.script("logs", 1).count("peer 1: listens") == 3, "the log has all three starts")


def kill_and_freeze_take_several_peers_and_resolve_their_names_first(checkout):
    checkout.script(5)
    check("there is no peer 9" in checkout.script("kill", 1, 9, status=64), "a wrong name is refused")
    check(checkout.script("freeze", 1, 2, 1).count("Froze") == 2, "each peer is frozen once")
    check(is_frozen(checkout.pid(1)) and is_frozen(checkout.pid(2)), "both are frozen")
    check(checkout.script("kill", 1, 2).count("Killed") == 2, "both are killed")
    checkout.script("restart", 1, 2)
    checkout.await_healthy(5)
    dead = int(re.fullmatch(r"Killed peer (\d) .*\n", checkout.script("kill", "leader", "leader"))[1])
    output = checkout.script("kill", dead, dead % 5 + 1, status=1)
    check(f"Killed peer {dead % 5 + 1} " in output and f"restart {dead} starts it" in output, output)


def resize_names_the_restart_that_it_needs_and_changes_nothing(checkout):
    checkout.script(5)
    # The rows lack the new majority, the old one, and the old one after an edit of the file.
    for dead, listed, size, restart in (((1, 2), 3, 3, "1 2"), ((1, 3), 3, 5, "1 3"), ((2, 3, 4), 4, 4, "1 2 3 4 5")):
        checkout.write(listed)
        checkout.script("kill", *dead)
        before = len(checkout.state())
        refusal = checkout.script("resize", size, status=1)
        check(refusal.endswith(f" restart {restart}\n") and len(checkout.state()) == before, refusal)
        checkout.script("restart", *restart.split())
        checkout.script("resize", size)
        checkout.await_healthy(size)


def logs_with_f_shows_a_peer_that_is_added(checkout):
    (checkout.directory / ".run").mkdir()
    (checkout.directory / ".run/1.log").write_text("old\n")
    command = ["timeout", "60", checkout.directory / "run-cluster.sh", "logs", "-f"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as logs:
        check(logs.stdout.readline() == "old\n", "the first peer is shown")
        (checkout.directory / ".run/12.log").write_text("new\n")
        check(logs.stdout.readline() == "new\n", "the added peer is shown")
    wait(lambda: not checkout.run("pgrep", "-f", checkout.directory, status=None), "no process is left")


def the_demo_kills_the_leader_after_a_transfer_at_its_prompt(checkout):
    keyboard, terminal = os.openpty()
    command = [checkout.directory / "run-cluster.sh", "demo", "--page"]
    with subprocess.Popen(command, stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as demo:
        try:
            next(line for line in demo.stdout if line.startswith("Open "))
            moved = json.loads(checkout.raftctl("transfer", "--json", "--timeout", "10s"))
            os.write(keyboard, b"\n")
            found = re.match(r"1\. kill -9 peer (\d), the leader of term (\d+) ", demo.stdout.readline())
            # A busy machine may have had a later election.
            check(int(found[2]) > moved["term"] or found.groups() == (str(moved["id"]), str(moved["term"])), found[0])
        finally:
            demo.terminate()
            os.close(keyboard)
            os.close(terminal)


def thaw_goes_on_after_a_peer_that_is_dead(checkout):
    checkout.script()
    checkout.script("kill", 1)
    checkout.script("freeze", 2)
    check("restart 1 starts it" in checkout.script("thaw", 1, 2, status=1), "the dead peer is named")
    check(not is_frozen(checkout.pid(2)), "the other peer continues")


def await_leader(checkout, *options):
    return int(checkout.raftctl("wait", "--timeout", "20s", *options).split()[0])


def await_cut(checkout, side):
    """Waits until the table of `raftctl state` has a leader for all peers but those of `side`."""
    def without_leader():
        return [int(peer) for peer in re.findall(r"(?m)^ *(\d) +\S+ +[a-z]+ +\d+ +- ", checkout.raftctl("state", status=None))]

    wait(lambda: without_leader() == side, f"{side} is cut off", 30)


def a_cut_moves_the_service_and_outlasts_a_restart_until_the_advice_heals_it(checkout):
    checkout.script(3, "--", "sleep", "1d")
    old = int(re.match(r"Peer (\d) is cut off", checkout.script("cut", "leader"))[1])
    await_leader(checkout, "--not", old)
    wait(lambda: re.search(rf"test runs on peer [^{old}]", checkout.raftctl("state", status=None)), "the service moves", 30)
    checkout.script("restart", old)
    advice = f"peer {old} is cut off from peers .*: run (.*heal)\n"
    found = wait(lambda: re.search(advice, checkout.script("status", status=None)), "the peer is still cut off", 30)
    check(found.string.startswith(f"Peer {old} is cut off") and "firewall" not in found.string, found.string)
    checkout.run("bash", "-c", found[1])
    await_cut(checkout, [])
    check(checkout.script("heal") == "Nothing is cut.\n", "a second heal succeeds")


def a_cut_replaces_the_last_one_follows_a_resize_and_ends_with_a_stop(checkout):
    checkout.write(fastFailover=False)
    checkout.script(5)
    check("leave at least one out" in checkout.script("cut", 1, 2, 3, 4, 5, status=64), "a cut has two sides")
    checkout.script("cut", 1, 2)
    await_cut(checkout, [1, 2])
    wait(lambda: "pre-vote got 2 of 5 votes" in checkout.script("logs"), "the minority talks among itself", 30)
    check(checkout.script("resize", 3, status=1).endswith(" heal\n"), "peers 1, 2 and 3 would have no leader")
    check("Peers 1, 2 are connected again" in checkout.script("cut", 5), "a second cut says what it ends")
    await_cut(checkout, [5])
    check("The cut has ended" in checkout.script("resize", 3), "the peer that was cut off has left")
    checkout.script("cut", 3)
    await_cut(checkout, [3])
    checkout.script("resize", 4)
    await_cut(checkout, [3])
    checkout.script("stop")
    check(checkout.script("heal") == "Nothing is cut.\n", "stop has ended the cut")


def the_peer_of_the_wire_protocol_votes_and_wins_but_cannot_be_cut(checkout):
    def is_member():
        logs = [checkout.script("logs", peer) for peer in (1, 2)]
        return any(re.search("new disk for peer 3\n.*the members are", log, re.DOTALL) for log in logs)

    def kill_raftd_leader():
        """Returns the id of the dead peer. On a busy machine, peer 3 may have won too early."""
        own.send_signal(signal.SIGSTOP if await_leader(checkout) == 3 else signal.SIGCONT)
        leader = await_leader(checkout, "--not", 3)
        own.send_signal(signal.SIGCONT)
        checkout.script("kill", leader)
        return leader

    checkout.write(fastFailover=False)
    checkout.script()
    wait(lambda: checkout.script("logs").count("the members are") == 3, "the members are saved", 30)
    checkout.script("kill", 3)
    wait(lambda: len(checkout.processes()) == 4, "the guard of peer 3 frees the port", 30)
    output = checkout.directory / "output"
    command = [sys.executable, TOP / "Sources/Peer/RaftWire/RaftWire.docc/peer.py", "3"]
    with output.open("w") as file, subprocess.Popen(command, cwd=checkout.directory, stdout=file) as own:
        try:
            wait(is_member, "the leader accepts the new disk", 30)
            check("has not started the process" in checkout.script("cut", 3, status=1), "the script refuses")
            for _ in range(5):
                dead = kill_raftd_leader()
                winner = await_leader(checkout, "--not", dead)
                checkout.script("restart", dead)
                if winner != 3:
                    break
            check(f"votes for peer {3 - dead} " in output.read_text(), "the last raftd has needed its vote")
            checkout.raftctl("drain", dead, "--timeout", "10s")
            check(await_leader(checkout, "--not", kill_raftd_leader()) == 3, "it wins")
        finally:
            own.kill()


def a_copy_of_a_checkout_restarts_with_its_own_data(checkout):
    checkout.script()
    checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    for peer in (1, 2, 3):
        checkout.script("kill", peer)
    with tempfile.TemporaryDirectory() as directory:
        copy = Checkout(directory, sys.argv[1:3])
        shutil.copy(checkout.file, copy.file)
        shutil.copytree(checkout.directory / ".run", copy.directory / ".run", symlinks=True)
        shutil.rmtree(checkout.directory / ".run")
        try:
            copy.script("restart", 1, 2, 3)
            check(copy.raftctl("get", "colour", "--timeout", "10s") == "blue", "the key is still there")
        finally:
            copy.script("stop")


def the_advice_after_an_edit_of_the_timing_keeps_the_cluster(checkout):
    checkout.script()
    checkout.script("resize", 4)
    checkout.raftctl("put", "colour", "blue", "--timeout", "10s")
    checkout.write(electionTimeoutMilliseconds=[300, 400])
    refusal = checkout.script("restart", 1, 2, status=78)
    check(refusal.endswith(" restart 1 2 3 4\n"), refusal)
    check(checkout.script("restart", 1, 2, 3, 4, 4).count(" runs ") == 4, "each peer restarts once")
    checkout.await_healthy(4)
    check("after 300 to 400 ms" in checkout.raftctl("check", status=None), "the timing is applied")
    check(checkout.raftctl("get", "colour", "--timeout", "10s") == "blue", "the key is still there")


def stop_elects_nobody_and_starts_nothing(checkout):
    for _ in range(3):
        checkout.script(5, "--", "sleep", "1d")
        checkout.script("stop")
        # A busy machine may have had elections before the stop.
        after = re.split(r"peer \d: (?:stops|stopped|hands)", checkout.script("logs"), maxsplit=1)[1]
        check("starts an election" not in after and "started sleep" not in after, after)


def stop_comes_before_a_hand_over_that_is_already_waiting(checkout):
    checkout.script()
    leader = checkout.pid("leader")
    followers = [pid for pid in map(checkout.pid, (1, 2, 3)) if pid != leader]
    count = len(checkout.processes())
    for pid in followers:
        os.kill(pid, signal.SIGSTOP)
    os.kill(leader, signal.SIGKILL)
    wait(lambda: len(checkout.processes()) <= count - 2, "the leader's guard sends TimeoutNow, and exits")
    before = checkout.script("logs").count("starts an election")
    checkout.script("stop")
    check(checkout.script("logs").count("starts an election") == before, checkout.script("logs"))


def logs_with_f_begins_as_logs_does_and_ends_with_its_reader(checkout):
    def line(second, peer):
        return f"2030-01-01T00:00:0{second}.000Z info peer {peer}: says [$x] \\n\n"

    (checkout.directory / ".run").mkdir()
    (checkout.directory / ".run/1.log").write_text(line(1, 1) + "again\n\n" + line(3, 1))
    (checkout.directory / ".run/2.log").write_text(line(2, 2) + "again\n")
    expected = checkout.script("logs")
    command = ["timeout", "60", checkout.directory / "run-cluster.sh", "logs", "-f"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as logs:
        check(logs.stdout.read(len(expected)) == expected, "the old lines are merged")
        with (checkout.directory / ".run/2.log").open("a") as file:
            file.write("again\n" + line(4, 2))
        check([logs.stdout.readline() for _ in range(2)] == ["again\n", line(4, 2)], "each new line follows once")
    check(logs.returncode != 124, "it ends when nobody reads")
    wait(lambda: not checkout.run("pgrep", "-f", f"{checkout.directory}/.run", status=None), "no tail is left")


def errors_point_to_the_script_while_no_peer_runs(checkout):
    def errors():
        return [checkout.run(checkout.programs / "raftd", status=64), checkout.raftctl("state", status=1)]

    check(all("./run-cluster.sh\n" in error for error in errors()), errors())
    shutil.copy(checkout.file, checkout.directory / "other.json")
    check("run-cluster" not in checkout.raftctl("state", "--config", "other.json", status=1), "it starts no other file")
    script = checkout.directory / "run-cluster.sh"
    renamed = script.rename(script.with_name("renamed"))
    elsewhere = errors()
    renamed.rename(script)
    check(not any("run-cluster" in error for error in elsewhere), elsewhere)


def the_next_commands_can_be_pasted_however_the_script_was_called(checkout):
    # The checkout's path has a space.
    script = checkout.directory / "run-cluster.sh"
    for start, directory, mode in ((script.name, ".", 0o644), (script, "..", 0o755), (script.name, ".", 0o755)):
        script.chmod(mode)
        commands = checkout.run("bash", start, directory=directory).split("Next:\n")[1]
        # The playground would run until it is interrupted.
        output = checkout.run("bash", "-ec", commands.replace(" play ", " play --help "), directory=directory)
        check(output.endswith("Stopped 5 peers.\n"), output)
        shutil.rmtree(checkout.directory / ".run")


def the_peers_stay_within_reach_whatever_the_file_says(checkout):
    checkout.script()
    first = checkout.pid(1)
    edits = (
        (lambda: checkout.write(5), "resize 5"),
        (lambda: checkout.write(cluster="other"), '"cluster" has changed'),
        (lambda: checkout.write(electionTimeoutMilliseconds=[400, 800]), "electionTimeoutMilliseconds"),
        (lambda: checkout.write(peers=checkout.peers[2:]), "ids or addresses"),
        (lambda: checkout.file.write_text('{"peers": ['), "cluster.json"),
        (checkout.file.unlink, "is missing"))
    for edit, reason in edits:
        edit()
        checkout.await_healthy(3)
        refusal = checkout.script("restart", 1, status=78)
        check(reason in refusal, refusal)
        check(checkout.pid(1) == first, "a refused restart leaves the peer running")
    check("follower" in checkout.script("state"), "state is another name for status")
    check("peer 2" in checkout.script("logs", 2), "the log is printed")
    checkout.script("kill", "follower")
    shutil.rmtree(checkout.directory / ".run")
    check(checkout.script("stop") == "Stopped 2 peers.\n", "stop needs no file at all")
    wait(lambda: not checkout.processes(), "no process is left")


def sighup_restart_and_resize_apply_an_edited_file(checkout):
    def await_reload(before):
        wait(lambda: len(checkout.digests() - before) == len(checkout.digests()) == 1, "all peers reload")

    (checkout.directory / "the key").write_text(checkout.raftctl("keygen"))
    (checkout.directory / "the key").chmod(0o600)
    checkout.write(keyFile="the key")
    checkout.script(directory="Sources")
    before = checkout.digests()
    checkout.write(keyFile="the key", probing=False)
    for peer in (1, 2, 3):
        os.kill(checkout.pid(peer), signal.SIGHUP)
    await_reload(before)
    checkout.await_healthy(3)

    checkout.script("resize", 4)
    before = checkout.digests()
    checkout.write(keyFile="the key", preempt=True)
    checkout.script("restart", "follower")
    await_reload(before)
    checkout.await_healthy(4)
    # Only a signed request may change the store.
    checkout.raftctl("put", "a", "1", "--timeout", "10s")

    checkout.write(5, keyFile="the key")
    checkout.script("resize", 5)
    checkout.await_healthy(5)


def frozen_peers_thaw_and_stop_without_being_killed(checkout):
    checkout.script(5, "--", "sleep", "1d")
    leader = int(re.search(r"process (\d+)", checkout.script("freeze", "leader"))[1])
    checkout.raftctl("wait", "--timeout", "10s")
    follower = int(re.search(r"process (\d+)", checkout.script("freeze", "follower"))[1])
    wait(lambda: is_frozen(leader) and is_frozen(follower), "both peers are frozen")
    checkout.script("thaw", "leader")
    check(not is_frozen(leader) and is_frozen(follower), "only the former leader continues")
    checkout.script("thaw", "follower")
    wait(lambda: all(peer["reachable"] for peer in checkout.state()), "all peers answer again")

    for peer, command in ((2, ["restart", 2]), (5, ["resize", 4]), (1, ["stop"])):
        checkout.script("freeze", peer)
        if command == ["stop"]:
            for pid in checkout.processes():
                os.kill(pid, signal.SIGSTOP)
        checkout.script(*command)
        # A peer that had to be killed does not log its stop.
        check(f"peer {peer}: stopped" in checkout.script("logs", peer), f"{command} lets peer {peer} stop")
    wait(lambda: not checkout.processes(), "no process is left")


def a_file_that_cannot_be_started_gets_a_reason(checkout):
    checkout.write(2)
    check("must list 3 to 5 peers" in checkout.script(status=78), "two peers are too few")
    checkout.write(keyFile="no-such-key")
    check("no-such-key" in checkout.script(status=78), "the key file is named")
    checkout.write()
    host, port = checkout.peers[1]["address"].split(":")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as holder:
        holder.bind((host, int(port)))
        check(f"port {port} is taken by process {os.getpid()} " in checkout.script(status=71), "the holder is named")
    # With this stand-in, no peer sends anything to the other machines even if the script is wrong.
    (checkout.programs / "raftd").write_text("#!/bin/sh\nexit 1\n")
    checkout.write(peers=[{"id": id, "address": f"192.0.2.{id}:7001"} for id in (1, 2, 3)])
    check("192.0.2.1:7001, which is not on this machine" in checkout.script(status=78), "the peer is named")


def any_spelling_that_raftd_accepts_starts_restarts_and_resizes(checkout):
    (checkout.directory / "keys").mkdir()
    key = checkout.directory / "keys/é\\n"
    key.write_text(checkout.raftctl("keygen"))
    key.chmod(0o600)
    ports = [peer["address"].split(":")[1] for peer in checkout.peers]
    addresses = (f"127.0.0.1:0{ports[0]}", f"[::ffff:127.0.0.1]:{ports[1]}", f"127.0.0.2:{ports[2]}")
    peers = [{"id": id, "address": address} for id, address in zip((0, 2**53 - 1, 7), addresses)]
    checkout.write(peers=peers, keyFile="keys/é\\n")
    text = checkout.file.read_text().replace("/", "\\/").replace('"peers"', '"p\\u0065ers"')
    checkout.file.write_text(text, encoding="utf-16")
    checkout.script(4)
    checkout.file.write_text(text, encoding="utf-8-sig")
    checkout.script("restart", 2**53 - 1)
    checkout.script("resize", 3)
    checkout.await_healthy(3)


def stop_kill_pid_and_logs_need_neither_programs_nor_a_valid_file(checkout):
    checkout.script()
    checkout.file.write_text("{")
    (checkout.programs / "raftctl").unlink()
    (checkout.directory / "Sources/main.swift").touch()
    check(checkout.script("kill", 2).startswith("Killed peer 2 "), "kill works")
    check(checkout.pid(1) in checkout.processes(), "pid works")
    check("peer 3: listens" in checkout.script("logs"), "logs works")
    check(checkout.script("stop") == "Stopped 2 peers.\n", "stop works")


def another_user_changes_nothing_and_is_told_why(checkout):
    if os.getuid() != 0:
        print("skipped, because it needs root:", end=" ")
        return
    script = [*NOBODY, checkout.directory / "run-cluster.sh"]
    (checkout.directory / "key").write_text(checkout.raftctl("keygen"))
    (checkout.directory / "key").chmod(0o600)
    checkout.write(keyFile="key")
    checkout.run("chown", "-R", "65534", ".")
    # A peer with keys hides its descriptors even from its own user.
    checkout.run(*script)
    checkout.run(*script, "stop")
    checkout.script()
    files, first = sorted(os.listdir(checkout.directory / ".run")), checkout.pid(1)
    for command in ("stop", "reset", "kill 1", "freeze 1", "thaw 1", "cut 1", "heal", "restart 1", "resize 4"):
        refusal = checkout.run(*script, *command.split(), status=77)
        check("belongs to root" in refusal and refusal.count("\n") == 1, refusal)
    check(sorted(os.listdir(checkout.directory / ".run")) == files and checkout.pid(1) == first, "all is as before")
    checkout.script("stop")
    check("sudo chown -R" in checkout.run(*script, status=77), "the files that root has left are explained")


def another_shell_hands_over_to_bash_or_asks_for_it(checkout):
    for shell in (["sh"], ["bash", "--posix"]):
        check(checkout.run(*shell, "run-cluster.sh", "stop") == "No cluster is running.\n", f"{shell} works")
    for version in ("3.2.57(1)-release", "4.3.48(1)-release"):
        refusal = checkout.run("bash", "-c", f"BASH_VERSION='{version}'; . ./run-cluster.sh", status=69)
        check(f"needs bash 4.4 or later, but found {version}" in refusal, refusal)


def a_link_to_the_script_finds_its_parts_and_a_copy_says_that_they_are_missing(checkout):
    elsewhere = checkout.directory / "elsewhere"
    elsewhere.mkdir()
    (elsewhere / "link").symlink_to("../run-cluster.sh")
    check(checkout.run("./link", "stop", directory=elsewhere) == "No cluster is running.\n", "the link works")
    refusal = checkout.run(shutil.copy(checkout.directory / "run-cluster.sh", elsewhere), status=69)
    check("Sources/Programs/run-cluster is missing" in refusal, refusal)


def a_missing_program_is_named_before_anything_happens(checkout):
    path = checkout.directory / "path"
    path.mkdir()
    for program in Path("/usr/bin").iterdir():
        if program.name not in ("awk", "find"):
            (path / program.name).symlink_to(program)
    for command in ("start", "stop", "package"):
        refusal = checkout.script(command, status=69, PATH=str(path))
        check(refusal.endswith(" awk find\n") and not (checkout.directory / ".run").exists(), refusal)


def the_script_can_be_traced(checkout):
    check("+ start_peers 1 2 3 4 5" in checkout.run("bash", "-x", "run-cluster.sh", 5), "the trace is printed")
    checkout.await_healthy(5)


def causes_of(line):
    """The texts of the lines that must be above a line of the log, each with the number of such lines."""
    if found := re.search(r"votes for peer (\d+) in term (\d+)", line):
        return [(f"peer {found[1]}: starts an election in term {found[2]},", 1)]
    if found := re.search(r"peer (\d+): leads term (\d+) with (\d+) of", line):
        return [(f"votes for peer {found[1]} in term {found[2]}\n", int(found[3]) - 1)]
    if found := re.search(r"follows peer (\d+), the leader of term (\d+)", line):
        return [(f"peer {found[1]}: leads term {found[2]} ", 1)]
    if found := re.search(r"peer (\d+): starts an election in term (\d+), because the previous leader handed over", line):
        return [(f"hands term {int(found[2]) - 1} over to peer {found[1]}\n", 1)]
    return []


def logs_shows_each_cause_above_its_effect(checkout):
    checkout.script(5, "--", "sh", "-c", "echo 2000-01-01T00:00:00.000Z started; exec sleep 1d")
    for _ in range(3):
        checkout.raftctl("transfer", "--timeout", "10s")
    checkout.script("kill", "leader")
    checkout.raftctl("wait", "--timeout", "10s")
    checkout.script("stop")
    files = sorted((checkout.directory / ".run").glob("*.log"))
    # The second round is the worst case, in which everything has happened within one millisecond.
    for is_tied in (False, True):
        for file in files if is_tied else ():
            file.write_text(re.sub(r"(?m)^\S+Z(?= \w+ peer )", "2030-01-01T00:00:00.000Z", file.read_text()))
        lines = checkout.script("logs").splitlines(keepends=True)
        check(sum(len(causes_of(line)) for line in lines) >= 20, f"there are five elections:\n{''.join(lines)}")
        for index, line in enumerate(lines):
            for cause, count in causes_of(line):
                check("".join(lines[:index]).count(cause) >= count, f"{line}is above {cause} in:\n{''.join(lines)}")
        for peer in range(1, 6):
            rest = iter(lines)
            own = (checkout.directory / f".run/{peer}.log").read_text().splitlines(keepends=True)
            check(all(line in rest for line in own), f"peer {peer} keeps its order:\n{''.join(lines)}")


def a_new_start_forgets_the_outages_of_the_last_run(checkout):
    checkout.script("5")
    checkout.script("stop")
    files = [state.with_name("history") for state in checkout.directory.glob(".run/data/**/state")]
    check(len(files) == 5, f"each peer has a data directory: {files}")
    with ExitStack() as stack:
        # A peer may create a new file at once, so the test holds on to the old ones.
        opened = [stack.enter_context(file.open("a")) for file in files]
        checkout.script("5")
        kept = [file.name for file in opened if os.fstat(file.fileno()).st_nlink]
    check(not kept, f"the script has kept {kept}")


def logs_keeps_the_place_of_a_line_that_is_repeated_within_a_millisecond(checkout):
    events = ((1, "listens"), (2, "asks"), (3, "answers"), (2, "asks"), (1, "stopped"))
    lines = [f"2030-01-01T00:00:00.000Z info peer {peer}: {text}\n" for peer, text in events]
    (checkout.directory / ".run").mkdir()
    (checkout.directory / ".run/all.log").write_text("".join(lines))
    for peer in (1, 2, 3):
        (checkout.directory / f".run/{peer}.log").write_text("".join(line for line in lines if f"peer {peer}" in line))
    check(checkout.script("logs") == "".join(lines), "the order is that of all.log")


def the_examples_of_the_wire_protocol_and_of_raftd_work_as_printed(checkout):
    def paste(commands):
        commands = re.sub(r"\b700(\d)", lambda port: checkout.peers[int(port[1]) - 1]["address"].split(":")[1], commands)
        return checkout.run("bash", "-ec", commands, PATH=f"{checkout.programs}:{os.environ['PATH']}")

    introduction = checkout.run(checkout.programs / "raftd", "--help").split("\n\n")[1]
    output = paste(f"trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n{introduction}\nwait")
    check("leads term" in output and output.count(": stopped\n") == 3, output)

    page = TOP / "Sources/Peer/RaftWire/RaftWire.docc/WireProtocol.md"
    query, reply, _ = (text for title, _, text in samples.blocks(page) if title == "Try it")
    checkout.script()
    report = samples.differences(reply, paste(query))
    check(not report, report)


def the_short_help_fits_one_screen_and_agrees_with_the_whole_help(checkout):
    for program in (checkout.programs / "raftd", checkout.programs / "raftctl"):
        short, whole = checkout.run(program, "-h"), checkout.run(program, "--help")
        lines = short.splitlines()
        check(len(lines) <= 24 and max(map(len, lines)) <= 80 and f"{program.name} --help" in short, short)
        for part in re.findall(r"(?m)^  .*|--[a-z-]+", short):
            check(" ".join(part.split()) in " ".join(whole.split()), f"--help lacks {part}")
    check(checkout.raftctl("wait", "-h") == checkout.raftctl("help", "wait"), "the help of a command is whole")


def a_mistake_prints_its_cause_and_how_to_get_help(checkout):
    for line, cause in (("demo 6 --page", "N is from 3 to 5"), ("--page demo 6", "N is from 3 to 5"),
                        ("5 --page", "start has no option --page"), ("freeze", "takes the ids of peers"),
                        ("restart", "takes the ids of peers"), ("cut", "takes the ids of peers"),
                        ("heal 1", "takes no argument"), ("thaw 1 two", "takes the ids of peers"),
                        ("logs one -f", "takes the id of a peer"), ("stop -- true", "only start and demo"),
                        ("stpo", "there is no command stpo")):
        lines = checkout.script(*line.split(), status=64).splitlines()
        check(len(lines) == 2 and cause in lines[0] and lines[1].endswith("run-cluster.sh help"), lines)


def one_build_makes_both_programs_and_only_a_changed_source_repeats_it(checkout):
    # This build system keeps the programs in a directory of its own, and makes no link .build/debug.
    checkout.programs = checkout.programs.rename(checkout.programs.with_name("products"))
    builds = checkout.directory / "builds"
    swift = checkout.directory / "swift"
    swift.write_text(f"""#!/bin/sh
case $* in
*--show-bin-path) echo {checkout.programs} ;;
*) echo "$RAFT_ONLY $1" >>builds ;;
esac
""")
    swift.chmod(0o755)
    # The script builds before it counts the peers, so no cluster has to be started.
    checkout.write(2)
    for name, count in (("main.swift", 1), ("README.md", 1), ("Manual.docc/page.png", 1),
                        ("Programs/run-cluster/logs.sh", 1), ("page.html", 2)):
        source = checkout.directory / "Sources" / name
        source.parent.mkdir(exist_ok=True)
        source.touch()
        if builds.exists():
            os.utime(source, (time.time() + 60,) * 2)
        checkout.script(status=78, PATH=f"{checkout.directory}:{os.environ['PATH']}")
        check(builds.read_text() == "raftd,raftctl build\n" * count, f"{count} builds after a change of {name}")
    check((checkout.directory / ".build/debug").samefile(checkout.programs), "the README's path leads to the programs")


TESTS = [
    plain_raftctl_sees_the_cluster_until_it_is_stopped,
    a_file_of_five_peers_starts_five_or_fewer,
    a_resized_cluster_starts_again_with_its_data_under_its_new_size,
    a_failed_resize_can_be_repeated,
    the_store_survives_the_loss_of_one_data_directory,
    the_first_peers_start_again_after_resizes_have_replaced_them,
    state_advises_a_command_of_the_script,
    advice_runs_as_pasted_from_any_directory,
    the_advice_ends_a_pause_and_the_drains_that_outlast_a_stop,
    a_start_with_another_size_names_the_drains_that_keep_it_from_a_leader,
    reset_deletes_the_data_of_every_size_and_nothing_else,
    the_demo_neither_uses_nor_changes_the_data_of_start,
    resizes_keep_the_setting_and_raise_no_false_alarm,
    without_the_fast_failover_wait_outlasts_the_timeout_and_history_knows_the_start,
    the_advice_brings_back_dead_and_frozen_peers_with_their_data_command_and_logs,
    the_short_help_fits_one_screen_and_agrees_with_the_whole_help,
    kill_and_freeze_take_several_peers_and_resolve_their_names_first,
    resize_names_the_restart_that_it_needs_and_changes_nothing,
    logs_with_f_shows_a_peer_that_is_added,
    the_demo_kills_the_leader_after_a_transfer_at_its_prompt,
    thaw_goes_on_after_a_peer_that_is_dead,
    a_cut_moves_the_service_and_outlasts_a_restart_until_the_advice_heals_it,
    a_cut_replaces_the_last_one_follows_a_resize_and_ends_with_a_stop,
    the_peer_of_the_wire_protocol_votes_and_wins_but_cannot_be_cut,
    a_copy_of_a_checkout_restarts_with_its_own_data,
    the_advice_after_an_edit_of_the_timing_keeps_the_cluster,
    stop_elects_nobody_and_starts_nothing,
    stop_comes_before_a_hand_over_that_is_already_waiting,
    logs_with_f_begins_as_logs_does_and_ends_with_its_reader,
    errors_point_to_the_script_while_no_peer_runs,
    the_next_commands_can_be_pasted_however_the_script_was_called,
    the_peers_stay_within_reach_whatever_the_file_says,
    sighup_restart_and_resize_apply_an_edited_file,
    frozen_peers_thaw_and_stop_without_being_killed,
    a_file_that_cannot_be_started_gets_a_reason,
    any_spelling_that_raftd_accepts_starts_restarts_and_resizes,
    stop_kill_pid_and_logs_need_neither_programs_nor_a_valid_file,
    another_user_changes_nothing_and_is_told_why,
    another_shell_hands_over_to_bash_or_asks_for_it,
    a_link_to_the_script_finds_its_parts_and_a_copy_says_that_they_are_missing,
    a_missing_program_is_named_before_anything_happens,
    the_script_can_be_traced,
    a_new_start_forgets_the_outages_of_the_last_run,
    logs_shows_each_cause_above_its_effect,
    logs_keeps_the_place_of_a_line_that_is_repeated_within_a_millisecond,
    the_examples_of_the_wire_protocol_and_of_raftd_work_as_printed,
    a_mistake_prints_its_cause_and_how_to_get_help,
    one_build_makes_both_programs_and_only_a_changed_source_repeats_it,
]


def run_test(test):
    with tempfile.TemporaryDirectory(prefix="a=checkout ") as directory:
        checkout = Checkout(directory, sys.argv[1:3])
        try:
            test(checkout)
        finally:
            checkout.script("stop")
    return test.__name__.replace("_", " ")


def main():
    # With threads, one test's child could inherit a program that another is copying, which then could not be run.
    with ProcessPoolExecutor(TESTS_AT_ONCE) as pool:
        for name in pool.map(run_test, TESTS):
            print(name, flush=True)


if __name__ == "__main__":
    main()
