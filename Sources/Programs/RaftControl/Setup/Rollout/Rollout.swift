internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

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
        let reason: String
        var output: [String] = []
        let remaining: [RolloutCommand]

        /// Whether the command has run to its end, so that the failure says something of the change.
        var isConclusive = false

        /// The error for the operator, which names the steps that remain.
        var error: CommandError {
            let advice =
                remaining.isEmpty
                ? "To finish, repeat this command."
                : "These steps remain. To finish, repeat this command:"
            return CommandError(
                reason, details: output + [advice] + remaining.map { "  \($0.line)" })
        }
    }

    let paths: SetupPaths
    let context: CommandContext
    let interruptions: InterruptionMonitor
    private var connections: [String?: MachineConnection] = [:]

    /// The machines that the rollout does without, each with the reason.
    private(set) var unreachable: [(host: String, reason: String)] = []

    var name: String { paths.name }
    var isDryRun: Bool { context.isDryRun }

    /// Takes this machine's rollout lock.
    init(_ baseContext: CommandContext, for command: String) throws {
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

    /// Throws if one of these machines has turned out to be unreachable.
    func require(_ hosts: [String]) throws {
        for (host, reason) in unreachable where hosts.contains(host) {
            throw CommandError(
                "nothing has changed, because raftctl cannot work as root on \(host): \(reason)")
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
    /// `before` and `after` get the index of each command, and may throw a `Failure` without steps.
    ///
    /// - Throws: `Failure`, at the first command that fails, or after Ctrl-C.
    func run(
        _ commands: [RolloutCommand], before: (Int) throws -> Void = { _ in },
        after: (Int) throws -> Void = { _ in }
    ) throws {
        for (index, command) in commands.enumerated() {
            do {
                if interruptions.isInterrupted {
                    throw Failure(reason: "the rollout was interrupted", remaining: [])
                }
                if !isDryRun { try before(index) }
                try perform(command)
                if !isDryRun { try after(index) }
            } catch let failure as Failure {
                throw Failure(
                    reason: failure.reason, output: failure.output,
                    remaining: Array(commands[index...]), isConclusive: failure.isConclusive)
            }
        }
    }

    /// Runs one command, even after Ctrl-C.
    private func perform(_ command: RolloutCommand) throws {
        report([isDryRun ? "Would run: \(command.line)" : "+ \(command.line)"])
        guard !isDryRun else { return }
        let result = try execute(command)
        guard result.hasSucceeded else {
            throw Failure(
                reason: "this step has failed: \(command.line)", output: result.outputLines,
                remaining: [command], isConclusive: result.exit != MachineConnection.sshFailure)
        }
        passOnWarnings(of: result, on: command.host)
        if command.showsOutput { report(result.outputLines) }
    }

    /// Runs all commands of a clean-up, and returns a line for each one that has failed.
    func attempt(_ commands: [RolloutCommand]) -> [String] {
        commands.filter { (try? perform($0)) == nil }.map { "This has failed too: \($0.line)" }
    }

    /// Repeats the lines of another machine that are labelled as warnings.
    func passOnWarnings(of result: CompletedProgram, on host: String?) {
        guard let host else { return }
        let labels = ["Warning: ", "raftctl: warning: "]
        report(
            result.outputLines.filter { labels.contains(where: $0.hasPrefix) }.map {
                "\(host): \($0)"
            })
    }

    /// Prints progress, which must not mix with the result if that is JSON.
    func report(_ lines: [String]) {
        for line in lines {
            if context.isJSON {
                context.console.printNotice(line)
            } else {
                try? context.console.write(lines: [line.printable])
            }
        }
    }

    // MARK: The cluster

    /// Throws if the leader is paused, because a restart or a move would start its service.
    func rejectPause(in view: ClusterView) throws {
        guard let leader = view.leaderReport, leader.isPaused else { return }
        throw CommandError(
            "\(view.machines.namesJoinedByAnd([leader.id])) is paused; when the work there is done, "
                + "run raftctl --cluster \(name) resume, and try again")
    }

    /// Returns the lines with which a successful `init` or `update` ends.
    func closingLines() throws -> [String] {
        guard !isDryRun else { return [CommandContext.endOfDryRun] }
        let verdict = try context.fetchViewForUpdate().withoutFormerMembers.verdict
        return [
            verdict.summaryWithCause.printable,
            "\(name) is ready, and every machine has the change.",
        ]
    }

    /// Throws if the rollout has done without a machine, and says what to run there later.
    func rejectUnreachableMachines(needing command: String) throws {
        guard !unreachable.isEmpty else { return }
        let hosts = unreachable.map(\.host).joinedAsList(with: "and")
        throw CommandError(
            "\(isDryRun ? "the rollout would leave out" : "everything is done, except on") \(hosts)",
            details: unreachable.map { "\($0.host): \($0.reason)" } + [
                "When such a machine is back, repeat this command, or run there: \(command)"
            ])
    }
}

extension CompletedProgram {
    var outputLines: [String] { output.split(whereSeparator: \.isNewline).map(String.init) }
}
