/// The options and operands of a program such as `grep`, which accepts them in any order.
struct ToolArguments {
    private var options: [(name: String, value: String)] = []
    private(set) var operands: [String] = []

    /// Parses the words after the program's name, and leaves out the shell's redirections.
    ///
    /// `valued` lists the options that take a value, such as `-e` and `--regexp`.
    init(_ words: some Sequence<String>, valued: Set<String>) {
        var rest = Array(words)[...]
        while let word = rest.popFirst() {
            if word.drop(while: \.isNumber).hasPrefix(">") {
                if word.hasSuffix(">") { _ = rest.popFirst() }
            } else if word.hasPrefix("--") {
                let name = String(word.prefix { $0 != "=" })
                let attached = String(word.dropFirst(name.count + 1))
                let takesNext = name == word && valued.contains(name)
                options.append((name, takesNext ? rest.popFirst() ?? "" : attached))
            } else if word.hasPrefix("-") {
                let switches = word.dropFirst().prefix { !valued.contains("-\($0)") }
                options += switches.map { ("-\($0)", "") }
                let tail = word.dropFirst(switches.count + 1)
                guard let letter = tail.first else { continue }
                let value = tail.count == 1 ? rest.popFirst() ?? "" : String(tail.dropFirst())
                options.append(("-\(letter)", value))
            } else {
                operands.append(word)
            }
        }
    }

    func has(_ names: String...) -> Bool { options.contains { names.contains($0.name) } }

    func values(of names: String...) -> [String] {
        options.filter { names.contains($0.name) }.map(\.value)
    }
}
