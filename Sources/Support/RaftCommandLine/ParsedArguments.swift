package struct ParsedArguments: Hashable, Sendable {
    /// The name of the command; `nil` if the program has no commands, or none was given.
    package private(set) var command: String?

    /// The words after the command that are neither flags nor their values.
    package private(set) var operands: [String] = []

    /// The words after `--`; `nil` if there is no `--`.
    package private(set) var rest: [String]?

    /// The number of words before the first operand, if there is one.
    private(set) var wordsBeforeOperands: Int?

    /// The values of each flag, by its name and in their order; an empty text for a flag without a
    /// value.
    private var values: [String: [String]] = [:]

    /// Splits a line into its parts, and checks only the flags and their values.
    init(_ arguments: [String], _ syntax: ProgramSyntax) throws(UsageError) {
        var remaining = arguments[...]
        while let argument = remaining.popFirst() {
            if argument == "--" {
                if syntax.takesRest(in: command) {
                    rest = Array(remaining)
                } else {
                    operands += remaining
                }
                break
            }
            // In `raftd sleep --verbose`, the flag belongs to the command, which lacks its `--`.
            let isCommands = syntax.rest != nil && !operands.isEmpty && !syntax.isOwn(argument)
            if argument.looksLikeFlag, !isCommands {
                try take(argument, from: &remaining, syntax)
            } else if command == nil, !syntax.commands.isEmpty {
                command = argument
            } else {
                wordsBeforeOperands = wordsBeforeOperands ?? arguments.count - remaining.count - 1
                operands.append(argument)
            }
        }
    }

    var flagNames: [String] { values.keys.sorted() }

    /// Takes `--flag`, `--flag value` or `--flag=value`.
    private mutating func take(
        _ argument: String, from remaining: inout ArraySlice<String>, _ syntax: ProgramSyntax
    ) throws(UsageError) {
        let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = parts[0] == "-h" ? Flag.help.name : String(parts[0])
        let own = syntax.flags(of: syntax.command(command))
        guard let flag = (own + syntax.everyFlag).first(where: { $0.name == name }) else {
            let hint =
                Double(argument) != nil && syntax.rest == nil
                ? "; if it is a value, write -- before it" : name.flagHint(own.map(\.name))
            throw mistake("there is no flag \(name.printable)\(hint)")
        }
        let attached = parts.count == 2 ? String(parts[1]) : nil
        let isValueLeftOut =
            attached == nil && remaining.first.map { syntax.isOwn($0, in: command) } ?? false
        var following = isValueLeftOut ? [] : remaining
        values[flag.name, default: []].append(try value(of: flag, attached, from: &following))
        if !isValueLeftOut { remaining = following }
    }

    private func value(
        of flag: Flag, _ attached: String?, from remaining: inout ArraySlice<String>
    ) throws(UsageError) -> String {
        switch flag.value {
        case .none:
            guard attached == nil else { throw mistake("\(flag.name) takes no value") }
            return ""
        case .required, .file, .directory, .choice:
            guard attached != nil || remaining.first?.hasPrefix("=") != true else {
                throw mistake("there is a space before =; write \(flag.name)=VALUE")
            }
            guard let value = attached ?? remaining.popFirst(), flag.mayBeEmpty || !value.isEmpty
            else {
                let name = flag.valueName.map { ", \($0)" } ?? ""
                throw mistake("\(flag.name) needs a value\(name)")
            }
            return value
        case .optional:
            if let attached { return attached }
            // Before the command, a word is the command.
            guard let next = remaining.first,
                UInt64(next) != nil || command != nil && !next.hasPrefix("-")
            else { return "" }
            remaining.removeFirst()
            return next
        }
    }
}

extension ParsedArguments {
    package func has(_ flag: Flag) -> Bool { values[flag.name] != nil }

    /// The value of the flag; empty if it was given without one, `nil` if it was not given.
    ///
    /// If the flag was given several times, the last value counts.
    package func value(_ flag: Flag) -> String? { values[flag.name]?.last }

    /// All values of the flag, in their order.
    package func values(_ flag: Flag) -> [String] { values[flag.name] ?? [] }

    /// The words that give these flags the same values on another command line.
    package func words(for flags: [Flag]) -> [String] {
        flags.flatMap { flag in
            values(flag).flatMap { value -> [String] in
                guard flag.takesValue else { return [flag.name] }
                let isMistakable =
                    value.isEmpty || value.utf8.starts(with: "-".utf8)
                    || value.utf8.starts(with: "=".utf8)
                return isMistakable ? ["\(flag.name)=\(value)"] : [flag.name, value]
            }
        }
    }

    /// A sentence for each flag that was given with different values, unless it takes several.
    package func conflicts(except repeatable: [Flag] = []) -> [String] {
        flagNames.compactMap { name in
            guard let given = values[name], Set(given).count > 1,
                !repeatable.contains(where: { $0.name == name })
            else { return nil }
            return "\(name) has several values: \(given.map(\.printable).listed(with: "and"))"
        }
    }

    /// The value of the flag as a whole number; anything else is an error.
    package func number(_ flag: Flag, in range: ClosedRange<UInt64>) throws(UsageError) -> UInt64? {
        guard let text = value(flag), !text.isEmpty else { return nil }
        guard let number = UInt64(text), range.contains(number) else {
            throw refusal(
                flag, "a whole number from \(range.lowerBound) to \(range.upperBound)", text)
        }
        return number
    }

    /// The value of the flag as a number above zero; anything else is an error.
    package func decimal(_ flag: Flag, upTo greatest: Double) throws(UsageError) -> Double? {
        guard let text = value(flag) else { return nil }
        guard let number = Double(text), number > 0, number <= greatest else {
            throw refusal(flag, "a number above 0 and up to \(greatest)", text)
        }
        return number
    }

    /// The value of the flag as one of these words; any other word is an error.
    package func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _ flag: Flag, of type: Choice.Type = Choice.self
    ) throws(UsageError) -> Choice? {
        guard let text = value(flag) else { return nil }
        guard let choice = Choice(rawValue: text) else {
            throw refusal(
                flag, "one of " + Choice.allCases.map(\.rawValue).joined(separator: ", "), text)
        }
        return choice
    }

    /// The error for a mistake in this command line.
    package func mistake(_ description: String) -> UsageError {
        UsageError(description, command: command)
    }

    /// The error for a flag with an invalid value.
    package func refusal(_ flag: Flag, _ expected: String, _ found: String) -> UsageError {
        mistake("\(flag.name) takes \(expected), not \(found.printable)")
    }
}

extension String {
    /// Whether the word is meant as a flag, even if a word processor has replaced its hyphens.
    fileprivate var looksLikeFlag: Bool { self != "-" && first?.isDash == true }

    /// A hint about an unknown flag, if it is clear which one was meant.
    fileprivate func flagHint(_ known: [String]) -> String {
        if let space = firstIndex(of: " "), known.contains(String(self[..<space])) {
            return "; \(self[..<space]) and its value must be two words"
        }
        return "--\(drop(while: \.isDash))".suggestion(from: known) ?? ""
    }
}

extension Character {
    fileprivate var isDash: Bool {
        unicodeScalars.first?.properties.generalCategory == .dashPunctuation || self == "\u{2212}"
    }
}
