#!/usr/bin/env python3
"""The Debian package and its units on a machine with a real systemd: installed, started, killed, reloaded,
stopped, given a command, and removed without a trace.

usage: systemd.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such a machine cannot be made.
"""

import fcntl
import glob
import http.client
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import time

CONFIG = "/etc/raft/test.json"
DROP_IN = "/run/systemd/system/raftd@test.service.d/test.conf"
ACCESS_LIST = "system.posix_acl_access"
SOCKET = "/run/systemd/system/raftctl-serve@test.socket"


def check(condition, words):
    if not condition:
        raise AssertionError(words)


def wait(act, words, seconds=20, longest_pause=0.1):
    """Repeats `act` until it returns something true. Most acts start a program, so the pause grows after 0.4 s."""
    start = time.monotonic()
    while time.monotonic() < start + seconds:
        value = act()
        if value:
            return value
        time.sleep(min(longest_pause, max(0.02, (time.monotonic() - start) / 20)))
    raise AssertionError(f"not within {seconds} s: {words}")


LOG = "/test/log"


def call(*arguments, status=0):
    done = subprocess.run(arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    check(done.returncode == status, f"{arguments}: {done.returncode}: {done.stdout}")
    return done.stdout


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def show(name, unit="raftd@test"):
    return call("systemctl", "show", "--value", "-p", name, unit).strip()


def configure(address="127.0.0.1", **settings):
    write(CONFIG, json.dumps({"cluster": "test", **settings, "peers": [
        {"id": 1, "address": f"{address}:7001"}]}))


def files_of_package():
    return [path for path in call("dpkg", "-L", "raft").split() if os.path.isfile(path)]


def enabled():
    """The units of raft that systemd starts at boot."""
    return glob.glob("/etc/systemd/system/*.wants/raft*")


def leads():
    """Waits until the peer holds the lease, which it gets one election timeout after its start."""
    call("raftctl", "--config", CONFIG, "--timeout", "10000", "wait", "--here", "1")


def get(path):
    try:
        connection = http.client.HTTPConnection("127.0.0.1", 7080, timeout=5)
        connection.request("GET", path)
        return connection.getresponse().status
    except OSError:
        return None


# The tests, in their order -----------------------------------------------------------------------

def is_installed():
    # The index of manual pages would take longer than everything else.
    call("rm", "-f", "/var/lib/man-db/auto-update")
    call("rm", "-r", "/etc/raft")
    said = call("dpkg", "-i", "/test/raft.deb")
    check("raftctl init NAME" in said and os.path.isdir("/etc/raft"), f"the next step: {said}")
    configure()
    files = files_of_package()
    check(len(files) == 23, f"files: {files}")
    check({"/usr/share/raft/alerts.yml", "/usr/share/raft/grafana-dashboard.json"} < set(files), f"files: {files}")
    for program in ("raftd", "raftctl", "raftsim"):
        call(program, "--version")
        manual = [path for path in files if f"/{program}." in path and "/man/" in path]
        check(len(manual) == 1, f"manual pages of {program}: {manual}")
    call("systemd-analyze", "verify", "raftd@test.service", "raftctl-serve@test.service", "raftctl-serve.service")


def starts():
    call("systemctl", "start", "raftd@test")
    leads()
    wait(lambda: "leads" in show("StatusText"), "systemctl status says who leads")
    check(show("User") == "raft" and os.path.isdir("/var/lib/raft/test"), "its user and data")


def comes_back_however_often_it_is_killed():
    for count in range(1, 9):
        os.kill(int(show("MainPID")), signal.SIGKILL)
        wait(lambda: int(show("NRestarts")) >= count and show("ActiveState") == "active",
             f"restart {count}")
    leads()


def reloads():
    process = show("MainPID")
    call("systemctl", "reload", "raftd@test")
    for number in (signal.SIGUSR1, signal.SIGUSR2):
        os.kill(int(process), number)
    leads()
    check(show("MainPID") == process, "neither SIGHUP nor SIGUSR1 nor SIGUSR2 ends it")


def a_refused_reload_fails():
    process = show("MainPID")
    other_members = json.dumps({"cluster": "test", "peers": [{"id": 2, "address": "127.0.0.1:7002"}]})
    for text in ("{", other_members):
        write(CONFIG, text)
        call("systemctl", "reload", "raftd@test", status=1)
        configure(electionTimeoutMilliseconds=[1000, 2000])
        call("systemctl", "reload", "raftd@test")
    # If the peer could not write its last outcome, the reload fails although the file is valid.
    for command, status in ((("systemctl", "reload", "raftd@test"), 1),
                            (("env", "RUNTIME_DIRECTORY=/run/raft/test", "raftd", "--reload", process), 75)):
        os.remove("/run/raft/test/.reload")
        said = call(*command, status=status)
        wait(lambda: os.path.exists("/run/raft/test/.reload"), "the peer reports its outcome")
    check("could not write its answer" in said, said)
    configure()
    call("systemctl", "reload", "raftd@test")
    check(show("MainPID") == process, "the peer runs on")


def access_list(entries):
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *one) for one in entries)


