#!/usr/bin/env python3
"""Follows the quick start for a service that must run only once, and the manual's sections on everyday work with it.

It uses three machines with a real systemd and Debian's nginx, so that the output names the manual's machines and unit.
The steps of troubleshooting.py and silence.py run beside its own, on further machines.

usage: everyday.py BIN DEB...    (as for start.py)

With SHOW=1 in the environment, it prints the real output of the situations, from which the samples can be refreshed.
Skipped, with a message, if such machines cannot be made.
"""

import re
import sys
import time

import silence
import troubleshooting
from hosts import Manual, run_parts
from start import ADDRESS, Client, Start, has_address, nginx_processes, runs_nginx
from systemd import check, wait

CREATE = "Create the cluster"
TAKE_OVER = "Let another machine take over"
RESTART = "Use systemctl"
FLOATING = "A floating address"
DROP_INS = "The drop-ins"
CERTBOT = "Renew certificates on the leader"
WITNESS = "Add a witness"


class Everyday(Start):
    def advice(self, host, name):
        """Waits until `check` advises the raftctl command with this name, and returns that command as it is printed."""
        def find():
            said = host.enter("raftctl", "--cluster", "web", "check").stdout
            return re.search(rf"\b(raftctl {name}\b.*?)( there\b|[,;]|$)", said, re.MULTILINE)
        return wait(find, f"check advises raftctl {name}", 60)[1]

    def is_resolved(self, host, name):
        """Waits until `check` passes, and no longer advises the raftctl command with this name."""
        def passes():
            done = host.enter("raftctl", "--cluster", "web", "check")
            return done.returncode == 0 and f"raftctl {name}" not in done.stdout
        wait(passes, f"raftctl {name} resolves the finding", 60)


def create_the_cluster(site):
    site.install(1, 2, 3)
    # The installation follows "Get started", whose samples start.py compares.
    site.manual = Manual(
        lambda page, title: page == "RunOnce.md" or title in (RESTART, FLOATING, DROP_INS, CERTBOT, WITNESS))
    site.client = Client(ADDRESS)
    site.set_up(CREATE)
    leader = site.lead_on("db1")
    site.shows(leader, FLOATING, "ip ")
    gate = site.manual.block(DROP_INS, "ini", "[Unit]")
    check(gate in leader.enter("systemctl", "cat", "nginx").stdout, "the manual shows the real gate")


def let_another_machine_take_over(site):
    former, gap = site.moves(lambda leader: site.type(leader, TAKE_OVER, "stop"))
    site.shows(former, TAKE_OVER, "state")
    site.prints(former, "raftctl check --json", "failedBefore")
    site.type(former, TAKE_OVER, "rehearse")
    site.is_resolved(former, "rehearse")
    return f"the client's gap is {gap:.0f} ms"


def remove_the_health_check(site):
    """The cluster has to notice the faults of the following steps without its help."""
    site.run_printed_commands(site.hosts[0].type("raftctl update web --without check-command"))
    check("--check-command" not in site.settles().type("raftctl update web"), "the leader has no health check")


def restart_on_a_follower(site):
    follower = site.follower()
    check(not follower.type("systemctl restart nginx").strip() and not runs_nginx(follower), "nothing happens")
    site.shows(follower, RESTART, "status")
    follower.type("systemctl reload nginx", status=1)
    follower.type("systemctl try-reload-or-restart nginx")


def restore_a_lost_gate(site):
    follower, path = site.follower(), "/etc/systemd/system/nginx.service.d/raft-web.conf"
    gate = follower.read(path)
    follower.type(f"rm {path}")
    site.type_line(site.settles(), f"raftctl invite web | ssh {follower.name} raftctl join")
    check(follower.read(path) == gate, "join writes the gate again")


def work_on_the_unit(site):
    leader = site.settles()
    leader.type("raftctl pause && systemctl stop nginx")
    check(has_address(leader) and not runs_nginx(leader), "the paused leader keeps only the address")
    leader.type("raftctl resume")
    site.settles()


