internal import RaftPOSIX

/// The processes of a peer that a health check can see: `raftd`, its guard, and the check's shell.
///
/// Their arguments contain the check itself, the service's command and the names of its units. So
/// `pgrep -f httpd` finds them, and passes although the server has died.
package struct PeerProcesses: Sendable {
    private let check: String
    private let user: String
    private let commandLines: [String]

    private static let names = ["raftd", "raftd-guard", "sh"]

    /// Describes a peer by its check, its user, and the command lines of `raftd` and of the guard.
    package init(check: String, user: String, daemon: [String], guard guardLine: [String]) {
        self.check = check
        self.user = user
        commandLines = [daemon, guardLine, ["/bin/sh", "-c", check]].map { words in
            String(words.joined(separator: " ").map { $0.isNewline ? " " : $0 })
        }
    }

    /// Whether the check, or a shell script that it calls, searches for processes and finds these.
    package var areFoundByCheck: Bool { areFoundByCheck(readFile: ShellAnalysis.makeFileReader()) }

    func areFoundByCheck(readFile: @escaping (String) -> String?) -> Bool {
        var scope = ShellScope()
        scope.variables["USER"] = user
        let commands = ShellAnalysis(check, in: scope, maximumScriptDepth: 1, readFile: readFile)
            .commands
        return commands.indices.contains { areFound(by: commands[$0], commands[($0 + 1)...]) }
    }

    private func areFound(by command: [String], _ following: ArraySlice<[String]>) -> Bool {
        let arguments = Array(command.dropFirst())
        let readsCommandLines = arguments.contains {
            $0.hasPrefix("/proc/") && $0.hasSuffix("*/cmdline")
        }
        switch command.first {
        case "pgrep": return areFound(byPgrep: arguments, following)
        case "pkill":
            // The letters of `-CONT` are not options.
            return areFound(byPgrep: arguments.filter { !["-CONT", "-SIGCONT"].contains($0) }, [])
        case "ps": return Self.pass(lines(ofPs: arguments), through: following, isSelected: false)
        case "cat" where readsCommandLines:
            return Self.pass(commandLines, through: following, isSelected: false)
        default:
            guard readsCommandLines, let filter = LineFilter(command) else { return false }
            return commandLines.contains(where: filter.keeps)
        }
    }

    private func areFound(byPgrep words: [String], _ following: ArraySlice<[String]>) -> Bool {
        let arguments = ToolArguments(
            words,
            valued: ["-u", "--euid", "-U", "--uid", "-P", "--parent", "-d", "-O", "--signal"])
        let pattern = arguments.operands.joined(separator: " ")
        // These options invert the search, leave out the check's ancestors, or choose processes by
        // something else that only the service has.
        let isNarrowed = arguments.has(
            "-v", "--inverse", "-A", "--ignore-ancestors", "-F", "--pidfile", "-g", "--pgroup",
            "-G", "--group", "-s", "--session", "-t", "--terminal", "-r", "--runstates", "--cgroup",
            "--ns")
        let users = arguments.values(of: "-u", "--euid", "-U", "--uid")
        let isOnlyByUser = arguments.operands.isEmpty && !users.isEmpty
        guard pattern.isKnownPattern || isOnlyByUser, !isNarrowed, users.allSatisfy(includesUser),
            arguments.values(of: "-P", "--parent").allSatisfy({ $0 == "1" })
        else { return false }
        let expression = RegularExpression(
            arguments.has("-x", "--exact") ? "^(\(pattern))$" : pattern, isExtended: true,
            ignoresCase: arguments.has("-i", "--ignore-case"))
        let searched = arguments.has("-f", "--full") ? commandLines : Self.names
        let found = searched.indices.filter { expression.matches(searched[$0]) }
        guard arguments.has("-a", "--list-full", "-l", "--list-name") else { return !found.isEmpty }
        let shown = arguments.has("-a", "--list-full") ? commandLines : Self.names
        return Self.pass(found.map { "1 \(shown[$0])" }, through: following, isSelected: true)
    }

    /// Returns the lines that `ps` prints about these processes, with only the columns that matter.
    private func lines(ofPs words: [String]) -> [String] {
        var words = words.map { $0 == "o" ? "-o" : $0 }
        // In the style of `ps aux`, `u` takes no value, and the arguments are shown by default.
        if let first = words.first, !first.hasPrefix("-") || first.contains(where: { $0 == "x" }),
            first.dropFirst().allSatisfy(\.isLetter)
        {
            words[0] = "-f" + first.filter { !"-u".contains($0) }
        }
        let arguments = ToolArguments(
            words, valued: ["-o", "--format", "-u", "-U", "--user", "-C", "-p", "-q", "-G", "-g"])
        let users = arguments.values(of: "-u", "-U", "--user")
        let choosesOthers =
            !users.isEmpty || arguments.has("-C", "-p", "--pid", "--ppid", "-q", "-G", "-g")
        guard
            arguments.has("-e", "-A", "-x") || users.contains(where: includesUser) || !choosesOthers
        else { return [] }
        let columns = arguments.values(of: "-o", "--format").flatMap {
            $0.split { ", ".contains($0) }
        }
        .map { String($0.prefix(while: \.isLetter)) }
        let isFull = arguments.has("-f", "-F") && !arguments.has("-c")
        let standard = isFull ? ["user", "pid", "args"] : ["pid", "comm"]
        return zip(Self.names, commandLines).map { name, line in
            let values = ["user": user, "comm": name, "args": line, "cmd": line, "command": line]
            return (columns.isEmpty ? standard : columns).map { values[$0] ?? "1" }
                .joined(separator: " ")
        }
    }

    private func includesUser(_ list: String) -> Bool {
        list.split(separator: ",").contains { $0 == user || ($0 == "0" && user == "root") }
    }

    /// Returns whether the filters that follow a command select one of its lines.
    ///
    /// For example, `grep -v grep` drops every line here, because each contains the check itself.
    /// `isSelected` says that the command has already searched for something.
    private static func pass(
        _ lines: [String], through commands: ArraySlice<[String]>, isSelected: Bool
    ) -> Bool {
        guard let command = commands.first, !lines.isEmpty else {
            return isSelected && !lines.isEmpty
        }
        let rest = commands.dropFirst()
        if let filter = LineFilter(command), filter.files.isEmpty {
            return pass(
                lines.filter(filter.keeps), through: rest,
                isSelected: isSelected || !filter.isInverted)
        }
        switch command.first {
        case "sort", "uniq", "tr", "head", "tail":
            return pass(lines, through: rest, isSelected: isSelected)
        case "awk", "cut", "sed":
            // What these make of a line is unknown, which matters unless they only print a column.
            let onlyPrints = command.first == "cut" || command.last?.hasPrefix("{print") == true
            return isSelected && onlyPrints && rest.first.flatMap(LineFilter.init) == nil
        default: return isSelected
        }
    }
}