def keeps_secrets_in_private_files():
    call("raftctl", "put", "token", "secret", "--timeout", "10s")
    for command in ("invite test", "export --timeout 10s"):
        call("sh", "-c", f"umask 022; rm -f /run/saved; raftctl {command} >/run/saved")
        check(os.stat("/run/saved").st_mode & 0o777 == 0o600, f"{command} leaves its file open")
    # The owner, the user 1 and the mask may read, but not the group, which the mode alone would admit.
    entries = ((1, 6, 0), (2, 4, 1), (4, 0, 0), (16, 4, 0), (32, 0, 0))
    os.setxattr("/run/saved", ACCESS_LIST, access_list(entries))
    os.chown("/run/saved", 2, 3)

    def access():
        status = os.stat("/run/saved")
        return status.st_uid, status.st_gid, status.st_mode, os.getxattr("/run/saved", ACCESS_LIST)
    before = access()
    call("raftctl", "export", "--output", "/run/saved", "--timeout", "10s")
    check(access() == before, f"a replaced export has {access()} instead of {before}")
    # Without this capability, root cannot give the new file to the group 3, whose right to read must not pass to root's.
    os.chown("/run/saved", 0, 3)
    os.setxattr("/run/saved", ACCESS_LIST, access_list((*entries[:2], (4, 4, 0), *entries[3:])))
    said = call("setpriv", "--bounding-set=-chown", "raftctl", "export", "--output", "/run/saved", "--timeout", "10s")
    check(access() == (0, 0, *before[2:]) and "could not keep its group" in said, f"{access()}: {said}")
    os.remove("/etc/raft/test.setup")


def stops():
    call("systemctl", "stop", "raftd@test")
    check((show("Result"), show("ExecMainStatus")) == ("success", "0"), "a clean stop")


def logs_to_the_journal():
    """Each line must have its priority, and no second time stamp."""
    write(DROP_IN, "[Service]\nStandardError=journal\nExecStart=\n"
          "ExecStart=/usr/bin/raftd --data-dir ${STATE_DIRECTORY} -- /nowhere\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftd@test")

    def lines():
        call("journalctl", "--sync")
        found = map(json.loads, call("journalctl", "-o", "json", "-u", "raftd@test").splitlines())
        return {line["MESSAGE"]: line["PRIORITY"] for line in found}

    def priority(words):
        return wait(lambda: next((level for message, level in lines().items()
                                  if message.startswith(words)), None), words)
    check(priority("peer 1: listens at 127.0.0.1:7001") == "6", "info")
    check(priority("peer 1: will not be able to start /nowhere") == "4", "a warning")
    check(priority("peer 1: cannot start /nowhere") in ("3", "4"), "it fails")
    call("systemctl", "stop", "raftd@test")
    os.remove(DROP_IN)
    call("systemctl", "daemon-reload")


def guards_a_command():
    write(DROP_IN, "[Service]\nExecStart=\n"
          "ExecStart=/usr/bin/raftd --data-dir ${STATE_DIRECTORY} -- /bin/sleep 4711\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftd@test")

    def command():
        found = subprocess.run(["pgrep", "-f", "^/bin/sleep 4711"], stdout=subprocess.PIPE,
                               text=True, check=False).stdout.split()
        check(len(found) < 2, f"two commands: {found}")
        return found
    first = wait(command, "the command runs")
    os.kill(int(show("MainPID")), signal.SIGKILL)
    wait(lambda: command() not in ([], first), "it runs again, and the old one is gone")
    call("systemctl", "stop", "raftd@test")
    check(not command(), "the command ends with the unit")
    os.remove(DROP_IN)
    call("systemctl", "daemon-reload")


