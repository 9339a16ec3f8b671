/// A command line that has been split into its subcommand, flags and operands.
///
/// ``ProgramSyntax/parse(_:)`` creates this value. The program then reads the flags through
/// accessors that convert and validate their values.
package struct ParsedArguments: Hashable, Sendable {
    /// The name of the subcommand.
    ///
    /// It is `nil` if the program has no subcommands, or if none was given.
    package private(set) var command: String?

    /// The positional arguments, which are the words other than the subcommand, the flags and the
    /// flags' values.
    package private(set) var operands: [String] = []

    /// The arguments after `--`, which form a command to run.
    ///
    /// The value is `nil` if there is no `--`, or if the arguments after it count as operands.
    package private(set) var trailingArguments: [String]?

    /// The index of the first operand in the command line.
    ///
    /// It is `nil` if no operand appears before `--`.
    private(set) var firstOperandIndex: Int?

    /// Whether `--help` was spelled `-h`.
    private(set) var wantsShortHelp = false

    /// The values that were given for each flag, in command-line order and keyed by the flag's
    /// name.
    ///
    /// A flag without a value is recorded as an empty string.
    private var values: [String: [String]] = [:]

    /// Splits a command line into its parts.
    ///
    /// Only the flags and their values are checked here, and not the subcommand or the operands.
    init(_ arguments: [String], _ syntax: ProgramSyntax) throws(UsageError) {
        var remaining = arguments[...]
        while let argument = remaining.popFirst() {
            if argument == "--" {
                if syntax.acceptsTrailingArguments(in: command) {
                    trailingArguments = Array(remaining)
                } else {
                    operands += remaining
                }
                break
            }
            // In `raftd sleep --verbose`, the user has forgotten the `--`. The unknown flag belongs
            // to `sleep`, so it must not be reported as a flag of `raftd`.
            let belongsToService =
                syntax.trailingArguments != nil && !operands.isEmpty
                && !syntax.isFlagOrSeparator(argument)
            if argument.looksLikeFlag, !belongsToService {
                try parseFlag(argument, from: &remaining, syntax)
            } else if command == nil, !syntax.commands.isEmpty {
                command = argument
            } else {
                if firstOperandIndex == nil {
                    firstOperandIndex = arguments.count - remaining.count - 1
                }
                operands.append(argument)
            }
        }
    }

    var flagNames: [String] { values.keys.sorted() }

    /// Parses a flag of the form `--flag`, `--flag value` or `--flag=value`, and records its value.
    private mutating func parseFlag(
        _ argument: String, from remaining: inout ArraySlice<String>, _ syntax: ProgramSyntax
    ) throws(UsageError) {
        let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = parts[0] == "-h" ? Flag.help.name : String(parts[0])
        if name == Flag.help.name { wantsShortHelp = parts[0] == "-h" }
        let own = syntax.flags(of: syntax.command(named: command))
        guard let flag = (own + syntax.allFlags).first(where: { $0.name == name }) else {
            let mayBeNegativeNumber = Double(argument) != nil && syntax.trailingArguments == nil
            let hint =
                mayBeNegativeNumber
                ? "; if it is a value, write -- before it"
                : name.correctionHint(knownFlags: own.map(\.name))
            throw usageError("there is no flag \(name.printable)\(hint)")
        }
        let attached = parts.count == 2 ? String(parts[1]) : nil
        let isFollowedByFlag =
            remaining.first.map { syntax.isFlagOrSeparator($0, in: command) } ?? false
        let isValueLeftOut = attached == nil && isFollowedByFlag
        var following = isValueLeftOut ? [] : remaining
        values[flag.name, default: []].append(
            try parseFlagValue(of: flag, attached: attached, from: &following))
        if !isValueLeftOut { remaining = following }
    }

    private func parseFlagValue(
        of flag: Flag, attached: String?, from remaining: inout ArraySlice<String>
    ) throws(UsageError) -> String {
        switch flag.value {
        case .none:
            guard attached == nil else { throw usageError("\(flag.name) takes no value") }
            return ""
        case .required, .file, .directory, .choice:
            guard attached != nil || remaining.first?.hasPrefix("=") != true else {
                throw usageError("there is a space before =; write \(flag.name)=VALUE")
            }
            guard let value = attached ?? remaining.popFirst(), flag.mayBeEmpty || !value.isEmpty
            else {
                let name = flag.valueName.map { ", \($0)" } ?? ""
                throw usageError("\(flag.name) needs a value\(name)")
            }
            return value
        case .optional:
            if let attached { return attached }
            guard let next = remaining.first else { return "" }
            // Until the subcommand has been seen, any word other than a number is the subcommand.
            let isWordAfterCommand = command != nil && !next.hasPrefix("-")
            guard UInt64(next) != nil || isWordAfterCommand else { return "" }
            remaining.removeFirst()
            return next
        }
    }
}

