#!/usr/bin/env python3
"""Types the manual's whole life of a cluster with no editor, on five machines with a real systemd and Debian's nginx.

It begins with the README's example, and ends by writing the files of a cluster by hand. It types every block that is
marked as `sh`, except those of other tests, and compares every sample of output.

usage: walk.py BIN DEB...    (as for start.py)

Skipped, with a message, if such machines cannot be made.
"""

import collections
import json
import re
import sys
import time

from hosts import Manual, read, run_parts, samples
from moves import CLEAR, MOVE
from ssh import ACCOUNT, provide_account
from start import ADDRESS, REHEARSE, SECTIONS, Client, Start, has_address, nginx_processes, runs_nginx
from systemd import check, wait

CONFIG = "/etc/raft/web.json"
KEYS = "/etc/raft/web.key"
NGINX = "/etc/nginx/nginx.conf"
README = samples.MANUAL.parents[1] / "README.md"
GATE = "/etc/systemd/system/nginx.service.d/raft-web.conf"
BY_HAND = "Write the files by hand"
DEPLOY = "Deploy a new version"

# Without its start page, nginx runs but answers the health check with 403.
BREAK_THE_PAGE = "mv /var/www/html/index.nginx-debian.html /root"
REPAIR_THE_PAGE = "mv /root/index.nginx-debian.html /var/www/html"
# A restart makes the peer forget the failure, for which `wait --ready` would wait 10 s.
FORGET_THE_FAILURE = "systemctl restart raftd@web && raftctl members --wait"

# start.py waits for the default timing.
QUICKLY = " --election-timeout 700ms"


class Walk(Start):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.manual = Manual(
            lambda page, title: page in ("Start.md", "Install.md", "Changes.md", "Maintenance.md", "Recovery.md",
                                         "Security.md") and title not in (*SECTIONS[2:], MOVE, CLEAR))
        [self.init] = [text.strip() for _, _, text in samples.blocks(README) if text.startswith("raftctl init")]
        self.file = json.loads(self.manual.block(BY_HAND, "json"))

    @property
    def first(self):
        return self.hosts[0]

    def ask(self, address):
        if self.client:
            self.client.is_asking = False
        self.client = Client(address, pause=0.1)

    def create(self, init):
        self.ask(ADDRESS)
        self.first.type(init)
        self.watch.hosts = list(self.hosts)
        self.settles()
        self.first.type("raftctl --timeout 30s put cursor 42")

    def update(self, section, holding=""):
        """Types a change, and checks that it is complete."""
        self.type(self.first, section, holding)
        self.settles()
        findings = self.first.type("raftctl --timeout 30s check --json")
        check("needsRestart" not in findings, findings)

    def undisturbed(self, action):
        """Runs an action, through which nginx must keep its processes."""
        leader = self.leader()
        processes = nginx_processes(leader)
        action()
        check(self.settles() is leader and nginx_processes(leader) == processes, "nginx keeps its processes")

    def send_the_files(self):
        self.undisturbed(lambda: self.type(self.first, "Change the configuration"))

    def leader(self):
        return self.host(f"db{self.first.type('raftctl wait --ready').split()[0]}")

    def restart_in_turn(self, section="Restart all peers"):
        leader = self.leader()
        for host in sorted(self.hosts, key=lambda host: host is leader):
            self.type(host, section)

    def starts(self):
        """Counts how often nginx has started on each machine."""
        return collections.Counter(
            {host.name: host.type("journalctl --sync; journalctl -u nginx").count("Started ") for host in self.hosts})

    def drain_line(self, monitor):
        """Returns the command with which the manual tries a new version, with another number of seconds to watch."""
        [line] = self.manual.commands(DEPLOY, "--monitor")
        return re.sub(r"--monitor \S+", f"--monitor {monitor}s", line)

    def has_members(self, names):
        said = self.first.type("raftctl members --wait")
        check(f"the members are {names}, as in {CONFIG}" in said, said)

    def keys(self):
        return {peer.get("key") for peer in json.loads(self.first.enter("raftctl", "state", "--json").stdout)}

    def put_file(self, **settings):
        self.file.update(settings)
        for host in self.hosts:
            host.write(CONFIG, json.dumps(self.file))


