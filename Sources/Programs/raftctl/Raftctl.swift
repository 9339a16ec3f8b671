internal import RaftCommandLine
internal import RaftControl
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftSetup
internal import RaftStore

/// The entry point of `raftctl`, the command-line tool that sets up, inspects and controls a
/// cluster.
///
/// `main.swift` passes the arguments to ``run(_:)``, and exits with the result. A run has three
/// steps:
///
/// 1. `syntax` parses the command line. For a request such as `--help`, the run only prints a text.
/// 2. A `CommandContext` collects the arguments, the console, the path of the cluster file and the
///    timeout.
/// 3. The `Command` that the user has named runs with that context. With `--all`,
///    `ClusterDirectory` runs it for every cluster on the machine instead.
///
/// Each command is a static property of `Command`, with its help text and its action side by side.
/// For example, `raftctl drain` is `Command.drain` in `RaftControl/Commands/Drain.swift`. The
/// commands are in two modules, neither of which may import the other:
///
/// - `RaftControl` asks and steers a running cluster, and uses its store. Its folder `Script` has
///   the hidden commands that `run-cluster.sh` uses.
/// - `RaftSetup` changes the files and units of machines, as `init` and `update` do.
///
/// A command reports a failure by throwing. ``run(_:)`` prints the error, and maps it to an exit
/// status.
enum Raftctl {
    /// All commands, under the headings with which the help lists them.
    ///
    /// To add a command, declare it in a new file in its module's `Commands`, and list it here.
    private static let commandGroups: [(title: String, commands: [Command])] = [
        (
            "Look at a cluster",
            [.state, .leader, .wait, .watch, .history, .check, .metrics, .serve]
        ),
        (
            "Move the leader, or pause its service",
            [.transfer, .drain, .undrain, .rehearse, .pause, .resume]
        ),
        ("Set up machines", [.initialize, .invite, .join, .update, .members, .leave, .keygen]),
        ("Recover from lost machines or disks", [.recover, .vouch]),
        ("Use the store", storeCommands),
        ("Other commands", [.lead, .completions]),
    ]

    static let commands: [Command] = commandGroups.flatMap(\.commands)

    private static let globalFlags: [Flag] = [.configuration, .cluster, .keyFile, .timeout, .json]

    /// The commands that access the store, which also print their errors as JSON if `--json` is
    /// given.
    private static let storeCommands: [Command] = [.get, .put, .delete, .keys, .export, .import]

    /// Runs the command that the arguments name, prints its result or its error, and returns the
    /// exit status.
    static func run(_ arguments: [String]) -> Int32 {
        SignalPipe.ignoreBrokenPipes()
        do {
            return try runCommand(arguments).rawValue
        } catch {
            StandardStream.error.write(errorMessage(for: error, arguments))
            return ExitStatus(error).rawValue
        }
    }

    /// Returns the text to print on standard error when a command fails.
    ///
    /// A store command with `--json` prints its error as JSON. That case is detected from the raw
    /// `arguments`, because parsing them may be what has failed.
    static func errorMessage(for error: any Error, _ arguments: [String]) -> String {
        let words = arguments.prefix { $0 != "--" }
        let name = words.first { word in commands.contains { $0.syntax.name == word } }
        if words.contains(Flag.json.name), storeCommands.contains(where: { $0.syntax.name == name })
        {
            return String(decoding: StoreProblem(reporting: error).json, as: UTF8.self) + "\n"
        }
        if let error = error as? UsageError { return syntax.message(for: error) }
        let details = (error as? CommandError)?.details ?? []
        return "\(syntax.name): \("\(error)".printable)\n"
            + details.map { "  \($0.printable)\n" }.joined()
    }

    /// Parses the arguments, runs the command that they name on the given console, and returns its
    /// exit status.
    static func runCommand(
        _ arguments: [String], on console: Console = .standard
    ) throws -> ExitStatus {
        if arguments.first == Keepalived.examinationCommand {
            return try Keepalived.examine(Array(arguments.dropFirst()), console)
        }
        let isForScript = arguments.first == ScriptCommands.name
        let syntax = isForScript ? ScriptCommands.syntax : syntax
        let commands = isForScript ? ScriptCommands.commands : commands
        switch try syntax.parse(isForScript ? Array(arguments.dropFirst()) : arguments) {
        case .print(let text):
            try console.write(text)
            return .done
        case .run(let arguments):
            guard let command = commands.first(where: { $0.syntax.name == arguments.command })
            else { preconditionFailure("every command of the syntax is a command") }
            try checkRepeatedFlags(arguments)
            let context = try CommandContext(arguments, of: syntax, console)
            return try context.explainingBareTimeout {
                guard arguments.has(.all) else { return try command.run(context) }
                return try ClusterDirectory(in: arguments.value(.configuration)).run(context)
            }
        }
    }

