#!/usr/bin/env python3
"""Runs the commands of "Common questions" and "Hold a unit and an address", and compares their output.

It uses three machines with a real systemd and Debian's nginx, so that the output names the manual's machines and unit.

usage: questions.py BIN DEB...    (as for start.py)

Skipped, with a message, if such machines cannot be made.
"""

import sys
import time

from hosts import Manual, run_steps, samples
from start import ADDRESS, Client, Start, has_address, nginx_processes, runs_nginx
from systemd import check, wait

DEPLOYMENT = "How do I test a deployment on a follower?"
RESTART = "Why does systemctl restart do nothing on a follower?"
CERTBOT = "What about certbot, which starts nginx outside systemd?"
TWO_CLUSTERS = "What changes once I have two clusters?"


class Questions(Start):
    def lead_on(self, name):
        if self.settles().name != name:
            self.type_line(self.hosts[0], f"raftctl transfer --to {name}")
        check(self.settles().name == name, f"{name} leads")
        return self.host(name)

    def shows(self, host, section, command, holding=""):
        """Repeats a command that changes nothing until it prints the section's sample, whatever its exit status."""
        script = "\n".join(self.manual.commands(section, command))
        sample, end = self.manual.block(section, "text", holding), time.monotonic() + 20
        while samples.differences(sample, printed := host.enter("sh", "-c", script).stdout) and time.monotonic() < end:
            time.sleep(0.2)
        self.manual.compare(section, printed, holding)

    def invite(self, cluster):
        self.type_line(self.hosts[0], f"for m in db2 db3; do raftctl invite {cluster} | ssh $m raftctl join; done")


def create_the_cluster(site):
    site.install(1, 2, 3)
    # The installation follows "Get started", whose samples start.py compares.
    site.manual = Manual(lambda page, _: page in ("Questions.md", "UnitAndAddress.md"))
    site.client = Client(ADDRESS)
    site.hosts[0].type(f"raftctl init web db1 db2 db3 --unit nginx --floating-ip {ADDRESS}/24")
    site.watch.hosts.append(site.hosts[0])
    site.invite("web")
    leader = site.lead_on("db1")
    site.shows(leader, "A systemd unit", "state")
    site.shows(leader, "A floating address", "ip ")
    gate = site.manual.block("The drop-ins", "ini", "[Unit]")
    check(gate in leader.enter("systemctl", "cat", "nginx").stdout, "the manual shows the real gate")


def restart_on_a_follower(site):
    follower = site.follower()
    check(not site.type(follower, RESTART, "restart").strip() and not runs_nginx(follower), "nothing happens")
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
    site.type(leader, "Work on the unit", "pause")
    check(has_address(leader) and not runs_nginx(leader), "the paused leader keeps only the address")
    site.type(leader, "Work on the unit", "resume")
    site.settles()


def mask_the_unit_on_a_follower(site):
    follower = site.follower()
    follower.type("systemctl mask nginx")
    site.shows(site.hosts[0], "Whether a follower could start it", "check")
    follower.type("systemctl unmask nginx")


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


def deploy_on_a_follower(site):
    site.lead_on("db1")
    follower = site.host("db2")
    site.type(follower, DEPLOYMENT, "nginx -t")
    follower.write("/etc/nginx/conf.d/new.conf", "nonsense\n")
    printed = "".join(site.type_line(follower, line) for line in site.manual.commands(DEPLOYMENT, "transfer"))
    site.manual.compare(DEPLOYMENT, printed, "failed there")
    follower.type("rm /etc/nginx/conf.d/new.conf")
    site.type(follower, DEPLOYMENT, "transfer")
    # Without a health check, only a run of 5 s clears the warning about the failure.
    time.sleep(6)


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
    site.shows(leader, "Crash loops", "state")


def add_a_cluster_with_a_witness(site):
    first, section = site.hosts[0], "Can I use only two machines?"
    for host in site.hosts[:2]:
        host.write("/usr/local/bin/scheduler", "#!/bin/sh\nexec sleep 1000\n", 0o755)
    # The cluster web has the default port.
    (line,) = site.manual.commands(section)
    site.manual.compare(section, first.type(line.replace(" -- ", " --port 7002 -- ")))
    site.invite("jobs")
    site.shows(first, TWO_CLUSTERS, "state\n", "choose")
    site.shows(first, TWO_CLUSTERS, "--all", "SERVICE")


STEPS = [create_the_cluster, restart_on_a_follower, restore_a_lost_gate, work_on_the_unit,
         mask_the_unit_on_a_follower, run_certbot_on_the_leader_only, deploy_on_a_follower, crash_in_a_loop,
         add_a_cluster_with_a_witness]

if __name__ == "__main__":
    sys.exit(run_steps(Questions, STEPS))