def is_plain(host, runs, places="/etc/raft /etc/systemd/system", kept=""):
    """Checks that no file of the cluster is left except `kept`, and whether nginx is enabled and runs."""
    left = host.type(f"find {places} -name '*web*'").strip()
    check(left == kept and not has_address(host), f"{host.name} keeps the address, or has the files: {left}")
    host.type("systemctl is-enabled nginx", status=0 if runs else 1)
    check(runs_nginx(host) == runs, f"whether nginx runs on {host.name}")


def install(walk):
    walk.install(1, 2, 3)


def a_wrong_init(walk):
    init = walk.init.replace("localhost", "localhost/helth")
    said = walk.first.type(f"{init}{QUICKLY} --check-grace 1s --check-failures 1", status=1)
    check("error: 404" in said, said)
    is_plain(walk.first, runs=True)


def the_right_init(walk):
    # The next step adds the README's check, as the manual's example of a change does.
    walk.create(re.sub(r" --check-command '.*'", QUICKLY, walk.init))


def the_init_of_the_readme(walk):
    walk.create(f"{walk.init} --election-timeout 1s")


def a_new_check(walk):
    walk.update("Change the service", "--check-command")
    check(all("curl -fsS localhost" in walk.type(host, "Show the current options") for host in walk.hosts),
          "all have the check")


def a_new_address(walk):
    walk.ask("10.0.1.98")
    walk.update("Replace or remove an option")
    check(not any(ADDRESS in host.type("ip address") for host in walk.hosts), "the old address is gone")


def another_timing(walk):
    walk.update("Change the timing")
    check(all("[1000, 2000]" in host.read(CONFIG) for host in walk.hosts), "all have the timing")


def five_machines(walk):
    walk.install(4, 5)
    walk.undisturbed(lambda: walk.set_up("Add machines"))
    walk.has_members("db1, db2, db3, db4 and db5")


def three_machines(walk):
    walk.lead_on("db5")
    walk.type(walk.first, "Remove machines")
    walk.has_members("db1, db2 and db3")
    for gone in walk.hosts.pop(), walk.hosts.pop():
        is_plain(gone, runs=False, places="/etc/systemd/system", kept=GATE)
        walk.watch.hosts.remove(gone)
        gone.cut_power()


def drain(walk):
    walk.type(walk.follower(), "Restart all peers")
    leader = walk.settles()
    walk.type(leader, "Work on a machine", "raftctl drain")
    check(not runs_nginx(leader), "it hands over")
    said = walk.type_line(leader, "raftctl state")
    check(f"run raftctl undrain {leader.name}" in said, said)
    walk.type(leader, "Work on a machine", "raftctl undrain")


def rehearse(walk):
    leader = walk.settles()
    walk.type(leader, REHEARSE)
    check(walk.settles() is leader, "the service is back")


def deploy_a_version_with_errors(walk):
    leader, trial = walk.host("db2"), walk.host("db1")
    walk.lead_on(leader.name)
    trial.type(BREAK_THE_PAGE)
    before = walk.starts()
    [line] = walk.manual.commands(DEPLOY, "--monitor")
    said = leader.type(line, status=1)
    check("the service on db1 failed its check: exited with status 22" in said, said)
    check("error: 403; db2 is not drained, and the service runs on db2" in said, said)
    is_rolled_back(walk, before)
    check("db3" not in walk.starts() - before, "no other follower gets a try")
    # db3 still has the old version, and could take over.
    leader.type("raftctl --timeout 30s check")
    trial.type(f"{REPAIR_THE_PAGE} && {FORGET_THE_FAILURE}")


