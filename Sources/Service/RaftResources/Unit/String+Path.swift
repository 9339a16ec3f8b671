extension String {
    var lastPathComponent: String { String(split(separator: "/").last ?? "") }

    /// Returns this path as an absolute path, treating a relative path as relative to `directory`.
    func resolved(in directory: String) -> String {
        if hasPrefix("/") { return self }
        return directory.hasSuffix("/") ? directory + self : "\(directory)/\(self)"
    }

    /// Returns whether this absolute path is `directory` itself or lies inside it.
    func isAtOrBelow(_ directory: String) -> Bool {
        split(separator: "/").starts(with: directory.split(separator: "/"))
    }

    /// All parent directories of this absolute path, followed by the path itself.
    ///
    /// For `/a/b`, these are `/a` and `/a/b`.
    var pathAndParents: [String] {
        let names = split(separator: "/")
        return names.indices.map { "/" + names[...$0].joined(separator: "/") }
    }
}
