#!/usr/bin/env python3
"""Ordinary services, which know nothing of raftd, under its unit on a machine with a real systemd: the
protection of raftd must not break them.

usage: services.py BIN    (a directory with raftd, raftctl and raftsim, or a Debian package of them)

Skipped, with a message, if such a machine cannot be made; so are Java and Node.js if they are not
installed.
"""

import os
import shutil
import sys
import urllib.request

from systemd import CONFIG, DROP_IN, call, check, main, show, wait, write

# Things that ordinary services do at their start, each under its name.
HABITS = """\
import ctypes, mmap, os, resource, signal, stat
home = "/srv/app"
libc = ctypes.CDLL(None, use_errno=True)

def compiles():
    mmap.mmap(-1, 4096, prot=mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)

def lowers_its_priority():
    os.nice(1)

def chooses_its_processors():
    os.sched_setaffinity(0, os.sched_getaffinity(0))

def raises_its_limits():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))

def writes_files_for_others():
    path = home + "/page"
    open(path, "w").close()
    assert stat.S_IMODE(os.stat(path).st_mode) == 0o644
    os.chown(path, -1, os.getgid())

def makes_a_directory_for_its_group():
    os.makedirs(home + "/shared", exist_ok=True)
    os.chmod(home + "/shared", 0o2775)

def sees_other_processes():
    open("/proc/1/stat").close()

def is_no_better_than_others_for_the_out_of_memory_killer():
    assert int(open("/proc/self/oom_score_adj").read()) >= 0

def survives_what_is_forbidden():
    assert libc.swapoff(b"/nowhere") == -1 and ctypes.get_errno() == 1

failed = []
for habit in [one for name, one in list(globals().items()) if getattr(one, "__module__", "") == "__main__"]:
    try:
        habit()
    except Exception as error:
        failed.append(f"{habit.__name__}: {error!r}")
open(home + "/result.new", "w").write(" ".join(failed) or "all")
os.rename(home + "/result.new", home + "/result")
signal.pause()
"""

JAVA = """\
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
public class App {
    public static void main(String[] arguments) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 8080), 0);
        server.createContext("/", exchange -> {
            byte[] body = ("term " + System.getenv("RAFT_TERM")).getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
"""

NODE = """\
require("http").createServer((_, answer) => answer.end("term " + process.env.RAFT_TERM)).listen(8080, "127.0.0.1")
"""


def start(command):
    write(DROP_IN, f"[Service]\nExecStart=\nExecStart=raftd -- {command}\n")
    call("systemctl", "daemon-reload")
    call("systemctl", "start", "raftd@test")


def is_installed():
    call("rm", "-f", "/var/lib/man-db/auto-update")
    call("dpkg", "-i", "/test/raft.deb")
    call("install", "-d", "-o", "raft", "/srv/app")


def runs_an_ordinary_service():
    write("/srv/app/habits.py", HABITS)
    start(f"{sys.executable} /srv/app/habits.py")
    wait(lambda: os.path.exists("/srv/app/result"), "it has tried everything")
    result = open("/srv/app/result", encoding="utf-8").read()
    check(result == "all", result)
    check(show("OOMPolicy") == "continue", "a worker that runs out of memory takes nobody with it")
    call("systemctl", "stop", "raftd@test")


def a_plain_check_looks_for_the_program_that_init_has_set_up():
    program = "/srv/app/100% my$job"
    write(program, "#!/bin/sh\nexec sleep infinity\n")
    os.chmod(program, 0o755)
    call("raftctl", "init", "jobs", "127.0.0.1", "--port", "7002", "--election-timeout", "300ms",
         "--cleanup", "true $(true)", "--", program)
    plain = ("raftd", "--check", "--config", "/etc/raft/jobs.json")
    check(f"command {program}: {program}" in call(*plain), call(*plain))
    os.remove(program)
    said = call(*plain, status=78)
    check(f"command {program}: not found" in said, said)
    check(program not in call(*plain, "--", "sleep", "1"), "a service on the command line replaces the unit's")
    call("systemctl", "disable", "--now", "raftd@jobs")


def a_plain_check_looks_where_the_unit_would():
    def checks(settings, arguments, status=0):
        write(DROP_IN, f"[Service]\n{settings}\nExecStart=\nExecStart=raftd {arguments}\n")
        call("systemctl", "daemon-reload")
        return call("raftd", "--check", "--config", CONFIG, status=status)
    write("/srv/app/job", "#!/bin/sh\n")
    os.chmod("/srv/app/job", 0o755)
    for settings, arguments in ("WorkingDirectory=/srv/app", "-- ./job"), ("Environment=PATH=/srv/app", "-- job"):
        said = checks(settings, arguments)
        check("/srv/app/" in said and "cannot run" not in said, said)
    checks("", "-- job", status=78)
    # Only systemd knows what these lines will run, so the check must not fail.
    checks("Environment=APP=/srv/app", "-- ${APP}/job")
    checks("Environment=OPTIONS=--watch-config", "$OPTIONS")
    checks("EnvironmentFile=-/srv/app/variables", "-- job")
    checks("BindPaths=/srv/app:/opt", "-- /opt/job")


def answers():
    try:
        with urllib.request.urlopen("http://127.0.0.1:8080/", timeout=1) as answer:
            return answer.read().decode()
    except OSError:
        return ""


def runs_behind_a_wrapper(program, source, text):
    """Starts a service through a shell script, as most services are."""
    if not shutil.which(program):
        return f"skipped: there is no {program} here"
    write(f"/srv/app/{source}", text)
    write("/srv/app/start.sh", f"#!/bin/sh\ncd /srv/app\n{program} {source}\n")
    os.chmod("/srv/app/start.sh", 0o755)
    start("/srv/app/start.sh")
    term = wait(answers, f"{program} answers")
    check(show("NRestarts") == "0", "raftd was not restarted")
    call("systemctl", "stop", "raftd@test")
    check(not answers(), "it ends with the unit")
    return term


def runs_java():
    return runs_behind_a_wrapper("java", "App.java", JAVA)


def runs_node():
    return runs_behind_a_wrapper("node", "app.js", NODE)


TESTS = [is_installed, runs_an_ordinary_service, a_plain_check_looks_for_the_program_that_init_has_set_up,
         a_plain_check_looks_where_the_unit_would, runs_java, runs_node]

if __name__ == "__main__":
    sys.exit(main(TESTS))
