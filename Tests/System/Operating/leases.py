#!/usr/bin/env python3
"""Follows "Keep a little data in the store" with Debian's dnsmasq, and takes it through faults and changes.

usage: leases.py BIN DEB...    (a directory with raftd, raftctl and raftsim, or a Debian package of them; and the
                                packages that .ci/tools.sh downloads for the tool dnsmasq-debs)

The machines use the dnsmasq-base, jq and busybox of this one. Skipped, with a message, if such machines cannot be
made.
"""

import itertools
import json
import re
import socket
import subprocess
import sys
import time

from hosts import call, run_steps
from recipes import Site, append
from start import ADDRESS
from systemd import check, wait

LEASES = "Keep a little data in the store"
WAY_BACK = "Go back to a plain dnsmasq"

DHCP_RANGE = "dhcp-range=10.0.1.100,10.0.1.199,1h\nno-resolv\n"
EXPIRED_LEASE = "leases/10.0.1.50"


class DnsmasqSite(Site):
    sections = (LEASES, WAY_BACK)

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
    site.prints(site.leader(), f"raftctl --cluster dhcp get leases/{found[1]}", f" {found[1]} {name} ")
    site.leases[name] = found[1]
    return found[1]


def look_up(name, server=ADDRESS):
    return subprocess.run(["timeout", "0.5", "busybox", "nslookup", "-type=a", name, server],
                          capture_output=True, text=True, check=False).stdout


def renew(address, name):
    """Sends the DHCPREQUEST with which a client renews its lease (RFC 2131, section 4.3.2)."""
    request = bytearray(236)
    request[0:3] = [1, 1, 6]  # A request from an Ethernet address of six bytes.
    request[12:16] = socket.inet_aton(address)
    request[28:34] = bytes.fromhex("020000000299")
    magic_cookie = [99, 130, 83, 99]
    message_type = [53, 1, 3]
    host_name = [12, len(name), *name.encode()]
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(request + bytes([*magic_cookie, *message_type, *host_name, 255]), (ADDRESS, 67))


def knows_all_leases(site):
    """Waits until the name of each client resolves, which dnsmasq can do only from the client's lease."""
    def resolves(name, address):
        return f"Address: {address}\n" in look_up(name)
    wait(lambda: all(itertools.starmap(resolves, site.leases.items())), f"dnsmasq knows {site.leases}", 60)


def set_up_dnsmasq(site):
    site.boot_machines("dnsmasq", "netbase", "runit-helper")
    for host in site.hosts:
        host.write("/usr/local/bin/leases", site.manual.block(LEASES, "", "#!/bin/sh"), 0o755)
        append(host, "/etc/dnsmasq.conf", DHCP_RANGE + site.manual.block(LEASES, "", "leasefile-ro"))
        append(host, "/etc/dnsmasq.conf", f"listen-address=127.0.0.1,{host.address},{ADDRESS}\n")
    site.create_cluster(LEASES)
    request_lease(site, "laptop")
    knows_all_leases(site)


def the_leaders_name_does_not_resolve_to_loopback(site):
    said = wait(lambda: look_up(site.leader().name), "dnsmasq answers")
    check("127.0.1.1" not in said, said)


def a_lease_from_before_the_setup_is_learned(site):
    address = next(address for address in ("10.0.1.160", "10.0.1.161") if address not in site.leases.values())

    def is_stored():
        renew(address, "printer")
        return f" {address} printer " in site.leader().enter("raftctl", "get", f"leases/{address}").stdout
    wait(is_stored, "the renewed lease is in the store", 30)
    site.leases["printer"] = address


def leases_are_stored_beside_a_second_cluster(site):
    """The second cluster stays, so that the later steps also load the leases beside it."""
    site.hosts[0].type("raftctl init jobs db1 db2 db3 --port 7002 --everywhere")
    request_lease(site, "tablet")


def leases_survive_a_failover(site):
    leader, taken = site.leader(), site.leases["laptop"]
    leader.type(f"raftctl --cluster dhcp --timeout 30s put {EXPIRED_LEASE} '1000 02:00:00:00:01:50 10.0.1.50 * *'")
    begin = time.monotonic()
    site.cut_power(leader)
    knows_all_leases(site)
    gap = time.monotonic() - begin
    check(request_lease(site, "phone", "-r", taken) != taken, "a second client gets another address")
    wait(lambda: site.leader().enter("raftctl", "--cluster", "dhcp", "get", EXPIRED_LEASE).returncode == 1,
         "an expired lease is deleted")
    site.power_on(leader)
    return f"no service for {gap:.1f} s"


def leases_survive_a_power_cut_of_all(site):
    site.cut_power(*site.hosts)
    begin = time.monotonic()
    site.power_on(*site.hosts)
    knows_all_leases(site)
    return f"service {time.monotonic() - begin:.1f} s after the power is back"


def a_hung_dnsmasq_is_replaced_with_150_more_leases(site):
    """recipe_scripts.py checks that the leases are loaded with one request, which keeps such a move quick."""
    leader = site.leader()
    leases = [{"key": f"leases/10.0.2.{desk}", "value": f"0 02:00:00:00:03:{desk:02x} 10.0.2.{desk} desk{desk} *"}
              for desk in range(1, 151)]
    leader.write("/root/office.jsonl", "\n".join(map(json.dumps, leases)))
    leader.type("raftctl --cluster dhcp --timeout 30s import office.jsonl")
    site.leases |= {f"desk{desk}": f"10.0.2.{desk}" for desk in (1, 99, 150)}
    begin = time.monotonic()
    leader.type("systemctl kill --signal=STOP dnsmasq")
    knows_all_leases(site)
    return f"no service for {time.monotonic() - begin:.1f} s"


def a_plain_dnsmasq_keeps_the_leases(site):
    first = site.hosts[0]
    first.type("raftctl --cluster dhcp wait --ready")
    first.type("raftctl update dhcp db1 --everywhere")
    for host in site.others(first):
        host.type("raftctl leave dhcp --undo")
    knows_all_leases(site)
    # With this typo, `leave` fails only after it has removed the cluster.
    first.write("/etc/dnsmasq.conf", DHCP_RANGE + "no-such-option\n")
    said = first.type("\n".join(site.manual.commands(WAY_BACK)), status=1)
    check("dhcp is removed, but" in said, said)
    first.write("/etc/dnsmasq.conf", DHCP_RANGE)
    # If a gate is left, systemd skips the start without an error.
    gate = "/etc/systemd/system/dnsmasq.service.d/raft-old.conf"
    first.write(gate, "[Unit]\nConditionPathExists=/run/raft/old/dnsmasq.service.gate\n")
    first.type("systemctl daemon-reload")
    said = first.type("\n".join(site.manual.commands(WAY_BACK)), status=3)
    check("runs without the cluster" not in said, said)
    first.type(f"rm {gate} && systemctl daemon-reload")
    said = site.type(first, WAY_BACK)
    check("dnsmasq runs without the cluster." in said, said)
    wait(lambda: f"Address: {site.leases['laptop']}\n" in look_up("laptop", first.address), "db1 knows the lease", 30)


STEPS = [set_up_dnsmasq, the_leaders_name_does_not_resolve_to_loopback, a_lease_from_before_the_setup_is_learned,
         leases_are_stored_beside_a_second_cluster, leases_survive_a_failover, leases_survive_a_power_cut_of_all,
         a_hung_dnsmasq_is_replaced_with_150_more_leases, a_plain_dnsmasq_keeps_the_leases]

if __name__ == "__main__":
    sys.exit(run_steps(DnsmasqSite, STEPS))
