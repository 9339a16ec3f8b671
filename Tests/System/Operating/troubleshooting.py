"""Creates the situations of "Troubleshooting" and "Monitoring" on three machines with a real systemd and nginx.

It runs the commands of both pages and of "A service in a crash loop", and compares every sample with the real output.
It is a part of everyday.py.
"""

import os
import re

from hosts import Manual, call, samples
from start import ADDRESS, Client
from systemd import check, wait

CONFIG = "/etc/raft/web.json"
HEALTH = "/var/www/html/health"
BROKEN = "/etc/nginx/conf.d/shop.conf"
CRASH_LOOP = "A service in a crash loop"
TEXTFILE = "Use node_exporter instead of the server"

# The default timing would make every election take three seconds.
QUICKLY = "--election-timeout 1s"


def create(test, name, options):
    """Creates a cluster on all machines, with the commands that `init` prints."""
    first = test.hosts[0]
    said = test.run_printed_commands(first.type(f"raftctl init {name} db1 db2 db3 {QUICKLY} {options}"))
    check("Still to invite: db3." in said, said)
    check("The cluster waits" not in said, f"a join that goes well is not alarming: {said}")
    first.type(f"raftctl --cluster {name} wait --ready")


def journal_has(test, host, phrase):
    """Waits until the manual's command for the details of an outage prints a phrase."""
    page = (samples.MANUAL / "Troubleshooting.md").read_text(encoding="utf-8")
    [command] = re.findall(r"For the details, run `(journalctl .*?)`", page)
    test.prints(host, command, phrase)


def run_cron_job(test, host):
    """Runs the manual's crontab line once, and returns the file that it writes."""
    command = test.manual.block(TEXTFILE, "", "* * *").split(maxsplit=5)[5]
    host.type("mkdir -p /var/lib/node_exporter")
    host.enter("sh", "-c", command)
    return host.read("/var/lib/node_exporter/raft.prom")


def install(test):
    test.install(1, 2, 3)
    test.watch.pause = 0.05
    # The installation follows "Get started", but the rest of that page belongs to other tests.
    test.manual = Manual(lambda page, title: page in ("Troubleshooting.md", "Monitoring.md") or title == CRASH_LOOP)


def create_the_cluster(test):
    for host in test.hosts:
        host.write(HEALTH, "ok\n")
    test.client = Client(ADDRESS, pause=0.1)
    test.watch.hosts.append(test.hosts[0])
    create(test, "web", f"--unit nginx --floating-ip {ADDRESS}/24 --check-command 'curl -fsS localhost/health'")


def raftd_dies(test):
    leader, _ = test.moves(lambda leader: leader.type("systemctl kill --kill-who=main --signal=KILL raftd@web"))
    journal_has(test, leader, "raftd@web.service: Scheduled restart job")


def a_healthy_cluster(test):
    former = test.settles()
    leader = test.lead_on("db2" if former.name == "db1" else "db1")
    journal_has(test, former, "was stopped")
    [command] = test.manual.commands("The verdict")
    verdict = r"✓ nginx runs on db\d; 3 of 3 peers agree; the cluster can lose 1 more peer"
    wait(lambda: re.search(verdict, leader.enter("sh", "-c", command).stdout), "the check passes", 30)


def the_server(test):
    leader, follower = test.settles(), test.follower()
    test.shows(leader, "Start the server")
    follower.write("/etc/systemd/system/raftctl-serve@web.service.d/override.conf",
                   test.manual.block("Start the server", "ini"))
    follower.type("systemctl daemon-reload; systemctl start raftctl-serve@web")
    test.prints(follower, "curl -si 127.0.0.1:7080/leader", "503 Service Unavailable")
    wait(lambda: leader.enter("curl", "-fs", f"{follower.address}:7080/health").returncode == 0,
         "another machine reaches the server")
    wait(lambda: 'raft_term{cluster="web"' in run_cron_job(test, leader), "the cron job works with one cluster")


