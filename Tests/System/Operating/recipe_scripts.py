#!/usr/bin/env python3
"""Runs the scripts of the manual's recipes with stubs that fail, hang or print nothing at a chosen call.

usage: recipe_scripts.py

data.py and leases.py run those for Redis and dnsmasq with the real programs.
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Kit"))

import samples

# A script without a timeout sees a late success.
HANG = "exec sleep 30"
FAIL = "exit 1"
PROMOTION = "redis-cli -s /run/redis/redis.sock -e replicaof no one"

STUB = """\
#!/bin/sh
echo "{program} $*" >>calls
case "$*" in
{cases}
esac
"""


def block(holding, page="Data.md"):
    [text] = [text for _, _, text in samples.blocks(samples.MANUAL / page) if holding in text]
    return text


def run(script, stubs, *arguments):
    """Returns the script's result and its calls. `stubs` maps a program and a part of its arguments to a command."""
    files = {"script": script, "calls": ""}
    for program, replies in stubs.items():
        cases = "\n".join(f"*'{part}'*) {command} ;;" for part, command in replies.items())
        files[program] = STUB.format(program=program, cases=cases)
    with tempfile.TemporaryDirectory() as directory:
        for name, text in files.items():
            Path(directory, name).write_text(text, encoding="utf-8")
            Path(directory, name).chmod(0o755)
        done = subprocess.run(["./script", *arguments], cwd=directory, capture_output=True, text=True, check=False,
                              env={"PATH": f"{directory}:{os.environ['PATH']}"}, timeout=60)
        return done, Path(directory, "calls").read_text(encoding="utf-8").splitlines()


class RedisPrimary(unittest.TestCase):
    def calls(self, redis=None, store=None):
        """Runs the script until it fails. By default, both counters are 97, and Redis refuses to write 100."""
        done, calls = run(block("published="), {
            "redis-cli": {"get": "echo 97", "raft:counter 100": FAIL} | (redis or {}),
            "raftctl": {"get": "echo 97"} | (store or {}),
            "cat": {"redis.password": "echo secret"},
        })
        self.assertNotEqual(done.returncode, 0)
        return calls

    def published(self, redis=None, store=None):
        return [call.split()[-1] for call in self.calls(redis, store) if call.startswith("raftctl put")]

    def test_a_copy_may_be_two_counts_behind_but_not_three(self):
        self.assertIn(PROMOTION, self.calls({"get": "echo 95", "bind": FAIL}))
        self.assertNotIn(PROMOTION, self.calls({"get": "echo 94", "bind": FAIL}))

    def test_a_copy_without_a_readable_counter_is_not_promoted(self):
        for reply in ("true", "echo LOADING", FAIL):
            with self.subTest(reply):
                self.assertNotIn(PROMOTION, self.calls({"get": reply, "bind": FAIL}))

    def test_the_password_is_in_the_environment_and_in_no_argument(self):
        calls = self.calls({"get": '[ "$REDISCLI_AUTH" = secret ] && echo 97'})
        self.assertIn(PROMOTION, calls)
        self.assertNotIn("secret", "".join(calls))

    def test_no_copy_is_promoted_while_the_store_cannot_be_read(self):
        self.assertNotIn(PROMOTION, self.calls(store={"get": "exit 75"}))

    def test_only_counts_that_redis_has_written_are_published(self):
        self.assertEqual(self.published(), ["98", "99"])

    def test_the_count_goes_on_while_the_store_is_full(self):
        self.assertEqual(self.published(store={"put": "exit 73"}), ["98", "99"])

    def test_the_count_waits_while_redis_has_too_few_replicas(self):
        refuse_once = "[ -e refused ] || { touch refused; echo NOREPLICAS >&2; exit 1; }"
        calls = self.calls({"raft:counter 98": refuse_once})
        counts = [(call.split()[0], call.split()[-1]) for call in calls if "eval" in call or "put" in call]
        self.assertEqual(counts[:3], [("redis-cli", "98"), ("redis-cli", "98"), ("raftctl", "98")])

    def test_nothing_is_published_after_a_call_that_hangs(self):
        for command in ("get", "eval"):
            with self.subTest(command):
                # Any copy is current for an empty store, so only the timeout can end the script.
                self.assertEqual(self.published({command: HANG}, {"get": "echo 0"}), [])

    def test_a_cleanup_that_hangs_fails(self):
        init = shlex.split(block("--cleanup"))
        cleanup = init[init.index("--cleanup") + 1]
        for command in ("bind", "replicaof"):
            with self.subTest(command):
                done, _ = run(f"#!/bin/sh\n{cleanup}", {"redis-cli": {command: HANG}})
                self.assertEqual(done.returncode, 124)


class Leases(unittest.TestCase):
    def load(self, export):
        return run(block("case $1"), {"raftctl": {"export": export}}, "init")

    def test_one_request_loads_all_leases_and_no_other_keys(self):
        leases = [{"key": f"leases/{number}", "value": f"lease {number}"} for number in range(150)]
        others = [{"key": "notes", "value": "two\nlines"}, {"key": "picture", "value64": "/w=="}]
        done, calls = self.load(shlex.join(["printf", r"%s\n", *map(json.dumps, leases + others)]))
        self.assertEqual(calls, ["raftctl export"])
        self.assertEqual((done.returncode, done.stdout.splitlines()), (0, [lease["value"] for lease in leases]))

    def test_an_empty_store_has_no_leases(self):
        done, _ = self.load("true")
        self.assertEqual((done.returncode, done.stdout), (0, ""))

    def test_a_failed_export_does_not_look_like_an_empty_store(self):
        done, _ = self.load("exit 75")
        self.assertEqual(done.returncode, 75)


class Certificates(unittest.TestCase):
    def share(self, **failures):
        """Runs the script on db1. Returns its status, and the machines to which it has tried to copy."""
        stubs = {"hostname": {"": "echo db1"}, "systemctl": {}, "rsync": {}, "ssh": {}}
        done, calls = run(block("rsync -a", "Jobs.md"), stubs | failures)
        return done.returncode, [call.split()[-1].partition(":")[0] for call in calls if call.startswith("rsync")]

    def test_both_other_machines_get_the_certificate(self):
        self.assertEqual(self.share(), (0, ["db2", "db3"]))

    def test_a_machine_that_misses_the_certificate_fails_the_script_but_does_not_end_it(self):
        for program, part in (("systemctl", "reload"), ("rsync", "db2"), ("ssh", "db2")):
            with self.subTest(program):
                self.assertEqual(self.share(**{program: {part: FAIL}}), (1, ["db2", "db3"]))


if __name__ == "__main__":
    unittest.main()
