#!/usr/bin/env python3
"""raftd --floating-ip on three hosts with a network.

The address must be on one host at a time, and a fourth host must find it again after each fault.

usage: address.py RAFTD RAFTCTL

Skipped, with a message, if there are no network namespaces.
"""

import ctypes
import fcntl
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from network import INSIDE, Network, run_inside, why_not

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Kit"))

from cluster import IDS, Cluster, check, wait

CLIENT = 50
ADDRESS, ADDRESS6, PORT = "10.77.0.99", "fd77::99", 7777
SIOCGIFCONF = 0x8912
IP_FREEBIND = 15

# A user without root who has the two rights of the address, and one more for the command.
RIGHTS = "+net_admin,+net_raw,+net_bind_service"
AS_USER = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
COMMAND = "echo $(grep CapEff /proc/self/status) $(ip -brief address show eth0); exec sleep 1000"


class Watch:
    """Checks all the time which hosts have the address."""

    def __init__(self, network):
        self.sockets = {id: network.socket(id, socket.AF_INET, socket.SOCK_DGRAM) for id in IDS}
        self.holders, self.before, self.doubles, self.samples = set(), set(), [], 0
        self.is_over = False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def has(self, id):
        buffer = ctypes.create_string_buffer(4096)
        request = struct.pack("iP", len(buffer), ctypes.addressof(buffer))
        length, _ = struct.unpack("iP", fcntl.ioctl(self.sockets[id], SIOCGIFCONF, request))
        # Each entry has a name of 16 bytes, and a socket address of 24 with the address from its
        # fifth byte on.
        wanted = socket.inet_aton(ADDRESS)
        return any(buffer.raw[start + 20:start + 24] == wanted for start in range(0, length, 40))

    def run(self):
        """An address that is on a host in two consecutive samples was there in between. So two hosts that
        have the address in both samples have it at the same time."""
        while not self.is_over:
            now = {id for id in IDS if self.has(id)}
            both = now & self.before
            if len(both) > 1:
                self.doubles.append(both)
            self.before, self.holders = now, now
            self.samples += 1
            time.sleep(0.0005)

    def close(self):
        self.is_over = True
        self.thread.join()
        for one in self.sockets.values():
            one.close()
        check(not self.doubles, f"the address was on two hosts at a time: {self.doubles[:3]}")


class Service:
    """A service at the address on each host, which answers with the host's number, and a client of it."""

    def __init__(self, network):
        self.network, self.sockets = network, []
        for id in IDS:
            one = network.socket(id, socket.AF_INET, socket.SOCK_DGRAM)
            one.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
            one.bind((ADDRESS, PORT))
            self.sockets.append(one)
            threading.Thread(target=self.serve, args=(one, id), daemon=True).start()
        self.client = network.socket(CLIENT, socket.AF_INET, socket.SOCK_DGRAM)
        self.client.settimeout(0.02)

    @staticmethod
    def serve(one, id):
        while True:
            try:
                question, client = one.recvfrom(64)
                one.sendto(question + bytes([id]), client)
            except OSError:
                # There is no route to the client while the cable is pulled.
                time.sleep(0.001)

    def ask(self):
        """The number of the host that answers; `None` if there is no answer."""
        question = os.urandom(8)
        try:
            self.client.sendto(question, (ADDRESS, PORT))
            while True:
                answer = self.client.recv(64)
                if answer[:-1] == question:
                    return answer[-1]
        except OSError:
            return None

    def learn(self):
        """Looks up again which host has the address; the client then relies on that for at least 15 s."""
        subprocess.run(["ip", "-netns", f"host{CLIENT}", "neighbour", "flush", "dev", "eth0"],
                       check=True)
        return wait(self.ask, "an answer")


def only_holder(watch):
    """Waits until exactly one host has the address, and returns that host."""
    def holder():
        found = watch.holders
        return next(iter(found)) if len(found) == 1 else None
    return wait(holder, "one host has the address", pause=0.001)


def fails_over(watch, service, strike, words):
    """The client finds the address on another host, because that host has announced it."""
    old = only_holder(watch)
    check(service.learn() == old, "the client reaches the address")
    began = time.monotonic()
    strike(old)
    new = wait(lambda: service.ask() not in (None, old) and only_holder(watch), words, 30, 0)
    span = time.monotonic() - began
    check(new != old, f"{words}: it is on host {new}")
    print(f"{words}: the address went from host {old} to host {new}, and answered after "
          f"{span * 1000:.0f} ms")
    return old


