"""Suspends systemd on one of three machines, and checks when the service moves and when it stays.

It is a part of everyday.py.
"""

import contextlib
import json
import os
import signal
import time

from hosts import Manual, read
from start import ADDRESS, Client, has_address, nginx_processes
from systemd import check, wait

CAUSE = "systemd does not answer"

# /usr/local/bin/docker is a copy of sleep. Like a real container, container.service runs in another control group.
BOX = """\
[Service]
ExecStartPre=/usr/bin/systemd-run --unit=container /bin/sleep 1000
ExecStart=/usr/local/bin/docker 1000
ExecStop=/bin/systemctl stop container
ExecStopPost=-/bin/systemctl stop container
"""


def processes(host, unit):
    return read(f"{host.process.group}/system.slice/{unit}.service/cgroup.procs").split()


def runs_container(host):
    return bool(processes(host, "container"))


def kill_processes(host, unit):
    for process in processes(host, unit):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(process), signal.SIGKILL)


@contextlib.contextmanager
def silenced(host):
    os.kill(int(host.init), signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(int(host.init), signal.SIGCONT)


def is_reported_silent(host, cluster):
    peers = json.loads(host.enter("sh", "-c", f"raftctl --cluster {cluster} state --json 2>/dev/null").stdout)
    return any(peer["id"] == host.number and peer.get("command", {}).get("systemdSilent") for peer in peers)


def create(site, cluster, options):
    site.run_printed_commands(site.hosts[0].type(f"raftctl init {cluster} db1 db2 db3 {options}"))


def create_the_cluster(site):
    site.install(1, 2, 3)
    site.manual = Manual(lambda *_: False)
    site.client = Client(ADDRESS, pause=0.1)
    site.watch.hosts.append(site.hosts[0])
    create(site, "web", f"--unit nginx --floating-ip {ADDRESS}/24 --on-exit restart")


def verify_takeover(site, silent):
    """Checks that another machine serves, and that the operator learns why."""
    site.client.hears(lambda name: name != silent.name, "another machine answers")
    check(not has_address(silent), "the silent machine has given up the address")
    site.prints(silent, "raftctl state", f"{CAUSE} on {silent.name}")


def verify_recovery(site, host):
    wait(lambda: not is_reported_silent(host, "web"), f"{host.name} notices that systemd answers")
    check(site.settles() is not host, "the service stays where it is")


def a_dead_service_leaves_a_silent_leader(site):
    leader = site.settles()
    with silenced(leader):
        kill_processes(leader, "nginx")
        verify_takeover(site, leader)
        site.prints(leader, "raftctl history", f"systemd did not answer on {leader.name}")
    verify_recovery(site, leader)


def a_silent_follower_passes_the_service_on(site):
    follower = site.follower()
    with silenced(follower):
        follower.enter("raftctl", "transfer", "--to", follower.name)
        wait(lambda: is_reported_silent(follower, "web"), f"{follower.name} gives up its start")
        verify_takeover(site, follower)
        refusal = follower.enter("sh", "-c", f"raftctl transfer --to {follower.name} 2>&1").stdout
        check(CAUSE in refusal, f"transfer says: {refusal}")
    verify_recovery(site, follower)


def a_container_and_a_paused_service_stay(site):
    leader = site.settles()
    for host in site.hosts:
        host.write("/etc/systemd/system/box.service", BOX)
        host.type("cp /bin/sleep /usr/local/bin/docker && systemctl daemon-reload")
    create(site, "box", "--unit box --port 7002")
    leader.type("raftctl --cluster box wait --ready")
    leader.type(f"raftctl --cluster box transfer --to {leader.name} --timeout 30s")
    wait(lambda: processes(leader, "box") and runs_container(leader), "the container runs on the leader")
    leader.type("raftctl --cluster box wait --ready && raftctl --cluster web pause")
    site.watch.exclusive += (runs_container,)

    with silenced(leader):
        for cluster, unit in (("web", "nginx"), ("box", "box")):
            kill_processes(leader, unit)
            check(not is_reported_silent(leader, cluster), "systemd gets its time")
        wait(lambda: all(is_reported_silent(leader, name) for name in ("web", "box")), "both peers notice the silence")
        # A hand-over would follow the report at once.
        time.sleep(3)
        check(has_address(leader) and not any(map(nginx_processes, site.hosts)), "the paused service stays")
        check([host for host in site.hosts if runs_container(host)] == [leader], "the container stays")
        verdict = leader.enter("raftctl", "--cluster", "box", "check")
        check(verdict.returncode == 1 and "box may be down" in verdict.stdout, f"check says: {verdict.stdout}")
    wait(lambda: any(runs_container(host) for host in site.hosts if host is not leader), "the container moves now")
    check(not site.watch.doubles, f"on two machines at once: {site.watch.doubles}")


STEPS = [create_the_cluster, a_dead_service_leaves_a_silent_leader, a_silent_follower_passes_the_service_on,
         a_container_and_a_paused_service_stay]
