#!/usr/bin/env python3
"""Checks the manual's examples for load balancers and monitoring with the programs that they are for.

Each example is taken from its page. If a program is missing (promtool, haproxy), its part is skipped with
a message.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
PAGES = [os.path.join(HERE, "../../../Sources/Manual.docc", name) for name in ("Clients.md", "Monitoring.md")]
DASHBOARD = os.path.join(os.path.dirname(PAGES[0]), "grafana-dashboard.json")
ALERTS = os.path.join(os.path.dirname(PAGES[0]), "alerts.yml")

HAPROXY_FRAME = """\
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
frontend all
    bind 127.0.0.1:18000
    default_backend service
"""


def text():
    """The text of the pages."""
    found = []
    for path in PAGES:
        with open(path, encoding="utf-8") as file:
            found.append(file.read())
    return "\n".join(found)


def example(beginning):
    """The only block that begins with this text."""
    blocks = re.findall(r"^```\w*\n(.*?)^```", text(), re.DOTALL | re.MULTILINE)
    found = [block for block in blocks if block.startswith(beginning)]
    if len(found) != 1:
        raise AssertionError(f"{len(found)} examples begin with {beginning!r}")
    return found[0]


def has(program):
    if shutil.which(program):
        return True
    print(f"skipped: there is no {program} here")
    return False


def says_where_to_listen():
    """Clients on other machines cannot reach the default address of `raftctl serve`, so the page must give
    another one."""
    for section in text().replace('", "', " ").split("\n## ")[1:]:
        asks = re.search(r"10\.0\.1\.\d+:7080|port:? 7080", section)
        if asks and "raftctl serve --listen 0.0.0.0:7080" not in section:
            raise AssertionError(f"{section.splitlines()[0]} asks {asks[0]}, where nobody listens")


def tracks_what_it_checks():
    """A script has no effect unless an instance of keepalived tracks it."""
    block = example("vrrp_script")
    if re.findall(r"vrrp_script (\w+)", block) != re.findall(r"track_script { (\w+) }", block):
        raise AssertionError("the script is not tracked")


def main():
    says_where_to_listen()
    tracks_what_it_checks()
    with tempfile.TemporaryDirectory() as directory:
        def write(name, text):
            with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
                file.write(text)

        shutil.copy(ALERTS, os.path.join(directory, "rules.yml"))
        write("prometheus.yml", example("scrape_configs:"))
        write("haproxy.cfg", HAPROXY_FRAME + example("backend service"))
        shutil.copy(os.path.join(HERE, "rules-test.yml"), directory)
        commands = [
            ["promtool", "check", "rules", "rules.yml"],
            ["promtool", "test", "rules", "rules-test.yml"],
            ["promtool", "check", "config", "prometheus.yml"],
            ["haproxy", "-c", "-f", "haproxy.cfg"],
        ]
        for command in commands:
            if has(command[0]):
                subprocess.run(command, cwd=directory, check=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
