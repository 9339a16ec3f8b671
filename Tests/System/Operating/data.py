#!/usr/bin/env python3
"""Follows "Keep a stale copy from starting" with Debian's Redis, and takes it through faults and changes.

usage: data.py BIN DEB...    (a directory with raftd, raftctl and raftsim, or a Debian package of them; and the
                              packages that .ci/tools.sh downloads for the tool debs)

Skipped, with a message, if such machines cannot be made.
"""

import itertools
import re
import socket
import sys
import threading
import time

from hosts import call, run_steps
from recipes import Site, append
from start import ADDRESS
from systemd import check, wait

STALE = "Keep a stale copy from starting"
OVERRIDE = "Override the refusal"
PASSWORD_FILE = "/etc/raft/redis.password"
AUTH = f"REDISCLI_AUTH=$(cat {PASSWORD_FILE})"
REDIS_CLI = ("sh", "-c", f'{AUTH} exec redis-cli "$@"', "sh")


class Writer(threading.Thread):
    """Adds one number after the other to a set in Redis, and records when each one was acknowledged."""

    def __init__(self):
        super().__init__(daemon=True)
        self.acknowledged, self.given_up = {}, set()
        self.start()

    def run(self):
        for number in itertools.count():
            if ask_redis(f"SADD numbers {number}") == [":1"]:
                self.acknowledged[number] = time.monotonic()
            time.sleep(0.02)

    def writes(self):
        """Waits until Redis acknowledges a write that was sent after this call."""
        count = len(self.acknowledged)
        wait(lambda: len(self.acknowledged) > count + 1, "Redis acknowledges a write", 90)

    def written(self):
        """The acknowledged numbers, except for those that an earlier fault was allowed to lose."""
        return set(self.acknowledged.copy()) - self.given_up

    def lost(self):
        """The acknowledged numbers that the primary does not have."""
        written = self.written()
        reply = wait(lambda: ask_redis("SMEMBERS numbers", timeout=5), "Redis answers", 60)
        return written - {int(line) for line in reply if line.isdigit()}

    def gap(self, begin):
        """The longest time without an acknowledged write, in seconds, from the last write before `begin`."""
        times = self.acknowledged.copy().values()
        return max(later - earlier for earlier, later in itertools.pairwise(times) if later > begin)


def ask_redis(command, timeout=0.3):
    """The lines of the reply to a client that has the password; none if no Redis answers."""
    return send_to_redis(f"AUTH {RedisSite.password}\r\n{command}", timeout)[1:]


def send_to_redis(command, timeout):
    """The lines of the reply at the floating address; none if no Redis answers there."""
    try:
        with socket.create_connection((ADDRESS, 6379), timeout) as connection:
            connection.sendall(f"{command}\r\nQUIT\r\n".encode())
            with connection.makefile(encoding="utf-8") as reply:
                return reply.read().splitlines()[:-1]
    except OSError:
        return []


class RedisSite(Site):
    sections = (STALE, OVERRIDE)
    writer = None
    password = ""


def number(host, *command):
    """The number that a command prints, or 0 if it prints something else."""
    said = host.enter(*command).stdout.strip()
    return int(said) if said.isdigit() else 0


def counter(host):
    return number(host, *REDIS_CLI, "get", "raft:counter")


def is_primary(host):
    return host.enter(*REDIS_CLI, "role").stdout.startswith("master")


def has_rewritten_its_file(host):
    """Whether Redis has written its append-only file anew, as it must after it has received a full copy."""
    said = host.enter(*REDIS_CLI, "info", "persistence").stdout
    return "aof_rewrite_in_progress:0" in said and "aof_rewrite_scheduled:0" in said


def replicate(site, hosts=None):
    """Waits until these machines, or all, have the writes so far on disk, and returns those writes."""
    hosts = hosts or site.hosts
    site.writer.writes()
    written = site.writer.written()

    def is_current(host):
        return number(host, *REDIS_CLI, "sismember", "numbers", str(max(written))) and has_rewritten_its_file(host)
    wait(lambda: all(map(is_current, hosts)) and sum(map(is_primary, hosts)) == 1, "replicas follow one primary", 60)
    return written


def fall_behind(site, counts):
    """Waits until the published counter has grown by this much, while the client writes."""
    leader = site.leader()
    goal = counter(leader) + counts
    wait(lambda: number(leader, "raftctl", "get", "counter") >= goal, f"the counter reaches {goal}", 60)