def ip(host, words):
    return subprocess.run(["ip", "-netns", f"host{host}", *words.split()], check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def settles(cluster):
    cluster.control("wait", "--ready", "--timeout", "60s")


def states(cluster):
    return {peer["id"]: peer.get("command", {})
            for peer in json.loads(cluster.attempt(CLIENT, "state", "--json", "--timeout", "5s")[1])}


def refuses(cluster):
    """Without the rights, and with the address of a peer, raftd exits with 78."""
    for prefix, flags, words in (
            (AS_USER, [ADDRESS], "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW"),
            ([], ["10.77.0.2"], "is the address of peer 2"),
            ([], ["10.99.0.1", "--check"], "no interface has a network that contains 10.99.0.1"),
            ([], [ADDRESS + "%eth7", "--check"], "there is no interface eth7")):
        done = subprocess.run([*cluster.prefix(1), *prefix, cluster.raftd, "--id", "1", "--floating-ip", *flags],
                              cwd=cluster.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=60, check=False)
        check(done.returncode == 78 and words in done.stdout, f"{flags}: {done.returncode}: {done.stdout}")


def is_reported(watch, cluster):
    wait(lambda: {id for id, state in states(cluster).items() if state.get("holdsFloatingIPs")}
         == {only_holder(watch)}, "raftctl state shows who has the address")
    wait(lambda: f"{ADDRESS}/32" in ip(only_holder(watch), "address"), "it is added as /32")


def reports_strays(cluster, follower):
    def strays():
        return [id for id, state in states(cluster).items() if state.get("strayFloatingIP")]

    ip(follower, f"address add {ADDRESS6}/128 dev lo")
    wait(lambda: strays() == [follower], "a follower reports an address from another program")
    said = subprocess.run([*cluster.prefix(follower), cluster.raftd, "--check", "--id", str(follower), *cluster.flags],
                          cwd=cluster.directory, stdout=subprocess.PIPE, text=True, check=False).stdout
    check(f"has {ADDRESS6} already, and raftd takes it over" in said, said)
    ip(follower, f"address delete {ADDRESS6}/128 dev lo")
    wait(lambda: not strays(), "the report ends with the address")


def event_loop_asks_no_netlink(watch, cluster):
    """A request can wait for seconds behind a driver, so only other threads follow new addresses and a reload."""
    follower = only_holder(watch) % len(IDS) + 1
    cluster.write("calls", "")
    tracer = cluster.start(*cluster.network.prefix(follower), "strace", "-qq", "-yy", "-o", "calls",
                           "-e", "trace=socket,sendto,sendmsg,write", "-p", str(cluster.peers[follower].pid))
    wait(lambda: cluster.read("calls"), "strace has attached")
    cluster.peers[follower].send_signal(signal.SIGHUP)
    reports_strays(cluster, follower)
    tracer.terminate()
    tracer.wait()
    requests = [call for call in cluster.read("calls").splitlines() if "NETLINK" in call]
    check(not requests, f"the event loop has asked netlink: {requests[:3]}")


def announces_ipv6(watch, cluster):
    """A neighbour that does not ask learns the new host of the IPv6 address."""
    old = only_holder(watch)
    ip(CLIENT, f"neighbour replace {ADDRESS6} dev eth0 lladdr {Network.link_address(old).hex(':')} nud stale")
    cluster.stop(old)
    wait(lambda: Network.link_address(only_holder(watch)).hex(":") in ip(CLIENT, f"neighbour show {ADDRESS6}"),
         "the client has heard the advertisement")
    check(ADDRESS6 not in ip(old, "address"), "the old host no longer has it")
    cluster.start_peer(old)


def comes_back(watch):
    holder = only_holder(watch)
    ip(holder, f"address flush to {ADDRESS}")
    wait(lambda: any(ADDRESS in ip(id, "address") for id in IDS), "a removed address comes back")


def expires(watch, cluster):
    """The kernel removes the address if raftd and its guard are both frozen."""
    old = only_holder(watch)
    daemon = cluster.peers[old].pid
    with open(f"/proc/{daemon}/task/{daemon}/children", encoding="ascii") as children:
        both = [daemon, *map(int, children.read().split())]
    for process in both:
        os.kill(process, signal.SIGSTOP)
    wait(lambda: watch.holders and old not in watch.holders, "only another host has the address")
    watch.doubles.clear()
    for process in both:
        os.kill(process, signal.SIGCONT)


def needs_a_carrier(watch, cluster):
    """With a second address on a second interface, only a host whose interface works may lead."""
    def add_interface(host):
        for words in ("link add eth1 up type veth peer name far", "link set far up"):
            ip(host, words)

    def moves_to(host):
        wait(lambda: watch.holders == {host} and "10.88.0.9/24" in ip(host, "address"), f"host {host} leads")

    cluster.close()
    ip(3, f"address add {ADDRESS}/24 dev eth0")
    for id in IDS:
        cluster.start_peer(id, "--floating-ip", "10.88.0.9/24%eth1")
    wait(lambda: ADDRESS not in ip(3, "address"), "raftd removes a leftover")
    wait(lambda: all(state.get("reason") == "there is no interface eth1" for state in states(cluster).values()),
         "all peers say why they do not lead")
    add_interface(1)
    moves_to(1)
    add_interface(2)
    ip(1, "link set far down")
    moves_to(2)
    wait(lambda: "peer 1 cannot lead, because eth1 has no carrier" in cluster.attempt(2, "check")[1],
         "raftctl check names the carrier")


def keeps_its_network(cluster):
    """The addresses keep a route when the addresses that brought their networks leave, and take nothing along."""
    def has_routes():
        return "10.88.0.0/23" in ip(2, "route") and "fd88::/64" in ip(2, "-6 route")

    def lenders(verb):
        for address in "10.88.1.1/23", "fd88::1/64":
            ip(2, f"address {verb} {address} dev eth1")

    cluster.close()
    lenders("add")
    for id in IDS:
        cluster.start_peer(id, "--floating-ip", "10.88.1.9/23%eth1", "--floating-ip", "fd88::9/64%eth1")
    wait(lambda: "fd88::9/128" in ip(2, "address"), "host 2 leads")
    lenders("delete")
    wait(has_routes, "both networks have a route")
    lenders("add")
    check("src 10.88.1.1" in ip(2, "route get 10.88.0.5"), "the host's own address is the source again")
    cluster.close()
    wait(lambda: "10.88.1.9" not in ip(2, "address") + ip(2, "route"), "the route goes with the address")
    check(has_routes(), "the host keeps its own networks")


def moves_the_most_addresses(cluster):
    """All 1,024 addresses leave a host that is cut off before the next one has any, although the service lingers."""
    def count(host):
        return sum(ip(host, "-brief address show eth0").count(prefix) for prefix in ("/32", "/128"))

    addresses = [f"10.78.{1 + n // 200}.{1 + n % 200}" for n in range(1000)] + [f"fd78::1:{n}" for n in range(24)]
    for host in IDS:
        ip(host, f"address add 10.78.0.{host}/16 dev eth0")
        ip(host, f"address add fd78::{host}/64 dev eth0 nodad")
    cluster.configure(electionTimeoutMilliseconds=[3000, 4500])
    cluster.flags = [*(f"--floating-ip={text}" for text in addresses), "--", "sh", "-c", "trap '' TERM; sleep 1000"]
    for id in IDS:
        cluster.start_peer(id, "--grace", "100ms")
    old = wait(lambda: next((id for id in IDS if count(id) == len(addresses)), None), "a host has all addresses")
    settles(cluster)
    subprocess.run(["ip", "link", "set", f"host{old}", "nomaster"], check=True)
    new = wait(lambda: next((id for id in IDS if id != old and count(id)), None), "they move", pause=0)
    check(count(old) == 0, "the old host has none of them")
    wait(lambda: count(new) == len(addresses), "the new host has all of them")
    cluster.close()


def inside(raftd, raftctl):
    network = Network()
    for host in [*IDS, CLIENT]:
        network.add(host)
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o777)
        watch, service = Watch(network), Service(network)
        flags = ["--floating-ip", ADDRESS + "/24", "--floating-ip", ADDRESS6, "--", "sh", "-c", COMMAND]
        # The user may not be able to reach the directory of the programs.
        cluster = Cluster(shutil.copy(raftd, directory), raftctl, "address", flags, directory=directory,
                          network=network, addresses={id: f"10.77.0.{id}:7001" for id in IDS})
        try:
            cluster.configure()
            refuses(cluster)
            cluster.prefix = lambda id: [
                *network.prefix(id), *AS_USER, f"--inh-caps={RIGHTS}", f"--ambient-caps={RIGHTS}"]
            cluster.raftctl = shutil.copy(raftctl, directory)
            cluster.launch()
            settles(cluster)
            is_reported(watch, cluster)
            event_loop_asks_no_netlink(watch, cluster)
            cluster.start_peer(fails_over(watch, service, cluster.kill, "kill -9"))
            settles(cluster)
            network.mend(fails_over(watch, service, network.cut, "the cable is pulled"))
            for host in IDS:
                ip(host, f"address replace fd77::{host}/64 dev eth0 nodad")
            settles(cluster)
            announces_ipv6(watch, cluster)
            settles(cluster)
            comes_back(watch)
            check(not watch.doubles, "the address was never on two hosts")
            expires(watch, cluster)
            for line in cluster.read("output").splitlines():
                check(line.startswith("CapEff: 0000000000000400") and ADDRESS in line and ADDRESS6 in line,
                      f"a command starts with the addresses, and without their rights: {line}")
            cluster.flags = flags[:2]
            needs_a_carrier(watch, cluster)
            keeps_its_network(cluster)
            moves_the_most_addresses(cluster)
            wait(lambda: not watch.holders, "the address is on no host")
        except AssertionError as error:
            print(f"address: {error}; it is on {watch.holders}")
            for id in IDS:
                print(f"the last lines of peer {id}:\n{cluster.log(id)[-1500:]}")
            return 1
        finally:
            cluster.close()
            watch.close()
        print(f"in {watch.samples} samples it was on one host at most")
    return 0


def main():
    if INSIDE in sys.argv:
        return inside(*sys.argv[1:3])
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        return 0
    return run_inside()


if __name__ == "__main__":
    sys.exit(main())
