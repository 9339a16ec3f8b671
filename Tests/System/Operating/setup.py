#!/usr/bin/env python3
"""raftctl init, invite, join and leave with bad input and with interruptions, on three machines with a real systemd.

usage: setup.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such machines cannot be made.
"""

import json
import shlex
import sys

from hosts import Manual, boot_alike, run_parts
from systemd import check, wait

# Everything that systemd or a shell would like to replace.
WORDS = ["two words", "", ";", "'", '"', "\\", "%i", "100%", "$HOME", "${HOME}", "$$", "a\nb", "é", "--grace"]

# The service: it notes its arguments and its rights, and fails if it is told to.
SERVICE = """\
#!/bin/sh
[ ! -e /srv/broken ] || exit 3
{ id -un; grep CapEff /proc/self/status; printf '%s\\0' "$@"; } >/srv/app/new
mv /srv/app/new /srv/app/seen
exec sleep infinity
"""

# A unit whose stop lasts until the test creates /srv/stop.
SLOW_UNIT = """\
[Service]
ExecStart=sleep 1d
ExecStop=sh -c 'touch /srv/stopping; until test -e /srv/stop; do sleep 0.1; done'
"""

INIT = shlex.join(["raftctl", "init", "jobs", "db1", "db2", "--witness", "db3", "--port", "7002",
                   "--floating-ip", "10.0.1.98%eth0", "--", "/srv/my service", *WORDS])
SITE = "raftctl init site db2 --unit site --election-timeout 300ms"


class Setup:
    def __init__(self, place, package):
        self.manual = Manual(lambda *_: False)
        self.hosts = boot_alike(place, (1, 2, 3), lambda host: host.install(package))
        for host in self.hosts:
            host.type("install -d -o raft /srv/app && umask 077")
        self.first, self.second, self.witness = self.hosts
        self.first.write("/srv/my service", SERVICE, 0o755)

    def invitation(self, host=None):
        return (host or self.first).enter("raftctl", "invite", "jobs").stdout


def files(host):
    return host.type("find /etc/raft /etc/systemd/system -printf '%p %T@\\n'; ls /var/lib/raft; true")


def refuses(host, line, words, status=1, given=""):
    """Checks that a line fails with these words, and changes nothing."""
    before = files(host)
    done = host.enter("sh", "-c", line, given=given)
    check(done.returncode == status and words in done.stdout, f"{line}: status {done.returncode}: {done.stdout}")
    check(files(host) == before, f"{line} has changed files")


def previews(host, line, words, given=""):
    """Checks that a line with --dry-run succeeds with these words, and changes nothing."""
    refuses(host, f"{line} --dry-run", words, status=0, given=given)


def joins(host, invitation):
    done = host.enter("sh", "-c", "umask 077; raftctl join", given=invitation)
    check(done.returncode == 0, done.stdout)
    return done.stdout


def runs_as_typed(host):
    seen = wait(lambda: host.read("/srv/app/seen"), f"the service runs on {host.name}", 60)
    check(seen == "raft\nCapEff:\t0000000000000000\n" + "\0".join(WORDS) + "\0", repr(seen))


def init_checks_first(setup):
    first, second = setup.first, setup.second
    refuses(first, "raftctl init jobs db2 db3", "this machine is none of db2 and db3")
    refuses(first, "raftctl init jobs db1 db2 -- /nowhere", "/nowhere: not found", 78)
    refuses(first, "raftctl init jobs db1 db2 --unit nowhere", "nowhere.service", 78)
    refuses(first, "raftctl init jobs db1 db2 --floating-ip 10.9.9.9", "10.9.9.9", 78)
    refuses(first, "raftctl init jobs db1 db2 --floating-ip 10.0.1.13", "another machine has 10.0.1.13")
    refuses(first, "raftctl init jobs db1 db2 --floating-ip 10.0.1.11/24%eth0", "is the address of peer 1", 78)
    refuses(first, "raftctl init jobs db1 db2 --floating-ip 10.0.1.255", "broadcast address", 78)
    first.write("/root/private", SERVICE, 0o700)
    refuses(first, "raftctl init jobs db1 db2 -- /root/private", "the unit cannot run it", 78)
    second.ip("link", "set", "eth0", "down")
    refuses(first, INIT, "no refusal from db2:7002")
    second.ip("link", "set", "eth0", "up")
    first.ip("neighbour", "flush", "dev", "eth0")


