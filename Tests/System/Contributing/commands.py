#!/usr/bin/env python3
"""Tests the commands of CONTRIBUTING.md that choose tests: .ci/run, RAFT_ONLY and RAFT_LONG_TESTS.

usage: commands.py

A copy of .ci/run gets a small table of its own, whose steps only print their names.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

from cluster import check

# The tiers, the lane and the needs of each step. Unless a test gives it another command, a step prints "ran" and its
# name.
TABLE = {
    "lint": "quick,plain,all first -",
    "build": "- idle-1 -",
    "one": "plain,all clock-1 build",
    "two": "plain,all clock-2 build",
    "three": "plain,all clock-1 two",
    "four": "plain clock-2 -",
    "short": "quick clock-1 build",
    "long": "all idle-2 build",
    "end": "plain,all last -",
    "rare": "- last build",
}


def run(*words, directory=TOP, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("RAFT_")}
    return subprocess.run(words, cwd=directory, env=environment | variables, text=True, capture_output=True,
                          timeout=600, check=False)


@contextmanager
def copy_of_ci(table=TABLE, **commands):
    with tempfile.TemporaryDirectory() as directory:
        shutil.copytree(TOP / ".ci", f"{directory}/.ci")
        rows = [f"{name} {row} {commands.get(name, f'echo ran {name}')}\n" for name, row in table.items()]
        Path(directory, ".ci/steps").write_text("".join(rows), encoding="utf-8")
        yield directory


def steps_in(output):
    return re.findall(r"^ran (\w+)$", output, re.MULTILINE)


def ci(*words, **changes):
    """Runs .ci/run with the small table. Returns its result, and the steps that have run, in their order."""
    with copy_of_ci(**changes) as directory:
        done = run(".ci/run", *words, directory=directory)
    return done, steps_in(done.stdout)


def failures_and_last_line(output):
    return re.findall(r'^FAILED in step "(\w+)"', output, re.MULTILINE), output.splitlines()[-1]


def the_list_has_one_name_on_each_line():
    done, _ = ci("--list")
    check((done.returncode, done.stdout) == (0, "\n".join(TABLE) + "\n"), done)


def named_steps_run_after_what_they_need():
    done, steps = ci("rare", "one")
    check((done.returncode, steps) == (0, ["build", "rare", "one"]), done)


def an_unknown_name_runs_nothing():
    for name in ("on", "", "--lsit", "*"):
        done, steps = ci("one", name)
        check((done.returncode, steps) == (64, []) and f'no step "{name}"' in done.stderr, done)


def a_plain_run_has_the_steps_of_its_tier_and_what_they_need():
    done, steps = ci()
    check(done.returncode == 0 and sorted(steps) == ["build", "end", "four", "lint", "one", "three", "two"], done)
    check((steps[0], steps[-1]) == ("lint", "end"), steps)


def quick_has_the_steps_of_its_tier():
    done, steps = ci("quick")
    check((done.returncode, steps) == (0, ["lint", "build", "short"]), done)


def all_has_the_steps_of_its_tier_side_by_side():
    # Each of these two steps ends only when the other one has begun.
    meeting = "touch {}; timeout 60 bash -c 'until [[ -e {} ]]; do sleep 0.1; done'; echo ran {}"
    done, steps = ci("all", one=meeting.format("one", "two", "one"), two=meeting.format("two", "one", "two"))
    check(done.returncode == 0 and sorted(steps) == ["build", "end", "lint", "long", "one", "three", "two"], done)


def a_step_with_a_line_for_each_tier_runs_as_the_tier_says():
    table = TABLE | {"two": "plain clock-2 - echo ran less\ntwo all clock-2 build"}
    for words, expected in ((("two",), ["less"]), (("quick", "two"), ["less"]), (("all", "two"), ["build", "two"])):
        done, steps = ci(*words, table=table)
        check((done.returncode, steps) == (0, expected), done)


def the_command_that_repeats_a_failure_keeps_the_tier():
    done, _ = ci("all", long="false")
    check(failures_and_last_line(done.stdout) == (["long"], ".ci/run all long"), done)


def a_failure_or_a_skipped_test_holds_back_only_the_steps_that_need_it():
    for command in ("false", "false; true", "false | cat", "echo skipped: no root"):
        for words in ((), ("three", "four", "end")):
            done, steps = ci(*words, two=command)
            check(done.returncode == 1 and "three" not in steps and {"four", "end"} <= set(steps), done)
            check(failures_and_last_line(done.stdout) == (["two"], ".ci/run two three"), done)


def one_run_names_the_failures_of_all_lanes():
    done, _ = ci(lint="false", one="echo the cause; false", four="false", end="false")
    failed = ["lint", "one", "four", "end"]
    check(done.returncode == 1 and failures_and_last_line(done.stdout) == (failed, ".ci/run lint one four end"), done)
    check("The end of .build/ci/one.log:\nthe cause\n" in done.stdout, done)


def a_step_is_not_run_if_a_need_of_its_need_has_failed():
    done, steps = ci(build="false")
    check((done.returncode, steps) == (1, ["lint", "four", "end"]), done)
    check("Not run: one two three\n" in done.stdout, done)
    check(failures_and_last_line(done.stdout) == (["build"], ".ci/run build one two three"), done)


def a_process_that_a_step_leaves_behind_does_not_hold_up_the_run():
    with copy_of_ci(two="tail -f /dev/null & echo $! >pid; false") as directory:
        try:
            done = run(".ci/run", directory=directory)
        finally:
            os.kill(int(Path(directory, "pid").read_text()), signal.SIGKILL)
    check(failures_and_last_line(done.stdout) == (["two"], ".ci/run two three"), done)


def a_table_that_could_lose_a_step_or_wait_for_ever_is_refused():
    for row in ("all clock-1 end", "all clock-1 missing", "all clock-3 -", "plain,all last - false\nextra all last -",
                "all last -\nother all last -", "plain,al last -", "last -"):
        done, steps = ci(table=TABLE | {"extra": row})
        check((done.returncode, steps) == (1, []) and "in .ci/steps, extra" in done.stderr, done)


def every_step_is_listed_with_its_times():
    done, steps = ci(four="sleep 1")
    times = {name: int(wall) for wall, name in re.findall(r"^ +(\d+) s +\d+ s  (\w+)$", done.stdout, re.MULTILINE)}
    check(set(times) == {*steps, "four"} and times["four"] >= 1, done)


def ctrl_c_stops_every_lane():
    # Like swift test, this step answers the signal with a plain failure.
    stubborn = """bash -c 'trap "exit 1" INT; touch {}; while :; do sleep 0.1; done'"""
    for words, busy in (((), ("one", "two")), (("one", "four", "end"), ("one",))):
        with copy_of_ci(one=stubborn.format("one"), two=stubborn.format("two")) as directory:
            process = subprocess.Popen([".ci/run", *words], cwd=directory, text=True, stdout=subprocess.PIPE,
                                       start_new_session=True)
            while process.poll() is None and not all(Path(directory, name).exists() for name in busy):
                time.sleep(0.1)
            os.killpg(process.pid, signal.SIGINT)
            output = process.communicate(timeout=60)[0]
        check(process.returncode == 130 and not {"three", "four", "end"} & set(steps_in(output)), output)
        rest = ".ci/run one four end" if words else ".ci/run one two three four end"
        check(failures_and_last_line(output) == ([], rest), output)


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
                 an_unknown_name_runs_nothing, a_plain_run_has_the_steps_of_its_tier_and_what_they_need,
                 quick_has_the_steps_of_its_tier, all_has_the_steps_of_its_tier_side_by_side,
                 a_step_with_a_line_for_each_tier_runs_as_the_tier_says,
                 the_command_that_repeats_a_failure_keeps_the_tier,
                 a_failure_or_a_skipped_test_holds_back_only_the_steps_that_need_it,
                 one_run_names_the_failures_of_all_lanes, a_step_is_not_run_if_a_need_of_its_need_has_failed,
                 a_process_that_a_step_leaves_behind_does_not_hold_up_the_run,
                 a_table_that_could_lose_a_step_or_wait_for_ever_is_refused, every_step_is_listed_with_its_times,
                 ctrl_c_stops_every_lane, steps_can_be_interrupted,
                 zero_turns_the_long_tests_off, raft_only_takes_modules_and_tests_without_a_module,
                 raft_only_takes_all_tests_of_the_algorithm, a_plain_swift_test_needs_no_symbolic_link,
                 a_misspelt_module_is_refused_with_the_valid_names):
        test()
        print(test.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
