#!/usr/bin/env python3
"""Types the manual's way from a running keepalived to raftd and back, with HAProxy on three machines.

usage: keepalived.py BIN [ROUNDS]    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

It goes there and back five times: with one address, with a unit that listens only at that address, with a file that
`init` first refuses, with two addresses and `use_vmac` on two servers, and with `use_vmac` and a recovery.
The two commands meet failures, hang-ups and interruptions on the way.

With ROUNDS, it also measures under both programs how long a client waits after the holder's HAProxy has stopped.
Only the first part runs then, because the others would disturb the measurement.
The machines use the keepalived, haproxy and curl of this one. Skipped, with a message, if they cannot be made.
"""

import json
import os
import random
import socketserver
import sys
import threading
import time

from hosts import Manual, boot_alike, read, run_parts
from ssh import provide_ssh
from start import ADDRESS, Client, Start, has_address, median
from systemd import check, wait

SWITCH, WAY_BACK = "Replace keepalived in front of HAProxy", "Go back to keepalived"
MAIL, SPLIT = "Get a mail", "Split an active/active pair"
SECOND_ADDRESS = "10.0.1.98"
CONFIGURATION = "/srv/keepalived.conf"
PACKAGE_FILES = "/usr/sbin/keepalived /lib/systemd/system/keepalived.service"
HAPROXY_GATE = "/etc/systemd/system/haproxy.service.d/raft-web.conf"
CTRL_C = "\x03"
CHECK = "curl -fsS localhost"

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
        self.manual, self.rounds = Manual(lambda _, title: title in (SWITCH, WAY_BACK, MAIL, SPLIT)), int(rounds)
        [self.there], [self.back] = self.manual.commands(SWITCH), self.manual.commands(WAY_BACK)
        self.there_with_unit = f"{self.there} --unit haproxy".replace("localhost", ADDRESS)
        # Once the cluster has shrunk, this is the hand-over without a wait for machines that are down.
        self.back_on_db1 = self.back.replace(" --everywhere", "")
        # The machines that have keepalived.
        self.servers = []
        self.mail = socketserver.TCPServer(("10.0.1.1", 25), MailSession)
        self.mail.received = []
        threading.Thread(target=self.mail.serve_forever, daemon=True).start()

    def configure(self, options, addresses=(ADDRESS,), listening_at=""):
        """Writes the files of HAProxy, and of a keepalived that prefers db1 for the first address, and then db2."""
        script = self.manual.block(SWITCH, "", "vrrp_script")
        for host in self.hosts:
            host.write("/etc/haproxy/haproxy.cfg", HAPROXY.format(name=host.name, address=listening_at))
            host.write(CONFIGURATION, script + "".join(
                INSTANCE.format(router=50 + number, address=address, options=options,
                                priority=200 if host.number == number else 150 - host.number)
                for number, address in enumerate(addresses, 1)))

    def restart_servers(self):
        """Lets HAProxy and keepalived read their files, and waits until db1 has the first address."""
        for host in self.servers:
            host.type("systemctl reset-failed; systemctl restart haproxy keepalived")
        wait(lambda: self.holders(ADDRESS) == ["db1"], "keepalived has the address on db1", 60)

    def interrupt(self, line, is_due, key=""):
        """Ends db1's connection in the middle of a command, or presses a key. Returns the command's standard error."""
        first = self.hosts[0]
        # The standard output stays on the terminal, so that writing to it fails after the hang-up.
        first.hang_up_during(f"{line} 2>/root/errors\n", is_due, key)
        wait(lambda: not first.enter("pgrep", "-x", "raftctl").stdout, "the command ends", 90)
        return first.read("/root/errors")

    def fails(self, line, words, program):
        """Types a line that has to fail with these words, and to leave one program serving."""
        said = self.hosts[0].type(line, status=1)
        check(words in said, said)
        self.is_served_by(program, said)

    def is_served_by(self, unit, said, hosts=()):
        """Checks that db1 alone serves, and that this is the only program there and on `hosts`, also after a boot.

        A failure shows `said`, the output of the last command.
        """
        first, programs = self.hosts[0], ("keepalived", "raftd@web", "raftd@web2")
        for host in first, *hosts:
            active = running(host, *programs)
            enabled = [name for name in programs if host.enter("systemctl", "is-enabled", name).returncode == 0]
            check(active == enabled == [unit], f"on {host.name}, {active} run and {enabled} are enabled, after: {said}")
        check(self.settles() is first, f"db1 does not serve, after: {said}")

    def switches(self, line, unit):
        """Types a line after which this program has to run on all servers, and returns the client's gap in words."""
        begin = self.client.hears(bool, "a machine answers")
        self.is_served_by(unit, self.hosts[0].type(line), self.servers[1:])
        return f"the client's gap is {self.client.gap(begin, self.client.hears(bool, 'a machine answers')):.0f} ms"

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


