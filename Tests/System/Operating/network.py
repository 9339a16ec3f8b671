"""Hosts for a test: network namespaces on one bridge, all removed at the end.

The bridge does not learn addresses, so every host hears the datagrams between all others.
"""

import ctypes
import os
import socket
import subprocess
import sys

INSIDE = "--inside"
NAMESPACES = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--fork", "--kill-child"]
PROBE = ("mount -t tmpfs tmpfs /run && ip link add type bridge ageing_time 0 && ip netns add probe"
         " && ip link add type veth peer name eth0 netns probe")
CLONE_NEWNET = 0x40000000


def why_not():
    """Why such hosts are impossible here; `None` if they are possible."""
    if os.geteuid() != 0:
        return "only root can make network namespaces"
    try:
        done = subprocess.run([*NAMESPACES, "sh", "-c", PROBE], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
    except FileNotFoundError as error:
        return f"there is no {error.filename} here"
    return None if done.returncode == 0 else f"no network namespaces: {done.stdout.strip()}"


def run_inside():
    """Runs this script again inside its own namespaces, and returns its status."""
    return subprocess.run([*NAMESPACES, sys.executable, "-u", *sys.argv, INSIDE],
                          check=False).returncode


def command(*words):
    subprocess.run(words, check=True)


class Network:
    """Numbered hosts, with the addresses 10.77.0.N and fd77::N."""

    def __init__(self):
        self.libc = ctypes.CDLL(None, use_errno=True)
        self.hosts = []
        self.home = os.open("/proc/self/ns/net", os.O_RDONLY)
        command("mount", "-t", "tmpfs", "tmpfs", "/run")
        command("ip", "link", "add", "bridge", "up", "type", "bridge", "ageing_time", "0",
                "mcast_snooping", "0")

    def add(self, host):
        name = f"host{host}"
        self.hosts.append(name)
        command("ip", "netns", "add", name)
        command("ip", "link", "add", name, "master", "bridge", "up", "type", "veth",
                "peer", "name", "eth0", "address", self.link_address(host).hex(":"), "netns", name)
        for words in ("link set lo up", "link set eth0 up", f"address add 10.77.0.{host}/24 dev eth0",
                      f"address add fd77::{host}/64 dev eth0 nodad"):
            command("ip", "-netns", name, *words.split())

    @staticmethod
    def link_address(host):
        return bytes([2, 0, 0, 0, 0, host])

    @staticmethod
    def prefix(host):
        """The words that run a program on a host."""
        return ["ip", "netns", "exec", f"host{host}"]

    def socket(self, host, *arguments):
        """Opens a socket of a host in this process."""
        with open(f"/run/netns/host{host}", "rb") as there:
            self.enter(there.fileno())
            try:
                return socket.socket(*arguments)
            finally:
                self.enter(self.home)

    def enter(self, descriptor):
        if self.libc.setns(descriptor, CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    @staticmethod
    def cut(host):
        """Pulls a host's cable; the other hosts are not notified."""
        command("ip", "link", "set", f"host{host}", "down")

    def mend(self, host):
        """Plugs the cable in again, and makes the hosts forget failed look-ups of neighbours, so that they
        ask again at once."""
        command("ip", "link", "set", f"host{host}", "up")
        for name in self.hosts:
            command("ip", "-netns", name, "neighbour", "flush", "dev", "eth0")
