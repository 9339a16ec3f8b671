internal import RaftPOSIX

/// What an interpreter such as `sh` or `python3` runs, according to its arguments.
enum InterpreterCall {
    /// Shell commands, and the words that become `$0`, `$1` and so on.
    case shellText(String, arguments: [String])

    /// A shell script, whose path is the first of the words.
    case shellScript([String])

    /// Files in a language other than the shell's.
    case files([String])

    private static let shells = ["sh", "bash", "dash", "ash", "ksh", "mksh", "zsh"]

    /// Each interpreter's options that replace the script's path, and its others with a value.
    private static let interpreters: [String: (inline: Set<String>, valued: Set<String>)] = [
        "expect": (["-f"], ["-c"]), "lua": (["-e"], ["-l"]), "luajit": (["-e"], ["-l"]),
        "node": nodeOptions, "nodejs": nodeOptions, "perl": (["-e", "-E"], ["-I", "-M", "-m"]),
        "php": (["-r", "-f"], ["-c", "-d"]), "pypy": pythonOptions, "python": pythonOptions,
        "Rscript": (["-e"], []), "ruby": (["-e"], ["-C", "-E", "-I", "-r"]), "tclsh": ([], []),
    ]

    private static let pythonOptions: (Set<String>, Set<String>) = (["-c", "-m"], ["-W", "-X"])
    private static let nodeOptions: (Set<String>, Set<String>) = (
        ["-e", "--eval", "-p", "--print"], ["-r", "--require"]
    )

    /// Returns `nil` unless the line begins with a known interpreter.
    ///
    /// An interpreter that is given no script reads one from the file `input`.
    init?(_ line: [String], input: String?) {
        // A name may end with a version, as `python3.11` does.
        let name = String((line.first ?? "").lastPathComponent.prefix { !$0.isNumber })
        let words = line.dropFirst()
        let inputs = [input].compactMap(\.self)
        if Self.shells.contains(name) {
            self = Self.shellCall(words, inputs)
        } else if let (inline, valued) = Self.interpreters[name] {
            let arguments = ToolArguments(leading: words, valued: inline.union(valued))
            // Python looks for a module in the working directory first.
            let modules = name.hasPrefix("py") ? arguments.values(of: "-m") : []
            let named = arguments.values(of: "-f").filter { _ in inline.contains("-f") }
            let isInline = arguments.options.contains { inline.contains($0.name) }
            let script = arguments.operands.first.flatMap { $0 == "-" ? nil : [$0] } ?? inputs
            let moduleFiles = modules.flatMap { ["\($0).py", "\($0)/__main__.py"] }
            self = .files(isInline ? named + moduleFiles : script)
        } else if ["awk", "gawk", "mawk"].contains(name) {
            let arguments = ToolArguments(leading: words, valued: ["-f", "-F", "-v"])
            self = .files(arguments.values(of: "-f"))
        } else if name == "java" {
            let archives = words.drop { $0 != "-jar" }.dropFirst().prefix(1)
            self = .files(Array(archives))
        } else if name == "run-parts" {
            let arguments = ToolArguments(words, valued: ["-a", "--arg", "-u", "--regex"])
            self = .files(arguments.operands.map { "\($0)/*" })
        } else {
            return nil
        }
    }

    private static func shellCall(_ words: ArraySlice<String>, _ inputs: [String]) -> Self {
        let arguments = ToolArguments(leading: words, valued: ["-o", "-O", "--rcfile"])
        let operands = arguments.operands.drop { $0.hasPrefix("+") || $0 == "-" }
        if arguments.has("-c") {
            return .shellText(operands.first ?? "", arguments: Array(operands.dropFirst()))
        }
        return .shellScript(operands.isEmpty || arguments.has("-s") ? inputs : Array(operands))
    }
}
