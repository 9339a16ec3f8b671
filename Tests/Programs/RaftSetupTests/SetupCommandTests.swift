import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftSetup
@testable import RaftctlTestKit

/// In these tests, `$` marks a call of `systemctl`, and `+`, `~` and `-` mark a file that a command
/// has created, changed or removed.
@Suite(
    "raftctl init, invite, join, update and leave on a fake machine", .needs("ip"),
    .needsRight(to: .createNamespaces), .needsRight(to: .configureNetwork))
struct SetupCommandTests {
    /// Fake peers whose leader runs a service that is proven.
    static var serving: FakePeers.State {
        var state = FakePeers.State()
        state.command = CommandReport(state: .running, timeInState: .seconds(60))
        state.standby = CommandReport(state: .idle, timeInState: .seconds(60))
        return state
    }

    @Test("init hands a running unit over to the cluster, and leave --undo hands it back")
    func initAndUndo() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.saveRecord(FakeMachine.record(of: [1]), in: "/var/lib/founded")
            try machine.shell(
                #"systemctl enable app.service; echo '{"warnings":["slow"]}' >report"#)
            try machine.set("ActiveState", of: "app", to: "active")
            try machine.set("RequiredBy", of: "app", to: "proxy.service")
            try machine.set("ActiveState", of: "proxy", to: "active")
            let peers = try machine.startPeers(1, SetupCommandTests.serving)
            defer { peers.stop() }
            let line = "init demo db1 db2 --unit app --check-command true"
            verify(
                try machine.effects(of: "\(line) --dry-run --force"),
                is: """
                    raftctl: warning: slow
                    Would write /etc/raft/demo.setup
                    Would write /etc/raft/demo.key
                    Would create the cluster in /var/lib/raft/demo
                    Would write /etc/raft/demo.json
                    Would write /etc/systemd/system/app.service.d/raft-demo.conf
                    Would write /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    Would enable raftd@demo.service
                    Would remove /etc/systemd/system/multi-user.target.wants/app.service
                    Would reload systemd
                    Would stop app.service and proxy.service as the peer starts
                    Would start raftd@demo.service
                    Would start the service: --unit app --on-exit resign --check-command true
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try machine.effects(of: line),
                is: """
                    raftctl: warning: slow
                    raftctl: waiting for app.service and proxy.service to stop
                    raftctl: waiting for the service to start and pass its health check
                    The service survives a stall of 2.0 s; with more machines, it would move \
                    about 3.0 s after a power cut.
                    This machine runs the service of demo, as peer 1. Next, run:
                      raftctl invite demo | ssh db2 raftctl join
                      raftctl --cluster demo wait --ready
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl restart raftd@demo.service
                    + /etc/raft/demo.json root:644
                    + /etc/raft/demo.key root:600
                    + /etc/raft/demo.setup root:600
                    + /etc/systemd/system/app.service.d/raft-demo.conf root:644
                    - /etc/systemd/system/multi-user.target.wants/app.service
                    + /etc/systemd/system/multi-user.target.wants/raftd@demo.service root:777
                    + /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf root:644
                    + /var/lib/raft/demo/identity root:600
                    """)
            verify(
                try machine.effects(of: line),
                is: """
                    exit 1: this machine has the cluster demo already, in /etc/raft/demo.json; \
                    init runs once, and the other machines use raftctl join. See raftctl update, \
                    and raftctl leave --undo
                    """)
            verify(
                try machine.effects(of: "leave demo --undo"),
                is: """
                    raftctl: waiting for the service to stop and to start
                    The former data of demo is in /var/lib/raft/demo.undone/TIME.
                    This machine no longer has the cluster demo.
                    app.service is enabled and started.
                    $ systemctl stop raftd@demo.service
                    $ systemctl disable --now raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl enable app.service
                    $ systemctl start app.service
                    $ systemctl start proxy.service
                    - /etc/raft/demo.json
                    - /etc/raft/demo.key
                    - /etc/raft/demo.setup
                    - /etc/systemd/system/app.service.d/raft-demo.conf
                    + /etc/systemd/system/multi-user.target.wants/app.service root:777
                    - /etc/systemd/system/multi-user.target.wants/raftd@demo.service
                    - /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    - /var/lib/raft/demo/identity
                    """)
        }
    }

    @Test("init changes nothing if this machine must not create the cluster")
    func initRefusals() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            let peers = try machine.startPeers(2)
            defer { peers.stop() }
            verify(
                try machine.effects(of: "init demo db2 db3"),
                is: """
                    exit 1: this machine is none of db2 and db3; check its addresses and its name
                    """)
            verify(
                try machine.effects(of: "init demo db1 10.8.0.1"),
                is: """
                    exit 1: db1 and 10.8.0.1 all resolve to this machine; each peer needs a \
                    machine of its own
                    """)
            verify(
                try machine.effects(of: "init demo db2 --witness db1"),
                is: """
                    exit 1: this machine is a witness; run init on one that runs the service
                    """)
            verify(
                try machine.effects(of: "init demo db1 -- bin/app"),
                is: """
                    exit 78: the unit does not run in this directory; write the whole path of \
                    bin/app
                    """)
            verify(
                try machine.effects(of: "init demo db1 db2 --force"),
                is: """
                    exit 1: a peer of this cluster runs at db2:7001 already; run raftctl invite \
                    there, and raftctl join here
                    """)
            verify(
                try machine.effects(of: "init demo db1 --unit raftd@web"),
                is: "exit 78: raftd@web.service is a peer, and not a service")
            try machine.set("ActiveState", of: "app", to: "active")
            verify(
                try machine.effects(of: "init demo db1 --unit app --check-command false"),
                is: """
                    exit 1: nothing was changed on this machine, because the new health check \
                    fails with status 1. Correct --check-command. If it cannot pass yet, for \
                    example because it is for the next version, add --untried-check
                    """)
            try machine.shell("ip address add 10.8.0.9 dev lan valid_lft 600 preferred_lft 600")
            verify(
                try machine.effects(of: "init demo db1 --floating-ip 10.8.0.9"),
                is: "exit 1: this machine has 10.8.0.9 already, from another cluster or DHCP")
            try machine.shell(#"touch fails.raftd; echo '{"problems":["a","b"]}' >report"#)
            verify(
                try machine.effects(of: "init demo db1"),
                is: "exit 78: this machine cannot run the peer: a; b")
            try machine.shell("echo crashed >report")
            verify(
                try machine.effects(of: "init demo db1"),
                is: "exit 78: this machine cannot run the peer: crashed")
            try machine.shell("sed -i 's/$/ stray/' template")
            verify(
                try machine.effects(of: "init demo db1"),
                is: """
                    exit 78: ExecStart= of raftd@demo.service: stray is no flag; correct that, \
                    and use raftctl update for changes
                    """)
            try machine.shell("echo ExecStart=/bin/true >template")
            verify(
                try machine.effects(of: "init demo db1"),
                is: """
                    exit 78: raftd@demo.service is missing, or does not start raftd; install the \
                    package, and see systemctl cat raftd@demo.service
                    """)
        }
    }

    @Test("init leaves the machine as it was if the service fails or does not start")
    func initRollback() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.saveRecord(FakeMachine.record(of: [1]), in: "/var/lib/founded")
            try machine.shell("systemctl enable app.service; ip address add 10.8.0.9/24 dev lan")
            try machine.set("ActiveState", of: "app", to: "active")
            let peers = try machine.startPeers(1)
            defer { peers.stop() }
            peers.change {
                $0.command = CommandReport(
                    state: .idle, timeInState: .zero, exits: 1, lastStatus: 3)
            }
            verify(
                try machine.effects(of: "init demo db1 --unit app"),
                is: """
                    raftctl: waiting for app.service to stop
                    raftctl: waiting for the service to start
                    raftctl: the service exited with status 3; see journalctl -e
                    raftctl: undoing init, which waits for the service
                    exit 1: this machine is as it was; you can run init again
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl restart raftd@demo.service
                    $ systemctl disable --now raftd@demo.service
                    $ systemctl daemon-reload
                    $ systemctl daemon-reload
                    $ systemctl start app.service
                    """)
            peers.change {
                $0.command = CommandReport(state: .failingCheck, timeInState: .zero)
            }
            let options = "--election-timeout 200 --timeout 700 --check-command false"
            verify(
                try machine.run("init demo db1 \(options) -- app"),
                is: """
                    raftctl: the health check is untried, because its service does not run here; \
                    if it does not pass once this machine runs the service, init undoes its changes
                    raftctl: waiting for the service to start and pass its health check
                    raftctl: the time is up after 700 ms
                    raftctl: the health check fails with status 1
                    raftctl: undoing init, which waits for the service
                    exit 1: this machine is as it was; you can run init again
                    """)
        }
    }

    @Test("an init that a power cut has interrupted is undone by init and by leave --undo")
    func unfinishedInit() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 -- app", members: 1)
            let note = SetupProgressNote(unfinishedCommand: .founding, undoCommands: ["true"])
            try FileUtilities.write(note.text, to: "/etc/raft/demo.setup")
            verify(
                try machine.run("invite demo"),
                is: "exit 1: raftctl init has not finished on this machine; run it again")
            verify(
                try machine.effects(of: "init demo db1 --dry-run"),
                is: """
                    raftctl: init would first undo an unfinished init, and then begin again
                    Would stop and disable raftd@demo.service
                    Would remove /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    Would reload systemd
                    Would restore what init has replaced, disabled or stopped
                    Would remove /etc/raft/demo.json
                    Would remove /etc/raft/demo.key
                    Would move the data in /var/lib/raft/demo to /var/lib/raft/demo.undone
                    Would remove /etc/raft/demo.setup
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try machine.effects(of: "leave demo --undo"),
                is: """
                    The former data of demo is in /var/lib/raft/demo.undone/TIME.
                    This machine is as it was before init.
                    $ systemctl disable --now raftd@demo.service
                    $ systemctl daemon-reload
                    - /etc/raft/demo.json
                    - /etc/raft/demo.setup
                    - /etc/systemd/system/multi-user.target.wants/raftd@demo.service
                    - /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf
                    - /var/lib/raft/demo/identity
                    """)
            verify(
                try machine.effects(of: "leave demo"),
                is: "exit 1: this machine has no cluster demo")
        }
    }

    @Test("a command for the local peer finds it by its address, and says if there is none")
    func localPeer() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 db2 db3")
            let peers = try machine.startPeers(3)
            defer { peers.stop() }
            peers.change { $0.leader = 2 }
            verify(
                try machine.run("pause --cluster demo --timeout 20s"),
                is: "exit 1: the leader is on db2, so run this there")
            verify(
                try machine.run("resume --cluster demo --timeout 20s"),
                is: "exit 1: the leader is on db2, which is in charge of the service")
            peers.change { $0.editReport = { $0.isPaused = $0.isLeader } }
            verify(
                try machine.run("resume --cluster demo --timeout 20s"),
                is: "db2 is no longer paused.")
            peers.change { $0.editReport = { _ in } }
            verify(
                try machine.run("drain --all --timeout 20s"),
                is: "demo: db1 is drained; db2 leads term 4")
            verify(
                try machine.run("drain db9 --cluster demo"),
                is: """
                    exit 64: there is no peer db9 in /etc/raft/demo.json, only db1, db2 and db3
                    """)
            try machine.shell(
                "sed 's/db1/db4/; s/demo/mail/; s/7001/7002/' /etc/raft/demo.json >/etc/raft/mail.json"
            )
            verify(
                try machine.run("undrain --all --timeout 20s"),
                is: """
                    demo: db1 may lead
                    mail: no peer is here
                    """)
            verify(
                try machine.run("metrics --all --here --timeout 20s").lastLine,
                is: #"raft_term{peer="1"} 4"#)
            try machine.shell("cd /etc/raft; mv demo.json demo.off")
            verify(
                try machine.run("undrain --all --timeout 20s"),
                is: """
                    mail: no peer is here
                    exit 1
                    """)
            try machine.shell("cd /etc/raft; mv demo.off demo.json")
            peers.change {
                $0.leader = nil
                $0.silent = [2, 3]
            }
            verify(
                try machine.run("recover --cluster demo --timeout 500"),
                is: """
                    exit 1: nothing was changed: peer 2 does not answer (check its firewall). If \
                    db2 and db3 are off for good, run raftctl update demo db1, and then the \
                    commands that it prints; but if db1 was removed or replaced earlier, a \
                    recovery can run the service twice
                    """)
        }
    }
}
