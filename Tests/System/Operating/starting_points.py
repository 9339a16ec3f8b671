"""The state of the stand-ins before each risky block, and the faults that a reader may meet there."""

from dataclasses import dataclass

from stand_ins import MACHINES


@dataclass
class Fault:
    """Files that make a call fail until the reader has fixed the cause."""

    name: str
    call: str
    until_fixed: dict[str, str]
    # Whether the call fails only after it has had its effect, as when the connection ends before the answer.
    is_late: bool = False


# The faults that do more than fail one call.
FAULTS = {
    "Go back to a plain dnsmasq": [Fault("a client gets a lease after a refusal", "raftctl leave dhcp --undo",
                                         {"db1/one-of-several.dhcp": "",
                                          "db1/var/lib/raft/dhcp/log": "fewer leases\n"})],
}


def files_before(block):
    """Returns the state of the machines on which a reader pastes a block."""
    files = {"db1/cluster.json": "{}\n", "db1/store.jsonl": "a backup\n",
             "db1/var/lib/misc/dnsmasq.leases": "old leases\n",
             "db1/etc/systemd/system/nginx.service.d/raft-web.conf": "a gate\n"}
    cluster = next((name for name in ("dhcp", "web2") if name in block.text), "web")
    for name in MACHINES:
        files |= running(name, "nginx") | member(name, cluster)
    if "a replaced log" in block.variants:
        files["db1/var/lib/raft/web/log.replaced"] = "lost changes\n"
    return files


def running(machine, unit):
    return {f"{machine}/units/{unit}.enabled": "", f"{machine}/units/{unit}.active": ""}


def member(machine, cluster):
    return running(machine, f"raftd@{cluster}") | {
        f"{machine}/etc/raft/{cluster}.json": f"the settings of {machine}\n",
        f"{machine}/etc/raft/{cluster}.key": "a key\n", f"{machine}/var/lib/raft/{cluster}/log": "the store\n"}