def with_witness(line):
    return line.replace("db3", "--witness db3")


def running(host, *units):
    return [unit for unit in units if host.enter("systemctl", "is-active", unit).returncode == 0]


def run_keepalived(site):
    site.hosts = site.servers = boot_alike(site.place, (1, 2, 3), lambda host: host.install(site.package))
    provide_ssh(site.hosts)
    site.configure(TRACKING)
    for host in site.hosts:
        host.type(f"ln -sf {CONFIGURATION} /etc/keepalived/keepalived.conf")
        host.type("systemctl enable --now haproxy keepalived")
    site.client = Client(ADDRESS)
    wait(lambda: site.settles() is site.hosts[0], "keepalived has the address on db1", 60)
    return site.measure()


def invocations(hosts, unit):
    """Returns ids that change whenever the unit starts or stops on one of these machines."""
    return [host.type(f"systemctl show --value -p InvocationID -p ActiveState {unit}") for host in hosts]


def nothing_changes_if_only_db2_would_lose_something(site):
    first, second, _ = site.hosts
    wait(lambda: site.settles() is first, "keepalived has the address on db1", 60)
    working = second.read(CONFIGURATION)
    losses = f"notify_stop /bin/true\nvirtual_ipaddress_excluded {{\n {SECOND_ADDRESS}/24\n }}\n"
    second.write(CONFIGURATION, working.replace(TRACKING, losses + TRACKING))
    # Unlike a reload, a restart returns only when keepalived has read its file.
    second.type("systemctl restart keepalived")
    before = invocations(site.hosts, "keepalived")
    for option in "--dry-run", "":
        said = first.type(f"{site.there} {option}", status=1)
        check(all(words in said for words in ("db2", "notify_stop", f"the address {SECOND_ADDRESS}")), said)
    check(invocations(site.hosts, "keepalived") == before, "keepalived has run all the time")
    second.write(CONFIGURATION, working)
    second.type("systemctl restart keepalived")


def keepalived_outlasts_a_dry_run_and_a_refused_check(site):
    first, before = site.hosts[0], invocations(site.hosts, "keepalived")
    said = first.type(f"{site.there} --dry-run")
    check("Would disable keepalived.service" in said and "db2" in said and "warning" not in said, said)
    check(invocations(site.hosts, "keepalived") == before, "the dry run leaves keepalived alone")
    said = first.type(site.there.replace(CHECK, "false"), status=1)
    check("the new health check fails" in said, said)
    site.is_served_by("keepalived", said, site.servers[1:])
    check(invocations([first], "keepalived") == before[:1], "keepalived has run on db1 all the time")


def type_the_recipe_with_the_mail_hook(site):
    first, line = site.hosts[0], f"{site.there} --on-change /usr/local/bin/notify"
    script = site.manual.block(MAIL, "", "smtp://").replace("127.0.0.1", "10.0.1.1")
    for host in site.hosts:
        host.write("/usr/local/bin/notify", script, 0o755)
    site.watch.hosts = list(site.hosts)
    gap = site.switches(line, "raftd@web")
    before = invocations(site.hosts, "raftd@web")
    first.type(line)
    site.fails(f"{line} --floating-ip {SECOND_ADDRESS}", "has the cluster web already", "raftd@web")
    check(invocations(site.hosts, "raftd@web") == before, "a repeat restarts no peer")
    for host in site.hosts:
        check("--check-on all" in host.type("systemctl cat raftd@web"), f"{host.name} checks its HAProxy")
    first.type("raftctl --timeout 30s check")
    wait(lambda: not site.cron_output(), "cron has nothing to mail", 30)
    return gap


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