extension ParsedArguments {
    package func has(_ flag: Flag) -> Bool { values[flag.name] != nil }

    /// Returns the value of a flag, or `nil` if the flag was not given.
    ///
    /// The value is empty if the flag was given without one. If the flag was given several times,
    /// the last value counts.
    package func value(_ flag: Flag) -> String? { values[flag.name]?.last }

    /// Returns all values that were given for a flag, in command-line order.
    package func values(_ flag: Flag) -> [String] { values[flag.name] ?? [] }

    /// Rebuilds the command-line arguments for the given flags, so that they can be passed to
    /// another program.
    package func reconstructedArguments(for flags: [Flag]) -> [String] {
        flags.flatMap { flag in
            values(flag).flatMap { value -> [String] in
                guard flag.takesValue else { return [flag.name] }
                let isAmbiguous =
                    value.isEmpty || value.utf8.starts(with: "-".utf8)
                    || value.utf8.starts(with: "=".utf8)
                return isAmbiguous ? ["\(flag.name)=\(value)"] : [flag.name, value]
            }
        }
    }

    /// Returns a message for each flag that was given more than once with different values.
    ///
    /// The flags in `repeatable` are exempt.
    package func conflictingValueMessages(except repeatable: [Flag] = []) -> [String] {
        flagNames.compactMap { name in
            guard let given = values[name], Set(given).count > 1,
                !repeatable.contains(where: { $0.name == name })
            else { return nil }
            return "\(name) has several values: \(given.map(\.printable).joinedAsList(with: "and"))"
        }
    }

    /// Returns the value of a flag as an integer, or `nil` if no value was given.
    ///
    /// Any value other than an integer in the range is a usage error.
    package func number(_ flag: Flag, in range: ClosedRange<UInt64>) throws(UsageError) -> UInt64? {
        guard let text = value(flag), !text.isEmpty else { return nil }
        guard let number = UInt64(text), range.contains(number) else {
            throw invalidValueError(
                for: flag,
                expected: "a whole number from \(range.lowerBound) to \(range.upperBound)",
                found: text)
        }
        return number
    }

    /// Returns the value of a flag as a positive decimal number, or `nil` if the flag was not
    /// given.
    ///
    /// Any value other than a positive number up to `greatest` is a usage error.
    package func decimal(_ flag: Flag, upTo greatest: Double) throws(UsageError) -> Double? {
        guard let text = value(flag) else { return nil }
        guard let number = Double(text), number > 0, number <= greatest else {
            throw invalidValueError(
                for: flag, expected: "a number above 0 and up to \(greatest)", found: text)
        }
        return number
    }

    /// Returns the enum case that the value of a flag names, or `nil` if the flag was not given.
    ///
    /// Any other value is a usage error.
    package func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _ flag: Flag, of type: Choice.Type = Choice.self
    ) throws(UsageError) -> Choice? {
        guard let text = value(flag) else { return nil }
        guard let choice = Choice(rawValue: text) else {
            throw invalidValueError(
                for: flag,
                expected: "one of " + Choice.allCases.map(\.rawValue).joined(separator: ", "),
                found: text)
        }
        return choice
    }

    /// Creates a usage error with the given message, for the subcommand of this command line.
    package func usageError(_ description: String) -> UsageError {
        UsageError(description, command: command)
    }

    /// Creates the usage error for a flag whose value is not of the expected kind.
    package func invalidValueError(for flag: Flag, expected: String, found: String) -> UsageError {
        usageError("\(flag.name) takes \(expected), not \(found.printable)")
    }
}

extension String {
    /// Whether the argument is meant as a flag, even if a word processor has replaced its hyphens
    /// with dashes.
    fileprivate var looksLikeFlag: Bool { self != "-" && first?.isDash == true }

    /// Returns a hint on how to correct this unknown flag, for the error message.
    ///
    /// The hint is empty unless it is clear which of the known flags was meant.
    fileprivate func correctionHint(knownFlags known: [String]) -> String {
        if let space = firstIndex(of: " "), known.contains(String(self[..<space])) {
            return "; \(self[..<space]) and its value must be two words"
        }
        return "--\(drop(while: \.isDash))".didYouMeanHint(from: known) ?? ""
    }
}

extension Character {
    fileprivate var isDash: Bool {
        unicodeScalars.first?.properties.generalCategory == .dashPunctuation || self == "\u{2212}"
    }
}
