internal import Raft
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftVerdict

/// A rollout's access to one machine as root, which holds that machine's rollout lock while it lasts.
///
/// For another machine, this is a lasting `ssh` connection that all steps share. They therefore need
/// no further login, and outlive a forwarded agent.
final class MachineConnection {
    /// The machine, or `nil` for this one.
    private let host: String?
    private let controlPath: String

    /// The end of a pipe whose closing ends the connection, even if this process is killed.
    private var lifeline: FileDescriptor?
    private let output: FileDescriptor
    private var process: ChildProcess

    /// The exit status with which `ssh` reports a failure of its own.
    static let sshFailure = ChildExit.status(255)
    private static let lockIsTaken = ExitStatus.tryAgain.rawValue
    private static let lockFile = "/run/raftctl-rollout.lock"
    private static let stepLockFile = "/run/raftctl-step.lock"
    private static let marker = "locked for raftctl "

    /// Logs in, takes the lock, and confirms that the machine has a `raftctl` that is new enough.
    ///
    /// `number` distinguishes the connections of this process.
    ///
    /// - Throws: `Unreachable` if the machine cannot be used, and `CommandError` if the rollout must
    ///   end even if it could do without this machine.
    init(to host: String?, number: Int, isDryRun: Bool) throws {
        self.host = host
        controlPath = "/run/raftctl-ssh-\(ProcessID.current)-\(number)"
        let mayPrompt = host != nil && ControllingTerminal.isOwnedByThisProcess
        let holder = "bash -c \(Self.lockScript(isLocal: host == nil, isDryRun).shellQuoted)"
        let options =
            ["ControlMaster=yes", "ControlPersist=no"] + (mayPrompt ? [] : ["BatchMode=yes"])
        let session =
            host.map { [controlPath] in Self.ssh($0, holder, controlPath, options) } ?? holder
        // The lock of a machine that loses its power would last as long as its TCP connection, so
        // the other end needs a sign of life. `read` exits with 1 once the lifeline is closed.
        let heartbeats = "until read -r -t 2 <&3; [ $? = 1 ]; do echo; done 2>/dev/null"
        var input = try Pipe()
        var result = try Pipe()
        let reader = input.takeReader()
        let writer = result.takeWriter()
        try reader.makeBlocking()
        try writer.makeBlocking()
        lifeline = input.takeWriter()
        output = result.takeReader()
        process = try ChildProcess(
            LaunchConfiguration(
                "bash", ["-c", "trap '' HUP TSTP; \(session) < <(\(heartbeats)) 3<&-"],
                standardOutput: writer.rawValue, standardError: writer.rawValue,
                inheritedDescriptors: [reader.rawValue]))
        _ = consume writer
        if mayPrompt { ControllingTerminal.give(to: process.id) }
        defer { if mayPrompt { ControllingTerminal.takeBack() } }
        let version = try awaitLock()
        guard host == nil || !version.isOlderVersion(than: ProgramSyntax.version) else {
            throw Unreachable(
                description:
                    "its raftctl has version \(version); upgrade it to \(ProgramSyntax.version)")
        }
    }

    deinit {
        lifeline = nil
        // Unlike SIGKILL, this lets `ssh` remove its socket.
        process.sendToGroup(.terminate)
        _ = Poll.wait(upTo: .seconds(1)) { (try? process.reap()) != nil }
    }

    /// The reason why a rollout cannot run commands on a machine.
    struct Unreachable: Error, CustomStringConvertible {
        let description: String
    }

    /// Returns the command for this machine's shell that runs `text` as root on the connected machine.
    func commandLine(running text: String) -> String {
        host.map { Self.ssh($0, text, controlPath, ["ControlMaster=no", "BatchMode=yes"]) } ?? text
    }

    /// Returns a command that runs `text`, and for whose end the next rollout waits.
    ///
    /// A step outlives a rollout that is killed, which keeps it from stopping halfway.
    static func asStep(_ text: String) -> String {
        "{ flock -s 8 && { \(text); }; } 8>>\(stepLockFile)"
    }

    private static func ssh(_ host: String, _ text: String, _ socket: String, _ options: [String])
        -> String
    {
        let program = Environment.inherited["RAFT_SSH"].flatMap { $0.isEmpty ? nil : $0 } ?? "ssh"
        let limits = ["ConnectTimeout=10", "ServerAliveInterval=3", "ServerAliveCountMax=4"]
        let flags = (options + limits + ["ControlPath=\(socket)"]).flatMap { ["-o", $0] }
        let asRoot = #"[ "$(id -u)" = 0 ] || set -- sudo -n "$@"; exec "$@""#
        // `ssh` hands its command to a shell, so these words are quoted twice.
        let remote = ["sh", "-c", asRoot, "sh", "sh", "-c", text].map(\.shellQuoted)
        let words = flags + ["-T", "--", host, remote.joined(separator: " ")]
        return ([program] + words.map(\.shellQuoted)).joined(separator: " ")
    }

    /// Returns the script that prints the version of `raftctl`, and holds the lock until its input
    /// ends or falls silent.
    ///
    /// It waits a moment for the lock, because the last holder may just have been killed.
    private static func lockScript(isLocal: Bool, _ isDryRun: Bool) -> String {
        let locking =
            [(lockFile, 9, 2), (stepLockFile, 8, 120)].map { file, number, seconds in
                "exec \(number)>>\(file) || exit; flock -w \(seconds) -E \(lockIsTaken) \(number) || exit; "
            }.joined() + "exec 8>&-"
        return [
            "umask 077",
            isLocal ? "version=" : "version=$(raftctl --version) || exit",
            isDryRun ? "if [ -e \(lockFile) ]; then \(locking); fi" : locking,
            #"echo "\#(marker)${version#* }""#,
            "while read -r -t 15; do :; done",
        ].joined(separator: "; ")
    }

    /// Waits until the script holds the lock, and returns the version that it has printed.
    private func awaitLock() throws -> String {
        var bytes: [UInt8] = []
        while true {
            // A process that `ssh` leaves behind can keep the pipe open.
            let exit = try process.reap()
            _ = try Poll.wait(for: [output.rawValue], until: .now + .milliseconds(100))
            if case .bytes(let more) = try output.read(maximumBytes: 65_536) { bytes += more }
            let lines = String(systemBytes: bytes).split(whereSeparator: \.isNewline)
            if bytes.last == UInt8(ascii: "\n"),
                let line = lines.first(where: { $0.hasPrefix(Self.marker) })
            {
                return String(line.dropFirst(Self.marker.count))
            }
            switch exit {
            case nil: continue
            case .status(Self.lockIsTaken):
                throw CommandError(
                    "another rollout is at work on \(host ?? "this machine"), so nothing has "
                        + "changed; try again when it has finished, or 15 s after its machine has died"
                )
            case .signal, .status(128 + Signal.interrupt.rawValue):
                throw CommandError("the login was interrupted, so nothing has changed")
            case .status(let status):
                let said = lines.suffix(2).joined(separator: " ")
                throw Unreachable(
                    description: said.isEmpty ? "it ended with status \(status)" : said)
            }
        }
    }
}
