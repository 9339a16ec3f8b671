internal import RaftPOSIX

extension String {
    /// Decodes a path in which `prefix` and a number with this many digits stand for one byte.
    ///
    /// A character can take several escapes. For example, systemd writes `é` as `\xc3\xa9`.
    init(unescaping escaped: some Sequence<UInt8>, prefix: String, digits: Int, radix: Int) {
        var rest = Array(escaped)[...]
        var bytes: [UInt8] = []
        while let first = rest.first {
            let number = rest.dropFirst(prefix.utf8.count).prefix(digits)
            if rest.starts(with: prefix.utf8), number.count == digits,
                let byte = UInt8(String(decoding: number, as: UTF8.self), radix: radix)
            {
                bytes.append(byte)
                rest = rest[number.endIndex...]
            } else {
                bytes.append(first)
                rest = rest.dropFirst()
            }
        }
        self.init(systemBytes: bytes)
    }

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
