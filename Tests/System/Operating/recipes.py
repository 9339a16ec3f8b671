"""The machines on which a test follows a recipe of "Run a service that has data".

A power cut ends all processes, but does not lose the page cache.
"""

import os

from hosts import Manual, boot_alike, call
from ssh import provide_ssh
from start import Start, has_address
from systemd import wait


class Site(Start):
    """Three machines. A subclass names the sections that its test follows."""

    sections = ()

    def __init__(self, place, package, *debs):
        super().__init__(place, package)
        self.manual = Manual(lambda page, title: page == "Data.md" and title in self.sections)
        self.debs = debs
        self.watch.pause = 0.1

    def boot_machines(self, *packages):
        """Boots the machines, with raft and the Debian packages whose names begin with these words."""
        debs = [path for path in self.debs if os.path.basename(path).startswith(packages)]
        self.hosts = boot_alike(self.place, (1, 2, 3), lambda host: host.install(self.package, *debs))
        provide_ssh(self.hosts)

    def create_cluster(self, section):
        """Types the section's `init` on db1."""
        self.hosts[0].type("\n".join(self.manual.commands(section, "raftctl init")))

    def cut_power(self, *hosts):
        # All cables go first, or the last machines could fail over in the meantime.
        for host in hosts:
            call("ip", "link", "set", host.port, "nomaster")
        for host in hosts:
            host.cut_power()

    def power_on(self, *hosts):
        for host in hosts:
            host.switch_on()
        for host in hosts:
            host.boot()

    def others(self, *excluded):
        return [host for host in self.hosts if host not in excluded]

    def leader(self):
        return wait(lambda: next(filter(has_address, self.hosts), None), "a machine has the address", 60)


def append(host, path, text):
    host.write(path, host.read(path) + text)
