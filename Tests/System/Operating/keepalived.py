#!/usr/bin/env python3
"""Types the manual's way from a running keepalived to raftd and back, with HAProxy on three machines.

usage: keepalived.py BIN [ROUNDS]    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

It goes there and back three times: with one address, with a unit that listens only at that address, and with two
addresses and `use_vmac` on two servers. failing_steps.py tries every version of every step on stand-ins.

With ROUNDS, it also measures under both programs how long a client waits after the holder's HAProxy has stopped.
The machines use the keepalived, haproxy and curl of this one. Skipped, with a message, if they cannot be made.
"""

import json
import random
import socketserver
import sys
import threading
import time

from hosts import Host, Manual, read, run_steps
from keepalived_steps import (
    ACTIVE_ACTIVE,
    HAND_OVER_TO_KEEPALIVED,
    HAND_OVER_TO_RAFT,
    SWITCH,
    TWO_SERVERS,
    UNIT,
    VMAC,
    WAY_BACK,
    step,
)
from ssh import provide_ssh
from start import ADDRESS, Client, Start, has_address, median
from systemd import check, wait

MAIL = "Get a mail"
SECOND_ADDRESS = "10.0.1.98"
TWO_ADDRESSES = TWO_SERVERS, ACTIVE_ACTIVE, VMAC

HAPROXY = """\
frontend web
    mode http
    timeout client 5s
    bind {address}:80
    http-request return status 200 content-type text/plain string {name}
"""

INSTANCE = """\
vrrp_instance web{router} {{
    interface eth0
    virtual_router_id {router}
    priority {priority}
    virtual_ipaddress {{
        {address}/24
    }}
    {options}
}}
"""

TRACKING = "track_script {\n haproxy\n }"
STARTING = 'notify_master "/usr/bin/systemctl restart haproxy" root'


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
        self.manual, self.rounds = Manual(lambda _, title: title == MAIL), int(rounds)
        self.mail = socketserver.TCPServer(("10.0.1.1", 25), MailSession)
        self.mail.received = []
        threading.Thread(target=self.mail.serve_forever, daemon=True).start()

    def configure(self, options, addresses=(ADDRESS,), listening_at=""):
        """Writes the files of HAProxy, and of a keepalived that prefers db1 for the first address, and then db2."""
        script = Manual(lambda _, title: title == SWITCH).block(SWITCH, "", "vrrp_script")
        for host in self.hosts:
            host.write("/etc/haproxy/haproxy.cfg", HAPROXY.format(name=host.name, address=listening_at))
            host.write("/etc/keepalived/keepalived.conf", script + "".join(
                INSTANCE.format(router=50 + number, address=address, options=options,
                                priority=200 if host.number == number else 150 - host.number)
                for number, address in enumerate(addresses, 1)))

    def follow(self, section, numbers, setup=()):
        """Types steps on db1, and returns their output. Step 2 of the way back includes the commands that it prints."""
        said = ""
        for number in numbers:
            printed = self.hosts[0].type(step(section, number, setup))
            said += self.run_printed_commands(printed) if (section, number) == (WAY_BACK, 2) else printed
        return said

    def hang_up_during(self, block, is_due):
        """Ends db1's connection in the middle of a hand-over, and returns what runs there when the block has ended."""
        first = self.hosts[0]
        first.hang_up_during(block, is_due)
        wait(lambda: not running(first, "handover"), "the block ends", 90)
        return running(first, "keepalived", "raftd@web", "raftd@web2")

    def holders(self, address):
        return [host.name for host in self.hosts if f"-- {address}\n" in read(f"/proc/{host.init}/net/fib_trie")]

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


def running(host, *units):
    return [unit for unit in units if host.enter("systemctl", "is-active", unit).returncode == 0]


def run_keepalived(site):
    site.hosts = [Host(site.place, number) for number in (1, 2, 3)]
    for host in site.hosts:
        host.boot()
        host.copy(site.package, "raft.deb")
    provide_ssh(site.hosts)
    site.configure(TRACKING)
    for host in site.hosts:
        host.type("systemctl enable --now haproxy keepalived && dpkg -i raft.deb")
    site.client = Client(ADDRESS)
    return site.measure()


def the_hand_over_refuses_while_keepalived_runs_elsewhere(site):
    first = site.hosts[0]
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)
    said = first.type(step(*HAND_OVER_TO_RAFT), status=1)
    check("Repeat step 2." in said and running(first, "keepalived", "raftd@web") == ["keepalived"], said)


def keepalived_outlasts_a_refused_check(site):
    first = site.hosts[0]
    said = site.follow(SWITCH, (1, 2))
    check("Ready." in said and "Stopped." in said, said)
    said = first.type(step(*HAND_OVER_TO_RAFT).replace("curl -fsS localhost", "false"), status=1)
    check("the new health check fails" in said, said)
    first.type("systemctl is-active keepalived")
    check(site.settles() is first, "db1 still serves")


def type_the_recipe(site):
    first = site.hosts[0]
    site.watch.hosts = list(site.hosts)
    begin = site.client.answers[-1][0]
    said = site.follow(SWITCH, (3, 3, 5))
    check("--check-on all" in said and said.count("raft has taken over.") == 2 and "web is ready" in said, said)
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


