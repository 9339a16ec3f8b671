import Foundation
import Raft
import RaftCommandLine
import RaftConfiguration
import RaftPOSIX
import RaftStorage
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControlKit
@testable import RaftSetup
@testable import RaftctlTestKit
@testable import raftctl

/// The machine `db1` with a fake systemd, on which tests run the commands that set up a cluster.
///
/// The calling thread gets a network and a set of system directories of its own, so the real
/// machine is not touched. A thread cannot leave them again, so use this only in an exit test.
/// The addresses of `db2` to `db4` can be bound, but do not count as this machine's.
final class FakeMachine {
    /// The directory in which the fake programs keep their state.
    static let state = "/run/fake"

    private var peerProcess: ChildProcess?

    init() throws {
        // As in `Raftctl.run`, which these tests bypass.
        SignalPipe.ignoreBrokenPipes()
        try Self.leaveRealMachine()
        try runInShell(Self.bootScript)
        // A bug in `runInShell` must not let a test loose on the real directories.
        try #require(FileUtilities.exists("\(Self.state)/template"))
        for (name, script) in Self.programs {
            try FileUtilities.installFile(
                Array("#!/bin/sh\ncd \(Self.state)\n\(script)\n".utf8),
                at: "/usr/local/sbin/\(name)", permissions: 0o755)
        }
        try startFakeSystemdBus()
    }

    private static func leaveRealMachine() throws {
        // Glibc does not export unshare(2) and its flags to Swift.
        let mountAndNetwork: CInt = 0x2_0000 | 0x4000_0000
        guard let symbol = unsafe dlsym(nil, "unshare") else { throw CommandError("no unshare") }
        let unshare = unsafe unsafeBitCast(symbol, to: (@convention(c) (CInt) -> CInt).self)
        try #require(unshare(mountAndNetwork) == 0)
    }

