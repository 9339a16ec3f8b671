"""Three machines in a temporary directory, whose programs are stand-ins, and a shell on db1 to paste blocks into.

Each machine is a folder, whose files are its whole state. stand_in.sh changes them as the real programs would change
a machine. For example, nginx starts at db2's next boot if `db2/units/nginx.enabled` exists.
"""

import atexit
import functools
import re
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

MACHINES = ("db1", "db2", "db3")
PROGRAMS = ("cp", "dpkg", "kubectl", "leases", "migrate", "mkdir", "mv", "raftctl", "raftd", "reboot", "rm", "sed",
            "sleep", "ssh", "systemctl", "systemd-run")
REAL_PROGRAMS = ("cat", "cp", "mkdir", "mv", "rm", "sed", "sleep")
BASH = shutil.which("bash")

# The reader's shell. It prints no status if the block closes it, or leaves `set -e` for the final `false`.
SESSION = """\
sleep() { "$REAL/sleep" 0.2; }
READ_THE_BLOCK
false
echo "status $status"
"""

# A terminal with bracketed paste passes the whole block to the shell at once.
AT_ONCE = """IFS= read -r -d '' block; eval "$block"; status=$?"""

LINE_BY_LINE = """\
while IFS= read -r line; do
    command+=$line$'\\n'
    # Like a prompt, this reads no further than to the end of a command before it runs that command.
    # For an unfinished here-document, `bash -n` only prints a warning.
    if [[ $line != *\\\\ ]] && [[ -z $("$BASH" -n <<<"$command" 2>&1) ]]; then
        eval "$command"
        status=$? command=
    fi
done
"""


@dataclass
class Outcome:
    calls: list[str]
    output: str
    errors: str

    @property
    def status(self):
        """The block's exit status, or None if the shell has not survived the block."""
        found = re.search(r"^status (\d+)\n\Z", self.output, re.MULTILINE)
        return found and int(found[1])


@functools.cache
def programs():
    """Returns a temporary directory with the stand-ins in `bin`, and the real programs that they use in `real`."""
    directory = tempfile.TemporaryDirectory()
    atexit.register(directory.cleanup)
    stand_in = Path(__file__).resolve().with_name("stand_in.sh")
    for folder, names in ("bin", PROGRAMS), ("real", REAL_PROGRAMS):
        Path(directory.name, folder).mkdir()
        for name in names:
            Path(directory.name, folder, name).symlink_to(stand_in if folder == "bin" else shutil.which(name))
    Path(directory.name, "bin", "sh").symlink_to(shutil.which("sh"))
    return Path(directory.name)


class Machines:
    """A context in which the machines exist. `files` maps paths such as `db1/etc/raft/web.json` to their text."""

    def __init__(self, files):
        self.directory = tempfile.TemporaryDirectory()
        self.root = Path(self.directory.name)
        for name in MACHINES:
            for folder in "done", "etc/raft", "root", "units":
                (self.root / name / folder).mkdir(parents=True)
        self.write(files)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.directory.cleanup()

    def write(self, files):
        """Writes files, and deletes those whose text is None."""
        for name, text in files.items():
            path = self.root / name
            if text is None:
                path.unlink(missing_ok=True)
            else:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text, encoding="utf-8")

    def state(self):
        """Returns all files of the machines."""
        return {str(path.relative_to(self.root)): path.read_text(encoding="utf-8")
                for name in MACHINES for path in (self.root / name).rglob("*") if path.is_file()}

    def paste(self, block, failing="", reading=AT_ONCE, is_late=False):
        """Runs a block in which the call `failing` fails, after its effect if it `is_late`.

        Absolute paths lead into the machine's folder.
        """
        calls = self.root / "calls"
        calls.write_text("", encoding="utf-8")
        environment = {"PATH": programs() / "bin", "REAL": programs() / "real", "CALLS": calls,
                       "FAILING_LATE" if is_late else "FAILING": failing}
        # A peer that the block leaves running keeps the output open, until the timeout fails the test.
        done = subprocess.run([BASH, "-c", SESSION.replace("READ_THE_BLOCK", reading)],
                              input=re.sub(r"(?<=[ <>])/(?!dev/null)", "./", block), cwd=self.root / "db1",
                              env=environment, capture_output=True, text=True, check=False, timeout=60)
        return Outcome(calls.read_text(encoding="utf-8").splitlines(), done.stdout, done.stderr)


@functools.cache
def is_complete(text):
    """Whether a shell would run this text, instead of waiting for the rest of a command."""
    return subprocess.run([BASH, "-n"], input=text, capture_output=True, text=True, check=False).returncode == 0
