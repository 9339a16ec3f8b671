"""A running playground, started with `run-cluster.sh play` in a directory that looks like a built clone."""

import http.client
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

from cluster import check  # noqa: E402, RUF100


class Playground:
    """Runs during a `with` block, with the programs in the directory `programs`."""

    def __init__(self, programs, *arguments):
        self.temporary = tempfile.TemporaryDirectory()
        self.clone = Path(self.temporary.name).resolve()
        for name in ("Sources", "tmp", ".build/release"):
            (self.clone / name).mkdir(parents=True)
        (self.clone / "Package.swift").touch()
        shutil.copy(TOP / "run-cluster.sh", self.clone)
        for program in ("raftd", "raftctl", "raftplay"):
            shutil.copy(Path(programs) / program, self.clone / ".build/release")
        self.command = [self.clone / "run-cluster.sh", "play", *arguments]

    def __enter__(self):
        # Under nohup, the playground would inherit an ignored SIGHUP.
        self.process = subprocess.Popen(["env", "--default-signal", *self.command], stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, text=True,
                                        env=os.environ | {"TMPDIR": str(self.clone / "tmp")})
        try:
            self.read_address()
        except BaseException:
            self.__exit__()
            raise
        return self

    def read_address(self):
        lines = [self.process.stdout.readline() for _ in range(4)]
        self.output = "".join(lines)
        found = re.fullmatch(r"Open ((http://127\.0\.0\.1:(\d+))/#([0-9a-f]{32}))\n", lines[0])
        check(found, f"the first line has the address: {lines}")
        self.address, self.origin, self.port, self.token = found.groups()
        self.state_command = next(line.strip() for line in lines if re.search(r"raftctl --config \S+ state$", line))

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(30)
        self.process.stdout.close()
        self.temporary.cleanup()

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", int(self.port), timeout=30)

    def request(self, method, path, **headers):
        """Returns the status and the text of a response."""
        connection = self.connect()
        try:
            connection.request(method, path, headers=headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def act(self, peer, action):
        """Sends an action as the page does."""
        return self.request("POST", f"/peers/{peer}/{action}", Origin=self.origin, Authorization=f"Bearer {self.token}")

    def recent_records(self):
        """The records that a page gets when it opens."""
        connection = self.connect()
        try:
            connection.request("GET", "/events")
            line = next(line for line in connection.getresponse() if line.startswith(b"data: "))
            return json.loads(line.removeprefix(b"data: "))
        finally:
            connection.close()

    def faults(self):
        """The current fault of each peer that has one."""
        latest = {record["peer"]: record["fault"] for record in self.recent_records() if "peer" in record}
        return {peer: fault for peer, fault in latest.items() if fault}

    def state(self):
        """What the printed `raftctl state` command says about each peer that it can reach."""
        done = subprocess.run(f"{self.state_command} --json", shell=True, stdout=subprocess.PIPE, check=False)
        return {peer["id"]: peer for peer in json.loads(done.stdout) if peer["reachable"]}

    def processes(self):
        """The command line and the state letter of each living peer and guard, by process id."""
        found = {}
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if (process / "exe").readlink() == self.clone / ".build/release/raftd":
                    state = (process / "stat").read_text().rpartition(") ")[2][0]
                    found[int(process.name)] = ((process / "cmdline").read_text().replace("\0", " "), state)
            except OSError:
                continue
        return found

    def process_of(self, peer):
        """The process id and the state letter of a peer's raftd, or None if it is dead."""
        found = [(pid, state) for pid, (command, state) in self.processes().items() if f" --id {peer} " in command]
        return found[0] if found else None
