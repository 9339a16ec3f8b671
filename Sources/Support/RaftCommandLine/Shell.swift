internal import RaftJSON

/// A shell for which a program can generate a completion script.
package enum Shell: String, Hashable, Sendable, CaseIterable {
    case bash
    case zsh
    case fish
}

extension ProgramSyntax {
    /// Returns the script that provides tab completion for the program in the given shell.
    package func completions(_ shell: Shell) -> String {
        switch shell {
        case .bash: bashCompletions
        case .zsh: commands.isEmpty ? zshWithoutCommands : zshWithCommands
        case .fish: fishCompletions
        }
    }

}

extension CommandSyntax {
    /// The fixed values that the subcommand's operands accept, which a shell can offer as
    /// completions.
    fileprivate var operandChoices: [String] { operands.flatMap(\.choices) }
}

extension String {
    /// The text, escaped for use between single quotes in a shell.
    fileprivate var escapedForShell: String { replacing(text: "'", with: "'\\''") }

    /// The text as a single shell argument, which is quoted only if necessary.
    package var shellQuoted: String {
        let isPlain = allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_./:=,+@%".contains($0))
        }
        guard !isPlain || isEmpty else { return self }
        return "'\(escapedForShell)'"
    }
}

extension ProgramSyntax {
    private var bashCompletions: String {
        let cases = commands.map { command in
            bashCaseBranch(command.name, command.operandChoices, flagsInHelp(of: command))
        }
        return """
            # bash completion for \(name)
            _\(name)() {
                local commands="\(commands.map(\.name).joined(separator: " "))"
                local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}
                local command="" candidate words
                for candidate in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
                    [[ " $commands " == *" $candidate "* ]] && command=$candidate && break
                done
                case $before in
            \(bashValueCases.joined(separator: "\n"))
                esac
                case $command in
            \((cases + [bashCaseBranch("*", commands.map(\.name), flagsInHelp(of: nil))]).joined(separator: "\n"))
                esac
                mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
            }
            complete -F _\(name) \(name)

            """
    }

    private func bashCaseBranch(_ pattern: String, _ words: [String], _ flags: [Flag]) -> String {
        "        \(pattern)) words=\"\((words + flags.map(\.name)).joined(separator: " "))\" ;;"
    }

    /// The branches of a bash `case` statement that complete flag values.
    ///
    /// There is one branch for each flag that requires a value.
    private var bashValueCases: [String] {
        allFlags.reduce(into: []) { lines, flag in
            guard let action = flag.bashCompletion else { return }
            let line = "        \(flag.name)) \(action); return ;;"
            if !lines.contains(line) { lines.append(line) }
        }
    }
}

extension Flag {
    /// The bash command that completes the flag's value.
    ///
    /// It is `nil` if the flag does not require a value.
    fileprivate var bashCompletion: String? {
        switch value {
        case .none, .optional: nil
        case .required: "COMPREPLY=()"
        case .choice(let words): compgenCommand("-W \"\(words.joined(separator: " "))\"")
        case .file: bashPathCompletion("-f")
        case .directory: bashPathCompletion("-d")
        }
    }

    private func compgenCommand(_ action: String) -> String {
        "mapfile -t COMPREPLY < <(compgen \(action) -- \"$word\")"
    }

    /// Returns the bash command that completes a path.
    ///
    /// The option `-o filenames` is set only here, and not for the whole script. With that option,
    /// bash would complete a subcommand as a directory whenever a directory has the same name.
    private func bashPathCompletion(_ action: String) -> String {
        "compopt -o filenames; \(compgenCommand(action))"
    }
}

extension ProgramSyntax {
    private var fishCompletions: String {
        let names = commands.map {
            "\(fishCommandPrefix) -n __fish_use_subcommand -f -a \($0.name) -d '\($0.summary.escapedForShell)'"
        }
        let global = flagsInHelp(of: nil).map { "\(fishCommandPrefix) \($0.fishCompletion)" }
        return (["# fish completion for \(name)"] + names + global + commands.flatMap(fishLines))
            .map { $0 + "\n" }.joined()
    }

    private var fishCommandPrefix: String { "complete -c \(name)" }

    private func fishLines(for command: CommandSyntax) -> [String] {
        let condition = "-n '__fish_seen_subcommand_from \(command.name)'"
        let words = command.operandChoices.joined(separator: " ")
        return command.shownFlags.map { "\(fishCommandPrefix) \(condition) \($0.fishCompletion)" }
            + (words.isEmpty ? [] : ["\(fishCommandPrefix) \(condition) -f -a '\(words)'"])
    }
}

extension Flag {
    /// The arguments that describe the flag to the fish command `complete`.
    fileprivate var fishCompletion: String {
        let text = "-l \(name.dropFirst(2)) -d '\(summary.escapedForShell)'"
        return switch value {
        case .none, .optional: "-f \(text)"
        case .required: "-x \(text)"
        case .choice(let words): "-x -a '\(words.joined(separator: " "))' \(text)"
        case .file: "-r \(text)"
        case .directory: "-x -a '(__fish_complete_directories)' \(text)"
        }
    }
}

extension ProgramSyntax {
    private func zshFlags(of command: CommandSyntax?) -> String {
        flagsInHelp(of: command).map(\.zshCompletion).joined(separator: " ")
    }

    private var zshWithoutCommands: String {
        let command = trailingArguments == nil ? "" : " '*::command:_normal'"
        return """
            #compdef \(name)
            _arguments \(zshFlags(of: nil))\(command)

            """
    }

    private var zshWithCommands: String {
        let descriptions = commands.map { "        '\($0.name):\($0.summary.escapedForShell)'" }
        let cases = commands.map { command in
            let flags = zshFlags(of: command)
            let words = command.operandChoices.joined(separator: " ")
            let operands = words.isEmpty ? "" : " '2:word:(\(words))'"
            return "        \(command.name)) _arguments \(flags) '1:command:'\(operands) ;;"
        }
        return """
            #compdef \(name)
            _\(name)() {
                local -a commands
                commands=(
            \(descriptions.joined(separator: "\n"))
                )
                local command=${words[(r)(\(commands.map(\.name).joined(separator: "|")))]}
                case $command in
            \(cases.joined(separator: "\n"))
                    *) _arguments \(zshFlags(of: nil)) \\
                        '*:command:{ _describe command commands }' ;;
                esac
            }
            _\(name) "$@"

            """
    }
}

extension Flag {
    /// The argument that describes the flag to the zsh function `_arguments`.
    fileprivate var zshCompletion: String {
        let text = summary.escapedForShell.replacing(text: "[", with: "(")
            .replacing(text: "]", with: ")")
        return switch value {
        case .none: "'\(name)[\(text)]'"
        case .required(let value): "'\(name)=[\(text)]:\(value): '"
        case .optional(let value): "'\(name)=-[\(text)]::\(value): '"
        case .choice(let words): "'\(name)=[\(text)]:word:(\(words.joined(separator: " ")))'"
        case .file: "'\(name)=[\(text)]:file:_files'"
        case .directory: "'\(name)=[\(text)]:directory:_files -/'"
        }
    }
}