def run_certbot_on_the_leader_only(site):
    """A stand-in takes the place of certbot, which would need a certificate authority."""
    for host in site.hosts:
        host.write("/etc/systemd/system/certbot.service", "[Service]\nType=oneshot\nExecStart=/bin/touch /root/ran\n")
        host.write("/etc/systemd/system/certbot.service.d/leader.conf", site.manual.block(CERTBOT, "ini"))
        host.type("systemctl daemon-reload")
    leader = site.settles()
    for host in site.hosts:
        host.type("systemctl start certbot")
        host.type("test -e /root/ran", status=0 if host is leader else 1)


def try_a_version_on_a_follower(site):
    leader, follower = site.lead_on("db1"), site.host("db2")
    follower.write("/etc/nginx/conf.d/new.conf", "nonsense\n")
    said = leader.type("raftctl rehearse db2 --yes", status=1)
    check("db2 no " in " ".join(said.split()), said)
    check(site.settles() is leader, "the old version runs again")
    follower.type("rm /etc/nginx/conf.d/new.conf")
    leader.type("raftctl rehearse db2 --yes")


def crash_in_a_loop(site):
    leader = site.lead_on("db1")
    leader.write("/etc/systemd/system/nginx.service.d/restart.conf", "[Service]\nRestart=on-failure\n")
    leader.type("systemctl daemon-reload")
    for _ in range(2):
        earlier = nginx_processes(leader)
        leader.type("systemctl kill --kill-who=main --signal=KILL nginx")
        wait(lambda earlier=earlier: nginx_processes(leader) - earlier, "systemd restarts nginx", 60)
        # This gives raftd time to see the new run, so that it counts each crash.
        time.sleep(1)
    site.prints(leader, "raftctl state", "the service on db1 keeps failing with status 137")


def add_a_cluster_with_a_witness(site):
    first = site.hosts[0]
    for host in site.hosts[:2]:
        host.write("/usr/local/bin/scheduler", "#!/bin/sh\nexec sleep 1000\n", 0o755)
    site.type(first, WITNESS)
    site.prints(first, "raftctl state --all", "witness")


def follow_advice_with_two_clusters(site):
    """A command that lacked `--cluster` would be refused, because each machine now has the clusters web and jobs."""
    leader = site.host(f"db{site.hosts[0].type('raftctl --cluster web wait --ready').split()[0]}")
    follower, observer = [host for host in site.hosts if host is not leader]

    follower.type("raftctl --cluster web drain")
    observer.type(site.advice(observer, "undrain"))
    site.is_resolved(observer, "undrain")

    leader.type("raftctl --cluster web pause")
    leader.type(site.advice(observer, "resume"))
    site.is_resolved(observer, "resume")

    follower.write("/etc/nginx/conf.d/new.conf", "nonsense\n")
    leader.type(f"raftctl --cluster web drain --to {follower.name}", status=1)
    follower.type("rm /etc/nginx/conf.d/new.conf")
    observer.confirm(site.advice(observer, "rehearse"))
    site.is_resolved(observer, "rehearse")


def change_and_remove_a_cluster_with_the_printed_commands(site):
    """Follows the text of "Work without ssh"."""
    first = site.hosts[0]
    site.run_printed_commands(first.type("raftctl update jobs --election-timeout 1s"))
    check(all("[1000, 2000]" in host.read("/etc/raft/jobs.json") for host in site.hosts), "all have the timing")
    site.run_printed_commands(first.type("raftctl update jobs db1"))
    for host in reversed(site.hosts):
        host.type("raftctl leave jobs --undo && test ! -e /etc/raft/jobs.json")


STEPS = [create_the_cluster, let_another_machine_take_over, remove_the_health_check, restart_on_a_follower,
         restore_a_lost_gate, work_on_the_unit, run_certbot_on_the_leader_only, try_a_version_on_a_follower,
         crash_in_a_loop, add_a_cluster_with_a_witness, follow_advice_with_two_clusters,
         change_and_remove_a_cluster_with_the_printed_commands]

if __name__ == "__main__":
    sys.exit(run_parts(Everyday, {"work": STEPS, "troubleshooting": troubleshooting.STEPS, "silence": silence.STEPS}))
