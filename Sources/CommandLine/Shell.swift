/// A shell that can complete command lines.
package enum Shell: String, Hashable, Sendable, CaseIterable {
    case bash
    case zsh
    case fish
}

extension ProgramSyntax {
    /// The script that completes command lines of the program in this shell.
    package func completions(_ shell: Shell) -> String {
        switch shell {
        case .bash: bashCompletions
        case .zsh: zshCompletions
        case .fish: fishCompletions
        }
    }

    /// The flags that can be typed beside a command, or without one.
    func completedFlags(_ command: CommandSyntax?) -> [Flag] {
        shownFlags(of: command) + Self.common
    }
}

extension CommandSyntax {
    /// The known words that may follow its name.
    var operandWords: [String] { operands.flatMap(\.choices) }
}

extension String {
    /// The text for use between the single quotation marks of a shell.
    var escapedForShell: String { replacing("'", with: "'\\''") }
}

extension ProgramSyntax {
    var bashCompletions: String {
        let cases = commands.map { command in
            let words = command.operandWords + completedFlags(command).map(\.name)
            return "        \(command.name)) words=\"\(words.joined(separator: " "))\" ;;"
        }
        let words = commands.map(\.name) + completedFlags(nil).map(\.name)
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
            \(valueCases.joined(separator: "\n"))
                esac
                case $command in
            \((cases + ["        *) words=\"\(words.joined(separator: " "))\" ;;"]).joined(separator: "\n"))
                esac
                mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
            }
            complete -F _\(name) \(name)

            """
    }

    /// The completion for the value of each flag that has one.
    private var valueCases: [String] {
        everyFlag.reduce(into: []) { lines, flag in
            guard let action = flag.inBash else { return }
            let line = "        \(flag.name)) \(action); return ;;"
            if !lines.contains(line) { lines.append(line) }
        }
    }
}

extension Flag {
    /// The completion for its value; `nil` if a value does not have to follow.
    fileprivate var inBash: String? {
        switch value {
        case .none, .optional: nil
        case .required: "COMPREPLY=()"
        case .choice(let words): compgen("-W \"\(words.joined(separator: " "))\"")
        case .file: paths("-f")
        case .directory: paths("-d")
        }
    }

    private func compgen(_ action: String) -> String {
        "mapfile -t COMPREPLY < <(compgen \(action) -- \"$word\")"
    }

    /// Completes a path.
    ///
    /// Only paths use `-o filenames`, because it makes bash treat any word as a directory if one
    /// has that name.
    private func paths(_ action: String) -> String { "compopt -o filenames; \(compgen(action))" }
}

extension ProgramSyntax {
    var fishCompletions: String {
        let names = commands.map {
            "\(start) -n __fish_use_subcommand -f -a \($0.name) -d '\($0.summary.escapedForShell)'"
        }
        let global = completedFlags(nil).map { "\(start) \($0.inFish)" }
        return (["# fish completion for \(name)"] + names + global + commands.flatMap(lines))
            .map { $0 + "\n" }.joined()
    }

    private var start: String { "complete -c \(name)" }

    private func lines(_ command: CommandSyntax) -> [String] {
        let condition = "-n '__fish_seen_subcommand_from \(command.name)'"
        let words = command.operandWords.joined(separator: " ")
        return command.shownFlags.map { "\(start) \(condition) \($0.inFish)" }
            + (words.isEmpty ? [] : ["\(start) \(condition) -f -a '\(words)'"])
    }
}

extension Flag {
    /// The flag as arguments of `complete`.
    fileprivate var inFish: String {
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
    var zshCompletions: String {
        commands.isEmpty ? plainZsh : zshWithCommands
    }

    private var plainZsh: String {
        let command = rest == nil ? "" : " '*::command:_normal'"
        return """
            #compdef \(name)
            _arguments \(completedFlags(nil).map(\.inZsh).joined(separator: " "))\(command)

            """
    }

    private var zshWithCommands: String {
        let descriptions = commands.map { "        '\($0.name):\($0.summary.escapedForShell)'" }
        let cases = commands.map { command in
            let flags = completedFlags(command).map(\.inZsh).joined(separator: " ")
            let words = command.operandWords.joined(separator: " ")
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
                    *) _arguments \(completedFlags(nil).map(\.inZsh).joined(separator: " ")) \\
                        '*:command:{ _describe command commands }' ;;
                esac
            }
            _\(name) "$@"

            """
    }
}

extension Flag {
    /// The flag as an argument of `_arguments`.
    fileprivate var inZsh: String {
        let text = summary.escapedForShell.replacing("[", with: "(").replacing("]", with: ")")
        return switch value {
        case .none: "'\(name)[\(text)]'"
        case .required(let value): "'\(name)=[\(text)]:\(value): '"
        case .optional(let value): "'\(name)=-[\(text)]::\(value): '"
        case .choice(let words):
            "'\(name)=[\(text)]:word:(\(words.joined(separator: " ")))'"
        case .file: "'\(name)=[\(text)]:file:_files'"
        case .directory: "'\(name)=[\(text)]:directory:_files -/'"
        }
    }
}
