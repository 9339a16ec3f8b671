#!/usr/bin/env python3
"""Tests what run.py reports about a planted bug whose tests fail, pass or hang.

usage: verdicts.py

A copy of run.py gets a project with one rule. Shell scripts stand in for Swift and for the test program.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "System/Kit"))

from cluster import check

SOURCE = "func majority(of count: Int) -> Int {\n    count / 2 + 1\n}\n"
RULE = "half is a majority\n- count / 2 + 1\n+ count / 2\n"

TEST = "VoteTests.majority()/VoteTests.swift:1:1"
EVENTS = [{"kind": "function", "id": TEST},
          {"kind": "testStarted", "testID": TEST, "instant": {"absolute": 0}},
          {"kind": "testEnded", "testID": TEST, "instant": {"absolute": 0.01}}]

SWIFT = '#!/bin/sh\necho "${RAFT_OPTIMIZE-unset}" >"$PROJECT/optimization"\n'

# Without a bug, the last argument names the file for the events.
TEST_PROGRAM = """\
#!/bin/sh
for last; do :; done
if [ "$RAFT_PLANTED_BUG" = -1 ]; then exec cp "$PROJECT/events" "$last"; fi
eval "$WITH_BUG"
"""
PASSES = "exit 0"
FAILS = """echo 'Test "two of four lose" recorded an issue'; exit 1"""
HANGS = """printf 'Test "%s" started.\\n' counting voting; echo 'Test "counting" passed after 1 s'; sleep 1000"""


class Project:
    def __init__(self, directory):
        self.top = Path(directory)
        self.write("Sources/Vote/Vote.swift", SOURCE)
        self.write("Tests/Peer/VoteTests/VoteTests.swift", "")
        self.write_rule()
        self.write("events", "".join(json.dumps({"payload": event}) + "\n" for event in EVENTS))
        self.write("bin/swift", SWIFT).chmod(0o755)
        self.write(".build-mutants/build/debug/raftPackageTests.xctest", TEST_PROGRAM).chmod(0o755)
        for script in HERE.glob("*.py"):
            shutil.copy(script, self.top / "Tests/Proof/Mutants")
        subprocess.run(["git", "init", "--quiet", directory], check=True)

    def write(self, name, text):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def write_rule(self, further_tests=None):
        self.write("Tests/Proof/Mutants/Vote.txt", RULE + (f"tests: {further_tests}\n" if further_tests else ""))

    def lines(self, name):
        return (self.top / name).read_text(encoding="utf-8").splitlines()

    def run(self, with_bug, *options, **variables):
        """Returns the exit status of run.py, and what it prints after the seed. `with_bug` is what the tests do."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RAFT_")}
        environment |= {"PATH": f"{self.top}/bin:{os.environ['PATH']}", "PROJECT": str(self.top), "WITH_BUG": with_bug}
        done = subprocess.run([sys.executable, "Tests/Proof/Mutants/run.py", "--results", "results", *options],
                              cwd=self.top, env=environment | variables, text=True, stdout=subprocess.PIPE, check=False)
        return done.returncode, done.stdout.splitlines()[2:]


def a_bug_is_caught_if_a_test_fails(project):
    result = project.run(FAILS)
    check(result == (0, ["Vote: 1 of 1 caught"]), result)
    check(project.lines("results") == ["caught\tVote\thalf is a majority\ttwo of four lose"], project.lines("results"))


def a_bug_survives_if_all_tests_pass(project):
    result = project.run(PASSES)
    check(result == (1, ["SURVIVES  Vote  half is a majority  ", "Vote: 0 of 1 caught"]), result)


def a_bug_whose_test_hangs_is_undecided_and_is_tried_again(project):
    result = project.run(HANGS, "--timeout", "3")
    verdict = 'UNDECIDED  Vote  half is a majority  still running after 3 s: "voting"'
    check(result == (1, [verdict, "Vote: 0 of 1 caught, 1 undecided"]), result)
    result = project.run(FAILS)
    check(result == (0, ["Vote: 1 of 1 caught"]), result)
    verdicts = [line.split("\t")[0] for line in project.lines("results")]
    check(verdicts == ["UNDECIDED", "caught"], verdicts)


def a_later_test_can_catch_a_bug_that_makes_an_earlier_one_hang(project):
    project.write_rule("ServerTests")
    result = project.run(f"case $last in *ServerTests) {FAILS};; *) {HANGS};; esac", "--timeout", "3")
    check(result == (0, ["Vote: 1 of 1 caught"]), result)
    check(project.lines("results")[0].endswith("\ttwo of four lose"), project.lines("results"))


def only_a_rule_that_names_a_simulation_gets_an_optimized_build(project):
    for tests, variables, expected in (("ServerTests", {}, "unset"), ("RaftSimulationTests.DrainTests", {}, "1"),
                                       ("MembersTests", {}, "1"), ("MembersTests", {"RAFT_OPTIMIZE": "0"}, "0")):
        project.write_rule(tests)
        project.run(FAILS, **variables)
        check(project.lines("optimization") == [expected], f"{tests}, {variables}: {project.lines('optimization')}")


def main():
    for test in (a_bug_is_caught_if_a_test_fails, a_bug_survives_if_all_tests_pass,
                 a_bug_whose_test_hangs_is_undecided_and_is_tried_again,
                 a_later_test_can_catch_a_bug_that_makes_an_earlier_one_hang,
                 only_a_rule_that_names_a_simulation_gets_an_optimized_build):
        with tempfile.TemporaryDirectory() as directory:
            test(Project(directory))
        print(test.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
