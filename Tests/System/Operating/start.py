#!/usr/bin/env python3
"""Types "Get started" on machines with a real systemd and Debian's nginx, and takes the cluster through every fault.

All the while, a client on another machine asks the floating address, which may never be on two machines. The same
holds for nginx, from the moment at which the cluster runs its unit.

usage: start.py BIN DEB...    (a directory with raftd, raftctl and raftsim, or a Debian package of them; and the
                               packages from apt-get download nginx nginx-common)

Skipped, with a message, if such machines cannot be made.
"""

import itertools
import json
import os
import re
import socket
import statistics
import sys
import threading
import time

from hosts import Host, Manual, boot_alike, call, read, run_parts, samples
from ssh import provide_ssh
from systemd import check, wait

ADDRESS = "10.0.1.99"
NIGHTLY = "Run a job once a night"
PACKAGE = "Put the package on each machine"
CREATE = "Start the cluster on three machines"
FAILOVER = "Try a failover"
REHEARSE = "Prove that every machine can take over"
MOVE_THE_UNIT = "Move the service too"
WAY_BACK = "Go back to moving only the address"
RESCUE = "Rescue the store from a surviving peer"
START_OVER = "Start over with a new cluster"
# walk.py follows the first two sections as well, and all sections that are not listed here.
SECTIONS = (PACKAGE, REHEARSE, CREATE, FAILOVER, MOVE_THE_UNIT, "Replace a machine", NIGHTLY, RESCUE, START_OVER,
            WAY_BACK, "Uninstall")

# How often a hand-over and a crash are repeated, for steadier figures. The client then asks every 2 ms, not 20,
# and the parts run one after the other.
ROUNDS = int(os.environ.get("ROUNDS", "1"))


class Client(threading.Thread):
    """Asks an address again and again, and notes when which machine has answered.

    A test that does not measure the gaps saves processor time with a longer `pause` between the requests.
    """

    def __init__(self, address, pause=0.002 if ROUNDS > 1 else 0.02):
        super().__init__(daemon=True)
        self.address, self.pause, self.answers, self.is_asking = address, pause, [], True
        self.start()

    def run(self):
        while self.is_asking:
            try:
                # A lost SYN would be repeated only after a second.
                with socket.create_connection((self.address, 80), timeout=0.01) as connection:
                    connection.settimeout(0.05)
                    connection.sendall(b"GET /name HTTP/1.0\r\n\r\n")
                    if found := re.search(rb"\r\n\r\n(db\d)", connection.recv(4096)):
                        self.answers.append((time.monotonic(), found[1].decode()))
            except OSError:
                pass
            time.sleep(self.pause)

    def hears(self, is_wanted, words):
        """Waits for a new answer from a machine whose name is wanted, and returns its time."""
        count = len(self.answers)
        return wait(lambda: next((at for at, name in self.answers[count:] if is_wanted(name)), None), words, 60)

    def gap(self, begin, end):
        """The longest time without an answer, in milliseconds."""
        times = [at for at, _ in self.answers if begin <= at <= end]
        return 1000 * max(later - earlier for earlier, later in itertools.pairwise(times))


def find_nginx(host):
    processes = read(f"{host.process.group}/system.slice/nginx.service/cgroup.procs").split()
    return (process for process in processes if read(f"/proc/{process}/comm") == "nginx\n")


def nginx_processes(host):
    return set(find_nginx(host))


def runs_nginx(host):
    return any(find_nginx(host))


def has_address(host):
    """Whether it has ADDRESS, or the one by which the manual replaces that."""
    return bool(re.search(r"-- 10\.0\.1\.9[89]\n", read(f"/proc/{host.init}/net/fib_trie")))


class Watch(threading.Thread):
    """Looks at the members again and again, and notes what it finds on two of them."""

    def __init__(self):
        super().__init__(daemon=True)
        self.hosts, self.doubles, self.looks, self.pause = [], set(), 0, 0.02
        # The tests for what only the leader may have.
        self.exclusive = (runs_nginx, has_address)
        self.start()

    def run(self):
        while True:
            for has in self.exclusive:
                found = [host for host in list(self.hosts) if has(host)]
                # A move between two readings looks like two holders, unless the first one is read again.
                if len(found) > 1 and has(found[0]):
                    self.doubles.add(f"{has.__name__}: {[host.name for host in found]}")
            self.looks += 1
            time.sleep(self.pause)