def init_refuses_a_job_and_an_umbrella(setup):
    host = setup.first
    for name, text in {
        "report.service": "[Service]\nExecStart=touch /etc/raft/sent\n",
        "report.timer": "[Timer]\nOnActiveSec=1d\n",
        "all.service": "[Unit]\nWants=part.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=true\n",
        "part.service": "[Unit]\nPartOf=all.service\n[Service]\nExecStart=sleep infinity\n",
    }.items():
        host.write(f"/etc/systemd/system/{name}", text)
    host.type("systemctl start report.timer")
    refuses(host, "raftctl init jobs db1 --unit report", "is a job of report.timer", 78)
    refuses(host, "raftctl init jobs db1 --unit all", "write --unit part.service instead", 78)


def init_and_update_warn_of_an_address_in_a_tunnel(setup):
    host = setup.first
    # Like a tunnel, this interface has no neighbour discovery.
    host.type("ip link add wg0 up arp off type veth peer name wg1 && ip link set wg1 up")
    host.type("ip address add 10.8.0.11/24 dev wg0")
    said = host.type("raftctl init vpn db1 --election-timeout 300ms --floating-ip 10.8.0.99")
    check("10.8.0.99 cannot be announced on wg0" in said and "in the manual" in said, said)
    check("announced" not in host.enter("raftctl", "check").stdout, "check is not affected")
    said = host.type("raftctl update vpn --floating-ip 10.8.0.98")
    check("10.8.0.98 cannot be announced on wg0" in said, said)
    said = host.type("raftctl update vpn --floating-ip 10.0.1.98")
    check("announced" not in said, said)
    host.type("raftctl leave vpn --undo && rm -r /var/lib/raft/vpn* && ip link delete wg0")


def init_orders_the_peer_after_its_tunnel(setup):
    host = setup.first
    host.write("/etc/systemd/system/vpn@.service", "[Service]\nExecStart=sleep 1d\n")
    host.type("ip link add tun7 up type vxlan id 7 dstport 4789 && ip address add 10.8.0.11/24 dev tun7")
    said = host.type("systemctl start vpn@tun7 && raftctl init vpn 10.8.0.11 --election-timeout 300ms")
    check("tunnel" not in said, said)
    order = "systemctl show --value -p After raftd@vpn"
    check("vpn@tun7.service" in host.type(order), "the peer starts after the tunnel")
    host.type("systemctl stop vpn@tun7 && systemctl is-active raftd@vpn && raftctl leave vpn --undo")
    check("vpn@tun7.service" not in host.type(order), "leave removes the line")
    host.type("rm -r /var/lib/raft/vpn* /etc/systemd/system/vpn@.service && ip link delete tun7")


def a_check_that_times_out_is_answered_with_its_option(setup):
    host = setup.first
    init = "raftctl init slow db1 --floating-ip 10.0.1.98 --check-command 'test ! -e /srv/rush || sleep 60'"
    check("untried" not in host.type(init), "a correct init begins with no warning")
    refuses(host, "raftctl update slow --check-command 'sleep 60'", "raise --check-timeout")
    host.type("touch /srv/rush")
    wait(lambda: "raise --check-timeout" in host.enter("raftctl", "check").stdout, "check names the option", 60)
    host.type("raftctl leave slow --undo && rm -r /var/lib/raft/slow* /srv/rush")


def a_check_that_finds_raftd_is_refused_and_fails_the_check(setup):
    host, init = setup.first, "raftctl init web db1 --floating-ip 10.0.1.98 --election-timeout 300ms"
    host.write("/srv/check_web", "#!/bin/sh\n", 0o755)
    lines = {"--check-command 'pgrep -f httpd' --untried-check": "also finds raftd",
             "--check-command 'ps aux | grep -q [r]aft/web'": "also finds raftd",
             "--check-command false --check-command true": "only one --check-command"}
    for options, refusal in lines.items():
        refuses(host, f"{init} {options}", refusal)
    host.type(f"{init} --check-command /srv/check_web")
    for options, refusal in lines.items():
        refuses(host, f"raftctl update web {options}", refusal)
    host.write("/srv/check_web", "#!/bin/sh\npgrep -f web\n", 0o755)
    wait(lambda: "raftd itself" in host.enter("raftctl", "check").stdout, "check names the health check", 30)
    host.type("raftctl update web --check-failures 4 && systemctl restart raftd@web && raftctl wait --ready")
    joins(host, host.enter("raftctl", "invite", "web").stdout)
    host.type("raftctl check", status=1)
    host.type("raftctl leave web --undo && rm -r /var/lib/raft/web*")


