internal import RaftJSON

/// What a program should do after its command line has been parsed.
package enum ParseOutcome: Hashable, Sendable {
    /// Print this text, such as the help, on standard output and exit with status 0.
    case print(String)

    /// Run the program with these arguments.
    case run(ParsedArguments)
}

extension ProgramSyntax {
    /// Parses and validates a command line, which must not include the program's name.
    ///
    /// `--help`, `--version`, `--man-page`, `--completions SHELL` and the subcommand `help` are
    /// handled here. The rest of the command line is then ignored.
    package func parse(_ arguments: [String]) throws(UsageError) -> ParseOutcome {
        let parsed = try ParsedArguments(arguments, self)
        if let text = try builtInOutput(for: parsed) { return .print(text) }
        try validate(parsed, arguments: arguments)
        return .run(parsed)
    }

    /// Returns the text to print for a built-in option such as `--help` or `--version`.
    ///
    /// The result is `nil` if the command line has no such option.
    private func builtInOutput(for parsed: ParsedArguments) throws(UsageError) -> String? {
        if parsed.has(.version) { return "\(name) \(Self.version)\n" }
        if parsed.has(.manualPage) { return manualPage }
        if let shell = try parsed.choice(.completions, of: Shell.self) {
            return completions(shell)
        }
        if parsed.command == "help" { return try helpText(forCommandNamed: parsed.operands.first) }
        if parsed.wantsShortHelp, parsed.command == nil, let shortHelp { return shortHelp + "\n" }
        return parsed.has(.help) ? try helpText(forCommandNamed: parsed.command) : nil
    }

    private func helpText(forCommandNamed name: String?) throws(UsageError) -> String {
        try resolveCommand(name).map(helpText(_:)) ?? helpText
    }

    /// Checks that the subcommand exists, and that it accepts the given flags and operands.
    private func validate(_ parsed: ParsedArguments, arguments: [String]) throws(UsageError) {
        guard parsed.command != nil || !needsCommand else {
            throw UsageError("a command is missing; \(commandList)")
        }
        let command = try resolveCommand(parsed.command)
        let subject = command?.name ?? name
        let own = flags(of: command).map(\.name)
        for name in parsed.flagNames where !own.contains(name) {
            throw UsageError("\(subject) has no flag \(name)", command: command?.name)
        }
        if let trailingArguments = parsed.trailingArguments, trailingArguments.isEmpty {
            throw parsed.usageError("there is no command after --")
        }
        if trailingArguments != nil, parsed.trailingArguments == nil,
            let count = parsed.firstOperandIndex
        {
            throw missingSeparatorError(arguments, at: count)
        }
        let allowed = command?.operands ?? []
        guard parsed.operands.count <= allowed.count || allowed.last?.isRepeated == true else {
            throw unexpectedArgumentError(parsed.operands[allowed.count], command: parsed.command)
        }
        for (index, operand) in allowed.enumerated() {
            try validateOperand(
                operand, value: parsed.operands.dropFirst(index).first, command: subject)
        }
    }

    private func validateOperand(
        _ operand: CommandSyntax.Operand, value word: String?, command subject: String
    ) throws(UsageError) {
        let isAllowed = word.map { operand.choices.isEmpty || operand.choices.contains($0) }
        let isValid = isAllowed ?? operand.isOptional
        guard isValid else {
            let choices =
                operand.choices.isEmpty ? "" : ": \(operand.choices.joinedAsList(with: "or"))"
            let found = word.map { ", not \($0.printable)" } ?? ""
            throw UsageError("\(subject) needs \(operand.name)\(choices)\(found)", command: subject)
        }
    }

    /// Creates the error for a surplus argument.
    ///
    /// If the argument looks like the value of a particular flag, the message suggests that flag.
    private func unexpectedArgumentError(_ word: String, command: String?) -> UsageError {
        let idFlags = self.command(named: command)?.flags.filter {
            $0.valueName?.contains(text: "ID") == true
        }
        let flag =
            UInt64(word) != nil && idFlags?.count == 1
            ? idFlags?.first : flags.first { $0.value == .file && word.hasSuffix(".json") }
        let hint = flag.map { "; did you mean \($0.name) \(word.printable.shellQuoted)?" } ?? ""
        return UsageError("unexpected argument \"\(word.printable)\"\(hint)", command: command)
    }

    /// Creates the error for a missing `--` before the command line that the program should run.
    ///
    /// That command line begins at `index` in the arguments.
    private func missingSeparatorError(_ arguments: [String], at index: Int) -> UsageError {
        let flags = arguments.prefix(index)
        let words = arguments.dropFirst(index)
        guard let first = words.first, !first.hasSuffix(".json") else {
            return unexpectedArgumentError(words.first ?? "", command: nil)
        }
        guard !words.contains(where: { isFlagOrSeparator($0) }) else {
            return UsageError("the command comes last, after --: \(name) FLAG... -- COMMAND ARG...")
        }
        let line = [name] + flags + ["--"] + words
        return UsageError(
            "the command comes after --: "
                + line.map(\.shellQuoted).joined(separator: " ").printable)
    }

    /// Returns the subcommand with the given name, or `nil` if `name` is `nil`.
    ///
    /// An unknown name is a usage error.
    private func resolveCommand(_ name: String?) throws(UsageError) -> CommandSyntax? {
        guard let name else { return nil }
        if let command = command(named: name) { return command }
        let meant = suggestedCommands[name.lowercased()] ?? name
        let hint = meant.didYouMeanHint(from: commands.map(\.name)) ?? "; \(commandList)"
        throw UsageError("there is no command \(name.printable)\(hint)")
    }

    private var commandList: String {
        "the commands are " + commands.map(\.name).joined(separator: ", ")
    }
}
