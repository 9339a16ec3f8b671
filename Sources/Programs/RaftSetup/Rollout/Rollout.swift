internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftVerdict

extension Flag {
    static let everywhere = Flag(
        "--everywhere",
        "also do the work on the other machines, through ssh or the command in RAFT_SSH")
}

/// Runs the commands of `init`, `update` or `leave` on all machines, for `--everywhere`.
///
/// Each command first calls `connect(to:optionally:)`, and only then changes anything. It works out
/// its steps from the state of the machines, so a repetition finds those that are left. What a change
/// destroys, such as the earlier options, is first saved in a `RolloutNote`.
///
/// The commands that it runs take the setup lock, so no `Installation` may exist meanwhile.
final class Rollout {
    /// A step that has not succeeded, together with those that were to follow it.
    struct Failure: Error {
        var reason: String
        var output: [String] = []
        var remaining: [RolloutCommand] = []

        /// Whether the cause is the new options, rather than a connection or an interruption.
        var blamesOptions = false

        /// The error for the operator, which names the steps that remain.
        var error: CommandError {
            let advice =
                "To finish, repeat the command that you typed.\(remaining.isEmpty ? "" : " These steps remain:")"
            return CommandError(
                reason, details: output + [advice] + remaining.map { "  \($0.line)" })
        }
    }

    let paths: SetupPaths
    let context: CommandContext
    let interruptions: InterruptionMonitor
    private var connections: [String?: MachineConnection] = [:]
    private var reportedLines: Set<String> = []

    /// The machines that the rollout does without, each with the reason.
    private(set) var unreachable: [(host: String, reason: String)] = []

    /// Whether the warnings of other machines are shown, which they are not for options that return.
    var passesOnWarnings = true

    var name: String { paths.name }
    var isDryRun: Bool { context.isDryRun }

    /// Takes this machine's rollout lock, and does the work of a command.
    static func run(
        _ command: String, in context: CommandContext, _ work: (Rollout) throws -> Void
    ) throws -> ExitStatus {
        do {
            try work(Rollout(context, for: command))
        } catch let failure as Failure {
            throw failure.error
        }
        return .done
    }

    private init(_ baseContext: CommandContext, for command: String) throws {
        paths = SetupPaths(name: try baseContext.arguments.instanceName())
        try Installation.requireRootAndSystemd(for: command)
        var context = baseContext
        context.console.outliveTerminal()
        context.configurationPath = paths.clusterFile
        self.context = context
        interruptions = try InterruptionMonitor(
            saying: "\nraftctl: interrupted; the rollout will stop when its current step ends\n")
        connections[nil] = try MachineConnection(to: nil, number: 0, isDryRun: context.isDryRun)
    }

    // MARK: Access

    /// Confirms the access to other machines, and takes their locks.
    ///
    /// A machine in `optional` that cannot be used ends up in `unreachable`.
    func connect(to required: [String], optionally optional: [String] = []) throws {
        for host in (required + optional).distinct
        where connections[host] == nil && canReach(host) {
            do {
                connections[host] = try MachineConnection(
                    to: host, number: connections.count + unreachable.count, isDryRun: isDryRun)
            } catch let cause as MachineConnection.Unreachable {
                unreachable.append((host, cause.description))
            }
            if interruptions.isInterrupted {
                throw CommandError("the rollout was interrupted, and nothing has changed")
            }
            try require([host].filter(required.contains))
        }
    }

    /// Returns whether a machine that the rollout does not need can be used, and connects to it if so.
    func connectIfPossible(to host: String) -> Bool {
        guard connections[host] == nil, canReach(host) else { return canReach(host) }
        connections[host] = try? MachineConnection(
            to: host, number: connections.count + unreachable.count, isDryRun: isDryRun)
        return connections[host] != nil
    }

    /// Throws if one of these machines has turned out to be unreachable.
    func require(_ hosts: [String]) throws {
        for (host, reason) in unreachable where hosts.contains(host) {
            throw CommandError(
                "nothing has changed, because raftctl cannot work as root on \(host): \(reason)",
                details: ["To take the steps on each machine yourself, leave out --everywhere."])
        }
    }

    func canReach(_ host: String?) -> Bool { !unreachable.contains { $0.host == host } }

    /// Whether every connected machine still runs commands.
    var areAllMachinesUp: Bool {
        connections.keys.allSatisfy { (try? test("true", on: $0)) == true }
    }

    /// Returns whether a command that changes nothing succeeds on a machine, also in a dry run.
    func test(_ text: String, on host: String?) throws -> Bool {
        try query(RolloutCommand(host: host, text: text)).hasSucceeded
    }

