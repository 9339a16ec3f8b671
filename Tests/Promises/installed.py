#!/usr/bin/env python3
"""Checks that machines keep working with what `raftctl init` and `join` of an earlier release wrote.

usage: installed.py BIN                test these programs, or their Debian package, with all samples
       installed.py BIN --distinct     test them with one sample for each set of installed files
       installed.py BIN NAME           test them with one sample
       installed.py BIN NAME --record  record the sample of a release with its own programs

The sample is NAME/installed.json: the files of two machines, and an invitation for the third. Its key protects nothing.
Releases that have installed the same files share their machines, and their samples take turns on them.
Skipped, with a message, if machines with a real systemd cannot be made.
"""

import base64
import json
import os
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "../System/Operating"))

from hosts import Manual, boot_alike, run_parts, run_steps
from systemd import check, wait

# The sample of the last release, whose invitations must still be accepted.
LAST_RELEASE = "14d8e7f4"

INIT = "raftctl init web db1 db2 db3 --unit app --floating-ip 10.0.1.99/24 --check-command true"
DATA = "/var/lib/raft/web"
UNIT = "/etc/systemd/system/app.service"

# The program exists only while the unit runs. So raftd doubts that the unit can start, until a run has worked. It then
# saves that doubt in the file `disproved-doubts`.
DOUBTFUL_UNIT = """\
[Service]
ExecStartPre=cp /bin/sleep /opt/sleep
ExecStart=/opt/sleep infinity
ExecStopPost=rm -f /opt/sleep
"""

WIPE = ("systemctl disable --now raftd@web && systemctl stop app && systemctl reset-failed && "
        f"rm -rf /etc/raft/* /run/raft {DATA} /etc/systemd/system/{{app,raftd@web}}.service.d")


class Site:
    """Three machines with the package and a unit."""

    def __init__(self, place, package, name=None, *_):
        self.manual, self.path = Manual(lambda *_: False), HERE / (name or os.environ["PART"]) / "installed.json"

        def install(host):
            host.write(UNIT, "[Service]\nExecStart=sleep infinity\n")
            host.install(package)
        self.hosts = boot_alike(place, (1, 2, 3), install)

    def sample(self):
        return json.loads(self.path.read_text())

    def has_root_gate(self):
        """Whether the release ran the unit's gate as root, as those before 0.5.0 did."""
        return any("ExecCondition=+" in file.get("text", "") for file in self.sample()["init"])

    def has_doubtful_unit(self):
        """Whether the sample has a unit of its own, with a disproved doubt, as those since 0.6.0 do."""
        return any(file["path"] == UNIT for file in self.sample()["init"])

    def invitation(self):
        return self.hosts[0].enter("raftctl", "invite", "web").stdout


def join(host, invitation):
    done = host.enter("raftctl", "join", given=invitation)
    check(done.returncode == 0, done.stdout)
    return done.stdout


def files(host):
    """The files of the cluster on a machine; the data directory is binary."""
    listing = host.type(f"find /etc/raft /etc/systemd/system {DATA} -type f \\( -path '*raft*' -o -path {UNIT} \\) "
                        "-printf '%p %m %u:%g\\n'")
    for path, mode, owner in sorted(map(str.split, listing.splitlines())):
        data = Path(host.path(path)).read_bytes()
        content = {"base64": base64.b64encode(data).decode()} if path.startswith(DATA) else {"text": data.decode()}
        yield {"path": path, "mode": mode, "owner": owner, **content}


def restore(host, file):
    path = Path(host.path(file["path"]))
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(file["text"].encode() if "text" in file else base64.b64decode(file["base64"]))
    host.type("chown {owner} {path} && chmod {mode} {path}".format(**file))


def outages(host):
    """The term, the reason and the length of each finished outage that ended with an election."""
    tenures = json.loads(host.type("raftctl history --json"))
    return [[one["term"], one["reason"], one["noServiceBeforeMilliseconds"]]
            for one in tenures if "noServiceBeforeMilliseconds" in one and not one.get("stillDown")]


def record(site):
    first, second, _ = site.hosts
    first.write(UNIT, DOUBTFUL_UNIT)
    first.type(f"systemctl daemon-reload && {INIT} && raftctl put a 1")
    # After init, the unit starts at once, before raftd has inspected it. Only a later run can disprove the doubt.
    first.type("systemctl restart raftd@web")
    wait(lambda: first.read(f"{DATA}/disproved-doubts"), "db1 saves the disproved doubt")
    invitation = site.invitation()
    join(second, invitation)
    first.type("systemctl restart raftd@web && raftctl --timeout 30s wait")
    recorded = wait(lambda: outages(first), "the restart has a record")
    for host in (second, first):
        host.type("systemctl stop raftd@web")
    sample = {"init": list(files(first)), "join": list(files(second)), "invitation": invitation, "outages": recorded}
    site.path.write_text(json.dumps(sample, indent=1) + "\n")