def an_unsafe_unit_is_refused_and_fails_the_check(setup):
    host, path = setup.first, "/etc/systemd/system/risky.service"
    host.write("/srv/docker", "#!/bin/sh\n[ $1 = kill ] || exec sleep infinity\n", 0o755)
    init = "raftctl init risk db1 --port 7006 --election-timeout 300ms --check-command true"
    host.type(f"{init} -- sleep infinity")
    dangers = [("ExecStart=/srv/docker run --restart always image\nExecStop=true", "restart policy", "run twice"),
               ("ExecStart=/srv/docker run image", "no ExecStop=", "run twice"),
               ("ExecStart=sleep 1d\nUser=nobody\nPermissionsStartOnly=yes\nEnvironmentFile=-/srv/app/env",
                "can become root", "can become root")]

    def install(settings):
        host.write(path, f"[Service]\n{settings}\n")
        host.type("systemctl daemon-reload")

    for settings, refusal, _ in dangers:
        install(settings)
        refuses(host, "raftctl init other db1 --port 7007 --unit risky", refusal)
        refuses(host, "raftctl update risk --unit risky", refusal)
    install("ExecStart=sleep 1d")
    host.type("raftctl update risk --unit risky && systemctl restart raftd@risk && raftctl wait --ready")
    for settings, _, finding in (dangers[0], dangers[2]):
        install(settings)
        wait(lambda finding=finding: finding in host.enter("raftctl", "check").stdout, f"check says: {finding}", 30)
        host.type("raftctl check", status=1)
        joins(host, host.enter("raftctl", "invite", "risk").stdout)
        host.type("raftctl update risk --unit risky && raftctl wait --ready")
        install("ExecStart=sleep 1d")
        wait(lambda: host.enter("raftctl", "check").returncode == 0, "check passes again", 30)
    install(dangers[1][0])
    for options, status in ("--cleanup '/srv/docker kill app'", 0), ("--without cleanup", 1):
        host.type(f"raftctl update risk {options} && systemctl restart raftd@risk && raftctl wait --ready")
        wait(lambda status=status: host.enter("raftctl", "check").returncode == status, f"check: {status}", 30)
    host.type(f"raftctl leave risk --undo && systemctl stop risky && rm -r {path} /var/lib/raft/risk*")


def a_script_that_gives_root_is_refused_and_fails_the_check(setup):
    host, script, unit = setup.first, "/srv/app/health", "/etc/systemd/system/plain.service"
    host.write(unit, "[Service]\nExecStart=sleep 1d\n")
    host.write(script, "#!/bin/sh\nid -un >>/srv/app/who\ntest ! -e /srv/app/sick\n", 0o755)
    init = "raftctl init web db1 --unit plain --check-timeout 10s"
    refuses(host, f"{init} --check-command {script}", "/srv/app belongs to raft")
    host.type(f"{init} --check-command 'systemd-run -qP --wait --collect --uid=raft {script}'")
    check(set(host.read("/srv/app/who").split()) == {"raft"}, "only the script's user has run it")
    host.type("raftctl check && touch /srv/app/sick")
    wait(lambda: "status 1" in host.enter("raftctl", "check").stdout, "the script's failure fails the check", 60)

    host.write("/srv/hook", "#!/bin/sh\n", 0o755)
    host.type("rm /srv/app/sick && raftctl update web --without check-command --without check-timeout "
              "--on-change /srv/hook && chown raft /srv/hook && systemctl restart raftd@web")
    wait(lambda: "change /srv/hook can become root" in host.enter("raftctl", "check").stdout, "check names it", 30)
    host.type("raftctl wait --ready")
    host.type("raftctl check", status=1)
    joins(host, host.enter("raftctl", "invite", "web").stdout)
    host.type("chown root /srv/hook")
    wait(lambda: host.enter("raftctl", "check").returncode == 0, "check passes again", 30)
    host.type(f"raftctl leave web --undo && systemctl stop plain && rm -r {unit} /var/lib/raft/web* /srv/app/*")