def deploy_a_version_that_fails_later(walk):
    leader, trial = walk.host("db2"), walk.host("db1")
    walk.lead_on(leader.name)
    before = walk.starts()
    # The failure ends the command, so the long time costs nothing, and a busy machine cannot miss it.
    line = walk.drain_line(monitor=100)
    leader.begin(line)
    leader.read_until("is proven on db1", line)
    trial.type(BREAK_THE_PAGE)
    leader.result(line, status=1)
    is_rolled_back(walk, before)
    trial.type(f"{REPAIR_THE_PAGE} && {FORGET_THE_FAILURE}")


def is_rolled_back(walk, before):
    """Checks that db1 has had one try, and that db2 serves again and is not drained."""
    walk.client.hears(lambda name: name == "db2", "the old version runs again")
    starts = walk.starts() - before
    check(starts["db1"] == 1, f"the starts of nginx: {starts}")
    said = walk.first.enter("raftctl", "--timeout", "30s", "check").stdout
    check("drained" not in said, said)


def deploy_and_go_back(walk):
    leader = walk.host("db2")
    walk.lead_on(leader.name)
    leader.type(walk.drain_line(monitor=1))
    walk.type(leader, DEPLOY, "transfer")
    check(walk.settles() is leader, "the old version runs again")


def deploy(walk):
    leader, seconds = walk.host("db2"), 5
    walk.lead_on(leader.name)
    before, began = walk.starts(), time.monotonic()
    walk.manual.compare_output(DEPLOY, leader.type(walk.drain_line(monitor=seconds)), "--monitor")
    check(time.monotonic() - began > seconds, "the drain watches the new version")
    walk.type(leader, DEPLOY, "--ready")
    check(walk.settles().name == "db1" and walk.starts() - before == {"db1": 1}, "the service moves once, to db1")


def migrate(walk):
    leader = walk.settles()
    leader.write("/usr/local/bin/migrate", "#!/bin/sh\nsleep 0.5; ! systemctl is-active nginx\n", 0o755)
    walk.type(leader, "Stop the service for a migration")
    check(walk.settles() is leader, "the leader stays")


def drain_to_broken_followers(walk):
    leader = walk.settles()
    followers = [host for host in walk.hosts if host is not leader]
    good = leader.read(NGINX)
    for host in followers:
        host.write(NGINX, good + "nonsense\n")
    said = leader.type("raftctl drain", status=1)
    check(f"the drain of {leader.name} was undone" in said, said)
    walk.client.hears(lambda name: name == leader.name, "the old version runs again")
    # Right after a failure, the check fails for other reasons too, so this waits for the finding.
    walk.prints(leader, "raftctl check", "no other machine can take over")
    leader.type("raftctl --timeout 30s check", status=1)
    for host in followers:
        host.write(NGINX, good)
        host.type(FORGET_THE_FAILURE)


def edit_the_file(walk):
    before = walk.first.read(CONFIG)
    walk.first.write(CONFIG, before.replace("{", '{ "logLevel": "debug",', 1))
    walk.send_the_files()
    check(all("debug" in host.read(CONFIG) for host in walk.hosts), "all have the setting")
    # The next step carries this to the others.
    walk.first.write(CONFIG, before)


def rotate_the_key(walk):
    before = walk.keys()
    for step in "keygen", "1!G", "2,$d":
        walk.type(walk.first, "Rotate a key", step)
        walk.send_the_files()
    wait(lambda: len(walk.keys()) == 1 and not walk.keys() & before, "all sign with the new key")
    check(all(len(host.read(KEYS).split()) == 1 for host in walk.hosts), "the old key is gone")


