extension String {
    var lastPathComponent: String { String(split(separator: "/").last ?? "") }

    /// This path, as a process with that working directory sees it.
    func resolved(in directory: String) -> String {
        if hasPrefix("/") { return self }
        return directory.hasSuffix("/") ? directory + self : "\(directory)/\(self)"
    }

    /// Whether this absolute path is the given one, or lies in that directory.
    func isAtOrBelow(_ directory: String) -> Bool {
        split(separator: "/").starts(with: directory.split(separator: "/"))
    }

    /// The directories that lead to this absolute path, and the path: `/a`, `/a/b` for `/a/b`.
    var pathAndParents: [String] {
        let names = split(separator: "/")
        return names.indices.map { "/" + names[...$0].joined(separator: "/") }
    }
}