def only_the_first_start_after_a_plain_init_skips_the_waits(setup):
    host, unit = setup.first, "/etc/systemd/system/plain.service"
    host.write(unit, "[Service]\nExecStart=sleep 1d\n")

    def has_waited(line):
        """Whether the unit has started only after its peer has listened for 4.5 s, less a margin."""
        host.type(f"{line} && until systemctl -q is-active plain; do sleep 0.1; done")
        peer, service = (int(host.type(f"systemctl show --value -p ExecMainStartTimestampMonotonic {name}"))
                         for name in ("raftd@web", "plain"))
        return service - peer > 4_000_000

    init = "raftctl init web db1 db2 db3 --unit plain"
    undo = "raftctl leave web --undo && systemctl stop plain && rm -r /var/lib/raft/web*"
    check(not has_waited(init), "the first start waits for nobody")
    check(has_waited("systemctl restart raftd@web"), "a restart waits")
    check(has_waited(f"{undo} && {init} --force"), "the first start waits after --force")
    host.type(f"{undo} {unit}")


def init_and_join_warn_about_units(setup):
    host = setup.first
    host.write("/srv/docker", "#!/bin/sh\n", 0o755)
    for name, text in {
        # Like nfs-server, it has a part, but does its own work.
        "box": "[Unit]\nWants=helper.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
               "ExecStart=sh -c '/srv/docker start web'\n",
        "helper": "[Unit]\nPartOf=box.service\n[Service]\nExecStart=sleep infinity\n",
        "other": "[Service]\nExecStart=sleep infinity\n",
    }.items():
        host.write(f"/etc/systemd/system/{name}.service", text)
    init = host.type("raftctl init box db1 --port 7006 --unit box --unit other --election-timeout 300ms "
                     "--cleanup '/srv/docker stop web'")
    join = joins(host, host.enter("raftctl", "invite", "box").stdout)
    for words in ["also starts helper.service", "TimeoutStartSec=", "After=",
                  "--check-command"]:
        check(words in init and words in join, f"{words}: {init}{join}")
    check("only pulls in" not in host.enter("raftctl", "--cluster", "box", "check").stdout, "box is no umbrella")
    host.type("raftctl leave box && raftctl leave box --undo && rm -r /var/lib/raft/box.undone")


def state(host):
    return host.type("find /etc/raft /etc/systemd/system /var/lib/raft/site ! -type d -printf '%p %l\\n' | sort; "
                     "systemctl is-active server worker raftd@site; ip -brief -4 address")


def a_failed_init_leaves_the_machine_as_it_was(setup):
    host, unit = setup.second, "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
    host.write("/etc/systemd/system/server.service", unit + "Alias=site.service\n")
    host.write("/etc/systemd/system/worker.service", unit + "[Unit]\nRequires=site.service\n")
    host.write("/var/lib/raft/site/mine", "")
    host.type("systemctl enable server && systemctl start worker && ip address add 10.0.1.97/24 dev eth0")
    before = state(host)
    typo = f"{SITE} --floating-ip 10.0.1.97 --check-command 'cat /typo' --check-grace 0 --check-failures 1"
    process = host.type("systemctl show -p MainPID server")
    refuses(host, typo, "--untried-check")
    refuses(host, f"{SITE} --check-command 'exit 7'", "the new health check fails with status 7. ")
    check(host.type("systemctl show -p MainPID server") == process, "a refused check leaves the service running")
    said = host.type(f"{typo} --untried-check", status=1)
    check("/typo: No such file" in said and state(host) == before, said + state(host))
    check("worker.service stops with server.service" in said, said)
    host.write("/root/init", f'exec {SITE} --untried-check --check-command "kill -HUP $$; false"\n')
    said = host.type("sh init", status=1)
    check("interrupted" in said and state(host) == before, said + state(host))