    /// Runs a command that changes nothing, also in a dry run, and throws only if `ssh` fails.
    func query(_ command: RolloutCommand) throws -> CompletedProgram {
        let result = try execute(command)
        guard let host = command.host, result.exit == MachineConnection.sshFailure else {
            return result
        }
        throw CommandError("the connection to \(host) has failed: \(result.singleLineOutput)")
    }

    /// Returns whether a command is an invitation that would change nothing.
    func isNeedlessInvitation(_ command: RolloutCommand) -> Bool {
        guard command.invitingCluster != nil, !isDryRun else { return false }
        let trial = RolloutCommand.invite(command.host, to: name, flags: [.dryRun, .json])
        return (try? execute(trial))?.outputLines.contains { line in
            (try? JSONParser.parseValue(line.systemBytes))?["changed"] == .bool(false)
        } == true
    }

    private func execute(_ command: RolloutCommand) throws -> CompletedProgram {
        let line = command.line { connections[$0]?.commandLine(running: command.text) ?? "false" }
        // `sudo` may have a PATH that lacks this program.
        let ownProgram = "raftctl() { \(pathOfBuiltProgram("raftctl").shellQuoted) \"$@\"; }"
        return try CompletedProgram(.forShellCommand("\(ownProgram); \(line)"), mergesStreams: true)
    }

    // MARK: Steps

    /// Runs commands in their order, or only lists them in a dry run.
    ///
    /// `wrapper` gets the index of each command and a closure that runs it, and may throw a `Failure`.
    ///
    /// - Throws: `Failure`, at the first command that fails, or after Ctrl-C.
    func run(
        _ commands: [RolloutCommand],
        wrapper: (_ index: Int, _ perform: () throws -> Void) throws -> Void = { try $1() }
    ) throws {
        for (index, command) in commands.enumerated() {
            do {
                if interruptions.isInterrupted {
                    throw Failure(reason: "the rollout was interrupted")
                }
                try wrapper(index) { try perform(command) }
            } catch var failure as Failure {
                failure.remaining = Array(commands[index...])
                throw failure
            }
        }
    }

    /// Runs one command, even after Ctrl-C.
    private func perform(_ command: RolloutCommand) throws {
        report([isDryRun ? "Would run: \(command.line)" : "+ \(command.line)"])
        guard !isDryRun else { return }
        var step = command
        if !command.onlyWaits { step.text = MachineConnection.asStep(command.text) }
        let result = try execute(step)
        guard result.hasSucceeded else {
            if let host = command.host, result.exit == MachineConnection.sshFailure {
                throw Failure(
                    reason: "the connection to \(host) was lost", output: result.outputLines)
            }
            let obstacles = [ExitStatus.tryAgain, .systemCallFailed].map {
                ChildExit.status($0.rawValue)
            }
            throw Failure(
                reason: "this step has failed: \(command.line)", output: result.outputLines,
                blamesOptions: !obstacles.contains(result.exit))
        }
        passOnWarnings(of: result, on: command.host)
        if command.showsOutput { report(result.outputLines) }
    }

    /// Runs all commands of a clean-up, and returns a line for each one that has failed.
    func attempt(_ commands: [RolloutCommand]) -> [String] {
        commands.filter { (try? perform($0)) == nil }.map { "This has failed too: \($0.line)" }
    }

    /// Repeats those lines of another machine that are labelled as warnings, and are news.
    func passOnWarnings(of result: CompletedProgram, on host: String?) {
        guard let host, passesOnWarnings else { return }
        let labels = ["Warning: ", "raftctl: warning: "]
        for line in result.outputLines where labels.contains(where: line.hasPrefix) {
            if !reportedLines.contains(line) { report(["\(host): \(line)"]) }
        }
    }

    /// Prints progress, which must not mix with the result if that is JSON.
    func report(_ lines: [String]) {
        reportedLines.formUnion(lines)
        for line in lines {
            if context.isJSON {
                context.console.printNotice(line)
            } else {
                try? context.console.write(lines: [line.printable])
            }
        }
    }

    // MARK: The end

    var linesAboutUnreachableMachines: [String] {
        unreachable.map { "\($0.host) was left out: \($0.reason)" }
    }

    /// Removes the note, or throws if the rollout has done without a machine that needs `command`.
    func finish(_ note: RolloutNote, needing command: String) throws {
        guard !unreachable.isEmpty else { return try removeNote() }
        let hosts = unreachable.map(\.host)
        try save(RolloutNote(goal: note.goal, clusterIDs: note.clusterIDs, removedHosts: hosts))
        throw CommandError(
            "\(isDryRun ? "the rollout would leave out" : "everything is done, except on") "
                + hosts.joinedAsList(with: "and"),
            details: linesAboutUnreachableMachines + [
                "When such a machine is back, repeat this command, or run there: \(command)"
            ])
    }
}

extension CompletedProgram {
    var outputLines: [String] { output.split(whereSeparator: \.isNewline).map(String.init) }
}
