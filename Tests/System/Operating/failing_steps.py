#!/usr/bin/env python3
"""Pastes the risky blocks of the manual into a shell, lets each of their commands fail, and follows the page's advice.

usage: failing_steps.py

A block is risky if it hands over an address, removes a gate, deletes data or restarts peers. It must stop at a failed
command, unless GOES_ON says otherwise, and must leave the reader's shell open. The page's way on must then end in the
same state as a run without a failure. All programs are stand-ins, and all paths lead into a temporary directory. Other
tests type the same blocks on machines with the real programs.
"""

import functools
import re
import unittest
from dataclasses import replace

from risky_blocks import SWITCH, WAY_BACK, printed_blocks, risky_blocks, variants_of
from stand_ins import LINE_BY_LINE, Machines
from starting_points import FAULTS, Fault, files_before
from ways_on import Failure, ways_on

# For a section, the commands after whose failure all the others must still run.
GOES_ON = {
    # A dead machine must not keep keepalived off the others. db1's own `leave` refuses while that would be unsafe.
    WAY_BACK: r"^ssh |^systemctl enable",
    "Go back to the plain service": r"^ssh ",
}

# In any other block, nothing may run after a failure, except to bring keepalived back.
AFTER_A_FAILURE = ([], ["systemctl start keepalived"], ["systemctl enable --now keepalived"])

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
    faults += [fault for fault in FAULTS.get(block.section, []) if fault.call in clean.calls]
    files, harm = files_before(block), []
    for fault in faults:
        for way in ways_on(block, fault.call):
            with Machines(files | fault.until_fixed | fault.lasting) as machines:
                outcome = machines.paste(block.text, "" if fault.until_fixed else fault.call)
                machines.write({path: files.get(path) for path in fault.until_fixed})
                way(Failure(block, machines, outcome, fault.call))
                if found := differences(wanted, machines.state()):
                    harm.append(f"{fault.name}, and the reader does {way.__name__}: {'; '.join(found)}")
    return harm


def printed_block(section, holding=""):
    [block] = [block for block in printed_blocks() if block.section == section and holding in block.text]
    return block


class FailingSteps(unittest.TestCase):
    def test_every_exception_and_fault_belongs_to_a_block(self):
        self.assertLessEqual(set(GOES_ON), {block.section for block in printed_blocks()})
        for section, faults in FAULTS.items():
            calls = {call for block in printed_blocks() if block.section == section for call in run(block)[0].calls}
            self.assertLessEqual({fault.call for fault in faults}, calls)

    def test_a_block_succeeds_and_ssh_swallows_no_pasted_line(self):
        for block in risky_blocks():
            with self.subTest(block.name), Machines(files_before(block)) as machines:
                outcome = machines.paste(block.text, reading=LINE_BY_LINE)
                self.assertEqual((outcome.status, outcome.errors), (0, ""))
                self.assertEqual(outcome.calls, run(block)[0].calls)

    def test_a_block_stops_at_a_failure_unless_the_rest_brings_the_service_back(self):
        for block in risky_blocks():
            calls = run(block)[0].calls
            for call in dict.fromkeys(calls):
                with self.subTest(block.name, failing=call):
                    outcome, state = run(block, call)
                    if block.section in GOES_ON and re.search(GOES_ON[block.section], call):
                        self.assertEqual(outcome.calls, calls)
                        self.assertIsNotNone(outcome.status)
                    else:
                        end = calls.index(call) + 1
                        self.assertEqual(outcome.calls[:end], calls[:end])
                        self.assertIn(outcome.calls[end:], AFTER_A_FAILURE)
                        self.assertEqual(outcome.status, 1)
                    emptied = [path for path, text in files_before(block).items() if text and state.get(path) == ""]
                    self.assertEqual(emptied, [], "a redirection has emptied a file")

    def test_the_way_on_ends_like_a_run_without_a_failure(self):
        for block in risky_blocks():
            with self.subTest(block.name):
                harm = harm_of_the_advice(block)
                if harm:
                    self.fail("\n".join(["", *harm]))

    def test_the_reader_can_go_back_to_keepalived_after_a_failed_init(self):
        switch = printed_block(SWITCH)
        [command] = re.findall(r"go\s+back\s+with\s+`(.*?)`\s+on\s+db2\s+and\s+db3", switch.advice)
        for block in switch, *variants_of(switch):
            with self.subTest(block.name), Machines(files_before(block)) as machines:
                init = next((call for call in run(block)[0].calls if call.startswith("raftctl init")), None)
                self.assertIsNotNone(init, "the block does not reach its init")
                machines.paste(block.text, init)
                for name in "db2", "db3":
                    machines.paste(f"{command}\n", machine=name)
                self.assertEqual(differences(files_before(block), machines.state()), [])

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


class HarmfulAdvice(unittest.TestCase):
    """The stand-ins must notice the harm that this advice does on real machines."""

    def assert_harm(self, block, words):
        self.assertIn(words, "\n".join(harm_of_the_advice(block)))

    def test_continuing_after_keepalived_was_enabled_again_leaves_it_enabled(self):
        block = printed_block(SWITCH)
        advice = block.advice.partition("**With `use_vmac`")[0] + (
            "**With `use_vmac` or `--unit`**, swap the third and fourth lines, and write "
            "`{ raftctl init … || { systemctl enable --now keepalived; false; }; }`.")
        [variant] = [one for one in variants_of(replace(block, advice=advice)) if one.variants == ("--unit",)]
        self.assert_harm(variant, "db1/units/keepalived.enabled is there, but should be missing")

    def test_the_commands_that_join_prints_skip_a_later_import(self):
        text = ("raftctl init web2 db1 db2 db3 && raftctl invite web2 | ssh db2 raftctl join && "
                "raftctl invite web2 | ssh db3 raftctl join && raftctl --cluster web2 import store.jsonl\n")
        block = replace(printed_block("Start over with a new cluster", "import"), text=text, advice="", introduction="")
        self.assert_harm(block, "run_the_printed_commands: db1/var/lib/raft/web2/log is missing")

    def test_a_leave_by_hand_keeps_the_repeated_block_from_starting_keepalived(self):
        block = replace(printed_block(WAY_BACK), advice="Do what the error says, and repeat the block.")
        self.assert_harm(block, "obey_the_error_and_repeat: db1/units/keepalived.active is missing")


if __name__ == "__main__":
    unittest.main()
