#!/usr/bin/env python3
"""Tests the commands of CONTRIBUTING.md that choose tests: .ci/run, RAFT_ONLY and RAFT_LONG_TESTS.

usage: commands.py

A copy of .ci/run gets a small table of its own, whose steps only print their names.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

from cluster import check

TABLE = """\
lint   first    -      echo ran lint
build  idle-1   -      echo ran build
one    clock-1  build  echo ran one
two    clock-2  build  {two}
end    last     -      echo ran end
rare   weekly   build  echo ran rare
"""


def run(*words, directory=TOP, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("RAFT_")}
    return subprocess.run(words, cwd=directory, env=environment | variables, text=True, capture_output=True,
                          timeout=600, check=False)


def ci(*words, two="echo ran two"):
    """Runs .ci/run with the small table. Returns its result, and the steps that have run, in their order."""
    with tempfile.TemporaryDirectory() as directory:
        shutil.copytree(TOP / ".ci", f"{directory}/.ci")
        Path(directory, ".ci/steps").write_text(TABLE.format(two=two), encoding="utf-8")
        done = run(".ci/run", *words, directory=directory)
    return done, re.findall(r"^ran (\w+)$", done.stdout, re.MULTILINE)


def the_list_has_one_name_on_each_line():
    done, _ = ci("--list")
    check((done.returncode, done.stdout) == (0, "lint\nbuild\none\ntwo\nend\nrare\n"), done)


def named_steps_run_after_what_they_need():
    done, steps = ci("rare", "one")
    check((done.returncode, steps) == (0, ["build", "rare", "one"]), done)


def an_unknown_name_runs_nothing():
    for name in ("on", "", "--lsit", "*"):
        done, steps = ci("one", name)
        check((done.returncode, steps) == (64, []) and f'no step "{name}"' in done.stderr, done)


def a_plain_run_has_everything_but_the_weekly_steps():
    done, steps = ci()
    check(done.returncode == 0 and sorted(steps) == ["build", "end", "lint", "one", "two"], done)
    check((steps[0], steps[-1]) == ("lint", "end"), steps)


def a_failure_or_a_skipped_test_stops_the_run_and_is_named():
    for command in ("false", "false; true", "false | cat", "echo skipped: no root"):
        for words in ((), ("two", "end")):
            done, steps = ci(*words, two=command)
            check(done.returncode == 1 and "end" not in steps, done)
            check('FAILED in step "two"' in done.stdout.splitlines()[-1], done)


def steps_can_be_interrupted():
    done, _ = ci(two="""bash -c '[[ -z $(trap -p INT) ]]'""")
    check(done.returncode == 0, done)


def manifest(**variables):
    with tempfile.TemporaryDirectory() as scratch:
        return run("swift", "package", "--scratch-path", scratch, "dump-package", **variables)


def test_targets(**variables):
    targets = json.loads(manifest(**variables).stdout)["targets"]
    return sorted(target["name"] for target in targets if target["type"] == "test")


def algorithm_tests():
    return sorted(folder.name for folder in (TOP / "Tests/Raft").iterdir())


def zero_turns_the_long_tests_off():
    found = test_targets(RAFT_LONG_TESTS="0")
    check(found == ["EndToEndTests", *algorithm_tests()], found)


def raft_only_takes_all_tests_of_the_algorithm():
    found = test_targets(RAFT_ONLY="Raft")
    check(found == algorithm_tests(), found)


def a_plain_swift_test_needs_no_symbolic_link():
    """Git for Windows writes a link as a text file."""
    targets = json.loads(manifest(RAFT_LONG_TESTS="0").stdout)["targets"]
    links = [path for target in targets for path in (TOP / target["path"]).rglob("*") if path.is_symlink()]
    check(not links, links)


def raft_only_takes_modules_and_tests_without_a_module():
    found = test_targets(RAFT_ONLY="RaftStore,Members")
    check(found == ["MembersTests", "RaftStoreTests"], found)


def a_misspelt_module_is_refused_with_the_valid_names():
    done = manifest(RAFT_ONLY="Raft,RaftGaurd")
    check(done.returncode != 0 and all(word in done.stderr for word in ('"RaftGaurd"', "RaftGuard,", "EndToEnd,")), done)


def main():
    for test in (the_list_has_one_name_on_each_line, named_steps_run_after_what_they_need,
                 an_unknown_name_runs_nothing, a_plain_run_has_everything_but_the_weekly_steps,
                 a_failure_or_a_skipped_test_stops_the_run_and_is_named, steps_can_be_interrupted,
                 zero_turns_the_long_tests_off, raft_only_takes_modules_and_tests_without_a_module,
                 raft_only_takes_all_tests_of_the_algorithm, a_plain_swift_test_needs_no_symbolic_link,
                 a_misspelt_module_is_refused_with_the_valid_names):
        test()
        print(test.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