class Start:
    """The machines, the client and the watch."""

    def __init__(self, place, package, *nginx):
        self.manual = Manual(lambda _, title: title in SECTIONS)
        self.place, self.package, self.nginx = place, package, nginx
        self.hosts, self.client, self.watch = [], None, Watch()

    def install(self, *numbers):
        """Boots new machines, and installs both packages; Debian starts nginx then."""
        def type_the_installation(host):
            for path in self.nginx:
                host.copy(path)
            host.type("dpkg -i nginx*.deb")
            host.copy(self.package, "raft_1_all.deb")
            self.type(host, PACKAGE)
        hosts = boot_alike(self.place, numbers, type_the_installation)
        for host in hosts:
            host.write("/var/www/html/name", host.name)
        check(all(map(runs_nginx, hosts)), "Debian has started nginx")
        provide_ssh(hosts)
        self.hosts = sorted(self.hosts + hosts, key=lambda host: host.number)

    def host(self, name):
        return next(host for host in self.hosts if host.name == name)

    def type(self, host, section, holding=""):
        printed = "".join(self.type_line(host, line) for line in self.manual.commands(section, holding))
        self.manual.compare_output(section, printed, holding)
        return printed

    def type_line(self, host, line):
        """Types a line. The test takes the part of an ssh in it, so that it watches a machine once that has joined."""
        if "ssh " in line and " && " in line:
            return "".join(self.type_line(host, part) for part in line.split(" && "))
        if not (remote := re.fullmatch(r"(?:(.*) \| )?ssh (?:-n )?(\S+) (.*)", line)):
            # The default timeouts are too short for a machine that is building beside this test.
            return host.type(re.sub(r"^raftctl (transfer|state|history)", r"\g<0> --timeout 30s", line))
        given = host.enter("sh", "-c", remote[1]).stdout if remote[1] else ""
        other = self.host(remote[2])
        done = other.enter("sh", "-c", remote[3], given=given)
        check(done.returncode == 0, f"{line}: status {done.returncode}: {done.stdout}")
        if other not in self.watch.hosts:
            self.watch.hosts.append(other)
        return done.stdout

    def prints(self, host, line, words):
        """Repeats a command that changes nothing until it prints these words, whatever its exit status."""
        wait(lambda: words in host.enter("sh", "-c", line).stdout, f"{line} prints {words!r}", 30)

    def shows(self, host, section, holding="", seconds=20):
        """Repeats commands that change nothing until they print the section's sample, whatever their exit status."""
        lines, sample = self.manual.commands(section, holding), self.manual.block(section, "text")
        end = time.monotonic() + seconds
        while True:
            # A terminal would wrap long lines.
            printed = "".join(host.enter("sh", "-c", line).stdout for line in lines)
            if not samples.differences(sample, printed) or time.monotonic() > end:
                break
            time.sleep(0.2)
        if os.environ.get("SHOW"):
            print(f"--- {section}, on {host.name}:\n{printed}")
        self.manual.compare(section, printed)

    def set_up(self, section, holding="--everywhere"):
        """Types a block on db1 after which all machines are members, and watches them from then on."""
        said = self.type(self.hosts[0], section, holding)
        self.watch.hosts = list(self.hosts)
        return said

    def run_printed_commands(self, said):
        """Runs the commands that `update` or `init` has printed on the first machine, and returns their output."""
        lines = re.findall(r"^  (\S.*)$", said.partition("Next, run:")[2], re.MULTILINE)
        check(lines, f"no commands are printed: {said}")
        return "".join(self.type_line(self.hosts[0], line) for line in lines)

    def settles(self):
        """Waits until the cluster can lose any machine, and returns the only one that serves."""
        def serving():
            leader = self.host(self.hosts[0].type("raftctl wait --ready").split()[1].removesuffix(":7001"))
            self.client.hears(bool, "a machine answers the client")
            holders = [[host for host in self.hosts if has(host)] for has in self.watch.exclusive]
            return holders == [[leader]] * len(holders) and self.client.answers[-1][1] == leader.name and leader
        # A machine that stalls loses its lease, so the leader may change at any time.
        leader = wait(serving, "only the leader serves", 60)
        check(not self.watch.doubles, f"on two machines at once: {self.watch.doubles}")
        return leader

    def lead_on(self, name):
        """Moves the service to this machine, and returns the machine."""
        host = self.host(name)
        if self.settles() is not host:
            self.type_line(host, f"raftctl transfer --to {name}")
        check(self.settles() is host, f"{name} leads")
        return host

    def follower(self):
        leader = self.settles()
        return next(host for host in reversed(self.hosts) if host is not leader)

    def moves(self, fault):
        """Lets a fault hit the leader, and returns that machine and the client's gap."""
        leader = self.settles()
        begin = self.client.answers[-1][0]
        fault(leader)
        end = self.client.hears(lambda name: name != leader.name, "another machine answers")
        return leader, self.client.gap(begin, end)

    def survives(self, fault):
        """Lets a fault hit the leader, and checks that nginx keeps its processes."""
        leader = self.settles()
        processes, begin = nginx_processes(leader), self.client.answers[-1][0]
        fault(leader)
        # By then, every lease from before the fault has run out.
        time.sleep(3)
        check(self.settles() is leader and nginx_processes(leader) == processes, "nginx keeps its processes")
        return f"the client's gap is {self.client.gap(begin, time.monotonic()):.0f} ms"


