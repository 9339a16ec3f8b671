#!/usr/bin/env python3
"""The gate's rights, and what a follower knows about its unit, under a real systemd.

usage: gate.py BIN    (a directory with the programs, or a package of them)

Skipped, with a message, if such a machine cannot be made.
"""

import glob
import json
import os
import sys

from systemd import call, check, write
from unit import CONFIG, attempt, command, hold, runs, wait

ENVIRONMENT = "/srv/app/env"

# The loader of each process that gets this environment writes a log file, which shows the process's user.
LOADER_LOG = "LD_DEBUG=libs\nLD_DEBUG_OUTPUT=/srv/app/loader\n"

UNITS = {
    "hardened": f"User=nobody\nEnvironmentFile={ENVIRONMENT}\nExecStart=/bin/sleep 1000\nProtectSystem=strict\n"
                "ReadWritePaths=/srv/app\nSystemCallFilter=@system-service\nSystemCallFilter=~@privileged @resources",
    "confined": f"User=nobody\nEnvironmentFile={ENVIRONMENT}\nExecStart=/bin/sleep 1000\nNoExecPaths=/\n"
                "ExecPaths=/usr/bin/sleep /usr/lib -/usr/lib64",
    "spare": "ExecStart=/srv/server 1000",
}


def list_peers(count):
    hosts = ["127.0.0.1", "10.0.1.12", "10.0.1.13"][:count]
    peers = [{"id": number, "address": f"{host}:7001"} for number, host in enumerate(hosts, 1)]
    write(CONFIG, json.dumps({"cluster": "test", "peers": peers}))


def root_never_gets_the_environment_of_a_hardened_unit():
    hold("hardened")
    runs("hardened")
    wait(lambda: len(glob.glob("/srv/app/loader.*")) >= 3, "both conditions and the service have run")
    users = [os.stat(path).st_uid for path in glob.glob("/srv/app/loader.*")]
    check(0 not in users, "none has run as root")


def a_unit_that_forbids_other_programs_starts_with_a_warning():
    hold("confined")
    runs("confined")
    wait(lambda: command().get("gateExposesRoot") == ENVIRONMENT, "the peer reports the risk")
    output = attempt("raftd", "--check", "--config", CONFIG, "--unit", "confined")[1]
    check(ENVIRONMENT in output and "NoExecPaths=" in output, output)
    call("chown", "-R", "root", "/srv/app")
    wait(lambda: not command().get("gateExposesRoot"), "the risk is gone")


def a_follower_notices_a_broken_unit_and_its_repair():
    call("systemctl", "stop", "raftd@test")
    call("rm", "-r", "/var/lib/raft/test")
    list_peers(3)  # The others never start, so this peer stays a follower.
    hold("spare")
    path = "/lib/systemd/system/spare.service"
    for damage, repair, reason in [
        ("systemctl mask spare", "systemctl unmask spare", "spare.service is masked"),
        (f"mv {path} /srv", f"mv /srv/spare.service {path}", "spare.service is not installed"),
        ("mv /srv/server /srv/gone", "mv /srv/gone /srv/server", "/srv/server does not exist"),
        ("chmod -x /srv/server", "chmod +x /srv/server", "/srv/server is not executable"),
    ]:
        call("sh", "-c", damage)
        wait(lambda reason=reason: command().get("reason") == reason, reason)
        call("sh", "-c", repair)
        wait(lambda: command().get("state") == "idle", f"the peer notices: {repair}")


def inside():
    call("rm", "-f", "/var/lib/man-db/auto-update")
    call("dpkg", "-i", *glob.glob("/test/*.deb"))
    list_peers(1)
    write(ENVIRONMENT, LOADER_LOG)
    call("chown", "-R", "nobody", "/srv/app")
    call("cp", "/bin/sleep", "/srv/server")
    for name, lines in UNITS.items():
        write(f"/lib/systemd/system/{name}.service", f"[Service]\n{lines}\n")
    for test in (root_never_gets_the_environment_of_a_hardened_unit,
                 a_unit_that_forbids_other_programs_starts_with_a_warning,
                 a_follower_notices_a_broken_unit_and_its_repair):
        test()
        print(f"ok: {test.__name__.replace('_', ' ')}")
    return 0


def main():
    if "--inside" in sys.argv:
        return inside()
    import machine

    def test(package, _):
        here = os.path.dirname(os.path.abspath(__file__))
        files = [package, f"{here}/systemd.py", f"{here}/unit.py",
                 f"{machine.TOP}/Sources/Manual.docc/Install.md"]
        status, output = machine.run(__file__, files, 300)
        print(output, end="")
        return 1 if status is None else status
    return machine.with_package(test)


if __name__ == "__main__":
    sys.exit(main())
