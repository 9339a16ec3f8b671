"""Real raftd and the programs beside them, on loopback or in network namespaces, for tests in Python."""

import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time

SILENT = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}

IDS = (1, 2, 3)


def check(condition, words):
    """Fails with these words unless the condition holds."""
    if not condition:
        raise AssertionError(words)


def copy_script(directory):
    """Copies run-cluster.sh and its parts into a directory that stands for a checkout."""
    top, parts = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../.."), "Sources/Programs/run-cluster"
    shutil.copy(os.path.join(top, "run-cluster.sh"), directory)
    shutil.copytree(os.path.join(top, parts), os.path.join(directory, parts))


def free_ports(count, kind=socket.SOCK_STREAM):
    """Ports of the loopback interface that are free at the moment."""
    sockets = [socket.socket(socket.AF_INET, kind) for _ in range(count)]
    for one in sockets:
        one.bind(("127.0.0.1", 0))
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


def wait(act, words, seconds=30, pause=None):
    """Repeats `act` until it returns something true, and returns that.

    Most acts start a program, so the pause between them grows from 10 to 100 ms, unless it is given.
    """
    start = time.monotonic()
    end = start + seconds
    while time.monotonic() < end:
        value = act()
        if value:
            return value
        time.sleep(min(0.1, 0.01 + (time.monotonic() - start) / 20) if pause is None else pause)
    raise AssertionError(f"not within {seconds} s: {words}")


class Cluster:
    """Peers that run during a `with` block. If there is a `network`, peer N runs on its host N.

    Each raftd gets the `flags`, and cluster.json gets the `settings`. The default directory is temporary.
    """

    def __init__(self, raftd, raftctl, name, flags=(), *, directory=None, network=None, addresses=None,
                 **settings):
        self.raftd, self.raftctl = os.path.abspath(raftd), os.path.abspath(raftctl)
        self.name, self.flags, self.network, self.settings = name, flags, network, settings
        self.temporary = None if directory else tempfile.TemporaryDirectory()
        self.directory = directory or self.temporary.name
        self.addresses = addresses or {
            id: f"127.0.0.1:{port}" for id, port in zip(IDS, free_ports(len(IDS), socket.SOCK_DGRAM))}
        self.peers, self.others = {}, []

    def __enter__(self):
        try:
            self.launch()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.close()
        if self.temporary:
            self.temporary.cleanup()

    def launch(self):
        """Starts the programs with which the test begins."""
        self.configure()
        for id in IDS:
            self.start_peer(id)

    def close(self):
        """Ends all programs, and fails if one of them has to be killed."""
        processes, killed = [*self.others, *self.peers.values()], []
        for process in processes:
            process.terminate()
        for process in processes:
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
                killed.append(process.args)
        check(not killed, f"still running 30 s after SIGTERM: {killed}")

    def path(self, name):
        return os.path.join(self.directory, name)

    def read(self, name):
        with open(self.path(name), encoding="utf-8") as file:
            return file.read()

    def write(self, name, text, mode=0o644):
        """Writes a file in place, so a program that has mounted it sees the new text."""
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w", encoding="utf-8") as file:
            os.chmod(file.name, mode)
            file.write(text)

    def configure(self, ids=IDS, **settings):
        """Writes cluster.json with these peers."""
        self.write("cluster.json", self.file(ids, **settings))

    def file(self, ids, **settings):
        """The text of a cluster file. Peers on several hosts go without a key on purpose, unless they are given one."""
        settings = self.settings | settings
        if self.network and "keyFile" not in settings:
            settings = {"unsigned": "accepted"} | settings
        return json.dumps({"cluster": self.name, **settings, "peers": [self.entry(one) for one in ids]})

    def entry(self, id):
        """A peer's entry in cluster.json."""
        return {"id": id, "address": self.addresses[id]}

    def prefix(self, id):
        """The words that run a program on a peer's machine."""
        return self.network.prefix(id) if self.network else []

    def start(self, *arguments, **settings):
        """Starts a program that ends with the cluster."""
        self.others.append(subprocess.Popen(arguments, cwd=self.directory, **SILENT | settings))
        return self.others[-1]

    def start_peer(self, id, *flags):
        """Starts a peer. All peers append their standard output to the file "output"."""
        with open(self.path("output"), "ab") as output, open(self.path(f"log-{id}"), "ab") as log:
            self.peers[id] = subprocess.Popen(
                [*self.prefix(id), self.raftd, "--config", self.path("cluster.json"), "--id", str(id),
                 "--data-dir", self.path(f"data-{id}"), *flags, *self.flags],
                cwd=self.directory, stdin=subprocess.DEVNULL, stdout=output, stderr=log)

    def log(self, id):
        return self.read(f"log-{id}")

    def stop(self, id):
        """Ends a peer with SIGTERM, and checks its exit status."""
        self.peers[id].terminate()
        check(self.peers[id].wait(20) == 0, f"peer {id} stops")

    def kill(self, id):
        """Ends a peer with kill -9."""
        self.peers[id].kill()
        self.peers[id].wait()

    def attempt(self, id, *arguments, **settings):
        """Runs `raftctl` on a peer's machine, and returns its status and its output."""
        done = subprocess.run([*self.prefix(id), self.raftctl, *arguments, "--config", self.path("cluster.json")],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              text=True, timeout=60, **settings)
        return done.returncode, done.stdout

    def control(self, *arguments, on=1):
        """Runs `raftctl`, which must succeed, and returns its output."""
        return self.attempt(on, *arguments, check=True)[1]


class ServedCluster(Cluster):
    """Three peers, each with its command if there is one, and a `raftctl serve` for each."""

    def __init__(self, directory, raftd, raftctl, name, command=lambda id: []):
        super().__init__(raftd, raftctl, name, directory=directory)
        self.command, self.ports, self.servers = command, dict(zip(IDS, free_ports(3))), {}

    def launch(self):
        self.configure()
        for id in IDS:
            self.start_peer(id)
            self.start_server(id)

    def start_peer(self, id):
        command = self.command(id)
        super().start_peer(id, *(["--", *command] if command else []))

    def start_server(self, id):
        self.servers[id] = self.start(
            self.raftctl, "serve", "--json", "--config", "cluster.json", "--here", str(id),
            "--listen", f"127.0.0.1:{self.ports[id]}", stdout=subprocess.PIPE)
        check(json.loads(self.servers[id].stdout.readline()) ==
              {"url": f"http://127.0.0.1:{self.ports[id]}/"}, "the server says where it serves")

    def get(self, id, path, method="GET"):
        """The response of the server beside a peer, and its body."""
        return get(self.ports[id], path, method)

    def leaders(self):
        """The peers whose /leader answers with 200."""
        return [id for id in IDS if self.get(id, "/leader")[0].status == 200]

    def term(self):
        """The leader's term."""
        return next(peer["term"] for peer in json.loads(self.get(1, "/state")[1])
                    if peer.get("isLeader"))

    def wait_for_leader(self, other_than=None):
        """Waits for a peer that leads and holds the lease, and returns its id."""
        def leader():
            leaders = self.leaders()
            if len(leaders) > 1:
                # A server's answer about its peer may be 100 ms old.
                time.sleep(0.2)
                leaders = self.leaders()
            check(len(leaders) < 2, f"two leaders hold a lease: {leaders}")
            return leaders[0] if leaders and leaders[0] != other_than else None
        return wait(leader, "a leader with a lease")


def get(port, path, method="GET"):
    """A response, and its body."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response, response.read()
    finally:
        connection.close()