def median(gaps):
    return f"{statistics.median(gaps):.0f} ms" + (f" ({min(gaps):.0f} to {max(gaps):.0f})" if gaps[1:] else "")


def install(start):
    # This script has every kind of failover, so it looks more often than the others.
    start.watch.pause = 0.004
    start.install(1, 2, 3)


def restart_nginx_alone(start):
    """Measures what no cluster can beat: nginx's own stop and start, as a client sees them."""
    host = start.hosts[0]
    client, gaps = Client(host.address), []
    for _ in range(ROUNDS):
        begin = client.hears(bool, "nginx answers")
        host.type("systemctl reset-failed nginx; systemctl restart nginx")
        gaps.append(client.gap(begin, client.hears(bool, "nginx answers again")))
    client.is_asking = False
    return f"the client's gap in systemctl restart nginx is {median(gaps)}"


def init_advises_how_to_begin_without_the_server(start):
    host = start.hosts[0]
    init = f"raftctl init early db1 --election-timeout 1s --floating-ip {ADDRESS}/24"
    host.type("systemctl stop nginx")
    said = host.type(f"{init} --check-command 'curl -fsS localhost'", status=1)
    check("curl: (7)" in said and "untried" not in said, said)
    host.type(f"{init} && systemctl start nginx")
    start.run_printed_commands(host.type(re.search("run: (raftctl update .*)", said)[1]))
    start.prints(host, "raftctl state", "check passes")
    host.type("raftctl leave early --undo")


def one_command(start):
    start.client = Client(ADDRESS)
    start.watch.exclusive = (has_address,)
    start.watch.hosts = list(start.hosts)
    processes = list(map(nginx_processes, start.hosts))
    said = start.type(start.hosts[0], CREATE)
    start.settles()
    check(list(map(nginx_processes, start.hosts)) == processes, "nginx keeps its processes on every machine")
    key = start.hosts[0].read("/etc/raft/web.key").strip()
    for host in start.hosts:
        check(key not in said + host.type("journalctl --no-pager; systemctl cat raftd@web"), "the key stays secret")
    start.hosts[0].type("raftctl --timeout 30s check")


