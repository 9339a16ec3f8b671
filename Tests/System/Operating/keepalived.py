#!/usr/bin/env python3
"""Types the manual's way from a running keepalived to raftd and back, with HAProxy on three machines.

usage: keepalived.py BIN [ROUNDS]    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

With ROUNDS, it also measures under both programs how long a client waits after the holder's HAProxy has stopped.
The machines use the keepalived, haproxy and curl of this one. Skipped, with a message, if they cannot be made.
"""

import json
import random
import re
import socketserver
import sys
import threading
import time

from hosts import Host, Manual, run_steps
from start import ADDRESS, Client, Start, has_address, median
from systemd import check, wait

RECIPE = "Replace keepalived in front of HAProxy"
MAIL = "Get a mail"
WAY_BACK = "Go back to keepalived"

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


class MailSession(socketserver.StreamRequestHandler):
    """Speaks enough SMTP to accept a mail, whose lines it adds to its server's `received`."""

    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        for command in self.rfile:
            if command == b"DATA\r\n":
                self.wfile.write(b"354 go on\r\n")
                while (line := self.rfile.readline()) not in (b".\r\n", b""):
                    self.server.received.append(line.decode().strip())
            self.wfile.write(b"250 ok\r\n")


class Replacement(Start):
    def __init__(self, place, package, rounds="0"):
        super().__init__(place, package)
        self.manual, self.rounds = Manual(lambda _, title: title in (RECIPE, MAIL, WAY_BACK)), int(rounds)
        self.mail = socketserver.TCPServer(("10.0.1.1", 25), MailSession)
        self.mail.received = []
        threading.Thread(target=self.mail.serve_forever, daemon=True).start()

    def recipe(self):
        """The recipe's commands, each on one line."""
        [chain] = self.manual.commands(RECIPE)
        return chain.split(" && ")

    def cron_output(self):
        """What the manual's cron job prints on db1, and cron would therefore mail."""
        command = self.manual.block(MAIL, "", "MAILTO").partition(" root ")[2]
        return self.hosts[0].enter("sh", "-c", command).stdout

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
                   site.manual.block(RECIPE, "", "vrrp_script") + KEEPALIVED.format(priority=priority, address=ADDRESS))
        host.type("systemctl enable --now haproxy keepalived && dpkg -i raft.deb")
    site.client = Client(ADDRESS)
    return site.measure()


def keepalived_outlasts_a_refused_check(site):
    first = site.hosts[0]
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)
    *stop_spares, init = site.recipe()[:3]
    for line in stop_spares:
        site.type_line(first, line)
    said = first.type(re.sub(r"'.*'", "false", init), status=1)
    check("the new health check fails" in said, said)
    first.type("systemctl is-active keepalived")
    check(site.settles() is first, "db1 still serves")


def type_the_recipe(site):
    first = site.hosts[0]
    site.watch.hosts = list(site.hosts)
    begin = site.client.answers[-1][0]
    said = "".join(site.type_line(first, line) for line in site.recipe())
    check("--check-on all" in said and "The cluster is ready." in said, said)
    for host in site.hosts:
        check("--check-on all" in host.type("systemctl cat raftd@web"), f"{host.name} checks its HAProxy")
    first.type("raftctl --timeout 30s check")
    return f"the client's gap is {site.client.gap(begin, site.client.hears(bool, 'a machine answers')):.0f} ms"


def run_raftd(site):
    return site.measure()


def add_the_mail_hook(site):
    script = site.manual.block(MAIL, "", "smtp://").replace("127.0.0.1", "10.0.1.1")
    for host in site.hosts:
        host.write("/usr/local/bin/notify", script, 0o755)
    site.run_printed_commands(site.hosts[0].type("raftctl update web --on-change /usr/local/bin/notify"))
    wait(lambda: not site.cron_output(), "cron has nothing to mail", 30)


def the_address_passes_over_a_dead_spare(site):
    site.hosts[0].type("raftctl wait --ready")
    spare = site.stop_a_spare()

    def findings():
        return json.loads(spare.enter("sh", "-c", "raftctl check --json 2>/dev/null").stdout)["findings"]
    wait(lambda: any(found["peers"] == [spare.number] for found in findings()), "raftctl check names the spare")
    said = site.hosts[0].type("raftctl --timeout 30s check")
    check(f"! the health check fails on {spare.name}" in said, said)
    wait(lambda: f"fails on {spare.name}" in site.cron_output(), "cron mails the warning")

    def takeovers():
        return spare.type("journalctl -u raftd@web").count(f"added {ADDRESS}")
    before = takeovers()
    site.mail.received.clear()
    site.moves(stop_haproxy)
    wait(lambda: f"Subject: {site.settles().name} is the leader" in site.mail.received, "the new leader sends a mail")
    check({"From", "Date"} <= {line.partition(":")[0] for line in site.mail.received}, "it has the required headers")
    check(f"Subject: {spare.name} is the leader" not in site.mail.received, "a follower sends no mail")
    check(takeovers() == before, "the dead spare never gets the address")
    check(not site.watch.doubles, f"on two machines at once: {site.watch.doubles}")


def go_back_to_keepalived(site):
    first = site.hosts[0]
    site.start_haproxy()
    wait(lambda: "health check fails" not in site.cron_output(), "all checks pass again", 30)
    site.run_printed_commands(first.type("raftctl update web db1"))
    # Every command has to succeed here, so the braces make no difference. failing_steps.py tests them.
    for line in site.manual.commands(WAY_BACK):
        if line != "}":
            site.type_line(first, line.strip().removesuffix(" && {"))
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)


STEPS = [run_keepalived, keepalived_outlasts_a_refused_check, type_the_recipe, run_raftd, add_the_mail_hook,
         the_address_passes_over_a_dead_spare, go_back_to_keepalived]

if __name__ == "__main__":
    sys.exit(run_steps(Replacement, STEPS))