def its_disproved_doubt_stays_disproved(site):
    """Starts db1 alone, with a unit that cannot work, because a proven run would disprove the doubt again."""
    if not site.has_doubtful_unit():
        return
    first, drop_in = site.hosts[0], "/run/systemd/system/app.service.d/new.conf"
    for file in site.sample()["init"]:
        restore(first, file)
    # A peer reports only its first open doubt. So a report of this later one shows that the peer has inspected
    # the unit, and has skipped /opt/sleep.
    first.write(drop_in, "[Service]\nExecStartPost=/opt/new\n")
    first.type("systemctl daemon-reload && systemctl start raftd@web")

    def doubt():
        return json.loads(first.type("raftctl state --json 2>/dev/null; true"))[0].get("command", {}).get("doubt")
    for said in (wait(doubt, "db1 reports a doubt"), first.enter("raftd", "--check").stdout):
        check("/opt/new" in said and "/opt/sleep" not in said, f"only /opt/new should be in doubt: {said}")
    first.type(f"systemctl stop raftd@web && rm -r {drop_in} {DATA}")


def its_machines_start_with_their_store(site):
    for host, command in zip(site.hosts, ("init", "join")):
        for file in site.sample()[command]:
            restore(host, file)
        host.type("systemctl daemon-reload && systemctl enable --now raftd@web")
    check(site.hosts[1].type("raftctl --timeout 30s get a").strip() == "1", "the store has its key")


def its_history_is_kept(site):
    """The samples since 0.9.1 have a file `history`."""
    for outage in site.sample().get("outages", []):
        check(outage in outages(site.hosts[0]), f"{outage} is not in {outages(site.hosts[0])}")


def its_remembered_addresses_replace_the_name_server(site):
    saved = [file for file in site.sample()["join"] if file["path"] == f"{DATA}/addresses"]
    if not saved:
        return
    first, second, _ = site.hosts
    # If db1 knew where db2 is, db2 would learn the address from its datagrams.
    for host, other in ((second, first), (first, second)):
        host.type(f"systemctl stop raftd@web && rm {DATA}/addresses && sed -i /{other.name}/d /etc/hosts")
    restore(second, saved[0])
    first.type("systemctl start raftd@web")
    second.type("systemctl start raftd@web && raftctl --timeout 30s put b 2")
    for host in (first, second):
        host.configure_names()


def a_third_machine_joins(site):
    is_last_release = site.path.parent.name == LAST_RELEASE
    join(site.hosts[2], site.sample()["invitation"] if is_last_release else site.invitation())
    site.hosts[2].type("raftctl wait --ready")


def its_unit_and_address_move(site):
    first, second, _ = site.hosts
    second.type("raftctl --timeout 30s transfer --to 2 && raftctl wait --ready")
    second.type("systemctl is-active app && ip address | grep -F 10.0.1.99")
    first.type("systemctl start app; systemctl is-active app", status=3)


def its_gates_pass_the_check(site):
    wait(lambda: site.hosts[0].enter("raftctl", "check").returncode == 0, "check passes", 30)


def update_replaces_only_a_root_gate_without_a_restart(site):
    first = site.hosts[0]
    if not site.has_root_gate():
        check("outdated gate" not in first.enter("raftctl", "check").stdout, "check accepts the gate")
        check(update(first, "") == (False, False), "update changes nothing")
        return
    check("db1 and db2 have an outdated gate" in first.enter("raftctl", "check").stdout, "check warns")
    check(update(first, "") == (True, False), "update changes a file, and needs no restart")
    check("+" not in first.read("/etc/systemd/system/app.service.d/raft-web.conf"), "the gate is not root's")
    wait(lambda: "db2 has an outdated gate" in first.enter("raftctl", "check").stdout, "check names only db2", 30)


def a_new_invitation_keeps_its_file_and_needs_no_restart(site):
    second = site.hosts[1]
    before = second.read("/etc/raft/web.json")
    said = join(second, site.invitation())
    check("restart" not in said and second.read("/etc/raft/web.json") == before, said)


