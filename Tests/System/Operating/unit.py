#!/usr/bin/env python3
"""raftd --unit under a real systemd: Debian's nginx and Redis as they ship, and units that misbehave.

usage: unit.py BIN DEBS    (a directory with the programs, or a package of them; one with Debian's packages)

Skipped, with a message, if such a machine cannot be made.
"""

import glob
import json
import os
import re
import signal
import subprocess
import sys
import time

from systemd import call, check, show, write
from systemd import wait as wait_for

CONFIG = "/etc/raft/test.json"
UNITS = {
    "deaf": "ExecStart=/bin/sh -c 'trap \"\" TERM; setsid sleep 1000 & exec sleep 1000'\nUser=nobody\nRestart=always",
    "stubborn": "ExecStart=/bin/sleep 1000\nKillSignal=SIGCONT",
    "plain": "ExecStart=/bin/sleep 1000",
    "looping": "ExecStart=/bin/sh -c 'sleep 0.1; exit 3'\nRestart=always\nStartLimitInterval=0",
    # A start that has passed the gate goes on after a kill.
    "slow": "ExecStartPre=-/bin/sleep 1000\nExecStart=/bin/sleep 1000",
    "saving": "ExecStart=/bin/sleep 1000\nExecStop=/bin/sh -c 'sleep 1.5; touch /test/saved'",
    "lenient": "ExecStart=/bin/sleep 1000\nSuccessExitStatus=1",
    "outside": "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /test/work\n"
               "ExecStop=/bin/sh -c 'sleep 1.2; rm /test/work'",
    "lingering": "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n"
                 "ExecStop=/bin/sh -c 'until [ -e /test/go ]; do sleep 0.1; done'",
    "umbrella": "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Unit]\nWants=worker.service",
    "worker": "ExecStart=/bin/sleep 1000\n[Unit]\nPartOf=umbrella.service",
    "migrated": "ExecStart=/bin/sleep 1000",
    "needed": "ExecStart=/bin/sleep 1000\nExecStop=/bin/sh -c 'echo needed >>/test/order'\n"
              "[Unit]\nBefore=raftd@test.service",
    "dependent": "ExecStart=/bin/sleep 1000\n"
                 "ExecStop=/bin/sh -c 'until rm /test/release; do sleep 0.1; done; echo dependent >>/test/order'\n"
                 "[Unit]\nRequires=needed.service\nAfter=needed.service",
    # What systemd makes of an init script.
    "script": "Type=forking\nRemainAfterExit=yes\nGuessMainPID=no\nExecStart=/usr/bin/setsid --fork sleep 1000",
    "crashing": "ExecStart=/bin/sleep 1000\nRestart=always\nRestartSec=1000",
    # /test/docker and /test/worker are copies of sleep.
    "docker-run": "ExecStart=/test/docker 1000\nExecStop=/bin/sh -c 'sleep 0.3; echo stopped >>/test/stops'",
    "worker-run": "ExecStart=/bin/sh -c '/test/docker 1000 & exec /test/worker 1000'\n"
                  "ExecStop=/bin/sh -c 'sleep 30; touch /test/worker-stopped'",
}


def wait(act, words):
    return wait_for(act, words, 40)


