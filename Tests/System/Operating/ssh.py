"""OpenSSH between the machines of a test. They use the server, the client and the sudo of this machine."""

import functools
import os
import tempfile

from hosts import call, read
from systemd import check

ACCOUNT = "alice"
HOST_KEY = "/etc/ssh/test_host_key"
ROOT_KEY = "/root/.ssh/id_ed25519"

# The machines have no logind for PAM to talk to.
SERVER = f"HostKey {HOST_KEY}\nUsePAM no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n"
# The default key exchange takes most of a login's time.
CLIENT = "KexAlgorithms curve25519-sha256\n"


@functools.cache
def key_pair(owner):
    """Returns a private and a public key, which stay the same for machines that are added later."""
    with tempfile.TemporaryDirectory() as directory:
        path = os.path.join(directory, "key")
        call("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", owner, "-f", path)
        return read(path), read(f"{path}.pub")


def provide_ssh(hosts):
    """Lets root log in from each of these machines to the others, and to those of earlier calls, also after a boot."""
    for host in hosts:
        check(os.path.exists(host.path("/usr/sbin/sshd")), "sshd is needed: install the package openssh-server")
        host.write("/etc/ssh/sshd_config", SERVER)
        host.write("/etc/ssh/ssh_config", CLIENT)
        host.write(HOST_KEY, key_pair("host")[0], 0o600)
        host.write("/etc/ssh/ssh_known_hosts", f"* {key_pair('host')[1]}")
        # The machine's disk began as a copy of this one, whose owner may have keys, and a .bashrc that is slow.
        host.type("rm -rf /root/.ssh /root/.bashrc /etc/ssh/sshd_not_to_be_run")
        host.write(ROOT_KEY, key_pair("root")[0], 0o600)
        host.write("/root/.ssh/authorized_keys", key_pair("root")[1])
    # Without PAM, sshd refuses an account whose password is locked with "!".
    line = "usermod -p '*' root && systemctl enable --no-reload ssh && systemctl restart ssh"
    for host in hosts:
        host.begin(line)
    for host in hosts:
        host.result(line)


def provide_account(hosts):
    """Adds ACCOUNT to machines that have ssh. It may use sudo without a password, and has a key in ~/key."""
    for host in hosts:
        check(os.path.exists(host.path("/usr/bin/sudo")), "sudo is needed: install the package sudo")
        host.type(f"useradd -p '*' -s /bin/bash {ACCOUNT}")
        # Under this name, ssh does not find the key by itself, so a login proves that the agent is used.
        host.write(f"/home/{ACCOUNT}/key", key_pair(ACCOUNT)[0], 0o600)
        host.write(f"/home/{ACCOUNT}/.ssh/authorized_keys", key_pair(ACCOUNT)[1])
        host.write(f"/etc/sudoers.d/{ACCOUNT}", f"{ACCOUNT} ALL=(ALL) NOPASSWD: ALL\n", 0o440)
        host.type(f"chown -R {ACCOUNT}: /home/{ACCOUNT}")
