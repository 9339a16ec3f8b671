#!/usr/bin/env python3
"""Follows "Keep a little data in the store" with Debian's dnsmasq, and takes it through faults and changes.

usage: leases.py BIN DEB...    (a directory with raftd, raftctl and raftsim, or a Debian package of them; and the
                                packages that .ci/tools.sh downloads for the tool dnsmasq-debs)

The machines use the dnsmasq-base of this one, and the DHCP client is its busybox. Skipped, with a message, if such
machines cannot be made.
"""

import itertools
import re
import subprocess
import sys
import time

from hosts import call, run_steps
from recipes import Site, append
from start import ADDRESS
from systemd import check, wait

LEASES = "Keep a little data in the store"

DHCP_RANGE = "dhcp-range=10.0.1.100,10.0.1.199,1h\nno-resolv\n"
EXPIRED_LEASE = "leases/10.0.1.150"


class DnsmasqSite(Site):
    sections = (LEASES,)

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.leases = {}


def request_lease(site, name, *options):
    """Connects a new client to the network, and returns its address once the store has the lease."""
    call("ip", "link", "add", name, "up", "type", "veth", "peer", "name", f"{name}-port")
    call("ip", "link", "set", f"{name}-port", "master", "net", "up")
    # The test's own address must not answer ARP requests through the client's interface.
    call("ip", "link", "set", name, "arp", "off")
    said = subprocess.run(
        ["busybox", "udhcpc", "-f", "-q", "-n", "-B", "-t", "60", "-T", "1", "-s", "/bin/true", "-i", name,
         "-x", f"hostname:{name}", *options], capture_output=True, text=True, check=False).stderr
    found = re.search(r"lease of (\S+) obtained", said)
    check(found, f"{name} gets no lease: {said}")
    site.prints(site.leader(), f"raftctl get leases/{found[1]}", f" {found[1]} {name} ")
    site.leases[name] = found[1]
    return found[1]


def knows_all_leases(site):
    """Waits until the name of each client resolves, which dnsmasq can do only from the client's lease."""
    def resolves(name, address):
        said = subprocess.run(["timeout", "0.5", "busybox", "nslookup", "-type=a", name, ADDRESS],
                              capture_output=True, text=True, check=False).stdout
        return f"Address: {address}\n" in said
    wait(lambda: all(itertools.starmap(resolves, site.leases.items())), f"dnsmasq knows {site.leases}", 60)


def set_up_dnsmasq(site):
    site.boot_machines("dnsmasq", "netbase", "runit-helper")
    for host in site.hosts:
        host.write("/usr/local/bin/leases", site.manual.block(LEASES, "", "#!/bin/sh"), 0o755)
        append(host, "/etc/dnsmasq.conf", DHCP_RANGE + site.manual.block(LEASES, "", "leasefile-ro"))
    site.create_cluster(LEASES)
    request_lease(site, "laptop")
    knows_all_leases(site)


def leases_survive_a_failover(site):
    leader, taken = site.leader(), site.leases["laptop"]
    leader.type(f"raftctl --timeout 30s put {EXPIRED_LEASE} '1000 02:00:00:00:01:50 10.0.1.150 * *'")
    begin = time.monotonic()
    site.cut_power(leader)
    knows_all_leases(site)
    gap = time.monotonic() - begin
    check(request_lease(site, "phone", "-r", taken) != taken, "a second client gets another address")
    wait(lambda: site.leader().enter("raftctl", "get", EXPIRED_LEASE).returncode == 1, "an expired lease is deleted")
    site.power_on(leader)
    return f"no service for {gap:.1f} s"


def leases_survive_a_power_cut_of_all(site):
    site.cut_power(*site.hosts)
    begin = time.monotonic()
    site.power_on(*site.hosts)
    knows_all_leases(site)
    return f"service {time.monotonic() - begin:.1f} s after the power is back"


STEPS = [set_up_dnsmasq, leases_survive_a_failover, leases_survive_a_power_cut_of_all]

if __name__ == "__main__":
    sys.exit(run_steps(DnsmasqSite, STEPS))
