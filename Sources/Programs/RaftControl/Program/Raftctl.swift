internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftConfiguration
internal import RaftResources
internal import RaftStore

/// The program `raftctl`, except for the call to `exit`.
package enum Raftctl {
    /// The commands, in the order of the help.
    ///
    /// To add one, add a file in `Commands` and its name here.
    static let commands: [Command] =
        [.initialize, .invite, .join, .update, .leave]
        + [.state, .leader, .wait, .transfer, .drain, .undrain, .members, .recover, .vouch]
        + [.pause, .resume, .watch, .history, .metrics] + storeCommands
        + [.lead, .check, .serve, .keygen, .completions]

    /// The commands whose errors are JSON objects under `--json`.
    private static let storeCommands: [Command] = [.get, .put, .delete, .keys, .export, .import]

    /// Runs the command that the arguments name, prints the outcome, and returns the exit status.
    package static func run(_ arguments: [String]) -> Int32 {
        SignalPipe.ignoreBrokenPipes()
        do {
            return try status(of: arguments).rawValue
        } catch {
            StandardStream.error.write(message(for: error, arguments))
            return ExitStatus(error).rawValue
        }
    }

    /// The text for standard error; the arguments may be ones that cannot be parsed.
    static func message(for error: any Error, _ arguments: [String]) -> String {
        let words = arguments.prefix { $0 != "--" }
        let name = words.first { word in commands.contains { $0.syntax.name == word } }
        if words.contains(Flag.json.name), storeCommands.contains(where: { $0.syntax.name == name })
        {
            return String(decoding: StoreProblem(reporting: error).object, as: UTF8.self) + "\n"
        }
        return (error as? UsageError).map { syntax.message(for: $0) }
            ?? "\(syntax.name): \("\(error)".printable)\n"
    }

    /// Runs the command that the arguments name, and prints its results on this console.
    static func status(
        of arguments: [String], on console: Console = .standard
    ) throws -> ExitStatus {
        switch try syntax.parse(arguments) {
        case .print(let text):
            try console.write(text)
            return .done
        case .run(let arguments):
            guard let command = commands.first(where: { $0.syntax.name == arguments.command })
            else { preconditionFailure("every command of the syntax is a command") }
            try checkRepeatedFlags(arguments)
            let context = try CommandContext(arguments, console)
            guard arguments.has(.all) else { return try command.run(context) }
            return try Services(in: arguments.value(.configuration)).run(context)
        }
    }

    /// Refuses a flag with two values if there is `--all`, and otherwise warns: scripts may rely on
    /// the last value.
    private static func checkRepeatedFlags(_ arguments: ParsedArguments) throws(UsageError) {
        // With --json, programs read the standard error of these commands.
        let isQuiet =
            arguments.has(.json) && storeCommands.contains { $0.syntax.name == arguments.command }
        let repeatable = [Flag.host, .witness, .without] + ServiceOptions.repeatable
        for conflict in arguments.conflicts(except: repeatable) where !isQuiet {
            guard !arguments.has(.all) else { throw arguments.mistake(conflict) }
            StandardStream.error.write("raftctl: warning: \(conflict); the last one counts\n")
        }
    }

    static let syntax = ProgramSyntax(
        "raftctl", "set up a Raft cluster, ask who leads, and steer it",
        explanation:
            "Sets up a Raft cluster, asks its peers who leads, and steers them. Flags may stand "
            + "anywhere on the line.",
        flags: [.configuration, .cluster, .keyFile, .timeout, .json],
        commands: commands.map(\.syntax),
        suggestedCommands: ["status": "state"],
        needsCommand: true,
        sections: [
            .init(
                "Configuration",
                """
                Without --config and --cluster, this is the file that RAFT_CONFIG names, else
                cluster.json in the working directory, else /etc/raft/cluster.json, else the
                only *.json in /etc/raft. In a checkout where run-cluster.sh has a cluster
                running, that cluster comes before cluster.json.

                If the cluster has keys and raftctl can read the key file, it signs its
                requests and accepts only signed replies. If this user may not read the
                file, it believes any reply, and cannot change anything.
                """),
            .init(
                "Exit status",
                """
                0   yes, or done
                1   there is no agreed leader, or no peer answers; the key is not in the
                    store, or the condition of a change is not met; init, join or update
                    refuses
                64  usage error
                71  a system call failed, for example because the disk is full
                73  the store is full
                75  no peer answered in time, or the outcome of a change is unknown
                77  the leadership of a change is over or has not begun, or the store
                    needs a key file; the command needs root
                78  bad configuration, or a key file that is missing or bad; this machine
                    cannot run the service
                """),
        ], examples: ["raftctl state", "raftctl help wait"], reference: reference)
}

extension Flag {
    static let configuration = Flag("--config", .file, "the file that names the peers")
    static let cluster = Flag(
        "--cluster", .required("NAME"), "short for --config /etc/raft/NAME.json")
    static let keyFile = Flag(
        "--key-file", .file,
        "the file with the cluster's keys (default: the one that the configuration names)")
    static let timeout = Flag(
        "--timeout", .required("TIME"),
        "how long to wait for the peers, such as 5s; a number alone is in milliseconds (default "
            + "500ms; longer for commands that wait for an election or the service)")
    static let json = Flag("--json", "print JSON, for programs")
}

/// A command of `raftctl`: its syntax and its action.
struct Command: Sendable {
    let syntax: CommandSyntax
    let run: @Sendable (CommandContext) throws -> ExitStatus
}

extension ExitStatus {
    /// The status of a command that ended with this error.
    init(_ error: any Error) {
        switch error {
        case let error as CommandError: self = error.status
        case is UsageError: self = .usage
        case let problem as StoreProblem: self.init(problem)
        case is ConfigurationError, is ResourceProblem: self = .badConfiguration
        case _: self = .systemCallFailed
        }
    }
}

/// Why a command ends without its result; usually a negative answer, with the exit status 1.
struct CommandError: Error, CustomStringConvertible {
    let description: String
    let status: ExitStatus

    init(_ description: String, status: ExitStatus = .no) {
        self.description = description
        self.status = status
    }
}
