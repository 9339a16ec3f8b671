#!/usr/bin/env python3
"""Pastes the risky blocks of the manual into a shell, lets each of their commands fail, and follows the page's advice.

usage: failing_steps.py

A block is risky if it hands over an address, removes a gate, deletes data or restarts peers. It must stop at a failed
command, unless GOES_ON says otherwise, and must leave the reader's shell open. The page's way on must then end in the
same state as a run without a failure, whether the command has failed before or after its effect. On the way to and from
keepalived, that way on is always to repeat the step.

All programs are stand-ins, and all paths lead into a temporary directory. Other tests type the same blocks on machines
with the real programs.
"""

import functools
import itertools
import re
import unittest
from dataclasses import dataclass, replace

from keepalived_steps import (
    ACTIVE_ACTIVE,
    HAND_OVER_TO_RAFT,
    TWO_SERVERS,
    UNIT,
    step,
    steps,
    versions,
)
from risky_blocks import SWITCH, WAY_BACK, printed_blocks, risky_blocks
from stand_ins import LINE_BY_LINE, MACHINES, Machines, Outcome
from starting_points import (
    FAULTS,
    Fault,
    files_before,
    files_with_keepalived,
    files_with_raft,
)
from ways_on import Failure, ways_on

# For a section, the commands after whose failure all the others must still run.
GOES_ON = {"Go back to the plain service": r"^ssh "}

# Only the reader can know whether a migration may be repeated. After an `init` that has had its effect, the commands
# that it prints are the next step anyway, and they lead beyond the state that the block alone leaves.
NO_LATE_FAILURE = r"migrate |raftctl init "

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
        for way in ways_on(block, fault.call):
            with Machines(files | fault.until_fixed | fault.lasting) as machines:
                outcome = machines.paste(block.text, "" if fault.until_fixed else fault.call, is_late=fault.is_late)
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
                        self.assertEqual(outcome.calls, calls[:end])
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


# For each direction, the setups that between them use every version of every step.
SETUPS = {
    SWITCH: [(), (TWO_SERVERS,), (UNIT,)],
    WAY_BACK: [(), (TWO_SERVERS,), (ACTIVE_ACTIVE,)],
}

# The stand-ins cannot shrink a cluster, so their way back begins after that step. The last step is for a machine that
# was down.
TYPED_ON_DB1 = {SWITCH: (1, 2, 3, 4, 5), WAY_BACK: (3, 4, 5)}
CLEAR_A_MACHINE = WAY_BACK, 6


@dataclass
class Passage:
    """A step that has succeeded in one setup, with the state of the machines before and after it."""

    step: tuple[str, int]
    setup: tuple[str, ...]
    text: str
    before: dict[str, str]
    outcome: Outcome
    after: dict[str, str]

    @property
    def name(self):
        return ", ".join((self.step[0], f"step {self.step[1]}", *self.setup))


@functools.cache
def passages(section, setup):
    found = []
    with Machines((files_with_keepalived if section == SWITCH else files_with_raft)(setup)) as machines:
        for number in TYPED_ON_DB1[section]:
            if text := step(section, number, setup):
                before, outcome = machines.state(), machines.paste(text, reading=LINE_BY_LINE)
                found.append(Passage((section, number), setup, text, before, outcome, machines.state()))
    return found


def all_passages():
    return [passage for section, setups in SETUPS.items() for setup in setups for passage in passages(section, setup)]


def passages_of(wanted):
    found = [passage for passage in all_passages() if passage.step == wanted]
    assert found, f"no setup types {wanted}"
    return found


def programs_on(machine, state, fact="active"):
    """Returns which of keepalived and raftd are active, or enabled, on a machine."""
    return [program for program in ("keepalived", "raftd")
            if any(re.fullmatch(rf"{machine}/units/{program}.*\.{fact}", path) for path in state)]