def the_address_leaves_a_stopped_nginx(start):
    start.type(start.follower(), FAILOVER, "curl")
    follower = start.follower()
    follower.type("stty columns 80")
    start.type(follower, FAILOVER, "state")
    follower.type("stty columns 0")
    former, gap = start.moves(lambda leader: start.type(leader, FAILOVER, "stop"))
    start.prints(former, "raftctl state", "can lose 1 more peer")
    start.type(former, FAILOVER, "check")
    former.type("raftctl metrics --here --timeout 30s | grep '^raft_check_passing.* 0$'")
    start.prints(former, "raftctl history", f"the health check failed on {former.name}")
    check(not runs_nginx(former), "the cluster does not start nginx")
    start.type(former, FAILOVER, "start")
    wait(lambda: "checkFails" not in former.enter("raftctl", "check", "--json").stdout, "the warning is gone", 60)
    return f"the client's gap is {gap:.0f} ms"


def a_paused_outage_is_reported_as_the_client_sees_it(start):
    leader = start.settles()
    begin = start.client.answers[-1][0]
    leader.type("raftctl pause && systemctl stop nginx")
    start.prints(leader, "raftctl history", "it is still down")
    time.sleep(5)
    said = leader.type("raftctl check --timeout 3s", status=1)
    check("web is down" in said and "connect to server" in said and has_address(leader), said)
    leader.type("systemctl start nginx && raftctl resume")
    check(start.settles() is leader, "the address stays")
    [gap] = json.loads(leader.type("raftctl history --json --timeout 30s"))[-1]["gaps"]
    seen = start.client.gap(begin, time.monotonic())
    check(gap["isOver"] and seen / 2 < gap["milliseconds"] < seen * 2, f"the client's gap is {seen} ms: {gap}")
    return f"the client's gap is {seen:.0f} ms, and that in the history {gap['milliseconds']} ms"


def rehearse(start):
    leader = start.settles()
    start.type(leader, REHEARSE)
    check(start.settles() is leader, "the address is back")
    start.prints(leader, "raftctl history", "handed over on request")


def deploy_while_only_the_address_moves(start):
    """Other tests follow these sections with a unit, but their commands and samples are for both setups."""
    deploy, failing, verdict = sections = "Deploy a new version", "A health check fails", "The verdict"
    manual = Manual(lambda _, title: title in sections)
    trial, leader = start.host("db1"), start.host("db2")
    start.type_line(leader, "raftctl transfer --to db2")
    check(start.settles() is leader, "db2 leads")
    drain = re.sub(r"--monitor \S+", "--monitor 1s", *manual.commands(deploy, "--monitor"))

    trial.type("mv /var/www/html /root")
    start.prints(leader, "raftctl state", "the health check fails on db1")
    said = leader.type(drain, status=1)
    check("nothing was drained" in said and has_address(leader), said)
    [journal] = manual.commands(failing)
    start.prints(trial, journal, "status 22, 3 times")
    manual.compare(failing, trial.type(journal))

    trial.type("mv /root/html /var/www")
    start.prints(leader, *manual.commands(verdict), f"✓ {ADDRESS} is on db2")
    manual.compare(deploy, leader.type(drain))
    leader.type(*manual.commands(deploy, "--ready"))
    check(start.settles() is trial and all(map(runs_nginx, start.hosts)), "only the address has moved")
    check(not manual.stale, "\n".join(manual.stale))


def let_the_cluster_run_the_unit(start):
    start.type(start.hosts[0], MOVE_THE_UNIT)
    serves_with_the_unit(start)


def let_it_run_the_unit_with_the_printed_commands(start):
    said = start.hosts[0].type("raftctl update web --unit nginx")
    check(WAY_BACK in said and "--without unit" not in said, said)
    start.run_printed_commands(said)
    serves_with_the_unit(start)


def serves_with_the_unit(start):
    start.watch.exclusive = (runs_nginx, has_address)
    start.settles()
    wait(lambda: "\nnginx runs on db" in start.hosts[1].enter("raftctl", "state").stdout, "state names the unit")
    start.hosts[0].type("raftctl --timeout 30s check")


