#!/usr/bin/env python3
"""Pastes the risky blocks of the manual into a shell, and lets each of their commands fail in turn.

usage: failing_steps.py

A block is risky if it hands over an address, removes a gate, deletes data or restarts peers. It must stop at a failed
command, unless GOES_ON says otherwise, and must leave the reader's shell open. All programs are stand-ins, and all
paths lead into a temporary directory. Other tests type the same blocks on machines with the real programs.
"""

import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Kit"))

import samples

# A new block is tested as soon as it has one of these words.
RISKY = re.compile(r"(?<![\w-])(keepalived|rm|mv|sed -i|reboot|kubectl scale|(stop|restart|reload|--now) raftd"
                   r"|leave|drain|undrain|pause|recover|vouch|import store|--without)\b")

PROGRAMS = ("cp", "dpkg", "kubectl", "leases", "migrate", "mkdir", "mv", "raftctl", "raftd", "reboot", "rm", "sed",
            "ssh", "systemctl")

# For a section, the commands after whose failure all the others must still run.
GOES_ON = {
    # A dead machine must not keep keepalived off the others. db1's own `leave` refuses while that would be unsafe.
    "Go back to keepalived": r"^ssh |^systemctl enable",
    "Go back to the plain service": r"^ssh ",
}

# These sections delete only an invitation and old metrics, which must happen after a failure too.
HARMLESS = ("Invite with sudo", "Use node_exporter instead of the server")

STAND_IN = r"""#!/bin/sh
call="${0##*/} $*"
case $call in
# The two sides of a pipe run at the same time, so they count as one call. A join refuses an empty invitation.
"raftctl invite "*) exit ;;
# A shell cannot see a failure in the background. The commands that ask this peer fail instead.
"raftd --config "*) exec /bin/sleep 90 ;;
"ssh -n "*) ;;
# Like the real ssh, this swallows any pasted lines that the shell has not read yet.
"ssh "*) while read -r _; do :; done ;;
esac
printf '%s\n' "$call" >>calls
[ "$call" != "$FAILING" ]
"""

# The reader's shell. It prints no status if the block closes it, or leaves `set -e` for the final `false`.
SESSION = """\
sleep() { /bin/sleep 0.2; }
command_not_found_handle() { echo "there is no stand-in for $1"; }
while IFS= read -r line; do
    command+=$line$'\\n'
    # Like a prompt, this reads no further than to the end of a command before it runs that command.
    if [[ $line != *\\\\ ]] && "$BASH" -n <<<"$command" 2>/dev/null; then
        eval "$command"
        status=$? command=
    fi
done
false
echo "status $status"
"""

LEASES = "var/lib/misc/dnsmasq.leases"
KEYS = "etc/raft/web.key"
FILES = {LEASES: "a lease\n", KEYS: "a key\n", "cluster.json": "{}\n"}


@dataclass
class Outcome:
    calls: list[str]
    output: str
    files: dict[str, str]


def risky_blocks():
    pages = [samples.MANUAL.parents[1] / "README.md", *sorted(samples.MANUAL.glob("*.md"))]
    return [(section, text) for page in pages for section, language, text in samples.blocks(page)
            if language in ("sh", "") and not text.startswith("#!") and RISKY.search(text) and section not in HARMLESS]


def bracketed(block):
    """Makes the shell read the whole block before it runs any of it, as a terminal with bracketed paste does."""
    return f"{{\n{block}}}\n"


def paste(block, failing="", real=()):
    """Runs a block in which the call `failing` fails. Only the programs in `real` are not stand-ins."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        for name, text in (FILES | {"calls": "", "bin/stand-in": STAND_IN}).items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, encoding="utf-8")
        (root / "bin/stand-in").chmod(0o755)
        for program in PROGRAMS:
            (root / "bin" / program).symlink_to(shutil.which(program) if program in real else "stand-in")
        # A peer that the block leaves running keeps the output open, until the timeout fails the test.
        done = subprocess.run([shutil.which("bash"), "-c", SESSION], input=re.sub(r"(?<=[ <>])/", "./", block),
                              cwd=root, env={"PATH": str(root / "bin"), "FAILING": failing},
                              capture_output=True, text=True, check=False, timeout=60)
        return Outcome((root / "calls").read_text(encoding="utf-8").splitlines(), done.stdout,
                       {name: (root / name).read_text(encoding="utf-8") for name in FILES})


class FailingSteps(unittest.TestCase):
    def test_every_exception_belongs_to_a_block(self):
        self.assertLessEqual(set(GOES_ON), {section for section, _ in risky_blocks()})

    def test_ssh_swallows_no_pasted_line(self):
        for section, block in risky_blocks():
            with self.subTest(section):
                outcome = paste(block)
                self.assertEqual(outcome.output, "status 0\n")
                self.assertEqual(outcome.calls, paste(bracketed(block)).calls)

    def test_a_block_stops_at_a_failure_unless_the_rest_brings_the_service_back(self):
        for section, block in risky_blocks():
            calls = paste(bracketed(block)).calls
            for position, call in enumerate(calls):
                with self.subTest(section, failing=call):
                    outcome = paste(bracketed(block), call)
                    if section in GOES_ON and re.search(GOES_ON[section], call):
                        self.assertEqual(outcome.calls, calls)
                        self.assertIn("status", outcome.output)
                    else:
                        self.assertEqual(outcome.calls, calls[:position + 1])
                        self.assertEqual(outcome.output, "status 1\n")
                    self.assertEqual(outcome.files, FILES, "a redirection has emptied a file")

    def test_no_step_of_a_rotation_deletes_the_only_key(self):
        steps = [block for section, block in risky_blocks() if section == "Rotate a key"]
        self.assertTrue(steps)
        for block in steps:
            self.assertEqual(paste(block, "raftctl keygen", real=["sed"]).files[KEYS], FILES[KEYS])


if __name__ == "__main__":
    unittest.main()
