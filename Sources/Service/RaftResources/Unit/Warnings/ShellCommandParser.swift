internal import RaftPOSIX

/// One program with its arguments, as run by a unit or by the unit's shell script.
struct SimpleCommand: Hashable {
    let words: [String]

    /// The working directory in which the program runs.
    let directory: String

    /// The environment variables that the unit and the script have set.
    let variables: [String: String]

    /// Whether this command runs under a wrapper, such as a shell or `sudo`, that stays alive until
    /// the command exits.
    let isWrapped: Bool

    /// The program's name without its directory.
    var program: String { words.first?.lastPathComponent ?? "" }

    /// Whether the command has no effect other than printing.
    ///
    /// A command that contains `>` does not qualify, because it may write a file.
    var doesNothing: Bool {
        ["true", ":", "exit", "echo", "printf", "logger"].contains(program)
            && !words.contains { $0.contains(">") }
    }
}

/// Finds the programs that are run by a line such as `ExecStart=/bin/sh -c 'cd /srv && exec docker
/// run app'`.
///
/// The parser understands only common shell syntax, and never executes anything. Unknown variables
/// are left unexpanded.
struct ShellCommandParser {
    var directory = "/"
    var variables: [String: String] = [:]

    /// Returns the text of a file, or `nil` if it cannot be read.
    ///
    /// A script that cannot be read is treated as a single program.
    var readFile: (String) -> String? = { _ in nil }

    /// Whether the commands being parsed run under a wrapper, such as a shell or `sudo`, that waits
    /// for them to exit.
    var isWrapped = false

    private static let shells = ["sh", "bash", "dash", "ash"]
    /// Programs that run their input, so that the lines after `su app <<END` are commands.
    private static let scriptReaders = shells + ["su", "sudo", "runuser"]
    private static let keywords = [
        "exec", "export", "if", "then", "elif", "else", "while", "until", "do", "!", "{",
    ]

    /// Wrapper programs such as `env` and `nice`, which run another program that is named in their
    /// arguments.
    private static let wrappers = ["env", "nice", "ionice", "nohup", "setsid"] + waitingWrappers
    private static let waitingWrappers = ["sudo", "runuser", "flock", "timeout"]

    /// Returns the individual commands in a command line, in order.
    ///
    /// This includes those inside `sh -c`, and those in a shell script that the line calls.
    mutating func commands(in line: [String]) -> [SimpleCommand] {
        var words = line.flatMap { expanded($0) }.drop { Self.keywords.contains($0) }
        while let word = words.first, recordAssignment(word) { words.removeFirst() }
        let program = words.first?.lastPathComponent ?? ""
        if Self.waitingWrappers.contains(program) { isWrapped = true }
        if Self.wrappers.contains(program) {
            let known = Self.shells + DockerCommand.programs
            let start = words.firstIndex { known.contains($0.lastPathComponent) }
            words = words[(start ?? words.startIndex)...]
        }
        guard let first = words.first else { return [] }
        let arguments = words.dropFirst()
        if first == "cd" {
            // A computed directory is usually that of the script, as in `cd "$(dirname "$0")"`.
            let target = arguments.first ?? ""
            let computed = target.hasPrefix("$") ? variables["0"]?.parentDirectory : nil
            let rest = target.split(separator: ")").dropFirst().last ?? ""
            directory = (computed.map { $0 + rest } ?? target).resolved(in: directory)
            return []
        }
        let isShell = Self.shells.contains(first.lastPathComponent)
        if isShell, let flag = arguments.firstIndex(where: Self.containsDashCOption) {
            // The script's variables are expanded later, after it has been split into words.
            let position = line.firstIndex(of: arguments[flag]) ?? line.endIndex
            let script = line.dropFirst(position + 1).first ?? ""
            // Unlike Debian's `sh`, `bash -c` replaces itself with its last command.
            let execsLast = first.lastPathComponent == "bash" && !script.contains { $0 == "|" }
            return commands(inScript: script, execsLast: execsLast)
        }
        let command = SimpleCommand(
            words: Array(words), directory: directory, variables: variables, isWrapped: isWrapped)
        // The client itself may be a script, which only passes its arguments on.
        guard DockerCommand(command) == nil else { return [command] }
        let path = isShell ? arguments.first { !$0.hasPrefix("-") } : first
        guard let path, path.contains("/"), let script = readFile(path.resolved(in: directory)),
            isShell || Self.isShellScript(script)
        else { return [command] }
        // The nested parser reads no further scripts, because a script may call itself.
        var parser = ShellCommandParser(
            directory: directory, variables: variables, isWrapped: isWrapped)
        for (position, word) in words.drop(while: { $0 != path }).enumerated() {
            parser.variables["\(position)"] = word
        }
        return [command] + parser.commands(inScript: script)
    }

