/// The options and operands of a program such as `grep` or `docker`.
struct ToolArguments {
    var options: [(name: String, value: String)] = []
    var operands: [String] = []

    /// Parses the words after the program's name, which may have options and operands in any order.
    ///
    /// `valued` lists the options that take a value, such as `-e` and `--regexp`. The shell's
    /// redirections are left out.
    init(_ words: some Sequence<String>, valued: Set<String>) {
        var rest = Array(words)[...]
        while let word = rest.popFirst() {
            if word.drop(while: \.isNumber).hasPrefix(">") {
                if word.hasSuffix(">") { _ = rest.popFirst() }
            } else if word.hasPrefix("-") {
                addOptions(in: word, before: &rest, takesValue: valued.contains)
            } else {
                operands.append(word)
            }
        }
    }

    /// Parses the options of a program such as `timeout`, which end at the first operand.
    init(leading words: ArraySlice<String>, valued: Set<String>) {
        var rest = words
        while let word = rest.first, word.hasPrefix("-"), word != "-" {
            rest.removeFirst()
            if word == "--" { break }
            addOptions(in: word, before: &rest, takesValue: valued.contains)
        }
        operands = Array(rest)
    }

    /// Adds the options in a word that begins with a dash, and takes a missing value from `rest`.
    mutating func addOptions(
        in word: String, before rest: inout ArraySlice<String>, takesValue: (String) -> Bool
    ) {
        if word.hasPrefix("--") {
            let name = String(word.prefix { $0 != "=" })
            let attached = String(word.dropFirst(name.count + 1))
            let takesNext = name == word && takesValue(name)
            options.append((name, takesNext ? rest.popFirst() ?? "" : attached))
        } else {
            // Short options can share a word, as in `-dp 80:80` and `-dp80:80`.
            let switches = word.dropFirst().prefix { !takesValue("-\($0)") }
            options += switches.map { ("-\($0)", "") }
            let tail = word.dropFirst(switches.count + 1)
            guard let letter = tail.first else { return }
            let value = tail.count == 1 ? rest.popFirst() ?? "" : String(tail.dropFirst())
            options.append(("-\(letter)", value))
        }
    }

    func has(_ names: String...) -> Bool { options.contains { names.contains($0.name) } }

    func values(of names: String...) -> [String] {
        options.filter { names.contains($0.name) }.map(\.value)
    }
}
