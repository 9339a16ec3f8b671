#!/usr/bin/env python3
"""Tests packaging and installing on a machine such as RHEL, which has no dpkg, and whose sudo has a short PATH.

usage: archive.py

The compiler, the programs and sudo are small scripts here, so nothing is built.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "Tests/System/Kit"))

from cluster import check

VERSION = (TOP / ".packaging/changelog").read_text(encoding="utf-8").split()[1].strip("()")
ARCHIVE = f"raft-{VERSION}-linux-{os.uname().machine}"
RHEL_PATH = "/sbin:/bin:/usr/sbin:/usr/bin"


class Checkout:
    """A copy of the files that a package is made of, and a PATH without dpkg and sudo."""

    def __init__(self, directory):
        self.directory = Path(directory)
        self.prefix = self.directory / "prefix"
        for folder in (".packaging", "Sources/Manual.docc", "Sources/Programs/run-cluster"):
            shutil.copytree(TOP / folder, self.directory / folder)
        for name in ("run-cluster.sh", "LICENSE"):
            shutil.copy(TOP / name, self.directory)
        # Otherwise, root's installation would add a user to the real machine, and reload its systemd.
        with open(self.directory / ".packaging/machine.sh", "a", encoding="utf-8") as file:
            file.write("has_systemd() { false; }\n")
        for name in ("raftd", "raftctl", "raftsim"):
            self.write_script(f".build/release/{name}", f"echo {name} {VERSION}")
        self.write_script("path/swift", "touch compiled")
        for program in Path("/usr/bin").iterdir():
            if not program.name.startswith(("dpkg", "strip", "sudo", "swift")):
                (self.directory / "path" / program.name).symlink_to(program)

    def write_script(self, name, text):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
        path.chmod(0o755)

    def set_secure_path(self, path):
        self.write_script("path/sudo", f'echo "Value to override user\'s \\$PATH with: {path}"')

    def run(self, *command, status=0):
        done = subprocess.run(command, cwd=self.directory, env={"PATH": f"{self.directory}/path"}, text=True,
                              capture_output=True, timeout=60, check=False)
        check(done.returncode == status, done)
        return done

    def install(self, script="./run-cluster.sh"):
        done = self.run(script, "install", "--prefix", self.prefix)
        return done.stdout + done.stderr


def the_package_is_an_archive_without_dpkg(checkout):
    done = checkout.run("./run-cluster.sh", "package")
    check(done.stdout == f"{ARCHIVE}.tar.gz\n", done)
    checkout.run("tar", "-xzf", f"{ARCHIVE}.tar.gz")
    checkout.install(f"{ARCHIVE}/install.sh")
    checkout.run(checkout.prefix / "bin/raftd")


def a_checkout_without_run_bits_makes_a_package(checkout):
    for script in checkout.directory.rglob("*.sh"):
        script.chmod(0o644)
    checkout.run("bash", "run-cluster.sh", "package")
    checkout.run("tar", "-xzf", f"{ARCHIVE}.tar.gz")
    checkout.install(f"{ARCHIVE}/install.sh")


def a_debian_package_is_refused_before_the_build_without_dpkg(checkout):
    done = checkout.run("./run-cluster.sh", "package", "raft.deb", status=69)
    check(not (checkout.directory / "compiled").exists(), "the compiler has run")
    check(".tar.gz" in done.stderr, done)


def the_package_is_a_debian_package_with_dpkg(checkout):
    checkout.write_script("path/dpkg", "echo arm64")
    checkout.write_script("path/dpkg-deb", "true")
    done = checkout.run("./run-cluster.sh", "package")
    check(done.stdout == f"raft_{VERSION}_arm64.deb\n", done)


def the_installer_warns_if_sudo_does_not_find_the_programs(checkout):
    checkout.set_secure_path(RHEL_PATH)
    output = checkout.install()
    check(f"sudo does not search {checkout.prefix}/bin" in output and "secure_path" in output, output)


def the_installer_does_not_mention_sudo_otherwise(checkout):
    outputs = [checkout.install()]
    for script in ("echo Sudo version 1.9.5", "echo sudo: broken >&2; exit 1"):
        checkout.write_script("path/sudo", script)
        outputs.append(checkout.install())
    for directory in ("bin", "bin/"):
        checkout.set_secure_path(f"{RHEL_PATH}:{checkout.prefix}/{directory}")
        outputs.append(checkout.install())
    check(not any("sudo" in output for output in outputs), outputs)


def programs_that_cannot_run_do_not_replace_those_that_work(checkout):
    checkout.install()
    checkout.write_script(".build/release/raftd", "echo GLIBC_2.38 not found >&2; exit 1")
    done = checkout.run("./run-cluster.sh", "install", "--prefix", checkout.prefix, status=69)
    check("GLIBC_2.38" in done.stderr and "Installed" not in done.stdout, done)
    checkout.run(checkout.prefix / "bin/raftd")


def an_interrupted_uninstall_can_be_repeated(checkout):
    checkout.install()
    (checkout.prefix / "bin/raftd").unlink()
    checkout.run("./run-cluster.sh", "uninstall", "--prefix", checkout.prefix)
    check(not any(path.is_file() for path in checkout.prefix.rglob("*")), "files are left")
    done = checkout.run("./run-cluster.sh", "uninstall", "--prefix", checkout.prefix, status=66)
    check(f"nothing is installed in {checkout.prefix}" in done.stderr and not done.stdout, done)


def main():
    for test in (the_package_is_an_archive_without_dpkg, a_debian_package_is_refused_before_the_build_without_dpkg,
                 the_package_is_a_debian_package_with_dpkg, the_installer_warns_if_sudo_does_not_find_the_programs,
                 the_installer_does_not_mention_sudo_otherwise, a_checkout_without_run_bits_makes_a_package,
                 programs_that_cannot_run_do_not_replace_those_that_work, an_interrupted_uninstall_can_be_repeated):
        with tempfile.TemporaryDirectory() as directory:
            test(Checkout(directory))
        print(test.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