def keeps(site, written, begin):
    """Checks that Redis serves again and has these writes. Returns the figures since `begin`."""
    site.writer.writes()
    lost = site.writer.lost()
    check(not lost & written, f"{len(lost & written)} old writes have vanished")
    site.writer.given_up |= lost
    return f"no service for {site.writer.gap(begin):.1f} s; {len(lost)} writes lost"


def has_refused(host, since):
    """Whether the machine has refused to start since this time of day. Its journal also has the earlier boots."""
    return "stale copy" in host.enter("journalctl", "-u", "raftd@redis", f"--since=@{int(since)}").stdout


def set_up_redis(site):
    site.boot_machines("redis", "libjemalloc", "liblzf")
    first = site.hosts[0]
    first.type("redis-cli -e set earlier data && redis-cli -e config set appendonly yes")
    wait(lambda: has_rewritten_its_file(first), "the rewrite ends")
    site.type(first, STALE, "keygen")
    RedisSite.password = first.read(PASSWORD_FILE).strip()
    for host in site.hosts:
        host.write("/usr/local/bin/redis-primary", site.manual.block(STALE, "", "#!/bin/sh"), 0o755)
        append(host, "/etc/redis/redis.conf", site.manual.block(STALE, "", "appendonly"))
        site.type(host, STALE, "requirepass")
    site.create_cluster(STALE)
    site.writer = Writer()
    replicate(site)
    for host in site.hosts:
        site.prints(host, f"{AUTH} redis-cli get earlier", "data")


def redis_needs_a_password_that_no_other_user_can_read(site):
    check("".join(send_to_redis("GET earlier", timeout=30)).startswith("-NOAUTH"), "a stranger gets an answer")
    places = "/etc/raft /etc/redis /etc/systemd /usr/local/bin /proc/[0-9]*/cmdline"
    for host in site.hosts:
        site.prints(host, "redis-cli -s /run/redis/redis.sock get earlier", "NOAUTH")
        found = host.enter("runuser", "-u", "nobody", "--", "sh", "-c", f"grep -rlsF -f - {places}", given=site.password)
        check(not found.stdout, f"every user can read the password in {found.stdout}")


def redis_moves_on_request(site):
    written, begin = replicate(site), time.monotonic()
    site.type_line(site.leader(), "raftctl transfer")
    figures = keeps(site, written, begin)
    replicate(site)
    return figures


def a_spare_that_listens_on_no_port_takes_over(site):
    """Redis is left like that if `config set bind` fails, because a child that it has just forked holds the port."""
    written, spare, begin = replicate(site), site.others(site.leader())[0], time.monotonic()
    spare.type(f"{AUTH} redis-cli -e config set bind ''")
    check(spare.enter(*REDIS_CLI, "ping").returncode != 0, "the spare's port is closed")
    site.type_line(site.leader(), f"raftctl transfer --to {spare.name}")
    figures = keeps(site, written, begin)
    check(is_primary(spare), "the spare is the primary")
    replicate(site)
    return figures


def redis_fails_over(site):
    written, leader, begin = replicate(site), site.leader(), time.monotonic()
    site.cut_power(leader)
    figures = keeps(site, written, begin)
    site.power_on(leader)
    return figures


def redis_moves_with_min_replicas_to_write(site):
    """A new primary refuses the counter until a replica has connected, which must not end the script."""
    replicate(site)
    for host in site.hosts:
        host.type(f"{AUTH} redis-cli -e config set min-replicas-to-write 1")
    figures = redis_moves_on_request(site)
    fall_behind(site, 2)
    for host in site.hosts:
        host.type(f"{AUTH} redis-cli -e config set min-replicas-to-write 0")
    return figures


def redis_leaves_a_machine_that_is_cut_off(site):
    written, leader, begin = replicate(site), site.leader(), time.monotonic()
    call("ip", "link", "set", leader.port, "nomaster")
    figures = keeps(site, written, begin)
    call("ip", "link", "set", leader.port, "master", "net")
    replicate(site)
    return figures


def a_hung_redis_is_replaced(site):
    written, leader, begin = replicate(site), site.leader(), time.monotonic()
    leader.type("systemctl kill --signal=STOP redis-server")
    figures = keeps(site, written, begin)
    # The hung Redis is still a primary, so its cleanup must not count as done.
    site.prints(leader, "raftctl check --json", '"cleanupFailed"')
    leader.type("systemctl kill --signal=CONT redis-server")
    replicate(site)
    return figures


