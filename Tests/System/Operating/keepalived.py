#!/usr/bin/env python3
"""Types the manual's way from a running keepalived to raftd and back, with HAProxy on three machines.

usage: keepalived.py BIN [ROUNDS]    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

It goes there and back five times: with one address, with a unit that listens only at that address, with a file that
`init` first refuses, with two addresses and `use_vmac` on two servers, and with `use_vmac` and a recovery.
`init --from-keepalived` and `leave --to-keepalived` meet failures, hang-ups and interruptions on the way.
failing_steps.py tries the shell around them, in every version, on stand-ins.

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

from hosts import Host, Manual, read, run_steps
from keepalived_steps import (
    ACTIVE_ACTIVE,
    HAND_OVER_TO_KEEPALIVED,
    HAND_OVER_TO_RAFT,
    SWITCH,
    TWO_SERVERS,
    UNIT,
    WAY_BACK,
    step,
)
from ssh import provide_ssh
from start import ADDRESS, Client, Start, has_address, median
from systemd import check, wait

MAIL, SPLIT = "Get a mail", "Split an active/active pair"
SECOND_ADDRESS = "10.0.1.98"
CONFIGURATION = "/srv/keepalived.conf"
PACKAGE_FILES = "/usr/sbin/keepalived /lib/systemd/system/keepalived.service"
HAPROXY_GATE = "/etc/systemd/system/haproxy.service.d/raft-web.conf"
CTRL_C = "\x03"
TWO_ADDRESSES = TWO_SERVERS, ACTIVE_ACTIVE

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

UNTRACKED = f"virtual_ipaddress {{\n {SECOND_ADDRESS}/24 no_track\n }}"
ROUTE = "10.0.7.0/24 via 10.0.1.1"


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
        self.manual, self.rounds = Manual(lambda _, title: title in (MAIL, SPLIT)), int(rounds)
        self.mail = socketserver.TCPServer(("10.0.1.1", 25), MailSession)
        self.mail.received = []
        threading.Thread(target=self.mail.serve_forever, daemon=True).start()

    def configure(self, options, addresses=(ADDRESS,), listening_at=""):
        """Writes the files of HAProxy, and of a keepalived that prefers db1 for the first address, and then db2."""
        script = Manual(lambda _, title: title == SWITCH).block(SWITCH, "", "vrrp_script")
        for host in self.hosts:
            host.write("/etc/haproxy/haproxy.cfg", HAPROXY.format(name=host.name, address=listening_at))
            host.write(CONFIGURATION, script + "".join(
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

    def interrupt(self, block, is_due, key=""):
        """Ends db1's connection in the middle of a hand-over, or presses a key, and waits for the hand-over's end."""
        first = self.hosts[0]
        first.hang_up_during(block, is_due, key)
        # Between two commands, only their subshell runs. The one bash that remains is the first terminal's.
        wait(lambda: first.enter("pgrep", "-cx", "raftctl|bash").stdout == "1\n", "the block ends", 90)

    def fails(self, block, words, program):
        """Types a block that has to fail with these words, and to leave one program serving."""
        said = self.hosts[0].type(block, status=1)
        check(words in said, said)
        self.is_served_by(program)

    def is_served_by(self, *units):
        """Checks that only these units run on db1 and would start at its boot, and that db1 alone serves."""
        first, both = self.hosts[0], ("keepalived", "raftd@web", "raftd@web2")
        enabled = [unit for unit in both if first.enter("systemctl", "is-enabled", unit).returncode == 0]
        check(running(first, *both) == enabled == list(units), f"{running(first, *both)} run, {enabled} are enabled")
        check(self.settles() is first, "db1 serves")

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
        host.type(f"ln -sf {CONFIGURATION} /etc/keepalived/keepalived.conf")
        host.type("systemctl enable --now haproxy keepalived && dpkg -i raft.deb")
    site.client = Client(ADDRESS)
    return site.measure()


def invocation(host, unit):
    """Returns an id that changes whenever the unit starts or stops."""
    return host.type(f"systemctl show --value -p InvocationID -p ActiveState {unit}")


def nothing_changes_while_keepalived_may_run_elsewhere(site):
    first = site.hosts[0]
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)
    site.fails(step(*HAND_OVER_TO_RAFT), "", "keepalived")
    for number in 1, 2, 3, 5:
        site.fails(f"(ssh() {{ echo denied >&2; false; }}\n{step(SWITCH, number)})", "denied", "keepalived")


def keepalived_outlasts_a_dry_run_and_a_refused_check(site):
    first, block = site.hosts[0], step(*HAND_OVER_TO_RAFT)
    said = site.follow(SWITCH, (1, 2))
    check("Ready." in said and "Stopped." in said, said)
    before = invocation(first, "keepalived")
    said = first.type(f"{block.rstrip()} --dry-run")
    check("Would disable keepalived.service" in said and "warning" not in said, said)
    site.fails(block.replace("curl -fsS localhost", "false"), "the new health check fails", "keepalived")
    check(invocation(first, "keepalived") == before, "keepalived has run all the time")


def type_the_recipe(site):
    first = site.hosts[0]
    site.watch.hosts = list(site.hosts)
    begin = site.client.answers[-1][0]
    said = site.follow(SWITCH, (3, 5, 3))
    check("--check-on all" in said and said.count("raft has taken over") == 2 and "web is ready" in said, said)
    site.fails(f"{step(*HAND_OVER_TO_RAFT).rstrip()} --floating-ip {SECOND_ADDRESS}", "has the cluster web already",
               "raftd@web")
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


def the_way_back_changes_nothing_before_the_cluster_has_shrunk(site):
    first = site.hosts[0]
    site.start_haproxy()
    wait(lambda: "health check fails" not in site.cron_output(), "all checks pass again", 30)
    said = "".join(first.type(f"! {{ {step(WAY_BACK, number)}}}") for number in (3, 4, 5))
    check(said.count("one of several members") == 3, said)
    check(all(running(host, "keepalived", "raftd@web") == ["raftd@web"] for host in site.hosts), "only raftd runs")


def shrink_the_cluster_while_db3_is_down(site):
    first, _, third = site.hosts
    third.cut_power()
    first.type("raftctl wait --timeout 30s")
    commands = re.findall(r"^  (\S.*)$", first.type(step(WAY_BACK, 2)).partition("Next, run:")[2], re.MULTILINE)
    said = first.type("\n".join([*commands, step(WAY_BACK, 2)]))
    check("Nothing differs." in said, said)
    said = first.type(step(WAY_BACK, 3), status=1)
    check("db2 has left." in said and "db3 has left." not in said, said)


def raft_outlasts_a_broken_keepalived(site):
    first, block = site.hosts[0], step(*HAND_OVER_TO_KEEPALIVED)
    working, before = first.read(CONFIGURATION), invocation(first, "raftd@web")
    # With an empty file, systemd skips keepalived's unit and reports no error.
    first.write(CONFIGURATION, "")
    site.fails(block, "keepalived does not run", "raftd@web")
    first.write(CONFIGURATION, working.replace(ADDRESS, "10.0.1.77") + f"# formerly {ADDRESS}\n")
    site.fails(block, f"no instance of keepalived has {ADDRESS}", "raftd@web")
    first.write(CONFIGURATION, working.replace("interface eth0", "interface eth7"))
    site.fails(block, "raft serves as before", "raftd@web")
    first.write(CONFIGURATION, working)
    first.type(f"for f in {PACKAGE_FILES}; do mv $f $f.gone; done; systemctl daemon-reload")
    site.fails(block, "install keepalived", "raftd@web")
    first.type(f"for f in {PACKAGE_FILES}; do mv $f.gone $f; done; systemctl daemon-reload")
    # This keepalived stays in its FAULT state.
    first.write(CONFIGURATION, working.replace("curl -fsS localhost", "false"))
    first.type("rm /tmp/keepalived.data")
    site.interrupt(block, lambda: "State = FAULT" in first.read("/tmp/keepalived.data"), CTRL_C)
    site.is_served_by("raftd@web")
    first.write(CONFIGURATION, working)
    check("Would enable keepalived.service" in first.type(f"{block.rstrip()} --dry-run"), "the dry run has the plan")
    check(invocation(first, "raftd@web") == before, "raftd has run all the time")


def go_back_to_keepalived(site):
    first = site.hosts[0]
    # keepalived makes no promise that an address is never on two machines.
    site.watch.exclusive = ()
    begin = site.client.answers[-1][0]
    said = site.follow(WAY_BACK, (4, 4))
    check(said.count("keepalived has taken over") == 2, said)
    site.fails(step(*HAND_OVER_TO_KEEPALIVED).replace("web", "typo"), "has no cluster typo", "keepalived")
    gap = site.client.gap(begin, site.client.hears(bool, "a machine answers"))
    check("keepalived runs on db2." in first.type(step(WAY_BACK, 5), status=1), "db2 is a spare")
    return f"the client's gap is {gap:.0f} ms"


def clear_the_machine_that_was_down(site):
    third = site.hosts[2]
    third.switch_on()
    third.boot()
    said = third.type(step(WAY_BACK, 6) * 2) + site.follow(WAY_BACK, [5])
    check(said.count("This machine has left.") == 2 and "keepalived runs on db3." in said, said)
    check(running(third, "keepalived", "raftd@web") == ["keepalived"], "db3 is a spare")
    site.is_served_by("keepalived")


def a_failed_switch_to_a_unit_leaves_the_server_running(site):
    """HAProxy cannot start without the address, and uses up its start limit if it is started too early."""
    first = site.hosts[0]
    site.follow(SWITCH, [2])
    site.configure("", listening_at=ADDRESS)
    first.type("systemctl reload keepalived && systemctl restart haproxy")
    block = step(*HAND_OVER_TO_RAFT, [UNIT]).replace("localhost", ADDRESS)
    site.interrupt(block, lambda: running(first, "raftd@web"), CTRL_C)
    check(running(first, "haproxy"), "HAProxy runs again")
    site.is_served_by("keepalived")


def the_repeated_switch_to_a_unit_outlives_its_connection(site):
    first = site.hosts[0]
    site.interrupt(step(*HAND_OVER_TO_RAFT, [UNIT]).replace("localhost", ADDRESS),
                   lambda: first.read("/etc/raft/web.setup"))
    site.is_served_by("raftd@web")
    site.configure(STARTING, listening_at=ADDRESS)


def raft_returns_if_keepalived_fails_after_raft_has_let_go(site):
    first = site.hosts[0]
    drop_in = "/etc/systemd/system/raftd@web.service.d/fault.conf"
    first.write(drop_in, "[Service]\nExecStopPost=+systemctl stop keepalived\n")
    first.type("systemctl daemon-reload")
    site.fails(step(*HAND_OVER_TO_KEEPALIVED), "raft serves as before", "raftd@web")
    check(first.read(HAPROXY_GATE), "HAProxy has its gate again")
    first.type(f"rm {drop_in} && systemctl daemon-reload")


def raft_returns_although_a_killed_way_back_has_removed_the_gate(site):
    first = site.hosts[0]
    working = first.read(CONFIGURATION)
    first.write(CONFIGURATION, "")
    first.type(f"systemctl stop raftd@web && rm {HAPROXY_GATE} && systemctl daemon-reload")
    site.fails(step(*HAND_OVER_TO_KEEPALIVED), "raft serves as before", "raftd@web")
    first.write(CONFIGURATION, working)


def a_killed_way_back_from_a_unit_can_be_repeated(site):
    first = site.hosts[0]
    first.type(f"{step(*HAND_OVER_TO_KEEPALIVED).rstrip()} >/dev/null 2>&1 &")
    wait(lambda: not running(first, "raftd@web"), "the peer stops", 60)
    first.type("kill -KILL $!; wait")
    said = site.follow(WAY_BACK, [4])
    check("keepalived has taken over" in said, said)
    first.type("systemctl is-enabled haproxy")
    site.is_served_by("keepalived")


def init_refuses_whatever_would_end_with_keepalived(site):
    first = site.hosts[0]
    site.configure(f"{TRACKING}\n{UNTRACKED}\nvirtual_routes {{\n {ROUTE}\n }}\nnotify_stop /bin/true")
    first.type("systemctl reset-failed; systemctl restart haproxy keepalived")
    before = invocation(first, "keepalived")
    for option in "--dry-run", "--force":
        said = first.type(f"raftctl init web db1 db2 db3 --floating-ip {ADDRESS} --from-keepalived {option}", status=1)
        lost = f"the address {SECOND_ADDRESS}", "the route 10.0.7.0/24", "notify_stop", "track_script haproxy"
        check(all(words in said for words in lost), said)
    check(invocation(first, "keepalived") == before, "keepalived has run all the time")
    site.is_served_by("keepalived")


def a_failed_switch_gives_back_an_address_that_keepalived_does_not_track(site):
    first = site.hosts[0]
    site.configure(f"{TRACKING}\n{UNTRACKED}")
    first.type("systemctl reload keepalived")
    wait(lambda: "10.0.7.0" not in first.type("ip route"), "the reload deletes the route")
    first.type(f"ip route add {ROUTE}")
    block = step(*HAND_OVER_TO_RAFT).replace("curl -fsS localhost", "false $RAFT_ID")
    site.fails(block, "this machine is as it was", "keepalived")
    check(site.holders(SECOND_ADDRESS) == ["db1"], "db1 has the second address")


def the_remedies_lead_there_and_back(site):
    first = site.hosts[0]
    site.follow(SWITCH, [3])
    check(site.holders(SECOND_ADDRESS) == ["db1"] and ROUTE in first.type("ip route"), "nothing is lost")
    site.follow(WAY_BACK, (2, 4))
    check(site.holders(SECOND_ADDRESS) == ["db1"], "the address with no_track is back")
    first.type("systemctl stop keepalived")
    check(not site.holders(SECOND_ADDRESS), "that address belongs to keepalived")


def switch_two_addresses_with_a_witness(site):
    site.configure(f"use_vmac\n{TRACKING}", (ADDRESS, SECOND_ADDRESS))
    for host in site.hosts[:2]:
        host.type("systemctl reset-failed; systemctl restart haproxy keepalived")
    wait(lambda: site.holders(SECOND_ADDRESS) == ["db2"], "db2 has the second address", 60)
    said = site.follow(SWITCH, (2, 3, 4, 5), TWO_ADDRESSES)
    check(f"taken over {ADDRESS} and {SECOND_ADDRESS}" in said and "web is ready" in said, said)
    check(site.holders(SECOND_ADDRESS) == ["db1"], "db1 has the second address too")
    site.is_served_by("raftd@web")


def split_the_addresses_into_two_clusters(site):
    for line in site.manual.commands(SPLIT):
        site.run_printed_commands(site.hosts[0].type(line))
    wait(lambda: site.holders(SECOND_ADDRESS) == ["db2"], "the second address moves to db2", 90)
    check(len(site.holders(ADDRESS)) == 1, "the first address is on one machine")


def the_way_back_from_two_clusters_outlives_its_connection(site):
    site.follow(WAY_BACK, (2, 3), TWO_ADDRESSES)
    site.interrupt(step(*HAND_OVER_TO_KEEPALIVED, TWO_ADDRESSES), lambda: running(site.hosts[0], "keepalived"))
    site.is_served_by("keepalived")
    left = site.hosts[0].type("ls /etc/raft")
    check("web" not in left, f"db1 still has {left}")
    site.follow(WAY_BACK, [5], TWO_ADDRESSES)
    wait(lambda: (site.holders(ADDRESS), site.holders(SECOND_ADDRESS)) == (["db1"], ["db2"]),
         "each address is on its own server", 60)
    check(not any(running(host, "raftd@web", "raftd@web2") for host in site.hosts), "raftd runs nowhere")
    site.client.hears(lambda name: name == "db1", "db1 answers the client")


def the_switch_with_a_virtual_mac_outlives_its_connection(site):
    first = site.hosts[0]
    site.follow(SWITCH, [2], [TWO_SERVERS])
    site.configure(f"use_vmac\n{TRACKING}")
    first.type("systemctl reset-failed; systemctl restart keepalived")
    site.interrupt(step(*HAND_OVER_TO_RAFT), lambda: not running(first, "keepalived"))
    site.is_served_by("raftd@web")
    site.follow(SWITCH, [5])


def the_way_back_after_a_recovery_needs_force(site):
    first, block = site.hosts[0], step(*HAND_OVER_TO_KEEPALIVED)
    for host in site.hosts[1:]:
        host.cut_power()
    first.type("raftctl update web db1 && raftctl recover --gone db2,db3 && raftctl wait --ready")
    site.fails(block, "--force", "raftd@web")
    first.type(f"{block.rstrip()} --force")
    site.is_served_by("keepalived")


STEPS = [run_keepalived, nothing_changes_while_keepalived_may_run_elsewhere,
         keepalived_outlasts_a_dry_run_and_a_refused_check, type_the_recipe, run_raftd, add_the_mail_hook,
         the_address_passes_over_a_dead_spare, the_way_back_changes_nothing_before_the_cluster_has_shrunk,
         shrink_the_cluster_while_db3_is_down, raft_outlasts_a_broken_keepalived, go_back_to_keepalived,
         clear_the_machine_that_was_down, a_failed_switch_to_a_unit_leaves_the_server_running,
         the_repeated_switch_to_a_unit_outlives_its_connection, raft_returns_if_keepalived_fails_after_raft_has_let_go,
         raft_returns_although_a_killed_way_back_has_removed_the_gate, a_killed_way_back_from_a_unit_can_be_repeated,
         init_refuses_whatever_would_end_with_keepalived,
         a_failed_switch_gives_back_an_address_that_keepalived_does_not_track, the_remedies_lead_there_and_back,
         switch_two_addresses_with_a_witness, split_the_addresses_into_two_clusters,
         the_way_back_from_two_clusters_outlives_its_connection, the_switch_with_a_virtual_mac_outlives_its_connection,
         the_way_back_after_a_recovery_needs_force]

if __name__ == "__main__":
    sys.exit(run_steps(Replacement, STEPS))