def lets_the_guard_finish():
    """If raftd is killed or crashes, its guard cleans up, and the next raftd does so again.

    This must work even on a machine that collects core dumps. If the guard is killed too, nothing of the
    command may be left.
    """
    write(DROP_IN, "[Service]\nLimitCORE=infinity\nWorkingDirectory=%S/raft/test\n"
          "Environment=SWIFT_BACKTRACE=enable=no\nExecStart=\n"
          "ExecStart=/usr/bin/raftd --data-dir ${STATE_DIRECTORY} "
          "--cleanup 'sleep 0.03; echo cleaned up >&2' -- "
          "/bin/sh -c 'setsid sh -c \"trap : TERM; while :; do sleep 4712; done\" & wait'\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftd@test")

    def escaped():
        return subprocess.run(["pgrep", "-f", "^sh -c trap"], stdout=subprocess.PIPE, text=True,
                              check=False).stdout.split()

    def said():
        with open(LOG, encoding="utf-8") as log:
            return log.read()
    for kill, cleanups in (lambda: os.kill(int(show("MainPID")), signal.SIGKILL), 2), \
            (lambda: os.kill(int(show("MainPID")), signal.SIGABRT), 2), \
            (lambda: call("pkill", "-KILL", "raftd"), 1):
        first, before = wait(escaped, "the command runs"), len(said())
        kill()
        wait(lambda: "listens at" in said()[before:], "it is started again")
        check(not set(first) & set(escaped()), "what the command had started is gone")
        check(said()[before:].count("cleaned up\n") == cleanups, said()[before:])
    call("systemctl", "stop", "raftd@test")
    os.remove(DROP_IN)
    call("systemctl", "daemon-reload")


