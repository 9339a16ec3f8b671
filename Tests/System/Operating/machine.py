"""A virtual machine for a test: systemd as process 1 in namespaces, over a copy of this root file system
that is thrown away. MACHINE_ROOT names another root file system, such as one from debootstrap."""

import atexit
import os
import shutil
import subprocess
import sys
import tempfile
import time

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
ROOT = os.environ.get("MACHINE_ROOT", "/")

# $1: the directory that it sees in /test; $2: the path of systemd; $3: the unit to start; $4: the
# directory of its disk; if that is empty, the disk is lost with the machine; $5: the root file system.
BOOT = """\
set -e
mount --make-rprivate /
if [ -n "$4" ]; then mount --bind "$4" /mnt; else mount -t tmpfs tmpfs /mnt; fi
mkdir -p /mnt/upper /mnt/work /mnt/root
mount -t overlay overlay -o "lowerdir=$5,upperdir=/mnt/upper,workdir=/mnt/work" /mnt/root
cd /mnt/root
if [ ! -e ../upper/test ]; then
    # A new machine starts none of the servers that happen to be installed here.
    rm -rf etc/systemd/system/*.wants
    # It has no hardware or console either. Without their units, a daemon-reload takes half the time.
    find lib/systemd/system/*.wants -type l ! -name 'dbus*' ! -name 'systemd-journal*' ! -name 'systemd-sys*' \\
        ! -name 'systemd-tmpfiles-setup*' ! -name 'systemd-machine-id*' ! -name 'systemd-user-sessions*' -delete
    (cd lib/systemd/system && rm -rf initrd* modprobe* *udev* *fsck* *cryptsetup* *getty* *pcrphase* *repart* *sysext*)
fi
mount -t proc proc proc
mount -t sysfs sysfs sys
umount -R sys/fs/cgroup 2>/dev/null || true
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs run
# It would be emptied at the start, which takes long where much is in it.
mount -t tmpfs -o mode=1777 tmpfs tmp
mount -t tmpfs tmpfs dev
for node in "null c 1 3" "zero c 1 5" "full c 1 7" "random c 1 8" "urandom c 1 9" "tty c 5 0"; do
    mknod -m 666 dev/$node
done
mkdir dev/shm dev/pts
ln -s pts/ptmx dev/ptmx
mkdir -p test run/systemd/system
# It has no logins or init scripts, and looking for them is half the work of a boot or a daemon-reload.
ln -s /dev/null run/systemd/system/systemd-logind.service
mkdir run/systemd/system-generators
for path in lib/systemd/system-generators/*; do ln -s /dev/null "run/${path#lib/}"; done
mount --rbind "$1" test
cat >run/systemd/system/test.target <<END
[Unit]
Requires=test.service
END
cat >run/systemd/system/test.service <<END
[Service]
Type=oneshot
ExecStart=/test/run
StandardOutput=file:/test/output
StandardError=inherit
END
pivot_root . mnt
cd /
umount -l mnt
exec env -i container=test PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin \\
    "$2" --system --unit="$3" --show-status=false
"""

NAMESPACES = ["unshare", "--pid", "--mount", "--ipc", "--uts", "--cgroup", "--net", "--fork",
              "--kill-child"]