    private static let bootScript = #"""
        set -e
        mount --no-mtab --make-rprivate /
        for path in /run /var/lib /usr/local/sbin /sys/fs/cgroup; do
            mount --no-mtab -t tmpfs -o mode=755 tmpfs $path
        done
        mkdir -p /run/fake /run/systemd/system /run/etc/systemd/system/multi-user.target.wants \
            /sys/fs/cgroup/unified/init.scope
        touch /sys/fs/cgroup/unified/init.scope/cgroup.kill /run/fake/calls
        cd /run/etc
        [ ! -e /etc/ld.so.cache ] || cp /etc/ld.so.cache .
        printf '%s\n' root:x:0:0::/:/bin/sh raft:x:900:900::/:/bin/sh >passwd
        printf '%s\n' root:x:0: raft:x:900: >group
        printf '%s: files\n' passwd group hosts >nsswitch.conf
        printf '10.9.0.%s db%s\n' 1 1 2 2 3 3 4 4 >hosts
        mount --no-mtab --bind /run/etc /etc
        echo 'ExecStart=/usr/local/sbin/raftd --data-dir %S/raft/%i' >/run/fake/template
        ip link set lo up
        ip route add local 10.9.0.0/24 dev lo
        ip address add 10.9.0.1/32 dev lo
        ip link add name lan type veth peer name switch
        ip address add 10.8.0.1/24 dev lan
        ip link set lan up
        ip link set switch up
        """#

    /// Fake programs, of which `systemctl VERB` and `raftd` fail if `fails.VERB` or `fails.raftd`
    /// exists.
    private static let programs = [
        "systemctl": #"""
        for unit; do
            case $unit in
            --property=*) property=${unit#*=} ;;
            RequiredBy,*) property=RequiredBy ;;
            esac
        done
        link=/etc/systemd/system/multi-user.target.wants/$unit
        case $1 in
        show) if [ -e "$unit.$property" ]; then cat "$unit.$property"; else echo; fi; exit ;;
        show-environment | reset-failed) exit ;;
        cat)
            for file in /run/fake/template /etc/systemd/system/"$unit".d/*.conf; do
                [ ! -e "$file" ] || { echo "# $file"; cat "$file"; }
            done
            exit ;;
        esac
        echo "systemctl $*" >>calls
        [ ! -e "fails.$1" ] || { echo "cannot $1"; exit 1; }
        case $1 in
        enable) ln -sfn /run/fake/template "$link" ;;
        disable) rm -f "$link" ;;
        # The fake peers cannot sign their replies.
        restart) sed -i /keyFile/d /etc/raft/demo.json ;;
        esac
        """#,
        "raftd": #"""
        case $1 in
        --version) ;;
        --check) [ ! -e report ] || cat report; [ ! -e fails.raftd ] ;;
        *) cp -r /var/lib/founded /var/lib/new && mv /var/lib/new "$4" && exec sleep 600 ;;
        esac
        """#,
        "journalctl": "[ ! -e journal ] || cat journal",
    ]

    /// Makes `systemctl show` print a value for a property of a unit.
    func set(_ property: String, of unit: String, to value: String) throws {
        try FileUtilities.write(value + "\n", to: "\(Self.state)/\(unit).service.\(property)")
    }

    /// Runs a shell command in the directory of the fake programs' state, and returns its output.
    @discardableResult
    func shell(_ command: String) throws -> String {
        try runInShell("cd \(Self.state); \(command)")
    }

    /// Creates the data directory of peer 1.
    func saveRecord(_ record: MembershipRecord, in path: String = "/var/lib/raft/demo") throws {
        let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        var storage = try Storage.open(path, of: owner, in: LocalFileSystem())
        try storage.saveMembershipRecord(record.bytes)
    }

    /// Starts a process that systemd reports as the peer, with these arguments for its service.
    ///
    /// The process blocks SIGHUP, so that `isPeerReloaded` can see the signal.
    func startPeerProcess(_ service: String) throws {
        let process = try ChildProcess(
            CompletedProgram.launchSettings("env", ["--block-signal=HUP", "sleep", "600"]))
        let id = process.id
        peerProcess = consume process
        try shell(
            """
            until grep -qx sleep /proc/\(id)/comm; do sleep 0.01; done
            printf '%s\\0' /usr/local/sbin/raftd \(service) >cmdline
            mount --no-mtab --bind cmdline /proc/\(id)/cmdline
            """)
        try set("MainPID", of: "raftd@demo", to: "\(id)")
        try set("InvocationID", of: "raftd@demo", to: "run1")
        try set("User", of: "raftd@demo", to: "raft")
    }

    var isPeerReloaded: Bool {
        (try? shell("grep '^ShdPnd:.*1$' /proc/$(cat *.MainPID)/status")) != nil
    }

    /// Starts fake peers on the first machines, which have this machine's cluster file if it exists.
    func startPeers(_ count: UInt64, _ state: FakePeers.State = .init()) throws -> FakePeers {
        var state = state
        state.record = Self.record(of: Array(1...count))
        state.file = try? ClusterConfiguration.load("/etc/raft/demo.json").digest
        state.mayBootstrap = false
        let addresses = (1...count).compactMap { SocketAddress(text: "10.9.0.\($0):7001") }
        return try FakePeers(state, at: addresses)
    }

    func loadClusterFile(into peers: FakePeers) throws {
        let file = try ClusterConfiguration.load("/etc/raft/demo.json").digest
        peers.change { $0.file = file }
    }

    static func record(of ids: [UInt64]) -> MembershipRecord {
        membershipRecord(of: ids) { "db\($0):7001" }
    }

    /// Runs `raftctl` with a space-separated command line, and returns what its user sees.
    func run(_ line: String, input: String = "") throws -> String {
        try FileUtilities.write(input, to: "\(Self.state)/input")
        let file = try FileDescriptor(reading: "\(Self.state)/input")
        let descriptor = dup2(file.rawValue, STDIN_FILENO)
        try #require(descriptor == STDIN_FILENO)
        let text = transcript(of: line.split(separator: " ").map(String.init))
        return text.replacing(/undone\/\d+/, with: "undone/TIME")
    }

    /// Like `run`, and adds the calls of `systemctl` and the files that have changed.
    func effects(of line: String, input: String = "") throws -> String {
        try shell(": >calls")
        let before = try files()
        let text = try run(line, input: input)
        let after = try files()
        let changes = Set(before.keys).union(after.keys).sorted().compactMap { path -> String? in
            guard let file = after[path] else { return "- \(path)" }
            guard file != before[path] else { return nil }
            return "\(before[path] == nil ? "+" : "~") \(path) \(file.prefix { $0 != " " })"
        }
        let calls = try String(contentsOfFile: "\(Self.state)/calls", encoding: .utf8)
        return ([text] + calls.split(separator: "\n").map { "$ \($0)" } + changes)
            .joined(separator: "\n")
    }

    /// Returns the group, the mode and the content of each file that a command may change.
    private func files() throws -> [String: String] {
        let command = #"""
            find /etc/raft /etc/systemd /run/raftctl /run/systemd/system /var/lib/raft/demo/identity \
                ! -type d -printf '%p %g:%m\n' 2>/dev/null
            """#
        var files: [String: String] = [:]
        for line in try CompletedProgram(running: "sh", ["-c", command]).output.split(
            separator: "\n")
        {
            let words = line.split(separator: " ").map(String.init)
            files[words[0]] = "\(words[1]) \(try FileUtilities.read(words[0], atMost: 1 << 16))"
        }
        return files
    }
}

extension FakeMachine {
    /// Returns an invitation into a cluster without keys, for the arguments of `raftctl init demo`.
    static func invitation(_ options: String, version: UInt64 = 1) throws -> Invitation {
        let request = try InitRequest(commandContext("init demo \(options)").arguments)
        let text = request.clusterFileText.replacing("  \"keyFile\": \"demo.key\",\n", with: "")
        return Invitation(
            name: "demo",
            files: SharedClusterFiles(clusterFileText: text, service: request.service),
            clusterIDs: [7], version: .init(changedAt: version, issuedAt: version))
    }

    /// Sets this machine up as peer 1 of a cluster with `count` members.
    func install(_ options: String, members count: UInt64 = 3) throws {
        let invitation = try Self.invitation(options)
        let installation = try Installation("demo", for: "join")
        let setup = try installation.validateSetup(invitation.files)
        let facts = try installation.readMachineFacts(for: setup)
        try SetupExecutor(installation: installation, context: commandContext("join"))
            .run(.joining(invitation, setup, on: facts))
        try saveRecord(Self.record(of: Array(1...count)))
    }
}