    /// Complains if a single-valued flag was given twice with different values.
    ///
    /// Normally this only prints a warning, because scripts may rely on the last value winning.
    /// With `--all`, it throws a usage error.
    private static func checkRepeatedFlags(_ arguments: ParsedArguments) throws(UsageError) {
        // With `--json`, programs parse the standard error of the store commands, so it must not
        // contain warnings.
        let isQuiet =
            arguments.has(.json) && storeCommands.contains { $0.syntax.name == arguments.command }
        // `init` and `update` refuse a second `--check-command` themselves.
        let repeatableFlags =
            [Flag.host, .witness, .without, .move, .checkCommand] + ServiceOptions.repeatableFlags
        for conflict in arguments.conflictingValueMessages(except: repeatableFlags) where !isQuiet {
            guard !arguments.has(.all) else { throw arguments.usageError(conflict) }
            StandardStream.error.write("raftctl: warning: \(conflict); the last one counts\n")
        }
    }

    /// The command-line syntax of `raftctl`, which is also the source of its help, manual page and
    /// shell completions.
    static let syntax = ProgramSyntax(
        "raftctl", "set up, inspect and control a Raft cluster",
        shortHelp: """
            usage: raftctl [--config FILE] [--timeout TIME] [--json] COMMAND

            Sets up, inspects and controls a Raft cluster. The most common commands are:

              state      show how each peer sees the cluster
              wait       wait until a majority agrees on a leader
              watch      print every change of leader as it happens
              history    show the recent outages and changes of leader
              check      check the health of the cluster and its service

              transfer   transfer the leadership to another peer
              drain      move the service off a machine, and keep it off until undrain

              put        write a key into the cluster's store
              get        print the value of a key in the cluster's store

              init       create a cluster on this machine, and start its service
              invite     print an invitation for another machine
              join       set up this machine from an invitation, or update it

            For the details of a command, run raftctl help COMMAND.
            For all commands and options, run raftctl --help.
            """,
        explanation:
            "Sets up, inspects and controls a Raft cluster. Options may come before or after the "
            + "command. For the details of a command, run raftctl help COMMAND.",
        flags: globalFlags,
        commands: commands.map(\.syntax),
        suggestedCommands: ["status": "state", "getstate": "state", "get-state": "state"],
        needsCommand: true,
        helpGroups: commandGroups.map { .init($0.title, commands: $0.commands.map(\.syntax)) }
            + [.init("Options", flags: globalFlags + [.help, .version])],
        sections: [
            .init(
                "Configuration",
                """
                Without --config or --cluster, raftctl uses the first of these: the file that
                RAFT_CONFIG names, cluster.json in the working directory,
                /etc/raft/cluster.json, or the only *.json in /etc/raft. In a checkout where
                run-cluster.sh has started a cluster, that cluster comes before cluster.json
                until you stop it. Inside a service, the cluster that RAFT_CLUSTER names comes
                right after RAFT_CONFIG.

                If the cluster has keys and raftctl can read the key file, it signs its
                requests and accepts only signed replies. If you may not read the key file,
                raftctl cannot verify the replies, and cannot change anything.
                """),
            .init(
                "Exit status",
                """
                0   success, or the answer is yes
                1   there is no agreed leader, or no peer answers; the key is not in the
                    store, or the condition of a change is not met; init, join or update
                    refused to make the change
                64  usage error
                71  a system call failed, for example because the disk is full
                73  the store is full
                75  no peer answered in time, or the outcome of a change is unknown
                77  a change belongs to a leadership that has ended or has not begun; the
                    store needs a key file; the command needs root
                78  the configuration is invalid, or the key file is missing or invalid; this
                    machine cannot run the service
                """),
        ], examples: ["raftctl state", "raftctl help wait"], referenceSections: referenceSections)
}