def go_back_to_moving_only_the_address(start):
    leader = start.settles()
    begin = start.client.answers[-1][0]
    start.watch.exclusive = (has_address,)
    said = start.type(start.hosts[0], WAY_BACK, "update")
    check("will run nowhere" in said and WAY_BACK in said, said)
    check("systemctl restart" not in said, f"update or join advises a plain restart: {said}")
    check(re.search(r"To go back, .*: raftctl update web .*--unit nginx", said), said)
    for host in sorted(start.hosts, key=lambda host: host is leader):
        start.type(host, WAY_BACK, "restart")
    start.settles()
    gap = start.client.gap(begin, time.monotonic())
    check(all(map(runs_nginx, start.hosts)), "nginx runs everywhere")
    former, _ = start.moves(Host.shut_down)
    former.switch_on()
    former.boot()
    wait(lambda: runs_nginx(former), "nginx starts at boot")
    start.settles()
    start.prints(former, "raftctl history", f"{former.name} was shut down or rebooted")
    return f"the client's gap is {gap:.0f} ms"


def create_a_cluster_without_a_health_check(start):
    """The cluster has to notice the faults of the following steps without the help of a check."""
    start.client = Client(ADDRESS)
    start.hosts[0].type(f"raftctl init web db1 db2 db3 --floating-ip {ADDRESS}/24 --unit nginx --everywhere")
    start.watch.hosts = list(start.hosts)
    start.settles()


def nginx_survives_a_pause_of_its_machine(start):
    return start.survives(lambda leader: leader.process.pause(1.5))


def nginx_survives_a_short_loss_of_the_carrier(start):
    def fault(leader):
        call("ip", "link", "set", leader.port, "down")
        time.sleep(0.5)
        call("ip", "link", "set", leader.port, "up")
    return start.survives(fault)


def transfer(start):
    gaps = [start.moves(lambda _: start.type_line(start.hosts[0], "raftctl transfer"))[1] for _ in range(ROUNDS)]
    return f"the client's gap is {median(gaps)}"


def crash(start):
    kill = "systemctl kill --kill-who=main --signal=KILL raftd@web && raftctl wait --ready"
    gaps = [start.moves(lambda leader: leader.type(kill))[1] for _ in range(ROUNDS)]
    wait(lambda: "raftd died on" in start.type_line(start.hosts[0], "raftctl history"), "history has the crash")
    return f"the client's gap is {median(gaps)}"


def freeze(start):
    leader, gap = start.moves(lambda leader: leader.type("systemctl kill --kill-who=main --signal=STOP raftd@web"))
    # The watchdog may have killed it by now.
    leader.enter("systemctl", "kill", "--kill-who=main", "--signal=CONT", "raftd@web")
    return f"the client's gap is {gap:.0f} ms"


def cut(start):
    """Cuts the leader off behind its switch, so that it keeps its carrier."""
    leader, gap = start.moves(lambda leader: call("ip", "link", "set", leader.port, "nomaster"))
    call("ip", "link", "set", leader.port, "master", "net")
    return f"the client's gap is {gap:.0f} ms"


def power_cut(start):
    leader, gap = start.moves(Host.cut_power)
    leader.switch_on()
    leader.boot()
    return f"the client's gap is {gap:.0f} ms"


def reboot_a_follower(start):
    host = start.follower()
    check(host.type("systemctl is-enabled nginx", status=1).strip() == "disabled", "nginx is disabled")
    host.type("systemctl enable nginx")
    began = time.monotonic()
    host.shut_down()
    check(time.monotonic() - began >= 4, "the follower waits in case the leader's machine shuts down too")
    host.switch_on()
    host.boot()
    host.type("systemctl start nginx")


def upgrade_nginx(start):
    """On a follower, the upgrade must start nothing; on the leader, nginx replaces its own processes."""
    start.follower().type("dpkg -i nginx*.deb")
    leader = start.settles()
    leader.type("dpkg -i nginx*.deb")
    return "the service has " + ("stayed" if start.settles() is leader else "moved")


def break_the_configuration(start):
    good = start.hosts[0].read("/etc/nginx/nginx.conf")

    def fault(leader):
        leader.write("/etc/nginx/nginx.conf", good + "nonsense\n")
        leader.enter("systemctl", "restart", "nginx")
    leader, gap = start.moves(fault)
    leader.write("/etc/nginx/nginx.conf", good)
    return f"the client's gap is {gap:.0f} ms"