def use_sudo(walk):
    provide_account(walk.hosts)
    walk.first.write(CONFIG, walk.first.read(CONFIG).replace("{", '{ "_with": "sudo",', 1))
    [line] = walk.manual.commands("Use sudo")
    walk.first.write("/tmp/session", f"ssh-add ~/key && {line}\n")
    walk.first.type(f"runuser -l {ACCOUNT} -c 'ssh-agent sh /tmp/session'")
    check(all("sudo" in host.read(CONFIG) for host in walk.hosts), "all have the comment")


def work_without_ssh(walk):
    """db3 takes the part of the workstation."""
    walk.first.write(CONFIG, walk.first.read(CONFIG).replace('"sudo"', '"a workstation"'))
    walk.first.type("systemctl reload raftd@web")
    [line] = walk.manual.commands("Work without ssh")
    for name in "db2", "db3":
        walk.host("db3").type(f"({line.replace('db2', name)}) </dev/null")
    check(all("a workstation" in host.read(CONFIG) for host in walk.hosts), "all have the comment")


def replace_a_disk(walk):
    walk.type(walk.follower(), "Replace a disk")


def two_are_down(walk):
    walk.lead_on("db2")
    for host in walk.hosts[1:]:
        host.cut_power()
    wait(lambda: "only 1 of 3 peers answers" in walk.first.enter("raftctl", "state").stdout, "there is no leader")
    check(not runs_nginx(walk.first), "no service without a majority")
    said = walk.first.type("raftctl recover", status=1)
    check("off for good, run raftctl update web db1, and then the commands that it prints" in said, said)
    said = walk.type(walk.first, "Recover from a lost majority", "update")
    check("There is no majority. Recover only if the silent machines are off" in said, said)
    said = walk.type(walk.first, "Recover from a lost majority", "--gone")
    check("the only member is db1; db1 leads term" in said, said)
    walk.client.hears(lambda name: name == "db1", "the service runs again")


def both_are_back(walk):
    for host in walk.hosts[1:]:
        host.switch_on()
    for host in walk.hosts[1:]:
        host.boot()
    walk.type(walk.first, "Bring the lost machines back")
    walk.has_members("db1, db2 and db3")
    check(walk.follower().type("raftctl --timeout 30s get cursor").strip() == "42", "the store has survived")


def the_plain_service(walk):
    walk.lead_on("db1")
    before = walk.starts().total()
    [last] = walk.manual.commands("Go back to the plain service")
    # The recovery could not know whether db4 and db5 had become members again.
    said = walk.first.type(last, status=1)
    check("Check db4 and db5" in said, said)
    said = walk.first.type(f"{last} --force")
    for host in walk.hosts:
        is_plain(host, runs=host is walk.first)
    check(walk.starts().total() == before + 1, f"nginx restarts once: {said}")
    check(not walk.watch.doubles, f"on two machines at once: {walk.watch.doubles}")
    walk.watch.hosts = []


# Files by hand -----------------------------------------------------------------------------------

def serves_once(walk):
    """Waits until only the leader listens at port 80, and returns it."""
    def listening():
        return [host for host in walk.hosts if ":0050 00000000:0000 0A" in read(f"/proc/{host.init}/net/tcp")]
    wait(lambda: [walk.leader()] == listening(), "the service runs on the leader, and nowhere else")
    walk.first.type("raftctl --timeout 30s check")
    return walk.leader()


def write_the_files(walk):
    walk.first.type("systemctl stop nginx")
    walk.type(walk.first, BY_HAND, "keygen")
    for host in walk.hosts[1:]:
        host.enter("install", "-m640", "-graft", "/dev/stdin", KEYS, given=walk.first.read(KEYS))
    walk.put_file(electionTimeoutMilliseconds=[700, 1400])
    for host in walk.hosts:
        host.write("/usr/local/bin/scheduler", '#!/bin/sh\nexec python3 -m http.server -b 0.0.0.0 "$2"\n', 0o755)
        host.write("/etc/systemd/system/raftd@web.service.d/service.conf", walk.manual.block(BY_HAND, "ini"))
        walk.type(host, BY_HAND, "--check")
    serves_once(walk)


