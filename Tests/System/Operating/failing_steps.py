#!/usr/bin/env python3
"""Pastes the risky blocks of the manual into a shell, lets each of their commands fail, and follows the page's advice.

usage: failing_steps.py

A block is risky if it removes a gate, deletes data or restarts peers. It must stop at a failed command, and must leave
the reader's shell open. The page's way on must then end in the same state as a run without a failure, whether the
command has failed before or after its effect.

All programs are stand-ins, and all paths lead into a temporary directory. Other tests type the same blocks on machines
with the real programs.
"""

import functools
import re
import unittest
from dataclasses import replace

from risky_blocks import printed_blocks, risky_blocks
from stand_ins import LINE_BY_LINE, Machines
from starting_points import FAULTS, Fault, files_before
from ways_on import Failure, ways_on

# Only the reader can know whether a migration may be repeated.
NO_LATE_FAILURE = r"migrate "

KEYS = "db1/etc/raft/web.key"


@functools.cache
def run(block, failing=""):
    """Returns the outcome of a block on new machines, and their state afterwards."""
    with Machines(files_before(block)) as machines:
        return machines.paste(block.text, failing), machines.state()


def differences(wanted, state):
    return [f"{path} is {describe(state.get(path))}, but should be {describe(wanted.get(path))}"
            for path in sorted(wanted | state) if wanted.get(path) != state.get(path)]


def describe(text):
    return {None: "missing", "": "there"}.get(text, repr(text))


def harm_of_the_advice(block):
    """Follows the page after each failure of a block, and lists how the result differs from that of a clean run."""
    clean, wanted = run(block)
    faults = [Fault(f"`{call}` fails", call, {}) for call in dict.fromkeys(clean.calls)]
    faults += [Fault(f"`{call}` fails after its effect", call, {}, is_late=True)
               for call in dict.fromkeys(clean.calls) if not re.match(NO_LATE_FAILURE, call)]
    faults += [fault for fault in FAULTS.get(block.section, []) if fault.call in clean.calls]
    files, harm = files_before(block), []
    for fault in faults:
        for way in ways_on(block):
            with Machines(files | fault.until_fixed) as machines:
                machines.paste(block.text, "" if fault.until_fixed else fault.call, is_late=fault.is_late)
                machines.write({path: files.get(path) for path in fault.until_fixed})
                way(Failure(block, machines, fault.call))
                if found := differences(wanted, machines.state()):
                    harm.append(f"{fault.name}, and the reader does {way.__name__}: {'; '.join(found)}")
    return harm


class FailingSteps(unittest.TestCase):
    def test_every_fault_belongs_to_a_block(self):
        for section, faults in FAULTS.items():
            calls = {call for block in printed_blocks() if block.section == section for call in run(block)[0].calls}
            self.assertLessEqual({fault.call for fault in faults}, calls)

    def test_a_block_succeeds_and_ssh_swallows_no_pasted_line(self):
        for block in risky_blocks():
            with self.subTest(block.name), Machines(files_before(block)) as machines:
                outcome = machines.paste(block.text, reading=LINE_BY_LINE)
                self.assertEqual((outcome.status, outcome.errors), (0, ""))
                self.assertEqual(outcome.calls, run(block)[0].calls)

    def test_a_block_stops_at_a_failure(self):
        for block in risky_blocks():
            calls = run(block)[0].calls
            for call in dict.fromkeys(calls):
                with self.subTest(block.name, failing=call):
                    outcome, state = run(block, call)
                    self.assertEqual(outcome.calls, calls[:calls.index(call) + 1])
                    self.assertEqual(outcome.status, 1)
                    emptied = [path for path, text in files_before(block).items() if text and state.get(path) == ""]
                    self.assertEqual(emptied, [], "a redirection has emptied a file")

    def test_the_way_on_ends_like_a_run_without_a_failure(self):
        for block in risky_blocks():
            with self.subTest(block.name):
                harm = harm_of_the_advice(block)
                if harm:
                    self.fail("\n".join(["", *harm]))

    def test_no_section_refers_to_a_step_by_its_position(self):
        position = (r"(?i)\b(leave\s+out|remove|repeat|replace|run|skip|swap)\s+the\s+"
                    r"(first|second|third|fourth|fifth|last)\b[\w\s]*(line|command)")
        for block in printed_blocks():
            with self.subTest(block.name):
                self.assertIsNone(re.search(position, block.advice), "print the step instead")

    def test_no_step_of_a_rotation_deletes_the_only_key(self):
        steps = [block for block in printed_blocks() if block.section == "Rotate a key"]
        self.assertTrue(steps)
        for block in steps:
            self.assertEqual(run(block)[1][KEYS], files_before(block)[KEYS])

    def test_the_stand_ins_notice_harmful_advice(self):
        """If `leave` fails after its effect, it refuses a repetition, so the rest of this chain never runs."""
        text = "raftctl leave web --undo && systemctl enable --now app\n"
        block = replace(printed_blocks()[0], section="", text=text, advice="Repeat the whole block.")
        self.assertIn("after its effect, and the reader does repeat_the_block: db1/units/app.active",
                      "\n".join(harm_of_the_advice(block)))


if __name__ == "__main__":
    unittest.main()