def run_a_job_once(start):
    """The night comes on all machines at once, while the leader is frozen."""
    leader = start.settles()
    for host in start.hosts:
        host.write("/usr/local/bin/backup", "#!/bin/sh\necho done >>/var/tmp/backups\n", 0o755)
        for kind, holding in ("service", "[Service]"), ("timer", "[Timer]"):
            host.write(f"/etc/systemd/system/backup.{kind}", start.manual.block(NIGHTLY, "ini", holding))
        start.type(host, NIGHTLY)
        check(host.type("systemctl show --value -p Triggers backup.timer").strip() == "backup.service", "the timer")
    leader.type("systemctl kill --kill-who=main --signal=STOP raftd@web")
    for host in start.hosts:
        host.begin("systemctl start backup")
    for host in start.hosts:
        host.result("systemctl start backup")
    leader.enter("systemctl", "kill", "--kill-who=main", "--signal=CONT", "raftd@web")
    runs = "".join(host.read("/var/tmp/backups") for host in start.hosts).count("done")
    nights = leader.type("raftctl --timeout 30s keys backup/").split()
    # There are two nights if midnight has passed meanwhile.
    check(runs == len(nights) > 0, f"the job ran {runs} times in the nights {nights}")


def replace_a_machine(start):
    start.settles()
    lost = start.host("db3")
    lost.cut_power()
    start.hosts.remove(lost)
    start.watch.hosts.remove(lost)
    start.install(3)
    said = start.host("db3").type("raftctl init web db1 db2 db3 --unit nginx --force", status=1)
    check(re.search("runs at db[12]:7001 already", said), said)
    start.set_up("Replace a machine")
    start.settles()
    return f"in {start.watch.looks} looks, neither nginx nor the address was on two machines"


def start_over(start):
    """Carries the store from a copy of db1's data directory into a new cluster."""
    first = start.hosts[0]
    for command in "delete --prefix backup/", "put cursor 42", "put owner db1":
        first.type(f"raftctl --timeout 30s {command}")
    wait(lambda: len({peer["commitIndex"] for peer in json.loads(first.type("raftctl state --json"))}) == 1,
         "all peers have the change")
    first.write("/root/rescue.json", start.manual.block(RESCUE, "json"))
    start.manual.compare_output(RESCUE, first.type("\n".join(start.manual.commands(RESCUE))))
    for host in start.hosts:
        start.type(host, START_OVER, "leave")
    start.type(first, START_OVER, "init")
    start.type(first, START_OVER, "import")
    start.type(first, START_OVER, "update")
    check(start.follower().type("raftctl --timeout 30s get cursor").strip() == "42", "the new cluster has the store")


def remove_the_package(start):
    host = start.follower()
    said = start.type(host, "Uninstall")
    check("nginx.service cannot start while its gate /etc/systemd/system/nginx.service.d/raft-web2.conf" in said, said)
    # The advice starts nginx beside the cluster's copy.
    start.watch.hosts.remove(host)
    host.type(re.search(r"^  (rm .*)$", said, re.MULTILINE)[1])
    host.type("systemctl is-active nginx && systemctl is-enabled nginx")


PARTS = {
    "first-steps": [
        install, restart_nginx_alone, init_advises_how_to_begin_without_the_server, one_command,
        the_address_leaves_a_stopped_nginx, a_paused_outage_is_reported_as_the_client_sees_it, rehearse,
        deploy_while_only_the_address_moves, let_the_cluster_run_the_unit, go_back_to_moving_only_the_address,
        let_it_run_the_unit_with_the_printed_commands],
    "faults": [
        install, create_a_cluster_without_a_health_check, nginx_survives_a_pause_of_its_machine,
        nginx_survives_a_short_loss_of_the_carrier, transfer, crash, freeze, cut, power_cut, reboot_a_follower,
        upgrade_nginx, break_the_configuration, run_a_job_once, replace_a_machine, start_over, remove_the_package],
}

if __name__ == "__main__":
    sys.exit(run_parts(Start, PARTS, at_once=1 if ROUNDS > 1 else 2))