def a_full_redis_serves_and_keeps_counting(site):
    """A full Redis still deletes keys, so a copy can become stale, and only a growing counter shows that."""
    replicate(site)
    for host in site.hosts:
        host.type(f"{AUTH} redis-cli -e config set maxmemory 1")
    wait(lambda: "".join(ask_redis("SET more data")).startswith("-OOM"), "Redis refuses new data")
    fall_behind(site, 3)
    wait(lambda: ask_redis("GET earlier") == ["$4", "data"], "Redis answers a read")
    check(ask_redis("DEL earlier", timeout=30) == [":1"], "Redis deletes a key")
    goal = counter(site.leader())
    wait(lambda: all(counter(host) > goal for host in site.hosts), "the counter reaches the replicas")
    for host in site.hosts:
        host.type(f"{AUTH} redis-cli -e config set maxmemory 0")


def a_deleted_counter_does_not_start_over(site):
    """An eviction or FLUSHALL deletes the counter too. If it began at 1 again, every stale copy would pass."""
    replicate(site)
    leader = site.leader()
    before = counter(leader)
    leader.type(f"{AUTH} redis-cli -e del raft:counter")
    after = wait(lambda: counter(leader), "the counter is back")
    check(after > before, f"the counter went from {before} to {after}")


def redis_survives_a_power_cut_of_all(site):
    written, begin = replicate(site), time.monotonic()
    site.cut_power(*site.hosts)
    site.power_on(*site.hosts)
    return keeps(site, written, begin)


def boot_a_stale_machine_first(site):
    """One machine is off for about 8 s, and then all lose power. Returns that machine, and the writes so far.

    The stale machine also lacks the last changes to the store, so it cannot win the first election. It wins a later one
    because Redis is late on the other machines, as it is when it has much to load.
    """
    replicate(site)
    stale = site.others(site.leader())[0]
    site.cut_power(stale)
    for host in site.others(stale):
        host.type("systemctl disable redis-server")
    fall_behind(site, 8)
    written = replicate(site, site.others(stale))
    site.cut_power(*site.others(stale))
    site.power_on(stale)
    site.power_on(*site.others(stale))
    return stale, written


def a_stale_copy_does_not_start(site):
    begin, since = time.monotonic(), time.time()
    stale, written = boot_a_stale_machine_first(site)

    def refuses():
        check(not ask_redis("PING"), "a Redis answers at the floating address")
        return has_refused(stale, since)
    wait(refuses, "the stale machine leads, and refuses to start", 90)
    check(not is_primary(stale), "the stale copy stays a replica")
    for host in site.others(stale):
        host.type("systemctl enable --now redis-server")
    figures = keeps(site, written, begin)
    replicate(site)
    return figures


def a_person_overrides_the_refusal(site):
    """Both replicas fall behind, one further than the other, and then the primary is lost."""
    replicate(site)
    leader = site.leader()
    worse, better = site.others(leader)
    worse.type("systemctl stop redis-server")
    fall_behind(site, 4)
    written = replicate(site, [leader, better])
    better.type("systemctl stop redis-server")
    fall_behind(site, 3)
    begin, since = time.monotonic(), time.time()
    site.cut_power(leader)
    for host in (worse, better):
        host.type("systemctl start redis-server")
    wait(lambda: has_refused(worse, since) and has_refused(better, since), "both machines refuse", 90)
    check(not ask_redis("PING"), "the service stays down")
    highest = max(int(re.search(r"its counter is (\d+)", site.type(host, OVERRIDE, "journalctl"))[1])
                  for host in (worse, better))
    [command] = site.manual.commands(OVERRIDE, "raftctl put")
    worse.type(re.sub(r"\d+", f"{highest} --timeout 30s", command))
    return keeps(site, written, begin)


STEPS = [set_up_redis, redis_needs_a_password_that_no_other_user_can_read,
         a_full_redis_serves_and_keeps_counting, a_deleted_counter_does_not_start_over,
         redis_moves_on_request, redis_moves_with_min_replicas_to_write, a_spare_that_listens_on_no_port_takes_over,
         redis_fails_over, redis_leaves_a_machine_that_is_cut_off, a_hung_redis_is_replaced,
         redis_survives_a_power_cut_of_all, a_stale_copy_does_not_start, a_person_overrides_the_refusal]

if __name__ == "__main__":
    sys.exit(run_steps(RedisSite, STEPS))
