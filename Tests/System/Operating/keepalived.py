#!/usr/bin/env python3
"""Types the manual's way from a running keepalived to raftd, with HAProxy on three machines.

usage: keepalived.py BIN [ROUNDS]    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

With ROUNDS, it also measures under both programs how long a client waits after the holder's HAProxy has stopped.
The machines use the keepalived, haproxy and curl of this one. Skipped, with a message, if they cannot be made.
"""

import json
import random
import sys
import time

from hosts import Host, Manual, run_steps
from start import ADDRESS, Client, Start, has_address, median
from systemd import check, wait

RECIPE = "Replace keepalived in front of HAProxy"

HAPROXY = """\
frontend web
    mode http
    timeout client 5s
    bind :80
    http-request return status 200 content-type text/plain string {name}
"""

KEEPALIVED = """\
vrrp_instance web {{
    interface eth0
    virtual_router_id 51
    priority {priority}
    virtual_ipaddress {{
        {address}/24
    }}
    track_script {{
        haproxy
    }}
}}
"""


class Replacement(Start):
    def __init__(self, place, package, rounds="0"):
        super().__init__(place, package)
        self.manual, self.rounds = Manual(lambda _, title: title == RECIPE), int(rounds)

    def settles(self):
        """Waits until only one machine has the address and answers, and returns that machine."""
        def serving():
            self.client.hears(bool, "a machine answers the client")
            holder = self.host(self.client.answers[-1][1])
            return list(filter(has_address, self.hosts)) == [holder] and holder
        return wait(serving, "one machine has the address", 60)

    def stop_a_spare(self):
        """Stops HAProxy on the machine that both programs would choose next, and returns that machine."""
        holder = self.settles()
        spare = next(host for host in self.hosts if host is not holder)
        stop_haproxy(spare)
        return spare

    def start_haproxy(self):
        for host in self.hosts:
            host.type("systemctl reset-failed haproxy; systemctl start haproxy")

    def gap(self, has_dead_spare):
        # By then, keepalived has taken the address back.
        time.sleep(7)
        if has_dead_spare:
            self.stop_a_spare()
            time.sleep(4)
        # The fault must not be in step with the checks.
        time.sleep(random.random())
        _, gap = self.moves(stop_haproxy)
        self.start_haproxy()
        return gap

    def measure(self):
        if not self.rounds:
            return None
        healthy, dead = ([self.gap(has_dead_spare) for _ in range(self.rounds)] for has_dead_spare in (False, True))
        return f"the client's gap is {median(healthy)}, and with a dead spare {median(dead)}"


def stop_haproxy(host):
    host.type("systemctl stop haproxy")


def run_keepalived(site):
    site.hosts = [Host(site.place, number) for number in (1, 2, 3)]
    for host, priority in zip(site.hosts, (150, 140, 130), strict=True):
        host.boot()
        host.copy(site.package, "raft.deb")
        host.write("/etc/haproxy/haproxy.cfg", HAPROXY.format(name=host.name))
        host.write("/etc/keepalived/keepalived.conf",
                   site.manual.block(RECIPE, "") + KEEPALIVED.format(priority=priority, address=ADDRESS))
        host.type("systemctl enable --now haproxy keepalived && dpkg -i raft.deb")
    site.client = Client(ADDRESS)
    return site.measure()


def type_the_recipe(site):
    first = site.hosts[0]
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)
    site.watch.hosts = list(site.hosts)
    begin = site.client.answers[-1][0]
    said = site.type(first, RECIPE, "init")
    check("--check-on all" in said and "The cluster is ready." in said, said)
    for host in site.hosts:
        check("--check-on all" in host.type("systemctl cat raftd@web"), f"{host.name} checks its HAProxy")
    first.type("raftctl --timeout 30s check")
    return f"the client's gap is {site.client.gap(begin, site.client.hears(bool, 'a machine answers')):.0f} ms"


def run_raftd(site):
    return site.measure()


def the_address_passes_over_a_dead_spare(site):
    site.hosts[0].type("raftctl wait --ready")
    spare = site.stop_a_spare()

    def findings():
        return json.loads(spare.enter("sh", "-c", "raftctl check --json 2>/dev/null").stdout)["findings"]
    wait(lambda: any(found["peers"] == [spare.number] for found in findings()), "raftctl check names the spare")
    said = site.hosts[0].type("raftctl --timeout 30s check")
    check(f"! the health check fails on {spare.name}" in said, said)

    def takeovers():
        return spare.type("journalctl -u raftd@web").count(f"added {ADDRESS}")
    before = takeovers()
    site.moves(stop_haproxy)
    check(takeovers() == before, "the dead spare never gets the address")
    check(not site.watch.doubles, f"on two machines at once: {site.watch.doubles}")


if __name__ == "__main__":
    sys.exit(run_steps(Replacement, [run_keepalived, type_the_recipe, run_raftd, the_address_passes_over_a_dead_spare]))
