// These take paths apart as text, and do not look at the file system.
extension String {
    package var lastPathComponent: String { String(split(separator: "/").last ?? "") }

    /// The directory that contains this path, as `dirname` prints it.
    ///
    /// The root directory and `.` are their own parents.
    package var parentDirectory: String {
        let parent = split(separator: "/").dropLast().joined(separator: "/")
        if hasPrefix("/") { return "/" + parent }
        return parent.isEmpty ? "." : parent
    }

    /// The path up to and including its last slash, or an empty string if it has no slash.
    package var directoryPrefix: String {
        utf8.lastIndex(of: UInt8(ascii: "/")).map { String(self[..<$0]) + "/" } ?? ""
    }

    /// Returns this path as an absolute path, treating a relative path as relative to `directory`.
    package func resolved(in directory: String) -> String {
        if hasPrefix("/") { return self }
        return directory.hasSuffix("/") ? directory + self : "\(directory)/\(self)"
    }

    /// Returns whether this absolute path is `directory` itself or lies inside it.
    package func isAtOrBelow(_ directory: String) -> Bool {
        split(separator: "/").starts(with: directory.split(separator: "/"))
    }

    /// All parent directories of this absolute path, followed by the path itself.
    ///
    /// For `/a/b`, these are `/a` and `/a/b`.
    package var pathAndParents: [String] {
        let names = split(separator: "/")
        return names.indices.map { "/" + names[...$0].joined(separator: "/") }
    }
}
