#!/usr/bin/env python3
"""Checks that the data of every release still opens, and that what the last release understood still works.

usage: run.py PROGRAMS              test the programs of this folder with all samples
       run.py --record NAME PROGRAMS  record the sample of a release with its own programs

A sample is a folder beside this script, with a data directory and what that directory holds. The sample of the last
release also has command lines with their exit statuses and output, the flags in its help, and a conversation of
datagrams.
Since 0.11.0, a sample also has the directory `stopped`, of a follower that has heard of a stop by the operator.
A sample's program.swift uses the libraries, so library.py tests it.
"""

import base64
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../System/Kit"))

from cluster import Cluster, check, wait

HERE = os.path.dirname(os.path.abspath(__file__))

# The exit status for an invalid command line. It is no promise: a later release may understand the
# line.
USAGE = 64

# Command lines that people and scripts type; {dir} is a folder of the test, {config} its
# cluster.json.
COMMANDS = """\
raftctl state
raftctl state --json --timeout 2000
raftctl leader
raftctl leader --json
raftctl leader --here
raftctl leader --here 1
raftctl leader --here 2
raftctl wait --term-after 0 --timeout=2000
raftctl wait --not 1 --timeout 50
raftctl history
raftctl history --json
raftctl metrics
raftctl transfer --to 1
raftctl transfer --timeout 50
raftctl help wait
raftctl --version
raftctl completions bash
raftctl completions csh
raftctl state --here
raftctl state --config {dir}/none
raftctl put a 1
raftctl put a 2 --create
raftctl put b 1 --if-revision 0
raftctl get a
raftctl get a --json
raftctl get none
raftctl get none --default 0
raftctl delete b
raftctl keys
raftctl keys --json
raftctl export
raftctl export --output {dir}/backup
raftctl import {dir}/backup --overwrite
raftctl members
raftctl members --json
raftctl members --wait --timeout 2000
raftctl recover --gone 2 --timeout 50
raftctl check
raftctl check --json
raftctl wait --ready
raftctl pause
raftctl resume
raftctl transfer --to 127.0.0.1
raftctl rehearse --yes
raftctl rehearse 1 --yes --json
raftd --version
raftd --help
raftd --config {config} --id 9 --data-dir {dir}/x --listen 127.0.0.1:0 --log-level debug --log-format json \
--on-change true --on-exit exit --grace 0 -- true
raftd --config {config} --id 9 --on-change= -- true
raftd --config {config} --id 9 --check-command true --check-on leader --check-interval 1s --check-timeout 2s \
--check-failures 2 --check-grace 1m --cleanup true --stop-signal SIGINT --stop-main-first -- true
raftd --config {config} --id x
raftsim --seed 1 --peers 3 --seconds 0.1 --without transfer --svg {dir}/run.svg
raftsim --seeds 0..<2 --peers 3 --seconds 0.1 --jobs 2
raftsim explore --peers 2 --terms 1 --transfers --seconds 60
raftsim
""".splitlines()

# Messages to a follower, from peer 2, which this test plays, and from a client.
MESSAGES = [
    ("RequestVote", {"term": 7, "candidateId": 2, "lastLogIndex": 0, "lastLogTerm": 0, "preVote": True}),
    ("RequestVote", {"term": 7, "candidateId": 2, "lastLogIndex": 0, "lastLogTerm": 0}),
    ("AppendEntries", {"term": 7, "leaderId": 2, "prevLogIndex": 0, "prevLogTerm": 0, "leaderCommit": 0,
                       "entries": [{"term": 7, "index": 1, "command": "aGk="}], "cause": "silent"}),
    # This request is longer than a datagram.
    ("AppendEntries", {"term": 7, "leaderId": 2, "prevLogIndex": 0, "prevLogTerm": 0, "leaderCommit": 0,
                       "entries": [{"term": 7, "index": 1, "command": "A" * 1_200}], "cause": "silent"}),
    ("AppendEntries", {"term": 7, "leaderId": 2, "prevLogIndex": 0, "prevLogTerm": 0, "leaderCommit": 0,
                       "entries": [], "cause": "silent", "stopped": False}),
    ("Probe", {"term": 7}),
    ("GetState", {}),
    ("GetStatePiece", {"report": 1, "from": 0}),
    ("History", {"after": 0}),
    ("Metrics", {"after": 0}),
    ("Transfer", {}),
    ("TimeoutNow", {"term": 7, "leaderId": 2, "leaseFree": False}),
    ("RequestVote", {"term": 20, "candidateId": 2, "lastLogIndex": 0, "lastLogTerm": 0, "preVote": True,
                     "failing": "run", "failedTerm": 7}),
    ("Pause", {"paused": False}),
    ("Probe", {"term": 30, "checkLinks": True, "release": {"leaderId": 2, "leaseMicroseconds": 1_000}}),
    ("GetState", {}),
]


