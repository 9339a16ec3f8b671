internal import RaftPOSIX

// Determines whether a non-root user can make the unit's commands load code of that user's choice.
extension UnitSettings {
    /// Returns a path through which a non-root user could inject code into the unit's commands, or
    /// `nil` if there is none.
    ///
    /// The candidates are the unit's environment files, and the paths in variables such as
    /// `LD_PRELOAD`. A candidate is returned if a non-root user can write to it.
    func dynamicLoaderPathWritableByNonRoot(ignoring ownFile: String) -> String? {
        let patterns = self["EnvironmentFiles"].list.map { $0[0].text }.filter { $0 != ownFile }
        let files = patterns.flatMap(FileUtilities.paths(matching:))
        if let file = (files + patterns).first(where: Self.isWritableByNonRoot) { return file }

        let lines = files.flatMap { file in
            let text = (try? FileUtilities.text(of: file, atMost: 1 << 20)) ?? ""
            return text.split(whereSeparator: \.isNewline).map(String.init)
        }
        return (self["Environment"].texts + lines).flatMap(dynamicLoaderPaths(in:))
            .first(where: Self.isWritableByNonRoot)
    }

    /// Returns the library paths in an environment assignment such as `LD_LIBRARY_PATH=/a:/b`.
    ///
    /// The list is empty if the variable does not affect the dynamic loader.
    private func dynamicLoaderPaths(in assignment: String) -> [String] {
        let parts = assignment.split(separator: "=", maxSplits: 1)
        guard parts.count == 2 else { return [] }
        let name = parts[0].filter { !$0.isWhitespace }
        let value = parts[1].filter { !"\"'".contains($0) }
        let entries: [Substring]
        switch name {
        case "LD_PRELOAD", "LD_AUDIT":
            // The loader looks for a name without a slash in the system's directories.
            entries = value.split { " :".contains($0) }.filter { $0.contains("/") }
        case "LD_LIBRARY_PATH", "GCONV_PATH", "LD_DEBUG_OUTPUT":
            // An empty entry stands for the working directory.
            entries = value.split(omittingEmptySubsequences: false) { ":;".contains($0) }
        default:
            return []
        }
        return entries.map { String($0).resolved(in: workingDirectory) }
    }

    /// Returns whether a non-root user can write to a file, or can replace it through one of its
    /// parent directories.
    private static func isWritableByNonRoot(_ path: String) -> Bool {
        // `WorkingDirectory=~` is the home of the unit's user.
        if path.hasPrefix("~") { return true }
        return (path.pathAndParents + FileUtilities.realPath(path).pathAndParents).contains {
            guard let status = try? FileOwnership(of: $0) else { return false }
            // If an access control list lets another user write, the group's write bit is set.
            return status.user != 0 || status.permissions & 0o022 != 0
        }
    }
}
