#!/usr/bin/env python3
"""Pastes the commands that the README and Playground.md give a newcomer into a shell, and tests run-cluster.sh.

usage: readme.py RAFTD RAFTCTL

The test runs a copy of the script with free ports, beside programs that are already built.
"""

import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

import samples  # noqa: E402, RUF100
from cluster import check, copy_script, free_ports, wait  # noqa: E402, RUF100


class Clone:
    """A directory that looks like a clone in which run-cluster.sh has built the programs."""

    def __init__(self, directory, programs):
        self.directory = Path(directory)
        for name in ("Sources", ".build/debug", ".run"):
            (self.directory / name).mkdir(parents=True)
        for name in ("Package.swift", ".run/built"):
            (self.directory / name).touch()
        for program in programs:
            shutil.copy(program, self.directory / ".build/debug")
        copy_script(self.directory)
        ports = iter(free_ports(3, socket.SOCK_DGRAM))
        configuration = re.sub(r":700\d", lambda _: f":{next(ports)}", (TOP / "cluster.json").read_text())
        (self.directory / "cluster.json").write_text(configuration)

    def paste(self, commands, status=0):
        """Runs lines until one fails, checks the exit status, and returns the output."""
        done = subprocess.run(
            ["bash", "-ec", commands], cwd=self.directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=120, check=False, env=os.environ | {"LC_ALL": "C.UTF-8"})
        check(done.returncode == status, f"{commands}\nexits with {done.returncode}:\n{done.stdout}")
        return done.stdout


def shapes(output):
    """The lines of an output, without what differs between runs: ids, terms, spacing, leases, votes, causes."""
    output = re.sub(r"(?<=elected because ).*", "", output)
    output = re.sub(r"\bfor (at most )?[\d.]+ m?s\b", "for a while", output)
    output = re.sub(r"(?<= )(held|-)(?= |$)", "0", output, flags=re.MULTILINE)
    return {samples.shape(line) for line in output.splitlines()}


def check_sections(clone, page, *sections):
    """Pastes the commands of each section, and compares their output with the section's sample."""
    for section in sections:
        commands, shown = (text for title, _, text in samples.blocks(page) if title == section)
        printed = clone.paste(commands)
        missing = shapes(shown) - shapes(printed) - {"..."}
        check(not missing, f"{section}: {missing} is not in:\n{printed}")


def the_readme_and_the_manual_show_what_their_commands_print(clone):
    _, _, first_commands = samples.blocks(TOP / "README.md")[0]
    # The step core-tests runs the second command.
    clone.paste(first_commands.removesuffix("swift test\n"))
    check_sections(clone, TOP / "README.md", "Kill the leader", "Lose its packets")
    check_sections(clone, samples.MANUAL / "Playground.md", "Watch a service move")
    check_sections(clone, TOP / "README.md", "Skip the timeout")


def no_command_names_a_leader_that_has_stepped_down_but_still_answers(clone):
    clone.paste("./run-cluster.sh 5")
    leader = int(clone.paste(".build/debug/raftctl --timeout 10s wait").split()[0])
    follower, *others = (peer for peer in range(1, 6) if peer != leader)
    clone.paste("; ".join(f"./run-cluster.sh kill {peer}" for peer in others))

    def leaders():
        return re.findall(r"follower +\d+ +(\S+)", clone.paste(".build/debug/raftctl state || true"))
    wait(lambda: leaders() == ["-", "-"], f"neither peer {leader} nor peer {follower} names a leader", pause=0.2)
    members = clone.paste(".build/debug/raftctl members", status=1)
    check("a majority of the members does not answer" in members and "lead" not in members, members)
    undrain = clone.paste(f".build/debug/raftctl undrain {follower} --timeout 10s")
    check(undrain == f"peer {follower} may lead\n", undrain)


def a_restarted_peer_runs_the_same_service_in_the_same_directory(clone):
    (clone.directory / "a folder").mkdir()
    clone.paste("""cd "a folder"; ../run-cluster.sh 3 -- sh -c \
        'echo "$RAFT_TERM [$1] [$2] $LC_ALL $(raftctl get a --default none)" | tee -a starts; exec sleep 1d' sh 'a b' ''
        cd ..; for id in 1 2 3; do ./run-cluster.sh restart $id; done""")
    term = clone.paste(".build/debug/raftctl --timeout 10s wait --json").split('"term":')[1].strip("}\n")
    line = f"{term} [a b] [] C.UTF-8 none\n"
    wait(lambda: line in clone.paste("./run-cluster.sh logs"), f"the log has {line}", pause=0.1)
    check(line in (clone.directory / "a folder/starts").read_text(), "the service runs where it was started")
    clone.paste("./run-cluster.sh stop")


def a_cluster_grows_and_shrinks_under_its_service(clone):
    output = clone.paste("""./run-cluster.sh -- sh -c 'echo >>starts; exec sleep 1d'
        ./run-cluster.sh resize 5; ./run-cluster.sh status; ./run-cluster.sh resize 3; ./run-cluster.sh status""")
    check(re.search("5 of 5 peers agree.*the members are 1, 2, 3, as in.*3 of 3 peers agree", output, re.DOTALL), output)
    check((clone.directory / "starts").read_text() == "\n", "the service was started once")


def a_second_start_shows_a_leader_with_its_lease(clone):
    clone.paste("./run-cluster.sh; kill -9 $(for id in 1 2 3; do ./run-cluster.sh pid $id; done); ./run-cluster.sh stop")
    output = clone.paste("./run-cluster.sh")
    check(" held" in output and "does not hold the lease" not in output, output)