def datagrams(request, size):
    """A request that is padded to this size, or its pieces if it is longer than a datagram."""
    text = json.dumps(request)
    if len(text) <= 1_200:
        return [text.encode().ljust(size)]
    parts = [text[offset:offset + 1_000].replace('"', "'") for offset in range(0, len(text), 1_000)]
    pieces = [{"v": 1, "cluster": "demo", "piece": f"{request['seq']:016x}.{index:02x}.{len(parts):02x}", "text": part}
              for index, part in enumerate(parts)]
    return [json.dumps(piece, separators=(",", ":")).encode() for piece in pieces]


class Stage(Cluster):
    """A real peer with id 1, in its own folder; the test plays the `others`."""

    def __init__(self, programs, data=None, others=0, flags=()):
        # The second socket also serves as a client.
        self.sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(max(others + 1, 2))]
        for one in self.sockets:
            one.bind(("127.0.0.1", 0))
            one.settimeout(10)
        self.ports = [one.getsockname()[1] for one in self.sockets[:others + 1]]
        super().__init__(f"{programs}/raftd", f"{programs}/raftctl", "demo", flags,
                         addresses={id: f"127.0.0.1:{port}" for id, port in enumerate(self.ports, 1)})
        self.programs, self.config, self.data = programs, self.path("cluster.json"), self.path("data-1")
        # The fields with which peer 2 shows its record.
        self.standing = {}
        if data:
            shutil.copytree(data, self.data)
            os.chmod(self.data, 0o700)

    def launch(self):
        self.configure(self.addresses)
        self.sockets[0].close()
        self.start_peer(1)

    def close(self):
        super().close()
        for one in self.sockets:
            one.close()

    def run(self, line):
        """Runs a command line, and returns its exit status and its output."""
        words = line.format(dir=self.directory, config=self.config).split(" ")
        if words[0] == "raftctl" and not {"--config", "help", "--version", "completions"} & set(words):
            words += ["--config", self.config]
        done = subprocess.run([f"{self.programs}/{words[0]}", *words[1:]], capture_output=True, text=True,
                              timeout=120, cwd=self.directory, check=False)
        return done.returncode, done.stdout

    def wait_until_it_leads(self):
        check(self.run("raftctl wait --timeout 20000")[0] == 0, "the peer does not lead")

    def is_paused(self):
        return json.loads(self.control("state", "--json", "--timeout", "20s"))[0].get("paused", False)

    def ask(self, number, rpc, args, size=1_200):
        """The reply to a message from peer 2, or to a client's query."""
        request = {"v": 1, "cluster": "demo", "seq": 1_000 + number, "rpc": rpc, "args": args}
        if "term" in args:
            request.update({"from": 2, "to": 1, **self.standing})
        if rpc == "AppendEntries":
            request = {key: value for key, value in request.items() if not key.startswith("members")}
        if rpc == "Probe":
            # The reply omits "rememberedMilliseconds" until the peer has known the term for 1 ms.
            time.sleep(0.002)
        for _ in range(20):
            for datagram in datagrams(request, size):
                self.sockets[1].sendto(datagram, ("127.0.0.1", self.ports[0]))
            end = time.monotonic() + 0.5
            while time.monotonic() < end:
                self.sockets[1].settimeout(max(0.01, end - time.monotonic()))
                try:
                    reply = json.loads(self.sockets[1].recv(2_048))
                except TimeoutError:
                    break
                if reply["seq"] == request["seq"] and "reply" in reply:
                    return reply["reply"]
        raise AssertionError(f"no reply to {request}")

    def send_record(self, ids=(1, 2, 3), number=9):
        """The peer's record names only itself, so peer 2 sends it a later one with these members."""
        own = self.ask(90, "GetMembers", {})
        members = [{"id": id, "disk": own["disk"] if id == 1 else id, "address": address, "priority": 1, "part": "voter"}
                   for id, address in self.addresses.items() if id in ids]
        text = json.dumps({"history": own["history"], "term": 5, "number": number, "phase": "settled", "members": members},
                          separators=(",", ":")).encode()
        self.standing = {key: own[key] for key in ("configuration", "layout", "history")}
        self.standing |= {"disk": 2, "membersTerm": 5, "membersNumber": number}

        def is_saved():
            for offset in range(0, len(text), 384):
                args = {"offset": offset, "bytes": len(text), "data": base64.b64encode(text[offset:offset + 384]).decode()}
                request = {"v": 1, "cluster": "demo", "seq": 0, "rpc": "SetMembers", "args": args, "from": 2, "to": 1}
                self.sockets[1].sendto(json.dumps(request | self.standing).encode(), ("127.0.0.1", self.ports[0]))
            reply = self.ask(91, "GetMembers", {})
            return reply["membersNumber"] == number and not reply.get("membersUnsaved")
        wait(is_saved, "the peer saves the record")


