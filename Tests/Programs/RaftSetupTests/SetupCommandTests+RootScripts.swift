import RaftPOSIX
import Testing

@testable import ExampleViews
@testable import RaftSetup
@testable import RaftctlTestKit

// The refusal of scripts through which another user could become root.
extension SetupCommandTests {
    private static let script = "/run/app/health"

    private static func refusal(of option: String) -> String {
        """
        exit 1: \(option) would run \(script) as root, but /run/app belongs to raft, so another \
        user could become root. Let only root change that file and the directories above it. Or \
        run it as the service's user, by putting this before the command: systemd-run -qP --wait \
        --collect --uid=USER
        """
    }

    /// Returns a machine with a script of the user `raft`, which leaves a file if it runs.
    private static func machineWithScript() throws -> FakeMachine {
        let machine = try FakeMachine()
        try machine.shell("install -d -o raft /run/app")
        try machine.shell("echo touch /etc/systemd/ran >\(script); chmod 755 \(script)")
        try machine.set("ActiveState", of: "app", to: "active")
        try machine.set("User", of: "raftd@demo", to: "raft")
        return machine
    }

    @Test("init refuses a script that another user can replace, if root would run it")
    func initRefusesExposedScripts() async {
        await #expect(processExitsWith: .success) {
            let machine = try Self.machineWithScript()
            for option in ["--check-command", "--on-change", "--cleanup"] {
                let line = "init demo db1 \(option) \(Self.script)"
                for options in ["--unit app", "--unit app --dry-run --force --untried-check"] {
                    #expect(
                        try machine.effects(of: "\(line) \(options)") == Self.refusal(of: option))
                }
                #expect(try machine.run("\(line) --dry-run -- app").contains("This was a dry run"))
            }
            try machine.set("User", of: "raftd@demo", to: "root")
            verify(
                try machine.effects(of: "init demo db1 --cleanup \(Self.script) -- app"),
                is: Self.refusal(of: "--cleanup"))
        }
    }

    @Test("update refuses such a script only if it adds a unit or sets that script")
    func updateRefusesExposedScripts() async {
        await #expect(processExitsWith: .success) {
            let machine = try Self.machineWithScript()
            try machine.install("db1 db2 db3 --unit app --on-change \(Self.script)")
            try machine.set("User", of: "raftd@demo", to: "root")
            let peers = try machine.startPeers(3, SetupCommandTests.serving)
            defer { peers.stop() }
            let refused = [
                ("--unit app --unit pod", "--on-change"), ("--cleanup \(Self.script)", "--cleanup"),
            ]
            for (options, option) in refused {
                #expect(
                    try machine.effects(of: "update demo \(options)") == Self.refusal(of: option))
            }
            for options in ["--unit app", "--cleanup true", "--cleanup \(Self.script) -- app"] {
                let said = try machine.run("update demo --dry-run \(options)")
                #expect(said.contains("This was a dry run"), "\(options)")
            }
        }
    }
}
