"""A running playground, started with `run-cluster.sh play` in a directory that looks like a built clone."""

import contextlib
import http.client
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

from cluster import check, copy_script  # noqa: E402, RUF100


class Playground:
    """Runs during a `with` block, with the programs in the directory `programs`.

    The system chooses the port, unless the arguments name one or `default_port` is true. `stderr` is as for Popen.
    """

    def __init__(self, programs, *arguments, default_port=False, stderr=None):
        self.stderr = stderr
        self.temporary = tempfile.TemporaryDirectory()
        self.clone = Path(self.temporary.name).resolve()
        for name in ("Sources", "tmp", ".build/release"):
            (self.clone / name).mkdir(parents=True)
        (self.clone / "Package.swift").touch()
        copy_script(self.clone)
        for program in ("raftd", "raftctl", "raftplay"):
            shutil.copy(Path(programs) / program, self.clone / ".build/release")
        self.command = [self.clone / "run-cluster.sh", "play", *([] if default_port else ["--port", "0"]), *arguments]

    def __enter__(self):
        # Under nohup, the playground would inherit an ignored SIGHUP.
        self.process = subprocess.Popen(["env", "--default-signal", *self.command], stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=self.stderr, text=True,
                                        env=os.environ | {"TMPDIR": str(self.clone / "tmp")})
        try:
            self.read_address()
        except BaseException:
            self.__exit__()
            raise
        return self

    def read_address(self):
        lines = []
        for line in self.process.stdout:
            lines.append(line)
            if line.startswith("Press Ctrl-C"):
                break
        self.output = "".join(lines)
        found = re.match(r"Open ((http://([\d.]+):(\d+))/#([0-9a-f]{32}))\n", self.output)
        check(found, f"the first line has the address: {lines}")
        self.address, self.origin, self.host, self.port, self.token = found.groups()
        self.state_command = next(line.strip() for line in lines if re.search(r"raftctl --config \S+ state$", line))

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(30)
        self.process.stdout.close()
        self.temporary.cleanup()

    def connect(self):
        return http.client.HTTPConnection(self.host, int(self.port), timeout=30)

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
        """Sends an action for one peer as the page does."""
        return self.post(f"/peers/{peer}/{action}")

    def post(self, path):
        return self.request("POST", path, Origin=self.origin, Authorization=f"Bearer {self.token}")

    def recent_records(self):
        """The records that a page gets when it opens."""
        connection = self.connect()
        try:
            connection.request("GET", "/events", headers={"Authorization": f"Bearer {self.token}"})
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

    def own_states(self):
        """The reply to GetState of each peer that runs. The queries bypass the relay, so a cut-off peer answers."""
        states = {}
        query = '{"v":1,"cluster":"playground","seq":1,"rpc":"GetState","args":{"lease":false}}'.ljust(1200).encode()
        for command, state in self.processes().values():
            found = re.search(r" --id (\d) .* --listen 127\.0\.0\.1:(\d+) ", command)
            if found and state != "T":
                with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client, contextlib.suppress(OSError):
                    client.settimeout(2)
                    client.connect(("127.0.0.1", int(found[2])))
                    client.send(query)
                    states[int(found[1])] = json.loads(client.recv(1200))["reply"]
        return states

    def raftctl_command(self, *arguments):
        """The printed `raftctl state` command, with other arguments in place of `state`."""
        return [*shlex.split(self.state_command)[:-1], *arguments]

    def raftctl(self, *arguments):
        """What such a command prints."""
        done = subprocess.run(self.raftctl_command(*arguments), stdout=subprocess.PIPE, text=True, check=True)
        return done.stdout.strip()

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
