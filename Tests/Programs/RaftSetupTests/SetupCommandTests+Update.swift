import Raft
import RaftControlKit
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftSetup
@testable import RaftctlTestKit

// The command that changes the service of a running cluster.
extension SetupCommandTests {
    @Test("update changes this machine, and prints the commands for the others")
    func update() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 db2 db3 -- app")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            func update(_ options: String) throws -> String {
                try machine.run("update demo --timeout 20s \(options)").split(separator: "\n")
                    .filter { !$0.hasPrefix("Would ") }.joined(separator: "\n").abbreviatingCommands
            }
            func preview(_ options: String) throws -> String {
                String(
                    try update("--dry-run \(options)").split(separator: "\nYou would then run")[0])
            }
            verify(
                try update("--on-exit resign"),
                is: """
                    Nothing differs.
                    The peer is stopped here; run systemctl start raftd@demo
                    """)
            try machine.startPeerProcess("--on-exit resign -- app")
            verify(
                try update(""),
                is: """
                    raftctl update demo db1 db2 db3 --election-timeout 3s --on-exit resign -- app
                    """)
            verify(
                try update("--json --on-exit resign"),
                is: #"{"changed":false,"needsRestart":false,"lines":["Nothing differs."]}"#)
            verify(
                try update("--dry-run --prefer db2"),
                is: """
                    Added: --prefer db2
                    Added: "preempt": true
                    Added: priority 2 for db2
                    You would then run:
                      ssh db2 raftctl join, ssh db3 raftctl join, wait --ready
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try update("--dry-run --witness db3"),
                is: """
                    Added: --witness db3
                    You would then run:
                      ssh db2 raftctl join, ssh db3 raftctl join, ssh db3 restart, wait --ready
                    To go back, run this and the commands that it prints: raftctl update demo \
                    --without witness
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try update("--dry-run db1 10.9.0.2 db4"),
                is: """
                    Moved: db2 to 10.9.0.2
                    Removed: db3
                    Added: db4
                    You would then run:
                      ssh 10.9.0.2 raftctl join, ssh db4 raftctl join, ssh db3 raftctl join, \
                    members --wait, ssh 10.9.0.2 restart, wait --ready, ssh db3 raftctl leave demo
                    To go back, run this and the commands that it prints: raftctl update demo db1 \
                    db2 db3
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try update("--dry-run --port 7002"),
                is: """
                    Added: --port 7002
                    You would then run:
                      ssh db2 raftctl join, ssh db3 raftctl join, ssh db2 restart, wait --ready, \
                    ssh db3 restart, wait --ready, drain db1, undrain db1, wait --ready, restart, \
                    wait --ready
                      (earlier=$?; undrain db1 >/dev/null; exit $earlier)
                    If the first line fails, still run the second, so that no machine \
                    stays drained.
                    To go back, run this and the commands that it prints: raftctl update demo \
                    --without port
                    This was a dry run, so nothing has changed.
                    """)
            verify(
                try preview("--check-command true"),
                is: """
                    Added: --check-command true
                    The new health check has passed on this machine.
                    """)
            verify(
                try preview("--check-command false --untried-check"),
                is: """
                    Added: --check-command false
                    The new health check is untried, because of --untried-check.
                    """)
            verify(
                try preview("--check-command false -- other"),
                is: """
                    Removed: -- app
                    Added: --check-command false
                    Added: -- other
                    The new health check is untried, because its service does not run here.
                    The leader's join tries the check if it can. If it refuses the check, the \
                    commands below stop there. Then restart nothing, and run update here again \
                    with a corrected check.
                    """)
            peers.change {
                $0.editReport = { $0.restartKeys = $0.id == NodeID(2) ? "keyFile" : nil }
            }
            verify(
                try update("--on-exit resign"),
                is: """
                    This machine has these settings already.
                    Next, run:
                      ssh db2 raftctl join, ssh db3 raftctl join, ssh db2 restart, wait --ready
                    """)
            verify(
                try machine.effects(of: "update demo --timeout 20s --unit app")
                    .abbreviatingCommands,
                is: """
                    Removed: -- app
                    Added: --unit app
                    Next, run:
                      ssh db2 raftctl join, ssh db3 raftctl join, ssh db2 restart, wait --ready, \
                    ssh db3 restart, wait --ready, drain db1, undrain db1, wait --ready, restart, \
                    wait --ready
                      (earlier=$?; undrain db1 >/dev/null; exit $earlier)
                    If the first line fails, still run the second, so that no machine \
                    stays drained.
                    To go back, run this and the commands that it prints: raftctl update demo \
                    --without unit -- app
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    ~ /etc/raft/demo.setup root:600
                    + /etc/systemd/system/app.service.d/raft-demo.conf root:644
                    ~ /etc/systemd/system/raftd@demo.service.d/50-raftctl.conf root:644
                    + /run/systemd/system/raftd@demo.service.d/60-until-restart.conf root:644
                    """)
            verify(
                try update("--unit app"),
                is: """
                    This machine has these settings already.
                    Next, run:
                      ssh db2 raftctl join, ssh db3 raftctl join, ssh db2 restart, wait --ready, \
                    ssh db3 restart, wait --ready, drain db1, undrain db1, wait --ready, restart, \
                    wait --ready
                      (earlier=$?; undrain db1 >/dev/null; exit $earlier)
                    If the first line fails, still run the second, so that no machine \
                    stays drained.
                    To go back, run this and the commands that it prints: raftctl update demo \
                    --without unit -- app
                    """)
        }
    }

    @Test("a failed join or update says which unit keeps its new gate, and what to do")
    func remainingGate() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.shell("touch fails.enable")
            let invitation = try FakeMachine.invitation("db1 db2 db3 --unit app")
            verify(
                try machine.run("join", input: invitation.text),
                is: """
                    raftctl: app.service keeps its new gate, so that it cannot run on two \
                    machines. Only the cluster can start it here now. Fix the error below, and \
                    run this command again
                    exit 1: systemctl enable --no-reload raftd@demo.service: cannot enable
                    """)
            try machine.shell("rm fails.enable")
            try machine.install("db1 db2 db3 --unit app")
            try machine.shell("touch fails.enable")
            verify(
                try machine.run("update demo --unit app --unit pod"),
                is: """
                    raftctl: the earlier files are restored
                    raftctl: pod.service keeps its new gate, so that it cannot run on two \
                    machines. Only the cluster can start it here now. Fix the error below, and \
                    run this command again
                    raftctl: to use pod.service without the cluster instead, make sure that the \
                    cluster does not run it on another machine, and run: rm \
                    /etc/systemd/system/pod.service.d/raft-demo.conf && systemctl daemon-reload
                    exit 1: systemctl enable --no-reload raftd@demo.service: cannot enable
                    """)
        }
    }

    @Test("update refuses to run on a machine that has missed a change, but corrects its own")
    func missedChange() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 db2 db3 -- app")
            try machine.startPeerProcess("--on-exit resign -- app")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            for options in ["--prefer db2", "--prefer db3", "--witness db2"] {
                let printed = try machine.run("update demo --timeout 20s \(options)")
                #expect(printed.contains("Next, run:"))
                _ = try machine.run("invite demo")
            }
            peers.change {
                $0.editReport = { $0.serviceDigest = $0.id == NodeID(1) ? nil : "newer" }
            }
            verify(
                try machine.effects(of: "update demo --timeout 20s --grace 5s"),
                is: """
                    exit 1: this machine has missed a change of the service, which an update here \
                    would undo. Run update on db2 or db3 instead. If this machine has the newer \
                    files after all, invite the others from here. Otherwise, to bring it up to \
                    date, run there: raftctl invite demo | ssh db1 raftctl join
                    """)
        }
    }

    @Test("update warns if a new timing keeps it from trying a new service")
    func timingAndService() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install("db1 db2 db3 -- app")
            try machine.startPeerProcess("--on-exit resign -- app")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            func warns(_ options: String) throws -> Bool {
                try machine.run("update demo --timeout 20s --dry-run \(options)")
                    .contains("and then change the timing in a second update.\nYou would then run:")
            }
            #expect(try warns("--election-timeout 1s -- other"))
            #expect(try !warns("--election-timeout 1s"))
            #expect(try !warns("-- other"))
        }
    }

    @Test("update prints no rollout that would leave a unit running nowhere")
    func strandedUnit() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            try machine.install(
                "db1 db2 db3 --unit app --floating-ip 10.8.0.9 --check-command true")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            let printed = try machine.run("update demo --timeout 20s --dry-run --without unit")
            #expect(printed.contains("will run nowhere"))
            #expect(printed.contains("the commands that it prints: raftctl update demo "))
            #expect(!printed.contains("You would then run"))
        }
    }

    @Test("update leaves the machine as it was if it refuses a change, or fails")
    func updateRefusals() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            func update(_ options: String) throws -> String {
                try machine.effects(of: "update demo --timeout 20s \(options)")
            }
            verify(
                try update("--grace 5s"),
                is: "exit 1: there is no /etc/raft/demo.json on this machine")
            try machine.install("db1 db2 db3 -- app")
            try machine.startPeerProcess("--on-exit resign -- app")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            let taken = try UDPSocket(boundTo: .loopback(.ipv4, port: 7_002))
            verify(
                try update("--port 7002"),
                is: """
                    exit 1: bind 0.0.0.0:7002: Address already in use; choose another port with \
                    --port
                    """)
            _ = consume taken
            verify(try update("--port 80"), is: "exit 78: the peer may not use a port below 1024")
            verify(
                try update("--check-command false"),
                is: """
                    exit 1: nothing was changed on this machine, because the new health check \
                    fails with status 1. Correct --check-command. If it cannot pass yet, for \
                    example because it is for the next version, add --untried-check
                    """)
            verify(
                try update("--floating-ip 10.8.0.1"),
                is: "exit 1: this machine has 10.8.0.1 already")
            verify(
                try update("--unit raftd@web"),
                is: "exit 78: raftd@web.service is a peer, and not a service")
            verify(
                try update("db4"),
                is: "exit 1: the file keeps none of the members; change them in two steps")
            verify(
                try update("--without grace --grace 5s"),
                is: "exit 64: grace is both given and removed")
            try machine.shell("touch fails.enable")
            verify(
                try update("--prefer db2 --grace 5s"),
                is: """
                    raftctl: the earlier files are restored
                    exit 1: systemctl enable --no-reload raftd@demo.service: cannot enable
                    $ systemctl enable --no-reload raftd@demo.service
                    $ systemctl daemon-reload
                    """)
            let dropIn = "/etc/systemd/system/raftd@demo.service.d/override.conf"
            try machine.shell("echo ExecStart=/usr/local/sbin/raftd -- mine >\(dropIn)")
            verify(
                try update("--grace 5s"),
                is: """
                    exit 1: /etc/systemd/system/raftd@demo.service.d/override.conf overrides the \
                    service; rename it to 10-local.conf, and run this again
                    """)
            try machine.shell("echo ExecStart=/usr/local/sbin/raftd --config mine >\(dropIn)")
            verify(
                try update("--grace 5s"),
                is: """
                    exit 78: raftd@demo.service has --config, but an invitation has only \
                    /etc/raft/demo.json and the key file that it names
                    """)
        }
    }
}

extension String {
    /// Leaves the recurring words out of the commands that `raftctl update` prints.
    var abbreviatingCommands: String {
        replacing(" && ", with: ", ").replacing("systemctl restart raftd@demo", with: "restart")
            .replacing("raftctl invite demo | ", with: "")
            .replacing("raftctl --cluster demo ", with: "")
    }
}