def a_service_that_cannot_start_leaves_no_cluster(clone):
    output = clone.paste("./run-cluster.sh -- no-such-program", status=69)
    check(output.startswith("run-cluster.sh: cannot start no-such-program: "), output)
    check(clone.paste("./run-cluster.sh stop") == "No cluster is running.\n", "the peers are stopped")


def wrong_usage_starts_nothing(clone):
    for words, reason in (("--", "a command must follow --"), ("3 sleep 1", "write -- before a command"),
                          ("6 -- true", "N is from 3 to 5"), ("pid", "takes the id of a peer")):
        output = clone.paste(f"./run-cluster.sh {words}", status=64)
        check(reason in output.splitlines()[0], output)


def a_piped_build_shows_progress_and_errors_only_on_standard_error(clone):
    (clone.directory / ".run/built").unlink()
    (clone.directory / "swift").write_text("#!/bin/sh\necho Compiling; echo remark: Incremental; echo error: typo; exit 1\n")
    output = clone.paste("chmod +x swift; PATH=$PWD:$PATH ./run-cluster.sh >/dev/null", status=70)
    check("Compiling\nerror: typo\n" in output, output)


def the_build_keeps_the_terminal_so_that_swift_test_can_reuse_it(clone):
    (clone.directory / ".run/built").unlink()
    (clone.directory / "swift").write_text("#!/bin/sh\n[ -t 1 ] && echo '[1/2] Compiling for a terminal'; exit 1\n")
    output = clone.paste("chmod +x swift; TERM=xterm PATH=$PWD:$PATH script -qec ./run-cluster.sh /dev/null", status=70)
    check("[1/2] Compiling for a terminal" in output, output)


def a_terminal_shows_progress_at_once_but_no_remark_and_ctrl_c_ends_the_build(clone):
    (clone.directory / ".run/built").unlink()
    (clone.directory / "swift").write_text(f"""#!{sys.executable}
import os, signal, sys, time
signal.signal(signal.SIGINT, lambda *_: sys.exit(os.mkdir("interrupted")))
os.write(1, b"[1/2] Compiling\\rremark: Incremental compilation\\nwarning: unused\\n[2/2] Linking")
time.sleep(60)
""")
    screen = clone.directory / "screen"
    command = "chmod +x swift; PATH=$PWD:$PATH script -qec ./run-cluster.sh /dev/null >screen"
    with subprocess.Popen(["bash", "-c", command], cwd=clone.directory, stdin=subprocess.PIPE) as terminal:
        wait(lambda: screen.exists() and screen.read_text().endswith("Linking"), "the unfinished line appears", 30)
        terminal.communicate(b"\x03", timeout=30)
    output = screen.read_text()
    check(terminal.returncode == 130 and "warning: unused" in output and "remark" not in output, output)
    wait((clone.directory / "interrupted").exists, "the build gets SIGINT")


def ctrl_c_ends_a_build_that_is_the_child_of_a_proxy(clone):
    """swiftly runs SwiftPM as its child. Some versions give that child its own process group and the terminal."""
    (clone.directory / ".run/built").unlink()
    started, interrupted = clone.directory / "started", clone.directory / "interrupted"
    for has_own_group in (False, True):
        (clone.directory / "swift").write_text(f"""#!{sys.executable}
import os, signal, sys, time
if os.fork():
    os.wait()
    sys.exit(1)
if {has_own_group}:
    signal.signal(signal.SIGTTOU, signal.SIG_IGN)
    os.setpgrp()
    os.tcsetpgrp(1, os.getpid())
signal.signal(signal.SIGINT, lambda *_: sys.exit(os.mkdir("interrupted")))
os.mkdir("started")
time.sleep(60)
""")
        command = "chmod +x swift; PATH=$PWD:$PATH script -qec ./run-cluster.sh /dev/null >/dev/null"
        with subprocess.Popen(["bash", "-c", command], cwd=clone.directory, stdin=subprocess.PIPE) as terminal:
            wait(started.exists, "the build begins", 30)
            terminal.communicate(b"\x03", timeout=30)
        check(terminal.returncode == 130, f"the script exits with {terminal.returncode}")
        wait(interrupted.exists, f"the build gets SIGINT (own group: {has_own_group})")
        started.rmdir()
        interrupted.rmdir()


def the_demo_shows_the_service_move(clone):
    output = clone.paste("./run-cluster.sh demo -- sleep 1d")
    moves = re.findall(r"agree: peer (\d) leads term \d+\n +peer \1 has started the service\n", output)
    check(len(moves) == 5 and "5. cut off peer" in output, output)
    check("election timeout" in output and "nobody timed out" not in output, f"the timeouts decide:\n{output}")
    check('delete "fastFailover": false' in output, output)


def main():
    for test in (the_readme_and_the_manual_show_what_their_commands_print,
                 no_command_names_a_leader_that_has_stepped_down_but_still_answers,
                 a_restarted_peer_runs_the_same_service_in_the_same_directory,
                 a_cluster_grows_and_shrinks_under_its_service, a_service_that_cannot_start_leaves_no_cluster,
                 wrong_usage_starts_nothing, a_piped_build_shows_progress_and_errors_only_on_standard_error,
                 the_build_keeps_the_terminal_so_that_swift_test_can_reuse_it,
                 a_terminal_shows_progress_at_once_but_no_remark_and_ctrl_c_ends_the_build,
                 ctrl_c_ends_a_build_that_is_the_child_of_a_proxy,
                 a_second_start_shows_a_leader_with_its_lease, the_demo_shows_the_service_move):
        with tempfile.TemporaryDirectory() as directory:
            clone = Clone(directory, sys.argv[1:3])
            try:
                test(clone)
            finally:
                clone.paste("./run-cluster.sh stop")
        print(test.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
