import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftSetup
@testable import RaftctlTestKit

// The commands with which a machine joins or leaves a cluster.
extension SetupCommandTests {
    @Test("join installs an invitation, and invite passes the same files on")
    func joinAndInvite() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            let first = try FakeMachine.invitation("db1 db2 db3 -- app")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            try machine.shell("touch fails.restart")
            verify(
                try machine.effects(of: "join --dry-run", input: first.text),
                is: """
                    Would write /etc/raft/demo.setup
                    Would write /etc/raft/demo.json
                    Would write /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    Would enable raftd@demo.service
                    Would reload systemd
                    Would start raftd@demo.service
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try machine.effects(of: "join", input: first.text),
                is: """
                    exit 1: the peer does not start; see journalctl -u raftd@demo.service, and \
                    then run this again
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl restart raftd@demo.service
                    + /etc/raft/demo.json root:644
                    + /etc/raft/demo.setup root:600
                    + /etc/systemd/system/multi-user.target.wants/raftd@demo.service root:777
                    + /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf root:644
                    """)
            try machine.shell("rm fails.restart")
            try machine.loadClusterFile(into: peers)
            verify(
                try machine.effects(of: "join", input: first.text),
                is: """
                    This machine has started raftd@demo as db1.
                    The cluster is ready.
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl restart raftd@demo.service
                    ~ /etc/raft/demo.setup root:600
                    """)
            let passedOn = try Invitation(Array(machine.run("invite demo").utf8))
            #expect(passedOn.files == first.files && passedOn.version.changedAt == 1)

            try machine.startPeerProcess("--on-exit resign -- app")
            verify(
                try machine.effects(of: "join --json", input: first.text),
                is: """
                    {"changed":false,"needsRestart":false,"lines":["This machine has reloaded \
                    raftd@demo as db1.","The cluster is ready."]}
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    """)
            #expect(machine.isPeerReloaded)
            let bad = try FakeMachine.invitation(
                "db1 db2 db3 --check-command false -- app", version: 2)
            verify(
                try machine.effects(of: "join", input: bad.text),
                is: """
                    exit 1: nothing was changed on this machine, because the new health check \
                    fails with status 1. Correct it on the inviting machine with raftctl update \
                    demo --check-command COMMAND --everywhere. If it cannot \
                    pass yet, for example because it is for the next version, add --untried-check
                    """)
            verify(
                try machine.effects(of: "join --untried-check", input: bad.text),
                is: """
                    This machine has reloaded raftd@demo as db1.
                    Added: --check-command false
                    The new health check is untried on this machine, because of --untried-check.
                    The change of the service needs a restart, on one machine at a time, the \
                    leader last. Unless you are running the commands that raftctl update has \
                    printed, run: ssh db1 systemctl restart raftd@demo
                    The cluster is ready for that restart.
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    ~ /etc/raft/demo.setup root:600
                    ~ /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf root:644
                    """)
            verify(
                try machine.effects(of: "join", input: first.text),
                is: """
                    exit 1: the invitation is older than what this machine has; invite it again \
                    from a machine with the latest files
                    """)
            let wider = try FakeMachine.invitation(
                "db1 db2 db3 db4 --on-exit resign -- app", version: 3)
            verify(
                try machine.effects(of: "join", input: wider.text),
                is: """
                    This machine has reloaded raftd@demo as db1.
                    Removed: --check-command false
                    Added: db4
                    The cluster waits: db4 does not answer.
                    The cluster waits: no peer has the ids of this machine's /etc/raft/demo.json; \
                    invite from the machine with the right file, or copy it and reload.
                    Check that raftd runs on db4, and that the firewall lets UDP port 7001 pass.
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    ~ /etc/raft/demo.json root:644
                    ~ /etc/raft/demo.setup root:600
                    ~ /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf root:644
                    + /run/raftctl/run1 root:644
                    """)
        }
    }

    @Test("init and join say why they have not tried a new health check")
    func untriedCheck() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.set("ActiveState", of: "app", to: "active")
            let cases = [
                ("--unit other --check-command false", "its service does not run here"),
                (
                    "--unit app --floating-ip 10.8.0.9 --check-command 10.8.0.9",
                    "this machine does not have 10.8.0.9 yet"
                ),
                ("--unit app --check-command raftctl", "it needs the cluster"),
            ]
            for (options, reason) in cases {
                let created = try machine.run("init demo db1 --dry-run \(options)")
                #expect(created.contains("the health check is untried, because \(reason);"))
                let invitation = try FakeMachine.invitation("db1 db2 db3 \(options)")
                let joined = try machine.run("join --dry-run", input: invitation.text)
                #expect(joined.contains("is untried on this machine, because \(reason)."))
            }
            let checkedEverywhere = try FakeMachine.invitation(
                "db1 db2 db3 --floating-ip 10.8.0.9 --check-command false")
            let joined = try machine.run("join --dry-run", input: checkedEverywhere.text)
            #expect(joined.contains("Would start") && !joined.contains("untried"))
        }
    }

    @Test("leave keeps the files, and leave --undo removes them only from a former member")
    func leave() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 db2 db3 --unit app --unit pod")
            try machine.set("UnitFileState", of: "pod", to: "generated")
            let other =
                "{\"cluster\":\"mail\",\"keyFile\":\"demo.key\",\"peers\":[{\"id\":1,\"address\":\"db1:1\"}]}"
            try FileUtilities.write(other, to: "/etc/raft/mail.json")
            try FileUtilities.write("shared", to: "/etc/raft/demo.key")
            verify(
                try machine.effects(of: "leave demo --force"), is: "exit 64: --force needs --undo")
            verify(
                try machine.effects(of: "init web db1 --unit app"),
                is: "exit 1: app.service belongs to the cluster demo already")
            verify(
                try machine.effects(of: "leave demo --undo"),
                is: """
                    exit 1: this machine is one of several members of demo. To remove the whole \
                    cluster, add --everywhere. To remove only this machine, first run raftctl \
                    update demo on another one, with the machines that stay. If this machine has \
                    missed its removal, or is a clone, run: raftctl leave demo --undo --force
                    """)
            verify(
                try machine.effects(of: "leave demo"),
                is: """
                    raftctl: waiting for the service to stop
                    Stopped and disabled raftd@demo.service and app.service. The files in \
                    /etc/raft and /var/lib/raft/demo stay.
                    Stopped pod.service.
                    It still counts as a member, and no other one answers.
                    So that the service cannot run twice, app.service and pod.service cannot \
                    start here. Once no other machine runs the service, you can free it with:
                      rm /etc/systemd/system/app.service.d/raft-demo.conf && \
                    rm /etc/systemd/system/pod.service.d/raft-demo.conf && \
                    systemctl daemon-reload && systemctl enable --now app.service && \
                    systemctl start pod.service
                    $ systemctl disable --now raftd@demo.service
                    $ systemctl stop app.service
                    $ systemctl disable app.service
                    $ systemctl stop pod.service
                    $ systemctl daemon-reload
                    - /etc/systemd/system/multi-user.target.wants/raftd@demo.service
                    - /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    """)
            verify(
                try machine.effects(of: "invite demo"),
                is: """
                    exit 1: this machine has left demo, or is a witness that does not know the \
                    service; run this on another machine
                    """)
            try machine.saveRecord(FakeMachine.record(of: [2, 3]))
            verify(
                try machine.effects(of: "leave demo --undo"),
                is: """
                    The former data of demo is in /var/lib/raft/demo.undone/TIME.
                    This machine no longer has the cluster demo.
                    app.service stays stopped and disabled.
                    pod.service stays stopped.
                    $ systemctl stop raftd@demo.service
                    $ systemctl disable --now raftd@demo.service
                    $ systemctl stop app.service
                    $ systemctl disable app.service
                    $ systemctl stop pod.service
                    $ systemctl daemon-reload
                    - /etc/raft/demo.json
                    - /etc/raft/demo.setup
                    - /etc/systemd/system/app.service.d/raft-demo.conf
                    - /etc/systemd/system/pod.service.d/raft-demo.conf
                    - /var/lib/raft/demo/identity
                    """)
        }
    }
}