def a_health_check_fails(test):
    section = "A health check fails"
    leader = test.lead_on("db1")
    os.remove(leader.path(HEALTH))
    test.prints(leader, "raftctl state", "failed its check")
    test.shows(leader, section)
    leader.write(HEALTH, "ok\n")
    test.prints(leader, "raftctl state", "nginx runs on")
    test.type(leader, "Clear the warning about an earlier failure")
    wait(lambda: "failedBefore" not in leader.enter("raftctl", "check", "--json").stdout, "the warning is gone")


def the_leader_is_cut_off(test):
    leader, follower = test.settles(), test.follower()
    call("ip", "link", "set", leader.port, "nomaster")
    journal_has(test, leader, "(lease not renewed)")
    test.prints(leader, "raftctl state", "only 1 of 3 peers answers")
    test.prints(follower, "raftctl state", "check the power, the network and the firewall there")
    call("ip", "link", "set", leader.port, "master", "net")
    leader = test.settles()
    leader.type("stty columns 80")
    test.type(leader, "Why did the leader change?")
    leader.type("stty columns 0")


def a_peer_cannot_start(test):
    leader, follower = test.lead_on("db1"), test.host("db3")
    good = follower.read(CONFIG)
    follower.write(CONFIG, good + ",\n")
    follower.type("systemctl restart raftd@web", status=1)
    test.prints(leader, "raftctl state", "db3 does not answer (connection refused): start raftd there")
    test.shows(leader, "Read the metrics")
    test.shows(follower, "A peer is unreachable")
    follower.write(CONFIG, good)
    follower.type("systemctl start raftd@web")


def a_unit_is_masked(test):
    follower = test.follower()
    follower.type("systemctl mask nginx")
    test.prints(follower, "raftctl state", "cannot start the service (nginx.service is masked)")
    follower.type("systemctl unmask nginx")
    wait(lambda: "cannotStart" not in follower.enter("raftctl", "check", "--json").stdout, "the peer sees the repair")


def a_pause_is_forgotten(test):
    leader = test.settles()
    leader.type("raftctl --timeout 30s pause && systemctl stop nginx")
    test.prints(leader, "raftctl state", "is paused, and the service does not run")
    leader.type("raftctl --timeout 30s resume")


def a_crash_loop(test):
    leader = test.settles()
    for host in test.hosts:
        host.write(BROKEN, "nonsense\n")
    leader.enter("systemctl", "restart", "nginx")
    test.shows(leader, CRASH_LOOP, seconds=30)
    test.prints(leader, "journalctl -u nginx.service", "configuration file /etc/nginx/nginx.conf test failed")
    journal_has(test, leader, "hands over the leadership")
    for host in test.hosts:
        os.remove(host.path(BROKEN))
    test.client.hears(bool, "nginx comes back by itself")


def a_second_cluster(test):
    first = test.hosts[0]
    create(test, "jobs", "--port 7002 -- sleep infinity")
    wait(lambda: first.enter("raftctl", "check", "--cluster", "web").returncode == 0, "web is healthy again", 60)
    test.shows(first, "Monitor several clusters")
    wait(lambda: all(f'raft_term{{cluster="{name}"' in run_cron_job(test, first) for name in ("jobs", "web")),
         "the cron job works with two clusters")
    first.type("systemctl stop raftd@jobs")
    check('raft_peer_reachable{cluster="jobs",peer="1"} 0' in run_cron_job(test, first), "the file shows a dead peer")
    check(not test.watch.doubles, f"on two machines at once: {test.watch.doubles}")


STEPS = [install, create_the_cluster, raftd_dies, a_healthy_cluster, the_server, a_health_check_fails,
         the_leader_is_cut_off, a_peer_cannot_start, a_unit_is_masked, a_pause_is_forgotten, a_crash_loop,
         a_second_cluster]
