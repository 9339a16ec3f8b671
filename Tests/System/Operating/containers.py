#!/usr/bin/env python3
"""Runs a container of a real Docker on three machines, beside a neighbour's container that must survive.

usage: containers.py BIN DEB...    (a directory with the programs or a package of them, and Docker's packages)

Skipped, with a message, if such machines cannot be made.
"""

import sys

from hosts import Manual, boot_alike, run_steps
from systemd import check, wait

# Appends the time to its file ten times a second. After SIGTERM, it goes on for as many ticks as /out/delay says.
WORKER = """\
#!/bin/busybox sh
left=-1
trap 'read left </out/delay' TERM
while [ $left != 0 ]; do
    read now _ </proc/uptime
    echo $now >>/out/ticks
    /bin/busybox usleep 100000
    left=$((left - 1))
done
echo >>/out/saved
"""

DAEMON = '{"storage-driver": "vfs", "iptables": false, "bridge": "none", "ip-forward": false, "ip-masq": false}'
OPTIONS = "--cap-drop ALL --network host -v /srv/out:/out"
APP = f"{OPTIONS} --name app worker /bin/worker"
INIT = "raftctl init web db1 db2 db3 --unit app"

# Only the running client shows what this program starts.
WRAPPER = "#!/usr/bin/perl\nsystem('docker rm -f app; docker run {}');\n"

CONTROL = f"""\
#!/bin/sh
case $1 in
start) docker rm -f app; docker run -d {APP} ;;
stop) docker stop app ;;
stop-other) docker stop other ;;
esac
"""


class Site:
    def __init__(self, place, package, *docker):
        self.manual = Manual(lambda *_: False)
        self.place, self.packages, self.hosts = place, [package, *docker], []

    def everywhere(self, line):
        for host in self.hosts:
            host.begin(line)
        return [host.result(line) for host in self.hosts]

    def install_unit(self, settings, wrapped=""):
        for host in self.hosts:
            host.write("/etc/systemd/system/app.service",
                       f"[Unit]\nRequires=docker.service\nAfter=docker.service\n[Service]\n{settings}\n")
            host.write("/srv/wrapper", WRAPPER.format(wrapped), 0o755)
        self.everywhere("systemctl daemon-reload")

    def leader(self):
        """Waits until the cluster is ready and the worker runs, and returns its machine."""
        name = self.hosts[0].type("raftctl wait --ready").split()[1].removesuffix(":7001")
        leader = next(host for host in self.hosts if host.name == name)
        count = len(ticks(leader))
        wait(lambda: len(ticks(leader)) > count + 10, f"the worker runs on {name}", 60)
        return leader

    def moves(self, fault, delay):
        """Lets a fault hit the leader, checks that the workers do not overlap, and returns whether the old one saved."""
        old = self.leader()
        old.write("/srv/out/delay", f"{delay}\n")
        old.write("/srv/out/saved", "")
        began = ticks(old)[-1]
        fault(old)

        def later_ticks():
            return [tick for host in self.hosts if host is not old for tick in ticks(host) if tick > began]
        wait(lambda: len(later_ticks()) > 10, "the worker runs on another machine", 60)
        check(ticks(old)[-1] < min(later_ticks()), f"the worker on {old.name} has ended before the next one began")
        old.ip("link", "set", "eth0", "up")
        return bool(old.read("/srv/out/saved"))


def ticks(host):
    return [float(line) for line in host.read("/srv/out/ticks").split("\n")[:-1]]


def cut(host):
    host.ip("link", "set", "eth0", "down")


def crash(host):
    host.type("systemctl kill --kill-who=main --signal=KILL raftd@web")


def hand_over(host):
    host.type("raftctl transfer --timeout 60s")