def db1_alone_cannot_go_back_before_the_cluster_has_shrunk(site):
    site.start_haproxy()
    wait(lambda: "health check fails" not in site.cron_output(), "all checks pass again", 30)
    said = site.hosts[0].type(site.back_on_db1, status=1)
    check("one of several members" in said, said)
    check(all(running(host, "keepalived", "raftd@web") == ["raftd@web"] for host in site.hosts), "only raftd runs")


def raft_outlasts_a_broken_keepalived_while_db3_is_down(site):
    first, second, third = site.hosts
    third.cut_power()
    first.type("raftctl wait --timeout 30s")
    working = first.read(CONFIGURATION)
    before = invocations([first], "raftd@web")
    first.write(CONFIGURATION, working.replace(ADDRESS, "10.0.1.77") + f"# formerly {ADDRESS}\n")
    site.fails(site.back, f"no instance of keepalived has {ADDRESS}", "raftd@web")
    check(not running(second, "keepalived"), "db2 cannot take the address too")
    # With an empty file, systemd skips keepalived's unit and reports no error.
    first.write(CONFIGURATION, "")
    site.fails(site.back, "missing or empty", "raftd@web")
    site.fails(site.back_on_db1, "keepalived does not run", "raftd@web")
    first.write(CONFIGURATION, working.replace("interface eth0", "interface eth7"))
    site.fails(site.back_on_db1, "raft serves as before", "raftd@web")
    first.write(CONFIGURATION, working)
    first.type(f"for f in {PACKAGE_FILES}; do mv $f $f.gone; done; systemctl daemon-reload")
    site.fails(site.back_on_db1, "install keepalived", "raftd@web")
    first.type(f"for f in {PACKAGE_FILES}; do mv $f.gone $f; done; systemctl daemon-reload")
    # This keepalived stays in its FAULT state.
    first.write(CONFIGURATION, working.replace(CHECK, "false"))
    first.type("rm /tmp/keepalived.data")
    said = site.interrupt(site.back_on_db1, lambda: "State = FAULT" in first.read("/tmp/keepalived.data"), CTRL_C)
    site.is_served_by("raftd@web", said)
    first.write(CONFIGURATION, working)
    check("Would enable keepalived.service" in first.type(f"{site.back_on_db1} --dry-run"), "the dry run has the plan")
    check(invocations([first], "raftd@web") == before, "raftd has run all the time")


def go_back_to_keepalived_without_db3(site):
    first, second, _ = site.hosts
    # keepalived makes no promise that an address is never on two machines.
    site.watch.exclusive = ()
    begin = site.client.answers[-1][0]
    said = first.type(site.back, status=1)
    check("db3" in said, said)
    site.is_served_by("keepalived", said, [second])
    return f"the client's gap is {site.client.gap(begin, site.client.hears(bool, 'a machine answers')):.0f} ms"


def a_repeat_clears_the_machine_that_was_down(site):
    first, _, third = site.hosts
    third.switch_on()
    third.boot()
    site.switches(site.back, "keepalived")
    check(not third.read("/etc/raft/web.json"), "db3 has lost its cluster file")
    first.type(f"{site.back} && {site.back_on_db1}")
    site.fails(site.back.replace("web", "typo"), "cluster typo", "keepalived")


def an_interrupted_switch_to_a_unit_leaves_the_server_running(site):
    """HAProxy cannot start without the address, and uses up its start limit if it is started too early."""
    first = site.hosts[0]
    site.configure("", listening_at=ADDRESS)
    first.type("systemctl reload keepalived && systemctl restart haproxy")
    said = site.interrupt(site.there_with_unit, lambda: running(first, "raftd@web"), CTRL_C)
    site.is_served_by("keepalived", said, site.servers[1:])
    check(running(first, "haproxy"), "HAProxy runs again")


def the_repeated_switch_to_a_unit_outlives_its_connection(site):
    first, *spares = site.hosts
    said = site.interrupt(site.there_with_unit, lambda: first.read("/etc/raft/web.setup"))
    site.is_served_by("raftd@web", said, spares)
    site.configure(STARTING, listening_at=ADDRESS)