    /// Records the variables of a file such as `/etc/default/app`.
    mutating func recordVariables(in text: String) {
        for words in Self.tokenize(text) { recordAssignment(words.joined(separator: " ")) }
    }

    /// Records a variable if the word has the form `NAME=VALUE`, and returns whether it has that
    /// form.
    @discardableResult
    mutating func recordAssignment(_ word: String) -> Bool {
        guard ShellScope.isAssignment(word) else { return false }
        let name = word.prefix { $0 != "=" }
        variables[String(name)] = String(word.dropFirst(name.count + 1))
        return true
    }

    private func commands(inScript script: String, execsLast: Bool = false) -> [SimpleCommand] {
        var parser = self
        let lines = Self.tokenize(script).filter { !$0.isEmpty }
        return lines.indices.flatMap { index in
            let isLast = index == lines.count - 1
            let isImplicitExec = execsLast && isLast
            let replacesShell = lines[index].contains("exec") || isImplicitExec
            parser.isWrapped = isWrapped || !replacesShell
            return parser.commands(in: lines[index])
        }
    }

    /// Returns whether a shell argument contains the option `-c`, either alone or combined as in
    /// `-ec`.
    private static func containsDashCOption(_ word: String) -> Bool {
        word.hasPrefix("-") && !word.hasPrefix("--") && word.contains { $0 == "c" }
    }

    private static func isShellScript(_ text: String) -> Bool {
        guard text.hasPrefix("#!") else { return false }
        return text.prefix { !$0.isNewline }.split(separator: " ")
            .contains { shells.contains(String($0).lastPathComponent) }
    }

    /// Expands `$NAME` and `${NAME}` in a word.
    ///
    /// A word that starts with a variable can expand to several words.
    private func expanded(_ word: String) -> [String] {
        let parts = word.split(separator: "$", omittingEmptySubsequences: false)
        var text = String(parts[0])
        // An empty part comes from `$$`, which is how a unit passes `$` to a shell.
        for part in parts.dropFirst() where !part.isEmpty {
            let hasBraces = part.hasPrefix("{")
            let name = part.dropFirst(hasBraces ? 1 : 0).prefix(while: \.isPartOfVariableName)
            if let value = variables[String(name)], !hasBraces || part.hasPrefix("{\(name)}") {
                text += value + part.dropFirst(name.count + (hasBraces ? 2 : 0))
            } else {
                text += "$" + part
            }
        }
        // A single `$` at the end is no variable, but the anchor of a pattern.
        if word.hasSuffix("$"), !word.hasSuffix("$$") { text += "$" }
        guard word.hasPrefix("$"), !text.hasPrefix("$") else { return [text] }
        return text.split(separator: " ").map(String.init)
    }

    /// Splits a shell script into commands and each command into words, removing quotes,
    /// comments, and here-documents that no shell reads.
    private static func tokenize(_ script: String) -> [[String]] {
        var commands: [[String]] = [[]]
        var word: String?
        var rest = script[...]
        var firstCommandOfLine = 0
        var hereDocumentEnds: [String] = []
        func endWord() {
            if let word { commands[commands.count - 1].append(word) }
            word = nil
        }
        func appendToWord(upTo end: Character) {
            let text = rest.prefix { $0 != end }
            word = (word ?? "") + text
            rest = rest.dropFirst(text.count + 1)
        }
        while let character = rest.popFirst() {
            switch character {
            case "\\":
                if let next = rest.popFirst(), !next.isNewline {
                    word = (word ?? "") + String(next)
                }
            case "'", "\"", "`": appendToWord(upTo: character)
            case "(" where word?.last == "$": appendToWord(upTo: ")")
            case "#" where word == nil: rest = rest.drop { !$0.isNewline }
            // In the redirections `2>&1` and `&>log`, the `&` does not end the command.
            case "&" where word?.last == ">": word?.append(character)
            case "&" where rest.first == ">": endWord()
            case " ", "\t": endWord()
            case "<" where rest.hasPrefix("<") && !rest.hasPrefix("<<") && word?.last != "<":
                endWord()
                rest = rest.drop { "<- \t".contains($0) }
                let end = rest.prefix { !" \t\n;&|<>)".contains($0) }
                rest = rest[end.endIndex...]
                hereDocumentEnds.append(end.filter { !"'\"\\".contains($0) })
            case "\n":
                endWord()
                let line = commands[firstCommandOfLine...].joined().map(\.lastPathComponent)
                if !line.contains(where: scriptReaders.contains) {
                    rest.skipHereDocuments(endingWith: hereDocumentEnds)
                }
                hereDocumentEnds = []
                firstCommandOfLine = commands.count
                fallthrough
            case ";", "&", "|", "(", ")":
                // In arithmetic such as `((n = 1 << 2))`, the operator has only shifted bits.
                if character == ")" { hereDocumentEnds = [] }
                endWord()
                commands.append([])
            default: word = (word ?? "") + String(character)
            }
        }
        endWord()
        return commands
    }
}