def raft_outlasts_a_broken_keepalived(site):
    first = site.hosts[0]
    site.start_haproxy()
    wait(lambda: "health check fails" not in site.cron_output(), "all checks pass again", 30)
    said = first.type(step(*HAND_OVER_TO_KEEPALIVED), status=1)
    check("one of several members" in said and running(first, "keepalived", "raftd@web") == ["raftd@web"], said)
    said = site.follow(WAY_BACK, (2, 3, 3))
    check(said.count("db3 has left.") == 2, said)
    # With an empty file, systemd skips keepalived's unit and reports no error.
    first.type("mv /etc/keepalived/keepalived.conf /etc/keepalived/web.conf && touch /etc/keepalived/keepalived.conf")
    said = first.type(step(*HAND_OVER_TO_KEEPALIVED), status=1)
    check("raft stays" in said and running(first, "keepalived", "raftd@web") == ["raftd@web"], said)
    check(site.settles() is first, "db1 still serves")
    first.type("mv /etc/keepalived/web.conf /etc/keepalived/keepalived.conf")


def go_back_to_keepalived(site):
    first = site.hosts[0]
    # keepalived makes no promise that an address is never on two machines.
    site.watch.exclusive = ()
    said = site.follow(WAY_BACK, (4, 4, 5))
    check(said.count("keepalived has taken over.") == 2, said)
    check("keepalived runs on db2." in said and "keepalived runs on db3." in said, said)
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)


def a_failed_switch_to_a_unit_leaves_the_server_running(site):
    """HAProxy cannot start without the address, and uses up its start limit if it is started too early."""
    first = site.hosts[0]
    site.follow(SWITCH, [2])
    site.configure("", listening_at=ADDRESS)
    first.type("systemctl restart haproxy")
    block = step(*HAND_OVER_TO_RAFT, [UNIT]).replace("'curl -fsS localhost'", "false --untried-check --check-grace 1s")
    said = first.type(block, status=1)
    check("undoing init" in said and running(first, "haproxy", "raftd@web") == ["haproxy"], said)
    check(site.settles() is first, "db1 serves")


def the_switch_to_a_unit_outlives_its_connection(site):
    first = site.hosts[0]
    site.configure(STARTING, listening_at=ADDRESS)
    block = step(*HAND_OVER_TO_RAFT, [UNIT]).replace("localhost", ADDRESS)
    programs = site.hang_up_during(block, lambda: first.read("/etc/raft/web.setup"))
    check(programs == ["raftd@web"], f"db1 runs {programs}")
    site.follow(SWITCH, [5], [UNIT])
    check(site.settles() is first, "db1 serves")


def keepalived_returns_although_leave_cannot_start_the_unit(site):
    first = site.hosts[0]
    # keepalived often brings the address back before `leave` starts HAProxy. With this drop-in, `leave` always fails.
    drop_in = "/etc/systemd/system/haproxy.service.d/late.conf"
    condition = "systemctl is-active raftd@web || systemctl is-enabled keepalived"
    first.write(drop_in, f"[Service]\nExecStartPre=sh -c '{condition}'\n")
    first.type("systemctl daemon-reload")
    said = site.follow(WAY_BACK, (2, 3, 4), [UNIT])
    first.type(f"rm {drop_in} && systemctl daemon-reload")
    check("web is removed, but" in said and "keepalived has taken over." in said, said)
    check(site.settles() is first and not running(first, "raftd@web"), "keepalived serves on db1")


def a_failed_second_init_gives_both_addresses_back(site):
    first, second, _ = site.hosts
    site.configure(f"use_vmac\n{TRACKING}", (ADDRESS, SECOND_ADDRESS))
    for host in first, second:
        host.type("systemctl reset-failed; systemctl restart haproxy keepalived")
    site.follow(SWITCH, [2], TWO_ADDRESSES)
    before, _, after = step(*HAND_OVER_TO_RAFT, TWO_ADDRESSES).rpartition("curl -fsS localhost")
    programs = site.hang_up_during(f"{before}false{after}", lambda: first.read("/etc/raft/web.setup"))
    check(programs == ["keepalived"], f"db1 runs {programs}")
    wait(lambda: site.holders(ADDRESS) == site.holders(SECOND_ADDRESS) == ["db1"], "db1 has both addresses", 60)


def switch_two_addresses_with_a_witness(site):
    said = site.follow(SWITCH, (3, 4, 5), TWO_ADDRESSES)
    check(said.count("Added: --witness db3") == 2 and "web is ready" in said and "web2 is ready" in said, said)


def the_way_back_from_two_clusters_outlives_its_connection(site):
    site.follow(WAY_BACK, (2, 3), TWO_ADDRESSES)
    programs = site.hang_up_during(step(*HAND_OVER_TO_KEEPALIVED, TWO_ADDRESSES),
                                   lambda: running(site.hosts[0], "keepalived"))
    check(programs == ["keepalived"], f"db1 runs {programs}")
    left = site.hosts[0].type("ls /etc/raft")
    check("web" not in left, f"db1 still has {left}")
    site.follow(WAY_BACK, [5], TWO_ADDRESSES)
    wait(lambda: (site.holders(ADDRESS), site.holders(SECOND_ADDRESS)) == (["db1"], ["db2"]),
         "each address is on its own server", 60)
    check(not any(running(host, "raftd@web", "raftd@web2") for host in site.hosts), "raftd runs nowhere")
    site.client.hears(lambda name: name == "db1", "db1 answers the client")


STEPS = [run_keepalived, the_hand_over_refuses_while_keepalived_runs_elsewhere, keepalived_outlasts_a_refused_check,
         type_the_recipe, run_raftd, add_the_mail_hook, the_address_passes_over_a_dead_spare,
         raft_outlasts_a_broken_keepalived, go_back_to_keepalived,
         a_failed_switch_to_a_unit_leaves_the_server_running, the_switch_to_a_unit_outlives_its_connection,
         keepalived_returns_although_leave_cannot_start_the_unit, a_failed_second_init_gives_both_addresses_back,
         switch_two_addresses_with_a_witness, the_way_back_from_two_clusters_outlives_its_connection]

if __name__ == "__main__":
    sys.exit(run_steps(Replacement, STEPS))