def update(host, words):
    said = json.loads(host.type(f"raftctl update web --json {words}"))
    return said["changed"], said["needsRestart"]


def a_misspelt_flag_does_not_spread(site):
    second, path = site.hosts[1], "/etc/systemd/system/raftd@web.service.d/50-raftctl.conf"
    before = second.read(path)
    second.write(path, before.replace("--floating-ip", "--floating_ip"))
    check("--floating_ip" in second.type("raftctl invite web >/dev/null", status=78), "invite names it")
    second.write(path, before)


def a_restart_is_due_until_it_is_done(site):
    first, second, _ = site.hosts
    check(update(second, INIT.removeprefix("raftctl init web")) == (False, False), "its own words change nothing")
    second.type("raftctl update web --check-command false", status=1)
    second.type("install -m 700 /bin/sleep /srv && raftctl update web -- /srv/sleep 1d", status=78)
    check(update(second, "-- sleep infinity") == (True, True), "a command replaces the unit")
    check(update(second, "-- sleep infinity") == (False, True), "the restart stays due")
    wait(lambda: "db2 needs a restart" in first.enter("raftctl", "check").stdout, "check names it", 30)
    second.type("systemctl reload raftd@web && test -O /run/raft/web")  # The old peer can still shut its gate.
    second.type("systemctl restart raftd@web && ! test -O /run/raft/web")
    second.type("systemctl start app; systemctl is-active app", status=3)
    check(update(second, "") == (False, False), "no restart is due")


def it_shrinks_and_is_undone(site):
    first, *others = site.hosts
    first.type("raftctl update web db1")
    for host in others:
        check("Removed: db3" in join(host, site.invitation()), "join says what it removes")
    first.type("raftctl members --wait")
    first.type("systemctl enable raftctl-serve@web")
    for host in (*others, first):
        host.type("raftctl leave web --undo")
        check(not host.type("find /etc/systemd/system -name '*raft*'").strip(), "no drop-in is left")
        host.type("systemctl is-active app", status=0 if host is first else 3)


STEPS = [its_disproved_doubt_stays_disproved, its_machines_start_with_their_store, its_history_is_kept,
         its_remembered_addresses_replace_the_name_server, a_third_machine_joins,
         its_unit_and_address_move, its_gates_pass_the_check, update_replaces_only_a_root_gate_without_a_restart,
         a_new_invitation_keeps_its_file_and_needs_no_restart, a_misspelt_flag_does_not_spread]

# These steps replace and remove the files in /etc, after the steps above have shown that the sample's data is read.
LAST_STEPS = [a_restart_is_due_until_it_is_done, it_shrinks_and_is_undone]


def layout(name):
    """What a release has installed, without the data, keys, times and digests that differ in each recording."""
    def text(file):
        if file["path"].endswith(".setup"):
            return [(key, value if key == "arguments" else None) for key, value in json.loads(file["text"]).items()]
        return None if file["path"].endswith(".key") else file.get("text")
    sample = json.loads((HERE / name / "installed.json").read_text())
    return str([(file["path"], file["mode"], file["owner"], text(file)) for file in sample["init"] + sample["join"]])


def switch_to(name):
    """A step that removes the cluster from all machines, so that the following steps can restore another sample."""
    def the_next_sample_follows(site):
        for host in site.hosts:
            host.begin(WIPE)
        for host in site.hosts:
            host.result(WIPE)
        site.path = HERE / name / "installed.json"
        return name
    return the_next_sample_follows


def samples_by_layout():
    """The names of the samples, in one list for each set of installed files."""
    alike = {}
    earlier = {path.parent.name for path in HERE.glob("*/installed.json")} - {LAST_RELEASE}
    for name in [*sorted(earlier), LAST_RELEASE]:
        alike.setdefault(layout(name), []).append(name)
    return list(alike.values())


def parts(groups):
    """One part for each list of samples, named after its first sample. Its last sample takes the last steps."""
    return {first: STEPS + [step for name in others for step in (switch_to(name), *STEPS)] + LAST_STEPS
            for first, *others in groups}


if __name__ == "__main__":
    if sys.argv[2:] == ["--distinct"]:
        distinct = parts(names[-1:] for names in samples_by_layout())
        sys.exit(run_parts(lambda place, package, _: Site(place, package), distinct))
    if sys.argv[2:]:
        sys.exit(run_steps(Site, [record] if "--record" in sys.argv else STEPS + LAST_STEPS))
    sys.exit(run_parts(Site, parts(samples_by_layout())))