def init_acknowledges_ctrl_c_while_it_waits_for_a_unit(setup):
    host = setup.second
    unit = "/etc/systemd/system/slow.service"
    host.write(unit, SLOW_UNIT)
    host.type("systemctl daemon-reload && systemctl start slow")
    line = "raftctl init slow db2 --unit slow --port 7009"
    host.begin(line)
    wait(lambda: host.enter("test", "-e", "/srv/stopping").returncode == 0, "the unit is stopping", 60)
    host.enter("pkill", "-INT", "-x", "raftctl")
    host.read_until("interrupted; init will undo", line)
    host.write("/srv/stop", "")
    check("this machine is as it was" in host.result(line, status=1), "init is undone")
    host.type(f"systemctl is-active slow && systemctl stop slow && rm {unit} && systemctl daemon-reload")


def finishes_after_a_hang_up(host, line):
    """Closes the terminal while `line` waits for the unit `slow` to stop, and returns when raftctl has exited."""
    host.type("rm -f /srv/stop /srv/stopping")
    host.hang_up_during(f"{line}\n", lambda: host.enter("test", "-e", "/srv/stopping").returncode == 0)
    host.write("/srv/stop", "")
    wait(lambda: host.enter("pgrep", "-x", "raftctl").returncode == 1, f"{line} ends", 60)


def leave_finishes_although_the_terminal_hangs_up(setup):
    host, directory = setup.second, "/etc/systemd/system"
    host.write(f"{directory}/slow.service", SLOW_UNIT + "[Install]\nWantedBy=multi-user.target\n")
    init = "raftctl init slow db2 --unit slow --port 7009 --election-timeout 300ms --check-command true"
    host.type(f"systemctl daemon-reload && {init}")
    finishes_after_a_hang_up(host, "raftctl leave slow --undo")
    host.type("systemctl is-active slow && systemctl is-enabled slow && test ! -e /etc/raft/slow.json")

    # Because of this unit, leave keeps the gate, and says so halfway through its steps.
    host.write(f"{directory}/eager.service", "[Unit]\nWants=slow.service\n[Service]\nExecStart=sleep 1d\n"
                                             "[Install]\nWantedBy=multi-user.target\n")
    host.type(f"systemctl enable --now eager && {init}")
    finishes_after_a_hang_up(host, "raftctl leave slow")
    host.type(f"test -e {directory}/slow.service.d/raft-slow.conf && test ! -e {directory}/raftd@slow.service.d")
    host.type("systemctl disable --now eager && raftctl leave slow --undo && systemctl disable --now slow")
    host.type(f"rm -r {directory}/slow.service {directory}/eager.service /var/lib/raft/slow*; systemctl daemon-reload")


def the_only_member_returns_to_the_plain_service(setup):
    host = setup.second
    # The trial of a check gets the environment of the peer's unit.
    own = "/run/systemd/system/raftd@site.service.d/own.conf"
    host.write(own, '[Service]\nEnvironment="ONE=a b"\nEnvironmentFile=/root/variables\n')
    host.write("/root/variables", '# A comment.\nTWO="c d"\n')
    previews(host, f"""{SITE} --check-command 'test "$ONE $TWO" = "a b c d"'""", "Would stop server.service")
    host.type(f"rm {own} && systemctl daemon-reload")
    host.type(f"{SITE} && ! ls /etc/systemd/system/*.wants/server.service")
    previews(host, "raftctl leave site --undo", "Would start server.service")
    previews(host, "raftctl update site --json --check-command true", '"changed":true,"needsRestart":true')
    check('"server.service"' in host.type("raftctl invite site | cat"), "the invitation has the real name")
    host.type("raftctl leave site && raftctl leave site --undo && systemctl is-active server")
    host.type("ls /etc/systemd/system/*.wants/server.service /var/lib/raft/site.undone/*/identity")
    check(not host.type("find /etc/raft/ /etc/systemd/system -type f -path '*raft*'").strip(), "no file is left")