def raft_returns_if_keepalived_fails_after_raft_has_let_go(site):
    first = site.hosts[0]
    drop_in = "/etc/systemd/system/raftd@web.service.d/fault.conf"
    first.write(drop_in, "[Service]\nExecStopPost=+systemctl stop keepalived\n")
    first.type("systemctl daemon-reload")
    site.fails(site.back, "raft serves as before", "raftd@web")
    check(first.read(HAPROXY_GATE), "HAProxy has its gate again")
    first.type(f"rm {drop_in} && systemctl daemon-reload")


def raft_returns_although_a_killed_way_back_has_removed_the_gate(site):
    first = site.hosts[0]
    working = first.read(CONFIGURATION)
    first.write(CONFIGURATION, "")
    first.type(f"systemctl stop raftd@web && rm {HAPROXY_GATE} && systemctl daemon-reload")
    site.fails(site.back_on_db1, "raft serves as before", "raftd@web")
    first.write(CONFIGURATION, working)


def a_killed_way_back_from_a_unit_can_be_repeated(site):
    first, *spares = site.hosts
    # With --everywhere, the hand-over is a process of its own, which would survive the kill.
    first.type(f"{site.back_on_db1} >/dev/null 2>&1 &")
    wait(lambda: not running(first, "raftd@web"), "the peer stops", 60, longest_pause=0.02)
    first.type("kill -KILL $!; wait")
    site.is_served_by("keepalived", first.type(site.back), spares)
    first.type("systemctl is-enabled haproxy")
    check(not any(running(host, "haproxy") for host in spares), "HAProxy runs only on db1")


def init_refuses_whatever_would_end_with_keepalived(site):
    site.configure(f"{TRACKING}\n{UNTRACKED}\nvirtual_routes {{\n {ROUTE}\n }}\nnotify_stop /bin/true")
    site.restart_servers()
    before = invocations(site.hosts, "keepalived")
    line = site.there.replace(f"--check-command '{CHECK}'", f"--floating-ip {ADDRESS} --force")
    said = site.hosts[0].type(line, status=1)
    lost = f"the address {SECOND_ADDRESS}", "the route 10.0.7.0/24", "notify_stop", "track_script haproxy"
    check(all(words in said for words in lost), said)
    check(invocations(site.hosts, "keepalived") == before, "keepalived has run all the time")


def after_a_failed_takeover_keepalived_runs_everywhere_with_its_untracked_address(site):
    first, *spares = site.hosts
    site.configure(f"{TRACKING}\n{UNTRACKED}")
    first.type("systemctl reload keepalived")
    for host in spares:
        host.type("systemctl restart keepalived")
    wait(lambda: "10.0.7.0" not in first.type("ip route"), "the reload deletes the route")
    first.type(f"ip route add {ROUTE}")
    # `init` cannot try a check with a variable in advance, so it fails only after raft has added the addresses.
    said = first.type(site.there.replace(CHECK, "false $RAFT_ID"), status=1)
    check("this machine is as it was" in said, said)
    site.is_served_by("keepalived", said, spares)
    wait(lambda: site.holders(SECOND_ADDRESS) == ["db1"], "db1 has the second address")


def the_remedies_lead_there_and_back(site):
    first = site.hosts[0]
    site.switches(site.there, "raftd@web")
    check(site.holders(SECOND_ADDRESS) == ["db1"] and ROUTE in first.type("ip route"), "nothing is lost")
    site.switches(site.back, "keepalived")
    check(site.holders(SECOND_ADDRESS) == ["db1"], "the address with no_track is back")
    first.type("systemctl stop keepalived")
    check("db1" not in site.holders(SECOND_ADDRESS), "that address belongs to keepalived")


def switch_two_addresses_with_a_witness(site):
    *site.servers, witness = site.hosts
    witness.type("systemctl disable --now keepalived haproxy && rm /etc/keepalived/keepalived.conf")
    site.configure(f"use_vmac\n{TRACKING}", (ADDRESS, SECOND_ADDRESS))
    site.restart_servers()
    wait(lambda: site.holders(SECOND_ADDRESS) == ["db2"], "db2 has the second address", 60)
    gap = site.switches(with_witness(site.there), "raftd@web")
    check(site.holders(SECOND_ADDRESS) == ["db1"], "db1 has the second address too")
    return gap


