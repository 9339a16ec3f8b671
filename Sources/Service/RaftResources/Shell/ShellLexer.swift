/// Splits a shell script into commands, and each command into words without quotes.
///
/// Comments, keywords such as `then`, redirections, here-documents and the patterns of `case` are
/// left out. Variables stay as they are written.
struct ShellLexer {
    struct Command {
        var words: [String] = []

        /// The file that the command reads, as in `sh <file` or `cat file | sh`.
        var input: String?
    }

    private enum WordRole { case argument, input, output, hereDocumentEnd }

    /// What a word has in place of `$(…)`, whose output is unknown.
    static let unknownValue = "$()"

    private static let keywords = [
        "if", "then", "elif", "else", "fi", "while", "until", "do", "done", "esac", "!", "{", "}",
    ]

    /// The deepest nesting of `$(…)`, so that no script can overflow the stack.
    private static let maximumDepth = 16

    private var rest: Substring
    private let depth: Int
    private var commands: [Command] = []
    private var pipeline: [Command] = []

    /// The commands in `$(…)`, which are listed after the pipeline so that they do not split it.
    private var substitutions: [Command] = []
    private var command = Command()
    private var word: String?
    private var role = WordRole.argument
    private var hereDocumentEnds: [String] = []
    private var openParentheses = 0

    static func commands(in script: String) -> [Command] {
        var lexer = ShellLexer(script[...], depth: 0)
        return lexer.readCommands()
    }

    private init(_ script: Substring, depth: Int) {
        rest = script
        self.depth = depth
    }

    /// Reads up to the end of the script, or of the `$(…)` that this lexer is in.
    private mutating func readCommands() -> [Command] {
        while let character = rest.popFirst() {
            if character == ")", depth > 0, openParentheses == 0 { break }
            read(character)
        }
        endPipeline()
        return commands
    }

    private mutating func read(_ character: Character) {
        switch character {
        case "'": append(readText(upTo: "'"))
        case "\"": readDoubleQuoted()
        case "\\": readEscaped()
        case "#" where word == nil: rest = rest.drop { !$0.isNewline }
        case " ", "\t": endWord()
        case "(" where word?.last == "=": append(readText(upTo: ")"))
        case "\n", ";", "&", "|", "(", ")", "<", ">": readOperator(character)
        default: readWordPart(character)
        }
    }

    private mutating func readOperator(_ character: Character) {
        let isRedirection = character == "<" || character == ">"
        if isRedirection, word?.allSatisfy(\.isNumber) == true { word = nil }
        endWord()
        // In `[[ -e $file && $file -nt /run/app ]]`, the operator begins no command.
        if command.words.first == "[[", !command.words.contains("]]") { return }
        switch character {
        case "<" where skip("<<"): role = .output
        case "<" where skip("<"):
            _ = skip("-")
            role = .hereDocumentEnd
        case "<", ">":
            role = skip("&") || character == ">" ? .output : .input
        case "&" where skip(">"): role = .output
        case "|" where !skip("|"): endCommand()
        case ")" where openParentheses == 0:
            // These words were the patterns of a `case`.
            pipeline = []
            command = Command()
        default:
            if character == "(" { openParentheses += 1 }
            if character == ")" { openParentheses -= 1 }
            endPipeline()
            if character == "\n" {
                rest.skipHereDocuments(endingWith: hereDocumentEnds)
                hereDocumentEnds = []
            }
        }
    }

    // MARK: Words

    private mutating func readDoubleQuoted() {
        append("")
        while let character = rest.popFirst(), character != "\"" {
            if character == "\\", let next = rest.first, "$`\"\\\n".contains(next) {
                readEscaped()
            } else {
                readWordPart(character)
            }
        }
    }

    private mutating func readEscaped() {
        if let next = rest.popFirst(), !next.isNewline { append(String(next)) }
    }

    private mutating func readWordPart(_ character: Character) {
        if character == "`" {
            var inner = ShellLexer(readText(upTo: "`"), depth: depth)
            substitutions += inner.readCommands()
            append(Self.unknownValue)
        } else if character == "$", depth < Self.maximumDepth, skip("(") {
            var inner = ShellLexer(rest, depth: depth + 1)
            substitutions += inner.readCommands()
            rest = inner.rest
            append(Self.unknownValue)
        } else if character == "$", rest.first == "{" {
            append("$\(readText(upTo: "}"))}")
        } else {
            append(String(character))
        }
    }

    private mutating func readText(upTo end: Character) -> Substring {
        let text = rest.prefix { $0 != end }
        rest = rest[text.endIndex...].dropFirst()
        return text
    }

    /// Skips a text if it comes next, and returns whether it did.
    private mutating func skip(_ text: String) -> Bool {
        guard rest.starts(with: text) else { return false }
        rest = rest.dropFirst(text.count)
        return true
    }

    private mutating func append(_ text: some StringProtocol) {
        if word == nil { word = "" }
        word? += text
    }

    // MARK: The ends of words and commands

    private mutating func endWord() {
        guard let word = word.take() else { return }
        switch role {
        case .argument where command.words.isEmpty && Self.keywords.contains(word): break
        case .argument: command.words.append(word)
        case .input: command.input = word
        case .output: break
        case .hereDocumentEnd: hereDocumentEnds.append(word)
        }
        role = .argument
    }

    private mutating func endCommand() {
        endWord()
        if let source = pipeline.last?.words, source.first == "cat", source.count == 2 {
            command.input = source[1]
        }
        if !command.words.isEmpty { pipeline.append(command) }
        command = Command()
        role = .argument
    }

    private mutating func endPipeline() {
        endCommand()
        commands += pipeline + substitutions
        pipeline = []
        substitutions = []
    }
}

extension Substring {
    /// Skips the lines that follow a command such as `cat <<END`, up to and including `END`.
    mutating func skipHereDocuments(endingWith ends: [String]) {
        for end in ends {
            while !isEmpty {
                let line = prefix { $0 != "\n" }
                self = self[line.endIndex...].dropFirst()
                if line.drop(while: { $0 == "\t" }) == end { break }
            }
        }
    }
}
