"""The state of the stand-ins before each risky block, and the faults that a reader may meet there."""

from dataclasses import dataclass, field

from risky_blocks import SWITCH, WAY_BACK
from stand_ins import MACHINES


@dataclass
class Fault:
    """Files that make a call fail until the reader has fixed the cause, and files that the fault leaves behind."""

    name: str
    call: str
    until_fixed: dict[str, str]
    lasting: dict[str, str] = field(default_factory=dict)


def db3_is_down(call):
    # The machine has also missed its removal.
    return Fault("db3 is down", call, {"db3/down": ""}, lasting={"db3/one-of-several": ""})


# The faults that do more than fail one call.
FAULTS = {
    "Change the configuration": [Fault("a typo", "ssh db2 raftctl join", {"db1/etc/raft/web.json": "typo\n"})],
    WAY_BACK: [db3_is_down("ssh -n db3 raftctl leave web --undo"),
               Fault("the cluster has not shrunk", "raftctl leave web --undo", {"db1/one-of-several": ""})],
    "Go back to the plain service": [db3_is_down("ssh db3 raftctl leave web --undo")],
    "Go back to a plain dnsmasq": [Fault("a client gets a lease after a refusal", "raftctl leave dhcp --undo",
                                         {"db1/one-of-several": "", "db1/var/lib/raft/dhcp/log": "fewer leases\n"})],
}


def files_before(block):
    """Returns the state of the machines on which a reader pastes a block."""
    files = {"db1/cluster.json": "{}\n", "db1/store.jsonl": "a backup\n",
             "db1/var/lib/misc/dnsmasq.leases": "old leases\n",
             "db1/etc/systemd/system/nginx.service.d/raft-web.conf": "a gate\n"}
    units = ["keepalived" if block.section == SWITCH else "nginx"]
    if "init web " not in block.text:
        cluster = "dhcp" if "dhcp" in block.text else "web"
        units.append(f"raftd@{cluster}")
        for name in MACHINES:
            files |= {f"{name}/etc/raft/{cluster}.json": f"the settings of {name}\n",
                      f"{name}/etc/raft/{cluster}.key": "a key\n", f"{name}/var/lib/raft/{cluster}/log": "the store\n"}
    files |= {f"{name}/units/{unit}.{state}": "" for name in MACHINES for unit in units
              for state in ("enabled", "active")}
    if block.section == "Replace a machine":
        files["db1/one-of-several"] = ""
    if "a replaced log" in block.variants:
        files["db1/var/lib/raft/web/log.replaced"] = "lost changes\n"
    if "use_vmac" in block.variants:
        files["db1/use_vmac"] = ""
    if "two servers" in block.variants:
        files = {path: text for path, text in files.items() if "db3/units/keepalived" not in path}
        files["db3/lacks-keepalived"] = ""
    return files
