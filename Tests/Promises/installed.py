#!/usr/bin/env python3
"""Checks that machines keep working with what `raftctl init` and `join` of an earlier release wrote.

usage: installed.py BIN                test these programs, or their Debian package, with the sample of 0.3.0
       installed.py BIN NAME           test them with another sample
       installed.py BIN NAME --record  record the sample of a release with its own programs

The sample is NAME/installed.json: the files of two machines, and an invitation for the third. Its key protects nothing.
Skipped, with a message, if machines with a real systemd cannot be made.
"""

import base64
import json
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "../System/Operating"))

from hosts import Host, Manual, run_steps
from systemd import check

INIT = "raftctl init web db1 db2 db3 --unit app --floating-ip 10.0.1.99/24 --check-command true"
DATA = "/var/lib/raft/web"


class Site:
    """Three machines with the package and a unit."""

    def __init__(self, place, package, name="3e700fd2", *_):
        self.manual, self.path = Manual(lambda *_: False), HERE / name / "installed.json"
        self.hosts = [Host(place, number) for number in (1, 2, 3)]
        for host in self.hosts:
            host.boot()
            host.copy(package, "raft.deb")
            host.write("/etc/systemd/system/app.service", "[Service]\nExecStart=sleep infinity\n")
            host.begin("dpkg -i raft.deb")
        for host in self.hosts:
            host.result("dpkg")

    def sample(self):
        return json.loads(self.path.read_text())

    def invitation(self):
        return self.hosts[0].enter("raftctl", "invite", "web").stdout


def join(host, invitation):
    done = host.enter("raftctl", "join", given=invitation)
    check(done.returncode == 0, done.stdout)
    return done.stdout


def files(host):
    """The files of the cluster on a machine; the data directory is binary."""
    listing = host.type(f"find /etc/raft /etc/systemd/system {DATA} -type f -path '*raft*' -printf '%p %m %u:%g\\n'")
    for path, mode, owner in sorted(map(str.split, listing.splitlines())):
        data = Path(host.path(path)).read_bytes()
        content = {"base64": base64.b64encode(data).decode()} if path.startswith(DATA) else {"text": data.decode()}
        yield {"path": path, "mode": mode, "owner": owner, **content}


def restore(host, file):
    path = Path(host.path(file["path"]))
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(file["text"].encode() if "text" in file else base64.b64decode(file["base64"]))
    host.type("chown {owner} {path} && chmod {mode} {path}".format(**file))


def record(site):
    first, second, _ = site.hosts
    first.type(f"{INIT} && raftctl put a 1")
    invitation = site.invitation()
    join(second, invitation)
    for host in (second, first):
        host.type("systemctl stop raftd@web")
    sample = {"init": list(files(first)), "join": list(files(second)), "invitation": invitation}
    site.path.write_text(json.dumps(sample, indent=1) + "\n")


def its_machines_start_with_their_store(site):
    for host, command in zip(site.hosts, ("init", "join")):
        for file in site.sample()[command]:
            restore(host, file)
        host.type("systemctl daemon-reload && systemctl enable --now raftd@web")
    check(site.hosts[1].type("raftctl --timeout 30s get a").strip() == "1", "the store has its key")


def its_invitation_is_accepted(site):
    join(site.hosts[2], site.sample()["invitation"])
    site.hosts[2].type("raftctl wait --ready")


def its_unit_and_address_move(site):
    first, second, _ = site.hosts
    second.type("raftctl --timeout 30s transfer --to 2 && raftctl wait --ready")
    second.type("systemctl is-active app && ip address | grep -F 10.0.1.99")
    first.type("systemctl start app; systemctl is-active app", status=3)


def a_new_invitation_keeps_its_file_and_needs_no_restart(site):
    second = site.hosts[1]
    before = second.read("/etc/raft/web.json")
    said = join(second, site.invitation())
    check("restart" not in said and second.read("/etc/raft/web.json") == before, said)


def leave_removes_its_drop_ins(site):
    site.hosts[0].type("raftctl leave web")
    check(not site.hosts[0].type("find /etc/systemd/system -name '*raft*'").strip(), "no drop-in is left")


STEPS = [its_machines_start_with_their_store, its_invitation_is_accepted, its_unit_and_address_move,
         a_new_invitation_keeps_its_file_and_needs_no_restart, leave_removes_its_drop_ins]

if __name__ == "__main__":
    sys.exit(run_steps(Site, [record] if "--record" in sys.argv else STEPS))
