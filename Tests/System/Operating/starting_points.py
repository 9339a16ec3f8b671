"""The state of the stand-ins before each risky block, and the faults that a reader may meet there."""

from dataclasses import dataclass, field

from keepalived_steps import TWO_SERVERS, clusters
from stand_ins import MACHINES


@dataclass
class Fault:
    """Files that make a call fail until the reader has fixed the cause, and files that the fault leaves behind."""

    name: str
    call: str
    until_fixed: dict[str, str]
    lasting: dict[str, str] = field(default_factory=dict)
    # Whether the call fails only after it has had its effect, as when the connection ends before the answer.
    is_late: bool = False


def db3_is_down(call):
    # The machine has also missed its removal.
    return Fault("db3 is down", call, {"db3/down": ""}, lasting={"db3/one-of-several.web": ""})


# The faults that do more than fail one call.
FAULTS = {
    "Change the configuration": [Fault("a typo", "systemctl reload raftd@web", {"db1/etc/raft/web.json": "typo\n"})],
    "Go back to the plain service": [db3_is_down("ssh db3 raftctl leave web --undo")],
    "Go back to a plain dnsmasq": [Fault("a client gets a lease after a refusal", "raftctl leave dhcp --undo",
                                         {"db1/one-of-several.dhcp": "",
                                          "db1/var/lib/raft/dhcp/log": "fewer leases\n"})],
}


def files_before(block):
    """Returns the state of the machines on which a reader pastes a block."""
    files = {"db1/cluster.json": "{}\n", "db1/store.jsonl": "a backup\n",
             "db1/var/lib/misc/dnsmasq.leases": "old leases\n",
             "db1/etc/systemd/system/nginx.service.d/raft-web.conf": "a gate\n"}
    cluster = next((name for name in ("dhcp", "web2") if name in block.text and "init web" not in block.text), "web")
    for name in MACHINES:
        files |= running(name, "nginx") | ({} if "init web " in block.text else member(name, cluster))
    if block.section == "Replace a machine":
        files["db1/one-of-several.web"] = ""
    if "a replaced log" in block.variants:
        files["db1/var/lib/raft/web/log.replaced"] = "lost changes\n"
    return files


def files_with_keepalived(setup):
    """Returns the state of the machines before the switch from keepalived."""
    files = running("db1", "keepalived") | running("db2", "keepalived")
    return files | ({"db3/lacks-keepalived": ""} if TWO_SERVERS in setup else running("db3", "keepalived"))


def files_with_raft(setup):
    """Returns the state of the machines on the way back to keepalived, when the clusters have shrunk to db1."""
    files = {path: text for name in MACHINES for cluster in clusters(setup)
             for path, text in member(name, cluster).items()}
    return files | ({"db3/lacks-keepalived": ""} if TWO_SERVERS in setup else {})


def running(machine, unit):
    return {f"{machine}/units/{unit}.enabled": "", f"{machine}/units/{unit}.active": ""}


def member(machine, cluster):
    return running(machine, f"raftd@{cluster}") | {
        f"{machine}/etc/raft/{cluster}.json": f"the settings of {machine}\n",
        f"{machine}/etc/raft/{cluster}.key": "a key\n", f"{machine}/var/lib/raft/{cluster}/log": "the store\n"}