def the_command_ends_with_a_frozen_peer(walk):
    leader = walk.leader()
    timeouts = {host: host.type("systemctl show --value -p WatchdogUSec raftd@web").strip() for host in walk.hosts}
    check(timeouts.pop(leader) == "2.500000s" and set(timeouts.values()) == {"0"}, f"a follower is watched: {timeouts}")
    peer = leader.type("systemctl show --value -p MainPID raftd@web").strip()
    command = leader.type("pgrep -f '^python3 -m http.server'").strip()
    leader.type(f"kill -STOP {peer} $(pgrep -P {peer})")
    wait(lambda: leader.enter("test", "-e", f"/proc/{command}").returncode, "the watchdog ends the command")
    walk.first.type("raftctl --timeout 30s wait --ready")
    serves_once(walk)


def switch_keys_off(walk):
    walk.put_file(unsigned="accepted")
    walk.restart_in_turn()
    walk.put_file(keyFile=None, unsigned=None)
    walk.restart_in_turn()
    check("have no signing key" in walk.first.type("raftctl --timeout 30s check"), "check passes with a warning")


def switch_keys_on_and_upgrade(walk):
    walk.put_file(bootstrap=False, keyFile="web.key", unsigned="accepted")
    walk.restart_in_turn()
    check("accept unsigned messages too" in walk.first.type("raftctl --timeout 30s check"), "check warns")
    check(len(walk.keys()) == 1 and None not in walk.keys(), "all sign with the key")
    walk.put_file(unsigned="refused")
    walk.restart_in_turn("Upgrade raft")
    serves_once(walk)


def upgrade_beside_the_old_package(walk):
    """The shell lists version 100.9 after 100.10, so dpkg gets the old package last."""
    leader = walk.leader()
    host = next(host for host in walk.hosts if host is not leader)
    host.type("dpkg-deb -R raft_1_all.deb files && rm raft_1_all.deb")
    for version in ("100.9", "100.10"):
        host.type(f"sed -i 's/^Version: .*/Version: {version}/' files/DEBIAN/control && dpkg-deb -Znone -b files .")
    host.type("dpkg -i raft_100.9_*.deb")
    said = walk.type(host, "Upgrade raft")
    check(host.type("dpkg-query --show raft").split() == ["raft", "100.10"], said)
    check(said.endswith(host.type("raftd --version")), said)
    serves_once(walk)


def move_and_prefer_a_peer(walk):
    leader = walk.leader()
    moved = next(host for host in walk.hosts if host is not leader)
    walk.file["peers"][moved.number - 1].update(address="10.0.1.20:7001", priority=2)
    walk.put_file()
    for host in set(walk.hosts) - {moved}:
        host.type("systemctl reload raftd@web")
    moved.set_address("10.0.1.20")
    walk.type(moved, "Restart all peers")
    walk.type(leader, "Change the peers by hand")
    check(serves_once(walk) is leader, "the leader stays")
    check("PRIORITY" in walk.type_line(leader, "raftctl state"), "the peers have the priority")


PARTS = {
    "service": [
        install, a_wrong_init, the_right_init, a_new_check, a_new_address, another_timing, rehearse, drain,
        deploy_a_version_with_errors, deploy_a_version_that_fails_later, deploy_and_go_back, deploy, migrate,
        drain_to_broken_followers, use_sudo, work_without_ssh],
    "machines": [
        install, the_init_of_the_readme, five_machines, three_machines, edit_the_file, rotate_the_key, replace_a_disk,
        two_are_down, both_are_back, the_plain_service, write_the_files, the_command_ends_with_a_frozen_peer,
        switch_keys_off, switch_keys_on_and_upgrade, upgrade_beside_the_old_package, move_and_prefer_a_peer],
}

if __name__ == "__main__":
    sys.exit(run_parts(Walk, PARTS))
