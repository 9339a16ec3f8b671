import Glibc

extension LaunchConfiguration {
    /// Finds the executable for a program name or path, searching `PATH` if the name has no slash.
    ///
    /// The result is `nil` if there is no such program that this user may run.
    package static func path(ofProgram name: String) -> String? {
        guard !name.contains("/") else { return isExecutableFile(name) ? name : nil }
        // `execvp(3)` uses these directories if there is no `PATH`.
        let path = Environment.inherited["PATH"] ?? "/bin:/usr/bin"
        return path.split(separator: ":", omittingEmptySubsequences: false)
            .map { ($0.isEmpty ? "." : $0) + "/\(name)" }.first(where: isExecutableFile)
    }

    private static func isExecutableFile(_ path: String) -> Bool {
        guard (try? FileOwnership(of: path))?.kind == .regular else { return false }
        return unsafe access(path.systemString, X_OK) == 0
    }

    /// Checks a program without starting it, and returns a message that explains why it cannot be
    /// started.
    ///
    /// The result is `nil` if no problem was found.
    package static func launchProblem(ofProgram name: String) -> String? {
        if let path = path(ofProgram: name) { return shebangProblem(ofScript: path) }
        let words = name.split(separator: " ")
        guard words.count > 1, path(ofProgram: String(words[0])) != nil else {
            return "not found, or not executable"
        }
        return "there is no program \"\(name)\"; write its arguments as words of their own, or use "
            + "/bin/sh -c"
    }

    /// Returns a better explanation if a program failed to start with a misleading error.
    ///
    /// The system reports "no such file" even if the program exists and only its interpreter or its
    /// dynamic loader is missing. The result is `nil` if the system's own message is accurate.
    package static func explainLaunchFailure(ofProgram name: String, error number: ErrorNumber)
        -> String?
    {
        guard number == .notFound else { return nil }
        guard path(ofProgram: name) != nil else {
            return name.contains(" ") ? launchProblem(ofProgram: name) : nil
        }
        return launchProblem(ofProgram: name)
            ?? "it was built for another system: the loader that it names is missing here"
    }

    /// Checks the `#!` line of a script, and returns a message that explains why the script cannot
    /// run.
    ///
    /// The result is `nil` if no problem was found, or if the file is not a script.
    private static func shebangProblem(ofScript path: String) -> String? {
        // The kernel also reads only this many bytes of the first line.
        guard let start = try? FileUtilities.read(path, atMost: 256), start.starts(with: "#!".utf8)
        else {
            return nil
        }
        let line = start.dropFirst(2).prefix { $0 != UInt8(ascii: "\n") }
        guard line.last != UInt8(ascii: "\r") else {
            return "its first line ends with a carriage return: save it with the line ends of Unix"
        }
        let words = line.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            .map { String(systemBytes: $0) }
        guard let interpreter = words.first else { return nil }
        guard isExecutableFile(interpreter) else {
            return "its interpreter \(interpreter) is missing"
        }
        guard interpreter.hasSuffix("/env"), words.count == 2, !words[1].hasPrefix("-"),
            self.path(ofProgram: words[1]) == nil
        else { return nil }
        return "its interpreter \(words[1]) is not in PATH"
    }
}