def split_the_addresses_into_two_clusters(site):
    first = site.hosts[0]
    first.type(with_witness("\n".join(site.manual.commands(SPLIT))))
    # The failback would come only after 30 s.
    first.type("raftctl update web2 | grep -e '--prefer db2' && raftctl --cluster web2 transfer --to db2 --timeout 30s")
    wait(lambda: site.holders(SECOND_ADDRESS) == ["db2"], "the second address moves to db2")
    check(len(site.holders(ADDRESS)) == 1, "the first address is on one machine")


def keepalived_stays_off_while_another_cluster_has_one_of_its_addresses(site):
    said = site.hosts[0].type(site.back, status=1)
    check("web2" in said and not any(running(host, "keepalived") for host in site.hosts), said)
    check((site.holders(ADDRESS), site.holders(SECOND_ADDRESS)) == (["db1"], ["db2"]), f"raft serves, after: {said}")


def the_way_back_from_two_clusters_outlives_its_connection(site):
    first, second, witness = site.hosts
    first.type("raftctl leave web2 --undo --everywhere")
    site.is_served_by("keepalived", site.interrupt(site.back, lambda: running(first, "keepalived")), [second])
    left = "".join(host.type("ls /etc/raft") for host in site.hosts)
    check("web" not in left, f"these files are left: {left}")
    wait(lambda: (site.holders(ADDRESS), site.holders(SECOND_ADDRESS)) == (["db1"], ["db2"]),
         "each address is on its own server", 60)
    check(not running(witness, "keepalived", "raftd@web", "raftd@web2"), "nothing runs on the witness")


def the_switch_with_a_virtual_mac_outlives_its_connection(site):
    first, *others = site.hosts
    said = site.interrupt(with_witness(site.there), lambda: not running(first, "keepalived"))
    site.is_served_by("raftd@web", said, others)


def the_way_back_after_a_recovery_needs_force(site):
    first, *others = site.hosts
    for host in others:
        host.cut_power()
    first.type("raftctl update web db1 && raftctl recover --gone db2,db3 && raftctl wait --ready")
    # Otherwise the command waits 10 s for each lost machine.
    line = f"RAFT_SSH='ssh -o ConnectTimeout=1' {site.back}"
    site.fails(line, "--force", "raftd@web")
    site.is_served_by("keepalived", first.type(f"{line} --force"))


PARTS = {
    "one-address": [
        run_keepalived, nothing_changes_if_only_db2_would_lose_something,
        keepalived_outlasts_a_dry_run_and_a_refused_check, type_the_recipe_with_the_mail_hook, run_raftd,
        the_address_passes_over_a_dead_spare, db1_alone_cannot_go_back_before_the_cluster_has_shrunk,
        raft_outlasts_a_broken_keepalived_while_db3_is_down, go_back_to_keepalived_without_db3,
        a_repeat_clears_the_machine_that_was_down],
    "unit-and-refusals": [
        run_keepalived, an_interrupted_switch_to_a_unit_leaves_the_server_running,
        the_repeated_switch_to_a_unit_outlives_its_connection, raft_returns_if_keepalived_fails_after_raft_has_let_go,
        raft_returns_although_a_killed_way_back_has_removed_the_gate, a_killed_way_back_from_a_unit_can_be_repeated,
        init_refuses_whatever_would_end_with_keepalived,
        after_a_failed_takeover_keepalived_runs_everywhere_with_its_untracked_address,
        the_remedies_lead_there_and_back],
    "two-addresses": [
        run_keepalived, switch_two_addresses_with_a_witness, split_the_addresses_into_two_clusters,
        keepalived_stays_off_while_another_cluster_has_one_of_its_addresses,
        the_way_back_from_two_clusters_outlives_its_connection, the_switch_with_a_virtual_mac_outlives_its_connection,
        the_way_back_after_a_recovery_needs_force],
}

if __name__ == "__main__":
    if sys.argv[2:]:
        os.environ["PART"] = "one-address"
    sys.exit(run_parts(Replacement, PARTS))