def conversation(stage, messages):
    """A follower's reply to each message."""
    return [{"rpc": rpc, "args": args, "reply": stage.ask(number, rpc, args)}
            for number, (rpc, args) in enumerate(messages)]


def series(text):
    """The series in Prometheus's text format, each with its labels, but without the number of the version."""
    text = re.sub(r'version="[^"]*"', 'version=""', text)
    return [(name, set(re.findall(r'\w+="[^"]*"', labels)))
            for name, labels in re.findall(r"^(\w+)\{(.*)\}", text, re.MULTILINE)]


def includes(new, old, place):
    """Checks that everything old still exists with the same type; null stands for any type."""
    if isinstance(old, dict):
        for key, value in old.items():
            check(key in new, f"{place}.{key} is missing")
            includes(new[key], value, f"{place}.{key}")
    elif isinstance(old, list):
        check(isinstance(new, list) and (new or not old), f"{place} is {new}")
        for one in new if old else []:
            includes(one, old[0], f"{place}[]")
    elif old is not None and new is not None:
        check(isinstance(new, type(old)), f"{place} is {new!r}, and was {old!r}")


def sample(name):
    with open(f"{HERE}/{name}/sample.json", encoding="utf-8") as file:
        return json.load(file)


def reads_its_data(programs, name):
    """A peer remembers its term, and what it may vote for."""
    with Stage(programs, f"{HERE}/{name}/data") as stage:
        stage.wait_until_it_leads()
        term = json.loads(stage.run("raftctl leader --json")[1])["term"]
        check(term == sample(name)["term"] + 1, f"it leads term {term}")


def keeps_its_store(programs, name):
    """A peer still has every key, with its revision, from a snapshot and from the entries after it."""
    if "store" not in sample(name):
        return
    with Stage(programs, f"{HERE}/{name}/data") as stage:
        stage.wait_until_it_leads()
        found = stage.run("raftctl export")[1].splitlines()
        check(found == sample(name)["store"], f"the store is {found}")


def keeps_its_pause(programs, name):
    """A leader that was stopped during a pause is still paused, until the operator resumes."""
    if not sample(name).get("paused"):
        return
    with Stage(programs, f"{HERE}/{name}/data") as stage:
        stage.wait_until_it_leads()
        check(stage.is_paused(), "the pause is lost")
        stage.control("resume", "--timeout", "20s")
        check(not stage.is_paused(), "the pause does not end")


def keeps_its_stop(programs, name):
    """A follower that has heard of a stop by the operator begins paused when it is elected, and has its store."""
    if "stoppedTerm" not in sample(name):
        return
    with Stage(programs, f"{HERE}/{name}/stopped") as stage:
        stage.wait_until_it_leads()
        term = json.loads(stage.run("raftctl leader --json")[1])["term"]
        check(term == sample(name)["stoppedTerm"] + 1, f"it leads term {term}")
        check(stage.is_paused(), "the stop is lost")
        found = stage.run("raftctl export")[1].splitlines()
        check(found == sample(name)["store"], f"the store is {found}")
        stage.control("resume", "--timeout", "20s")
        stage.stop(1)
        stage.start_peer(1)
        stage.wait_until_it_leads()
        check(not stage.is_paused(), "the stop does not end")


def flags_in(text):
    return sorted(set(re.findall(r"--[a-z][a-z-]*", text)))


def flags_of_usages(stage):
    """The flags in the usage of each program and command, by the command line that prints it."""
    commands = re.findall(r"^  ([a-z]+)  ", stage.run("raftctl --help")[1], re.MULTILINE)
    lines = ["raftd --help", "raftsim --help", *(f"raftctl help {command}" for command in commands)]
    return {line: flags_in(stage.run(line)[1].split("usage: ", 1)[-1].split("\n\n")[0]) for line in lines}


def offers_its_flags(programs, name):
    """Covers the flags of commands such as `init`, which cannot run here because they change the machine."""
    for line, flags in sample(name)["flags"].items():
        program, *arguments = line.split()
        if os.path.exists(f"{programs}/{program}"):
            found = flags_in(subprocess.check_output([f"{programs}/{program}", *arguments], text=True))
            check(set(flags) <= set(found), f"{line} lacks {sorted(set(flags) - set(found))}")


def understands_its_commands(programs, name):
    with Stage(programs) as stage:
        stage.wait_until_it_leads()
        for line, status in sample(name)["commands"].items():
            if os.path.exists(f"{programs}/{line.split()[0]}"):
                found = stage.run(line)[0]
                check(found == status, f"{line}: status {found}, and was {status}")
        for line, output in sample(name)["json"].items():
            includes(json.loads(stage.run(line)[1]), output, line)
        found = series(stage.run("raftctl metrics")[1])
        for metric, labels in series(sample(name)["metrics"]):
            check(any(metric == one and labels <= others for one, others in found), f"{metric}{labels}")


