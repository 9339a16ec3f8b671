internal import RaftPOSIX

/// Finds what a shell command runs, including the commands behind wrappers and in shell scripts.
///
/// The analysis understands only common syntax, and never executes anything. It follows every
/// branch, and skips a program whose name comes from an unknown variable.
struct ShellAnalysis {
    /// The words of each command in order, beginning with its program's name without a directory.
    ///
    /// Wrappers are left out, so `timeout 1 /bin/ps ax` appears as `ps ax`.
    private(set) var commands: [[String]] = []

    /// The absolute paths of the programs and scripts that run as root if the shell does.
    ///
    /// A path may be missing. For `curl`, the list has each place in `PATH` up to the first hit,
    /// because a new file in any of them would run instead.
    private(set) var filesRunAsRoot: [String] = []

    private var scope: ShellScope
    private let maximumScriptDepth: Int
    private let readFile: (String) -> String?
    private var nesting = 0
    private var steps = 0

    /// These limits end the analysis of scripts that call themselves or each other.
    private static let maximumSteps = 5_000
    private static let maximumNesting = 32

    /// Script files get only half of the steps, so that a long one hides no command that follows it.
    private var hasStepsLeft: Bool { steps < Self.maximumSteps / (scope.scriptDepth > 0 ? 2 : 1) }

    /// The common commands for which a shell starts no program.
    private static let builtins = [
        ":", "[", "[[", "case", "command", "echo", "exec", "exit", "false", "kill", "printf",
        "read", "return", "set", "shift", "test", "trap", "true", "umask", "unset", "wait",
    ]

    /// Analyses a command, and the script files that it runs up to the given depth.
    ///
    /// `readFile` returns the text of a file, or `nil` if the file cannot be read.
    init(
        _ command: String, in scope: ShellScope = ShellScope(), maximumScriptDepth: Int = 0,
        readFile: @escaping (String) -> String? = { _ in nil }
    ) {
        self.scope = scope
        self.maximumScriptDepth = maximumScriptDepth
        self.readFile = readFile
        analyze(command)
    }

    /// Returns a function that reads this machine's files, and gives a compiled program no text.
    static func makeFileReader() -> (String) -> String? {
        let mounts = MountTable.ofThisMachine
        // A long script looks for the same few programs hundreds of times.
        var texts: [String: String?] = [:]
        return { path in
            let text = texts[path] ?? readScript(at: path, mounts)
            texts[path] = .some(text)
            return text
        }
    }

    private static func readScript(at path: String, _ mounts: MountTable) -> String? {
        // Looking below an automount would mount a disk that the leader may be using.
        guard !mounts.isAutomounted(path), (try? FileOwnership(of: path))?.kind == .regular
        else { return nil }
        return textUnlessBinary(of: path)
    }

    /// Returns the text of a file, which is empty for a compiled program.
    ///
    /// A peer reads the service's files every 5 s, and decoding a program would take much longer.
    static func textUnlessBinary(of path: String) -> String? {
        guard let start = try? FileUtilities.read(path, atMost: 16) else { return nil }
        return start.contains(0) ? "" : try? FileUtilities.text(of: path, atMost: 1 << 18)
    }

    // MARK: What the shell does itself

    private mutating func analyze(_ script: String) {
        for command in ShellLexer.commands(in: script) where hasStepsLeft {
            let words = command.words.flatMap(scope.expand)
            analyze(words, input: command.input.flatMap { scope.expand($0).first })
        }
    }

    private mutating func analyze(_ words: [String], input: String?) {
        let arguments = Array(words.dropFirst())
        switch words.first ?? "" {
        case _ where words.allSatisfy(ShellScope.isAssignment): scope.assign(words)
        case "export", "local", "readonly", "declare": scope.assign(arguments)
        case "cd": scope.changeDirectory(to: arguments.last ?? "")
        case "for" where arguments.count > 2: scope.variables[arguments[0]] = arguments[2]
        case "eval": nested { $0.analyze(arguments.joined(separator: " ")) }
        case ".", "source":
            guard let text = arguments.first.flatMap({ findProgram($0) })?.text else { return }
            nested { $0.analyzeScriptFile(text) }
        default: execute(words, input: input)
        }
    }

    /// Runs `body` unless a limit is reached.
    private mutating func nested(_ body: (inout Self) -> Void) {
        guard nesting < Self.maximumNesting, hasStepsLeft else { return }
        steps += 1
        nesting += 1
        body(&self)
        nesting -= 1
    }

    // MARK: The programs that it starts

    /// Follows a child process, whose changes to its scope do not reach its parent.
    private mutating func execute(_ line: [String], input: String?) {
        let parentScope = scope
        scope.assign(line.prefix(while: ShellScope.isAssignment))
        nested { $0.enterProgram(Array(line.drop(while: ShellScope.isAssignment)), input: input) }
        scope = parentScope
    }

    private mutating func enterProgram(_ words: [String], input: String?) {
        guard let name = words.first else { return }
        let file = Self.builtins.contains(name) ? nil : findProgram(name)
        if let wrapped = WrappedCommand(words) {
            if wrapped.dropsRoot { scope.hasDroppedRoot = true }
            if let directory = wrapped.directory { scope.changeDirectory(to: directory) }
            return execute(wrapped.words, input: input)
        }
        commands.append([name.lastPathComponent] + words.dropFirst())
        if let call = InterpreterCall(words, input: input) {
            enterInterpreter(call)
        } else if let (path, text) = file, !text.isEmpty {
            // The shell itself runs a script that names no interpreter.
            let line = text.hasPrefix("#!") ? text.dropFirst(2).prefix { !$0.isNewline } : "/bin/sh"
            let interpreter = line.split(whereSeparator: \.isWhitespace).map(String.init)
            execute(interpreter + [path] + words.dropFirst(), input: input)
        }
    }

    private mutating func enterInterpreter(_ call: InterpreterCall) {
        switch call {
        case .shellText(let text, let arguments):
            scope.setArguments(arguments)
            scope.variables["@"] = arguments.dropFirst().joined(separator: " ")
            analyze(text)
        case .shellScript(let words):
            guard let name = words.first, let path = scope.resolve(name) else { return }
            record(path)
            scope.setArguments(words)
            // In a file, `"$@"` more often stands for the arguments of a function.
            scope.variables["@"] = nil
            // bash also searches `PATH` for a script.
            if let text = readFile(path) ?? findProgram(name)?.text { analyzeScriptFile(text) }
        case .files(let paths):
            for path in paths.compactMap(scope.resolve) { record(path) }
        }
    }

    private mutating func analyzeScriptFile(_ text: String) {
        guard scope.scriptDepth < maximumScriptDepth else { return }
        scope.scriptDepth += 1
        analyze(text)
        scope.scriptDepth -= 1
    }

    private mutating func findProgram(_ name: String) -> (path: String, text: String)? {
        for path in scope.candidates(forProgram: name) {
            record(path)
            if let text = readFile(path) { return (path, text) }
        }
        return nil
    }

    private mutating func record(_ path: String) {
        if !scope.hasDroppedRoot { filesRunAsRoot.append(path) }
    }
}