def why_not():
    """Why such a machine is impossible here; `None` if it is possible."""
    if os.geteuid() != 0:
        return "only root can make a machine of namespaces"
    if not find_systemd():
        return "there is no systemd here"
    if not shutil.which("ip"):
        return "there is no ip here"
    if not own_group():
        return "there are no control groups of version 2 here"
    probe = "mount --make-rprivate / && mount -t tmpfs tmpfs /mnt && mkdir /mnt/a /mnt/b /mnt/c && " \
        "mount -t overlay overlay -o lowerdir=/,upperdir=/mnt/a,workdir=/mnt/b /mnt/c && " \
        "mount -t cgroup2 cgroup2 /mnt/a"
    done = subprocess.run([*NAMESPACES, "sh", "-c", probe], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    return None if done.returncode == 0 else f"no namespaces: {done.stdout.strip()}"


def find_systemd():
    for path in ("/usr/lib/systemd/systemd", "/lib/systemd/systemd"):
        if os.access(ROOT + path, os.X_OK):
            return path
    return shutil.which("systemd")


def package(source, directory):
    """A Debian package: the given one, or one made of the programs in a directory."""
    path = os.path.join(directory, "raft.deb")
    if os.path.isfile(source):
        shutil.copy(source, path)
    else:
        subprocess.run([os.path.join(TOP, "run-cluster.sh"), "package", "--from", source, path],
                       check=True, stdout=subprocess.DEVNULL)
    return path


def with_package(test):
    """Runs a test with a Debian package of the programs in the first argument, and a directory.

    Returns the test's status. If such a machine is impossible, prints the reason and returns 0.
    """
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        return 0
    with tempfile.TemporaryDirectory() as directory:
        return test(package(sys.argv[1], directory), directory)


def own_group():
    """The directory of this process's control group; `None` if version 2 is not mounted."""
    with open("/proc/self/mounts", encoding="utf-8") as mounts, open("/proc/self/cgroup", encoding="utf-8") as groups:
        top = next((line.split()[1] for line in mounts if line.split()[2] == "cgroup2"), None)
        return top and top + next(line[3:].strip() for line in groups if line.startswith("0::"))


class Machine(subprocess.Popen):
    """Boots a machine that sees a directory in /test, and writes to this disk.

    It has a control group of its own, or a unit would be one group on all machines.
    """

    def __init__(self, directory, unit, disk=""):
        self.group = tempfile.mkdtemp(prefix="raft-test-", dir=own_group())
        os.chmod(self.group, 0o755)
        super().__init__(["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', self.group,
                          *NAMESPACES, "sh", "-c", BOOT, "sh", directory, find_systemd(), unit, disk, ROOT],
                         stdin=subprocess.DEVNULL, start_new_session=True)
        atexit.register(self.cut_power)

    def pause(self, seconds):
        """Stops all its processes for a while, as a snapshot of a virtual machine does."""
        with open(f"{self.group}/cgroup.freeze", "wb", buffering=0) as file:
            file.write(b"1")
            time.sleep(seconds)
            file.write(b"0")

    def cut_power(self):
        """Ends all its processes at once, and removes its control group."""
        atexit.unregister(self.cut_power)
        with open(f"{self.group}/cgroup.kill", "w", encoding="ascii") as file:
            file.write("1")
        self.wait()
        with open(f"{self.group}/cgroup.events", encoding="ascii") as events:
            while "populated 1" in events.read():
                time.sleep(0.01)
                events.seek(0)
        for place, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(place)


def run(script, files, seconds=120):
    """Boots a machine, runs a Python script in it as root, and returns its status and output.

    The script sees the files beside itself, in /test.
    """
    with tempfile.TemporaryDirectory() as directory:
        for path in [script, *files]:
            shutil.copy(path, directory)
        result = os.path.join(directory, "result")
        with open(os.path.join(directory, "run"), "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\n"
                       f"PYTHONUNBUFFERED=1 /usr/bin/env python3 /test/{os.path.basename(script)} --inside\n"
                       "echo $? >/test/result.new && mv /test/result.new /test/result\n")
        os.chmod(file.name, 0o755)
        machine = Machine(directory, "test.target")
        try:
            end = time.monotonic() + seconds
            while not os.path.exists(result) and time.monotonic() < end:
                if machine.poll() is not None:
                    raise AssertionError("the machine has not started")
                time.sleep(0.05)
        finally:
            machine.cut_power()
        output = os.path.join(directory, "output")
        text = open(output, encoding="utf-8").read() if os.path.exists(output) else ""
        status = int(open(result, encoding="ascii").read()) if os.path.exists(result) else None
        return status, text
