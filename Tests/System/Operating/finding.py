#!/usr/bin/env python3
"""Checks that the programs find the right peers and files while cluster.json and the peers disagree.

usage: finding.py RAFTD RAFTCTL [TEST...]

Skipped, with a message, if there are no network namespaces.
"""

import json
import os
import signal
import subprocess
import sys
import time

from network import INSIDE, Network, command, run_inside, why_not

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import Cluster, check, wait

HOSTS = range(1, 6)


class Stage(Cluster):
    """Three peers without keys, which the first leads. They share cluster.json, and read it when they are reloaded."""

    def __init__(self, programs, network):
        super().__init__(*programs, "finding", network=network, addresses={id: f"10.77.0.{id}:7001" for id in HOSTS},
                         electionTimeoutMilliseconds=[600, 900])

    def entry(self, id):
        return super().entry(id) | {"priority": 2 if id == 1 else 1}

    def launch(self):
        super().launch()
        self.control("members", "--wait")
        leader = json.loads(self.control("wait", "--json", "--timeout", "10s"))["id"]
        self.control("transfer", "--to", "1", "--timeout", "10s", on=leader)

    def say(self, host, line):
        """The status of a raftctl command, and all that it prints."""
        return self.attempt(host, *line.split(), "--timeout", "5s", stderr=subprocess.STDOUT)

    def expect(self, host, line, text="", status=0):
        found = self.say(host, line)
        check(found[0] == status and text in found[1], f"{line} on host {host} says {status} and {text!r}: {found}")
        return found[1]

    def drain_all(self, host):
        done = subprocess.run([*self.prefix(host), self.raftctl, "drain", "--all", "--config", self.directory,
                               "--timeout", "3s"], capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    def reload(self, *ids):
        for id in ids:
            count = self.log(id).count("uses the new file")
            self.peers[id].send_signal(signal.SIGHUP)
            wait(lambda id=id, count=count: self.log(id).count("uses the new file") > count, f"peer {id} reloads")

    def serve(self, host, port=7080):
        """Starts raftctl serve, and returns a function from a path to the response."""
        def get(path):
            with self.network.socket(host) as connection:
                connection.connect(("127.0.0.1", port))
                connection.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
                return connection.makefile().read()

        self.start(*self.prefix(host), self.raftctl, "serve", "--config", self.path("cluster.json"),
                   "--listen", f"127.0.0.1:{port}", stdout=subprocess.PIPE).stdout.readline()
        return get

    def finds_leader(self, *servers):
        self.expect(1, "leader --here")
        self.expect(1, "wait --here", "1 10.77.0.1:")
        self.expect(1, "metrics --here", "raft_term")
        self.expect(2, "leader --here", status=1)
        for get in servers:
            wait(lambda get=get: get("/leader").startswith("HTTP/1.1 200"), "/leader says yes", seconds=5)


def named_peer(stage):
    """A request for peer 3 changes no peer of the machine where it is typed."""
    stage.expect(2, "drain 3", "run this on 10.77.0.3", status=1)
    check("drained" not in stage.expect(2, "state"), "no peer is drained")


def omitted_leader(stage):
    """The leader is found on its machine, before and after the reload of a file that omits it."""
    earlier = stage.serve(1)
    stage.finds_leader(earlier)
    stage.configure([2, 3, 4])
    stage.finds_leader(earlier, stage.serve(1, 7081))
    stage.reload(1, 2, 3)
    stage.finds_leader(earlier, stage.serve(1, 7082))
    said = stage.drain_all(1)
    check("peer 1 is drained" in said, f"drain --all drains the leader: {said}")


def new_ports(stage):
    """All peers are found from the reload of a file with other ports until their restart."""
    earlier = stage.serve(1)
    stage.finds_leader(earlier)
    stage.addresses = {id: f"10.77.0.{id}:7002" for id in HOSTS}
    stage.configure()
    stage.reload(1, 2, 3)
    later = stage.serve(1, 7081)
    for restarted in (None, 3):
        if restarted:
            stage.stop(restarted)
            stage.start_peer(restarted)
        stage.expect(3, "wait", "1 10.77.0.1:7002")
        stage.finds_leader(earlier, later)
        wait(lambda: stage.expect(3, "metrics").count("raft_term{") == 3, "all peers give their metrics", seconds=5)
        stage.expect(3, "put colour red")
    stage.expect(1, "members", "peer 2 answers only at 10.77.0.2:7001", status=1)
    stage.expect(1, "check", "peer 2 answers only at 10.77.0.2:7001", status=1)
    stage.expect(2, "drain", "peer 2 is drained")


def pending_move(stage):
    """The leader is found although only the file of peer 3 gives it a future address."""
    stage.addresses[1] = "10.77.0.9:7001"
    stage.configure()
    stage.reload(3)
    stage.expect(3, "wait", "1 10.77.0.1:7001")
    stage.expect(3, "leader", "1 10.77.0.1:7001")
    for _ in range(5):
        stage.expect(2, "put colour red")


def removed_peer(stage):
    """A server forgets a removed peer, and follows its file if no peer answers, even if only /metrics is asked."""
    def served(path):
        return sum(line.startswith("raft_peer_reachable") for line in get(path).splitlines())

    stage.configure([1, 2])
    get = stage.serve(2)
    wait(lambda: '"id":3' in get("/state"), "the server asks the member that its file omits")
    stage.reload(1, 2, 3)
    # As the manual does it in Kubernetes, where a pod may still have the old file.
    status, text = run(stage, stage.raftctl, "members", "--wait", "--config", "/dev/stdin",
                       input=stage.read("cluster.json"))
    check(status == 0 and "the members are 1, 2, as" in text, f"members takes its file from a pipe: {text}")
    stage.stop(3)
    wait(lambda: served("/metrics") == 2, "the server forgets peer 3", seconds=10, pause=0.1)
    for id in (1, 2):
        stage.kill(id)
    stage.configure([2, 3])
    wait(lambda: '"id":3' in get("/state"), "the server reads its file", seconds=10, pause=0.1)


def old_machines(stage):
    """Two new machines answer for members that still run, and members names those instead of recover."""
    for id, host in ((2, 4), (3, 5)):
        stage.addresses[id] = stage.addresses[host]
    stage.configure()
    stage.reload(1, 2, 3)
    for id, host in ((2, 4), (3, 5)):
        stage.start(*stage.prefix(host), stage.raftd, "--config", stage.path("cluster.json"), "--id", str(id),
                    "--data-dir", stage.path(f"data-{host}"))
    wait(lambda: stage.say(1, "members")[1].count("new disk") >= 2, "the new machines answer")
    text = stage.expect(1, "members", "the old disk of peer 2 still runs at 10.77.0.2:7001", status=1)
    check("recover" not in text, f"members advises no recovery: {text}")


def drained_successor(stage):
    """If the only peer that stays is drained, members names that, although its file omits the leader."""
    stage.expect(2, "drain")
    stage.configure([2])
    stage.reload(1, 2, 3)
    wait(lambda: "no peer that stays would lead" in stage.say(2, "members")[1], "members gives the leader's reason")
    check("recover" not in stage.say(2, "members")[1], "members advises no recovery")


def run(stage, *words, **settings):
    done = subprocess.run([*stage.prefix(3), *words], cwd="/", capture_output=True, text=True, check=False, **settings)
    return done.returncode, done.stdout + done.stderr


def missing_right(stage):
    """The log, raftd --check and raftctl check warn of CAP_SETUID without CAP_KILL, and only of that."""
    warning, limited = "has CAP_SETUID without CAP_KILL", ["setpriv", "--bounding-set", "-kill", "--inh-caps", "-kill"]
    stage.stop(3)
    raftd = [stage.raftd, "--config", stage.path("cluster.json"), "--data-dir", stage.path("data-3")]
    checking = [*raftd, "--check", "--", "sleep", "600"]
    check(f"! raftd {warning}" in run(stage, *limited, *checking)[1], "--check warns")
    for rights, count in (("cap_setuid", 1), ("cap_kill cap_setuid", 0)):
        stage.write("bin/systemctl", f'#!/bin/sh\ncase $3 in *User) echo raft ;; *) echo {rights} ;; esac\n', 0o755)
        text = run(stage, *checking, env={"PATH": f"{stage.path('bin')}:{os.environ['PATH']}"})[1]
        check(text.count(warning) == count, f"--check judges a unit with {rights}: {text}")
    with open(stage.path("limited"), "wb") as log:
        stage.start(*stage.prefix(3), *limited, *raftd, "--", "sleep", "600", stderr=log)
    wait(lambda: warning in stage.read("limited"), "the log warns")
    wait(lambda: f"! peer 3 {warning}" in stage.say(1, "check")[1], "raftctl check warns", seconds=10)


def files_of_the_unit(stage):
    """Both programs work without flags beside a peer that runs with the paths of its unit."""
    for directory in ("/etc", "/var/lib"):
        command("mount", "-t", "tmpfs", "tmpfs", directory)
        os.mkdir(f"{directory}/raft")
    os.symlink(stage.path("cluster.json"), "/etc/raft/web.json")
    os.symlink(stage.path("data-3"), "/var/lib/raft/web")
    try:
        status, text = run(stage, stage.raftd, "--check", "--config", "/etc/raft/web.json")
        check(status == 0 and "/var/lib/raft/web: in use" in text, f"--check passes: {text}")
        for flags in ([], ["--cluster", "web"]):
            check(run(stage, stage.raftctl, "wait", "--timeout", "5s", *flags)[0] == 0, f"raftctl works with {flags}")
    finally:
        command("umount", "/etc", "/var/lib")


def cut_followers(stage):
    """The first request after a cut between the followers shows it, and drain --all moves nothing."""
    get = stage.serve(2)
    wait(lambda: 'raft_healthy{cluster="finding"} 1' in get("/metrics"), "all is well", seconds=5)
    check(get("/ready").startswith("HTTP/1.1 200"), "the first /ready finds this machine's peer")
    rule = ("to", "10.77.0.3", "sport", "7001", "dport", "7001", "blackhole")
    command(*stage.prefix(2), "ip", "rule", "add", *rule)
    # A path counts as open for a second after its last datagram.
    time.sleep(1.2)
    check('raft_healthy{cluster="finding"} 0' in get("/metrics"), "the first scrape shows the cut")
    check("its path to another follower is cut" in get("/ready"), "/ready names the cut")
    said = stage.drain_all(1)
    check("nothing was drained, because the path between peer 2 and peer 3 is cut" in said, said)
    command(*stage.prefix(2), "ip", "rule", "delete", *rule)
    wait(lambda: get("/ready").startswith("HTTP/1.1 200"), "the path is open again", seconds=5)


def refuse_file(stage, id):
    stage.write("cluster.json", "{")
    stage.peers[id].send_signal(signal.SIGHUP)
    wait(lambda: "configuration refused" in stage.log(id), f"peer {id} refuses the file")


def refused_reload(stage):
    """If a peer has refused a reload, members says so, although the members are those of the file."""
    refuse_file(stage, 2)
    stage.configure()
    for words in ("members", "members --json"):
        stage.expect(1, words, "peer 2 has refused its new file")


def refused_recovery(stage):
    """If a remaining peer has refused the file for a recovery, recover says so, whichever peer it asks."""
    stage.configure(HOSTS)
    stage.reload(1, 2, 3)
    for id in (4, 5):
        stage.start_peer(id)
    stage.control("members", "--wait", "--timeout", "30s")
    for id in (3, 4, 5):
        stage.kill(id)
    refuse_file(stage, 2)
    stage.configure([1, 2])
    stage.reload(1)
    for host, text in ((1, "peer 2 has refused a reload"), (2, "it has refused its new file")):
        wait(lambda host=host, text=text: text in stage.expect(host, "recover --gone 3,4,5", status=1), text)


def second_cluster(stage):
    """If the machines of a new file have founded a cluster, members --wait and check fail on the old ones."""
    places = {1: (4, 7001), 2: (5, 7001), 3: (5, 7002)}
    stage.addresses |= {id: f"10.77.0.{host}:{port}" for id, (host, port) in places.items()}
    stage.configure()
    for id, (host, _) in places.items():
        stage.start(*stage.prefix(host), stage.raftd, "--config", stage.path("cluster.json"), "--id", str(id),
                    "--data-dir", stage.path(f"new-{id}"))
    stage.control("members", "--wait", "--timeout", "30s", on=4)
    for id in places:
        stage.peers[id].send_signal(signal.SIGHUP)
    wait(lambda: "belongs to another cluster" in stage.say(1, "members")[1], "members names the other cluster")
    for line in ("members --wait", "check"):
        stage.expect(1, line, "belongs to another cluster", status=1)


def rotated_keys(stage):
    """A server that signs its questions follows a rotation of the keys."""
    old, new = (subprocess.check_output([stage.raftctl, "keygen"], text=True) for _ in range(2))
    stage.configure(keyFile="key")
    get = None
    for key in (old, new):
        stage.write("key", key, mode=0o600)
        for id in (1, 2, 3):
            stage.stop(id)
            stage.start_peer(id)
        stage.expect(2, "wait --ready")
        get = get or stage.serve(2)
        wait(lambda get=get: get("/ready").startswith("HTTP/1.1 200"), "the server is answered", seconds=10)


def inside(raftd, raftctl, *names):
    network = Network()
    for host in HOSTS:
        network.add(host)
    for test in (named_peer, omitted_leader, new_ports, pending_move, removed_peer, old_machines, drained_successor,
                 missing_right, files_of_the_unit, cut_followers, refused_reload, refused_recovery, second_cluster,
                 rotated_keys):
        if test.__name__ in names or not names:
            with Stage((raftd, raftctl), network) as stage:
                test(stage)
            print(f"finding: {test.__doc__}")
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:-1])
    if reason := why_not():
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