def install_docker(site):
    def install(host):
        for path in site.packages:
            host.copy(path)
        host.write("/etc/docker/daemon.json", DAEMON)
        host.write("/image/bin/worker", WORKER, 0o755)
        host.write("/srv/out/ticks", "")
        host.type("rm -f /usr/local/bin/docker; dpkg --force-depends -i *.deb")
    site.hosts = boot_alike(site.place, (1, 2, 3), install)
    site.everywhere("systemctl start docker")
    site.everywhere("cp --parents $(ldd /bin/busybox | grep -o '/[^ ]*') /image; cp /bin/busybox /image/bin && "
                    "tar -C /image -c . | docker import - worker")
    site.everywhere(f"docker run -d --restart always {OPTIONS} --name neighbour worker /bin/busybox sleep 9999")
    site.neighbours = site.everywhere("docker inspect -f '{{.State.Pid}}' neighbour")


def init_refuses_what_it_could_not_end(site):
    first, once = site.hosts[0], "Type=oneshot\nRemainAfterExit=yes\nExecStart=/srv/wrapper\n"
    first.type(f"docker create --restart unless-stopped {APP}")
    for settings, wrapped, flag, refusal in [
        ("ExecStart=docker start -a app\nExecStop=docker stop app", "", "--dry-run", "restart policy unless-stopped"),
        ("ExecStart=docker run worker\nExecStop=true", "", "--dry-run", "which container"),
        (once + "ExecStop=perl -e 'exec qw(docker rm -f app)'", f"-d {APP}", "", "which container"),
        (once + "ExecStop=docker rm -f app", f"-d --restart always {APP}", "", "restart policy always"),
    ]:
        site.install_unit(settings, wrapped)
        said = first.type(f"{INIT} {flag}", status=1)
        check(refusal in said and not first.read("/etc/raft/web.json"), f"{settings}: {said}")


def a_slow_container_is_killed_only_when_the_lease_ends(site):
    site.install_unit(f"ExecStartPre=-docker rm -f app\nExecStart=docker run {APP}\nExecStop=docker stop -t 60 app")
    site.hosts[0].type(INIT)
    for host in site.hosts[1:]:
        joined = host.enter("raftctl", "join", given=site.hosts[0].enter("sh", "-c", "raftctl invite web 2>&-").stdout)
        check(joined.returncode == 0, joined.stdout)
    check(site.moves(hand_over, 40), "a planned stop may outlast a lease")
    check(site.moves(crash, 1), "after a crash, the container has the rest of the lease")
    check(not site.moves(crash, 500), "the next raftd kills the container")
    check(not site.moves(cut, 500), "a leader that is cut off kills the container")


def a_container_under_another_program_is_killed_too(site):
    site.install_unit("ExecStart=/srv/wrapper\nExecStop=true", APP)
    site.moves(hand_over, 1)
    check(not site.moves(crash, 500), "the guard kills the container that its client has left behind")
    check(not site.moves(lambda host: host.type("systemctl kill --signal=KILL raftd@web"), 500),
          "the next raftd knows the container's name")


def a_policy_that_is_added_later_fails_the_check(site):
    leader = site.leader()
    for policy, status in ("always", 1), ("no", 0):
        leader.type(f"docker update --restart {policy} app")
        wait(lambda status=status: ("run twice" in leader.enter("raftctl", "check").stdout) == status,
             f"check notices the policy {policy}", 30)


def a_neighbour_that_a_script_mentions_is_left_alone(site):
    for host in site.hosts:
        host.write("/srv/control", CONTROL, 0o755)
    site.everywhere(f"docker run -d {OPTIONS} --name other worker /bin/busybox sleep 9999")
    site.install_unit("Type=oneshot\nRemainAfterExit=yes\nExecStart=/srv/control start\nExecStop=/srv/control stop")
    site.moves(hand_over, 1)
    leader = site.leader()
    leader.type("docker restart -t 0 other")
    site.moves(cut, 500)
    check("true" in leader.type("docker inspect -f '{{.State.Running}}' other"), "the restarted neighbour runs")
    check(site.everywhere("docker inspect -f '{{.State.Pid}}' neighbour") == site.neighbours, "the neighbours run on")


STEPS = [install_docker, init_refuses_what_it_could_not_end, a_slow_container_is_killed_only_when_the_lease_ends,
         a_container_under_another_program_is_killed_too, a_policy_that_is_added_later_fails_the_check,
         a_neighbour_that_a_script_mentions_is_left_alone]

if __name__ == "__main__":
    sys.exit(run_steps(Site, STEPS))