def a_killed_init_can_be_typed_again(setup):
    first = setup.first
    first.write("/srv/broken", "")
    first.write("/root/init", f"exec {INIT.replace('db1 db2', 'db2 db1')}\n")
    first.type("sh init & until [ -e /etc/raft/jobs.json ]; do :; done; kill -9 $!; wait")
    refuses(first, "raftctl invite jobs", "init has not finished")
    first.write("/root/init", INIT.replace("--port", "--election-timeout 300ms --port"))
    check("status 3" in first.type("sh init", status=1), "it says why the service fails")
    said = first.type("rm /srv/broken; sh init")
    check("300 ms after a power cut" in said and "[300, 600]" in first.read("/etc/raft/jobs.json"),
          f"the last timing counts: {said}")
    runs_as_typed(first)
    key = first.read("/etc/raft/jobs.key")
    refuses(first, INIT, "init runs once")
    refuses(first, "raftctl init other db1 --port 7004 --floating-ip 10.0.1.98", "this machine has 10.0.1.98 already")
    check(key.strip() not in first.type("raftctl invite jobs", status=1), "a terminal does not get the key")


def join_checks_first(setup):
    second, invitation = setup.second, setup.invitation()
    refuses(second, "raftctl join", "cut or altered", given=invitation[:-9])
    refuses(second, "raftctl join", "cut or altered", given=invitation.replace("7002", "7003"))
    refuses(second, "raftctl join", "/srv/my service", 78, given=invitation)


def a_witness_runs_nothing_and_passes_the_service_on(setup):
    previews(setup.witness, "raftctl join", "Would start raftd@jobs", given=setup.invitation())
    joins(setup.witness, setup.invitation())
    check("CAP_" not in setup.witness.type("systemctl cat raftd@jobs"), "a witness needs no rights")
    setup.second.write("/srv/my service", SERVICE, 0o755)
    joins(setup.second, setup.invitation(setup.witness))
    setup.first.type("raftctl wait --ready && raftctl --timeout 30s transfer --to 2")
    runs_as_typed(setup.second)
    refuses(setup.second, INIT, "init runs once")


def join_updates(setup):
    first, second, old = setup.first, setup.second, setup.invitation()
    file = json.loads(first.read("/etc/raft/jobs.json"))
    first.write("/etc/raft/jobs.json", json.dumps({**file, "unsigned": "accepted"}))
    process = second.type("systemctl show -p MainPID raftd@jobs")
    said = joins(second, setup.invitation())
    check("The change of unsigned needs a restart" in said, said)
    check(second.type("systemctl show -p MainPID raftd@jobs") == process, "join only reloads")
    refuses(second, "raftctl join", "is older", given=old)
    refuses(second, "raftctl join", "is older", given=setup.invitation(setup.witness))


def leave_keeps_the_data(setup):
    witness = setup.witness
    refuses(witness, "raftctl leave jobs --undo --force", "one of several members")
    said = witness.type("raftctl leave jobs && ls /var/lib/raft/jobs/identity")
    check("still counts as a member" in said, said)
    said = setup.second.type("raftctl leave jobs")
    check("no majority" in said and "To stop the whole cluster" in said and "To keep the cluster" in said, said)
    check(not witness.type("find /etc/systemd/system -name '*raft*'").strip(), "no drop-in is left")
    refuses(witness, "raftctl leave other", "no cluster other")
    witness.type("rm -r /etc/raft/* /var/lib/raft/jobs; raftctl init jobs db3 --port 7003 --election-timeout 300ms")
    refuses(witness, "raftctl join", "from another cluster", given=setup.invitation())
    said = setup.first.type("raftctl leave jobs")
    check("no other one answers" in said, said)


def a_witness_stops_its_copy_of_a_unit(setup):
    first, witness = setup.first, setup.witness
    for host in (first, witness):
        host.write("/etc/systemd/system/app.service", "[Service]\nExecStart=sleep infinity\n")
        host.type("systemctl start app")
    first.type("raftctl init app db1 --witness db3 --port 7005 --unit app --force --election-timeout 300ms")
    joins(witness, first.enter("raftctl", "invite", "app").stdout)
    witness.type("systemctl start app; systemctl is-active app", status=3)


def join_finishes_although_the_terminal_hangs_up(setup):
    first, witness = setup.first, setup.witness
    for host in (first, witness):
        host.write("/etc/systemd/system/slow.service", SLOW_UNIT)
        host.write("/srv/stop", "")
    witness.type("systemctl start slow")
    first.type("raftctl init slow db1 --witness db3 --port 7008 --unit slow --force --election-timeout 300ms "
               "--check-command true")
    witness.write("/root/invitation", first.enter("raftctl", "invite", "slow").stdout)
    finishes_after_a_hang_up(witness, "raftctl join </root/invitation")
    witness.type("systemctl is-active raftd@slow")