def signs():
    """The key file as in the article: it belongs to root, and the group of the unit's user can read it."""
    key = "/etc/raft/test.key"
    write(key, call("raftctl", "keygen"))
    call("chown", "root:raft", key)
    os.chmod(key, 0o640)
    configure(keyFile="test.key")
    call("systemctl", "start", "raftd@test")
    leads()
    state, = json.loads(call("raftctl", "--config", CONFIG, "state", "--json"))
    check(re.fullmatch("[0-9a-f]{8}", state["key"]), f"it signs: {state}")
    write(key, call("raftctl", "keygen") + open(key, encoding="ascii").read())
    os.chmod(key, 0o644)
    call("systemctl", "reload", "raftd@test", status=1)
    call("sh", "-c", f"raftctl keygen >>{key}")
    check(os.stat(key).st_mode & 0o777 == 0o640, "keygen closes its file to other users, but not to the group")
    call("systemctl", "reload", "raftd@test")

    def signs_with_another():
        now, = json.loads(call("raftctl", "--config", CONFIG, "state", "--json"))
        return now.get("key", state["key"]) != state["key"]
    wait(signs_with_another, "the new key after a reload")
    write(DROP_IN, "[Service]\nUser=nobody\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "restart", "raftd@test")
    leads()
    wait(signs_with_another, "another user can read the key too")
    call("systemctl", "stop", "raftd@test")
    os.remove(DROP_IN)
    call("systemctl", "daemon-reload")
    configure()


def comes_up_late(obstacle, *remedy):
    """Starts raftd with an obstacle that lasts longer than systemd's start limit would allow, and then
    removes the obstacle."""
    call("systemctl", "start", "--no-block", "raftd@test")
    time.sleep(4)
    wait(lambda: int(show("NRestarts")) > 5, f"{obstacle}: it is tried again and again")
    check(show("ActiveState") == "activating", f"{obstacle}: it is not up: {show('ActiveState')}")
    for step in remedy:
        step()
    wait(lambda: show("ActiveState") == "active", f"{obstacle} no longer: it is up")
    leads()
    call("systemctl", "stop", "raftd@test")


def waits_for_its_address():
    """On a machine that boots, the network may come up later than the unit."""
    configure("10.0.9.1", unsigned="accepted")
    comes_up_late("an address that is not there",
                  lambda: call("ip", "address", "add", "10.0.9.1/32", "dev", "lo"))
    call("ip", "address", "del", "10.0.9.1/32", "dev", "lo")
    configure()


def waits_for_its_port():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", 7001))
        comes_up_late("a port that is taken", other.close)


def stops_in_time_whatever_hangs():
    """Three things hang at once: a command that ignores SIGTERM, a clean-up and a hook."""
    write("/usr/local/lib/stubborn", "#!/bin/sh\ntrap '' TERM\nwhile :; do sleep 1; done\n")
    os.chmod("/usr/local/lib/stubborn", 0o755)
    write(DROP_IN, "[Service]\nExecStart=\n"
          "ExecStart=/usr/bin/raftd --data-dir ${STATE_DIRECTORY} --on-change 'exec sleep 4712' "
          "--cleanup 'exec sleep 4713' -- /usr/local/lib/stubborn\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftd@test")
    leads()

    def command():
        state, = json.loads(call("raftctl", "--config", CONFIG, "state", "--json"))
        return state["command"]["state"] == "running"
    wait(command, "the command runs")
    began = time.monotonic()
    call("systemctl", "stop", "raftd@test")
    span = time.monotonic() - began
    check((show("Result"), show("ExecMainStatus")) == ("success", "0"),
          f"systemd had to kill it after {span:.0f} s: {show('Result')}")
    call("pgrep", "-f", "stubborn|sleep 471", status=1)
    os.remove(DROP_IN)
    call("systemctl", "daemon-reload")
    return f"{span:.0f} s of the {show('TimeoutStopUSec')} that the unit has"


def gives_up_what_a_restart_cannot_fix():
    good = open(CONFIG, encoding="utf-8").read()
    write(CONFIG, "{}")
    call("systemctl", "start", "raftd@test", status=1)
    check((show("ExecMainStatus"), show("NRestarts")) == ("78", "0"), "one start, status 78")
    write(CONFIG, good)
    call("systemctl", "reset-failed", "raftd@test")
    call("systemctl", "start", "raftd@test")
    leads()


def serves():
    call("systemctl", "start", "raftctl-serve@test")
    check(get("/health") == 200, "/health")
    call("systemctl", "stop", "raftctl-serve@test")
    call("systemctl", "start", "raftctl-serve")
    check(get("/metrics") == 200 and get("/health") == 404, "one server has all clusters")
    call("systemctl", "stop", "raftctl-serve")
    write(SOCKET, "[Socket]\nListenStream=127.0.0.1:7080\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftctl-serve@test.socket")
    check(get("/leader") == 200, "systemd opens the socket, and the first request starts it")
    call("systemctl", "restart", "raftctl-serve@test")
    check(get("/state") == 200, "it is the same socket after a restart")
    call("systemctl", "stop", "raftctl-serve@test.socket")


def is_removed():
    files = files_of_package()
    call("systemctl", "enable", "raftd@test", "raftd@idle")
    call("dpkg", "-r", "raft")
    check(not enabled(), f"still enabled: {enabled()}")
    check(show("ActiveState") == "inactive", "it is stopped before it is removed")
    left = [path for path in files if os.path.exists(path)]
    check(not left, f"left: {left}")
    check(os.path.isdir("/var/lib/raft/test"), "the data directory stays")


TESTS = [is_installed, starts, comes_back_however_often_it_is_killed, reloads, a_refused_reload_fails,
         keeps_secrets_in_private_files, stops, logs_to_the_journal, guards_a_command, lets_the_guard_finish, signs,
         waits_for_its_address, waits_for_its_port, stops_in_time_whatever_hangs,
         gives_up_what_a_restart_cannot_fix, serves, is_removed]


def inside(tests):
    """Runs the tests inside the machine, in their order, up to the first failure."""
    name = os.path.basename(sys.argv[0]).removesuffix(".py")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        request = struct.pack("16sh14x", b"lo", 1)  # IFF_UP
        fcntl.ioctl(one, 0x8914, request)  # SIOCSIFFLAGS
    configure()
    for unit in ("raftd@", "raftctl-serve@"):
        write(f"/run/systemd/system/{unit}.service.d/log.conf",
              f"[Service]\nStandardError=append:{LOG}\n")
    for test in tests:
        try:
            words = test()
        except AssertionError as error:
            log = open(LOG, encoding="utf-8").read() if os.path.exists(LOG) else ""
            status = subprocess.run(["systemctl", "status", "--no-pager", "raftd@test"], text=True,
                                    stdout=subprocess.PIPE, check=False).stdout
            print(f"{name}: {test.__name__}: {error}\n{status}\nlast words:\n{log[-2000:]}")
            return 1
        print(f"{name}: {test.__name__.replace('_', ' ')}" + (f": {words}" if words else ""))
    return 0


def main(tests):
    """Runs this script in a machine, together with the package and its sources."""
    if sys.argv[1:] == ["--inside"]:
        return inside(tests)
    import machine

    def outside(package, _):
        packaging = os.path.join(machine.TOP, ".packaging")
        files = [os.path.join(packaging, name) for name in os.listdir(packaging)]
        status, output = machine.run(
            os.path.abspath(sys.argv[0]), [package, os.path.abspath(__file__), *files], seconds=240)
        print(output, end="")
        return 0 if status == 0 else 1

    return machine.with_package(outside)


if __name__ == "__main__":
    sys.exit(main(TESTS))
