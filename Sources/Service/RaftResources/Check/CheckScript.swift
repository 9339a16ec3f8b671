internal import RaftPOSIX

/// Lists the commands that a health check runs, including those of a shell script that it calls.
enum CheckScript {
    /// The programs that run the command in their arguments on the same machine.
    private static let wrappers = [
        "timeout", "env", "nice", "ionice", "nohup", "setsid", "command", "sudo", "systemd-run",
        "runuser", "busybox",
    ]

    /// The options of those programs whose value looks like a program, as in `sudo -u www-data`.
    private static let userOptions = ["-u", "--user", "-g", "--group"]

    /// Returns the words of each command in order, beginning with the name of its program.
    static func commands(
        in check: String, user: String, readFile: @escaping (String) -> String?
    ) -> [[String]] {
        var parser = ShellCommandParser(
            variables: ["USER": user], readFile: { readFile($0).map(appendingSubstitutions) })
        return parser.commands(in: ["sh", "-c", appendingSubstitutions(to: check)])
            .compactMap { unwrapped($0.words) }
    }

    /// Returns a command without its wrapper, or `nil` for the remains of a redirection.
    ///
    /// The parser takes the `1` of `2>&1` for a command, which would end a pipeline.
    private static func unwrapped(_ words: [String]) -> [String]? {
        let command = zip([""] + words, words).drop { previous, word in
            userOptions.contains(previous) || wrappers.contains(word.lastPathComponent)
                || word.first?.isNumber == true
                || word.hasPrefix("-") || word.allSatisfy(\.isUppercase)
                || word.contains { $0 == "=" }
        }.map(\.1)
        return command.first.map { [$0.lastPathComponent] + command.dropFirst() }
    }

    /// Returns a script with the content of each `$(…)` and of each pair of backticks appended as a
    /// line, because the parser takes them for parts of a word.
    private static func appendingSubstitutions(to script: String) -> String {
        let lines = script.split(whereSeparator: \.isNewline)
            .filter { $0.drop(while: \.isWhitespace).first != "#" }
        return ([script[...]] + lines.flatMap(substitutions)).joined(separator: "\n")
    }

    private static func substitutions(in line: Substring) -> [Substring] {
        let parts = line.split(separator: "`", omittingEmptySubsequences: false)
        let quoted = stride(from: 1, to: parts.count - 1, by: 2).map { parts[$0] }
        let bracketed = line.indices.filter { line[$0...].hasPrefix("$(") }.map { start in
            var depth = 1
            return line[start...].dropFirst(2).prefix { character in
                if character == "(" { depth += 1 }
                if character == ")" { depth -= 1 }
                return depth > 0
            }
        }
        return quoted + bracketed
    }
}