def leave_keeps_the_gate_and_says_how_to_free_the_unit(setup):
    first, witness = setup.first, setup.witness
    first.type("raftctl --cluster slow members --wait")
    for _ in range(2):
        joins(witness, first.enter("raftctl", "invite", "slow").stdout)
        said = witness.type("raftctl leave slow")
        witness.type("systemctl restart slow; systemctl is-active slow", status=3)
    refuses(witness, "raftctl init new db3 --port 7010 --unit slow", "run: rm /etc/systemd/system/slow.service.d/")
    witness.type(said.strip().splitlines()[-1])
    witness.type("systemctl is-active slow && rm /etc/raft/slow.*")
    first.type("raftctl leave slow && rm /etc/raft/slow.*")


def the_leader_refuses_a_check_that_fails(setup):
    first, witness = setup.first, setup.witness
    said = witness.type("raftctl update app --check-command 'cat /typo'")
    check("raftctl update app --without check-command" in said, said)
    invitation = witness.enter("raftctl", "invite", "app").stdout
    refuses(first, "raftctl join", "/typo: No such file", given=invitation)
    previews(first, "raftctl join --untried-check", "needs a restart", given=invitation)


def a_failed_update_restores_the_files(setup):
    host, directory = setup.first, "/etc/systemd/system/raftd@app.service.d"
    before = host.type("tail /etc/raft/app.*; ls -l /etc/raft/app.key | cut -c-24")
    host.type(f"mount --bind -o ro {directory} {directory}")
    said = host.type("raftctl update app --election-timeout 400ms", status=71)
    host.type(f"umount {directory}")
    check(host.type("tail /etc/raft/app.*; ls -l /etc/raft/app.key | cut -c-24") == before, said)


def a_former_unit_ends_with_its_peer(setup):
    first = setup.first
    refuses(first, "raftctl update app --unit all", "write --unit part.service instead", 78)
    refuses(first, "raftctl update app --unit raftd@app", "is a peer", 78)
    refuses(first, "raftctl update app --port 694", "a port below 1024", 78)
    first.type("systemd-run --socket-property=ListenDatagram=0.0.0.0:7009 true")
    refuses(first, "raftctl update app --port 7009", "already in use; choose another port with --port")
    first.type("sed -i 's/--unit app//; /^ExecStart=./s/$/ -- sleep infinity/' /etc/systemd/system/raftd@app*/*.conf")
    joins(first, first.enter("raftctl", "invite", "app").stdout)
    first.type("raftctl --cluster app wait --ready && systemctl is-active app")
    first.type("systemctl kill --signal=STOP raftd@app; systemctl kill --signal=KILL raftd@app; true")
    wait(lambda: first.enter("systemctl", "is-active", "app").returncode, "systemd ends the unit", 30)


PARTS = {
    "risks": [
        init_and_update_warn_of_an_address_in_a_tunnel, init_orders_the_peer_after_its_tunnel,
        a_check_that_times_out_is_answered_with_its_option, an_unsafe_unit_is_refused_and_fails_the_check,
        a_check_that_finds_raftd_is_refused_and_fails_the_check,
        a_script_that_gives_root_is_refused_and_fails_the_check],
    "undo": [
        only_the_first_start_after_a_plain_init_skips_the_waits, a_failed_init_leaves_the_machine_as_it_was,
        the_only_member_returns_to_the_plain_service, init_acknowledges_ctrl_c_while_it_waits_for_a_unit,
        leave_finishes_although_the_terminal_hangs_up],
    "join": [
        init_checks_first, init_refuses_a_job_and_an_umbrella, init_and_join_warn_about_units,
        a_killed_init_can_be_typed_again, join_checks_first, a_witness_runs_nothing_and_passes_the_service_on,
        join_updates, leave_keeps_the_data, a_witness_stops_its_copy_of_a_unit,
        join_finishes_although_the_terminal_hangs_up, leave_keeps_the_gate_and_says_how_to_free_the_unit,
        the_leader_refuses_a_check_that_fails, a_failed_update_restores_the_files, a_former_unit_ends_with_its_peer],
}

if __name__ == "__main__":
    sys.exit(run_parts(Setup, PARTS))