def answers_its_datagrams(programs, name):
    with Stage(programs, f"{HERE}/{name}/data", others=2) as stage:
        stage.send_record()
        recorded = sample(name)["datagrams"]
        for before, now in zip(recorded, conversation(stage, [(one["rpc"], one["args"]) for one in recorded])):
            includes(now["reply"], before["reply"], before["rpc"])


def long_state(programs):
    """The state of a leader whose health check has printed too much for one reply, joined from its pieces."""
    def state_between_runs():
        whole = stage.ask(0, "GetState", {}, size=768).get("whole")
        if not whole:
            return None
        pieces = [stage.ask(1 + offset, "GetStatePiece", {"report": whole["report"], "from": offset}, size=768)
                  for offset in range(0, whole["bytes"], 384)]
        state = json.loads(b"".join(base64.b64decode(piece["data"]) for piece in pieces))
        return state if "lease" in state and state["command"]["state"] == "backing-off" else None

    with Stage(programs, flags=["--check-command", "seq 400; false", "--check-grace", "1s", "--", "sleep", "1d"]) as stage:
        return wait(state_between_runs, "a long state", 60)


def sends_its_long_state(programs, name):
    includes(long_state(programs), sample(name)["longState"], "the long state")


def fill_store(stage):
    """Writes until the peer has taken a snapshot, and then a little more."""
    stage.control("put", "a", "1")
    stage.control("put", "job/last slot", "2026-12-22 π")
    while "snapshot" not in json.loads(stage.run("raftctl state --json")[1])[0]:
        stage.control("put", "big", "z" * 20_000)
    stage.run("raftctl delete big")
    stage.control("put", "c", "", "--create")
    stage.control("put", "c", "3")


def record_stop(programs, folder):
    """Records the data of a follower whose leader has announced a stop by the operator, and returns its term."""
    with Stage(programs, f"{folder}/data", others=2) as stage:
        stage.send_record()
        state = stage.ask(0, "GetState", {})
        stage.ask(1, "AppendEntries", {"term": 7, "leaderId": 2, "prevLogIndex": state["lastLogIndex"],
                                       "prevLogTerm": state["lastLogTerm"], "leaderCommit": 0, "entries": [],
                                       "stopped": True})
        # As the only member, the peer can later be elected without any other.
        stage.send_record(ids=[1], number=10)
        stage.stop(1)
        shutil.copytree(stage.data, f"{folder}/stopped", dirs_exist_ok=True)
    return 7


def record(name, programs):
    """Records the sample of a release."""
    folder = f"{HERE}/{name}"
    os.makedirs(folder, exist_ok=True)
    with Stage(programs) as stage:
        stage.wait_until_it_leads()
        found = {
            "term": json.loads(stage.run("raftctl leader --json")[1])["term"],
            "commands": {line: status for line in COMMANDS if (status := stage.run(line)[0]) != USAGE},
            "json": {line: json.loads(stage.run(line)[1]) for line in COMMANDS if "ctl" in line and "--json" in line},
            "metrics": stage.run("raftctl metrics")[1],
            "flags": flags_of_usages(stage),
        }
        fill_store(stage)
        found["store"] = stage.run("raftctl export")[1].splitlines()
        stage.control("pause")
        found["paused"] = stage.is_paused()
        stage.stop(1)
        shutil.copytree(stage.data, f"{folder}/data", dirs_exist_ok=True)
    found["longState"] = long_state(programs)
    found["stoppedTerm"] = record_stop(programs, folder)
    with Stage(programs, f"{folder}/data", others=2) as stage:
        stage.send_record()
        found["datagrams"] = conversation(stage, [*MESSAGES, ("GetMembers", {})])
    for one in found["datagrams"]:
        # A peer sends this field only just after it has lost its leader, so a slow test would miss it.
        one["reply"].pop("opposesRecovery", None)
    with open(f"{folder}/sample.json", "w", encoding="utf-8") as file:
        json.dump(found, file, indent=1)


def main():
    if sys.argv[1] == "--record":
        return record(sys.argv[2], os.path.abspath(sys.argv[3]))
    for name in sorted(one for one in os.listdir(HERE) if os.path.isdir(f"{HERE}/{one}/data")):
        tests = [reads_its_data, keeps_its_store, keeps_its_pause, keeps_its_stop]
        if "commands" in sample(name):
            tests += [offers_its_flags, understands_its_commands, answers_its_datagrams, sends_its_long_state]
        for test in tests:
            test(os.path.abspath(sys.argv[1]), name)
            print(f"{name}: {test.__name__.replace('_', ' ')}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