class KeepalivedSteps(unittest.TestCase):
    def test_the_setups_use_every_version_of_every_step(self):
        for section, numbers in TYPED_ON_DB1.items():
            printed = {text for number in numbers for text in versions(section, number).values()}
            self.assertEqual({passage.text for passage in all_passages() if passage.step[0] == section}, printed)

    def test_each_direction_ends_with_only_one_program_on_all_servers(self):
        for section, program in (SWITCH, "raftd"), (WAY_BACK, "keepalived"):
            for setup in SETUPS[section]:
                with self.subTest(section, setup=setup):
                    state = passages(section, setup)[-1].after
                    is_idle = section == WAY_BACK and TWO_SERVERS in setup
                    self.assertEqual([programs_on(name, state) for name in MACHINES],
                                     [[program], [program], [] if is_idle else [program]])
                    self.assertEqual([programs_on(name, state, "enabled") for name in MACHINES],
                                     [programs_on(name, state) for name in MACHINES])

    def test_a_step_succeeds_and_repeating_it_changes_nothing(self):
        for passage in all_passages():
            with self.subTest(passage.name), Machines(passage.after) as machines:
                for outcome in passage.outcome, machines.paste(passage.text):
                    self.assertEqual((outcome.status, outcome.errors), (0, ""))
                self.assertEqual(differences(passage.after, machines.state()), [])

    def test_repeating_a_failed_step_ends_like_a_run_without_a_failure(self):
        for passage in all_passages():
            for call, is_late in itertools.product(dict.fromkeys(passage.outcome.calls), (False, True)):
                with self.subTest(passage.name, failing=call, is_late=is_late), Machines(passage.before) as machines:
                    self.assertIsNotNone(machines.paste(passage.text, call, is_late=is_late).status)
                    self.assertEqual(machines.paste(passage.text).status, 0)
                    self.assertEqual(differences(passage.after, machines.state()), [])

    def test_the_reader_can_go_back_to_keepalived_after_a_failed_init(self):
        [command] = re.findall(r"go\s+back\s+with\s+`(.*?)`", steps(SWITCH)[2])
        for passage in all_passages():
            for init in (call for call in passage.outcome.calls if call.startswith("raftctl init")):
                with self.subTest(passage.name, failing=init), Machines(passage.before) as machines:
                    self.assertEqual(machines.paste(passage.text, init).status, 1)
                    for name in ["db2"] if TWO_SERVERS in passage.setup else ["db2", "db3"]:
                        machines.paste(f"{command}\n", machine=name)
                    self.assertEqual(differences(files_with_keepalived(passage.setup), machines.state()), [])

    def test_the_hand_over_to_raft_changes_nothing_while_keepalived_may_run_on_another_server(self):
        faults = {"db2/units/keepalived.active": ""}, {"db3/units/keepalived.active": ""}, {"db2/down": ""}
        for passage, fault in itertools.product(passages_of(HAND_OVER_TO_RAFT), faults):
            with self.subTest(passage.name, fault=fault), Machines(passage.before | fault) as machines:
                outcome = machines.paste(passage.text)
                self.assertEqual(differences(passage.before | fault, machines.state()), [])
                self.assertEqual(outcome.status, 1)

    def test_a_failed_repetition_of_the_hand_over_removes_no_cluster(self):
        for passage in passages_of(HAND_OVER_TO_RAFT):
            for call in (call for call in passage.outcome.calls if call.endswith("--from-keepalived")):
                with self.subTest(passage.name, failing=call), Machines(passage.after) as machines:
                    self.assertEqual(machines.paste(passage.text, call).status, 1)
                    self.assertEqual(differences(passage.after, machines.state()), [])

    def test_no_spare_starts_while_db1_has_a_second_cluster_even_if_its_peer_is_stopped(self):
        with Machines(files_with_raft([ACTIVE_ACTIVE])) as machines:
            machines.paste(step(WAY_BACK, 3) + step(WAY_BACK, 4) + "systemctl stop raftd@web2\n")
            self.assertEqual(machines.paste(step(WAY_BACK, 5)).status, 1)
            self.assertEqual(programs_on("db2", machines.state()), [])

    def test_a_spare_without_a_keepalived_process_is_not_announced(self):
        for passage in passages_of((WAY_BACK, 5)):
            with self.subTest(passage.name), Machines(passage.before | {"db2/keepalived-is-removed": ""}) as machines:
                self.assertIn("db2", passage.outcome.output)
                self.assertNotIn("db2", machines.paste(passage.text).output)

    def test_the_way_back_changes_nothing_while_one_cluster_has_not_shrunk(self):
        for cluster in "web", "web2":
            files = files_with_raft([ACTIVE_ACTIVE]) | {f"db1/one-of-several.{cluster}": ""}
            with self.subTest(cluster), Machines(files) as machines:
                for number in 4, 5:
                    self.assertEqual(machines.paste(step(WAY_BACK, number, [ACTIVE_ACTIVE])).status, 1)
                self.assertEqual(differences(files, machines.state()), [])

    def test_a_machine_that_is_down_holds_up_no_other_and_can_be_cleared_later(self):
        setup = (ACTIVE_ACTIVE,)
        missed_removal = {"db2/one-of-several.web": "", "db2/one-of-several.web2": ""}
        with Machines(files_with_raft(setup) | missed_removal | {"db2/down": ""}) as machines:
            for number in TYPED_ON_DB1[WAY_BACK]:
                machines.paste(step(WAY_BACK, number, setup))
            files = machines.state()
        self.assertEqual([programs_on(name, files) for name in ("db1", "db3")], [["keepalived"]] * 2)
        del files["db2/down"]
        clear = step(*CLEAR_A_MACHINE)
        with Machines(files) as machines:
            calls = machines.paste(clear, machine="db2").calls
        for call, is_late in itertools.product(calls, (False, True)):
            with self.subTest(failing=call, is_late=is_late), Machines(files) as machines:
                machines.paste(clear, call, machine="db2", is_late=is_late)
                self.assertEqual(machines.paste(clear, machine="db2").status, 0)
                machines.paste(step(WAY_BACK, 5, setup))
                self.assertEqual(differences(passages(WAY_BACK, setup)[-1].after, machines.state()), [])


class HarmfulAdvice(unittest.TestCase):
    """The stand-ins must notice the harm that this advice does on real machines."""

    def assert_harm(self, block, words):
        self.assertIn(words, "\n".join(harm_of_the_advice(block)))

    def test_the_commands_that_join_prints_skip_a_later_import(self):
        text = ("raftctl init web2 db1 db2 db3 && raftctl invite web2 | ssh db2 raftctl join && "
                "raftctl invite web2 | ssh db3 raftctl join && raftctl --cluster web2 import store.jsonl\n")
        block = replace(printed_block("Start over with a new cluster", "import"), text=text, advice="", introduction="")
        self.assert_harm(block, "run_the_printed_commands: db1/var/lib/raft/web2/log is missing")

    def test_a_leave_that_fails_after_its_effect_keeps_a_repeated_chain_from_starting_keepalived(self):
        text = "raftctl leave web --undo && systemctl enable --now keepalived\n"
        block = replace(printed_block("Replace a machine"), section="", text=text, advice="Repeat the whole block.")
        self.assert_harm(block, "after its effect, and the reader does repeat_the_block: db1/units/keepalived.active")


if __name__ == "__main__":
    unittest.main()