def attempt(*arguments):
    done = subprocess.run(arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode, done.stdout


def processes(unit):
    try:
        with open(f"/sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs", encoding="ascii") as file:
            return file.read().split()
    except OSError:
        return []


def is_gone(unit):
    return show("ActiveState", unit) in ("inactive", "failed") and not processes(unit)


def command():
    """The state of the service, as raftctl shows it."""
    output = attempt("raftctl", "--config", CONFIG, "state", "--json", "--timeout", "5s")[1]
    return json.loads(output)[0].get("command", {}) if output.startswith("[") else {}


def runs(unit):
    def is_running():
        state = command()
        return state.get("state") == "running" and str(state["pid"]) == show("MainPID", unit) and state
    return wait(is_running, f"{unit} runs")


def log():
    return attempt("cat", "/test/log")[1]


def hold(*units, flags=""):
    """Starts a peer for the units, with the drop-ins that raftd prints and those of the manual."""
    call("systemctl", "stop", "raftd@test")
    names = [word for unit in units for word in ("--unit", unit)]
    status, output = attempt("raftd", "--config", CONFIG, *names, "--data-dir", "/tmp/unused")
    gates = re.findall(r"^# (\S+)\n([^#]*)", output, re.MULTILINE)
    check(status == 78 and len(gates) == len(units), f"without a gate, raftd prints it: {status}: {output}")
    for path, text in gates:
        write(path, text)
    with open("/test/Install.md", encoding="utf-8") as file:
        user, watchdog, kill, last_resort = re.search(r"User=root\n[^`]*", file.read())[0].splitlines()
    lines = [last_resort.replace("/web/", "/test/").replace("nginx.service", show("Id", unit)) for unit in units]
    write("/run/systemd/system/raftd@test.service.d/test.conf", "\n".join([
        "[Service]", "ExecStart=", f"ExecStart=raftd {' '.join(names)} {flags}", user, watchdog, kill, *lines,
        "Restart=no", "StandardError=append:/test/log", ""]))
    call("systemctl", "daemon-reload")
    start()


def start():
    call("systemctl", "start", "raftd@test")


def peer():
    """The processes of raftd and of its guard."""
    daemon = show("MainPID")
    return [int(daemon), *map(int, call("pgrep", "-P", daemon, "raftd-guard").split())]


def strike(victims, *signals):
    for number in signals:
        for victim in victims:
            os.kill(victim, number)


def holds_nginx_and_redis():
    call("systemctl", "start", "nginx", "redis-server")
    earlier = show("MainPID", "nginx")
    hold("nginx", "redis", flags="--on-exit restart")
    check(str(runs("nginx")["pid"]) != earlier, "raftd has ended the copy that ran before")
    check(call("redis-cli", "ping") == "PONG\n", "Redis answers")
    for verb in ("reload", "restart"):
        call("systemctl", verb, "nginx")
    call("systemctl", "daemon-reexec")
    call("systemctl", "restart", "redis-server")
    check(runs("nginx")["exits"] == 0, "a reload and a restart are no exits")
    call("systemctl", "stop", "nginx")
    wait(lambda: command().get("exits") == 1, "a stop is an exit")
    runs("nginx")
    strike(peer()[:1], signal.SIGKILL)
    wait(lambda: is_gone("nginx") and is_gone("redis-server"), "a crash of raftd ends both units")
    call("systemctl", "start", "nginx", "redis-server")
    check(is_gone("nginx") and is_gone("redis-server"), "without the lease, nothing starts them")


def reports_a_broken_nginx():
    write("/etc/nginx/conf.d/broken.conf", "broken")
    start()
    wait(lambda: "nginx.service failed (exit-code)" in (command().get("reason") or ""), "the state says why")
    os.remove("/etc/nginx/conf.d/broken.conf")
    runs("nginx")
    call("systemctl", "stop", "raftd@test")
    check(is_gone("nginx") and is_gone("redis-server"), "a stop of raftd stops both units")


def kills_a_deaf_unit():
    hold("deaf", flags="--grace 300ms")
    with open(f"/proc/{runs('deaf')['pid']}/environ", encoding="utf-8") as file:
        variables = dict(entry.split("=", 1) for entry in file.read().split("\0") if entry)
    check((variables["RAFT_CLUSTER"], variables["RAFT_ID"]) == ("test", "1") and int(variables["RAFT_TERM"]) > 0,
          f"its variables: {variables}")
    earlier = processes("deaf")
    strike(peer()[1:], signal.SIGKILL)
    wait(lambda: not set(earlier) & set(processes("deaf")), "raftd ends the unit of a lost guard")
    runs("deaf")
    call("systemctl", "stop", "raftd@test")
    check(is_gone("deaf"), "after its grace, the unit is killed")
    for signals in ([signal.SIGSTOP, signal.SIGKILL], [signal.SIGSTOP]):
        start()
        runs("deaf")
        began = time.monotonic()
        strike(peer(), *signals)
        wait(lambda: is_gone("deaf"), "systemd ends the unit if raftd and its guard cannot")
        print(f"after {signals[-1].name} for both, the unit was gone in {time.monotonic() - began:.1f} s")
        call("systemctl", "stop", "raftd@test")


def kills_a_unit_if_its_stop_freezes():
    hold("stubborn", flags="--grace 30s")
    runs("stubborn")
    victims = peer()
    call("systemctl", "stop", "--no-block", "raftd@test")
    wait(lambda: show("ActiveState", "stubborn") == "deactivating", "the stop has begun")
    strike(victims, signal.SIGSTOP)
    wait(lambda: is_gone("stubborn"), "the watchdog ends the unit, long before the timeout of the stop")


def reports_a_lost_gate():
    hold("plain")
    runs("plain")
    os.remove("/etc/systemd/system/plain.service.d/raft-test.conf")
    wait(lambda: command().get("lacksGate"), "the peer notices")
    status, output = raftctl("check")
    check(status == 1 and "peer 1 has lost the gate of a unit" in output, output)


def gives_up_a_loop():
    hold("looping", flags="--on-exit exit")
    wait(lambda: show("ActiveState") == "failed", "the third restart is an exit")
    check(show("ExecMainStatus") == "3" and "ended 3 times in a row" in log(), "raftd says why")
    check(is_gone("looping"), "the unit no longer loops")


def counts_crashes_and_gives_up_a_slow_loop():
    hold("crashing", flags="--on-exit exit")
    strike([runs("crashing")["pid"]], signal.SIGKILL)
    wait(lambda: command().get("exits") == 1, "the first crash is counted")
    check(show("SubState", "crashing") == "auto-restart", "a single crash is left to systemd")
    call("systemctl", "restart", "crashing")
    strike([runs("crashing")["pid"]], signal.SIGKILL)
    wait(lambda: "ended 2 times in a row" in log(), "the second crash ends the service")


def notices_the_death_of_a_daemon():
    hold("script", flags="--on-exit restart")
    wait(lambda: command().get("state") == "running", "the unit is active")
    call("systemctl", "restart", "script")
    wait(lambda: command().get("state") == "running", "the unit is active again")
    check(command()["exits"] == 0, "a restart is no exit")
    strike(map(int, processes("script")), signal.SIGKILL)
    wait(lambda: command().get("exits") == 1 and processes("script"), "the daemon is started again")
    check("has no process left" in log(), "raftd says why")


def lets_only_a_docker_unit_finish_its_stop():
    for name in ("docker", "worker"):
        call("cp", "/bin/sleep", f"/test/{name}")
    hold("docker-run", "worker-run")
    for victims in (slice(1, 2), slice(0, 1), slice(0, 2)):
        start()
        earlier = runs("docker-run")["pid"]
        wait(lambda: os.path.exists("/run/raft/test/docker-run.service.exited"), "the guard has seen the client")
        stops = attempt("cat", "/test/stops")[1].count("stopped")
        strike(peer()[victims], signal.SIGSTOP, signal.SIGKILL)
        wait(lambda earlier=earlier: str(earlier) not in processes("docker-run"), "the client has ended")
        check(attempt("cat", "/test/stops")[1].count("stopped") == stops + 1, "ExecStop= has stopped the container")
        if victims.start == 0:
            wait(lambda: is_gone("worker-run"), "the other unit is killed")
            call("systemctl", "stop", "raftd@test")
    check(not os.path.exists("/test/worker-stopped"), "the other unit was not spared")
    check("may have left work running" in log(), "raftd says that the other unit's container may remain")


def ends_a_start():
    hold("slow")
    wait(lambda: show("SubState", "slow") == "start-pre", "the start has passed the gate")
    check(command().get("state") == "starting", "the unit does not count as running")
    strike(peer()[:1], signal.SIGKILL)
    wait(lambda: is_gone("slow"), "the start does not survive the crash of raftd")


def raftctl(*words):
    return attempt("raftctl", "--config", CONFIG, *words, "--timeout", "5s")


def outwaits_its_own_limit_for_a_stop():
    limit = "/run/systemd/system/raftd@test.service.d/limit.conf"
    write(limit, "[Service]\nTimeoutStopSec=1\n")
    hold("saving")
    runs("saving")
    call("systemctl", "stop", "raftd@test")
    check(os.path.exists("/test/saved"), "the unit has finished its stop")
    os.remove(limit)


def holds_a_unit_for_which_1_is_a_success():
    hold("lenient")
    runs("lenient")
    path = "/etc/systemd/system/lenient.service.d/raft-test.conf"
    # systemd 257 skips this condition at a restart.
    gate = re.sub("ConditionPathExists.*", "", call("cat", path))
    for text, is_open in ((re.sub(".*254.*", "", gate), True), (gate, None)):
        write(path, text)
        call("systemctl", "daemon-reload")
        wait(lambda is_open=is_open: command().get("lacksGate") == is_open, "the peer knows whether the gate holds")
    call("systemctl", "stop", "raftd@test")
    call("systemctl", "start", "lenient")
    check(is_gone("lenient"), "without the lease, nothing starts it")


def lets_a_unit_without_processes_finish_its_stop():
    hold("outside")
    for count in (1, 2):
        start()
        wait(lambda: command().get("state") == "running", "the unit is active")
        strike(peer()[:count], signal.SIGSTOP, signal.SIGKILL)
        wait(lambda: is_gone("outside"), "the unit stops")
        check(not os.path.exists("/test/work"), "ExecStop= has undone the work")
        call("systemctl", "stop", "raftd@test")


def reports_the_stop_of_such_a_unit_after_a_lost_guard():
    hold("lingering")
    wait(lambda: command().get("state") == "running", "the unit is active")
    strike(peer()[1:], signal.SIGKILL)
    wait(lambda: command().get("state") == "stopping", "the peer knows that the unit stops")
    write("/test/go", "")
    wait(lambda: command().get("state") == "running", "the unit is active again")


def reports_an_umbrella():
    hold("umbrella")
    wait(lambda: "only pulls in worker.service" in raftctl("check")[1], "check names the unit that does the work")


def leaves_a_paused_unit_alone():
    hold("migrated")
    runs("migrated")
    check(raftctl("pause")[0] == 0, "the leader pauses")
    call("systemctl", "stop", "migrated")
    wait(lambda: command().get("state") == "idle", "the peer notices the stop")
    call("systemctl", "start", "migrated")
    check(runs("migrated")["exits"] == 0, "a stop by hand is no exit")
    call("systemctl", "restart", "raftd@test")
    wait(lambda: os.path.exists("/run/raft/test/migrated.service.gate"), "the peer has the lease again")
    status, output = raftctl("check")
    check(status == 1 and "paused, and the service does not run" in output and is_gone("migrated"), output)
    check(raftctl("resume")[0] == 0, "the leader resumes")
    runs("migrated")


def stop_beside_a_dependent():
    """Stops the peer that holds "needed", and returns once the dependent of that unit is stopping."""
    runs("needed")
    write("/test/order", "")
    call("systemctl", "start", "dependent")
    call("systemctl", "stop", "--no-block", "raftd@test")
    wait(lambda: show("ActiveState", "dependent") == "deactivating", "the dependent stops")


def release_the_dependent():
    write("/test/release", "")
    wait(lambda: show("ActiveState") == "inactive", "the peer exits")
    order = call("cat", "/test/order").split()
    check(order == ["dependent", "needed"], f"the order of the stops: {order}")


def stops_a_unit_that_systemd_would_stop_after_the_peer():
    hold("needed")
    stop_beside_a_dependent()
    # This is longer than the peer takes to recognize a deadlock.
    time.sleep(0.7)
    release_the_dependent()


def repeats_a_stop_that_a_start_has_cancelled():
    start()
    stop_beside_a_dependent()
    # The peer cancels this job in turn.
    attempt("systemctl", "start", "--no-block", "needed")
    release_the_dependent()


def publishes_the_state_of_the_system():
    """This machine boots as long as the test runs."""
    start()
    booting = ("initializing\n", "starting\n")
    wait(lambda: attempt("cat", "/run/raft-system-state")[1] in booting, "the file says that the machine boots")
    call("systemctl", "stop", "raftd@test")
    wait(lambda: is_gone("raft-system-state"), "its unit stops with the last peer")
    check(not os.path.exists("/run/raft-system-state"), "a stop of the peer is no shutdown")


def inside():
    call("rm", "-f", "/var/lib/man-db/auto-update")
    call("dpkg", "-i", *glob.glob("/test/*.deb"))
    write(CONFIG, json.dumps({"cluster": "test", "peers": [{"id": 1, "address": "127.0.0.1:7001"}]}))
    for name, lines in UNITS.items():
        write(f"/run/systemd/system/{name}.service", f"[Service]\n{lines}\n")
    call("systemctl", "daemon-reload")
    status, output = attempt("raftd", "--config", CONFIG, "--unit", "absent")
    check(status == 78 and "systemd has no unit absent.service" in output, output)
    try:
        for test in (holds_nginx_and_redis, reports_a_broken_nginx, kills_a_deaf_unit, kills_a_unit_if_its_stop_freezes,
                     reports_a_lost_gate, gives_up_a_loop, ends_a_start, outwaits_its_own_limit_for_a_stop,
                     holds_a_unit_for_which_1_is_a_success, lets_a_unit_without_processes_finish_its_stop,
                     reports_the_stop_of_such_a_unit_after_a_lost_guard, reports_an_umbrella,
                     leaves_a_paused_unit_alone, counts_crashes_and_gives_up_a_slow_loop,
                     notices_the_death_of_a_daemon, lets_only_a_docker_unit_finish_its_stop,
                     stops_a_unit_that_systemd_would_stop_after_the_peer, repeats_a_stop_that_a_start_has_cancelled,
                     publishes_the_state_of_the_system):
            test()
            print(f"ok: {test.__name__.replace('_', ' ')}")
    finally:
        if sys.exc_info()[0]:
            print(command(), log()[-3000:])
    return 0


def main():
    if "--inside" in sys.argv:
        return inside()
    import machine

    def test(package, _):
        here = os.path.dirname(os.path.abspath(__file__))
        files = [package, *glob.glob(f"{sys.argv[2]}/*.deb"), f"{here}/systemd.py",
                 f"{machine.TOP}/Sources/Manual.docc/Install.md"]
        status, output = machine.run(__file__, files, 300)
        print(output, end="")
        return 1 if status is None else status
    return machine.with_package(test)


if __name__ == "__main__":
    sys.exit(main())
